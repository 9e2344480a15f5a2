//! Finds the updates from Maxwell and Canal that change a key, and deletes their old rows.
//!
//! The field `old` of such an event has the former values of the columns that changed. With
//! `"data": {"id": 1, "yard": 2}` and `"old": {"yard": 1}`, the *old row* is therefore `{"id": 1, "yard":
//! 1}`. Canal sends an array in both fields.

use oncesink_engine::internal::Decision;

use super::step::{RoutedValue, RowAction, RowStep, StepKind};
use super::topic::TopicRoutes;
use crate::decode::document::{Document, JsonNode, RowLocation};
use crate::decode::json::{self, Members};
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;

impl Mapping {
    /// Returns whether the mapping deletes the old row of a changed key. A history has no `delete_when`, and
    /// the key of a total is not that of a source row.
    #[inline]
    pub(crate) fn follows_changed_keys(&self) -> bool {
        self.deletes_rows_at("data")
            && self.mode.folds()
            && self.merge.sums.is_empty()
            && !self.is_selection()
    }

    /// Returns whether the mapping has `delete_when`, and has its rows in this top-level field.
    #[inline]
    fn deletes_rows_at(&self, field: &str) -> bool {
        self.section.delete_when.is_some() && self.section.rows.as_deref().is_some_and(|path| path == [field])
    }

    /// Returns whether a column comes from the record key, and has the name of this field of the row.
    pub(crate) fn is_copied_to_record_key(&self, field: &str, column: usize) -> bool {
        matches!(self.sources[column], Some(ColumnSource::KeyColumn { .. } | ColumnSource::Key(_)))
            && self.section.naming.matches(field, &self.table.columns()[column].name)
    }

    /// Returns whether a field of the row can affect its key.
    fn is_key_field(&self, field: &str) -> bool {
        let slot = self.slot_for(field);
        self.key.iter().any(|column| {
            let mut sources = self.sources[*column].iter().flat_map(ColumnSource::each);
            self.is_copied_to_record_key(field, *column)
                || sources.any(|source| match source {
                    ColumnSource::Field(own) | ColumnSource::Below(own, _) => slot == Some(*own),
                    _ => false,
                })
        })
    }
}

impl TopicRoutes {
    /// Returns whether a mapping with `rows = "value.old"` deletes from the table of this one.
    pub(crate) fn has_mapping_for_old_keys(&self, mapping: &Mapping) -> bool {
        self.mappings()
            .any(|other| other.deletes_rows_at("old") && other.table.display() == mapping.table.display())
    }
}

impl<'b> RoutedValue<'_, 'b> {
    /// Returns the fields that `old` has for each row. The list is empty unless some of them affect a key.
    #[inline]
    pub(super) fn old_rows_with_keys(&self, mapping: &Mapping, event: &Document<'b>) -> Vec<Members<'b>> {
        let old = mapping.follows_changed_keys().then(|| event.field("old").ok()?).flatten();
        let rows = match old.map(|old| old.raw) {
            Some(raw) if raw.starts_with('{') => vec![raw],
            Some(raw) if raw.starts_with('[') => json::elements(raw).unwrap_or_default(),
            _ => return Vec::new(),
        };

        let lacks_key = |row: &&str| {
            !row.starts_with('{') || json::all_fields(row, |name, _| !mapping.is_key_field(name))
        };
        if rows.iter().all(lacks_key) || self.lacks_source_key(mapping, event) {
            return Vec::new();
        }

        let data = self.rows_of(mapping).filter(|data| data.starts_with('['));
        if data.map_or(1, |data| json::elements(data).map_or(0, |rows| rows.len())) != rows.len() {
            let message = format!(
                "{}: the field old has a key column, but not one entry for each row of data, so it is \
                 unknown which key has changed. Correct the rows yourself, and skip the record",
                mapping.table.display()
            );
            self.doubt.note(|| mapping.undecided(self.record, Decision::UnpairedOldRows, message, None));
            return Vec::new();
        }
        rows.into_iter().map(|row| json::fields(row).unwrap_or_default()).collect()
    }

    /// Returns whether the event names a column of the source's key that is not in the mapping's key. Several
    /// source rows can then share a row, which stays when one of them moves to another.
    #[cold]
    fn lacks_source_key(&self, mapping: &Mapping, event: &Document<'b>) -> bool {
        let Some(data) = self.rows_of(mapping) else { return false };
        let row = json::elements(data).ok().and_then(|rows| rows.first().copied()).unwrap_or(data);
        let fields = json::fields(row).unwrap_or_default();

        // Maxwell's record key has the names in lower case.
        let lacks = |column: &String| {
            let field = fields.iter().find(|(name, _)| name.eq_ignore_ascii_case(column));
            field.is_some_and(|(name, _)| !mapping.is_key_field(name))
        };
        self.source_key(event).iter().any(lacks)
    }

    /// Returns the columns of the source's primary key, as far as the event or Maxwell's record key names them.
    fn source_key(&self, event: &Document<'b>) -> Vec<String> {
        let listed = |field| serde_json::from_str::<Vec<String>>(event.field(field).ok()??.raw).ok();
        let in_record_key = || {
            let key: serde_json::Map<String, serde_json::Value> =
                serde_json::from_slice(self.record.key()?).ok()?;
            Some(key.keys().filter_map(|name| Some(name.strip_prefix("pk.")?.to_owned())).collect())
        };
        listed("pkNames").or_else(|| listed("primary_key_columns")).or_else(in_record_key).unwrap_or_default()
    }
}

impl<'b> RowStep<'_, 'b> {
    /// Returns the delete that must precede this write, if `old_rows` gives its row another key.
    #[inline]
    pub(super) fn delete_of_changed_key(&self, old_rows: &[Members<'b>]) -> Option<Self> {
        let old = old_rows.get(self.element.unwrap_or(0))?;
        let row = self.row().filter(|_| self.action == RowAction::Write)?;

        // Some producers put every column into `old`.
        let mut fields = json::fields(row.raw).ok()?;
        if old
            .iter()
            .all(|(name, raw)| !self.mapping.is_key_field(name) || json::member(&fields, name) == Some(*raw))
        {
            return None;
        }

        fields.retain(|(name, _)| json::member(old, name).is_none());
        let members = fields.iter().chain(old).map(|(name, raw)| format!("{}:{raw}", json::string(name)));
        let raw = self.input.arena.keep(&format!("{{{}}}", Vec::from_iter(members).join(",")));

        let delete_of = |row: JsonNode<'b>| Self {
            action: RowAction::Delete,
            location: Some(RowLocation::Nested(row.into())),
            kind: StepKind::OldKey,
            ..*self
        };
        let delete = delete_of(JsonNode { raw, ..row });

        // No row can have a key that its columns do not accept. The last test fails if a field only happens
        // to have the name of a column that comes from the record key.
        let (old_key, new_key) = (delete.converted_key()?, self.converted_key()?);
        if old_key == new_key || delete_of(row).converted_key()? != new_key {
            return None;
        }

        delete.note_obstacles();
        Some(delete)
    }

    /// Notes a doubt if deleting the old row can remove other rows, or can be undone by an earlier event.
    #[cold]
    fn note_obstacles(&self) {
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
