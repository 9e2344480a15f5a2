//! Encodes a JSON array, or a rectangular array of arrays, in the format of `array_send`. That format has the
//! number of dimensions, a NULL flag and the element type. Then come the length and lower bound of each
//! dimension, and the length-prefixed elements.
//!
//! Invariants: each element is converted exactly like a value for a column of its type, and null becomes
//! NULL. An array that is not rectangular is rejected, and never padded or flattened.

use oncesink_engine::Reason;
use oncesink_sql::plan::NonFinite;
use oncesink_sql::value::{ColumnReadOptions, ConversionError, ValueInterpretation, is_null, wrong_type};
use serde_json::value::RawValue;

use super::{non_finite, scalar};
use crate::types::ScalarType;

/// The maximum number of dimensions of a Postgres array (`MAXDIM`).
const DIMENSIONS_MAX: usize = 6;
/// The position of the NULL flag, relative to the start of the array.
const NULLS: std::ops::Range<usize> = 4..8;

/// Appends an array.
pub(super) fn encode(
    kind: ScalarType,
    element: u32,
    raw: &str,
    form: &ColumnReadOptions,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    if !raw.starts_with('[') {
        return Err(wrong_type(raw));
    }

    // For JSON elements, a nested array is a single element and not another dimension.
    let whole = matches!(kind, ScalarType::Json | ScalarType::Jsonb)
        || form.reading == Some(ValueInterpretation::JsonText);
    let elements = split(raw)?;
    let lengths = lengths(&elements, whole)?;

    let start = out.len();
    for word in [lengths.len() as u32, 0, element] {
        out.extend_from_slice(&word.to_be_bytes());
    }
    for length in &lengths {
        out.extend_from_slice(&length.to_be_bytes());
        out.extend_from_slice(&1_i32.to_be_bytes());
    }

    let mut writer = ArrayEncoder { kind, form, lengths: &lengths, nulls: false, out };
    writer.level(&elements, 1)?;
    if writer.nulls
        && let Some(flag) = out.get_mut(start + NULLS.start..start + NULLS.end)
    {
        flag.copy_from_slice(&1_u32.to_be_bytes());
    }
    Ok(())
}

fn split(raw: &str) -> Result<Vec<&RawValue>, ConversionError> {
    serde_json::from_str(raw).map_err(|_| wrong_type(raw))
}

/// Returns the length of each dimension, taken from its first element. An empty array has no dimensions.
fn lengths(elements: &[&RawValue], whole: bool) -> Result<Vec<i32>, ConversionError> {
    let mut lengths = Vec::new();
    let mut level = elements.to_vec();
    while let Some(first) = level.first().copied() {
        lengths.push(i32::try_from(level.len()).map_err(|_| not_rectangular())?);
        if whole || !first.get().starts_with('[') {
            return Ok(lengths);
        }
        if lengths.len() == DIMENSIONS_MAX {
            return Err(ConversionError::new(Reason::WrongType, "an array of more than 6 dimensions"));
        }
        level = split(first.get())?;
    }
    if lengths.is_empty() {
        Ok(lengths)
    } else {
        Err(ConversionError::new(Reason::WrongType, "an array of empty arrays"))
    }
}

struct ArrayEncoder<'w> {
    kind: ScalarType,
    form: &'w ColumnReadOptions,
    lengths: &'w [i32],
    nulls: bool,
    out: &'w mut Vec<u8>,
}

impl ArrayEncoder<'_> {
    /// Appends the elements of one dimension. `depth` starts at 1.
    fn level(&mut self, elements: &[&RawValue], depth: usize) -> Result<(), ConversionError> {
        for element in elements {
            let raw = element.get();
            if depth == self.lengths.len() {
                self.element(raw)?;
                continue;
            }
            if !raw.starts_with('[') {
                return Err(not_rectangular());
            }
            let below = split(raw)?;
            if self.lengths.get(depth).copied() != i32::try_from(below.len()).ok() {
                return Err(not_rectangular());
            }
            self.level(&below, depth + 1)?;
        }
        Ok(())
    }

    fn element(&mut self, raw: &str) -> Result<(), ConversionError> {
        if is_null(raw) {
            self.nulls = true;
            self.out.extend_from_slice(&(-1_i32).to_be_bytes());
            return Ok(());
        }
        if let Some(bytes) = NonFinite::from_element(raw).and_then(|value| non_finite(self.kind, value)) {
            self.out.extend_from_slice(&(bytes.len() as i32).to_be_bytes());
            self.out.extend_from_slice(&bytes);
            return Ok(());
        }

        let start = self.out.len();
        self.out.extend_from_slice(&[0; 4]);
        scalar(self.kind, raw, self.form, self.out).map_err(|fault| {
            if fault.reason == Reason::WrongType && raw.starts_with('[') {
                not_rectangular()
            } else {
                fault.with_prefix("an array with ")
            }
        })?;

        let length = (self.out.len() - start - 4) as i32;
        if let Some(slot) = self.out.get_mut(start..start + 4) {
            slot.copy_from_slice(&length.to_be_bytes());
        }
        Ok(())
    }
}

fn not_rectangular() -> ConversionError {
    ConversionError::new(Reason::WrongType, "an array of arrays that differ in length")
}
