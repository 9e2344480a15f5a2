//! Reads every committed record in a range of one partition, without joining a consumer group.
//!
//! Invariant: the reader returns either the whole range or an error. Records that did not arrive are never
//! assumed not to exist.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::Monitor;
use super::reader::{PartitionReader, REPORTS_SKIPS, ReaderEvent, is_skipping};
use crate::clients::kafka::ClientError;
use crate::clients::kafka::ffi::RawRecord;
use crate::model::batch::{Part, PartitionTail, SliceBuilder};
use crate::model::position::Interval;
use crate::model::record::TopicPartition;

/// The maximum time without a record, unless the client is passing over aborted ones.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// The approximate maximum size of one part that the reader returns.
const PIECE_BYTES: usize = 1 << 20;
const PIECE_RECORDS: usize = 10_000;

/// Reads one partition with a client of its own.
pub struct LogReader {
    reader: Arc<PartitionReader>,
    place: TopicPartition,
    inflates: bool,
    tail: PartitionTail,
}

impl Monitor {
    /// Returns a reader of committed records. The consumer group is named for brokers that check it, and is
    /// not joined.
    #[cfg(feature = "testing")]
    pub(crate) fn log_reader(&self, group: &str, place: &TopicPartition) -> Result<LogReader, ClientError> {
        self.log_reader_with(group, place, &[REPORTS_SKIPS])
    }

    /// Returns a reader of committed records that fetches further ahead, for reading whole topics.
    pub fn bulk_log_reader(&self, group: &str, place: &TopicPartition) -> Result<LogReader, ClientError> {
        // The next partition is fetched only after the broker has answered the empty fetch at the end of this
        // one.
        self.log_reader_with(
            group,
            place,
            &[("queued.max.messages.kbytes", "8192"), ("fetch.wait.max.ms", "5"), REPORTS_SKIPS],
        )
    }

    /// Returns a reader that also receives the records of aborted and open transactions.
    pub fn uncommitted_log_reader(
        &self,
        group: &str,
        place: &TopicPartition,
    ) -> Result<LogReader, ClientError> {
        self.log_reader_with(group, place, &[("isolation.level", "read_uncommitted")])
    }

    fn log_reader_with(
        &self,
        group: &str,
        place: &TopicPartition,
        overrides: &[(&str, &str)],
    ) -> Result<LogReader, ClientError> {
        let reader = PartitionReader::new(&self.reader_config(group, overrides))?;
        let tail = PartitionTail::new(place.clone(), 0, false);
        Ok(LogReader { reader: Arc::new(reader), place: place.clone(), inflates: false, tail })
    }
}

impl LogReader {
    /// Makes compressed frames of AWS Glue count with their decompressed size.
    pub(crate) fn inflating(self, inflates: bool) -> Self {
        Self { inflates, ..self }
    }

    /// Makes the next [`begin`](Self::begin) read another partition with the same client.
    pub fn switch_to(&mut self, place: &TopicPartition) {
        self.place = place.clone();
    }

    /// Starts to read at `from`. The partition is assigned again each time, so that no end-of-partition event
    /// from an earlier read is delivered.
    pub fn begin(&mut self, from: i64) -> Result<(), String> {
        self.tail = PartitionTail::new(self.place.clone(), from, false);
        self.reader
            .assign(&self.place.topic, [(self.place.partition, from)])
            .map_err(|error| error.to_string())
    }

    /// Reads the next records of the range `left`, and advances its start past them.
    pub async fn next(&mut self, left: &mut Interval) -> Result<Option<Part>, String> {
        if left.is_empty() {
            return self.reader.unassign().map(|()| None).map_err(|error| error.to_string());
        }
        let reader = Arc::clone(&self.reader);
        let slice = SliceBuilder::new(self.place.clone(), left.from).inflating(self.inflates);
        let within = *left;
        let read = tokio::task::spawn_blocking(move || piece(&reader, slice, within));
        let slice = read.await.map_err(|error| error.to_string())??;
        let part = Part::whole(Arc::new(self.tail.finish(slice)));
        left.from = part.interval().to;
        Ok(Some(part))
    }
}

fn piece(
    reader: &PartitionReader,
    mut slice: SliceBuilder,
    within: Interval,
) -> Result<SliceBuilder, String> {
    let mut heard = Instant::now();
    while slice.to() < within.to && slice.len() < PIECE_RECORDS && slice.buffered_bytes() < PIECE_BYTES {
        match reader.poll() {
            ReaderEvent::Record(message) => {
                let record = RawRecord::of(&message);
                if record.offset() >= within.to {
                    slice.pass_to(within.to);
                } else if record.offset() >= slice.to() {
                    record.copy_to(&mut slice, None);
                }
                heard = Instant::now();
            }
            ReaderEvent::End(_) => slice.pass_to(within.to),
            ReaderEvent::Failed(error) => return Err(reader.describe(&error)),
            _ if is_skipping(&reader.client) => heard = Instant::now(),
            _ if heard.elapsed() > SILENCE_MAX => {
                return Err(format!("no record arrived within {} s", SILENCE_MAX.as_secs()));
            }
            ReaderEvent::Disconnected(_) | ReaderEvent::Idle => {}
        }
    }

    Ok(slice)
}
