//! Finds the updates that change the key of a mapping's row, and deletes the row with the old key.
//!
//! Debezium has the old row in `before`. Maxwell and Canal send only the former values of the columns that
//! have changed. With `"data": {"id": 1, "yard": 2}` and `"old": {"yard": 1}`, the old row is therefore
//! *rebuilt* as `{"id": 1, "yard": 1}`.

use oncesink_engine::internal::Decision;

use super::step::{RecordResult, RoutedValue, RowAction, RowStep, StepKind};
use super::topic::TopicRoutes;
use crate::change::{OldRow, binlog};
use crate::decode::document::{JsonNode, RowLocation};
use crate::decode::json::{self, Members};
use crate::map::mapping::Mapping;

/// What an event says about the former keys of its rows.
pub(super) enum OldRows<'b> {
    /// No key has changed, as far as the mapping is concerned.
    None,
    Logged(JsonNode<'b>),
    /// The changed columns of each row.
    Changed(Vec<Members<'b>>),
}

impl TopicRoutes {
    /// Returns whether a mapping with `rows = "value.old"` deletes from the table of this one.
    pub(crate) fn has_mapping_for_old_keys(&self, mapping: &Mapping) -> bool {
        self.mappings().any(|other| {
            other.deletes_rows_at(binlog::OLD_ROWS) && other.table.display() == mapping.table.display()
        })
    }
}

impl<'b> RoutedValue<'_, 'b> {
    /// Returns the old rows of the value, if they can have other keys in a mapping.
    #[inline]
    pub(super) fn old_rows(&self, mapping: &Mapping) -> OldRows<'b> {
        let old_row = || self.changes.for_mapping(mapping).ok()??.old_row(self.value?);
        let has_key_in_row = mapping.takes_delete_key_from_before || mapping.follows_changed_keys();

        match has_key_in_row.then(old_row).flatten() {
            Some((row, OldRow::Logged)) => OldRows::Logged(row),
            Some((rows, OldRow::Changed)) => {
                self.changed_columns(mapping, rows.raw).map_or(OldRows::None, OldRows::Changed)
            }
            None => OldRows::None,
        }
    }

    /// Returns the fields that `old` has for each row, if some of them affect a key.
    fn changed_columns(&self, mapping: &Mapping, old: &'b str) -> Option<Vec<Members<'b>>> {
        let of_single_row = self.tested.single_row.and_then(|single| single.old);
        let rows = match old.as_bytes().first()? {
            _ if of_single_row.is_some() => Vec::from_iter(of_single_row),
            b'{' => vec![old],
            b'[' => json::elements(old).ok()?,
            _ => return None,
        };

        let lacks_key = |row: &&str| {
            !row.starts_with('{') || json::all_fields(row, |name, _| !mapping.is_key_field(name))
        };
        if rows.iter().all(lacks_key) || mapping.lacks_source_key(self.tested) {
            return None;
        }

        let data = self.rows_of(mapping).filter(|data| data.starts_with('['));
        let count = || data.map_or(1, |data| json::elements(data).map_or(0, |rows| rows.len()));
        if of_single_row.is_none() && count() != rows.len() {
            let message = format!(
                "{}: the field old has a key column, but not one entry for each row of data, so it is \
                 unknown which key has changed. Correct the rows yourself, and skip the record",
                mapping.table.display()
            );
            self.doubt.note(|| mapping.undecided(self.record, Decision::UnpairedOldRows, message, None));
            return None;
        }
        Some(rows.into_iter().map(|row| json::fields(row).unwrap_or_default()).collect())
    }
}

