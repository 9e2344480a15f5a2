//! [`RoutedValue`], a value with the table mappings that take it, and [`RowStep`], one row that such a
//! mapping writes or deletes.

use oncesink_engine::internal::path::Path;
use oncesink_engine::{BadRecord, Record};

use super::changes::ValueChanges;
use super::doubt::Doubt;
use super::filter::MissCause;
use super::topic::{TableRoute, TopicRoutes};
use super::verdicts::Miss;
use crate::change::binlog::{self, BinlogTool, SingleRow};
use crate::change::{Change, Op};
use crate::config::{FieldPath, FilterInput, RecordFilter};
use crate::decode::arena::RecordArena;
use crate::decode::document::{Document, JsonNode, RowLocation};
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::key::RecordKey;
use crate::decode::schema::Schema;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::Projection;
use crate::map::source::ColumnSource;
use crate::value::Value;

/// The result of processing one record.
pub(crate) type RecordResult = Result<(), Box<BadRecord>>;

/// What a step does to its table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RowAction {
    Write,
    Delete,
    /// Deletes all rows of the record's key, so that the following steps replace them.
    Clear,
    Truncate,
    /// The value has no rows at the path that `rows` names.
    Nothing,
    /// Changes nothing, but makes the record bad if the row with its key exists.
    ExpectNoRow,
}

/// Why a step is taken. A delete is *inferred* if its record does not plainly ask the mapping for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StepKind {
    Plain,
    /// Deletes the old row of an update that changes a key. The next step writes the new row.
    OldKey,
    /// Writes that new row, if the old one was [rebuilt](RowStep::has_rebuilt_row).
    NewKey,
    /// Stands in for a delete event that [was compacted away](super::tombstones).
    LoneTombstone,
    /// Applies a delete that [lacks the values](super::filter) which the mapping's condition tests.
    HiddenDelete,
    /// Removes the row of an event that is [outside the filter](super::filter), or makes sure that there is
    /// none.
    Removal,
}

/// What the router has concluded about a record that does not plainly delete.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Inference {
    None,
    /// `may_be_bad` is false if the tombstone is skipped wherever it cannot delete.
    LoneTombstone {
        may_be_bad: bool,
    },
    /// The tombstone lacks a header that names a table, and directly follows the delete event that has it.
    UnnamedTombstone,
}

/// A record's value, or one of several objects in it, together with the table mappings that take it.
pub(crate) struct RoutedValue<'i, 'b> {
    pub(crate) topic: &'i TopicRoutes,
    /// The indices of the value's [candidates](super::patterns).
    pub(super) candidates: &'i [usize],
    /// The indices of the mappings that take the value.
    pub(super) matched: &'i [usize],
    /// The mappings that do not take the value, although they may have its row.
    pub(super) misses: &'i [Miss<'b>],
    /// The number of mappings at the front of `matched` whose rows the value deletes.
    pub(super) delete_count: usize,
    pub(crate) record: &'i Record<'b>,
    /// This is `None` for a tombstone.
    pub(crate) value: Option<&'i Document<'b>>,
    pub(crate) key: &'i Result<RecordKey<'b>, RecordError>,
    /// The position of the value, if the record has several.
    pub(crate) nth: Option<usize>,
    /// The same parts of the record, as a condition reads them.
    pub(crate) tested: FilterInput<'i, 'b>,
    /// The value as a change event.
    pub(super) changes: &'i ValueChanges<'i, 'b>,
    pub(crate) doubt: &'i Doubt,
    pub(super) arena: &'b RecordArena,
    pub(super) inference: Inference,
}

/// One action of one table mapping for a value, such as writing a row.
pub(crate) struct RowStep<'s, 'b> {
    pub(crate) input: &'s RoutedValue<'s, 'b>,
    /// The index of the mapping among those of its topic.
    pub(crate) section: usize,
    pub(crate) mapping: &'s Mapping,
    pub(crate) action: RowAction,
    /// Where the row is in the value, if the step has one.
    pub(crate) location: Option<RowLocation<'b>>,
    /// The position of the row in the array that `rows` names.
    pub(crate) element: Option<usize>,
    pub(crate) kind: StepKind,
    /// Whether the row is the state before an update, which was rebuilt from the new row and the changed
    /// columns. The record key then belongs to the new row.
    pub(crate) has_rebuilt_row: bool,
}

/// An action, with the row that it applies to.
pub(super) type ActionWithRow<'b> = (RowAction, Option<RowLocation<'b>>);

impl<'i, 'b> RoutedValue<'i, 'b> {
    /// Returns the mappings that write this value, each with its index.
    pub(crate) fn mappings(&self) -> impl Iterator<Item = (usize, &'i Mapping)> + use<'i> {
        let topic = self.topic;
        self.matched.iter().filter_map(|index| Some((*index, topic.sections[*index].mapping()?)))
    }

    /// Returns the condition of the mapping that skips this value, if there is one.
    pub(crate) fn skip(&self) -> Option<&'i RecordFilter> {
        // The mappings of a tombstone are in reverse order.
        let last = if self.value.is_some() { self.matched.last() } else { self.matched.first() };
        match &self.topic.sections[*last?] {
            TableRoute::Skip(when) => Some(when),
            TableRoute::Write(_) => None,
        }
    }

