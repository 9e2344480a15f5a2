//! [`ValueChanges`], which reads a value as a change event for all mappings and rules that ask for it.

use std::cell::OnceCell;

use crate::change::{Change, Op, binlog, debezium};
use crate::decode::document::Document;
use crate::decode::error::RecordError;
use crate::decode::key::RecordKey;
use crate::map::mapping::Mapping;

/// A value in each notation that has been asked for.
pub(super) struct ValueChanges<'i, 'b> {
    /// This is `None` for a tombstone, which is no change event.
    value: Option<&'i Document<'b>>,
    key: Option<&'i RecordKey<'b>>,
    debezium: OnceCell<Option<Change<'b>>>,
    binlog: OnceCell<Option<Change<'b>>>,
}

impl<'i, 'b> ValueChanges<'i, 'b> {
    #[inline]
    pub(super) fn new(value: Option<&'i Document<'b>>, key: Option<&'i RecordKey<'b>>) -> Self {
        Self { value, key, debezium: OnceCell::new(), binlog: OnceCell::new() }
    }

    /// Returns the value as an event of Debezium, without regard to any mapping, unless it is malformed.
    pub(super) fn debezium(&self) -> Option<Change<'b>> {
        *self.debezium.get_or_init(|| debezium::read(self.value?, self.key).ok())
    }

    /// Returns whether the value is an event of Debezium with this operation.
    pub(super) fn is(&self, op: Op) -> bool {
        self.debezium().is_some_and(|change| change.op == op)
    }

    /// Returns the value as an event of Maxwell or Canal.
    pub(super) fn binlog(&self) -> Option<Change<'b>> {
        *self.binlog.get_or_init(|| binlog::read(self.value?))
    }

    /// Returns the change that a mapping finds in the value, or `None` if the mapping does not read changes.
    #[inline]
    pub(super) fn for_mapping(&self, mapping: &Mapping) -> Result<Option<Change<'b>>, RecordError> {
        match self.value {
            Some(value) if mapping.section.is_debezium => self.read_debezium(mapping, value).map(Some),
            Some(_) if mapping.follows_changed_keys() => Ok(self.binlog()),
            _ => Ok(None),
        }
    }

    fn read_debezium(&self, mapping: &Mapping, value: &Document<'b>) -> Result<Change<'b>, RecordError> {
        if mapping.section.events.keeps_flat_rows()
            && let Some(row) = debezium::read_as_row(value)?
        {
            return Ok(row);
        }

        match self.debezium() {
            Some(change) if !debezium::depends_on_table(&change, value) => Ok(change),
            _ => debezium::read_for_table(value, self.key, &|field| mapping.slot_for(field).is_some()),
        }
    }
}
