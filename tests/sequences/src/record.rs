//! The records of a sequence. Each has a unique number, from which its effect on any table can be recognized.

use crate::world::Cluster;

/// A total is the sum of this many records, each of which adds 1 to another digit.
pub(crate) const DIGITS: usize = 9;
/// The number of bits in each digit of a total.
pub(crate) const DIGIT_BITS: usize = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Content {
    Good,
    Tombstone,
    /// The record has the field `extra_N`, and is bad until the tables have that column.
    NewField(usize),
    /// Neither the key nor the value is valid, so the record can never be written.
    Stray,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Record {
    /// The index in the list of all records. A newer record has a higher number.
    pub(crate) number: usize,
    /// Identifies the topic that the record was produced to. See [`LogId`](crate::world::LogId).
    pub(crate) origin: Cluster,
    pub(crate) partition: usize,
    /// A stray record has no valid key.
    pub(crate) key: Option<usize>,
    pub(crate) content: Content,
    /// The number of spaces after the value.
    pub(crate) padding: usize,
}

impl Record {
    pub(crate) fn key_text(&self) -> String {
        self.key.map_or_else(|| "test".to_owned(), |key| key.to_string())
    }

    pub(crate) fn value_text(&self) -> Option<String> {
        let number = self.number;
        let extra = match self.content {
            Content::Tombstone => return None,
            Content::Stray => return Some(format!("test {number}")),
            Content::NewField(field) => format!(r#","extra_{field}":1"#),
            Content::Good => String::new(),
        };

        let bucket = number / DIGITS;
        let amount = 1_u64 << (number % DIGITS * DIGIT_BITS);
        let padding = " ".repeat(self.padding);
        Some(format!(r#"{{"n":{number},"bucket":{bucket},"amount":{amount}{extra}}}{padding}"#))
    }
}

/// Returns the number of the record that has this value.
pub(crate) fn number_in(value: &str) -> usize {
    let digits = value.split(|character: char| !character.is_ascii_digit()).find(|digits| !digits.is_empty());
    digits.and_then(|digits| digits.parse().ok()).expect("a value with a number")
}
