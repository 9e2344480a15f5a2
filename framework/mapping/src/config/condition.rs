//! One condition of `when` or `delete_when`, which tests the value at one field path.
//!
//! Invariant: a value that cannot be compared with a numeric bound is an error, and not a mismatch. A record
//! could otherwise be dropped because its producer has changed the type of a field.

use std::borrow::Cow;
use std::cmp::Ordering;

use regex::Regex;
use serde_json::{Map, Value};

use crate::convert::spelled_boolean;
use crate::convert::{ColumnConverter, ConversionContext, ValueProducerKind};
use crate::decode::arena::RecordArena;
use crate::decode::csv::CsvFormat;
use crate::decode::document::JsonNode;
use crate::decode::schema::{Encoding, LogicalType};
use crate::dialect::capability::Class;
use crate::value::{self, ColumnReadOptions, Decimal, ValueInterpretation};

/// The name of each numeric bound, and the results of a comparison with it that meet it.
const BOUNDS: [(&str, &[Ordering]); 4] = [
    ("greater_than", &[Ordering::Greater]),
    ("at_least", &[Ordering::Greater, Ordering::Equal]),
    ("less_than", &[Ordering::Less]),
    ("at_most", &[Ordering::Less, Ordering::Equal]),
];

const FORMS: &str = "expected a value, a list of values, or a table with exists, matches, greater_than, \
                     at_least, less_than or at_most; if this is part of a field path, put the field path in \
                     quotes, as in { \"value.type\" = \"paid\" }";

#[derive(Clone, Debug)]
pub(super) enum Condition {
    OneOf(Vec<AcceptedValue>),
    /// The field is present and not null, or the opposite.
    Exists(bool),
    /// Like `Exists(true)`, in a filter that deletes or skips. A [placeholder](super::placeholder) is no
    /// value.
    IsSet,
    Matches(Regex),
    /// The field is a number whose comparison with this one has one of these results.
    Bound(String, &'static [Ordering]),
}

/// A value that a condition accepts. It is compared as text, because headers have no types.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct AcceptedValue {
    text: String,
    is_number: bool,
    /// The value, if the configuration has a boolean and not a string.
    boolean: Option<bool>,
}

