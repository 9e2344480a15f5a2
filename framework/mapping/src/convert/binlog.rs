//! Converts the notations in which Maxwell and Canal pass on the values of MySQL's binary log.
//!
//! Invariant: each conversion needs an option, because the same JSON has another meaning elsewhere.

use std::borrow::Cow;

use oncesink_engine::Reason;

use super::options::ValueConversion;
use super::{ColumnConverter, ConversionResult, schema_mismatch};
use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::decode::schema::Encoding;
use crate::dialect::capability::Class;
use crate::value::{self, ColumnReadOptions, ConversionError, Value, ValueInterpretation};

impl ColumnConverter {
    /// Returns the option `pad_to`.
    #[inline]
    pub(crate) fn pad_to(&self) -> Option<u8> {
        match self.conversion {
            Some(ValueConversion::Binary { pad_to, .. }) => pad_to,
            _ => None,
        }
    }

    pub(crate) fn reads_latin1(&self) -> bool {
        matches!(self.conversion, Some(ValueConversion::Binary { is_latin1: true, .. }))
    }

    /// Applies `as = "latin1"` and `pad_to` to a field.
    #[inline(never)]
    pub(super) fn binary<'b>(
        &self,
        value: Value<'b>,
        encoding: &Encoding,
        arena: &'b RecordArena,
    ) -> ConversionResult<'b> {
        let raw = arena.json(value);
        let declared = matches!(encoding, Encoding::Bytes).then_some(ValueInterpretation::Base64);
        let declared = declared.filter(|_| !value.as_text().is_some_and(value::is_hyphenated_uuid));

        let bytes = match self.form.reading.or(declared) {
            None if self.reads_latin1() => latin1(&value::text(raw)?)?,
            reading => value::bytes(raw, &ColumnReadOptions { reading, zone: None })?,
        };
        Ok(self.padded(&bytes, arena))
    }

    /// Converts a record's key, value or header for a binary column.
    #[inline]
    pub(crate) fn raw_bytes<'b>(&self, bytes: &'b [u8], arena: &'b RecordArena) -> Value<'b> {
        if self.pad_to().is_some() { self.padded(bytes, arena) } else { Value::RawBytes(bytes) }
    }

    #[inline(never)]
    pub(crate) fn padded<'b>(&self, bytes: &[u8], arena: &'b RecordArena) -> Value<'b> {
        let digits = 2 * usize::from(self.pad_to().unwrap_or(0));
        let json = arena.keep(&format!("\"{:0<digits$}\"", hex::encode(bytes)));
        Value::Formatted { json, reading: Some(ValueInterpretation::Hex), uses_zone: false }
    }

    /// Applies `as = "enum"`. As in MySQL, the position 0 stands for the empty string.
    #[inline(never)]
    pub(super) fn enum_label<'b>(&self, raw: &str, arena: &'b RecordArena) -> ConversionResult<'b> {
        let position: u64 = value::integer(&value::number(raw)?)?;
        let Some(index) = position.checked_sub(1) else { return Ok(Value::Text("")) };

        let label = usize::try_from(index).ok().and_then(|index| self.labels.get(index));
        Ok(Value::Text(arena.keep(label.ok_or_else(unknown_label)?)))
    }

    /// Applies `as = "set"`. An array or JSON column receives an array, and any other the text that MySQL prints.
    #[inline(never)]
    pub(super) fn set_members<'b>(&self, raw: &str, arena: &'b RecordArena) -> ConversionResult<'b> {
        let members = if self.labels.is_empty() { listed_members(raw)? } else { self.members_by_bit(raw)? };

        if self.detail.element.is_none() && self.class != Class::Json {
            return Ok(Value::Text(arena.keep(&members.join(","))));
        }
        let strings = Vec::from_iter(members.iter().map(|member| json::string(member)));
        Ok(Value::Json(arena.keep(&format!("[{}]", strings.join(",")))))
    }

    fn members_by_bit(&self, raw: &str) -> Result<Vec<Cow<'_, str>>, ConversionError> {
        let bits: u64 = value::integer(&value::number(raw)?)?;
        let positions = (0..u64::BITS as usize).filter(|position| (bits >> position) & 1 == 1);
        positions.map(|position| self.labels.get(position).map(Cow::from).ok_or_else(unknown_label)).collect()
    }
}

fn listed_members(raw: &str) -> Result<Vec<Cow<'_, str>>, ConversionError> {
    if !raw.starts_with('[') {
        let what = "a set that is not an array (set labels if it is a number with one bit for each member)";
        return Err(ConversionError::new(Reason::WrongType, what));
    }

    match json::elements(raw).map_err(schema_mismatch)?.as_slice() {
        // Maxwell's bootstrap splits the empty string at its commas.
        ["\"\""] => Ok(Vec::new()),
        members => members.iter().copied().map(value::text).collect(),
    }
}

fn latin1(text: &str) -> Result<Vec<u8>, ConversionError> {
    let bytes: Result<Vec<u8>, _> = text.chars().map(u8::try_from).collect();
    bytes.map_err(|_| ConversionError::new(Reason::WrongType, "a string that is not valid latin1"))
}

fn unknown_label() -> ConversionError {
    ConversionError::new(
        Reason::OutOfRange,
        "a number without a label (add the source's new labels to labels)",
    )
}

/// Returns whether a string is MySQL's zero date, or a timestamp with that date.
pub(crate) fn is_zero_date(value: Value<'_>) -> bool {
    let time = value.as_text().and_then(|text| text.strip_prefix("0000-00-00"));
    time.is_some_and(|time| time.is_empty() || time.starts_with([' ', 'T']))
}
