//! Drains the writer's Kafka queue into the next batch.

use super::*;

impl<S: Store, K: Sink<S>> WriterLoop<S, K> {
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
                        self.last_empty.tick();
                    }
                    return false;
                }
                Some(QueueItem::Record(record)) => {
                    let place = match &last_place {
                        Some(place) if record.is_from(place) => place,
                        _ => {
                            &*last_place.insert(self.batch_builder.place(record.topic(), record.partition()))
                        }
                    };
                    self.record(place, &record, now);
                }
                Some(QueueItem::End { topic, partition, offset }) => self.end(&topic, partition, offset),
                Some(QueueItem::Broken {
                    topic, partition, out_of_range, truncated, intact, reason, ..
                }) => {
                    let place = self.batch_builder.place(&topic, partition);
                    let interruption = match (truncated, out_of_range) {
                        (true, _) => ReadInterruption::Truncated { intact },
                        (false, true) => ReadInterruption::OutOfRange,
                        (false, false) => ReadInterruption::Error,
                    };
                    tracing::debug!(%place, reason, "the queue delivered an event instead of a record");
                    self.step(WriterEvent::Broken { place, reason: interruption });
                }
                Some(QueueItem::Other) => {}
            }
        }
        true
    }

    fn record(&mut self, place: &TopicPartition, record: &RawRecord<'_>, now: Instant) {
        match self.state.take(place, record.offset()) {
            RecordAcceptance::From(from) => {
                let builder = match self.batch_builder.follow(place, from) {
                    Ok(builder) => builder,
                    Err(at) => return self.missing(place.clone(), at, from),
                };

                let before = builder.buffered_bytes();
                builder.push(
                    record.offset(),
                    record.timestamp(),
                    record.leader_epoch(),
                    record.key(),
                    record.value(),
                    record.headers(),
                );

                let bytes = builder.buffered_bytes() - before;
                self.batch_builder.pushed(bytes, now);
                self.buffered_counts.touch();
                if from < record.offset() {
                    self.meter(&place.topic).gap(OffsetGapCause::Missing);
                }
            }
            RecordAcceptance::Below => self.meter(&place.topic).gap(OffsetGapCause::Below),
            RecordAcceptance::Unwanted => self.meter(&place.topic).gap(OffsetGapCause::Unwanted),
        }
    }

    fn end(&mut self, topic: &str, partition: i32, offset: i64) {
        let place = self.batch_builder.place(topic, partition);
        if self.settings.reports_ends
            && let Some(claim) = self.state.claim(&place)
        {
            self.send_message(WriterMessage::AtEnd { place: place.clone(), claim });
        }
        if let RecordAcceptance::From(from) = self.state.pass(&place, offset) {
            match self.batch_builder.follow(&place, from) {
                Ok(builder) => builder.pass_to(offset),
                Err(at) => return self.missing(place, at, from),
            }
            self.meter(&place.topic).gap(OffsetGapCause::Missing);
        }
    }

    /// Reports that records were lost between the queue and the batch. The records before the gap are
    /// complete, and no later record is accepted.
    fn missing(&mut self, place: TopicPartition, from: i64, to: i64) {
        self.step(WriterEvent::Broken { place, reason: ReadInterruption::Missing { from, to } });
    }
}