/// What a record has at a field path. It is never null.
pub(crate) enum FoundField<'b> {
    Json(JsonNode<'b>),
    Text(Cow<'b, str>),
    /// A value of a CSV line.
    Csv {
        text: Cow<'b, str>,
        format: &'b CsvFormat,
        /// Whether it is NULL for a number or a time, as `""` is from a program that quotes every value.
        is_blank: bool,
        /// Whether some column stores it even if it is blank.
        is_text: bool,
    },
}

impl Condition {
    /// Parses what the configuration says about one field path. A table can have several conditions.
    pub(super) fn parse_all(written: &Value) -> Result<Vec<Self>, String> {
        let values = match written {
            Value::Object(tests) => return Self::parse_table(tests),
            Value::Array(values) => values,
            value => std::slice::from_ref(value),
        };

        let accepted: Option<Vec<_>> = values.iter().map(AcceptedValue::parse).collect();
        match accepted {
            Some(accepted) if accepted.is_empty() => {
                Err("the list is empty, so no record would match; add a value".to_owned())
            }
            Some(accepted) => Ok(vec![Self::OneOf(accepted)]),
            None => Err(FORMS.to_owned()),
        }
    }

    fn parse_table(tests: &Map<String, Value>) -> Result<Vec<Self>, String> {
        if tests.is_empty() {
            return Err(FORMS.to_owned());
        }
        if tests.len() > 1 && tests.get("exists") == Some(&Value::Bool(false)) {
            return Err("exists = false excludes every other test of the same field; remove one".to_owned());
        }
        tests.iter().map(|(name, argument)| Self::parse_test(name, argument)).collect()
    }

    fn parse_test(name: &str, argument: &Value) -> Result<Self, String> {
        if let Some((_, results)) = BOUNDS.iter().find(|(bound, _)| *bound == name) {
            let number = argument.as_str().map_or_else(|| argument.to_string(), str::to_owned);
            if Decimal::parse(&number).is_none() {
                return Err(format!("{name} needs a number, as in {name} = 100"));
            }
            return Ok(Self::Bound(number, results));
        }

        match (name, argument) {
            ("exists", Value::Bool(exists)) => Ok(Self::Exists(*exists)),
            ("exists", _) => Err("exists must be true or false".to_owned()),
            ("matches", Value::String(pattern)) => Regex::new(pattern).map(Self::Matches).map_err(|error| {
                // The last line of the error has the cause, and the others repeat the pattern.
                let error = error.to_string();
                let cause = error.lines().last().unwrap_or_default().trim_start_matches("error: ");
                format!("matches = {pattern:?} is not a valid regular expression: {cause}")
            }),
            ("matches", _) => Err("matches needs a regular expression, as in matches = '^order'".to_owned()),
            _ => Err(format!("unknown test {name:?}; {FORMS}")),
        }
    }

    /// Returns the accepted values, if the condition lists them.
    pub(super) fn values(&self) -> Option<&[AcceptedValue]> {
        if let Self::OneOf(values) = self { Some(values) } else { None }
    }

    /// Returns whether a field meets the condition, or `None` if it should be a number and is not.
    pub(super) fn is_met_by(&self, found: Option<&FoundField<'_>>, is_debezium: bool) -> Option<bool> {
        let Some(found) = found else { return Some(matches!(self, Self::Exists(false))) };

        Some(match (self, found) {
            (Self::OneOf(values), FoundField::Csv { text, format, .. }) => {
                values.iter().any(|value| value.is_spelled(text, format))
            }
            (Self::OneOf(values), _) => {
                found.has_text(is_debezium, |text| values.iter().any(|value| value.is(text)))
            }

            (Self::Exists(exists), FoundField::Csv { is_blank: true, is_text: false, .. }) => !exists,
            (Self::Exists(exists), _) => *exists,
            (Self::IsSet, _) => !matches!(found, FoundField::Csv { is_blank: true, is_text: false, .. }),

            (Self::Matches(pattern), _) => found.has_text(is_debezium, |text| pattern.is_match(text)),

            (Self::Bound(..), FoundField::Csv { is_blank: true, .. }) => false,
            (Self::Bound(bound, results), _) => {
                let number = found.number(is_debezium).or_else(|| found.decoded_text(is_debezium))?;
                results.contains(&Decimal::parse(&number)?.compare(&Decimal::parse(bound)?))
            }
        })
    }
}

impl AcceptedValue {
    fn parse(written: &Value) -> Option<Self> {
        match written {
            Value::String(text) => Some(Self { text: text.clone(), is_number: false, boolean: None }),
            Value::Number(_) | Value::Bool(_) => Some(Self {
                text: written.to_string(),
                is_number: written.is_number(),
                boolean: written.as_bool(),
            }),
            _ => None,
        }
    }

    fn is(&self, text: &str) -> bool {
        self.text == text
            || (self.is_number && Decimal::parse(&self.text) == Decimal::parse(text))
            || self.boolean.is_some_and(|boolean| spelled_boolean(text) == Some(boolean))
    }

    /// Returns whether one value of a record can be both this one and another.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        self.is(&other.text) || other.is(&self.text)
    }

    /// Returns whether a CSV value is this one. Blanks around a number or a boolean do not count.
    fn is_spelled(&self, text: &str, format: &CsvFormat) -> bool {
        self.is(if self.is_number || self.boolean.is_some() { format.unpadded(text) } else { text })
    }
}

impl<'b> FoundField<'b> {
    pub(crate) fn of_node(node: JsonNode<'b>) -> Option<Self> {
        (!value::is_null(node.raw)).then_some(Self::Json(node))
    }

