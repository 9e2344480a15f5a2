//! Character sets and collations, as far as a value has to be looked at before it is sent.
//!
//! Invariant: a text that passes [`Charset::check`] is stored as it is. Where we do not know a character set, the server refuses what is not in it (1366, an error in strict
//! mode). Equality is only claimed where it is certain: what is not certain is asked.

use oncesink_engine::Reason;
use oncesink_sql::value::{Fault, characters};

/// A character set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Charset {
    /// Every character, one to four bytes.
    Utf8mb4,
    /// The characters of up to three bytes: those below U+10000.
    Utf8mb3,
    /// Those below U+0080, one byte each.
    Ascii,
    /// cp1252 with the holes filled, one byte each.
    Latin1,
    /// One that the server judges by itself.
    Other,
}

/// What MySQL's latin1 has between 0x80 and 0x9f where cp1252 has something; the other five are U+0081 and its like themselves.
const LATIN1_HIGH: [u32; 27] = [
    0x20ac, 0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160, 0x2039, 0x0152, 0x017d,
    0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0x017e,
    0x0178,
];
const LATIN1_HOLES: [u32; 5] = [0x81, 0x8d, 0x8f, 0x90, 0x9d];

impl Charset {
    /// By the catalog's name.
    pub(crate) fn of(name: &str) -> Self {
        match name {
            "utf8mb4" => Self::Utf8mb4,
            "utf8mb3" | "utf8" => Self::Utf8mb3,
            "ascii" => Self::Ascii,
            "latin1" => Self::Latin1,
            _ => Self::Other,
        }
    }

    /// Whether the column can hold every character of a text in UTF-8.
    pub(crate) fn check(self, text: &[u8]) -> Result<(), Fault> {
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
        Err(Fault::new(
            Reason::WrongType,
            format!("a text with a character outside the character set {name}"),
        ))
    }

    /// Bytes that a text takes in the column; none where that is the server's to say.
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

/// How texts of a column are compared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Collation {
    /// The catalog's name.
    pub(crate) name: String,
    /// The character set's.
    pub(crate) charset: String,
    /// Blanks at the end mean nothing.
    pub(crate) pads: bool,
    pub(crate) equality: Equality,
}

/// Which texts are equal, blanks at the end aside.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Equality {
    /// The same bytes.
    Bytes,
    /// Of texts made of plain characters: the same but for case. Of others, the server knows.
    Folded,
    /// The server knows.
    Asked,
}

/// Collations in which plain characters differ from each other by case only; without a language, which may have its own mind about v and w.
pub(super) const FOLDED: [&str; 13] = [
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
    /// By the catalog's names; none for names that we would not put into a statement.
    pub(crate) fn of(charset: &str, name: &str) -> Option<Self> {
        let plain = |name: &str| {
            !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
        };
        if !plain(charset) || !plain(name) {
            return None;
        }
        let equality = match name {
            _ if name == "binary" || name.ends_with("_bin") => Equality::Bytes,
            _ if FOLDED.contains(&name.replace("utf8_", "utf8mb3_").as_str()) => Equality::Folded,
            _ => Equality::Asked,
        };
        // MySQL 8: all of UCA 9.0.0 and none of the older ones; MariaDB says it in the name.
        let pads = !(name == "binary" || name.contains("_0900_") || name.contains("nopad"));
        Some(Self { name: name.to_owned(), charset: charset.to_owned(), pads, equality })
    }

    /// Appends a form in which texts are the same bytes only if the server takes them for equal.
    pub(crate) fn form(&self, fixed: bool, text: &[u8], out: &mut Vec<u8>) {
        let start = out.len();
        out.extend_from_slice(if self.pads || fixed { trimmed(text) } else { text });
        if self.equality == Equality::Folded
            && self.is_certain(text)
            && let Some(text) = out.get_mut(start..)
        {
            text.make_ascii_lowercase();
        }
    }

    /// Whether it holds the other way round, too: that a text of another form, of which this is certain as well, is another text.
    pub(crate) fn is_certain(&self, text: &[u8]) -> bool {
        match self.equality {
            Equality::Bytes => true,
            Equality::Folded => trimmed(text).iter().all(|byte| is_plain(*byte)),
            Equality::Asked => false,
        }
    }
}

/// Without the blanks at its end.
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
            let charset = Charset::of(charset);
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
            let collation = Collation::of("utf8mb4", collation).unwrap();
            let (mut first, mut second) = (Vec::new(), Vec::new());
            collation.form(false, one.as_bytes(), &mut first);
            collation.form(false, other.as_bytes(), &mut second);
            let sure = collation.is_certain(one.as_bytes()) && collation.is_certain(other.as_bytes());
            assert_eq!((first == second, sure), (same, certain), "{collation:?} {one:?} {other:?}");
        }
        assert!(Collation::of("utf8mb4", "x; DROP TABLE t").is_none());
    }
}
