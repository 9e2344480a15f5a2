//! A fast scanner that finds, checks and converts a JSON value in one pass, without allocation or recursion.
//!
//! Invariant: serde_json accepts everything that the scanner accepts, and finds the same slices. `None` means
//! that the scanner gave up, not that the input is invalid.

use crate::value::Value;

/// Any number of this many digits fits 64 bits.
const DIGITS_MAX: usize = 18;
/// A word in which each byte is 1.
const EACH: u64 = u64::MAX / 255;

/// Reads the value that begins at `at`, and returns the index of its end. The value is written in place,
/// because a returned one would be copied through memory twice.
#[inline(always)]
pub(super) fn value<'b>(text: &'b str, at: usize, value: &mut Value<'b>) -> Option<usize> {
    let bytes = text.as_bytes();
    let end = match bytes.get(at..)? {
        [b'"', ..] => {
            let end = plain_end(bytes, at + 1);
            if bytes.get(end) == Some(&b'"') {
                *value = Value::Quoted(text.get(at..=end)?);
                return Some(end + 1);
            }
            string_end(bytes, end)?
        }
        [b'{' | b'[', ..] => nested_end(bytes, at)?,
        [b'n', b'u', b'l', b'l', ..] => return set(value, Value::Null, at + 4),
        [b't', b'r', b'u', b'e', ..] => return set(value, Value::Bool(true), at + 4),
        [b'f', b'a', b'l', b's', b'e', ..] => return set(value, Value::Bool(false), at + 5),
        _ => match number(bytes, at)? {
            (end, Some((unscaled, scale))) => {
                return set(value, Value::Number(text.get(at..end)?, unscaled, scale), end);
            }
            (end, None) => end,
        },
    };
    set(value, Value::Json(text.get(at..end)?), end)
}

#[inline(always)]
fn set<'b>(place: &mut Value<'b>, value: Value<'b>, end: usize) -> Option<usize> {
    *place = value;
    Some(end)
}

/// Calls `visit` with the name and the value of each field of an object. Gives up on a name with escapes.
#[inline]
pub(super) fn members<'b>(text: &'b str, mut visit: impl FnMut(&'b str, &'b str)) -> Option<()> {
    let (bytes, mut at) = (text.as_bytes(), 0);
    expect(bytes, &mut at, b'{')?;
    let mut token = next(bytes, &mut at)?;
    let mut has_more = token != b'}';
    while has_more {
        let name_end = plain_end(bytes, at);
        let name = text.get(at..name_end).filter(|_| token == b'"' && bytes.get(name_end) == Some(&b'"'))?;
        at = name_end + 1;
        expect(bytes, &mut at, b':')?;
        let (first, start) = (next(bytes, &mut at)?, at - 1);
        at = if matches!(first, b'{' | b'[') { nested_end(bytes, start)? } else { scalar_end(bytes, start)? };
        visit(name, text.get(start..at)?);
        match next(bytes, &mut at)? {
            b',' => token = next(bytes, &mut at)?,
            b'}' => has_more = false,
            _ => return None,
        }
    }
    next(bytes, &mut at).is_none().then_some(())
}

/// Returns the end of the string, number or keyword that begins at `at`.
#[inline(always)]
fn scalar_end(bytes: &[u8], at: usize) -> Option<usize> {
    match bytes.get(at..)? {
        [b'"', ..] => string_end(bytes, at + 1),
        [b'n', b'u', b'l', b'l', ..] | [b't', b'r', b'u', b'e', ..] => Some(at + 4),
        [b'f', b'a', b'l', b's', b'e', ..] => Some(at + 5),
        _ => number(bytes, at).map(|(end, _)| end),
    }
}

/// Returns the end of a number, and its unscaled value and scale if these represent it exactly.
#[inline(always)]
fn number(bytes: &[u8], at: usize) -> Option<(usize, Option<(i64, u8)>)> {
    let is_negative = bytes.get(at) == Some(&b'-');
    let (first, mut size) = (at + usize::from(is_negative), 0);
    let point =
        digits(bytes, first, &mut size).filter(|point| *point == first + 1 || bytes[first] != b'0')?;
    let end = if bytes.get(point) == Some(&b'.') { digits(bytes, point + 1, &mut size)? } else { point };
    if let Some(b'e' | b'E') = bytes.get(end) {
        let sign = usize::from(matches!(bytes.get(end + 1), Some(b'+' | b'-')));
        return Some((digits(bytes, end + 1 + sign, &mut size)?, None));
    }
    // An integer cannot keep the sign of a negative zero.
    let is_exact = end - first <= DIGITS_MAX && (size != 0 || !is_negative);
    let unscaled = if is_negative { size.wrapping_neg() } else { size };
    Some((end, is_exact.then_some((unscaled, (end - point).saturating_sub(1) as u8))))
}

/// Appends one or more digits to the number `size`, and returns their end.
#[inline(always)]
fn digits(bytes: &[u8], first: usize, size: &mut i64) -> Option<usize> {
    let mut at = first;
    while let Some(digit @ b'0'..=b'9') = bytes.get(at) {
        *size = size.wrapping_mul(10).wrapping_add(i64::from(digit - b'0'));
        at += 1;
    }
    (at > first).then_some(at)
}

