//! Decodes a string to bytes, in the encoding that the option `as` names.
//!
//! The encoding must never be guessed, because many strings are valid as text, as base64 and as hexadecimal
//! digits.

use base64::Engine;
use base64::alphabet;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use oncesink_engine::Reason;

use super::{ColumnReadOptions, ConversionError, ValueInterpretation, text, uuid_of};

/// A base64 configuration that accepts input with or without padding.
const LENIENT: GeneralPurposeConfig =
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent);
const USUAL: GeneralPurpose = GeneralPurpose::new(&alphabet::STANDARD, LENIENT);
const URL: GeneralPurpose = GeneralPurpose::new(&alphabet::URL_SAFE, LENIENT);

/// Decodes a JSON string to bytes, in the encoding that `form` names.
///
/// # Errors
/// Fails if the value is not a string, if it is not valid in the encoding, or if `form` names no encoding.
pub fn bytes(raw: &str, form: &ColumnReadOptions) -> Result<Vec<u8>, ConversionError> {
    let text = text(raw)?;
    let read = match form.reading {
        Some(ValueInterpretation::Base64) => USUAL.decode(&*text).or_else(|_| URL.decode(&*text)).ok(),
        Some(ValueInterpretation::Hex) => hex::decode(text.strip_prefix("\\x").unwrap_or(&text))
            .ok()
            .or_else(|| uuid_of(&text).map(Vec::from)),
        Some(ValueInterpretation::Utf8) => Some(text.into_owned().into_bytes()),
        _ if is_hyphenated_uuid(&text) => return Err(uuid_for_bytes()),
        _ => {
            let what = "a string (set as = \"base64\", \"hex\", \"utf8\" or \"latin1\" to decode it)";
            return Err(ConversionError::new(Reason::WrongType, what));
        }
    };
    read.ok_or_else(|| {
        let name = form.reading.map_or("", ValueInterpretation::name);
        ConversionError::new(Reason::WrongType, format!("a string that is not valid {name}"))
    })
}

/// Returns whether a text is a UUID with its four hyphens. Such a text is also valid as URL-safe base64.
#[inline]
pub(crate) fn is_hyphenated_uuid(text: &str) -> bool {
    text.len() == uuid::fmt::Hyphenated::LENGTH && uuid_of(text).is_some()
}

/// Returns the error for a UUID in a binary column without the option `as`. The mapping adds the answers.
pub(crate) fn uuid_for_bytes() -> ConversionError {
    ConversionError::new(Reason::Ambiguous, "a UUID")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn string_is_decoded_only_in_the_configured_encoding() {
        for (reading, raw, expected) in [
            (Some(ValueInterpretation::Base64), r#""AP8=""#, Ok(vec![0, 255])),
            (Some(ValueInterpretation::Base64), r#""AP8""#, Ok(vec![0, 255])),
            (Some(ValueInterpretation::Base64), r#""_-8""#, Ok(vec![255, 239])),
            (Some(ValueInterpretation::Base64), r#""/+8""#, Ok(vec![255, 239])),
            (Some(ValueInterpretation::Base64), r#""A""#, Err(Reason::WrongType)),
            (Some(ValueInterpretation::Base64), r#""AP9""#, Err(Reason::WrongType)),
            (Some(ValueInterpretation::Hex), r#""00fF""#, Ok(vec![0, 255])),
            (Some(ValueInterpretation::Hex), r#""\\x00ff""#, Ok(vec![0, 255])),
            (Some(ValueInterpretation::Hex), r#""0""#, Err(Reason::WrongType)),
            (Some(ValueInterpretation::Utf8), r#""a\u0000é""#, Ok(vec![b'a', 0, 0xc3, 0xa9])),
            (Some(ValueInterpretation::Utf8), "1", Err(Reason::WrongType)),
            (None, r#""AP8=""#, Err(Reason::WrongType)),
        ] {
            let form = ColumnReadOptions { reading, zone: None };
            assert_eq!(bytes(raw, &form).map_err(|fault| fault.reason), expected, "{reading:?} {raw}");
        }
    }
}
