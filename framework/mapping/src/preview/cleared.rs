//! Warns about columns that become NULL although no record has a null for them, where that may be unintended.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::Record;
use oncesink_engine::internal::names;

use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::map::messages::NamedWarning;
use crate::map::row::RowBuilder;
use crate::map::row::nulls::NullCause;
use crate::map::source::ColumnSource;
use crate::route::records::RecordReader;
use crate::route::step::{RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;

/// Returns whether a mapping can erase a stored value in this way.
pub(super) fn needs_sample<T: Table>(mapping: &Mapping<T>) -> bool {
    mapping.null_groups.len() > 1 || (mapping.mode.folds() && !mapping.covered_by_optional.is_empty())
}

pub(super) fn warnings<T: Table>(topic: &TopicRoutes<T>, records: &[Record<'_>]) -> Vec<NamedWarning> {
    if !topic.mappings().any(needs_sample) {
        return Vec::new();
    }

    let arena = RecordArena::default();
    let mut reader = RecordReader::new(topic, &arena);
    let mut samples = BTreeMap::<usize, ClearedSample>::new();
    for record in records {
        // Errors are ignored here, because a bad record is reported when it is written.
        let _ = reader.read(record, |step, row| {
            if step.action == RowAction::Write && needs_sample(step.mapping) {
                samples.entry(step.section).or_default().add(step, row);
            }
            Ok(())
        });
    }

    let warning = |(section, sample): (usize, ClearedSample)| {
        let mapping = topic.sections[section].mapping()?;
        if mapping.section.optional { sample.always_omitted(mapping) } else { sample.alternatives(mapping) }
    };
    samples.into_iter().filter_map(warning).collect()
}

/// What the rows of one mapping have had.
#[derive(Default)]
struct ClearedSample {
    /// The columns that the mapping's option `optional` covers, and for which some row had a field.
    present: BTreeSet<usize>,
    /// The objects whose null has cleared a column.
    clearing: BTreeSet<String>,
    /// Each combination of objects that were set in one row.
    combinations: BTreeSet<BTreeSet<String>>,
}

impl ClearedSample {
    fn add<'b, T: Table>(&mut self, step: &RowStep<'_, 'b, T>, row: &RowBuilder<'b>) {
        let mapping = step.mapping;
        let has_field = |column: &&usize| !row.implied_nulls.contains(&(**column, NullCause::Optional));
        self.present.extend(mapping.covered_by_optional.iter().filter(has_field));

        let mut set = BTreeSet::new();
        for column in mapping.null_groups.iter().cloned().flatten() {
            let is_cleared = row.implied_nulls.contains(&(column, NullCause::NullObject));
            for source in mapping.sources[column].iter().flat_map(ColumnSource::each) {
                for (depth, object) in row.objects_on_path(step, source) {
                    if !object.value.is_null() {
                        set.insert(object_name(mapping, source, depth));
                    } else if is_cleared {
                        self.clearing.insert(object_name(mapping, source, depth));
                    }
                }
            }
        }
        self.combinations.insert(set);
    }

    /// Returns the warning for covered columns that no row fills. Another program may write them.
    fn always_omitted<T: Table>(&self, mapping: &Mapping<T>) -> Option<NamedWarning> {
        let omitted = mapping.covered_by_optional.iter().filter(|column| !self.present.contains(column));
        let omitted = Vec::from_iter(omitted.map(|column| mapping.table.columns()[*column].name.as_str()));
        omitted.first()?;

        let table = mapping.table.display();
        let text = format!(
            "{table}: no sampled record has a field for {}, so optional = true writes NULL there in each row. \
             See \"Producers that omit nulls\" in docs/guides/upserts-and-deletes.md",
            names::list(omitted.into_iter())
        );
        Some(NamedWarning { name: format!("optional columns of {table}"), text })
    }

    /// Returns the warning for objects that exclude each other, as the members of a `oneof` do.
    fn alternatives<T: Table>(&self, mapping: &Mapping<T>) -> Option<NamedWarning> {
        let are_set =
            |one, other| self.combinations.iter().any(|set| set.contains(one) && set.contains(other));
        let objects = Vec::from_iter(self.clearing.iter().filter(|object| are_set(*object, *object)));
        let alternatives = objects.iter().filter(|one| objects.iter().any(|other| !are_set(**one, *other)));
        let alternatives = Vec::from_iter(alternatives.map(|object| object.as_str()));
        alternatives.first()?;

        let table = mapping.table.display();
        let text = format!(
            "{table}: the objects {} take turns in the sampled records, and each record clears the columns of \
             those that are null. See \"Null objects\" in docs/guides/json.md",
            names::list(alternatives.into_iter())
        );
        Some(NamedWarning { name: format!("alternative objects of {table}"), text })
    }
}

/// Returns the path of the object at this depth on a source's path.
fn object_name<T>(mapping: &Mapping<T>, source: &ColumnSource, depth: usize) -> String {
    match source {
        ColumnSource::Below(slot, path) => [&mapping.slots[*slot..=*slot], &path[..depth]].concat().join("."),
        ColumnSource::Value(path) => format!("value.{}", path[..=depth].join(".")),
        ColumnSource::Key(path) => format!("key.{}", path[..=depth].join(".")),
        _ => String::new(),
    }
}
