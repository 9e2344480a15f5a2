//! Notes a doubt about a number that its column or parameter would not keep as it is.

use oncesink_engine::internal::Decision;

use super::RowBuilder;
use crate::decode::json;
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;
use crate::value::{self, Decimal, Value};

/// A 64-bit float holds every integer up to this one.
const EXACT_MAX: u64 = 1 << f64::MANTISSA_DIGITS;

impl<'b> RowBuilder<'b> {
    #[inline(always)]
    pub(super) fn note_doubtful_numbers(&self, step: &RowStep<'_, 'b>) {
        let mapping = step.mapping;
        for column in &mapping.doubles {
            if self.cells[*column].is_some_and(|cell| self.is_changed_by_double(cell)) {
                step.doubt_column(Decision::ChangedNumber, *column, || {
                    format!(
                        "a 64-bit float would change this whole number. Use an integer or decimal column, or set \
                         round = true in {}",
                        mapping.entry_name(*column)
                    )
                });
            }
        }

        // A record with a schema is not CSV.
        for column in mapping.untyped_operands.iter().filter(|_| self.schema.is_none()) {
            let mut sources = mapping.sources[*column].iter().flat_map(ColumnSource::each);
            let text = sources.find_map(|source| self.field_of(step, source)?.value.as_text());
            if text.is_some_and(|text| Decimal::parse(text.trim_matches(' ')).is_some()) {
                step.doubt_column(Decision::CsvOperand, *column, || {
                    format!(
                        "this CSV value looks like a number, and the SQL gives another result for a text. To pass \
                         a number, set {}. To pass a text, write as = \"text\" there",
                        mapping.entry_with(*column, "as = \"number\"")
                    )
                });
            }
        }
    }

    #[inline]
    fn is_changed_by_double(&self, cell: Value<'b>) -> bool {
        let has_few_digits = |unscaled: i64, scale: u32| {
            unscaled.unsigned_abs() <= EXACT_MAX || unscaled.unsigned_abs() / 10_u64.pow(scale) < EXACT_MAX
        };
        match cell {
            Value::Int(number) if has_few_digits(number, 0) => false,
            Value::Number(_, unscaled, scale) if has_few_digits(unscaled, scale.into()) => false,
            Value::Null | Value::Float(_) | Value::Double(_) | Value::NonFinite(_) | Value::Invalid(_) => {
                false
            }
            _ => has_changed_number(self.arena.json(cell), 0),
        }
    }
}

/// Returns whether a double changes a number, or one in an array that is nested in `depth` others.
fn has_changed_number(raw: &str, depth: usize) -> bool {
    if raw.starts_with('[') && depth < value::array_literal::DIMENSIONS_MAX {
        let elements = json::elements(raw).unwrap_or_default();
        return elements.into_iter().any(|element| has_changed_number(element, depth + 1));
    }
    value::number(raw).is_ok_and(|text| value::is_changed_by_double(&text))
}
