//! Compares single values, given as the text that the database prints for them.

use std::str::FromStr;

use super::model::decimal;
use crate::plan::capability::Class;
use oncesink_mapping::internal::{collected, text_version};

/// The values of a row. `None` is NULL.
pub(super) type RowValues = Vec<Option<Vec<u8>>>;

/// Copies values out of the result of a query.
pub(super) fn owned(values: &[Option<&[u8]>]) -> RowValues {
    values.iter().map(|value| value.map(Vec::from)).collect()
}

/// How the values of a column are compared.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum ColumnMatchRule {
    Exact,
    /// The number of trailing zeros depends on the type that the column had when the row was written. For a
    /// sum, it also depends on how the records were batched.
    Decimal,
    /// The rounding depends on how the records were batched.
    FloatSum {
        tolerance: f64,
    },
    /// A database that merges or moves fields prints the JSON in its own way.
    Json,
    /// Like `Json`, for the column of unknown fields, in which NULL equals an empty object. If it is merged, the
    /// nulls that remain in it depend on which columns the table had at the time.
    CollectedFields {
        is_merged: bool,
    },
}

impl ColumnMatchRule {
    pub(super) fn matches(self, expected: Option<&[u8]>, stored: Option<&[u8]>) -> bool {
        expected == stored
            || match self {
                Self::Exact => false,
                Self::Json => expected
                    .zip(stored)
                    .is_some_and(|(expected, stored)| is_same_json(expected, stored, false)),
                Self::CollectedFields { is_merged } => {
                    is_same_json(expected.unwrap_or(b"{}"), stored.unwrap_or(b"{}"), is_merged)
                }
                Self::Decimal => expected.map(without_trailing_zeros) == stored.map(without_trailing_zeros),
                Self::FloatSum { tolerance } => {
                    number::<f64>(expected).zip(number::<f64>(stored)).is_some_and(|(expected, stored)| {
                        (expected - stored).abs() <= tolerance * expected.abs().max(1.0)
                    })
                }
            }
    }
}

fn is_same_json(one: &[u8], other: &[u8], ignores_nulls: bool) -> bool {
    let texts = std::str::from_utf8(one).ok().zip(std::str::from_utf8(other).ok());
    texts.is_some_and(|(one, other)| collected::is_equivalent(one, other, ignores_nulls))
}

fn without_trailing_zeros(mut digits: &[u8]) -> &[u8] {
    if digits.contains(&b'.') && !digits.contains(&b'e') {
        while let Some(shorter) = digits.strip_suffix(b"0") {
            digits = shorter;
        }
    }
    digits.strip_suffix(b".").unwrap_or(digits)
}

pub(super) fn number<N: FromStr>(text: Option<&[u8]>) -> Option<N> {
    std::str::from_utf8(text?).ok()?.parse().ok()
}

/// Returns false only if a stored version is known to be at most the expected one.
pub(super) fn may_be_newer(class: Option<Class>, stored: Option<&[u8]>, expected: Option<&[u8]>) -> bool {
    let (Some(stored), Some(expected)) = (stored, expected) else { return stored.is_some() };
    let (stored, expected) = (String::from_utf8_lossy(stored), String::from_utf8_lossy(expected));
    match class {
        _ if stored == expected => false,
        Some(Class::Text) => text_version::compare(&stored, &expected).is_gt(),
        // The first 19 characters are the date and the whole seconds.
        Some(Class::Date | Class::WallTime | Class::Instant) => {
            let is_plain = |text: &str| text.as_bytes().get(4) == Some(&b'-') && !text.ends_with("BC");
            !is_plain(&stored)
                || !is_plain(&expected)
                || stored.bytes().take(19).ge(expected.bytes().take(19))
        }
        _ => decimal(&stored).zip(decimal(&expected)).is_none_or(|(stored, expected)| stored > expected),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_is_older_only_if_its_text_proves_it() {
        let is_newer = |class, stored: &str, expected: &str| {
            may_be_newer(class, Some(stored.as_bytes()), Some(expected.as_bytes()))
        };
        assert!(is_newer(None, "10", "9") && !is_newer(None, "-10", "9") && is_newer(None, "NaN", "9"));
        assert!(is_newer(Some(Class::Text), "log.10", "log.9"));
        assert!(is_newer(Some(Class::WallTime), "2026-01-01 00:00:00.5", "2026-01-01 00:00:00.25"));
        assert!(!is_newer(Some(Class::Date), "2025-12-31", "2026-01-01"));
    }

    #[test]
    fn sums_may_differ_only_in_their_form_or_rounding() {
        let matches = |rule: ColumnMatchRule, one: &str, other: &str| {
            rule.matches(Some(one.as_bytes()), Some(other.as_bytes()))
        };
        assert!(
            matches(ColumnMatchRule::Decimal, "10.00", "10")
                && !matches(ColumnMatchRule::Decimal, "10", "100")
        );
        let float = ColumnMatchRule::FloatSum { tolerance: 1e-9 };
        assert!(matches(float, "0.30000000000000004", "0.3") && !matches(float, "0.3", "0.31"));
    }
}
