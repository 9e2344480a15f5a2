//! Adds decimal amounts exactly.
//!
//! Invariant: no digit is lost. Amounts whose sum does not fit in 128 bits are left for the database to add.

use std::fmt;

use super::Decimal;

/// An exact decimal sum, whose value is `units / 10^scale`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DecimalSum {
    units: i128,
    scale: u32,
}

impl DecimalSum {
    /// Parses one amount. Returns `None` if it is not a number or has more than 38 digits.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        const DIGITS_MAX: i64 = 38;
        let amount = Decimal::parse(text)?;
        let (high, scale) = (amount.integer_digits().unwrap_or(0).max(0), amount.written_scale());
        if high.saturating_add(scale) > DIGITS_MAX {
            return None;
        }
        let units =
            (-scale..high).rev().fold(0_i128, |units, power| units * 10 + i128::from(amount.digit(power)));
        Some(Self { units: if amount.negative { -units } else { units }, scale: u32::try_from(scale).ok()? })
    }

    pub(crate) fn plus(self, other: Self) -> Option<Self> {
        let scale = self.scale.max(other.scale);
        let units = |sum: Self| sum.units.checked_mul(10_i128.checked_pow(scale - sum.scale)?);
        Some(Self { units: units(self)?.checked_add(units(other)?)?, scale })
    }
}

impl fmt::Display for DecimalSum {
    /// Formats the sum as a JSON number.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.scale {
            0 => self.units.fmt(f),
            scale => write!(f, "{}e-{scale}", self.units),
        }
    }
}
