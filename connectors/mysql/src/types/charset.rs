//! The rules of character sets and collations that are needed to check a value before it is sent.
//!
//! Invariants: text that passes [`Charset::check`] is stored unchanged. For a character set that we do not
//! know, the server rejects invalid characters with error 1366 in strict mode. Two texts are treated as equal
//! only if that is certain, and otherwise the server is asked.

use oncesink_engine::Reason;
use oncesink_sql::value::{ConversionError, characters};
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::canonical_combining_class;

/// The character set of a text column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Charset {
    /// All Unicode characters, in one to four bytes each.
    Utf8mb4,
    /// The characters below U+10000, in up to three bytes each.
    Utf8mb3,
    /// The characters below U+0080, in one byte each.
    Ascii,
    /// Windows-1252 with its five unassigned codes filled in, in one byte each.
    Latin1,
    /// Any other character set, which only the server checks.
    Other,
}

/// The characters that MySQL's latin1 takes from Windows-1252 for the bytes 0x80 to 0x9f. The five remaining
/// bytes, such as 0x81, map to the code points with the same numbers.
const LATIN1_HIGH: [u32; 27] = [
    0x20ac, 0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160, 0x2039, 0x0152, 0x017d,
    0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0x017e,
    0x0178,
];
const LATIN1_HOLES: [u32; 5] = [0x81, 0x8d, 0x8f, 0x90, 0x9d];

impl Charset {
    /// Returns the character set with this name in the catalog.
    pub(crate) fn from_name(name: &str) -> Self {
        match name {
            "utf8mb4" => Self::Utf8mb4,
            "utf8mb3" | "utf8" => Self::Utf8mb3,
            "ascii" => Self::Ascii,
            "latin1" => Self::Latin1,
            _ => Self::Other,
        }
    }

    /// Checks that the character set contains every character of a UTF-8 text.
    pub(crate) fn check(self, text: &[u8]) -> Result<(), ConversionError> {
        const TWO_BYTES: u8 = 0x80;
        const FOUR_BYTES: u8 = 0xf0;
        let (holds, name) = match self {
            Self::Utf8mb4 | Self::Other => return Ok(()),
            Self::Utf8mb3 => (text.iter().all(|byte| *byte < FOUR_BYTES), "utf8mb3"),
            Self::Ascii => (text.iter().all(|byte| *byte < TWO_BYTES), "ascii"),
            Self::Latin1 => (text.is_ascii() || std::str::from_utf8(text).is_ok_and(latin1), "latin1"),
        };
        if holds {
            return Ok(());
        }
        Err(ConversionError::new(
            Reason::WrongType,
            format!("a text with a character outside the character set {name}"),
        ))
    }

    /// Returns the length of a text in bytes in this character set, or `None` if only the server knows it.
    pub(crate) fn bytes(self, text: &[u8]) -> Option<usize> {
        match self {
            Self::Utf8mb4 | Self::Utf8mb3 => Some(text.len()),
            Self::Ascii | Self::Latin1 => Some(characters(text)),
            Self::Other => None,
        }
    }
}

fn latin1(text: &str) -> bool {
    text.chars().all(|character| match u32::from(character) {
        0x00..=0x7f | 0xa0..=0xff => true,
        code => LATIN1_HIGH.contains(&code) || LATIN1_HOLES.contains(&code),
    })
}

/// The rules by which the server compares the values of a text column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Collation {
    /// The name of the collation in the catalog.
    pub(crate) name: String,
    /// The name of its character set.
    pub(crate) charset: String,
    /// Whether trailing spaces are ignored in comparisons (PAD SPACE).
    pub(crate) pads: bool,
    pub(crate) equality: CollationEquality,
}

/// What we know about which texts a collation considers equal, apart from trailing spaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CollationEquality {
    /// Texts are equal only if their bytes are.
    Bytes,
    /// Texts of simple ASCII characters are equal if they differ only in case. For other texts, the server
    /// must be asked.
    CaseInsensitive,
    /// The server must always be asked.
    Unknown,
}

/// The collations in which simple ASCII characters are equal only if they differ just in case.
/// Language-specific ones are left out, because they may treat letters such as v and w as equal.
pub(crate) const CASE_INSENSITIVE: [&str; 13] = [
    "utf8mb4_general_ci",
    "utf8mb4_general_nopad_ci",
    "utf8mb4_unicode_ci",
    "utf8mb4_unicode_nopad_ci",
    "utf8mb4_unicode_520_ci",
    "utf8mb4_unicode_520_nopad_ci",
    "utf8mb4_0900_ai_ci",
    "utf8mb4_uca1400_ai_ci",
    "utf8mb4_uca1400_nopad_ai_ci",
    "utf8mb3_general_ci",
    "utf8mb3_unicode_ci",
    "latin1_swedish_ci",
    "latin1_swedish_nopad_ci",
];

impl Collation {
    /// Builds a collation from its names in the catalog. Returns `None` if a name is not safe to put into a
    /// statement.
    pub(crate) fn from_names(charset: &str, name: &str) -> Option<Self> {
        let plain = |name: &str| {
            !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
        };
        if !plain(charset) || !plain(name) {
            return None;
        }
        let equality = match name {
            _ if name == "binary" || name.ends_with("_bin") => CollationEquality::Bytes,
            _ if CASE_INSENSITIVE.contains(&name.replace("utf8_", "utf8mb3_").as_str()) => {
                CollationEquality::CaseInsensitive
            }
            _ => CollationEquality::Unknown,
        };
        // In MySQL 8, exactly the UCA 9.0.0 collations are NO PAD. MariaDB says so in the name.
        let pads = !(name == "binary" || name.contains("_0900_") || name.contains("nopad"));
        Some(Self { name: name.to_owned(), charset: charset.to_owned(), pads, equality })
    }

