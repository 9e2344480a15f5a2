//! The items in a writer's queue: records, ends of partitions, and errors that stop a partition.
//!
//! Invariant: all data borrows from the event that delivered it. An error exposes its offset only if
//! decompression has failed, because librdkafka reports meaningless offsets after a checksum error.

use std::ffi::{CStr, c_char};
use std::fmt;
use std::marker::PhantomData;
use std::ptr::{self, NonNull};
use std::slice;

use rdkafka::bindings as native;
use rdkafka::types::RDKafkaRespErr;

use crate::clients::kafka::{ErrorCode, decompression};
use crate::model::batch::SliceBuilder;
use crate::model::record::TopicPartition;

/// One item from a writer's queue.
#[derive(Debug)]
pub enum QueueItem<'q> {
    /// A record.
    Record(RawRecord<'q>),
    /// The partition has been read to its current end. Control records and compacted records before the end
    /// use offsets but were not delivered.
    End {
        /// Topic name.
        topic: String,
        /// The partition number.
        partition: i32,
        /// The next offset to read.
        offset: i64,
    },
    /// An error for a partition. No later record of it may be accepted until it is assigned again.
    Broken {
        /// Topic name.
        topic: String,
        /// Partition number.
        partition: i32,
        /// librdkafka's error code.
        code: ErrorCode,
        /// Whether the log was truncated, so that it ends earlier than it did under the same topic id.
        truncated: bool,
        /// The offset up to which a truncated log is unchanged, if its leader can tell.
        intact: Option<i64>,
        /// Whether the offset to read is before the start or after the end of the log. This error may belong
        /// to the previous assignment.
        out_of_range: bool,
        /// The first offset of the batch, if it cannot be decompressed.
        compressed_batch: Option<i64>,
        /// librdkafka's error message.
        reason: String,
    },
    /// An event that the writer can ignore.
    Other,
}

/// An owned librdkafka event, which is destroyed on drop.
pub(super) struct NativeEvent(NonNull<native::rd_kafka_event_t>);

// SAFETY: an event is not bound to a thread, and only one thread uses it at a time.
unsafe impl Send for NativeEvent {}

impl Drop for NativeEvent {
    fn drop(&mut self) {
        // SAFETY: the event is valid, we own it, and it is destroyed once.
        unsafe { native::rd_kafka_event_destroy(self.0.as_ptr()) }
    }
}

impl fmt::Debug for NativeEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("NativeEvent")
    }
}

impl NativeEvent {
    /// Takes ownership of an event that librdkafka returned.
    pub(super) fn adopt(event: *mut native::rd_kafka_event_t) -> Option<Self> {
        NonNull::new(event).map(Self)
    }

    pub(super) fn as_ptr(&self) -> *mut native::rd_kafka_event_t {
        self.0.as_ptr()
    }

    /// Converts the event to an item. Call this only once, because taking the message marks it as delivered.
    pub(super) fn item(&mut self) -> QueueItem<'_> {
        // SAFETY: the event is valid.
        match unsafe { native::rd_kafka_event_type(self.as_ptr()) } {
            native::RD_KAFKA_EVENT_FETCH => self.record(),
            native::RD_KAFKA_EVENT_ERROR => self.error(),
            _ => QueueItem::Other,
        }
    }

    fn record(&mut self) -> QueueItem<'_> {
        // SAFETY: the event is valid and owns the message, so the reference lives as long as the borrow of
        // the event.
        let message = unsafe { native::rd_kafka_event_message_next(self.as_ptr()).as_ref() };
        match message {
            Some(message)
                if message.err == RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR && !message.rkt.is_null() =>
            {
                QueueItem::Record(RawRecord { message })
            }
            _ => self.error(),
        }
    }

    fn error(&mut self) -> QueueItem<'_> {
        // SAFETY: the event is valid. We own the returned copy of the partition, and destroy it once, after
        // copying its name.
        let (topic, partition, offset, code) = unsafe {
            let place = native::rd_kafka_event_topic_partition(self.as_ptr());
            if place.is_null() {
                return QueueItem::Other;
            }
            let found = (text((*place).topic), (*place).partition, (*place).offset, (*place).err);
            native::rd_kafka_topic_partition_destroy(place);
            found
        };

        match ErrorCode::from(code) {
            ErrorCode::NoError => QueueItem::Other,
            ErrorCode::PartitionEOF => QueueItem::End { topic, partition, offset },
            code => {
                // SAFETY: the event is valid, and its message is copied while the event lives.
                let reason = unsafe { text(native::rd_kafka_event_error_string(self.as_ptr())) };
                let reset = code == ErrorCode::AutoOffsetReset;
                let truncated = reset && reason.to_ascii_lowercase().contains("log truncation detected");
                let intact = if truncated { broker_end(&reason) } else { None };
                let out_of_range = reset && !truncated;
                let compressed_batch = decompression::has_failed(code, &reason).then_some(offset);
                QueueItem::Broken {
                    topic,
                    partition,
                    code,
                    truncated,
                    intact,
                    out_of_range,
                    compressed_batch,
                    reason,
                }
            }
        }
    }
}

