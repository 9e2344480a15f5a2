//! A decimal number that is small enough for 64-bit integer arithmetic.

/// All powers of ten that fit in 64 bits.
const POWERS: [u64; 20] = {
    let (mut powers, mut nth) = ([1; 20], 1);
    while nth < powers.len() {
        powers[nth] = powers[nth - 1] * 10;
        nth += 1;
    }
    powers
};

/// A decimal number that is stored as a 64-bit integer and a scale of at most 18.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScaledDecimal {
    unscaled: i64,
    scale: u8,
}

impl From<i64> for ScaledDecimal {
    fn from(unscaled: i64) -> Self {
        Self { unscaled, scale: 0 }
    }
}

impl ScaledDecimal {
    /// Creates the number `unscaled / 10^scale`. Returns `None` if the scale is not between 0 and 18.
    #[inline]
    pub fn new(unscaled: i64, scale: i32) -> Option<Self> {
        Some(Self { unscaled, scale: u8::try_from(scale).ok().filter(|scale| *scale <= 18)? })
    }

    /// Returns the digits of the number as an integer, without the decimal point.
    pub fn unscaled(self) -> i64 {
        self.unscaled
    }

    /// Returns the number of digits after the decimal point.
    pub fn scale(self) -> u8 {
        self.scale
    }

    /// Returns ten to the power of the scale.
    pub fn divisor(self) -> u64 {
        POWERS[usize::from(self.scale)]
    }

    /// Returns whether `decimal(precision, scale)` holds the number with all its digits, including trailing
    /// zeros.
    #[inline]
    pub fn fits(self, precision: i64, scale: i64) -> bool {
        let own = i64::from(self.scale);
        let is_below =
            |digits: usize| POWERS.get(digits).is_none_or(|beyond| self.unscaled.unsigned_abs() < *beyond);
        own <= scale && usize::try_from(precision - scale + own).is_ok_and(is_below)
    }

    /// Returns the same number without trailing zeros in its fraction.
    #[must_use]
    pub fn trimmed(mut self) -> Self {
        while self.scale > 0 && self.unscaled % 10 == 0 {
            self = Self { unscaled: self.unscaled / 10, scale: self.scale - 1 };
        }
        self
    }
}
