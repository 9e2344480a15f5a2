//! Finds the values that show that `init` has guessed the type of their column wrongly.
//!
//! The sample `12345` suggests an integer column, but a later `00123` shows that the field may hold codes.
//! The column would accept that value, and store it as 123.

use super::ColumnConverter;
use crate::dialect::capability::Class;
use crate::value::{self, Value};

/// A 64-bit float keeps the digits of every number whose unscaled value is below this.
const ALWAYS_KEPT: u64 = 10_u64.pow(f64::DIGITS);

/// What a column with a guessed type would lose of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GuessLoss {
    /// The spelling of a string that may be a code.
    Spelling,
    /// The last digits of a number.
    Digits,
    /// The offset of a time.
    Offset,
}

impl ColumnConverter {
    /// Returns what a numeric or timestamp column would lose of a converted value, which need not be valid.
    #[inline]
    pub(crate) fn guess_loss(&self, cell: Value<'_>) -> Option<GuessLoss> {
        match cell {
            Value::Number(_, unscaled, _) if unscaled.unsigned_abs() < ALWAYS_KEPT => None,
            Value::Text(_) | Value::Quoted(_) => self.loss_of_text(cell.as_text()?, true),
            Value::Number(raw, ..) | Value::Json(raw) => {
                self.loss_of_text(&value::number(raw).ok()?, raw.starts_with('"'))
            }
            _ => None,
        }
    }

    fn loss_of_text(&self, text: &str, is_string: bool) -> Option<GuessLoss> {
        match self.class {
            Class::WallTime => has_offset(text).then_some(GuessLoss::Offset),
            _ if is_string && value::looks_like_code(text) => Some(GuessLoss::Spelling),
            Class::Float => (!value::double_keeps_digits(text)).then_some(GuessLoss::Digits),
            _ => None,
        }
    }
}

/// Returns whether a valid timestamp ends with an offset.
fn has_offset(timestamp: &str) -> bool {
    timestamp.split_once(':').is_some_and(|(_, rest)| rest.contains(['Z', 'z', '+', '-']))
}
