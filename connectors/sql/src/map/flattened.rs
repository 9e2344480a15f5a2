//! What a Debezium source leaves in a record after it has flattened a change event: the field `__deleted`, and
//! the placeholder for a large value that an update did not change.
//!
//! Both are also recognized without `format = "debezium"`, because a flattened event looks like a plain row.

use super::mapping::Mapping;
use super::source::Source;
use crate::compat::column::Table;
use crate::decode::debezium::is_unavailable;
use crate::decode::document::{Document, Node};

/// The field that says whether a flattened event is a delete.
pub(crate) const DELETED: &str = "__deleted";

/// Returns whether a value, as JSON or as plain text, begins like one of the forms of the placeholder. This is
/// cheap enough to call for every field.
#[inline]
pub(crate) fn may_be_placeholder(value: &[u8]) -> bool {
    const SHORTEST: usize = "__debezium_unavailable_value".len();
    const PREFIXES: [&[u8]; 5] = [b"__debezi", b"X19kZWJl", b"5f5f6465", b"b68a35a7", b"95,95,10"];
    if value.len() < SHORTEST {
        return false;
    }
    let start = value.iter().take(4).take_while(|byte| matches!(byte, b'"' | b'[' | b'{' | b'\\')).count();
    PREFIXES.contains(&&value[start..start + 8])
}

impl<T: Table> Mapping<T> {
    /// Returns whether a value is the placeholder, so that its column must keep its current value.
    #[inline]
    pub(crate) fn is_left_out(&self, raw: &str) -> bool {
        (self.section.is_debezium || (self.mode.folds() && may_be_placeholder(raw.as_bytes())))
            && is_unavailable(raw)
    }

    /// Returns whether the row of a delete event is written instead of deleted. This is the case for a
    /// flattened event if the table has a column for its field `__deleted`.
    pub(crate) fn stores_delete_mark(&self, value: &Document<'_>, row: &Node<'_>) -> bool {
        let has_column = || {
            self.deleted_field.is_some_and(|slot| self.has(&Source::Field(slot)))
                || self.has(&Source::Value(vec![DELETED.to_owned()]))
        };
        self.section.soft.is_none()
            && std::ptr::eq(row.raw, value.node.raw)
            && has_column()
            && matches!(value.field(DELETED), Ok(Some(mark)) if mark.raw != "null")
    }
}