impl<'b> RowStep<'_, 'b> {
    /// Takes this step. If it writes a row whose key has changed, the row with the old key is deleted first,
    /// because the database may consider the two keys equal.
    #[inline]
    pub(super) fn take_after_old_key(
        self,
        old_rows: &OldRows<'b>,
        on_step: &mut dyn FnMut(&RowStep<'_, 'b>) -> RecordResult,
    ) -> RecordResult {
        let is_write = self.action == RowAction::Write;
        let Some(delete) = is_write.then(|| self.delete_of_old_key(old_rows)).flatten() else {
            return on_step(&self);
        };

        let mut kind = self.kind;
        if delete.has_rebuilt_row {
            delete.note_obstacles();
            kind = StepKind::NewKey;
        }
        on_step(&delete)?;
        on_step(&Self { kind, ..self })
    }

    /// Returns the delete of the old row, if that has another key than the row of this step.
    #[inline]
    pub(super) fn delete_of_old_key(&self, old_rows: &OldRows<'b>) -> Option<Self> {
        match old_rows {
            OldRows::None => None,
            OldRows::Logged(old) => self.delete_of_logged_row(*old),
            OldRows::Changed(rows) if self.input.tested.single_row.is_some() => {
                self.delete_of_rebuilt_row(rows.first()?)
            }
            OldRows::Changed(rows) => self.delete_of_rebuilt_row(rows.get(self.element.unwrap_or(0))?),
        }
    }

    fn delete_of(&self, row: JsonNode<'b>, has_rebuilt_row: bool) -> Self {
        let location = Some(RowLocation::Nested(row.into()));
        Self { action: RowAction::Delete, location, kind: StepKind::OldKey, has_rebuilt_row, ..*self }
    }

    fn delete_of_logged_row(&self, old: JsonNode<'b>) -> Option<Self> {
        let mapping = self.mapping;
        if !self.has_key_values(old.raw) || mapping.key_values(old.raw) == mapping.key_values(self.row()?.raw)
        {
            return None;
        }
        // The write then deletes all other rows of its record key.
        if mapping.removes_moved_rows() && self.has_record_key() {
            return None;
        }

        let delete = self.delete_of(old, false);
        (!delete.has_same_key_as(self)).then_some(delete)
    }

    fn delete_of_rebuilt_row(&self, changed: &Members<'b>) -> Option<Self> {
        let row = self.row()?;

        // Some producers put every column into `old`.
        let mut fields = json::fields(row.raw).ok()?;
        if changed
            .iter()
            .all(|(name, raw)| !self.mapping.is_key_field(name) || json::member(&fields, name) == Some(*raw))
        {
            return None;
        }

        fields.retain(|(name, _)| json::member(changed, name).is_none());
        let members = fields.iter().chain(changed).map(|(name, raw)| format!("{}:{raw}", json::string(name)));
        let raw = self.input.arena.keep(&format!("{{{}}}", Vec::from_iter(members).join(",")));
        let delete = self.delete_of(JsonNode { raw, ..row }, true);

        // No row can have a key that its columns do not accept. The last test fails if a field only happens
        // to have the name of a column that comes from the record key.
        let (old_key, new_key) = (delete.converted_key()?, self.converted_key()?);
        (old_key != new_key && self.delete_of(row, true).converted_key()? == new_key).then_some(delete)
    }

    /// Notes a doubt if deleting the old row can remove other rows, or can be undone by an earlier event.
    #[cold]
    pub(super) fn note_obstacles(&self) {
        let (mapping, input) = (self.mapping, self.input);

        if let Some(foreign_key) = mapping.surroundings.delete_action.get() {
            let why = format!(
                "this event changes a key, so its old row must be deleted, which would fire the ON DELETE \
                 action of the foreign key {foreign_key}. Drop that foreign key, or set replica = true in \
                 the sink's target, which turns off foreign keys and triggers. The rows that refer to the \
                 old key then keep it"
            );
            self.doubt(Decision::ChangedKeyCascade, &why);
        }
        if let Some(grant) = mapping.surroundings.grant_for_foreign_keys.get() {
            let why = format!(
                "this event changes a key, so its old row must be deleted, which could fire a foreign key that the \
                 account cannot see. Run: {grant} Or set replica = true in the sink's target, which turns off \
                 foreign keys"
            );
            self.doubt(Decision::HiddenCascade, &why);
        }

        let has_several_partitions =
            input.record.partition() > 0 || mapping.surroundings.several_partitions.get().is_some();
        if has_several_partitions
            && !mapping.section.is_partitioned_by_table
            && !input.topic.has_mapping_for_old_keys(mapping)
        {
            let why = "this event changes a key in a topic with several partitions, so the events of its old \
                       key and of its new key may be written out of order. If all events of a table are in \
                       one partition, set partitioned_by_table = true. Otherwise have the producer partition \
                       them by table first";
            self.doubt(Decision::ChangedKeyOrder, why);
        }
    }
}
