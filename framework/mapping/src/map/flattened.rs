//! Handles what a Debezium source leaves in a record after it has flattened a change event: the field
//! `__deleted`, and the placeholder for a large value that an update did not change.
//!
//! Both are also recognized without `format = "debezium"`, because a flattened event looks like a plain row.

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::decode::arena::RecordArena;
use crate::decode::debezium::{DELETED, is_unavailable, may_be_unavailable};
use crate::decode::document::{Document, RowLocation};
use crate::table::column::Table;
use crate::value::Value;

impl<T: Table> Mapping<T> {
    /// Returns whether a value is the placeholder, so that its column must keep its current value.
    #[inline(always)]
    pub(crate) fn is_omission_placeholder<'b>(&self, value: &Value<'b>, arena: &'b RecordArena) -> bool {
        // The quick test does not know all forms that the placeholder takes in an array or a map.
        let may_be = match self.section.is_debezium {
            true => matches!(value, Value::Json(_)) || may_be_unavailable(value),
            false => self.mode.folds() && may_be_unavailable(value),
        };
        may_be && is_unavailable(arena.json(*value))
    }

    /// Returns whether the row of a delete event is written instead of deleted. This is the case for a
    /// flattened event if the table has a column for its field `__deleted`.
    pub(crate) fn stores_delete_mark(&self, value: &Document<'_>, row: RowLocation<'_>) -> bool {
        matches!(row, RowLocation::TopLevel)
            && self.has_column_for_delete_mark()
            && matches!(value.field(DELETED), Ok(Some(mark)) if mark.raw != "null")
    }

    /// Returns whether a column stores the field `__deleted` like any other field.
    pub(crate) fn has_column_for_delete_mark(&self) -> bool {
        self.section.soft.is_none()
            && (self.delete_marker_slot.is_some_and(|slot| self.has(&ColumnSource::Field(slot)))
                || self.has(&ColumnSource::Value(vec![DELETED.to_owned()])))
    }
}
