//! The SQL that merges, reads and removes the fields in a JSON column.
//!
//! Invariant: no expression changes the digits of a number.

pub(crate) mod mysql;
pub(crate) mod postgres;
pub(super) mod sqlite;

/// The expressions with which a field is moved from a JSON column into its own column.
#[derive(Debug)]
pub(crate) struct JsonForms {
    /// Returns the field as JSON that can be compared with a literal such as `'null'`, or NULL if it is absent.
    pub(crate) json: fn(&StoredField<'_>) -> String,
    /// Returns a field that is not null as a value for a column of this type.
    pub(crate) value: fn(&StoredField<'_>, FieldShape, type_name: &str) -> String,
    /// Returns the document without the field.
    pub(crate) without: fn(&StoredField<'_>) -> String,
}

/// A field within a JSON column.
pub(crate) struct StoredField<'f> {
    /// The quoted name of the column.
    pub(crate) column: &'f str,
    /// Whether the column has a text type.
    pub(crate) is_text: bool,
    /// The names that lead to the field. Each must pass [`is_addressable`].
    pub(crate) path: &'f [String],
}

impl StoredField<'_> {
    /// Returns a literal such as `'$."customer"."id"'`.
    fn path_literal(&self) -> String {
        literal(&format!("$.\"{}\"", self.path.join("\".\"")))
    }
}

fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// Returns whether the name of a field needs no escapes whose meaning depends on the server or the session.
pub(crate) fn is_addressable(name: &str) -> bool {
    !name.is_empty() && !name.contains(['"', '\\']) && !name.contains(char::is_control)
}

/// The JSON values that SQL can convert exactly as a sink does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FieldShape {
    Integer,
    Number,
    Boolean,
    /// `2026-11-30`.
    Date,
    /// `2026-11-30T12:00:00`, with up to six fractional digits.
    LocalTimestamp,
    /// The same, followed by `Z` or by an offset such as `+01:00`.
    Instant,
    Text,
    Json,
}
