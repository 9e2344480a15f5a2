//! The option `round`, which rounds a number to what its column can hold.
//!
//! Invariant: anything that is not a number, or is too large, is passed on for the connector to reject.

use super::ColumnConverter;
use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::dialect::capability::Class;
use crate::value::array_literal::DIMENSIONS_MAX;
use crate::value::{self, Decimal, Value};

impl ColumnConverter {
    /// Returns whether the option `round` applies to the column.
    pub(crate) fn can_round(&self) -> bool {
        self.is_number() || self.class == Class::Money
    }

    /// Rounds a converted number, or the numbers in an array.
    pub(super) fn round<'b>(&self, value: Value<'b>, arena: &'b RecordArena) -> Value<'b> {
        match value {
            // These values need no rounding, so they are not turned into text.
            Value::Decimal(_, places) if self.holds_decimal_places(places.into()) => value,
            Value::Number(_, _, places) if self.holds_decimal_places(places.into()) => value,
            _ if self.is_double_without_scale() => value,

            _ => match self.round_json(arena.json(value), 0) {
                Some(rounded) => Value::Json(arena.keep(&rounded)),
                None => value,
            },
        }
    }

    /// Returns whether this is a decimal column that never rounds a number with this many decimal places.
    fn holds_decimal_places(&self, places: i64) -> bool {
        self.class == Class::Decimal
            && self.detail.significant_digits.is_none()
            && self.scale().is_none_or(|scale| places <= scale)
    }

    /// Returns whether this is a 64-bit float column that does not limit the decimal places.
    fn is_double_without_scale(&self) -> bool {
        self.class == Class::Float && !self.detail.is_single && self.scale().is_none()
    }

    /// Returns the number of decimal places that the column's type has, if it limits them.
    fn scale(&self) -> Option<i64> {
        if matches!(self.class, Class::Integer | Class::Unsigned) { Some(0) } else { self.detail.scale }
    }

    /// Returns how many decimal places the column keeps of a number with this many integer digits, if there
    /// is a limit.
    fn decimal_places_max(&self, integer_digits: i64) -> Option<i64> {
        let significant_digits = self.detail.significant_digits;
        let left_for_fraction = significant_digits.map(|digits| digits.saturating_sub(integer_digits).max(0));
        self.scale().into_iter().chain(left_for_fraction).min()
    }

    /// Rounds a JSON number or array that is nested in `depth` arrays. Returns `None` if it stays as it is.
    fn round_json(&self, raw: &str, depth: usize) -> Option<String> {
        if raw.starts_with('[') && depth < DIMENSIONS_MAX {
            self.round_array(raw, depth)
        } else {
            self.round_number(raw)
        }
    }

    /// Rounds each element of a JSON array. Returns `None` if the array is not valid.
    fn round_array(&self, raw: &str, depth: usize) -> Option<String> {
        let round = |element: &str| self.round_json(element, depth + 1).unwrap_or_else(|| element.to_owned());
        let elements: Vec<String> = json::elements(raw).ok()?.into_iter().map(round).collect();
        Some(format!("[{}]", elements.join(",")))
    }

    /// Rounds a single number. Returns `None` if it stays as it is.
    fn round_number(&self, raw: &str) -> Option<String> {
        let text = value::number(raw).ok()?;
        let number = Decimal::parse(&text)?;
        // Zero has neither kind of digits, and needs no rounding.
        let integer_digits = number.integer_digits()?;
        let fraction_digits = number.fraction_digits()?;

        let rounded = match self.decimal_places_max(integer_digits) {
            Some(places) if fraction_digits <= places => None,
            // With `convert_like`, a float column gets the value that the database would have rounded to.
            Some(places) if self.class == Class::Float && self.jdbc.is_some() => {
                let float = round_binary(text.parse().ok()?, places.try_into().ok()?);
                Decimal::parse(&format!("{float:e}"))?.rounded(places)
            }
            Some(places) => number.rounded(places),
            None => None,
        };

        // A 32-bit column also rounds to the nearest float that it can hold.
        if self.detail.is_single {
            let single: f32 = rounded.as_deref().unwrap_or(&text).parse().ok()?;
            value::shortest(single)
        } else {
            rounded
        }
    }
}

/// Rounds the binary value of a float to this many decimal places, as a database does. For example, 1.005
/// becomes 1.00, because the nearest float is slightly less than 1.005.
fn round_binary(float: f64, places: i32) -> f64 {
    let factor = 10_f64.powi(places);
    let whole = float.floor();
    let fraction = float - whole;
    whole + (fraction * factor).round_ties_even() / factor
}
