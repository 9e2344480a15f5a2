//! A bad record as the dead-letter table stores it, with its position, its bytes and its error.
//!
//! A dead letter holds the record's content, so it must never be logged. Log its [`BadRecord`] instead.

use crate::model::error::{BadRecord, Reason};
use crate::model::record::{Record, TopicPartition};
use crate::model::store::DeadLetterLimit;

/// A bad record with its bytes, borrowed from its batch.
#[derive(Clone, Copy)]
pub struct DeadLetter<'r> {
    record: Record<'r>,
    bad: &'r BadRecord,
}

impl<'r> DeadLetter<'r> {
    pub(crate) fn new(record: Record<'r>, bad: &'r BadRecord) -> Self {
        Self { record, bad }
    }

    pub(crate) fn record(&self) -> Record<'r> {
        self.record
    }

    /// Returns the topic and partition.
    pub fn topic_partition(&self) -> &'r TopicPartition {
        self.record.topic_partition()
    }

    /// Returns the record's offset in its partition.
    pub fn offset(&self) -> i64 {
        self.record.offset()
    }

    /// Returns the record's timestamp in milliseconds since the Unix epoch. Producers choose it, so it can be
    /// any number.
    pub fn timestamp(&self) -> Option<i64> {
        self.record.timestamp()
    }

    /// Returns the bytes of the key.
    pub fn key(&self) -> Option<&'r [u8]> {
        self.record.key()
    }

    /// Returns the bytes of the value, or `None` for a tombstone.
    pub fn value(&self) -> Option<&'r [u8]> {
        self.record.value()
    }

    /// Returns the headers in Kafka's record format 2, or `None` if there are none. See
    /// [`Headers::to_wire`](crate::Headers::to_wire) for the layout.
    pub fn headers(&self) -> Option<Vec<u8>> {
        self.record.headers().to_wire()
    }

    /// Returns why the record is bad. [`Reason::class`] gives the category of the reason.
    pub fn reason(&self) -> Reason {
        self.bad.reason
    }

    /// Returns the reason code that is stored. See [`BadRecord::code`].
    pub fn code(&self) -> &'static str {
        self.bad.code()
    }

    /// Returns the SQLSTATE, if the server rejected the record.
    pub fn sql_state(&self) -> Option<&'r str> {
        self.bad.sql_state.as_deref()
    }

    /// Returns the affected table, if known.
    pub fn table(&self) -> Option<&'r str> {
        self.bad.table.as_deref()
    }

    /// Returns the affected column, if known.
    pub fn column(&self) -> Option<&'r str> {
        self.bad.column.as_deref()
    }

    /// Returns an error for this record if it is too large for the database to store as a dead letter.
    pub(crate) fn error_if_exceeds(&self, room: &DeadLetterLimit) -> Option<BadRecord> {
        let bytes = self.bytes() + self.headers().map_or(0, |headers| headers.len());
        let DeadLetterLimit { bytes: most, limit } = room;
        (bytes > *most).then(|| BadRecord {
            message: format!(
                "{}. It cannot be kept as a dead letter either: it has {bytes} bytes, but at most {most} \
                 are allowed by {limit}",
                self.bad.message
            ),
            ..self.bad.clone()
        })
    }

    /// Returns the size of the key and value, which is roughly what is sent to the database.
    pub fn bytes(&self) -> usize {
        self.key().map_or(0, <[u8]>::len) + self.value().map_or(0, <[u8]>::len)
    }
}
