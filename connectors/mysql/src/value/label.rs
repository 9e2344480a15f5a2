//! Encodes the labels of ENUM and SET columns.
//!
//! Invariant: a label must match exactly. The server itself would ignore case and trailing spaces, and would
//! read a number as an index. Outside strict mode it would also drop unknown members of a SET.

use oncesink_engine::Reason;
use oncesink_sql::value::{self, ConversionError};

/// Appends an ENUM value, which must be one of the labels.
pub(super) fn one(raw: &str, labels: &[String], out: &mut Vec<u8>) -> Result<(), ConversionError> {
    let text = value::text(raw)?;
    if !labels.iter().any(|label| *label == *text) {
        let what = "a string that is not one of the labels (if it is a new label, append it to the column)";
        return Err(ConversionError::new(Reason::WrongType, what));
    }
    out.extend_from_slice(text.as_bytes());
    Ok(())
}

/// Appends a SET value, given as a comma-separated string or a JSON array of strings. Each label may appear
/// once. The labels are written in the column's order, as the server returns them.
pub(super) fn several(raw: &str, labels: &[String], out: &mut Vec<u8>) -> Result<(), ConversionError> {
    let mut present = vec![false; labels.len()];
    let mut add = |text: &str| match labels.iter().position(|label| label == text) {
        Some(nth) if present.get(nth) == Some(&false) => {
            if let Some(present) = present.get_mut(nth) {
                *present = true;
            }
            Ok(())
        }
        Some(_) => Err(ConversionError::new(Reason::WrongType, "a set that has a label twice")),
        None => {
            Err(ConversionError::new(Reason::WrongType, "a set with a string that is not one of the labels"))
        }
    };

    if raw.starts_with('[') {
        let items: Vec<String> = serde_json::from_str(raw).map_err(|_| {
            ConversionError::new(Reason::WrongType, "an array with an element that is not a string")
        })?;
        // Maxwell's bootstrap sends the empty set as one empty string.
        if items != [""] {
            items.iter().try_for_each(|item| add(item))?;
        }
    } else {
        let text = value::text(raw)?;
        // A label cannot contain a comma, and the empty string means the empty set.
        text.split(',').filter(|_| !text.is_empty()).try_for_each(&mut add)?;
    }

    let start = out.len();
    for (label, _) in labels.iter().zip(&present).filter(|(_, present)| **present) {
        if out.len() > start {
            out.push(b',');
        }
        out.extend_from_slice(label.as_bytes());
    }
    Ok(())
}