/// Returns the index of the next quote, backslash or control character. It tests eight bytes at a time.
#[inline(always)]
fn plain_end(bytes: &[u8], mut at: usize) -> usize {
    for eight in bytes.get(at..).unwrap_or_default().as_chunks().0 {
        let word = u64::from_le_bytes(*eight);
        // Subtracting sets the high bit of each byte that was smaller. A borrow can only falsify the bytes
        // after the first such byte, and those are ignored.
        let backslash = (word ^ (EACH * u64::from(b'\\'))).wrapping_sub(EACH);
        // Flipping this bit swaps the quote with the space, which directly follows the control characters.
        let quote_or_control = (word ^ (EACH * 2)).wrapping_sub(EACH * 0x21);
        let found = (backslash | quote_or_control) & !word & (EACH << 7);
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

/// Returns whether the JSON string for a text has an escape.
#[inline]
pub(super) fn needs_escapes(text: &str) -> bool {
    plain_end(text.as_bytes(), 0) < text.len()
}

/// Returns the index after the closing quote of the string that contains `at`.
#[inline(always)]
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

/// Consumes the next byte that is not whitespace.
#[inline(always)]
fn next(bytes: &[u8], at: &mut usize) -> Option<u8> {
    loop {
        let byte = *bytes.get(*at)?;
        *at += 1;
        if byte > b' ' || !matches!(byte, b' ' | b'\n' | b'\r' | b'\t') {
            return Some(byte);
        }
    }
}

/// Like [`next`], but gives up unless the byte is the expected one.
#[inline(always)]
fn expect(bytes: &[u8], at: &mut usize, expected: u8) -> Option<()> {
    (next(bytes, at)? == expected).then_some(())
}

/// Returns the end of the object or array that begins at `at`. Gives up at a depth of 64.
fn nested_end(bytes: &[u8], mut at: usize) -> Option<usize> {
    // After a leading one, this has a bit for each open level. The bit is set for an object.
    let mut open = 1_u64;
    let closer = |open: u64| if open & 1 == 1 { b'}' } else { b']' };
    loop {
        let mut is_complete = true;
        match next(bytes, &mut at)? {
            opener @ (b'{' | b'[') => {
                open = open.checked_mul(2)? | u64::from(opener == b'{');
                is_complete = next(bytes, &mut { at })? == closer(open);
            }
            _ => {
                at = scalar_end(bytes, at - 1)?;
                if closer(open) == b'}' {
                    (at, is_complete) = skip_scalar_members(bytes, at)?;
                    if !is_complete {
                        continue;
                    }
                }
            }
        }

        while is_complete {
            match next(bytes, &mut at)? {
                b',' => is_complete = false,
                byte if byte != closer(open) => return None,
                _ if open < 4 => return Some(at),
                _ => open /= 2,
            }
        }

        if closer(open) == b'}' {
            expect(bytes, &mut at, b'"')?;
            at = string_end(bytes, at)?;
            expect(bytes, &mut at, b':')?;
        }
    }
}

/// Skips the members after a value in an object, as long as they have scalar values and no whitespace. Most
/// nested objects are like that, and this loop needs no stack.
///
/// Returns the end of the last value and true, or else the index after a colon and false.
#[inline(always)]
fn skip_scalar_members(bytes: &[u8], mut at: usize) -> Option<(usize, bool)> {
    while let Some([b',', b'"']) = bytes.get(at..at + 2) {
        at = string_end(bytes, at + 2)?;
        expect(bytes, &mut at, b':')?;
        at = match *bytes.get(at)? {
            b'"' => string_end(bytes, at + 1)?,
            b'{' | b'[' | ..=b' ' => return Some((at, false)),
            _ => match integer_end(bytes, at) {
                Some(end) => end,
                None => scalar_end(bytes, at)?,
            },
        };
    }
    Some((at, true))
}

/// Returns the end of a positive integer that a comma follows. It tests eight bytes at a time.
#[inline(always)]
fn integer_end(bytes: &[u8], mut at: usize) -> Option<usize> {
    if !matches!(bytes.get(at), Some(b'1'..=b'9')) {
        return None;
    }
    loop {
        // This turns the digits into 0 to 9, and the sum sets the high bit of each larger byte. A carry can
        // only falsify the bytes after the first such byte.
        let word = u64::from_le_bytes(*bytes.get(at..)?.first_chunk()?) ^ (EACH * u64::from(b'0'));
        let others = (word | word.wrapping_add(EACH * (0x80 - 10))) & (EACH << 7);
        at += others.trailing_zeros() as usize / 8;
        if others != 0 {
            return (bytes.get(at) == Some(&b',')).then_some(at);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_quote_a_backslash_or_a_control_character_ends_plain_text() {
        for (byte, other) in
            (0..=u8::MAX).flat_map(|byte| [b' ', b'!', b'#', b']', 0xff].map(|other| (byte, other)))
        {
            for at in 0..20 {
                let mut bytes = [other; 20];
                bytes[at] = byte;
                let expected = if matches!(byte, b'"' | b'\\' | ..0x20) { at } else { bytes.len() };
                assert_eq!(plain_end(&bytes, 0), expected, "{bytes:?}");
            }
        }
    }
}
