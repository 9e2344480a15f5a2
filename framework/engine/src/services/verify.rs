//! Reads again the records that a sink has already written, so that they can be compared with its target.
//!
//! Invariant: every offset of a requested range is either delivered or reported as removed. The reader never
//! joins the consumer group.

use std::sync::Arc;

use tokio::sync::mpsc;

use crate::clients::kafka::{LogReader, Monitor, MonitorError, PartitionBounds};
use crate::clients::schemas::Schemas;
use crate::model::batch::{Batch, Part};
use crate::model::error::{BadRecord, Failure};
use crate::model::inbox::{BatchEventIds, DedupeOptions, EventIdEntry};
use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::model::settings::SinkSettings;

/// The number of pieces that are read ahead of the caller. It bounds the memory.
const READ_AHEAD: usize = 2;

/// The topics of a sink.
pub struct TopicRangeReader {
    monitor: Monitor,
    group: Arc<str>,
    brokers: String,
    inflates: bool,
}

/// A part of a requested range.
pub enum RangeChunk {
    /// The committed records of some offsets.
    Records(Part),
    /// Offsets that retention removed before they could be read.
    Removed(TopicPartition, Interval),
}

/// Delivers ranges in order. Dropping it stops the reading.
pub struct RangeChunkReceiver(mpsc::Receiver<Result<Option<RangeChunk>, Failure>>);

impl TopicRangeReader {
    /// Creates a client without contacting the brokers.
    ///
    /// # Errors
    /// Fails if the Kafka properties are invalid.
    pub fn new(settings: &SinkSettings) -> Result<Self, Failure> {
        let properties = settings.properties().map_err(Failure::fatal)?;
        let monitor = Monitor::new(&properties).map_err(|error| Failure::fatal(error.to_string()))?;
        let brokers = properties.get("bootstrap.servers").cloned().unwrap_or_default();
        Ok(Self { monitor, group: Arc::clone(&settings.group), brokers, inflates: false })
    }

    /// Names the schemas with which the records will be decoded, so that compressed ones are read in smaller
    /// pieces.
    #[must_use]
    pub fn decoded_with(self, schemas: &Schemas) -> Self {
        Self { inflates: schemas.is_glue(), ..self }
    }

    /// Returns the client for metadata requests.
    pub fn monitor(&self) -> &Monitor {
        &self.monitor
    }

    /// Converts the error of a metadata request, and adds the fix.
    pub fn failure(&self, error: &MonitorError) -> Failure {
        Failure::fatal(self.monitor.explain(error, &self.brokers))
    }

    /// Starts to read the ranges in the background.
    ///
    /// # Errors
    /// Fails if the Kafka properties are invalid.
    pub fn read(&self, ranges: Vec<(TopicPartition, Interval)>) -> Result<RangeChunkReceiver, Failure> {
        let (sender, receiver) = mpsc::channel(READ_AHEAD);
        let reader = ranges.first().map(|(place, _)| self.monitor.bulk_log_reader(&self.group, place));
        let reader = reader.transpose().map_err(|error| Failure::fatal(error.to_string()))?;
        let reader = reader.map(|reader| reader.inflating(self.inflates));
        let monitor = self.monitor.clone();
        tokio::spawn(async move {
            let mut end = Ok(None);
            if let Some(mut reader) = reader {
                for (place, range) in ranges {
                    if let Err(error) = read_range(&monitor, &mut reader, &place, range, &sender).await {
                        end = Err(Failure::fatal(format!("cannot read {place} from Kafka: {error}")));
                        break;
                    }
                }
            }
            // The receiver may be gone, and then nobody needs the result.
            let _ = sender.send(end).await;
        });
        Ok(RangeChunkReceiver(receiver))
    }
}

async fn read_range(
    monitor: &Monitor,
    reader: &mut LogReader,
    place: &TopicPartition,
    mut left: Interval,
    sender: &mpsc::Sender<Result<Option<RangeChunk>, Failure>>,
) -> Result<(), String> {
    reader.switch_to(place);
    reader.begin(left.from)?;

    loop {
        let piece = match reader.next(&mut left).await {
            Ok(Some(part)) => RangeChunk::Records(part),
            Ok(None) => return Ok(()),
            Err(error) => {
                let ends = monitor.ends(std::slice::from_ref(place)).await.ok();
                let ends = ends.and_then(|mut ends| ends.pop()?.ok());
                let Some(PartitionBounds { log_start, .. }) = ends.filter(|ends| ends.log_start > left.from)
                else {
                    return Err(error);
                };

                let removed = Interval { from: left.from, to: log_start.min(left.to) };
                left.from = removed.to;
                reader.begin(left.from)?;
                RangeChunk::Removed(place.clone(), removed)
            }
        };
        sender.send(Ok(Some(piece))).await.map_err(|error| error.to_string())?;
    }
}

impl RangeChunkReceiver {
    /// Returns the next piece, or `None` once every range has been delivered.
    ///
    /// # Errors
    /// Fails if a range could not be read to its end.
    pub async fn next(&mut self) -> Result<Option<RangeChunk>, Failure> {
        self.0.recv().await.unwrap_or_else(|| Err(Failure::fatal("the Kafka reader ended unexpectedly")))
    }
}

/// Returns the event IDs of the records of a part, sorted by ID and then by offset.
///
/// # Errors
/// Returns the records that have no event ID.
pub fn event_ids(
    part: &Part,
    dedupe: &DedupeOptions,
    group: &str,
) -> Result<Vec<EventIdEntry>, Vec<BadRecord>> {
    BatchEventIds::of(&Batch::new(vec![part.clone()]), dedupe, group).map(|ids| ids.0)
}