    /// Returns a CSV value, unless it is NULL in all its columns. The marker `null` between blanks, as in
    /// `1, NA`, is blank unless it is a number.
    pub(super) fn of_csv(text: Cow<'b, str>, format: &'b CsvFormat, is_text: bool) -> Option<Self> {
        let (inner, is_marker) = (format.unpadded(&text), format.is_typed_null(&text));
        let is_padded_marker = format.is_padded_null(&text) && Decimal::parse(inner).is_none();
        let is_blank = inner.is_empty() || is_marker || is_padded_marker;
        (is_text || !is_marker).then_some(Self::Csv { text, format, is_blank, is_text })
    }

    /// Returns the text of a string, a number or a boolean.
    fn text(&self) -> Option<Cow<'_, str>> {
        match self {
            Self::Text(text) | Self::Csv { text, .. } => Some(Cow::Borrowed(text)),
            Self::Json(node) => scalar_text(node.raw),
        }
    }

    /// Returns the decoded text if there is one, and otherwise the text that the record has.
    pub(super) fn into_text(self, is_debezium: bool) -> Option<Cow<'b, str>> {
        if let Some(decoded) = self.decoded_text(is_debezium) {
            return Some(decoded.into_owned().into());
        }

        match self {
            Self::Text(text) | Self::Csv { text, .. } => Some(text),
            Self::Json(node) => scalar_text(node.raw),
        }
    }

    /// Returns whether the text passes a test, either as the record has it or after it has been decoded.
    pub(super) fn has_text(&self, is_debezium: bool, passes: impl Fn(&str) -> bool) -> bool {
        self.text().is_some_and(|text| passes(&text))
            || self.decoded_text(is_debezium).is_some_and(|text| passes(&text))
    }

    /// Returns the digits of a declared decimal, the text of declared bytes that are UTF-8, or the ISO 8601 of a
    /// declared time.
    fn decoded_text(&self, is_debezium: bool) -> Option<Cow<'_, str>> {
        use LogicalType::{Day, Instant, LocalTimestamp, TimeOfDay, TimeWithOffset};

        let Self::Json(node) = self else { return None };
        let schema = node.schema?;

        match (&schema.encoding, schema.logical_type) {
            (Encoding::Decimal(_) | Encoding::VariableDecimal, _) => self.number(false),
            (Encoding::Bytes, _) => {
                let base64 = ColumnReadOptions { reading: Some(ValueInterpretation::Base64), zone: None };
                String::from_utf8(value::bytes(node.raw, &base64).ok()?).ok().map(Cow::Owned)
            }
            (_, Day | TimeOfDay | TimeWithOffset | LocalTimestamp | Instant) => {
                converted(*node, Class::Text, is_debezium)
            }
            _ => None,
        }
    }

    /// Returns the text that a decimal column would receive. A decimal with a schema is often Base64.
    fn number(&self, is_debezium: bool) -> Option<Cow<'_, str>> {
        match self {
            Self::Json(node) if node.raw.starts_with(['"', '{']) => {
                converted(*node, Class::Decimal, is_debezium)
            }
            Self::Csv { text, format, .. } => Some(format.unpadded(text).into()),
            _ => self.text(),
        }
    }
}

fn scalar_text(json: &str) -> Option<Cow<'_, str>> {
    match json.as_bytes().first()? {
        b'"' => value::unescape(json).ok(),
        b'{' | b'[' => None,
        _ => Some(json.into()),
    }
}

/// Returns the text of the string or the number that a column of this class would receive.
fn converted(node: JsonNode<'_>, class: Class, is_debezium: bool) -> Option<Cow<'static, str>> {
    let arena = RecordArena::default();
    let source = if is_debezium { ValueProducerKind::Debezium(None) } else { ValueProducerKind::Generic };
    let converter = ColumnConverter::for_class(class);
    let converted = converter.convert(&node.into(), ConversionContext { source, arena: &arena });

    let (json, _) = converter.json_and_form(converted, &arena)?;
    Some(value::number(json).ok()?.into_owned().into())
}