/// Extracts the offset at which the leader's log diverges from what we read. librdkafka reports it only in
/// the text of the error.
fn broker_end(reason: &str) -> Option<i64> {
    let (_, rest) = reason.split_once("broker end offset is ")?;
    rest.split(' ').next()?.parse().ok().filter(|end| *end >= 0)
}

/// Copies a C string. A null pointer yields an empty string.
///
/// # Safety
///
/// `words` must be null or a valid C string.
pub(super) unsafe fn text(words: *const c_char) -> String {
    if words.is_null() {
        return String::new();
    }
    // SAFETY: not null, and valid by this function's contract.
    unsafe { CStr::from_ptr(words) }.to_string_lossy().into_owned()
}

/// A record in librdkafka's own memory.
#[derive(Clone, Copy)]
pub struct RawRecord<'q> {
    message: &'q native::rd_kafka_message_t,
}

impl fmt::Debug for RawRecord<'_> {
    /// Prints only the partition and offset, because a record's content must never reach a log.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RawRecord({}/{}@{})", self.topic(), self.partition(), self.offset())
    }
}

impl<'q> RawRecord<'q> {
    /// Borrows the record from a message of the safe binding.
    pub(in crate::clients::kafka) fn of(message: &'q rdkafka::message::BorrowedMessage<'_>) -> Self {
        // SAFETY: the binding's message owns a valid native one, without an error, for as long as it lives.
        Self { message: unsafe { &*message.ptr() } }
    }

    /// Returns the topic name.
    pub fn topic(&self) -> &'q str {
        // Kafka allows nothing but ASCII in a name.
        self.topic_name().to_str().unwrap_or_default()
    }

    /// Returns whether the record belongs to this partition.
    pub(crate) fn is_from(&self, place: &TopicPartition) -> bool {
        self.partition() == place.partition && self.topic_name().to_bytes() == place.topic.as_bytes()
    }

    fn topic_name(&self) -> &'q CStr {
        // SAFETY: a delivered message has a topic, which lives as long as the message; its name is a C
        // string.
        unsafe { CStr::from_ptr(native::rd_kafka_topic_name(self.message.rkt)) }
    }

    /// Returns the partition number.
    pub fn partition(&self) -> i32 {
        self.message.partition
    }

    /// Returns the record's offset in its partition.
    pub fn offset(&self) -> i64 {
        self.message.offset
    }

    /// Returns the timestamp in milliseconds since the Unix epoch, if the record has one.
    pub fn timestamp(&self) -> Option<i64> {
        let mut kind = native::rd_kafka_timestamp_type_t::RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
        // SAFETY: the message and the output pointer are valid.
        let time = unsafe { native::rd_kafka_message_timestamp(self.message, &raw mut kind) };
        (time >= 0 && kind != native::rd_kafka_timestamp_type_t::RD_KAFKA_TIMESTAMP_NOT_AVAILABLE)
            .then_some(time)
    }

    /// Returns the leader epoch of the record's batch. Old log formats have none.
    pub fn leader_epoch(&self) -> Option<i32> {
        // SAFETY: the message is valid.
        let epoch = unsafe { native::rd_kafka_message_leader_epoch(self.message) };
        (epoch >= 0).then_some(epoch)
    }

    /// Returns the bytes of the key.
    pub fn key(&self) -> Option<&'q [u8]> {
        // SAFETY: the pointer and length describe one buffer that lives as long as the message.
        unsafe { bytes(self.message.key, self.message.key_len) }
    }

    /// Returns the bytes of the value, or `None` for a tombstone.
    pub fn value(&self) -> Option<&'q [u8]> {
        // SAFETY: the pointer and length describe one buffer that lives as long as the message.
        unsafe { bytes(self.message.payload, self.message.len) }
    }

    /// Iterates over the headers in the order in which the producer wrote them. Returns `None` if librdkafka
    /// cannot parse them, as when there are more than 100,000.
    pub fn headers(&self) -> Option<RawHeaders<'q>> {
        let mut headers = ptr::null_mut();
        if !self.counts_no_headers() {
            // SAFETY: the message is valid; the headers are its own and live as long as it does. The pointer
            // is set only on success.
            match unsafe { native::rd_kafka_message_headers(self.message, &raw mut headers) } {
                RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR | RDKafkaRespErr::RD_KAFKA_RESP_ERR__NOENT => {}
                _ => return None,
            }
        }
        Some(RawHeaders { headers, next: 0, record: PhantomData })
    }

    /// Appends a copy of this record to a slice, with this leader epoch.
    #[inline]
    pub(crate) fn copy_to(&self, slice: &mut SliceBuilder, leader_epoch: Option<i32>) {
        let (offset, timestamp, key, value) = (self.offset(), self.timestamp(), self.key(), self.value());
        if let Some(headers) = self.headers() {
            slice.push(offset, timestamp, leader_epoch, key, value, headers);
        } else {
            slice.push(offset, timestamp, leader_epoch, key, value, []);
            slice.mark_headers_unreadable();
        }
    }

    /// Returns whether the header count, which follows the value on the wire, is known to be zero. This fast
    /// path avoids the buffer that librdkafka allocates to parse headers.
    fn counts_no_headers(&self) -> bool {
        const PAGE: usize = 4096;
        // Only the record format with headers has leader epochs, and only a non-empty value points into its
        // record.
        if self.leader_epoch().is_none() || self.value().is_none_or(<[u8]>::is_empty) {
            return false;
        }
        let count = self.message.payload.cast::<u8>().wrapping_add(self.message.len);
        // SAFETY: the value points into the fetched or decompressed record, which is in one buffer that lives
        // as long as the message. Brokers reject a record that ends directly after its value. If one arrived
        // anyway, the byte would still be on the value's memory page, and no header would be missed.
        !count.addr().is_multiple_of(PAGE) && unsafe { count.read_volatile() } == 0
    }
}

