//! The options `when` and `delete_when`, which select records, as in `when = { "value.type" = ["arrived",
//! "moved"] }`.

use std::borrow::Cow;
use std::collections::BTreeMap;

use oncesink_engine::internal::path::Path;
use oncesink_engine::{Reason, Record};
use serde::Deserialize;
use serde_json::{Value, json};

use super::condition::{AcceptedValue, Condition, FoundField};
use super::field_path::FieldPath;
use super::quoting::toml_value;
use crate::change::binlog::SingleRow;
use crate::convert::csv_boolean;
use crate::decode::csv::CsvFormat;
use crate::decode::document::{Document, JsonNode};
use crate::decode::error::RecordError;
use crate::decode::key::RecordKey;
use crate::value;

/// A record filter: a list of field paths, each with a condition that its value must meet.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(try_from = "BTreeMap<String, Value>")]
pub(crate) struct RecordFilter {
    tests: Vec<(FieldPath, Condition)>,
    /// The conditions as the configuration has them, for a message that rewrites one.
    written: Vec<(FieldPath, Value)>,
}

/// The parts of a record that a filter can read.
#[derive(Clone, Copy)]
pub(crate) struct FilterInput<'i, 'b> {
    pub(crate) record: &'i Record<'b>,
    /// This is `None` for a tombstone.
    pub(crate) value: Option<&'i Document<'b>>,
    /// The row of the value that is tested, if each of its rows is routed on its own.
    pub(crate) single_row: Option<&'i SingleRow<'b>>,
    pub(crate) key: &'i Result<RecordKey<'b>, RecordError>,
    /// Whether the topic has change events, in which a string of digits may be Base64.
    pub(crate) is_debezium: bool,
    /// This is `None` unless the topic has CSV.
    pub(crate) csv: Option<&'i CsvFields<'i>>,
    /// The [marks](RecordFilter::marks) whose columns cannot store an empty string.
    pub(crate) typed_marks: &'i [FieldPath],
}

/// What a filter must know to read the values of a CSV line as the columns do.
pub(crate) struct CsvFields<'t> {
    pub(crate) format: &'t CsvFormat,
    /// The tested fields that some column stores even if they are blank.
    pub(crate) texts: Vec<&'t str>,
}

/// One condition of a filter. A field that it cannot read or compare does not meet it.
#[derive(Clone, Copy)]
pub(crate) struct FieldTest<'f> {
    pub(crate) path: &'f FieldPath,
    condition: &'f Condition,
}

impl FieldTest<'_> {
    pub(crate) fn is_met(self, input: FilterInput<'_, '_>) -> bool {
        input.find(self.path).is_ok_and(|found| self.result(found, input) == Some(true))
    }

    /// Returns whether the condition is met if the record has this JSON at its path.
    pub(crate) fn is_met_by(self, node: Option<JsonNode<'_>>, input: FilterInput<'_, '_>) -> bool {
        self.result(node.and_then(FoundField::of_node), input) == Some(true)
    }

    /// Returns whether this is `exists = false`, and its field has a zero time.
    pub(crate) fn fails_for_zero_time(self, input: FilterInput<'_, '_>) -> bool {
        matches!(self.condition, Condition::Exists(false))
            && matches!(input.find(self.path), Ok(Some(found)) if found.is_zero_time(input.is_debezium))
    }

    pub(crate) fn is_about_existence(self) -> bool {
        matches!(self.condition, Condition::Exists(_) | Condition::IsSet)
    }

    /// Returns `None` if a numeric bound meets a field that is not a number.
    #[inline]
    fn result(self, mut found: Option<FoundField<'_>>, input: FilterInput<'_, '_>) -> Option<bool> {
        if matches!(self.condition, Condition::IsSet) {
            found.take_if(|found| found.is_absent(input.typed_marks.contains(self.path), input.is_debezium));
        }
        self.condition.is_met_by(found.as_ref(), input.is_debezium)
    }
}

impl TryFrom<BTreeMap<String, Value>> for RecordFilter {
    type Error = String;

    fn try_from(written: BTreeMap<String, Value>) -> Result<Self, String> {
        let mut filter = Self::default();
        for (name, value) in written {
            let conditions = Condition::parse_all(&value).map_err(|why| format!("{name}: {why}"))?;
            let place = FieldPath::try_from(name)?;
            if matches!(place, FieldPath::Row(_) | FieldPath::Index) {
                return Err(format!(
                    "{place}: a condition selects records, not rows; use a field path in value, key or headers"
                ));
            }
            filter.tests.extend(conditions.into_iter().map(|condition| (place.clone(), condition)));
            filter.written.push((place, value));
        }
        Ok(filter)
    }
}