    /// Appends a normalized form of a text. Two texts have the same form only if the server considers them
    /// equal.
    pub(crate) fn form(&self, fixed: bool, text: &[u8], out: &mut Vec<u8>) {
        let start = out.len();
        out.extend_from_slice(if self.pads || fixed { trimmed(text) } else { text });
        if self.equality == CollationEquality::CaseInsensitive
            && self.is_certain(text)
            && let Some(text) = out.get_mut(start..)
        {
            text.make_ascii_lowercase();
        }
    }

    /// Appends a form of a text without the differences that such a collation usually ignores. Unlike
    /// [`Collation::form`], it can be the same for texts that the server distinguishes.
    pub(crate) fn loose_form(&self, fixed: bool, text: &[u8], out: &mut Vec<u8>) {
        if !self.name.ends_with("_ci") {
            return self.form(fixed, text, out);
        }

        let ignores_accents = !self.name.ends_with("_as_ci");
        let mut loose = String::new();
        for character in String::from_utf8_lossy(text).nfkd().flat_map(char::to_lowercase) {
            match character {
                '\0'..='\x08'
                | '\x0e'..='\x1f'
                | '\x7f'
                | '\u{ad}'
                | '\u{200b}'..='\u{200f}'
                | '\u{feff}' => {}
                'ς' => loose.push('σ'),
                _ if !ignores_accents => loose.push(character),
                _ if canonical_combining_class(character) != 0 => {}
                'ß' => loose.push_str(if self.name.contains("_general_") { "s" } else { "ss" }),
                'æ' => loose.push_str("ae"),
                'œ' => loose.push_str("oe"),
                'đ' | 'ð' => loose.push('d'),
                'ħ' => loose.push('h'),
                'ı' => loose.push('i'),
                'ł' => loose.push('l'),
                'ø' => loose.push('o'),
                // Katakana equals hiragana.
                'ァ'..='ヶ' => loose.extend(char::from_u32(u32::from(character) - 0x60)),
                _ => loose.push(character),
            }
        }
        self.form(fixed, loose.as_bytes(), out);
    }

    /// Returns whether the normalized form of this text is conclusive. Two such texts with different forms
    /// are also different for the server.
    pub(crate) fn is_certain(&self, text: &[u8]) -> bool {
        match self.equality {
            CollationEquality::Bytes => true,
            CollationEquality::CaseInsensitive => trimmed(text).iter().all(|byte| is_plain(*byte)),
            CollationEquality::Unknown => false,
        }
    }
}

/// Removes trailing spaces.
pub(crate) fn trimmed(text: &[u8]) -> &[u8] {
    let end = text.iter().rposition(|byte| *byte != b' ').map_or(0, |last| last + 1);
    text.get(..end).unwrap_or_default()
}

fn is_plain(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.' | b':' | b'/')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn characters_outside_of_a_set_are_found() {
        for (charset, fits, does_not) in [
            ("utf8mb3", "aé\u{ffff}سلام", "😀"),
            ("utf8", "€", "a\u{10000}"),
            ("ascii", "a\u{7f}\0", "é"),
            ("latin1", "aÿ€Ÿ\u{81}\u{a0}", "Ω"),
            ("latin1", "\u{9d}", "\u{80}"),
            ("latin1", "", "😀"),
        ] {
            let charset = Charset::from_name(charset);
            assert_eq!(charset.check(fits.as_bytes()), Ok(()), "{fits:?}");
            assert_eq!(
                charset.check(does_not.as_bytes()).unwrap_err().reason,
                Reason::WrongType,
                "{does_not:?}"
            );
        }
    }

    #[test]
    fn what_is_certain_is_one_form() {
        for (collation, one, other, same, certain) in [
            ("utf8mb4_bin", "a", "a  ", true, true),
            ("utf8mb4_bin", "a", "A", false, true),
            ("utf8mb4_nopad_bin", "a", "a ", false, true),
            ("utf8mb4_0900_bin", "a", "a ", false, true),
            ("utf8mb4_general_ci", "Order-7", "oRDER-7 ", true, true),
            ("utf8mb4_0900_ai_ci", "Order-7", "oRDER-7", true, true),
            ("utf8mb4_0900_ai_ci", "a", "a ", false, true),
            ("utf8mb4_general_ci", "ä", "a", false, false),
            ("utf8mb4_swedish_ci", "v", "w", false, false),
        ] {
            let collation = Collation::from_names("utf8mb4", collation).unwrap();
            let (mut first, mut second) = (Vec::new(), Vec::new());
            collation.form(false, one.as_bytes(), &mut first);
            collation.form(false, other.as_bytes(), &mut second);
            let sure = collation.is_certain(one.as_bytes()) && collation.is_certain(other.as_bytes());
            assert_eq!((first == second, sure), (same, certain), "{collation:?} {one:?} {other:?}");
        }
        assert!(Collation::from_names("utf8mb4", "x; DROP TABLE t").is_none());
    }
}
