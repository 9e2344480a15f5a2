//! A bad record as it is kept beside the rows: coordinates, bytes, and what is wrong with it.
//!
//! Must not: reach a log. It bears the record's content; whoever needs a line for people takes the [`BadRecord`], which bears none.

use crate::error::{BadRecord, Reason};
use crate::record::{Record, TopicPartition};
use crate::store::LetterRoom;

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

    /// The partition.
    pub fn topic_partition(&self) -> &'r TopicPartition {
        self.record.topic_partition()
    }

    /// Offset in the partition.
    pub fn offset(&self) -> i64 {
        self.record.offset()
    }

    /// Timestamp of the record in milliseconds since the epoch; any number, since producers may write any.
    pub fn timestamp(&self) -> Option<i64> {
        self.record.timestamp()
    }

    /// Key bytes.
    pub fn key(&self) -> Option<&'r [u8]> {
        self.record.key()
    }

    /// Value bytes; none for a tombstone.
    pub fn value(&self) -> Option<&'r [u8]> {
        self.record.value()
    }

    /// Headers as the records of Kafka's format 2 have them: a zigzag varint for their number, then for each the length of its name, the name, the length of
    /// its value or -1 for none, the value. None without headers.
    pub fn headers(&self) -> Option<Vec<u8>> {
        self.record.headers().to_wire()
    }

    /// Stable code of what is wrong; its kind is [`Reason::class`].
    pub fn reason(&self) -> Reason {
        self.bad.reason
    }

    /// The code that is stored: see [`BadRecord::code`].
    pub fn code(&self) -> &'static str {
        self.bad.code()
    }

    /// SQLSTATE when the server refused it.
    pub fn sql_state(&self) -> Option<&'r str> {
        self.bad.sql_state.as_deref()
    }

    /// Table concerned.
    pub fn table(&self) -> Option<&'r str> {
        self.bad.table.as_deref()
    }

    /// Column concerned.
    pub fn column(&self) -> Option<&'r str> {
        self.bad.column.as_deref()
    }

    /// The same record, where it is larger than a database takes: bad, and not to be kept either.
    pub(crate) fn beyond(&self, room: &LetterRoom) -> Option<BadRecord> {
        let bytes = self.bytes() + self.headers().map_or(0, |headers| headers.len());
        let LetterRoom { bytes: most, limit } = room;
        (bytes > *most).then(|| BadRecord {
            message: format!(
                "{}. It cannot be kept as a dead letter either: it has {bytes} bytes, but at most {most} \
                 are allowed by {limit}",
                self.bad.message
            ),
            ..self.bad.clone()
        })
    }

    /// Bytes of key and value: about what it takes on its way to the database.
    pub fn bytes(&self) -> usize {
        self.key().map_or(0, <[u8]>::len) + self.value().map_or(0, <[u8]>::len)
    }
}
