//! The column types that the sink can write. The catalog resolves them, and each selects an encoder.

mod kind;
mod syntax;

pub(crate) use kind::{BUILT_IN, IntervalBounds, IntervalField, NumericBounds, ScalarType, class_of_one};
pub(crate) use syntax::{GeometricShape, MoneyFormat, ServerParsedType, TextSyntax};

use crate::quote;

/// The first OID that is assigned to user-defined objects (`FirstNormalObjectId`).
pub(crate) const FIRST_USER_OID: u32 = 16_384;

/// The Postgres type in which a column's values are sent. For a domain, this is the base type. The domain's
/// constraints then apply when the row is written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ColumnType {
    /// The type of the value, or of its elements if it is an array.
    pub(crate) kind: ScalarType,
    /// For an array, the OID of the element type, which the binary format includes.
    pub(crate) element: Option<u32>,
    /// The OID of the type.
    pub(crate) oid: u32,
    /// The OID of the corresponding array type, or 0 if there is none. An array type has none, because an
    /// array of arrays is just an array with more dimensions.
    pub(crate) array_oid: u32,
    /// The qualified SQL name without a modifier. A user-defined type also has its OID in a comment.
    pub(crate) sql: String,
    /// Set if the server parses the values. The other fields then describe `text`.
    pub(crate) cast: Option<TextCast>,
}

/// The type to which a statement casts the text of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TextCast {
    /// The type in SQL. It is never a domain and has no modifier, because an explicit cast may truncate a
    /// value where the assignment to the column rejects it.
    pub(crate) sql: String,
    /// The type's equality operator, which need not be on the search path.
    pub(crate) equals: String,
}

impl ColumnType {
    /// Returns whether this is an array whose elements have a user-defined type.
    pub(crate) fn has_user_defined_element(&self) -> bool {
        self.element.is_some_and(|oid| oid >= FIRST_USER_OID)
    }

    /// Returns the SQL name of the type that a value has once the server has parsed it.
    pub(crate) fn stored_sql(&self) -> &str {
        self.cast.as_ref().map_or(&self.sql, |cast| &cast.sql)
    }

    /// Returns the type for values that are sent as text and cast to the type with this name in SQL.
    pub(crate) fn parsed(parsed: ServerParsedType, schema: &str, sql: String) -> Self {
        const TEXT: u32 = 25;
        const TEXT_ARRAY: u32 = 1009;
        Self {
            kind: ScalarType::Parsed(parsed),
            element: None,
            oid: TEXT,
            array_oid: TEXT_ARRAY,
            sql: "pg_catalog.text".to_owned(),
            cast: Some(TextCast { sql, equals: format!("OPERATOR({}.=)", quote::identifier(schema)) }),
        }
    }
}
