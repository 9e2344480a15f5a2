//! Handles a record batch that exceeds the client's size limit. Its partition is identified and stopped, with
//! a message that gives the offset, the limit and its property. Otherwise the batch would close the
//! connection repeatedly, which affects all partitions on that broker.

use super::*;
use crate::clients::kafka::OversizedResponse;

/// How long the search continues after the last size error. The client repeats the error every 30 s for as
/// long as it lasts.
const LASTS: Duration = Duration::from_secs(40);
/// The delay before each probe, during which the records before the oversized batch are stored.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// An ongoing search for the partition that has an oversized record batch.
#[derive(Clone, Copy, Debug)]
pub(super) struct OversizedBatchSearch {
    limit: u64,
    until: Instant,
    /// Whether a probe is running.
    looking: bool,
}

impl<S: Store> Supervisor<S> {
    pub(super) fn refused_for_size(&mut self, refused: OversizedResponse) {
        let looking = self.search.is_some_and(|search| search.looking);
        self.search =
            Some(OversizedBatchSearch { limit: refused.limit, until: Instant::now() + LASTS, looking });
    }

    /// Probes each partition that has lag and has not stored anything recently.
    pub(super) fn look_for_oversized(&mut self) {
        let Some(search) = self.search.as_mut().filter(|search| !search.looking) else { return };
        if search.until < Instant::now() {
            self.search = None;
            return;
        }
        let shown = self.live.partitions();
        let stuck = self.partitions.iter().filter_map(|(place, partition)| {
            let (_, ends) = shown.get(place)?.ends?;
            let stored = partition.stored.filter(|stored| *stored < ends.last_stable)?;
            let stands = partition.state() == "running" && !self.active.contains(place);
            stands.then(|| (place.clone(), stored))
        });
        let stuck: Vec<(TopicPartition, i64)> = stuck.collect();
        drop(shown);
        search.looking = true;
        let (monitor, seen) = (self.claimer.monitor.clone(), self.observations.clone());
        let (group, limit) = (Arc::clone(&self.settings.group), search.limit);
        tokio::spawn(async move {
            tokio::time::sleep(LOOK_EVERY).await;
            let _ = seen.send(BackgroundTaskResult::Oversized(monitor.oversized(&group, limit, stuck).await));
        });
    }

    pub(super) fn found_oversized(&mut self, found: Vec<(TopicPartition, i64, OversizedResponse)>) {
        if let Some(search) = &mut self.search {
            search.looking = false;
        }
        for (place, offset, OversizedResponse { size, limit }) in found {
            let stands = |partition: &AssignedPartition| {
                partition.state() == "running" && partition.stored == Some(offset)
            };
            if self.partitions.get(&place).is_some_and(stands) {
                let reason = format!(
                    "the record batch at offset {offset} takes {size} bytes, but receive.message.max.bytes \
                     in [kafka] allows only {limit}; raise it to continue"
                );
                // The batch was written under the current leader epoch or an earlier one.
                let ends = self.live.partitions().get(&place).and_then(|shown| shown.ends);
                let halt = PartitionHalt::at_bad_record(reason, ends.and_then(|(_, ends)| ends.leader_epoch));
                self.step(PartitionEvent::Halt { place, halt });
            }
        }
    }
}
