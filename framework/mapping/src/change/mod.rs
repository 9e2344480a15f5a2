//! [`Change`], what a change event says about its source table, and a reader for each way to write one.
//!
//! These three values are the same update in three *notations*:
//!
//! ```text
//! whole      {"op": "u", "before": {"id": 1, "berth": 4}, "after": {"id": 1, "berth": 5}}
//! flattened  {"id": 1, "berth": 5, "__op": "u", "__deleted": "false"}
//! binlog     {"type": "update", "data": {"id": 1, "berth": 5}, "old": {"berth": 4}}
//! ```
//!
//! The first two are Debezium's, and [`debezium::read`] chooses between them. The third is that of Maxwell
//! and Canal.
//!
//! Invariant: only the readers know where a notation has its operation and its rows. The rules that use a
//! change ask its [`Notation`] what it can show.

pub(crate) mod binlog;
pub(crate) mod debezium;
mod flattened;
pub(crate) mod tools;
mod whole;

use crate::decode::document::{Document, JsonNode, RowLocation};

/// What has happened in the source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Op {
    Create,
    /// A snapshot has read the row.
    Read,
    Update,
    /// The event has the current state of a row, but does not say which of the above has led to it.
    Unknown,
    Delete,
    /// All rows were deleted.
    Truncate,
    /// No row has changed, as for a transaction boundary, a heartbeat or a schema change.
    Other,
}

impl Op {
    /// Parses one of Debezium's letters.
    pub(crate) fn from_letter(letter: &str) -> Option<Self> {
        Some(match letter {
            "c" => Self::Create,
            "r" => Self::Read,
            "u" => Self::Update,
            "d" => Self::Delete,
            "t" => Self::Truncate,
            "m" => Self::Other,
            _ => return None,
        })
    }
}

/// What the old row of an update contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OldRow {
    /// It has the columns that the source has logged, which may be none. A delete has its row there too.
    Logged,
    /// It has only the columns that have changed.
    Changed,
}

/// What the events of one notation can show.
#[derive(Debug)]
pub(crate) struct Notation {
    /// The top-level field with the row. It is `None` if the value itself is the row.
    row_field: Option<&'static str>,
    /// The top-level field with the old row of an update, and what that contains.
    old_row_field: Option<(&'static str, OldRow)>,
    /// Whether these fields can have an array of rows.
    has_arrays: bool,
    /// Whether a deleted row has an event. Otherwise it has only a tombstone, if anything.
    pub(crate) marks_deletes: bool,
    /// Whether the row of a delete has nulls or defaults where other events have their values, if the source
    /// has not logged the old ones.
    pub(crate) has_blank_deletes: bool,
    /// Whether the fields of the record key are columns of the row, which no update changes.
    pub(crate) has_columns_in_key: bool,
    /// Whether the row is certainly that of a table. An application's own event may only look like a change.
    pub(crate) is_from_table: bool,
}

/// What a value says about its source table.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Change<'b> {
    pub(crate) op: Op,
    /// The new state of the row. For a delete, it is what the source still knew about the row, if anything.
    /// An event of Canal has an array of rows.
    pub(crate) row: Option<RowLocation<'b>>,
    pub(crate) notation: &'static Notation,
}

impl<'b> Change<'b> {
    /// Returns whether this is a delete whose row has only what the source has logged, which may be its key.
    pub(crate) fn is_incomplete_delete(&self) -> bool {
        self.op == Op::Delete && !matches!(self.notation.old_row_field, Some((_, OldRow::Changed)))
    }

    /// Returns whether the row is the value itself.
    pub(crate) fn is_flattened(&self) -> bool {
        matches!(self.row, Some(RowLocation::TopLevel))
    }

    /// Returns the old row of an update, and what it contains. `value` is the event.
    pub(crate) fn old_row(&self, value: &Document<'b>) -> Option<(JsonNode<'b>, OldRow)> {
        let (field, content) = self.notation.old_row_field?;
        Some((value.field(field).ok()?.filter(|old| old.raw != "null")?, content))
    }

    /// If a path in the value leads to a field of the row, returns how many of its names lead to the row
    /// itself.
    pub(crate) fn depth_of_row(&self, path: &[String]) -> Option<usize> {
        let (first, rest) = path.split_first()?;
        let Some(row_field) = self.notation.row_field else {
            return flattened::is_column(first).then_some(0);
        };

        // The old row of an update says which change it is, and not which row it concerns.
        let is_deleted_row =
            self.op == Op::Delete && self.notation.old_row_field == Some((first.as_str(), OldRow::Logged));
        if first != row_field && !is_deleted_row {
            return None;
        }

        // A path can name only one of several rows, so the first one stands for each of them.
        let depth = match self.array_of_rows() {
            Some(_) => rest.first().filter(|position| *position == "0").map(|_| 2)?,
            None => 1,
        };
        (path.len() > depth).then_some(depth)
    }

    /// Returns the rows if they are an array.
    fn array_of_rows(&self) -> Option<JsonNode<'b>> {
        match self.row? {
            RowLocation::Nested(rows) if self.notation.has_arrays && rows.value.is_array() => {
                Some(JsonNode { raw: rows.value.existing_json()?, schema: rows.schema })
            }
            _ => None,
        }
    }
}
