//! Splits a value into steps: the rows that each table mapping writes or deletes for it.

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;
use oncesink_engine::{BadRecord, Reason, Record};

use super::doubt::Doubt;
use super::moved::Miss;
use super::tombstones::deletes_by_tombstone;
use super::topic::{TableRoute, TopicRoutes};
use crate::config::TableMappingSection;
use crate::config::{FieldPath, FilterInput, NullRowsAction, RecordFilter, TruncateAction};
use crate::decode::arena::RecordArena;
use crate::decode::debezium::ChangeEvent;
use crate::decode::document::{Document, JsonNode, RowLocation};
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::key::RecordKey;
use crate::decode::schema::Schema;
use crate::dialect::mode::Mode;
use crate::map::excluded::Cutter;
use crate::map::mapping::{Mapping, TombstonePolicy, UnknownFieldPolicy};
use crate::map::projection::{self, Projection};
use crate::map::source::ColumnSource;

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
    /// Writes that new row, if the update is [from Maxwell or Canal](super::changed_keys).
    NewKey,
    /// Stands in for a delete event that [was compacted away](super::tombstones).
    LoneTombstone,
    /// Applies a delete that [lacks the values](super::missed) which the mapping's condition tests.
    HiddenDelete,
    /// Removes the row of an event that is [outside the filter](super::moved), or makes sure that there is none.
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
}

