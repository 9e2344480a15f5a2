//! Drains the writer's Kafka queue into the next batch.

use std::time::Instant;

use super::{DRAIN_MAX, WriterLoop};
use crate::clients::kafka::{QueueItem, RawRecord, WriterQueueReader};
use crate::model::record::TopicPartition;
use crate::runtime::metrics::emit::OffsetGapCause;
use crate::runtime::writer::batch_builder::Gap;
use crate::runtime::writer::state::{ReadInterruption, RecordAcceptance, WriterEvent};

impl WriterLoop {
    /// Polls the queue and dispatches its items. Returns whether the queue may hold more.
    pub(super) fn drain(&mut self, queue: &mut WriterQueueReader) -> bool {
        let now = Instant::now();
        // Consecutive records usually belong to the same partition.
        let mut last_place = None;
        for _ in 0..DRAIN_MAX {
            if self.batch_builder.is_full() {
                return true;
            }

            match queue.poll() {
                None => {
                    if !queue.was_full(now) {
                        self.queue_last_empty.tick();
                    }
                    return false;
                }
                Some(QueueItem::Record(record)) => {
                    let place = match &last_place {
                        Some(place) if record.is_from(place) => place,
                        _ => &*last_place
                            .insert(self.batch_builder.topic_partition(record.topic(), record.partition())),
                    };
                    self.on_record(place, &record, now);
                }
                Some(QueueItem::End { topic, partition, offset }) => {
                    let place = self.batch_builder.topic_partition(&topic, partition);
                    self.on_end_of_partition(queue, place, offset);
                }
                Some(QueueItem::Broken {
                    topic,
                    partition,
                    out_of_range,
                    truncated,
                    intact,
                    compressed_batch,
                    reason,
                    ..
                }) => {
                    let place = self.batch_builder.topic_partition(&topic, partition);
                    tracing::debug!(%place, reason, "the queue delivered an event instead of a record");
                    let interruption = match compressed_batch {
                        Some(offset) => ReadInterruption::Decompression { offset, reason },
                        // Without an id, the topic may have been created again, with new epochs.
                        None if truncated && intact.is_none() && self.is_claimed_with_id(&place) => {
                            ReadInterruption::UnknownEpoch
                        }
                        None if truncated => ReadInterruption::Truncated { intact },
                        None if out_of_range => ReadInterruption::OutOfRange(reason),
                        None => ReadInterruption::Error(reason),
                    };
                    self.step(WriterEvent::Broken { place, reason: interruption });
                }
                Some(QueueItem::Other) => {}
            }
        }
        true
    }

    fn on_record(&mut self, place: &TopicPartition, record: &RawRecord<'_>, now: Instant) {
        match self.state.accept_record(place, record.offset()) {
            RecordAcceptance::From(from) => {
                let builder = match self.batch_builder.builder_continuing_at(place, from) {
                    Ok(builder) => builder,
                    Err(gap) => return self.report_gap(place.clone(), gap),
                };

                let before = builder.buffered_bytes();
                record.copy_to(builder, record.leader_epoch());

                let bytes = builder.buffered_bytes() - before;
                self.batch_builder.count_record(bytes, now);
                self.buffered_counts.touch();
                if from < record.offset() {
                    self.metrics_for(&place.topic).gap(OffsetGapCause::Missing);
                }
            }
            RecordAcceptance::AlreadyRead => self.metrics_for(&place.topic).gap(OffsetGapCause::Below),
            RecordAcceptance::Unwanted => self.metrics_for(&place.topic).gap(OffsetGapCause::Unwanted),
        }
    }

    /// Reports that records were lost between the queue and the batch. The records before the gap are
    /// complete, and no later record is accepted.
    pub(super) fn report_gap(&mut self, place: TopicPartition, Gap { from, to }: Gap) {
        self.step(WriterEvent::Broken { place, reason: ReadInterruption::Missing { from, to } });
    }
}
