//! The first occurrence of a field for which a table had no column.

use serde::{Deserialize, Serialize};

use crate::util::names;

/// What a sink has done with a field that had no column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FieldOutcome {
    /// The field is stored in the JSON column that `unknown_fields` names.
    Collected,
    /// The field is dropped.
    Ignored,
    /// The sink has added a column for the field.
    Added,
}

impl FieldOutcome {
    /// Every outcome.
    pub const ALL: [Self; 3] = [Self::Collected, Self::Ignored, Self::Added];

    /// Returns the word that metrics and messages use.
    pub fn label(self) -> &'static str {
        match self {
            Self::Collected => "collected",
            Self::Ignored => "ignored",
            Self::Added => "added",
        }
    }
}

/// A field for which a table had no column. The JSON form is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NewField {
    /// The name of the table that messages use.
    pub table: String,
    /// The path of the field with dots between its names, or the name of the added column.
    pub field: String,
    /// What happened to the field.
    pub outcome: FieldOutcome,
}

impl NewField {
    /// Describes a field. Its name is shortened, and its control characters are escaped.
    pub fn new(table: String, field: &str, outcome: FieldOutcome) -> Self {
        Self { table, field: names::kept(field), outcome }
    }

    /// Returns the JSON form in ASCII, because the encoding of a database may lack a character of the name.
    pub(super) fn reason(&self) -> String {
        let json = serde_json::to_string(self).unwrap_or_default();
        let escape = |unit: u16| match u8::try_from(unit) {
            Ok(byte) if byte.is_ascii() => char::from(byte).to_string(),
            _ => format!("\\u{unit:04x}"),
        };
        json.encode_utf16().map(escape).collect()
    }
}
