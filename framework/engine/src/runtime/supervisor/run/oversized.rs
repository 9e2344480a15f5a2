//! Handles a record batch that exceeds the client's size limit. Its partition is identified and stopped, with
//! a message that gives the offset, the limit and its property. Otherwise the batch would close the
//! connection repeatedly, which affects all partitions on that broker.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use crate::clients::kafka::{Monitor, OversizedResponse};
use crate::model::record::TopicPartition;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::state::{PartitionHalt, PartitionMachine};
use crate::runtime::supervisor::watch::BackgroundTaskResult;

/// How long the search continues after the last size error. The client repeats the error every 30 s for as
/// long as it lasts.
const SEARCH_MAX: Duration = Duration::from_secs(40);
/// The delay before each probe, during which the records before the oversized batch are stored.
const PROBE_DELAY: Duration = Duration::from_secs(1);

/// Searches for the partitions that have an oversized record batch.
pub(super) struct OversizedBatchSearch {
    monitor: Monitor,
    group: Arc<str>,
    to_supervisor: UnboundedSender<BackgroundTaskResult>,
    /// The limit that the last size error named, and the time until which the search continues.
    last_error: Option<(u64, Instant)>,
    is_probing: bool,
}

impl OversizedBatchSearch {
    pub(super) fn new(
        monitor: Monitor,
        group: Arc<str>,
        to_supervisor: UnboundedSender<BackgroundTaskResult>,
    ) -> Self {
        Self { monitor, group, to_supervisor, last_error: None, is_probing: false }
    }

    pub(super) fn on_size_error(&mut self, response: OversizedResponse) {
        self.last_error = Some((response.limit, Instant::now() + SEARCH_MAX));
    }

    /// Probes each partition that has lag and has not stored anything recently.
    pub(super) fn probe(
        &mut self,
        partitions: &PartitionMachine,
        live: &LiveSink,
        is_active: impl Fn(&TopicPartition) -> bool,
    ) {
        let Some((limit, until)) = self.last_error else { return };
        if self.is_probing || until < Instant::now() {
            return;
        }

        let shown = live.partitions();
        let stuck = partitions.iter().filter_map(|(place, partition)| {
            let (_, ends) = shown.get(place)?.ends?;
            let stored = partition.stored.filter(|stored| *stored < ends.last_stable)?;
            let is_stuck = partition.metric_label() == "running" && !is_active(place);
            is_stuck.then(|| (place.clone(), stored))
        });
        let stuck: Vec<(TopicPartition, i64)> = stuck.collect();
        drop(shown);

        self.is_probing = true;
        let monitor = self.monitor.clone();
        let group = Arc::clone(&self.group);
        let to_supervisor = self.to_supervisor.clone();
        tokio::spawn(async move {
            tokio::time::sleep(PROBE_DELAY).await;
            let found = monitor.oversized(&group, limit, stuck).await;
            let _ = to_supervisor.send(BackgroundTaskResult::Oversized(found));
        });
    }

    /// Returns the halt for each partition that still waits at the oversized batch that a probe has found.
    pub(super) fn on_probed(
        &mut self,
        found: Vec<(TopicPartition, i64, OversizedResponse)>,
        partitions: &PartitionMachine,
        live: &LiveSink,
    ) -> Vec<(TopicPartition, PartitionHalt)> {
        self.is_probing = false;

        let mut halts = Vec::new();
        for (place, offset, OversizedResponse { size, limit }) in found {
            let Some(partition) = partitions.get(&place) else { continue };
            if partition.metric_label() != "running" || partition.stored != Some(offset) {
                continue;
            }

            let reason = format!(
                "the record batch at offset {offset} takes {size} bytes, but receive.message.max.bytes \
                 in [kafka] allows only {limit}; raise it to continue"
            );
            // The batch was written under the current leader epoch or an earlier one.
            let ends = live.partitions().get(&place).and_then(|shown| shown.ends);
            let leader_epoch = ends.and_then(|(_, ends)| ends.leader_epoch);
            halts.push((place, PartitionHalt::at_bad_record(reason, leader_epoch)));
        }
        halts
    }
}
