//! The JSON that a decoder writes.
//!
//! Invariant: it is bounded by the size of its record. Names and items without bytes cost a record nothing, so that a few bytes could ask for gigabytes.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Serialize;

use super::decoder::{Value, invalid};
use super::json::{self, Refusal};
use super::schema::Schema;
use crate::value::unscaled;

/// Text for one byte of a record: a long name and a long symbol.
const GROWTH_MAX: usize = 256;
/// Beyond so much text a record may grow only as a string of nothing but escapes does.
const LARGE: usize = 32 << 20;
const ESCAPE: usize = r"\u0000".len();

/// Used again for each record.
#[derive(Debug, Default)]
pub(crate) struct Output {
    text: Vec<u8>,
    limit: usize,
}

impl Output {
    /// Makes way for a record of so many bytes. The text of its schema counts too: fields may be written that have no bytes.
    #[inline]
    pub(crate) fn begin(&mut self, record: usize, schema: usize) {
        self.text.clear();
        self.limit = 2 * schema + (GROWTH_MAX * (record + 8)).min(LARGE + ESCAPE * record);
    }

    /// To be asked after each field and each element.
    #[inline]
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        if self.text.len() <= self.limit {
            return Ok(());
        }
        Err(invalid(format!(
            "it expands to more than {} bytes, which is too much for a record of its size",
            self.limit
        )))
    }

    pub(crate) fn len(&self) -> usize {
        self.text.len()
    }

    /// What was written between two lengths.
    pub(crate) fn between(&self, start: usize, end: usize) -> Result<&str, Refusal> {
        json::utf8(self.text.get(start..end).unwrap_or_default())
    }

    /// Appends what is JSON already, or a part of it.
    #[inline]
    pub(crate) fn raw(&mut self, json: &str) {
        self.text.extend_from_slice(json.as_bytes());
    }

    /// Ends an object or an array whose members each have a comma behind them.
    pub(crate) fn close(&mut self, bracket: &str) {
        self.text.pop_if(|last| *last == b',');
        self.raw(bracket);
    }

    /// Appends a value as Connect does: bytes in base64, NaN and infinities as strings.
    pub(crate) fn value(&mut self, value: Value<'_>) {
        match value {
            Value::Null => self.raw("null"),
            Value::Bool(value) => self.plain(value),
            Value::Int(value) => self.plain(value),
            Value::Uint(value) => self.plain(value),
            Value::Float(value) if value.is_finite() => self.plain(value),
            Value::Float(value) => self.value(Value::Double(value.into())),
            Value::Double(value) if value.is_finite() => self.plain(value),
            Value::Double(value) if value.is_nan() => self.plain("NaN"),
            Value::Double(value) => self.plain(if value > 0.0 { "Infinity" } else { "-Infinity" }),
            Value::Text(text) => self.plain(text),
            Value::Bytes(bytes) => self.plain(STANDARD.encode(bytes)),
            Value::Decimal(whole, scale) => self.raw(&unscaled::scaled(&whole.to_string(), scale)),
            // It is there.
            Value::Json(..) => {}
        }
    }

    /// Rewrites the value from `start` on as it stands in a document: for the leaves below a [`Schema::document`], which has no word on them.
    pub(crate) fn explain(&mut self, start: usize, schema: &Schema) -> Result<(), Refusal> {
        let text = crate::map::convert::document(self.between(start, self.len())?, Some(schema))
            .map_err(|fault| (fault.reason, format!("{} cannot be stored in a JSON document", fault.what)))?
            .into_owned();
        self.text.truncate(start);
        self.raw(&text);
        Ok(())
    }

    fn plain(&mut self, value: impl Serialize) {
        // Neither a scalar nor writing to memory can fail.
        let _ = serde_json::to_writer(&mut self.text, &value);
    }
}
