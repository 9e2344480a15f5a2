//! Warns about columns that become NULL although no record has a null for them, where that may be unintended.

use std::collections::BTreeMap;

use oncesink_engine::Record;
use oncesink_engine::internal::names;

use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::map::messages::NamedWarning;
use crate::map::row::nulls::NullCause;
use crate::route::records::RecordReader;
use crate::route::step::RowAction;
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;

/// Returns whether the mappings of a topic can erase a stored value in this way.
pub(super) fn needs_sample<T: Table>(topic: &TopicRoutes<T>) -> bool {
    topic.mappings().any(|mapping| mapping.mode.folds() && !mapping.covered_by_optional.is_empty())
}

pub(super) fn warnings<T: Table>(topic: &TopicRoutes<T>, records: &[Record<'_>]) -> Vec<NamedWarning> {
    if !needs_sample(topic) {
        return Vec::new();
    }

    let arena = RecordArena::default();
    let mut reader = RecordReader::new(topic, &arena);
    // For each optional mapping, the covered columns for which no row has had a field.
    let mut omitted = BTreeMap::<usize, Vec<usize>>::new();
    for record in records {
        // Errors are ignored here, because a bad record is reported when it is written.
        let _ = reader.read(record, |step, row| {
            let mapping = step.mapping;
            if step.action == RowAction::Write && mapping.mode.folds() && mapping.section.optional {
                let columns =
                    omitted.entry(step.section).or_insert_with(|| mapping.covered_by_optional.clone());
                columns.retain(|column| row.implied_nulls.contains(&(*column, NullCause::Optional)));
            }
            Ok(())
        });
    }

    omitted
        .into_iter()
        .filter_map(|(section, columns)| always_omitted(topic.sections[section].mapping()?, &columns))
        .collect()
}

/// Returns the warning for covered columns that no row fills. Another program may write them.
fn always_omitted<T: Table>(mapping: &Mapping<T>, columns: &[usize]) -> Option<NamedWarning> {
    columns.first()?;

    let table = mapping.table.display();
    let text = format!(
        "{table}: no sampled record has a field for {}, so optional = true writes NULL there in each row. See \
         \"Producers that omit nulls\" in docs/guides/upserts-and-deletes.md",
        names::list(columns.iter().map(|column| mapping.table.columns()[*column].name.as_str()))
    );
    Some(NamedWarning { name: format!("optional columns of {table}"), text })
}
