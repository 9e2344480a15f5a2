//! The option `when`, which selects the records of a table mapping, as in `when = { "value.type" =
//! ["arrived", "moved"] }`.

use std::borrow::Cow;
use std::collections::BTreeMap;

use oncesink_engine::Record;
use serde::Deserialize;
use serde_json::Value;

use super::field_path::FieldPath;
use crate::decode::document::{Document, JsonNode};
use crate::decode::error::RecordError;
use crate::decode::key::RecordKey;
use crate::value::{self, Decimal};
use oncesink_engine::internal::path::Path;

/// A record filter: a list of field paths, each with the values that it accepts.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(try_from = "BTreeMap<String, Value>")]
pub(crate) struct RecordFilter(Vec<(FieldPath, Vec<AcceptedValue>)>);

/// A value that a filter accepts. It is compared as text, because headers have no types.
#[derive(Clone, Debug, PartialEq)]
struct AcceptedValue {
    text: String,
    is_number: bool,
}

impl AcceptedValue {
    fn is(&self, text: &str) -> bool {
        self.text == text || (self.is_number && Decimal::parse(&self.text) == Decimal::parse(text))
    }
}

impl TryFrom<BTreeMap<String, Value>> for RecordFilter {
    type Error = String;

    fn try_from(written: BTreeMap<String, Value>) -> Result<Self, String> {
        let condition = |(name, value): (String, Value)| {
            let wanted = |value: &Value| match value {
                Value::String(text) => Some(AcceptedValue { text: text.clone(), is_number: false }),
                Value::Number(_) | Value::Bool(_) => {
                    Some(AcceptedValue { text: value.to_string(), is_number: value.is_number() })
                }
                _ => None,
            };
            let values = value.as_array().map_or(std::slice::from_ref(&value), Vec::as_slice);
            let Some(values) =
                values.iter().map(wanted).collect::<Option<Vec<_>>>().filter(|values| !values.is_empty())
            else {
                return Err(format!(
                    "{name}: expected a value or a list of values; put the field path in quotes: when = {{ \
                     \"value.type\" = \"paid\" }}"
                ));
            };
            match FieldPath::try_from(name)? {
                place @ (FieldPath::Row(_) | FieldPath::Index) => Err(format!(
                    "{place}: when selects records, not rows; use a field path in value, key or headers"
                )),
                place => Ok((place, values)),
            }
        };
        written.into_iter().map(condition).collect::<Result<_, _>>().map(Self)
    }
}

impl RecordFilter {
    /// Returns whether the filter has no conditions, and so matches every record.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn places(&self) -> impl Iterator<Item = &FieldPath> {
        self.0.iter().map(|(place, _)| place)
    }

    /// Returns whether the filter reads the record's value or its schema, which a tombstone does not have.
    pub(crate) fn reads_value(&self) -> bool {
        self.places().any(|place| matches!(place, FieldPath::Record(Path::Value(_)) | FieldPath::Schema))
    }

    /// Returns the field paths for which only one value is accepted.
    pub(crate) fn fixed_paths(&self) -> impl Iterator<Item = &FieldPath> {
        self.0.iter().filter(|(_, values)| values.len() == 1).map(|(place, _)| place)
    }

    /// Returns whether no record can match both filters.
    pub(super) fn excludes(&self, other: &Self) -> bool {
        self.0.iter().any(|(place, values)| {
            other
                .0
                .iter()
                .any(|(same, others)| place == same && !values.iter().any(|value| others.contains(value)))
        })
    }

    /// Returns whether a record matches. For a tombstone, the conditions on the value are ignored.
    pub(crate) fn fits(
        &self,
        record: &Record<'_>,
        value: Option<&Document<'_>>,
        key: &Result<RecordKey<'_>, RecordError>,
    ) -> Result<bool, RecordError> {
        for (place, values) in &self.0 {
            let number = |number: i64| Cow::Owned(number.to_string());
            let found = match (place, value) {
                (FieldPath::Record(Path::Value(path)), Some(value)) => value.at(path)?.and_then(text),
                (FieldPath::Schema, Some(value)) => {
                    value.schema.and_then(|schema| schema.name.as_deref()).map(Cow::Borrowed)
                }
                (
                    FieldPath::Record(Path::Value(_))
                    | FieldPath::Schema
                    | FieldPath::Row(_)
                    | FieldPath::Index,
                    _,
                ) => continue,
                (FieldPath::Record(Path::Key(path)), _) => match key.as_ref().map_err(Clone::clone)? {
                    RecordKey::Text(text) if path.is_empty() => Some(Cow::Borrowed(*text)),
                    key => key.at(path).and_then(text),
                },
                (FieldPath::Record(Path::Header(name)), _) => {
                    record.headers().last(name).map(String::from_utf8_lossy)
                }
                (FieldPath::Record(Path::Topic), _) => Some(record.topic().into()),
                (FieldPath::Record(Path::Partition), _) => Some(number(record.partition().into())),
                (FieldPath::Record(Path::Offset), _) => Some(number(record.offset())),
                (FieldPath::Record(Path::Timestamp), _) => record.timestamp().map(number),
            };
            if !found.is_some_and(|found| values.iter().any(|wanted| wanted.is(&found))) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Returns the text of a string, a number or a boolean.
fn text(node: JsonNode<'_>) -> Option<Cow<'_, str>> {
    match node.raw.as_bytes().first()? {
        b'"' => value::unescape(node.raw).ok(),
        b'{' | b'[' | b'n' => None,
        _ => Some(node.raw.into()),
    }
}