/// # Safety
///
/// `start` must be null or point to `length` bytes that live for `'q`.
unsafe fn bytes<'q>(start: *const std::ffi::c_void, length: usize) -> Option<&'q [u8]> {
    // SAFETY: by this function's contract.
    (!start.is_null()).then(|| unsafe { slice::from_raw_parts(start.cast::<u8>(), length) })
}

/// An iterator over the names and values of a record's headers.
pub struct RawHeaders<'q> {
    headers: *mut native::rd_kafka_headers_t,
    next: usize,
    record: PhantomData<&'q native::rd_kafka_message_t>,
}

impl fmt::Debug for RawHeaders<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RawHeaders")
    }
}

impl<'q> Iterator for RawHeaders<'q> {
    type Item = (&'q [u8], Option<&'q [u8]>);

    fn next(&mut self) -> Option<Self::Item> {
        if self.headers.is_null() {
            return None;
        }
        let (mut name, mut value, mut length) = (ptr::null(), ptr::null(), 0);
        // SAFETY: the headers are valid as long as the record is, and an index past the last one returns an
        // error. The name and value live as long as the headers.
        unsafe {
            let code = native::rd_kafka_header_get_all(
                self.headers,
                self.next,
                &raw mut name,
                &raw mut value,
                &raw mut length,
            );
            if code != RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR {
                return None;
            }
            self.next += 1;
            Some((CStr::from_ptr(name).to_bytes(), bytes(value, length)))
        }
    }
}

/// Copies headers into a librdkafka list and reads them back with [`RawHeaders`], for tests.
#[cfg(feature = "testing")]
pub(in crate::clients::kafka) fn through_native(
    given: &[(Vec<u8>, Option<Vec<u8>>)],
) -> Vec<(Vec<u8>, Option<Vec<u8>>)> {
    // SAFETY: the list is created, used and destroyed here. Added bytes are copied using the given length,
    // and the results are copied before the list is destroyed.
    unsafe {
        let headers = native::rd_kafka_headers_new(given.len());
        for (name, value) in given {
            let (start, length) =
                value.as_ref().map_or((ptr::null(), 0), |value| (value.as_ptr(), value.len()));
            native::rd_kafka_header_add(
                headers,
                name.as_ptr().cast(),
                name.len() as isize,
                start.cast(),
                length as isize,
            );
        }
        let read = RawHeaders { headers, next: 0, record: PhantomData };
        let read = read.map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec))).collect();
        native::rd_kafka_headers_destroy(headers);
        read
    }
}

#[cfg(test)]
mod tests {
    use super::broker_end;

    #[test]
    fn end_offset_is_parsed_from_truncation_error() {
        let alarm = |end: i64| {
            format!(
                "Partition log truncation detected at offset 100 (leader epoch 2): broker end offset is {end} (offset leader epoch 2). Reset to INVALID."
            )
        };
        assert_eq!(broker_end(&alarm(60)), Some(60));
        assert_eq!(broker_end(&alarm(-1)), None, "the broker does not know the epoch");
        assert_eq!(broker_end("Broker: Offset out of range"), None);
    }
}
