//! A Kafka record as a sink sees it, with its topic, partition and offset.
//!
//! This module must not copy payloads or let a record's content reach a log line.

use std::fmt;
use std::sync::Arc;

use serde::Deserialize;

use crate::model::batch::Slice;
use crate::model::custom_sink;
use crate::model::error::{BadRecord, Reason, SinkError};
use crate::model::schemas::SchemaLookups;

/// The maximum length, in bytes, of a field name that an error message may quote.
const FIELD_MAX: usize = 64;

/// A partition of a topic. Partitions sort by topic and then by number, and offset rows are always locked in
/// that order.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct TopicPartition {
    /// Topic name.
    pub topic: Arc<str>,
    /// Partition number.
    pub partition: i32,
}

impl TopicPartition {
    /// Creates a value from a topic name and a partition number.
    pub fn new(topic: impl Into<Arc<str>>, partition: i32) -> Self {
        Self { topic: topic.into(), partition }
    }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.topic, self.partition)
    }
}

/// A Kafka record, borrowed from the [`Slice`] that holds it.
#[derive(Clone, Copy)]
pub struct Record<'a> {
    pub(crate) place: &'a TopicPartition,
    pub(crate) offset: i64,
    pub(crate) timestamp: Option<i64>,
    pub(crate) key: Option<&'a [u8]>,
    pub(crate) value: Option<&'a [u8]>,
    pub(crate) headers: Headers<'a>,
    pub(crate) lookups: &'a SchemaLookups,
    pub(crate) slice: &'a Slice,
}

impl<'a> Record<'a> {
    /// Returns the topic name.
    pub fn topic(&self) -> &'a str {
        &self.place.topic
    }

    /// Returns the topic and partition.
    pub fn topic_partition(&self) -> &'a TopicPartition {
        self.place
    }

    /// Returns the partition number.
    pub fn partition(&self) -> i32 {
        self.place.partition
    }

    /// Returns the record's offset in its partition.
    pub fn offset(&self) -> i64 {
        self.offset
    }

    /// Returns the timestamp that the broker or producer set, in milliseconds since the Unix epoch. Records
    /// written before Kafka 0.10 have none.
    pub fn timestamp(&self) -> Option<i64> {
        self.timestamp
    }

    /// Returns the bytes of the key.
    pub fn key(&self) -> Option<&'a [u8]> {
        self.key
    }

    /// Returns the bytes of the value, or `None` for a tombstone.
    pub fn value(&self) -> Option<&'a [u8]> {
        self.value
    }

    /// Returns the headers, in the order in which the producer wrote them.
    ///
    /// More than 100,000 headers cannot be read. The result is then empty, but the transaction is rolled back
    /// and the partition stops at this record. Work that runs after the commit lacks this protection.
    #[inline]
    pub fn headers(&self) -> Headers<'a> {
        self.note_header_request();
        self.headers
    }

    /// Deserializes the value as JSON, borrowing from the record.
    ///
    /// # Errors
    ///
    /// Returns a bad record with the reason `tombstone` if there is no value, or `invalid_json` if the value
    /// does not deserialize into `T`. The message gives the line and column, and names a missing, duplicate
    /// or unknown field. It never quotes a value.
    pub fn json<T: Deserialize<'a>>(&self) -> Result<T, SinkError> {
        let Some(value) = self.value else {
            return Err(self.bad(Reason::Tombstone, "a record without a value"));
        };
        serde_json::from_slice(value).map_err(|error| {
            let what = field(&error).unwrap_or_else(|| format!("{} error", category(&error)));
            let (line, column) = (error.line(), error.column());
            let message = format!("invalid or unexpected JSON ({what} at line {line} column {column})");
            self.bad(Reason::InvalidJson, message)
        })
    }

    /// Returns an error that marks this record as bad, as in `return Err(record.reject("why"))`. The option
    /// `on_bad_record` decides what happens to the record.
    pub fn reject(&self, reason: impl Into<String>) -> SinkError {
        self.bad(Reason::Rejected, reason)
    }

    /// Returns an error that has this record tried again after a back-off, without a limit. The earlier
    /// records of its partition are committed, the later ones wait, and other partitions continue. The reason
    /// is logged, so it must not quote the record.
    pub fn retry(&self, reason: impl std::fmt::Display) -> SinkError {
        let failure = custom_sink::not_ready(format!("the connector asks for a retry: {reason}"));
        custom_sink::at_record(failure, self).into()
    }

    /// Returns an error that marks this record as bad for a specific reason, as in `return
    /// Err(record.bad(Reason::TooLong, "why"))`. `message` must not quote the value.
    pub fn bad(&self, reason: Reason, message: impl Into<String>) -> SinkError {
        self.bad_record(reason, message).into()
    }

    /// Describes this record as bad. Use this to collect all bad records of a batch and return them together
    /// as [`SinkError::Bad`].
    pub fn bad_record(&self, reason: Reason, message: impl Into<String>) -> BadRecord {
        BadRecord::new(self.place.clone(), self.offset, reason, reason.introduce(message.into()))
    }
}

