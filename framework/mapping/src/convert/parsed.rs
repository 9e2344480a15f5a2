//! Prepares values for columns whose text the database parses, such as ranges, vectors and geometries.
//!
//! Invariant: a string that Debezium may have encoded is never passed on as if it were the text itself. Some
//! types, such as `tsquery`, would accept it.

use oncesink_engine::Reason;

use super::options::ValueConversion;
use super::{ColumnConverter, ConversionContext, ConversionResult, convert_for_document};
use crate::decode::schema::{Encoding, Schema};
use crate::dialect::capability::Class;
use crate::value::{self, ColumnReadOptions, ConversionError, Value, ValueInterpretation, unscaled};

impl ColumnConverter {
    /// Converts a value for a column with
    /// [`ColumnTypeDetail::is_parsed`](crate::table::column::ColumnTypeDetail::is_parsed).
    pub(super) fn parsed<'b>(
        &self,
        raw: &'b str,
        schema: Option<&Schema>,
        context: ConversionContext<'_, 'b>,
    ) -> ConversionResult<'b> {
        if self.form.reading.is_some() {
            return Ok(Value::Json(raw));
        }

        let (arena, is_string) = (context.arena, raw.starts_with('"'));
        let encoding = schema.map(|schema| &schema.element().map_or(schema, |element| &**element).encoding);
        let may_be_encoded =
            is_string && context.source.is_debezium() && (self.jdbc.is_none() || schema.is_none());
        let ambiguous = |what| Err(ConversionError::new(Reason::WrongType, what));

        match (self.conversion, encoding) {
            (Some(ValueConversion::Decimal(scale)), None | Some(Encoding::Plain | Encoding::Bytes))
                if is_string =>
            {
                Ok(Value::Json(arena.keep(&unscaled::decimal(raw, scale)?)))
            }
            (Some(ValueConversion::Number), None | Some(Encoding::Plain)) => Ok(Value::Json(raw)),
            // With include.unknown.datatypes, Debezium sends the text of a value as bytes.
            (_, Some(Encoding::Bytes)) => Ok(Value::Formatted {
                json: raw,
                reading: Some(ValueInterpretation::Base64),
                uses_zone: false,
            }),
            (_, None) if may_be_encoded && self.class == Class::Money && is_base64(raw) => ambiguous(
                "a string that could be a decimal in base64 (set as = \"decimal:2\" if the source has \
                 decimal.handling.mode=precise, and otherwise as = \"number\")",
            ),
            (_, None | Some(Encoding::Plain))
                if may_be_encoded && !self.detail.is_sent_as_text && is_encoded_text(raw) =>
            {
                ambiguous("a string that could be encoded text (set as = \"base64\", \"hex\" or \"utf8\")")
            }
            _ => Ok(Value::json_or_null(arena.keep(&convert_for_document(raw, schema, arena)?))),
        }
    }
}

fn read_as(reading: ValueInterpretation) -> ColumnReadOptions {
    ColumnReadOptions { reading: Some(reading), zone: None }
}

/// Returns whether a string is base64 with the padding that Kafka Connect writes.
fn is_base64(raw: &str) -> bool {
    raw.trim_matches('"').len().is_multiple_of(4)
        && value::bytes(raw, &read_as(ValueInterpretation::Base64)).is_ok()
}

/// Returns whether a string decodes to printable text.
fn is_encoded_text(raw: &str) -> bool {
    let decodes = |reading| {
        let text = value::bytes(raw, &read_as(reading)).ok().and_then(|bytes| String::from_utf8(bytes).ok());
        text.is_some_and(|text| {
            !text.is_empty() && text.chars().all(|c| c.is_whitespace() || !c.is_control())
        })
    };
    (is_base64(raw) && decodes(ValueInterpretation::Base64)) || decodes(ValueInterpretation::Hex)
}
