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
        let fits = |places: i64| {
            self.class == Class::Decimal
                && self.detail.significant_digits.is_none()
                && self.scale().is_none_or(|scale| places <= scale)
        };
        match value {
            Value::Decimal(_, places) if fits(places.into()) => value,
            Value::Number(_, _, places) if fits(places.into()) => value,
            _ if self.class == Class::Float && !self.detail.is_single && self.scale().is_none() => value,
            _ => self.round_json(arena.json(value), 0).map_or(value, |json| Value::Json(arena.keep(&json))),
        }
    }

    fn scale(&self) -> Option<i64> {
        if matches!(self.class, Class::Integer | Class::Unsigned) { Some(0) } else { self.detail.scale }
    }

    /// Returns `None` if the value stays as it is.
    fn round_json(&self, raw: &str, depth: usize) -> Option<String> {
        if raw.starts_with('[') && depth < DIMENSIONS_MAX {
            let round = |raw: &str| self.round_json(raw, depth + 1).unwrap_or_else(|| raw.to_owned());
            return Some(format!(
                "[{}]",
                Vec::from_iter(json::elements(raw).ok()?.into_iter().map(round)).join(",")
            ));
        }
        let text = value::number(raw).ok()?;
        let number = Decimal::parse(&text)?;
        let (high, low) = (number.integer_digits()?, number.fraction_digits()?);
        let significant = self.detail.significant_digits.map(|digits| digits.saturating_sub(high).max(0));
        let rounded = match self.scale().into_iter().chain(significant).min().filter(|scale| low > *scale) {
            // A database rounds the binary value for a float column, so that 1.005 becomes 1.00.
            Some(scale) if self.class == Class::Float && self.jdbc.is_some() => {
                let (float, factor) = (text.parse::<f64>().ok()?, 10_f64.powi(scale.try_into().ok()?));
                let float = float.floor() + ((float - float.floor()) * factor).round_ties_even() / factor;
                Decimal::parse(&format!("{float:e}"))?.rounded(scale)
            }
            Some(scale) => number.rounded(scale),
            None => None,
        };
        if self.detail.is_single {
            value::shortest(rounded.as_deref().unwrap_or(&text).parse().ok()?)
        } else {
            rounded
        }
    }
}