/// Extracts the problem and the field name from a serde error. Only messages that begin with a field name are
/// used, because the others quote values ("invalid type", "unknown variant") and a custom message may contain
/// anything. A name that is long or has unusual characters is left out too.
fn field(error: &serde_json::Error) -> Option<String> {
    let words = error.to_string();
    ["missing field", "duplicate field", "unknown field"].into_iter().find_map(|what| {
        let (name, _) = words.strip_prefix(what)?.strip_prefix(" `")?.split_once('`')?;
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
        (!name.is_empty() && name.len() <= FIELD_MAX && name.chars().all(is_plain))
            .then(|| format!("{what} {name:?}"))
    })
}

fn category(error: &serde_json::Error) -> &'static str {
    match error.classify() {
        serde_json::error::Category::Io => "read",
        serde_json::error::Category::Syntax => "syntax",
        serde_json::error::Category::Data => "data",
        serde_json::error::Category::Eof => "unexpected end",
    }
}

impl fmt::Debug for Record<'_> {
    /// Prints only the partition and offset, because a record's content must never reach a log.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Record({}@{})", self.place, self.offset)
    }
}

/// The headers of a record, as ordered pairs of name and value. A name may occur more than once.
#[derive(Clone, Copy)]
pub struct Headers<'a> {
    pub(crate) arena: &'a [u8],
    pub(crate) spans: &'a [crate::model::batch::HeaderSpan],
}

impl<'a> Headers<'a> {
    /// Iterates over the headers in order. Invalid UTF-8 in a name is replaced with U+FFFD.
    pub fn iter(&self) -> impl Iterator<Item = (std::borrow::Cow<'a, str>, Option<&'a [u8]>)> + 'a {
        let Self { arena, spans } = *self;
        spans.iter().map(move |span| {
            (String::from_utf8_lossy(span.name.of(arena)), span.value.map(|value| value.of(arena)))
        })
    }

    /// Serializes the headers as in Kafka's record format 2, or returns `None` if there are none. The output
    /// begins with the number of headers. Each header then has the length of its name, the name, the length
    /// of its value (-1 for null) and the value. All numbers are zigzag varints.
    pub fn to_wire(&self) -> Option<Vec<u8>> {
        if self.spans.is_empty() {
            return None;
        }
        let mut wire = Vec::new();
        varint(&mut wire, self.spans.len() as i64);
        for span in self.spans {
            let name = span.name.of(self.arena);
            varint(&mut wire, name.len() as i64);
            wire.extend_from_slice(name);
            match span.value.map(|value| value.of(self.arena)) {
                Some(value) => {
                    varint(&mut wire, value.len() as i64);
                    wire.extend_from_slice(value);
                }
                None => varint(&mut wire, -1),
            }
        }
        Some(wire)
    }

    /// Iterates over the headers in order, with each name as raw bytes.
    pub fn bytes(&self) -> impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)> + use<'a> {
        let Self { arena, spans } = *self;
        spans.iter().map(move |span| (span.name.of(arena), span.value.map(|value| value.of(arena))))
    }

    /// Returns the value of the last header with this name, or `None` if it is absent or null.
    #[inline]
    pub fn last(&self, name: &str) -> Option<&'a [u8]> {
        self.find(name).flatten()
    }

    /// Returns the value of the last header with this name. `Some(None)` means that the value is null.
    #[inline]
    pub fn find(&self, name: &str) -> Option<Option<&'a [u8]>> {
        let Self { arena, spans } = *self;
        let found = spans.iter().rev().find(|span| span.name.of(arena) == name.as_bytes());
        found.map(|span| span.value.map(|value| value.of(arena)))
    }
}

