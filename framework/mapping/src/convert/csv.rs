//! Converts the values of a CSV line. They have no types, so the type of the column says what a value is.

use oncesink_engine::Reason;

use super::{ColumnConverter, ConversionContext};
use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::decode::object::FieldValue;
use crate::dialect::capability::Class;
use crate::value::{self, ConversionError, Decimal, Value, ValueInterpretation};

/// Returns the boolean that a CSV value spells, if any.
pub(crate) fn csv_boolean(text: &str) -> Option<bool> {
    let is = |words: [&str; 3]| words.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is(["true", "t", "1"]) { Some(true) } else { is(["false", "f", "0"]).then_some(false) }
}

impl ColumnConverter {
    /// Converts a CSV value, which is a string or null. Numeric and time columns can read a string as it is.
    pub(crate) fn convert_csv<'b>(&self, value: Value<'b>, arena: &'b RecordArena) -> Value<'b> {
        let value = match self.unpadded_text(value, arena) {
            Some(text) => json::parse_value(arena.keep(&json::string(&text))),
            None => value,
        };
        let convert =
            |value| self.convert(&FieldValue::without_schema(value), ConversionContext::generic(arena));
        let text = match (value::text(arena.json(value)), self.form.reading) {
            (Ok(text), None) => text,
            (Ok(text), Some(ValueInterpretation::Epoch(_))) if text.is_empty() => text,
            _ => return convert(value),
        };
        if self.drops_leading_zeros(&text) {
            self.leading_zeros.note();
        }

        let as_json = || convert(json::parse_value(arena.keep(text.trim_ascii())));
        let has_no_empty_value = || {
            self.is_time()
                || self.is_number()
                || self.detail.element.is_some()
                || matches!(
                    self.class,
                    Class::Boolean | Class::Uuid | Class::Json | Class::Interval | Class::Year
                )
        };
        match self.class {
            // Some programs quote every value, and so write NULL as `""`.
            _ if text.is_empty() && has_no_empty_value() => Value::Null,
            _ if self.class == Class::Json || self.detail.element.is_some() => match json::is_value(&text) {
                true => as_json(),
                false => arena.invalid(ConversionError::new(Reason::WrongType, "text that is not JSON")),
            },
            Class::Boolean => csv_boolean(&text).map_or_else(|| convert(value), Value::Bool),
            // A number in a time column is a count, whose unit the option `times` gives.
            _ if self.is_time()
                && !self.is_idle
                && Decimal::parse(&text).is_some()
                && json::is_value(&text) =>
            {
                as_json()
            }
            _ => convert(value),
        }
    }

    /// Removes the spaces around a number, a time, a boolean or a UUID, as in the line `1, 1.50`. Returns
    /// `None` if there are no such spaces.
    #[inline]
    pub(crate) fn unpadded_text<'b>(&self, value: Value<'b>, arena: &'b RecordArena) -> Option<String> {
        let raw = arena.json(value);
        if !raw.starts_with("\" ") && !raw.ends_with(" \"") {
            return None;
        }

        let has_type =
            self.is_number() || self.is_time() || matches!(self.class, Class::Boolean | Class::Uuid);
        let is_in_pattern =
            |text: &str| self.time_format.as_ref().is_some_and(|format| format.to_iso(text).is_ok());
        match value::text(raw) {
            Ok(text) if has_type && !self.imitates_connect() && !is_in_pattern(&text) => {
                Some(text.trim_matches(' ').to_owned())
            }
            _ => None,
        }
    }
}
