//! Advances a partition to its end, past offsets that have no record.
//!
//! Invariant: an end is stored only together with its leader epoch. The consumer knows that epoch if a
//! transaction marker precedes the end. After aborted records or a compacted tail, the leader is asked. An
//! earlier response would not do, because its epoch may have ended before that offset.

use std::time::Duration;

use tokio::task::JoinError;

use super::{WriterLoop, WriterMessage};
use crate::clients::kafka::{ClaimNumber, PartitionBounds, WriterQueueReader};
use crate::model::record::TopicPartition;
use crate::runtime::metrics::emit::OffsetGapCause;
use crate::runtime::writer::state::RecordAcceptance;

/// The delay before a leader is asked again.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The end of a partition, as the consumer has reported it under a claim.
pub(super) struct PartitionEnd {
    place: TopicPartition,
    claim: ClaimNumber,
    offset: i64,
}

/// An end, and the bounds of its partition if the leader has returned them.
pub(super) type EndLookup = (PartitionEnd, Option<PartitionBounds>);

impl WriterLoop {
    /// Handles the end of a partition, which must be the last item that `queue` has returned.
    pub(super) fn on_end_of_partition(
        &mut self,
        queue: &WriterQueueReader,
        place: TopicPartition,
        offset: i64,
    ) {
        let Some(claim) = self.state.claim(&place) else { return };
        if self.settings.reports_ends {
            self.send_message(WriterMessage::AtEnd { place: place.clone(), claim });
        }

        let end = PartitionEnd { place, claim, offset };
        if !self.is_ahead(&end) {
            return;
        }
        match queue.position(&end.place) {
            (position, leader_epoch) if position == offset => self.advance_to(end, leader_epoch),
            _ => self.ask_leader(end, Duration::ZERO),
        }
    }

    pub(super) fn on_end_lookup(&mut self, lookup: Result<EndLookup, JoinError>) {
        let Some((end, bounds)) = lookup.ok().filter(|(end, _)| self.is_ahead(end)) else { return };

        // If the log no longer reaches the end, the consumer is about to report a truncation.
        match bounds.filter(|bounds| end.offset <= bounds.high_watermark) {
            Some(bounds) => self.advance_to(end, bounds.leader_epoch),
            None => self.ask_leader(end, RETRY_DELAY),
        }
    }

    /// Returns whether the partition is still read under the same claim, and has not reached this end.
    fn is_ahead(&self, end: &PartitionEnd) -> bool {
        self.state.claim(&end.place) == Some(end.claim)
            && self.state.read_until(&end.place) < Some(end.offset)
    }

    /// Requests the partition's bounds in the background. Records are not delayed, and may pass the end.
    fn ask_leader(&mut self, end: PartitionEnd, delay: Duration) {
        let monitor = self.settings.monitor.clone();

        let lookup = async move {
            tokio::time::sleep(delay).await;
            let answers = monitor.ends(std::slice::from_ref(&end.place)).await;
            let bounds = answers.ok().and_then(|mut answers| answers.pop()?.ok());
            (end, bounds)
        };
        self.end_lookups.spawn_on(lookup, &self.runtime);
    }

    fn advance_to(&mut self, PartitionEnd { place, offset, .. }: PartitionEnd, leader_epoch: Option<i32>) {
        let RecordAcceptance::From(from) = self.state.advance_to_end(&place, offset) else { return };

        match self.batch_builder.builder_continuing_at(&place, from) {
            Ok(builder) => builder.pass_to_epoch(offset, leader_epoch),
            Err(gap) => return self.report_gap(place, gap),
        }
        self.metrics_for(&place.topic).gap(OffsetGapCause::Missing);
    }
}