/// Appends a zigzag varint: seven bits per byte, least significant first, with the sign in the lowest bit.
fn varint(wire: &mut Vec<u8>, number: i64) {
    let mut rest = (number << 1 ^ number >> 63) as u64;
    while rest >= 0x80 {
        wire.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    wire.push(rest as u8);
}

/// A header's name and value.
pub type Header<'r> = (&'r [u8], Option<&'r [u8]>);

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde::Deserialize;

    use crate::model::batch::{Part, SliceBuilder};
    use crate::model::record::TopicPartition;

    fn wire(headers: &[(&[u8], Option<&[u8]>)]) -> Option<Vec<u8>> {
        let mut builder = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        builder.push(0, None, None, None, None, headers.iter().copied());
        let part = Part::whole(Arc::new(builder.build()));
        let record = part.records().next()?;
        record.headers().to_wire()
    }

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    #[allow(dead_code, reason = "only read")]
    struct Movement {
        cents: u8,
        kind: Option<Kind>,
    }

    #[derive(Debug, Deserialize)]
    enum Kind {
        Plain,
    }

    fn refusal(value: &str) -> String {
        let mut builder = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        builder.push(0, None, None, None, Some(value.as_bytes()), []);
        let part = Part::whole(Arc::new(builder.build()));
        let record = part.records().next().unwrap();
        record.json::<Movement>().unwrap_err().to_string()
    }

    #[test]
    fn json_that_does_not_fit_names_the_field_and_never_a_value() {
        let long = format!(r#"{{"{}":1}}"#, "x".repeat(65));
        for (value, expected) in [
            ("{}", r#"(missing field "cents" at line 1 column 2)"#),
            (r#"{"cents":1,"cents":2}"#, r#"(duplicate field "cents" at line 1 column 18)"#),
            (r#"{"cent":1}"#, r#"(unknown field "cent" at line 1 column 7)"#),
            (r#"{"secret secret":1}"#, "(data error at line 1 column 16)"),
            (&long, "(data error at line 1 column 68)"),
            (r#"{"cents":"secret"}"#, "(data error at line 1 column 17)"),
            (r#"{"cents":"missing field `secret`"}"#, "(data error at line 1 column 33)"),
            (r#"{"cents":777}"#, "(data error at line 1 column 12)"),
            (r#"{"cents":1,"kind":"secret"}"#, "(data error at line 1 column 26)"),
            ("secret", "(syntax error at line 1 column 1)"),
        ] {
            let message = refusal(value);
            assert!(message.ends_with(expected), "{value}: {message}");
            assert!(!message.contains("secret") && !message.contains("777"), "{message}");
        }
    }

    #[test]
    fn headers_are_kept_as_kafka_sends_them() {
        assert_eq!(wire(&[]), None);
        let expected = [&[4, 2][..], b"a", &[4], b"xy", &[2, 0xFF, 1]].concat();
        assert_eq!(wire(&[(b"a", Some(b"xy")), (b"\xFF", None)]), Some(expected));
        let long = [b'v'; 300];
        let expected = [&[2, 0, 0xD8, 4][..], &long].concat();
        assert_eq!(wire(&[(b"", Some(&long))]), Some(expected));
        assert_eq!(wire(&[(b"n", Some(b""))]), Some(vec![2, 2, b'n', 0]));
    }
}
