//! Builds the text of pgvector's types. The server rounds the numbers to the precision of the type.

use oncesink_engine::Reason;
use oncesink_sql::value::{self, ConversionError};

use super::{JsonMembers, elements, member, members, number};

/// Checks a JSON array of numbers, which is also the text of a `vector`.
pub(super) fn dense(raw: &str) -> Result<&str, ConversionError> {
    let inner = raw.get(1..raw.len().saturating_sub(1)).unwrap_or_default();
    // The JSON syntax has been checked, so anything but a number shows by its first character.
    if inner.bytes().any(|byte| matches!(byte, b'"' | b'[' | b'{' | b't' | b'f' | b'n')) {
        return Err(ConversionError::new(Reason::WrongType, "an array with elements that are not numbers"));
    }
    Ok(raw)
}

/// Returns the text of a `sparsevec` for an array that lists every element.
pub(super) fn sparse_from_array(raw: &str) -> Result<String, ConversionError> {
    let numbers = elements(dense(raw)?)?;
    let mut entries = Vec::new();
    for (index, number) in numbers.iter().enumerate() {
        if !value::decimal(number)?.is_zero() {
            entries.push(format!("{}:{number}", index + 1));
        }
    }
    Ok(format!("{{{}}}/{}", entries.join(","), numbers.len()))
}

/// Returns the text of a `sparsevec` for Debezium's struct. Its `vector` maps indexes from 1 to numbers, as
/// an object or as a list of pairs.
pub(super) fn sparse(object: &JsonMembers<'_>) -> Result<String, ConversionError> {
    let malformed =
        || ConversionError::new(Reason::WrongType, "an object whose members are not dimensions and vector");
    let (Some(dimensions), Some(vector), 2) =
        (member(object, "dimensions"), member(object, "vector"), object.len())
    else {
        return Err(malformed());
    };
    let entry = |index: &str, raw: &str| Ok(format!("{}:{}", value::integer::<i32>(index)?, number(raw)?));
    let entries: Result<Vec<String>, ConversionError> = if vector.starts_with('[') {
        let pair = |raw| match elements(raw)?[..] {
            [index, raw] => entry(index, raw),
            _ => Err(malformed()),
        };
        elements(vector)?.into_iter().map(pair).collect()
    } else {
        members(vector)?.iter().map(|(index, raw)| entry(index, raw.get())).collect()
    };
    Ok(format!("{{{}}}/{}", entries?.join(","), value::integer::<i32>(dimensions)?))
}
