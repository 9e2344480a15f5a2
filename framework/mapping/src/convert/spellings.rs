//! Reads a string that is not in the usual form for its column, but has only one meaning there: a boolean in
//! words, a time in a [common form](crate::value::common_times), or infinity and NaN as Jackson writes them.
//!
//! Invariant: a value that the column accepts as it is keeps its meaning.

use super::ColumnConverter;
use crate::decode::arena::RecordArena;
use crate::decode::schema::{Encoding, LogicalType, Schema};
use crate::dialect::capability::Class;
use crate::value::non_finite::NonFinite;
use crate::value::{Decimal, Value, common_times};

/// Returns the boolean that a word or a number stands for.
pub(crate) fn spelled_boolean(text: &str) -> Option<bool> {
    let is = |words: [&str; 4]| words.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is(["true", "t", "yes", "y"]) {
        return Some(true);
    }
    if is(["false", "f", "no", "n"]) {
        return Some(false);
    }

    let number = Decimal::parse(text)?;
    if number.is_zero() { Some(false) } else { (Some(number) == Decimal::parse("1")).then_some(true) }
}

/// Returns whether the strings for a column of this class can have another spelling.
pub(super) fn has_spellings(class: Class) -> bool {
    matches!(
        class,
        Class::Boolean
            | Class::Float
            | Class::Date
            | Class::WallTime
            | Class::Instant
            | Class::TimeOfDay
            | Class::TimeWithOffset
    )
}

impl ColumnConverter {
    /// Rules out nearly all values in the usual form, without parsing them.
    #[inline]
    pub(super) fn may_be_respelled(&self, value: Value<'_>) -> bool {
        let text = match value {
            Value::Text(text) => text.as_bytes(),
            Value::Quoted(raw) => raw.as_bytes().get(1..raw.len() - 1).unwrap_or_default(),
            Value::Json(raw) => {
                return raw.contains('"') && (value.is_string() || self.detail.element.is_some());
            }
            _ => return false,
        };

        // A space, a comma and the letters of AM and PM are in no time of ISO 8601, nor is UTC.
        let is_sign = |byte: u8| (byte == b' ') | (byte == b',') | (byte | 0x20 == b'm') | (byte == b'U');
        let is_unusual = |time: &[u8]| time.iter().fold(false, |found, byte| found | is_sign(*byte));
        match (self.class, text) {
            (Class::Date, [_, _, _, _, b'-', _, _, b'-', _, _]) => false,
            (
                Class::Date | Class::WallTime | Class::Instant,
                [_, _, _, _, b'-', _, _, b'-', _, _, _, time @ ..],
            ) => is_unusual(time),
            (Class::TimeOfDay | Class::TimeWithOffset, time) => is_unusual(time),
            _ => true,
        }
    }

    /// Returns a string in the usual form for the column, or `None` if it has no other one.
    pub(super) fn respelled<'b>(
        &self,
        value: Value<'b>,
        schema: Option<&Schema>,
        arena: &'b RecordArena,
    ) -> Option<Value<'b>> {
        let is_text =
            |of: &Schema| of.logical_type == LogicalType::Text && matches!(of.encoding, Encoding::Plain);
        let is_free = self.form.reading.is_none() && !self.imitates_connect() && schema.is_none_or(is_text);
        if !(self.reads_spellings && is_free && value.is_string() && self.may_be_respelled(value)) {
            return None;
        }

        let text = arena.text(value).ok()?;
        match self.class {
            Class::Boolean => spelled_boolean(&text).map(Value::Bool),
            Class::Float => NonFinite::from_name(&text).map(|found| self.non_finite_or_null(found)),
            Class::TimeOfDay | Class::TimeWithOffset => {
                Some(arena.string(&common_times::time_of_day(&text)?))
            }
            _ => {
                let iso = common_times::date_or_timestamp(&text)?;
                let needs_midnight = self.class != Class::Date && !iso.contains('T');
                Some(arena.string(&if needs_midnight { iso + "T00:00:00" } else { iso }))
            }
        }
    }
}