/// An action, with the row that it applies to.
type ActionWithRow<'b> = (RowAction, Option<RowLocation<'b>>);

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

    #[inline(never)]
    pub(super) fn for_each_step(
        &self,
        on_step: &mut dyn FnMut(&RowStep<'_, 'b>) -> RecordResult,
    ) -> RecordResult {
        if self.matched.is_empty() && !self.misses.iter().any(|miss| self.settles_event(miss)) {
            let is_outside_filter = !self.misses.is_empty();
            return self.topic.handle_unmatched(
                self.record,
                self.value,
                self.key.as_ref().ok(),
                is_outside_filter,
            );
        }

        for (position, (section, mapping)) in self.mappings().enumerate() {
            let mut step = |action, element| on_step(&self.step(section, mapping, action, element));
            let reject = |error| Box::new(mapping.reject(self.record, error, None));
            match (self.value, &mapping.section.rows) {
                (None, _) if mapping.tombstones == TombstonePolicy::Write => {
                    step((RowAction::Write, None), None)?
                }
                (None, _)
                    if self.inference == Inference::UnnamedTombstone
                        && mapping.may_skip_unnamed(self.tested) => {}
                (None, _) => {
                    if deletes_by_tombstone(mapping).map_err(reject)? {
                        step((RowAction::Delete, None), None)?;
                    } else if let Some(step) = self.step_of_lone_tombstone(section, mapping) {
                        on_step(&step)?;
                    }
                }
                (Some(event), _) if mapping.section.is_debezium => {
                    let Some(action) = self.action_of_event(mapping, event).map_err(reject)? else {
                        continue;
                    };
                    let step = self.step(section, mapping, action, None).unless_key_is_missing();

                    // The delete comes first, because the database may consider the two keys equal.
                    if let Some(delete) = step.delete_of_old_key() {
                        on_step(&delete)?;
                    }
                    on_step(&step)?;
                }
                (Some(value), _) if position < self.delete_count => {
                    self.for_each_delete(mapping, value, &mut step)?
                }
                (Some(_), None) => step((RowAction::Write, Some(RowLocation::TopLevel)), None)?,
                (Some(value), Some(path)) => {
                    let old_rows = self.old_rows_with_keys(mapping, value);
                    self.for_each_nested_row(mapping, value, path, &mut |action, element| {
                        let step = self.step(section, mapping, action, element);
                        match step.delete_of_changed_key(&old_rows) {
                            Some(delete) => {
                                on_step(&delete)?;
                                on_step(&RowStep { kind: StepKind::NewKey, ..step })
                            }
                            None => on_step(&step),
                        }
                    })?
                }
            }
        }

        // Child rows must be deleted before their parents.
        for miss in self.misses.iter().rev() {
            let Some(mapping) = self.topic.sections[miss.section].mapping() else { continue };
            let step =
                self.step_of_miss(miss, mapping).map_err(|error| mapping.reject(self.record, error, None))?;
            step.map_or(Ok(()), |step| on_step(&step))?;
        }
        Ok(())
    }

    #[inline]
    pub(super) fn step<'s>(
        &'s self,
        section: usize,
        mapping: &'s Mapping,
        (action, location): ActionWithRow<'b>,
        element: Option<usize>,
    ) -> RowStep<'s, 'b> {
        RowStep { input: self, section, mapping, action, location, element, kind: StepKind::Plain }
    }

    /// Returns what a Debezium event does to the table of a mapping, or `None` if it does nothing.
    pub(super) fn action_of_event(
        &self,
        mapping: &Mapping,
        event: &Document<'b>,
    ) -> Result<Option<ActionWithRow<'b>>, RecordError> {
        let deletes = mapping.tombstones == TombstonePolicy::Delete;
        let is_column = |field: &str| mapping.slot_for(field).is_some();

        Ok(match mapping.section.events.read(event, self.key.as_ref().ok(), &is_column)? {
            ChangeEvent::Bare(_) if deletes && mapping.ignores_tombstones() => {
                return Err(RecordError::new(
                    Reason::Rejected,
                    format!(
                        "a flattened event without __deleted: its source signals deletes with tombstones, \
                         which have no value for table, when, newer and key_from to read. Set \
                         delete.tombstone.handling.mode=rewrite and replace.null.with.default=false in its \
                         ExtractNewRecordState transform. If deletes do not matter, set {}",
                        mapping.delete_none_with_cost()
                    ),
                ));
            }
            ChangeEvent::Row(row) | ChangeEvent::Bare(row) => Some((RowAction::Write, Some(row))),
            ChangeEvent::Delete(Some(row)) if mapping.stores_delete_mark(event, row) => {
                Some((RowAction::Write, Some(row)))
            }
            ChangeEvent::Delete(before) if deletes => Some((RowAction::Delete, before)),
            ChangeEvent::Delete(Some(before)) if mapping.mode == Mode::Insert => {
                Some((RowAction::Write, Some(before)))
            }
            ChangeEvent::Delete(None) if mapping.mode == Mode::Insert => {
                return Err(RecordError::new(
                    Reason::MissingField,
                    "a delete event without a row in its before field",
                ));
            }
            ChangeEvent::Truncate => match mapping.section.truncate {
                Some(TruncateAction::Apply) => Some((RowAction::Truncate, None)),
                Some(TruncateAction::Skip) => None,
                None => return Err(undecided_truncate(&mapping.section, self.record)),
            },
            ChangeEvent::Delete(_) | ChangeEvent::Other => None,
        })
    }

    /// Takes the steps for the option `rows`, which names an object or an array of objects.
    fn for_each_nested_row(
        &self,
        mapping: &Mapping,
        value: &Document<'b>,
        path: &[String],
        step: &mut dyn FnMut(ActionWithRow<'b>, Option<usize>) -> RecordResult,
    ) -> RecordResult {
        let reject = |error| Box::new(mapping.reject(self.record, error, None));
        let Some(rows) = value.value_at(path).map_err(reject)? else {
            self.note_null_rows(mapping, path);
            step((RowAction::Nothing, None), None)?;
            return self.check_nothing_is_lost(mapping, value, path);
        };

        let is_null = rows.value.is_null();
        if mapping.replaces() && !(is_null && mapping.section.null_rows == Some(NullRowsAction::Keep)) {
            step((RowAction::Clear, None), None)?;
        } else if is_null {
            self.note_null_rows(mapping, path);
        }

        let write = |row| (RowAction::Write, Some(row));
        if rows.value.is_object() {
            return step(
                write(if path.is_empty() { RowLocation::TopLevel } else { RowLocation::Nested(rows) }),
                None,
            );
        }

        let rows = value.row(RowLocation::Nested(rows));
        match rows.raw.as_bytes() {
            _ if json::is_null_or_empty_array(rows.raw) => step((RowAction::Nothing, None), None),
            [b'[', ..] => {
                let mut elements = rows.elements().map_err(reject)?.into_iter().enumerate();
                elements.try_for_each(|(nth, row)| step(write(RowLocation::Nested(row.into())), Some(nth)))
            }
            _ => Err(reject(not_rows(path))),
        }
    }

    /// Takes the steps of a value that meets `delete_when`, which delete the rows that it would write.
    fn for_each_delete(
        &self,
        mapping: &Mapping,
        value: &Document<'b>,
        step: &mut dyn FnMut(ActionWithRow<'b>, Option<usize>) -> RecordResult,
    ) -> RecordResult {
        let reject = |error| Box::new(mapping.reject(self.record, error, None));
        let delete = |row| (RowAction::Delete, row);
        let Some(path) = &mapping.section.rows else {
            return step(delete(Some(RowLocation::TopLevel)), None);
        };

        // A value without rows still deletes by a key from elsewhere. If it has none, it is a bad record.
        let rows = value.json_at(path).map_err(reject)?;
        let Some(rows) = rows.filter(|rows| rows.raw != "null" && !mapping.replaces()) else {
            return step(delete(None), None);
        };
        match rows.raw.as_bytes() {
            [b'{', ..] if path.is_empty() => step(delete(Some(RowLocation::TopLevel)), None),
            [b'{', ..] => step(delete(Some(RowLocation::Nested(rows.into()))), None),
            [b'[', ..] => {
                let elements = rows.elements().map_err(reject)?;
                if elements.is_empty() && !mapping.has_key_in_row() {
                    return step(delete(None), None);
                }
                let mut elements = elements.into_iter().enumerate();
                elements
                    .try_for_each(|(nth, row)| step(delete(Some(RowLocation::Nested(row.into()))), Some(nth)))
            }
            _ => Err(reject(not_rows(path))),
        }
    }

    /// Rejects a value that has unmapped fields but no rows for any mapping. Its rows may be under another
    /// name, and the whole record would be lost.
    fn check_nothing_is_lost(
        &self,
        mapping: &Mapping,
        value: &Document<'b>,
        path: &[String],
    ) -> RecordResult {
        let may_be_lost = mapping.unknown != UnknownFieldPolicy::Ignore && self.lacks_paths_of_rows();
        let outer = self.outer_projection().filter(|_| may_be_lost);
        let mut unmapped =
            outer.and_then(|outer| outer.unmapped_of(value.members().ok()?).ok()).unwrap_or_default();
        let cut = Cutter::new(Vec::new(), &|path| self.exclusion(path)).unmapped(
            &mut unmapped,
            false,
            value.arena(),
        );
        cut.map_err(|fault| mapping.reject(self.record, fault.into(), None))?;

        // The array of a position in the path remains even if nothing is left in it.
        unmapped.retain(|(name, part)| path.first().is_none_or(|first| first != name) || !part.is_hollow());
        if unmapped.is_empty() {
            return Ok(());
        }

        let fields: Vec<String> =
            projection::paths(&unmapped).iter().map(|path| names::field(path)).collect();
        let message = format!(
            "rows = \"{}\" is missing, and no column is mapped to {} (check the path; if such records have \
             no data that you need, unknown_fields = \"ignore\" drops them and all fields without a column)",
            Path::Value(path.to_vec()),
            names::list(fields.iter().map(String::as_str))
        );
        Err(Box::new(mapping.unknown_field_error(self.record, &unmapped, message)))
    }

    /// Returns the JSON at a mapping's path in `rows`, unless that path is missing.
    pub(crate) fn rows_of(&self, mapping: &Mapping) -> Option<&'b str> {
        Some(self.value?.json_at(mapping.section.rows.as_ref()?).ok()??.raw)
    }

    pub(super) fn lacks_paths_of_rows(&self) -> bool {
        self.mappings().all(|(_, mapping)| self.rows_of(mapping).is_none())
    }

    pub(super) fn has_rows_for(&self, mapping: &Mapping) -> bool {
        mapping.is_parent() || self.rows_of(mapping).is_some_and(|rows| !json::is_null_or_empty_array(rows))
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
        let begins_with_field = |place: &FieldPath| matches!(place, FieldPath::Record(Path::Value(names)) if names.first().is_some_and(|name| name == field));
        self.topic.conditions().any(begins_with_field)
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

/// Offers `apply` only if it is not known to be refused.
#[cold]
fn undecided_truncate(section: &TableMappingSection, record: &Record<'_>) -> RecordError {
    let may_apply = record.partition() == 0 && section.soft.is_none() && section.newer.is_none();
    let other_answer = match may_apply {
        true => {
            ". If the topic has only one partition, and the table has no other source, set truncate = \"apply\", \
             which deletes all its rows"
        }
        false => ", and delete the rows that the source no longer has",
    };

    let message = "the source's table was truncated. To keep the rows of this table, set truncate = \"skip\"";
    RecordError::undecided(Decision::Truncate, format!("{message}{other_answer}"))
}

fn not_rows(path: &[String]) -> RecordError {
    let path = Path::Value(path.to_vec());
    RecordError::new(
        Reason::WrongType,
        format!("rows = \"{path}\": that field is neither an object nor an array"),
    )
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
            StepKind::OldKey => !self.mapping.section.is_debezium,
            StepKind::LoneTombstone | StepKind::HiddenDelete => true,
            StepKind::Removal => self.action != RowAction::ExpectNoRow,
        }
    }

    /// Returns false only for the second and later rows of the array that `rows` names.
    #[inline]
    pub(crate) fn is_first_row(&self) -> bool {
        self.element.is_none_or(|index| index == 0)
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