impl RecordFilter {
    /// Returns whether the filter has no conditions, and so matches every record.
    pub(crate) fn is_empty(&self) -> bool {
        self.tests.is_empty()
    }

    pub(crate) fn field_paths(&self) -> impl Iterator<Item = &FieldPath> {
        self.tests.iter().map(|(place, _)| place)
    }

    /// Returns each field path with its condition as TOML.
    pub(crate) fn written(&self) -> impl Iterator<Item = (&FieldPath, String)> {
        self.written.iter().map(|(place, condition)| (place, toml_value(condition)))
    }

    pub(crate) fn tests(&self) -> impl Iterator<Item = FieldTest<'_>> {
        self.tests.iter().map(|(path, condition)| FieldTest { path, condition })
    }

    /// Returns whether the filter reads the record's value or its schema, which a tombstone does not have.
    pub(crate) fn reads_value(&self) -> bool {
        self.field_paths().any(is_in_value)
    }

    /// Returns the field paths that have a list of accepted values. Nothing is assumed about the others.
    fn listed_values(&self) -> impl Iterator<Item = (&FieldPath, &[AcceptedValue])> {
        self.tests.iter().filter_map(|(place, condition)| Some((place, condition.values()?)))
    }

    /// Returns the field paths for which only one value is accepted.
    pub(crate) fn fixed_paths(&self) -> impl Iterator<Item = &FieldPath> {
        self.listed_values().filter(|(_, values)| values.len() == 1).map(|(place, _)| place)
    }

    /// Returns the field paths that must be missing or null.
    pub(crate) fn absent_paths(&self) -> impl Iterator<Item = &FieldPath> {
        self.tests.iter().filter(|(_, test)| matches!(test, Condition::Exists(false))).map(|(place, _)| place)
    }

    /// Turns this into a filter that deletes or skips records.
    pub(super) fn into_destructive(mut self) -> Self {
        for (place, condition) in &mut self.tests {
            let is_field = match place {
                FieldPath::Record(Path::Value(path) | Path::Key(path)) => !path.is_empty(),
                _ => matches!(place, FieldPath::Record(Path::Header(_))),
            };
            if is_field && matches!(condition, Condition::Exists(true)) {
                *condition = Condition::IsSet;
            }
        }
        self
    }

    /// Returns the *marks* of a filter that deletes or skips, which are the fields that only have to exist.
    pub(crate) fn marks(&self) -> impl Iterator<Item = &FieldPath> {
        self.tests.iter().filter(|(_, test)| matches!(test, Condition::IsSet)).map(|(place, _)| place)
    }

    /// Returns a mark of a matching record that may be a placeholder, with a description of its value.
    pub(crate) fn doubtful_mark(&self, input: FilterInput<'_, '_>) -> Option<(&FieldPath, &'static str)> {
        self.marks().find_map(|place| Some((place, input.find(place).ok()??.doubt(input.is_debezium)?)))
    }

    /// Returns a filter that has only the conditions on some field paths.
    pub(crate) fn only(&self, keeps: impl Fn(&FieldPath) -> bool) -> Self {
        Self {
            tests: self.tests.iter().filter(|(place, _)| keeps(place)).cloned().collect(),
            written: self.written.iter().filter(|(place, _)| keeps(place)).cloned().collect(),
        }
    }

    /// Returns whether it is certain that no record can match both filters.
    pub(crate) fn excludes(&self, other: &Self) -> bool {
        self.listed_values().any(|(place, values)| {
            other.listed_values().any(|(same, others)| {
                place == same && !values.iter().any(|value| others.iter().any(|other| other.overlaps(value)))
            })
        })
    }

    /// Returns false if the filter tests the operation of a change event, and no delete can match.
    pub(crate) fn may_take_delete_events(&self) -> bool {
        let delete = [
            ("value.op", json!("d")),
            ("value.__op", json!("d")),
            ("value.__deleted", json!(["true", true])),
        ];
        let delete = BTreeMap::from(delete.map(|(path, values)| (path.to_owned(), values)));
        !Self::try_from(delete).is_ok_and(|delete| self.excludes(&delete))
    }

    /// Returns whether a record matches. For a tombstone, the conditions on the value are ignored.
    pub(crate) fn fits(&self, input: FilterInput<'_, '_>) -> Result<bool, RecordError> {
        self.fits_without(input, |place| input.value.is_none() && is_in_value(place))
    }

    /// Like [`RecordFilter::fits`], but a zero time meets `exists = false`.
    pub(crate) fn fits_without_zero_times(&self, input: FilterInput<'_, '_>) -> Result<bool, RecordError> {
        // `exists = false` is the only test of its field.
        let is_met = |place: &FieldPath| {
            self.tests().any(|test| test.path == place && test.fails_for_zero_time(input))
        };
        self.fits_without(input, |place| (input.value.is_none() && is_in_value(place)) || is_met(place))
    }

    /// Returns whether a record matches if the conditions on some field paths are ignored.
    #[inline]
    pub(crate) fn fits_without(
        &self,
        input: FilterInput<'_, '_>,
        is_ignored: impl Fn(&FieldPath) -> bool,
    ) -> Result<bool, RecordError> {
        let mut not_a_number = None;
        for (place, condition) in &self.tests {
            if is_ignored(place) {
                continue;
            }

            match (FieldTest { path: place, condition }).result(input.find(place)?, input) {
                Some(true) => {}
                Some(false) => return Ok(false),
                // Another condition may still show that the record is of a kind whose field means something
                // else.
                None => not_a_number = Some(place),
            }
        }

        let Some(place) = not_a_number else { return Ok(true) };
        let hint = if input.is_debezium {
            ". Without a schema, a decimal of Debezium may be Base64, so send the events with their schemas"
        } else {
            ". Add a condition that excludes such records"
        };
        let message =
            format!("a condition compares {place} with a number, but that field is not a number{hint}");
        Err(RecordError::new(Reason::NotANumber, message))
    }
}

