//! Parses a decimal number without converting it. The result borrows the digits of the text.
//!
//! Invariant: parsing loses no digit. Digit positions use saturating 64-bit arithmetic, so a huge
//! exponent only makes the number out of range.

use oncesink_engine::Reason;

use super::ConversionError;

/// A number in decimal notation. Digits are indexed from the left across the integer part and the fraction.
/// The leading digit is the first one that is not zero.
#[derive(Clone, Copy, Debug)]
pub struct Decimal<'t> {
    /// Whether the number has a minus sign.
    pub negative: bool,
    integer: &'t [u8],
    fraction: &'t [u8],
    exponent: i64,
    /// The indices of the first and last digits that are not zero, or `None` if the number is zero.
    significant: Option<(usize, usize)>,
}

impl<'t> Decimal<'t> {
    /// Parses `[+-] digits [. digits] [e [+-] digits]`, with a digit on at least one side of the point.
    /// Returns `None` for any other text.
    pub fn parse(text: &'t str) -> Option<Self> {
        let bytes = text.as_bytes();
        let (negative, bytes) = match bytes {
            [b'-', rest @ ..] => (true, rest),
            [b'+', rest @ ..] => (false, rest),
            _ => (false, bytes),
        };
        let (integer, rest) = digits(bytes);
        let (fraction, rest) = match rest {
            [b'.', rest @ ..] => digits(rest),
            _ => (&[][..], rest),
        };
        let exponent = match rest {
            [] => 0,
            [b'e' | b'E', rest @ ..] => exponent(rest)?,
            _ => return None,
        };
        if integer.is_empty() && fraction.is_empty() {
            return None;
        }
        let mut decimal = Self { negative, integer, fraction, exponent, significant: None };
        decimal.significant = decimal.find_significant();
        Some(decimal)
    }

    fn find_significant(&self) -> Option<(usize, usize)> {
        let nonzero = |digit: &u8| *digit != b'0';
        let behind = self.integer.len();
        let first = match self.integer.iter().position(nonzero) {
            Some(index) => index,
            None => behind + self.fraction.iter().position(nonzero)?,
        };
        let last = match self.fraction.iter().rposition(nonzero) {
            Some(index) => behind + index,
            None => self.integer.iter().rposition(nonzero)?,
        };
        Some((first, last))
    }

    /// Whether the value is zero.
    pub const fn is_zero(&self) -> bool {
        self.significant.is_none()
    }

    /// Returns the number of digits before the decimal point once the exponent is applied. It can be
    /// negative.
    fn point(&self) -> i64 {
        self.exponent.saturating_add(self.integer.len() as i64)
    }

    /// Returns the number of integer digits that the value needs, which is the leading digit's power of ten
    /// plus one. Returns `None` for zero.
    pub fn integer_digits(&self) -> Option<i64> {
        self.significant.map(|(first, _)| self.point().saturating_sub(first as i64))
    }

    /// Returns the number of decimal places that the value needs. It is negative if the integer part ends in
    /// zeros and there is no fraction. Returns `None` for zero.
    pub fn fraction_digits(&self) -> Option<i64> {
        self.significant.map(|(_, last)| (last as i64 + 1).saturating_sub(self.point()))
    }

    /// Returns the number of decimal places as written, including trailing zeros.
    pub fn written_scale(&self) -> i64 {
        let all = self.integer.len() as i64 + self.fraction.len() as i64;
        all.saturating_sub(self.point()).max(0)
    }

    /// Checks that the value needs at most this many digits before and after the decimal point.
    ///
    /// # Errors
    /// Fails if the value is out of range or has too many decimal places.
    pub fn within(&self, integer_max: i64, fraction_max: i64) -> Result<(), ConversionError> {
        let (Some(high), Some(low)) = (self.integer_digits(), self.fraction_digits()) else {
            return Ok(());
        };
        if high > integer_max {
            return Err(ConversionError::new(Reason::OutOfRange, "a number out of range"));
        }
        if low > fraction_max {
            return Err(ConversionError::new(
                Reason::Inexact,
                "a number with more decimal places than the scale",
            ));
        }
        Ok(())
    }

    /// Prints the number without an exponent, rounded half away from zero to `scale` decimal places. Returns
    /// `None` if the result would be longer than any column with a scale allows.
    pub(crate) fn rounded(&self, scale: i64) -> Option<String> {
        const DIGITS_MAX: i64 = 2000;
        let high = self.integer_digits().unwrap_or(0).max(1);
        if high > DIGITS_MAX || !(-DIGITS_MAX..=DIGITS_MAX).contains(&scale) {
            return None;
        }
        let (mut reversed, mut carry) = (String::new(), u8::from(self.digit(-scale - 1) >= 5));
        for power in -scale.max(0)..=high {
            let mut digit = 0;
            if power >= -scale {
                let sum = self.digit(power) + carry;
                (digit, carry) = (sum % 10, sum / 10);
            }
            reversed.push(char::from(b'0' + digit));
        }
        let digits: String = reversed.trim_end_matches('0').chars().rev().collect();
        let (sign, places) =
            (if self.negative && !digits.is_empty() { "-" } else { "" }, scale.max(0) as usize);
        let mut text = format!("{sign}{digits:0>width$}", width = places + 1);
        if places > 0 {
            text.insert(text.len() - places, '.');
        }
        Some(text)
    }

