//! JSON objects that differ in their values only, as those of one producer do.
//!
//! Invariant: everything between the values is compared with an object that serde_json has read, so that names need not be parsed or looked up.

use std::borrow::Cow;

use super::decoder::Value;
use super::{json, scan};

pub(crate) struct Shape<'b> {
    /// What stands in front of each value: comma, name, colon and blanks.
    labels: Vec<&'b [u8]>,
    end: &'b [u8],
}

impl<'b> Shape<'b> {
    /// That of an object, with its names.
    pub(crate) fn of(text: &'b str) -> Option<(Self, Vec<Cow<'b, str>>)> {
        let mut rest = text.as_bytes();
        let split = |(name, raw): (_, &str)| {
            let (label, value) = rest.split_at(raw.as_ptr().addr() - rest.as_ptr().addr());
            rest = &value[raw.len()..];
            (label, name)
        };
        let (labels, names) = json::members(text).ok()?.into_iter().map(split).unzip();
        Some((Self { labels, end: rest }, names))
    }

    /// Sets the value and the text of each field; none for another shape, and for any doubt.
    pub(crate) fn read(&self, text: &'b str, values: &mut [Value<'b>], texts: &mut [&'b str]) -> Option<()> {
        let (bytes, mut at) = (text.as_bytes(), 0);
        for ((label, value), raw) in self.labels.iter().zip(values).zip(texts) {
            let start = bytes.get(at..)?.starts_with(label).then_some(at + label.len())?;
            at = scan::value(text, start, value)?;
            *raw = text.get(start..at)?;
        }
        (bytes.get(at..)? == self.end).then_some(())
    }
}
