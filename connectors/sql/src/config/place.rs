//! Every place that the file can name: those of a record ([`Path`]), and those of one of its rows.

use std::fmt;

use serde::Deserialize;

use oncesink_engine::path::Path;

/// Where a value comes from.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) enum Place {
    Record(Path),
    /// In the object that the row is made of; all of it without names.
    Row(Vec<String>),
    /// The row's place among those of its record, from 0.
    Index,
    /// The name of the value's type.
    Schema,
}

impl TryFrom<String> for Place {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let of_row = text.strip_prefix("row").map(|names| Path::parse(&format!("value{names}")));
        match (text.as_str(), of_row) {
            ("index", _) => Ok(Self::Index),
            ("schema", _) => Ok(Self::Schema),
            (_, Some(Ok(Path::Value(names)))) => Ok(Self::Row(names)),
            _ => {
                let more = if text.contains(['(', ' ']) {
                    ". Expressions and scripts are not supported in a field path; compute the value in your own statement \
     (sql), a view, a generated column or a custom connector"
                } else {
                    ", row.<field>, index, schema"
                };
                Path::parse_or(&text, |message| message + more).map(Self::Record)
            }
        }
    }
}

impl fmt::Display for Place {
    /// As it stands in the file.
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
