//! Reads a configuration file, and explains how to fix one with typographic quotes and spaces.
//!
//! This module must not substitute characters, because a wrong one could end up in a password.

use std::io::ErrorKind;
use std::path::Path;

use super::error::{ConfigError, Location};
use crate::util::text_file::read_text;

/// Reads the text of a file.
pub(super) fn read(path: &Path) -> Result<String, ConfigError> {
    read_text(path).map_err(|error| {
        let remedy = match error.kind() {
            ErrorKind::InvalidData => "",
            _ => "; specify another file with --config, or create one with \"oncesink init\"",
        };
        ConfigError::one(
            &Location::file(&path.display().to_string()),
            format!("cannot be read: {error}{remedy}"),
        )
    })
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
