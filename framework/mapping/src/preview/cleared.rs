//! Warns about columns that become NULL although no record has a null for them, where that may be unintended.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::internal::manual::{NULL_OBJECTS, OMITTED_NULLS};
use oncesink_engine::internal::names;
use oncesink_engine::{Diagnostic, Record};

use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::{RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::row::RowBuilder;
use crate::row::nulls::NullCause;
use crate::row::records::RecordReader;

/// Returns whether the mappings of a topic can erase a stored value in this way.
pub(super) fn needs_sample(topic: &TopicRoutes) -> bool {
    topic.mappings().flat_map(|mapping| &mapping.null_groups).nth(1).is_some()
        || topic.mappings().any(|mapping| mapping.mode.folds() && !mapping.covered_by_optional.is_empty())
}

pub(super) fn warnings(topic: &TopicRoutes, records: &[Record<'_>]) -> Vec<Diagnostic> {
    if !needs_sample(topic) {
        return Vec::new();
    }

    let arena = RecordArena::default();
    let mut reader = RecordReader::new(topic, &arena);
    // For each optional mapping, the covered columns for which no row has had a field.
    let mut omitted = BTreeMap::<usize, Vec<usize>>::new();
    let mut tables = BTreeMap::<String, ObjectSample>::new();
    for (nth, record) in records.iter().enumerate() {
        // Errors are ignored here, because a bad record is reported when it is written.
        let _ = reader.read(record, |step, row| {
            let mapping = step.mapping;
            if step.action != RowAction::Write || !mapping.mode.folds() {
                return Ok(());
            }

            if mapping.section.optional {
                let columns =
                    omitted.entry(step.section).or_insert_with(|| mapping.covered_by_optional.clone());
                columns.retain(|column| row.implied_nulls.contains(&(*column, NullCause::Optional)));
            } else {
                tables.entry(mapping.table.display()).or_default().add(nth, step, row);
            }
            Ok(())
        });
    }

    let omitted = omitted
        .into_iter()
        .filter_map(|(section, columns)| always_omitted(topic.sections[section].mapping()?, &columns));
    omitted.chain(tables.iter().filter_map(|(table, sample)| sample.alternatives(table))).collect()
}

/// Returns the warning for covered columns that no row fills. Another program may write them.
fn always_omitted(mapping: &Mapping, columns: &[usize]) -> Option<Diagnostic> {
    columns.first()?;

    let table = mapping.table.display();
    let text = format!(
        "{table}: no sampled record has a field for {}, so optional = true writes NULL there in each row",
        names::list(columns.iter().map(|column| mapping.table.columns()[*column].name.as_str()))
    );
    Some(
        Diagnostic::warning("always_omitted", text)
            .about(format!("optional columns of {table}"))
            .with_manual(OMITTED_NULLS),
    )
}

/// The objects on the field paths of one table's columns.
#[derive(Default)]
struct ObjectSample {
    /// The objects whose null has cleared a column.
    clearing: BTreeSet<String>,
    /// For each object, the indices of the records in which it is set.
    set_in: BTreeMap<String, BTreeSet<usize>>,
}

impl ObjectSample {
    fn add<'b>(&mut self, record: usize, step: &RowStep<'_, 'b>, row: &RowBuilder<'b>) {
        let mapping = step.mapping;
        for column in mapping.null_groups.iter().cloned().flatten() {
            let is_cleared = row.implied_nulls.contains(&(column, NullCause::NullObject));
            for source in mapping.sources[column].iter().flat_map(ColumnSource::each) {
                for (depth, object) in row.objects_on_path(step, source).enumerate() {
                    let name = object_name(mapping, source, depth);
                    if !object.value.is_null() {
                        self.set_in.entry(name).or_default().insert(record);
                    } else if is_cleared {
                        self.clearing.insert(name);
                    }
                }
            }
        }
    }

    /// Returns the warning for objects that exclude each other, as the branches of a union do.
    fn alternatives(&self, table: &str) -> Option<Diagnostic> {
        let objects = || self.set_in.iter().filter(|(name, _)| self.clearing.contains(*name));
        let alternatives = objects().filter(|(_, one)| objects().any(|(_, other)| one.is_disjoint(other)));
        let alternatives = Vec::from_iter(alternatives.map(|(name, _)| name.as_str()));
        alternatives.first()?;

        let text = format!(
            "{table}: the objects {} take turns in the sampled records, and each record clears the columns of \
             those that are null",
            names::list(alternatives.into_iter())
        );
        let warning = Diagnostic::warning("alternative_objects", text).with_manual(NULL_OBJECTS);
        Some(warning.about(format!("alternative objects of {table}")))
    }
}

/// Returns the path of the object at this depth on a source's path.
fn object_name(mapping: &Mapping, source: &ColumnSource, depth: usize) -> String {
    match source {
        ColumnSource::Below(slot, path) => [&mapping.slots[*slot..=*slot], &path[..depth]].concat().join("."),
        ColumnSource::Value(path) => format!("value.{}", path[..=depth].join(".")),
        ColumnSource::Key(path) => format!("key.{}", path[..=depth].join(".")),
        _ => String::new(),
    }
}
