//! Converts the values of a CSV line. They have no types, so the type of the column says what a value is.

use oncesink_engine::Reason;

use super::options::ValueConversion;
use super::rules::number_from_text;
use super::{ColumnConverter, ConversionContext};
use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::decode::object::FieldValue;
use crate::dialect::capability::Class;
use crate::value::{ConversionError, Decimal, Value, ValueInterpretation};

/// Returns the boolean that a CSV value spells, if any.
pub(crate) fn csv_boolean(text: &str) -> Option<bool> {
    let is = |words: [&str; 3]| words.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is(["true", "t", "1"]) { Some(true) } else { is(["false", "f", "0"]).then_some(false) }
}

impl ColumnConverter {
    /// Converts a CSV value, which is a string or null. Numeric and time columns can read a string as it is.
    pub(crate) fn convert_csv<'b>(&self, value: Value<'b>, arena: &'b RecordArena) -> Value<'b> {
        let convert =
            |value| self.convert(&FieldValue::without_schema(value), ConversionContext::generic(arena));
        let text = match (arena.text(value), self.form.reading) {
            (Ok(text), None) => text,
            (Ok(text), Some(ValueInterpretation::Epoch(_))) if text.is_empty() => text,
            _ => return convert(value),
        };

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
            Class::Untyped if self.binds_csv_numbers && Decimal::parse(text.trim_matches(' ')).is_some() => {
                number_from_text(&json::string(text.trim_matches(' ')), arena)
                    .unwrap_or_else(|fault| arena.invalid(fault))
            }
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

    /// Returns whether the column ignores the blanks around this CSV value, as in the line `1, 1.50`.
    pub(crate) fn ignores_padding(&self, text: &str) -> bool {
        let has_type =
            self.is_number() || self.is_time() || matches!(self.class, Class::Boolean | Class::Uuid);
        let is_in_pattern = || self.time_format.as_ref().is_some_and(|format| format.to_iso(text).is_ok());
        has_type && !self.imitates_connect() && !is_in_pattern()
    }

    /// Returns whether a word such as `NA` can be an ordinary value of the column.
    pub(crate) fn holds_words(&self) -> bool {
        self.detail.element.is_none()
            && match self.class {
                Class::Text | Class::FoldedText | Class::Enum | Class::Set | Class::Bytes => true,
                Class::Untyped => !self.detail.is_parsed && self.conversion != Some(ValueConversion::Number),
                _ => false,
            }
    }
}