fn is_in_value(place: &FieldPath) -> bool {
    matches!(place, FieldPath::Record(Path::Value(_)) | FieldPath::Schema)
}

impl<'i, 'b: 'i> FilterInput<'i, 'b> {
    /// Returns the JSON or the text at a path, unless it is missing or null.
    pub(crate) fn written_at(self, place: &FieldPath) -> Option<Cow<'i, str>> {
        Some(match self.find(place).ok()?? {
            FoundField::Json(node) => node.raw.into(),
            FoundField::Csv { text, .. } if csv_boolean(text.trim()) == Some(false) => "false".into(),
            FoundField::Text(text) | FoundField::Csv { text, .. } => text,
        })
    }

    /// Returns the text of the string, number or boolean at a path.
    pub(super) fn text_at(self, place: &FieldPath) -> Result<Option<Cow<'i, str>>, RecordError> {
        Ok(self.find(place)?.and_then(|found| found.into_text(self.is_debezium)))
    }

    /// Returns the JSON at a path in the value.
    #[inline]
    pub(crate) fn json_at(self, path: &[String]) -> Result<Option<JsonNode<'b>>, RecordError> {
        if let Some(single) = self.single_row
            && let Some(in_row) = SingleRow::path_in_row(path)
        {
            return Ok(single.row.below(in_row));
        }
        self.value.map_or(Ok(None), |value| value.json_at(path))
    }

    /// Returns the field at a path, unless it is missing or null.
    fn find(self, place: &FieldPath) -> Result<Option<FoundField<'i>>, RecordError> {
        let Self { record, value, key, .. } = self;
        let text = |text: &'i str| FoundField::Text(text.into());
        let number = |number: i64| FoundField::Text(number.to_string().into());

        Ok(match (place, value) {
            (FieldPath::Record(Path::Value(path)), Some(_)) => {
                self.json_at(path)?.and_then(|node| self.field_of_value(path, node))
            }
            (FieldPath::Schema, Some(value)) => {
                value.schema.and_then(|schema| schema.name.as_deref()).map(text)
            }
            (
                FieldPath::Record(Path::Value(_)) | FieldPath::Schema | FieldPath::Row(_) | FieldPath::Index,
                _,
            ) => None,
            (FieldPath::Record(Path::Key(path)), _) => match key.as_ref().map_err(Clone::clone)? {
                RecordKey::Text(whole) if path.is_empty() => Some(text(whole)),
                key => key.at(path).and_then(FoundField::of_node),
            },
            (FieldPath::Record(Path::Header(name)), _) => {
                record.headers().last(name).map(|bytes| FoundField::Text(String::from_utf8_lossy(bytes)))
            }
            (FieldPath::Record(Path::Topic), _) => Some(text(record.topic())),
            (FieldPath::Record(Path::Partition), _) => Some(number(record.partition().into())),
            (FieldPath::Record(Path::Offset), _) => Some(number(record.offset())),
            (FieldPath::Record(Path::Timestamp), _) => record.timestamp().map(number),
        })
    }

    /// Returns a field of the value, unless it is null. A value that has a schema is not CSV.
    fn field_of_value(self, path: &[String], node: JsonNode<'b>) -> Option<FoundField<'i>> {
        match (self.csv, path, self.value?.schema) {
            (Some(csv), [name], None) => FoundField::of_csv(
                value::text(node.raw).ok()?,
                csv.format,
                csv.texts.contains(&name.as_str()),
            ),
            _ => FoundField::of_node(node),
        }
    }
}
