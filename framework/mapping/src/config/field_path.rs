//! The field paths that the configuration can use: those of a record ([`Path`]), and those of one of its
//! rows.

use std::fmt;

use serde::Deserialize;

use oncesink_engine::internal::path::Path;

/// A field path, which says where a value comes from.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) enum FieldPath {
    Record(Path),
    /// A path within the object from which the row is built. An empty path is the whole object.
    Row(Vec<String>),
    /// The index of the row among the rows of its record, starting at 0.
    Index,
    /// The name of the value's schema.
    Schema,
}

impl FieldPath {
    /// Returns the top-level field of the value at which this path begins.
    pub(crate) fn top_level_field(&self) -> Option<&str> {
        match self {
            Self::Record(Path::Value(names)) => names.first().map(String::as_str),
            _ => None,
        }
    }

    pub(crate) fn is_in_key(&self) -> bool {
        matches!(self, Self::Record(Path::Key(_)))
    }

    /// Returns whether two paths are equal, or one of them leads into the other.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Row(own), Self::Row(other))
            | (Self::Record(Path::Value(own)), Self::Record(Path::Value(other)))
            | (Self::Record(Path::Key(own)), Self::Record(Path::Key(other))) => {
                own.starts_with(other) || other.starts_with(own)
            }
            _ => self == other,
        }
    }
}

impl TryFrom<String> for FieldPath {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let of_row = text.strip_prefix("row").map(|names| Path::parse(&format!("value{names}")));
        match (text.as_str(), of_row) {
            ("index", _) => Ok(Self::Index),
            ("schema", _) => Ok(Self::Schema),
            (_, Some(Ok(Path::Value(names)))) => Ok(Self::Row(names)),
            _ => {
                let more = if text.contains(['(', ' ']) {
                    ". Expressions and scripts are not supported in a field path. To compute a column, write \
                     for instance columns.NAME = { sql = \"lower(:email)\" }"
                } else {
                    ", row.<field>, index, schema"
                };
                Path::parse_or(&text, |message| message + more).map(Self::Record)
            }
        }
    }
}

impl fmt::Display for FieldPath {
    /// Formats the path as it is written in the configuration file.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Record(path) => path.fmt(f),
            Self::Row(names) => {
                f.write_str(&Path::Value(names.clone()).to_string().replacen("value", "row", 1))
            }
            Self::Index => f.write_str("index"),
            Self::Schema => f.write_str("schema"),
        }
    }
}