    #[inline]
    pub(super) fn step<'s>(
        &'s self,
        section: usize,
        mapping: &'s Mapping,
        (action, location): ActionWithRow<'b>,
        element: Option<usize>,
    ) -> RowStep<'s, 'b> {
        RowStep {
            input: self,
            section,
            mapping,
            action,
            location,
            element,
            kind: StepKind::Plain,
            has_rebuilt_row: false,
        }
    }

    /// Returns whether a miss can change a row.
    fn may_remove_row(&self, miss: &Miss<'_>) -> bool {
        matches!(miss.cause, MissCause::HiddenDelete)
            || self.topic.sections[miss.section].mapping().is_some_and(Mapping::removes_moved_rows)
    }

    /// Returns the row that is routed on its own, unless the mapping takes all rows of the event together.
    pub(super) fn single_row_for(&self, mapping: &Mapping) -> Option<&'i SingleRow<'b>> {
        self.tested.single_row.filter(|_| mapping.takes_single_rows())
    }

    /// Returns the JSON at a mapping's path in `rows`, unless that path is missing.
    pub(crate) fn rows_of(&self, mapping: &Mapping) -> Option<&'b str> {
        Some(self.value?.json_at(mapping.section.rows.as_ref()?).ok()??.raw)
    }

    /// Does the same without printing a typed object.
    fn value_of_rows(&self, mapping: &Mapping) -> Option<Value<'b>> {
        Some(self.value?.value_at(mapping.section.rows.as_ref()?).ok()??.value)
    }

    pub(super) fn lacks_paths_of_rows(&self) -> bool {
        self.mappings().all(|(_, mapping)| self.value_of_rows(mapping).is_none())
    }

    pub(super) fn has_rows_for(&self, mapping: &Mapping) -> bool {
        let has_rows =
            |rows: Value<'b>| rows.is_object() || !json::is_null_or_empty_array(self.arena.json(rows));
        mapping.is_parent() || self.value_of_rows(mapping).is_some_and(has_rows)
    }

    pub(crate) fn has_rows(&self) -> bool {
        self.mappings().any(|(_, mapping)| self.has_rows_for(mapping))
    }

    pub(super) fn has_parent(&self) -> bool {
        self.mappings().any(|(_, mapping)| mapping.is_parent())
    }

    /// Returns whether more than one mapping writes this value.
    #[inline]
    pub(crate) fn is_shared(&self) -> bool {
        self.matched.len() > 1 && self.mappings().nth(1).is_some()
    }

    pub(crate) fn is_taken_by(&self, mapping: &Mapping) -> bool {
        self.mappings().any(|(_, other)| std::ptr::eq(other, mapping))
    }

    /// Returns whether a condition, or a mapping whose rows are nested, reads this top-level field of the
    /// value.
    fn reads_outside_rows(&self, field: &str) -> bool {
        self.topic.conditions().any(|place| place.top_level_field() == Some(field))
            || self.mappings().any(|(_, mapping)| {
                mapping.outer_projection.reads(field) || self.is_outer_key(mapping, field)
            })
    }

    /// Returns whether a field is one of the [outer keys](Self::outer_keys). Only a field with a fitting name
    /// needs a pass over the value.
    pub(super) fn is_outer_key(&self, mapping: &Mapping, field: &str) -> bool {
        let fits =
            |column: &usize| mapping.section.naming.matches(field, &mapping.table.columns()[*column].name);
        mapping.outer_keys.iter().any(fits) && self.outer_keys(mapping).any(|name| name == field)
    }

    /// Returns the fields of the value that fill the key columns of a mapping whose rows are nested.
    fn outer_keys<'s>(&'s self, mapping: &'s Mapping) -> impl Iterator<Item = &'s str> {
        let field = move |column: &usize| mapping.member_for_key(*column, self.value?.names().ok()?).ok()?;
        mapping.outer_keys.iter().filter_map(field)
    }

    /// Returns what the mappings read of the value that surrounds their rows. Returns `None` if the value
    /// itself is the row of some mapping or is stored whole, because all its fields are then accounted for.
    pub(crate) fn outer_projection(&self) -> Option<Projection> {
        let takes_all = |(_, mapping): (usize, &Mapping)| mapping.is_parent() || mapping.stores_whole_value();
        if self.mappings().any(takes_all) {
            return None;
        }

        let mut outer = Projection::default();
        for (_, mapping) in self.mappings() {
            outer.merge(&mapping.outer_projection);
            self.outer_keys(mapping).for_each(|name| outer.add(&[name.to_owned()]));
        }
        for place in self.topic.conditions() {
            if let FieldPath::Record(Path::Value(names)) = place {
                outer.add(names);
            }
        }
        Some(outer)
    }
}