    /// Compares the values of two decimals.
    pub(crate) fn compare(&self, other: &Self) -> std::cmp::Ordering {
        let sign = |number: &Self| i8::from(!number.is_zero()) * if number.negative { -1 } else { 1 };
        let magnitude = self.integer_digits().cmp(&other.integer_digits()).then_with(|| {
            let high = self.integer_digits().unwrap_or_default();
            let low = self.fraction_digits().max(other.fraction_digits()).unwrap_or_default();
            let powers = (low.saturating_neg()..high).rev();
            powers.clone().map(|power| self.digit(power)).cmp(powers.map(|power| other.digit(power)))
        });

        sign(self).cmp(&sign(other)).then(if self.negative { magnitude.reverse() } else { magnitude })
    }

    /// Returns the digit (0 to 9) at a power of ten.
    pub fn digit(&self, power: i64) -> u8 {
        let index = self.point().saturating_sub(1).saturating_sub(power);
        let Ok(index) = usize::try_from(index) else { return 0 };
        let digit = match index.checked_sub(self.integer.len()) {
            None => self.integer.get(index),
            Some(index) => self.fraction.get(index),
        };
        digit.map_or(0, |digit| digit - b'0')
    }
}

/// Two decimals are equal if they have the same value, however they are written.
impl PartialEq for Decimal<'_> {
    fn eq(&self, other: &Self) -> bool {
        let (Some(high), Some(low)) = (self.integer_digits(), self.fraction_digits()) else {
            return other.is_zero();
        };
        self.negative == other.negative
            && other.integer_digits() == Some(high)
            && other.fraction_digits() == Some(low)
            && (-low..high).all(|power| self.digit(power) == other.digit(power))
    }
}

/// Returns whether a number is spelled like a postal code, a telephone number or a product code, as `02134`,
/// `+49` and `12E3` are. Programs print an exponent with a sign or after a point, as in `1e-05` and `1.5E3`.
pub(crate) fn looks_like_code(number: &str) -> bool {
    match digits(number.strip_prefix('-').unwrap_or(number).as_bytes()) {
        ([], rest) => rest.starts_with(b"+"),
        ([b'0', _, ..], _) | (_, [b'e' | b'E', b'0'..=b'9', ..]) => true,
        _ => false,
    }
}

fn digits(bytes: &[u8]) -> (&[u8], &[u8]) {
    let end = bytes.iter().position(|byte| !byte.is_ascii_digit()).unwrap_or(bytes.len());
    bytes.split_at(end)
}

fn exponent(bytes: &[u8]) -> Option<i64> {
    let (sign, bytes) = match bytes {
        [b'-', rest @ ..] => (-1, rest),
        [b'+', rest @ ..] => (1, rest),
        _ => (1, bytes),
    };
    let (digits, rest) = digits(bytes);
    if digits.is_empty() || !rest.is_empty() {
        return None;
    }
    let size = digits
        .iter()
        .fold(0i64, |size, digit| size.saturating_mul(10).saturating_add(i64::from(digit - b'0')));
    // The exponent is limited to half the range, so that sums of positions cannot overflow.
    Some(sign * size.min(i64::MAX / 2))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_before_and_after_the_point_are_counted() {
        for (text, integer_digits, fraction_digits, scale) in [
            ("1", Some(1), Some(0), 0),
            ("100", Some(3), Some(-2), 0),
            ("1e2", Some(3), Some(-2), 0),
            ("12.340", Some(2), Some(2), 3),
            ("0.00120", Some(-2), Some(4), 5),
            ("+007", Some(1), Some(0), 0),
            ("12345e-3", Some(2), Some(3), 3),
            ("0.5e1", Some(1), Some(0), 0),
            (".5", Some(0), Some(1), 1),
            ("5.", Some(1), Some(0), 0),
            ("0.000", None, None, 3),
            ("0e99999999999999999999", None, None, 0),
        ] {
            let decimal = Decimal::parse(text).unwrap();
            assert_eq!(
                (decimal.integer_digits(), decimal.fraction_digits(), decimal.written_scale()),
                (integer_digits, fraction_digits, scale),
                "{text}"
            );
        }
    }

    #[test]
    fn halves_are_rounded_away_from_zero() {
        for (text, scale, expected) in [
            ("59.97000000000001", 2, Some("59.97")),
            ("-1.005", 2, Some("-1.01")),
            ("99.995", 2, Some("100.00")),
            ("-0.004", 2, Some("0.00")),
            (".5", 0, Some("1")),
            ("950", -2, Some("1000")),
            ("950", -3, Some("1000")),
            ("950", -4, Some("0")),
            ("12e2", 0, Some("1200")),
            ("1e-99999999999", 1, Some("0.0")),
            ("1e99999999999", 1, None),
        ] {
            assert_eq!(Decimal::parse(text).unwrap().rounded(scale).as_deref(), expected, "{text} {scale}");
        }
    }

    #[test]
    fn invalid_numbers_are_not_parsed() {
        for text in [
            "", "-", "+", ".", "e1", "1e", "1e+", "1 ", " 1", "NaN", "Infinity", "0x10", "1_000", "1,5",
            "--1", "1e1.5", "٣",
        ] {
            assert!(Decimal::parse(text).is_none(), "{text:?}");
        }
    }

    #[test]
    fn equality_is_by_value() {
        for (a, b, equal) in [
            ("1.0", "1", true),
            ("1e2", "100.00", true),
            ("-0", "0", true),
            ("0.1", "1e-1", true),
            ("0.1", "0.10000001", false),
            ("1", "-1", false),
            ("1e-99999999999999999999", "1e-99999999999999999998", true),
        ] {
            assert_eq!(Decimal::parse(a) == Decimal::parse(b), equal, "{a} {b}");
        }
    }
}
