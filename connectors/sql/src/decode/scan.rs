//! One JSON value, found, checked and, where it is plain, converted in one pass.
//!
//! Invariant: what passes here passes serde_json as the same slice. None is no verdict: serde_json has the last word. Must not: allocate, or recurse.

use super::decoder::Value;

/// Digits that 64 bits hold, whatever they are.
const DIGITS_MAX: usize = 18;
/// A value of which only its text tells what it is.
const AS_WRITTEN: Value<'static> = Value::Json(0, 0);

/// Reads the value at `at`, and gives its end. In place: one that is returned goes through memory twice.
#[inline(always)]
pub(super) fn value<'b>(text: &'b str, at: usize, value: &mut Value<'b>) -> Option<usize> {
    let bytes = text.as_bytes();
    *value = AS_WRITTEN;
    match bytes.get(at)? {
        b'"' => {
            let end = plain_end(bytes, at + 1);
            if bytes.get(end) != Some(&b'"') {
                return string_end(bytes, end);
            }
            *value = Value::Text(text.get(at + 1..end)?);
            Some(end + 1)
        }
        b'{' | b'[' => nested_end(bytes, at),
        _ => bare(bytes, at, value),
    }
}

/// A number or a word.
#[inline(always)]
fn bare(bytes: &[u8], at: usize, value: &mut Value<'_>) -> Option<usize> {
    let (word, length) = match bytes.get(at..)? {
        [b'n', b'u', b'l', b'l', ..] => (Value::Null, 4),
        [b't', b'r', b'u', b'e', ..] => (Value::Bool(true), 4),
        [b'f', b'a', b'l', b's', b'e', ..] => (Value::Bool(false), 5),
        _ => return number(bytes, at, value),
    };
    *value = word;
    Some(at + length)
}

#[inline(always)]
fn number(bytes: &[u8], at: usize, value: &mut Value<'_>) -> Option<usize> {
    let is_negative = bytes.get(at) == Some(&b'-');
    let (first, mut size) = (at + usize::from(is_negative), 0);
    let point =
        digits(bytes, first, &mut size).filter(|point| *point == first + 1 || bytes[first] != b'0')?;
    let end = if bytes.get(point) == Some(&b'.') { digits(bytes, point + 1, &mut size)? } else { point };
    if let Some(b'e' | b'E') = bytes.get(end) {
        return digits(
            bytes,
            end + 1 + usize::from(matches!(bytes.get(end + 1), Some(b'+' | b'-'))),
            &mut size,
        );
    }
    // A zero may have a sign, which no integer keeps.
    if end - first <= DIGITS_MAX && (size != 0 || !is_negative) {
        let whole = if is_negative { -size } else { size };
        *value =
            if end == point { Value::Int(whole) } else { Value::Decimal(whole, (end - point - 1) as i32) };
    }
    Some(end)
}

/// Appends one digit or more to a number, and gives their end.
#[inline(always)]
fn digits(bytes: &[u8], first: usize, size: &mut i64) -> Option<usize> {
    let mut at = first;
    while let Some(digit @ b'0'..=b'9') = bytes.get(at) {
        *size = size.wrapping_mul(10).wrapping_add(i64::from(digit - b'0'));
        at += 1;
    }
    (at > first).then_some(at)
}

/// The place of the next quote, backslash or control character, looked for in eight bytes at a time.
#[inline(always)]
fn plain_end(bytes: &[u8], mut at: usize) -> usize {
    const EACH: u64 = u64::MAX / 255;
    while let Some(eight) = bytes.get(at..).and_then(<[u8]>::first_chunk) {
        let word = u64::from_le_bytes(*eight);
        // A subtraction sets the high bit of a byte that was smaller. What it borrows spoils only the bytes behind that one.
        let equal = |byte: u8| (word ^ (EACH * u64::from(byte))).wrapping_sub(EACH);
        let found = (equal(b'"') | equal(b'\\') | word.wrapping_sub(EACH * 0x20)) & !word & (EACH << 7);
        if found != 0 {
            return at + found.trailing_zeros() as usize / 8;
        }
        at += 8;
    }
    while !matches!(bytes.get(at), None | Some(b'"' | b'\\' | ..0x20)) {
        at += 1;
    }
    at
}