impl<'b> RowStep<'_, 'b> {
    /// Returns the row as JSON. This prints the value if it is the row and was not decoded from JSON.
    pub(crate) fn row(&self) -> Option<JsonNode<'b>> {
        Some(self.input.value?.row(self.location?))
    }

    pub(crate) fn row_schema(&self) -> Option<&'b Schema> {
        match self.location? {
            RowLocation::TopLevel => self.input.value?.schema,
            RowLocation::Nested(row) => row.schema,
        }
    }

    /// Returns the change that the step's mapping finds in its value.
    pub(super) fn change(&self) -> Option<Change<'b>> {
        self.input.changes.for_mapping(self.mapping).ok()?
    }

    /// Returns whether the value is a delete event of Debezium, whatever the mapping makes of it.
    pub(crate) fn is_for_delete_event(&self) -> bool {
        self.input.changes.is(Op::Delete)
    }

    /// Returns the program that has read the row from MySQL's binary log.
    pub(crate) fn binlog_tool(&self) -> Option<BinlogTool> {
        let is_row = |path: &&[String]| *path == [binlog::ROWS] || *path == [binlog::OLD_ROWS];
        self.mapping.section.rows.as_deref().filter(is_row).and_then(|_| BinlogTool::of(self.input.value?))
    }

    /// Returns whether the step has a row, and that row is an object.
    #[inline]
    pub(crate) fn has_object_row(&self) -> bool {
        match self.location {
            Some(RowLocation::TopLevel) => self.input.value.is_some_and(|value| value.starts_with(b'{')),
            Some(RowLocation::Nested(row)) => row.value.is_object(),
            None => false,
        }
    }

    /// Returns whether this is the only step of its record.
    #[inline]
    pub(crate) fn is_sole(&self) -> bool {
        self.input.nth.is_none()
            && self.input.tested.single_row.is_none()
            && self.element.is_none()
            && !self.mapping.replaces()
            && !self.mapping.takes_delete_key_from_before
            && !matches!(self.kind, StepKind::OldKey | StepKind::NewKey)
            && !self.input.is_shared()
            && !self.input.misses.iter().any(|miss| self.input.may_remove_row(miss))
    }

    /// Returns whether this is an inferred delete, which depends on the surroundings of its mapping.
    #[inline]
    pub(crate) fn is_inferred_delete(&self) -> bool {
        match self.kind {
            StepKind::Plain | StepKind::NewKey => false,
            StepKind::OldKey => self.has_rebuilt_row,
            StepKind::LoneTombstone | StepKind::HiddenDelete => true,
            StepKind::Removal => self.action != RowAction::ExpectNoRow,
        }
    }

    /// Returns false only for the second and later rows of the array that `rows` names, which can reuse what
    /// the first one has read around them. A row that is routed on its own may have no predecessor.
    #[inline]
    pub(crate) fn is_first_row(&self) -> bool {
        self.element.is_none_or(|index| index == 0) || self.input.tested.single_row.is_some()
    }

    /// Returns whether the row is the value itself.
    #[inline]
    pub(crate) fn is_at_top(&self) -> bool {
        matches!(self.location, Some(RowLocation::TopLevel))
    }

    /// Returns whether a field needs no column, because a column stores the whole row. An explicit
    /// `unknown_fields` still applies, and so does the error for a field that misses its column only by case.
    fn is_in_stored_document(&self, field: &str) -> bool {
        let mapping = self.mapping;
        let stores_row = |(column, source): (usize, &Option<ColumnSource>)| {
            !mapping.merge.is_parameter(column)
                && match source {
                    Some(ColumnSource::Row) => true,
                    Some(ColumnSource::Value(path)) => path.is_empty() && !mapping.section.is_copy(),
                    _ => false,
                }
        };
        mapping.unknown == UnknownFieldPolicy::Error
            && !(mapping.section.unknown_fields_is_set
                || mapping.section.adds_columns
                || mapping.is_statement())
            && mapping.sources.iter().enumerate().any(stores_row)
            && mapping.matcher.near_miss(field, &|_| false).is_none()
    }

    /// Returns whether something else uses a field of the row for which this mapping has no column.
    pub(crate) fn is_field_used_elsewhere(&self, field: &str) -> bool {
        let own = &self.mapping.section;
        let takes = |(section, other): (usize, &Mapping)| {
            section != self.section
                && !(own.adds_columns && other.section.adds_columns)
                && other.has_same_rows(self.mapping)
                && (other.slot_for(field).is_some()
                    || (other.flattens(field) && !self.mapping.flattens(field))
                    || (matches!(other.unknown, UnknownFieldPolicy::Column(_))
                        && self.mapping.unknown == UnknownFieldPolicy::Error))
        };
        self.input.mappings().any(takes)
            || self.is_in_stored_document(field)
            || (self.is_at_top() && (own.is_event_field(field) || self.input.reads_outside_rows(field)))
    }
}
