//! Reads a configuration file as UTF-8. It explains how to fix a file in another encoding, or one with
//! typographic quotes and spaces.
//!
//! This module must not guess or substitute characters, because a wrong one could end up in a password.

use std::path::Path;

use super::error::{ConfigError, Location};

/// The byte order mark, which Windows puts at the start of UTF-8 files.
const BYTE_ORDER_MARK: char = '\u{feff}';

/// Reads a file as UTF-8 text.
pub(super) fn read(path: &Path) -> Result<String, ConfigError> {
    let name = path.display().to_string();
    let bytes = std::fs::read(path).map_err(|error| {
        let remedy = "specify another file with --config, or create one with \"oncesink init\"";
        ConfigError::one(&Location::file(&name), format!("cannot be read: {error}; {remedy}"))
    })?;
    decoded(bytes, &name)
}

pub(super) fn decoded(bytes: Vec<u8>, name: &str) -> Result<String, ConfigError> {
    let file = Location::file(name);
    // Half of the bytes in a UTF-16 file are zero, and a zero byte never occurs in other text.
    if bytes.starts_with(&[0xff, 0xfe])
        || bytes.starts_with(&[0xfe, 0xff])
        || bytes.iter().take(4).any(|b| *b == 0)
    {
        return Err(ConfigError::one(
            &file,
            "the file is UTF-16, which PowerShell writes with \">\"; save it as UTF-8, in PowerShell with: \
             (Get-Content FILE) | Set-Content -Encoding utf8 FILE",
        ));
    }

    String::from_utf8(bytes).map_err(|error| {
        let at = error.utf8_error().valid_up_to();
        let bytes = error.as_bytes();
        let line = 1 + bytes[..at].iter().filter(|b| **b == b'\n').count();
        ConfigError::one(
            &Location::line(name, line),
            format!(
                "the byte 0x{:02X} is not valid UTF-8: the file was probably saved as Windows-1252 or \
                 Latin-1; save it as UTF-8, or convert it with: iconv -f WINDOWS-1252 -t UTF-8",
                bytes[at]
            ),
        )
    })
}

/// Removes a leading byte order mark.
pub(super) fn without_bom(text: &str) -> &str {
    text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text)
}

/// The characters that look like quotes or spaces but are not in TOML, each with a description and its
/// replacement.
const LOOKALIKES: [(&str, &str, &str); 3] = [
    ("\u{201c}\u{201d}\u{201e}\u{201f}\u{ab}\u{bb}\u{2033}", "a curly quote", "\""),
    ("\u{2018}\u{2019}\u{201a}\u{201b}\u{2032}\u{b4}", "a curly quote", "'"),
    (
        "\u{a0}\u{202f}\u{2007}\u{2002}\u{2003}\u{2009}\u{200b}\u{feff}",
        "a no-break space or a similar character",
        " ",
    ),
];

/// Explains a TOML syntax error by the first lookalike character in its line, and gives its column.
pub(super) fn explain_lookalike(text: &str, offset: usize) -> Option<String> {
    let begin = text.get(..offset)?.rfind('\n').map_or(0, |at| at + 1);
    let line = text[begin..].lines().next()?;
    if line.trim_start().starts_with("```") {
        return Some("``` is Markdown that was copied with the example; delete the line".to_owned());
    }
    let (column, character, (_, what, right)) =
        line.chars().enumerate().find_map(|(column, character)| {
            let found = LOOKALIKES.into_iter().find(|(alike, ..)| alike.contains(character))?;
            Some((column + 1, character, found))
        })?;
    let shown = if right == " " { String::new() } else { format!(" {character}") };
    Some(format!(
        "{what}{shown} at column {column} probably comes from a word processor or a web page; write \
         {right:?}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(bytes: &[u8]) -> String {
        decoded(bytes.to_vec(), "oncesink.toml").unwrap_err().to_string()
    }

    #[test]
    fn file_that_is_not_utf8_is_reported_with_a_fix() {
        let wide = |text: &str, swap: bool| -> Vec<u8> {
            text.encode_utf16()
                .flat_map(|unit| if swap { unit.to_be_bytes() } else { unit.to_le_bytes() })
                .collect()
        };
        for bytes in [
            wide("\u{feff}[kafka]", false),
            wide("\u{feff}[kafka]", true),
            wide("[kafka]", false),
            wide("[kafka]", true),
        ] {
            let message = refused(&bytes);
            assert!(
                message.starts_with("oncesink.toml: the file is UTF-16, which PowerShell writes"),
                "{message}"
            );
        }
        let message = refused(b"[kafka]\nbrokers = \"caf\xe9:9092\"\n");
        assert!(
            message.starts_with(
                "oncesink.toml:2: the byte 0xE9 is not valid UTF-8: the file was probably saved as Windows-1252"
            ),
            "{message}"
        );
        assert_eq!(without_bom(&decoded(b"\xef\xbb\xbfa = 1".to_vec(), "f").unwrap()), "a = 1");
    }

    #[test]
    fn lookalike_characters_are_reported_with_their_column() {
        for (text, offset, message) in [
            ("a = 1\nb = \u{201c}x\u{201d}\n", 10, Some("a curly quote \u{201c} at column 5")),
            ("b\u{a0}= 1", 1, Some("a no-break space or a similar character at column 2")),
            ("\u{201c}a\u{201d} = 1\nb = x", 16, None),
            ("b = x", 4, None),
            ("```toml\nb = 1", 0, Some("``` is Markdown")),
        ] {
            let found = explain_lookalike(text, offset);
            assert_eq!(found.is_some(), message.is_some(), "{text}: {found:?}");
            assert!(found.unwrap_or_default().starts_with(message.unwrap_or_default()), "{text}");
        }
    }
}
