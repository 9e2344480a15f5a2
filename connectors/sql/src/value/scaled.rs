//! A decimal that is short enough for plain arithmetic.

/// All that 64 bits hold.
const POWERS: [u64; 20] = {
    let (mut powers, mut nth) = ([1; 20], 1);
    while nth < powers.len() {
        powers[nth] = powers[nth - 1] * 10;
        nth += 1;
    }
    powers
};

/// A whole number with a point in front of at most 18 of its digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scaled {
    unscaled: i64,
    scale: u8,
}

impl From<i64> for Scaled {
    fn from(unscaled: i64) -> Self {
        Self { unscaled, scale: 0 }
    }
}

impl Scaled {
    /// None for a scale outside of 0 to 18.
    #[inline]
    pub fn new(unscaled: i64, scale: i32) -> Option<Self> {
        Some(Self { unscaled, scale: u8::try_from(scale).ok().filter(|scale| *scale <= 18)? })
    }

    /// The number without its point.
    pub fn unscaled(self) -> i64 {
        self.unscaled
    }

    /// Digits behind the point.
    pub fn scale(self) -> u8 {
        self.scale
    }

    /// Ten to the power of the scale.
    pub fn divisor(self) -> u64 {
        POWERS[usize::from(self.scale)]
    }

    /// Whether `decimal(precision, scale)` holds it with all its digits, zeros at the end included.
    #[inline]
    pub fn fits(self, precision: i64, scale: i64) -> bool {
        let own = i64::from(self.scale);
        let is_below =
            |digits: usize| POWERS.get(digits).is_none_or(|beyond| self.unscaled.unsigned_abs() < *beyond);
        own <= scale && usize::try_from(precision - scale + own).is_ok_and(is_below)
    }

    /// The same number without zeros at the end of its fraction.
    #[must_use]
    pub fn trimmed(mut self) -> Self {
        while self.scale > 0 && self.unscaled % 10 == 0 {
            self = Self { unscaled: self.unscaled / 10, scale: self.scale - 1 };
        }
        self
    }
}