/// From within a string to behind its quote.
#[inline]
fn string_end(bytes: &[u8], mut at: usize) -> Option<usize> {
    loop {
        at = plain_end(bytes, at);
        at += match bytes.get(at..)? {
            [b'"', ..] => return Some(at + 1),
            [b'\\', b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't', ..] => 2,
            [b'\\', b'u', rest @ ..] if rest.get(..4)?.iter().all(u8::is_ascii_hexdigit) => 6,
            _ => return None,
        };
    }
}

/// Takes the next byte that is no blank.
#[inline(always)]
fn next(bytes: &[u8], at: &mut usize) -> Option<u8> {
    loop {
        *at += 1;
        match *bytes.get(*at - 1)? {
            b' ' | b'\n' | b'\r' | b'\t' => {}
            byte => return Some(byte),
        }
    }
}

/// Behind an object or an array.
fn nested_end(bytes: &[u8], mut at: usize) -> Option<usize> {
    // Behind a leading one, a bit for each level that is open: set for an object.
    let mut open = 1_u64;
    let closer = |open: u64| if open & 1 == 1 { b'}' } else { b']' };
    loop {
        let mut is_whole = true;
        match next(bytes, &mut at)? {
            b'"' => at = string_end(bytes, at)?,
            opener @ (b'{' | b'[') => {
                open = open.checked_mul(2)? | u64::from(opener == b'{');
                is_whole = next(bytes, &mut { at })? == closer(open);
            }
            _ => at = bare(bytes, at - 1, &mut Value::Null)?,
        }
        while is_whole {
            match next(bytes, &mut at)? {
                b',' => is_whole = false,
                byte if byte != closer(open) => return None,
                _ if open < 4 => return Some(at),
                _ => open /= 2,
            }
        }
        if closer(open) == b'}' {
            next(bytes, &mut at).filter(|byte| *byte == b'"')?;
            at = string_end(bytes, at)?;
            next(bytes, &mut at).filter(|byte| *byte == b':')?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decode::json;
    use crate::decode::output::Output;
    use crate::value::Decimal;

    const VALUES: [&str; 9] = [
        r#"{"a": [1, -0.5e+3, {}, [ ], null], "b\n":{"c":[[true],false]}}"#,
        r#""a longer text, é and \u00e9 \" \\ at its end""#,
        r#""plain, and grüße of more than eight bytes""#,
        "-10.050",
        "-0.0",
        "999999999999999999",
        "0.0000000000000001",
        "[0]",
        "true",
    ];

    fn assert_agrees(text: &str) {
        let mut found = Value::Null;
        let is_whole = value(text, 0, &mut found) == Some(text.len());
        assert_eq!(is_whole, json::is_value(text) && text == text.trim_ascii(), "{text}");
        if is_whole && found != AS_WRITTEN {
            let mut out = Output::default();
            out.value(found);
            let again = out.between(0, out.len()).unwrap();
            let number =
                |text| Decimal::parse(text).map(|number| (number, number.negative, number.written_scale()));
            assert!(
                again == text || number(text).is_some_and(|one| number(again) == Some(one)),
                "{text}: {again}"
            );
        }
    }

    #[test]
    fn it_agrees_with_serde_on_values_with_any_character_changed_added_or_gone() {
        for text in VALUES {
            for (at, gone) in text.char_indices().chain([(text.len(), ' ')]) {
                let (front, back) = text.split_at(at);
                let behind = back.strip_prefix(gone).unwrap_or_default();
                assert_agrees(front);
                assert_agrees(&format!("{front}{behind}"));
                for new in ('\0'..='\u{80}').chain(['¢', 'ܜ']) {
                    assert_agrees(&format!("{front}{new}{behind}"));
                    assert_agrees(&format!("{front}{new}{back}"));
                }
            }
        }
    }

    #[test]
    fn what_is_too_deep_is_left_to_serde() {
        let end = |depth| nested_end(("[".repeat(depth) + &"]".repeat(depth)).as_bytes(), 0);
        assert_eq!((end(63), end(64)), (Some(126), None));
    }
}
