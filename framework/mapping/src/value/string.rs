//! Converts JSON values to text. A string gives its content, and a number or boolean is kept as written.
//!
//! Invariant: nothing is truncated, not even trailing spaces, and no character is replaced. An unpaired
//! surrogate is an error, and so is U+0000 if the database cannot store it.

use std::borrow::Cow;

use oncesink_engine::Reason;

use super::{ConversionError, ValueInterpretation, wrong_type};

/// The limits of a text column.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TextColumnLimits {
    /// The maximum number of characters.
    pub limit: Option<u32>,
    /// Whether U+0000 can be stored.
    pub null_character: bool,
}

impl TextColumnLimits {
    /// Appends plain text that is not JSON. Returns `None` if the column cannot hold it.
    #[inline(always)]
    pub fn append_text(self, text: &str, out: &mut Vec<u8>) -> Option<()> {
        let bytes = text.as_bytes();
        let is_short = self
            .limit
            .is_none_or(|limit| bytes.len() <= limit as usize || characters(bytes) <= limit as usize);
        (is_short && (self.null_character || !contains_byte(bytes, 0))).then(|| out.extend_from_slice(bytes))
    }

    /// Appends the text of a JSON value. With `as = "json-text"`, the JSON itself is appended, even for
    /// objects and arrays.
    ///
    /// # Errors
    /// Fails if the value has the wrong type, is too long, or contains a character that cannot be stored.
    pub fn append(
        self,
        raw: &str,
        reading: Option<ValueInterpretation>,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        let start = out.len();
        let mut length_max = raw.len();
        match raw.as_bytes().first() {
            _ if reading == Some(ValueInterpretation::JsonText) => out.extend_from_slice(raw.as_bytes()),
            Some(b'"') => {
                length_max = length_max.saturating_sub(2);
                unescape_into(raw, out)?;
                // U+0000 can only come from an escape, because JSON does not allow literal control
                // characters.
                let appended = out.get(start..).unwrap_or_default();
                if !self.null_character && length_max != appended.len() && appended.contains(&0) {
                    return Err(null_character());
                }
            }
            Some(b'{' | b'[') => return Err(wrong_type(raw)),
            _ => out.extend_from_slice(raw.as_bytes()),
        }

        match self.limit {
            // A text has no more characters than bytes, so most values need no counting.
            Some(limit)
                if length_max > limit as usize
                    && characters(out.get(start..).unwrap_or_default()) > limit as usize =>
            {
                Err(ConversionError::new(Reason::TooLong, "a text longer than the column"))
            }
            _ => Ok(()),
        }
    }
}

/// Returns whether a text contains a byte. This is faster for short texts than the standard library, which
/// searches them byte by byte.
#[inline(always)]
fn contains_byte(text: &[u8], wanted: u8) -> bool {
    const EACH: u64 = u64::MAX / 255;
    // The result has a high bit set if one of the bytes is the wanted one.
    let search = |eight: &[u8; 8]| {
        let word = u64::from_ne_bytes(*eight) ^ (EACH * u64::from(wanted));
        word.wrapping_sub(EACH) & !word & (EACH << 7)
    };
    let Some(last) = text.last_chunk() else { return text.contains(&wanted) };
    for eight in text.as_chunks().0 {
        if search(eight) != 0 {
            return true;
        }
    }
    search(last) != 0
}

/// Returns the number of characters in a UTF-8 text.
pub fn characters(text: &[u8]) -> usize {
    const CONTINUATION: u8 = 0b1000_0000;
    text.iter().filter(|byte| *byte & 0b1100_0000 != CONTINUATION).count()
}

/// Returns the content of a JSON string. It is borrowed if the string has no escapes.
///
/// # Errors
/// Fails if the string has an unpaired surrogate.
pub fn unescape(raw: &str) -> Result<Cow<'_, str>, ConversionError> {
    let inner = raw.get(1..raw.len().saturating_sub(1)).unwrap_or_default();
    if !contains_byte(inner.as_bytes(), b'\\') {
        return Ok(Cow::Borrowed(inner));
    }
    let mut out = Vec::with_capacity(inner.len());
    unescape_into(raw, &mut out)?;
    String::from_utf8(out)
        .map(Cow::Owned)
        .map_err(|_| ConversionError::new(Reason::InvalidUtf8, "a string that is not UTF-8"))
}

/// Appends the content of a JSON string.
///
/// # Errors
/// Fails if the string has an unpaired surrogate.
pub fn unescape_into(raw: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    let mut rest = raw.as_bytes().get(1..raw.len().saturating_sub(1)).unwrap_or_default();
    while let Some(at) = rest.iter().position(|byte| *byte == b'\\') {
        let (plain, escape) = rest.split_at(at);
        out.extend_from_slice(plain);
        rest = match escape {
            [_, b'u', ..] => {
                let (character, rest) = unicode(escape)?;
                out.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
                rest
            }
            [_, letter, rest @ ..] => {
                out.push(match letter {
                    b'n' => b'\n',
                    b't' => b'\t',
                    b'r' => b'\r',
                    b'b' => 0x08,
                    b'f' => 0x0c,
                    other => *other,
                });
                rest
            }
            _ => &[],
        };
    }
    out.extend_from_slice(rest);
    Ok(())
}

/// Parses `\uXXXX` or a surrogate pair of two such escapes. Returns the character and the remaining bytes.
///
/// # Errors
/// Fails if the escape is an unpaired surrogate.
pub fn unicode(bytes: &[u8]) -> Result<(char, &[u8]), ConversionError> {
    let (first, rest) = hex(bytes)?;
    let code = match first {
        0xd800..0xdc00 => {
            let (second, rest) = hex(rest)?;
            let low = second.checked_sub(0xdc00).filter(|low| *low < 0x400).ok_or_else(lone_surrogate)?;
            (0x10000 + ((first - 0xd800) << 10) + low, rest)
        }
        _ => (first, rest),
    };
    Ok((char::from_u32(code.0).ok_or_else(lone_surrogate)?, code.1))
}

fn hex(bytes: &[u8]) -> Result<(u32, &[u8]), ConversionError> {
    let [b'\\', b'u', a, b, c, d, rest @ ..] = bytes else {
        return Err(lone_surrogate());
    };
    let mut code = 0;
    for digit in [a, b, c, d] {
        code = code * 16 + char::from(*digit).to_digit(16).ok_or_else(lone_surrogate)?;
    }
    Ok((code, rest))
}

/// Returns the error for a text with U+0000, for databases that cannot store that character.
pub fn null_character() -> ConversionError {
    ConversionError::new(Reason::NullCharacter, "a text with U+0000 (see the option null_characters)")
}

fn lone_surrogate() -> ConversionError {
    ConversionError::new(Reason::InvalidJson, "a text with an unpaired surrogate")
}
