//! Commits the stored offsets to the Kafka consumer group too: for monitoring tools, for a consumer that
//! takes over from us, and as evidence that the sink has run.
//!
//! Invariants: only offsets that the store has confirmed are committed. They are committed only for
//! partitions assigned to this member, because brokers accept an offset for any partition from any member.
//! This module must not block, and a failed commit must not stop anything. Only the periodic commit of all
//! offsets may visit the partitions that have not changed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rdkafka::error::KafkaResult;
use rdkafka::{Offset, TopicPartitionList};

use super::events::AssignmentEpoch;
use super::monitor::locked;
use super::producer::GroupOffset;
use crate::model::record::TopicPartition;

/// The metadata of a mirrored offset, which distinguishes it from an offset that another program committed.
pub(crate) const MIRRORED: &str = "oncesink: mirrored";

/// The prefix of the metadata of an offset that was taken over. It is followed by the group that took it.
pub(crate) const TAKEN: &str = "oncesink: taken over by ";
/// The minimum time between a commit's response and the next commit. No partition can start during a commit,
/// so commits to a slow coordinator must not follow each other directly.
const INTERVAL: Duration = Duration::from_secs(1);
/// The minimum time between two commits during shutdown.
const SHUTDOWN_INTERVAL: Duration = Duration::from_millis(100);
/// All offsets are committed this often, because a former owner's commit may have arrived late.
const ALL_EVERY: Duration = Duration::from_secs(30);
/// The number of consecutive failed commits that causes a warning. Some commits fail in every rebalance.
const FAILURES_MAX: u32 = 10;

type OffsetMap = BTreeMap<TopicPartition, i64>;

/// The offsets in a sink's own consumer group, divided by who has committed them.
#[derive(Clone, Debug, Default)]
pub struct GroupProgress {
    /// The copies of the sink's stored offsets.
    pub mirrored: BTreeMap<TopicPartition, i64>,
    /// The offsets that another program has committed.
    pub foreign: BTreeMap<TopicPartition, i64>,
}

impl FromIterator<GroupOffset> for GroupProgress {
    fn from_iter<I: IntoIterator<Item = GroupOffset>>(committed: I) -> Self {
        let mut progress = Self::default();
        for GroupOffset { place, offset, metadata } in committed {
            let offsets = if metadata == MIRRORED { &mut progress.mirrored } else { &mut progress.foreign };
            offsets.insert(place, offset);
        }
        progress
    }
}

/// The offsets that the supervisor wants mirrored. It shares them with the consumer thread.
#[derive(Clone, Debug, Default)]
pub(crate) struct MirroredOffsets(Arc<Mutex<WantedOffsets>>);

#[derive(Debug, Default)]
struct WantedOffsets {
    /// Each offset, with the tenure in which it was read from the store.
    offsets: BTreeMap<TopicPartition, (i64, AssignmentEpoch)>,
    /// The partitions whose offsets have not been sent yet.
    changed: BTreeSet<TopicPartition>,
}

impl WantedOffsets {
    fn set(&mut self, place: &TopicPartition, wanted: (i64, AssignmentEpoch)) {
        if self.offsets.insert(place.clone(), wanted) != Some(wanted) {
            self.changed.insert(place.clone());
        }
    }

    fn mark_all_changed(&mut self) {
        self.changed = self.offsets.keys().cloned().collect();
    }
}

impl MirroredOffsets {
    pub(crate) fn places(&self) -> Vec<TopicPartition> {
        locked(&self.0).offsets.keys().cloned().collect()
    }

    pub(crate) fn warn_behind(group: &str) {
        tracing::warn!(
            "group {group}: the last offsets were not mirrored to Kafka. Before another consumer continues \
             from them, run: {}",
            crate::util::command_hints::command("run --until-end")
        );
    }

    /// Sets the offset to mirror for a partition. Pass `None` if it is unknown or is not valid in the current
    /// log.
    pub(crate) fn set(&self, place: &TopicPartition, stored: Option<i64>, tenure: AssignmentEpoch) {
        let mut wanted = locked(&self.0);
        if let Some(offset) = stored {
            wanted.set(place, (offset, tenure));
        } else {
            wanted.offsets.remove(place);
            wanted.changed.remove(place);
        }
    }

    /// Replaces the offset of a partition that is mirrored, and keeps its tenure.
    pub(crate) fn replace(&self, place: &TopicPartition, offset: i64) {
        let mut wanted = locked(&self.0);
        if let Some(&(_, tenure)) = wanted.offsets.get(place) {
            wanted.set(place, (offset, tenure));
        }
    }
}

/// Decides, on the consumer thread, which mirrored offsets to commit and when.
#[derive(Debug)]
pub(super) struct MirrorCommitter {
    wanted: MirroredOffsets,
    group: String,
    /// Whether a commit has no response yet. There is at most one.
    is_in_flight: bool,
    /// When the last commit was answered.
    last: Option<Instant>,
    /// When all offsets are committed next.
    all_due: Instant,
    interval: Duration,
    failures: u32,
}

impl MirrorCommitter {
    pub(super) fn new(wanted: MirroredOffsets, group: String, now: Instant) -> Self {
        Self {
            wanted,
            group,
            is_in_flight: false,
            last: None,
            all_due: now + ALL_EVERY,
            interval: INTERVAL,
            failures: 0,
        }
    }

    /// Returns the offsets to commit now, if any. `tenure_of` returns the tenure of a partition that this
    /// member owns.
    pub(super) fn due(
        &mut self,
        tenure_of: impl Fn(&TopicPartition) -> Option<AssignmentEpoch>,
        now: Instant,
    ) -> Option<OffsetMap> {
        if self.is_in_flight || self.last.is_some_and(|last| now < last + self.interval) {
            return None;
        }

        let mut wanted = locked(&self.wanted.0);
        if now >= self.all_due {
            self.all_due = now + ALL_EVERY;
            wanted.mark_all_changed();
        }

        let mut due = OffsetMap::new();
        for place in std::mem::take(&mut wanted.changed) {
            // In a later tenure, another member may have advanced the partition in between.
            let current = wanted.offsets.get(&place).filter(|(_, tenure)| tenure_of(&place) == Some(*tenure));
            if let Some(&(offset, _)) = current {
                due.insert(place, offset);
            } else {
                wanted.offsets.remove(&place);
            }
        }

        self.is_in_flight = !due.is_empty();
        self.is_in_flight.then_some(due)
    }

    pub(super) fn answered(&mut self, answer: KafkaResult<()>, now: Instant) {
        (self.is_in_flight, self.last) = (false, Some(now));
        let group = &self.group;
        let Err(error) = answer else {
            if std::mem::take(&mut self.failures) >= FAILURES_MAX {
                tracing::info!("group {group}: offsets are mirrored again");
            }
            return;
        };

        locked(&self.wanted.0).mark_all_changed();
        self.failures = self.failures.saturating_add(1);
        if self.failures == FAILURES_MAX {
            tracing::warn!(
                "group {group}: offsets are not mirrored, so Kafka's tools show a wrong lag: {error}; trying again"
            );
        }
    }

    pub(super) fn hurry(&mut self) {
        self.interval = SHUTDOWN_INTERVAL;
    }

    pub(super) fn is_behind(&self) -> bool {
        self.is_in_flight || !locked(&self.wanted.0).changed.is_empty()
    }

    pub(super) fn end(self) {
        if self.is_behind() {
            MirroredOffsets::warn_behind(&self.group);
        }
    }
}

pub(super) fn list(offsets: &OffsetMap) -> KafkaResult<TopicPartitionList> {
    let mut list = TopicPartitionList::new();
    for (place, offset) in offsets {
        let mut element = list.add_partition(&place.topic, place.partition);
        element.set_offset(Offset::Offset(*offset))?;
        element.set_metadata(MIRRORED);
    }
    Ok(list)
}

#[cfg(test)]
mod tests {
    use rdkafka::error::KafkaError;

    use super::*;

    const FIRST: AssignmentEpoch = AssignmentEpoch(1);

    fn place(partition: i32) -> TopicPartition {
        TopicPartition::new("t", partition)
    }

    fn offsets<const N: usize>(pairs: [(i32, i64); N]) -> Option<OffsetMap> {
        Some(pairs.into_iter().map(|(partition, offset)| (place(partition), offset)).collect())
    }

    /// Returns a mirror in which partition 0 is at offset 5, and partition 1 at offset 7.
    fn mirror_of_two(now: Instant) -> (MirroredOffsets, MirrorCommitter) {
        let mirror = MirroredOffsets::default();
        mirror.set(&place(0), Some(5), FIRST);
        mirror.set(&place(1), Some(7), FIRST);
        (mirror.clone(), MirrorCommitter::new(mirror, "g".into(), now))
    }

    #[test]
    fn offset_of_a_lost_partition_is_not_committed_even_after_reassignment() {
        let now = Instant::now();
        for later_tenure in [None, Some(AssignmentEpoch(2))] {
            let tenure_of =
                |place: &TopicPartition| if place.partition == 0 { Some(FIRST) } else { later_tenure };
            let (_, mut committer) = mirror_of_two(now);

            assert_eq!(committer.due(tenure_of, now), offsets([(0, 5)]));
            committer.answered(Ok(()), now);
            assert_eq!(committer.due(tenure_of, now + ALL_EVERY), offsets([(0, 5)]));
        }
    }

    #[test]
    fn commits_go_one_at_a_time_and_a_failed_one_repeats_all_offsets() {
        let (ours, now) = (|_: &TopicPartition| Some(FIRST), Instant::now());
        let (mirror, mut committer) = mirror_of_two(now);
        assert!(committer.due(ours, now).is_some());
        mirror.set(&place(0), Some(3), FIRST);
        assert_eq!(committer.due(ours, now + INTERVAL), None, "one is under way");

        let now = now + INTERVAL;
        committer.answered(Ok(()), now);
        assert_eq!(committer.due(ours, now), None, "partitions can start after a slow commit");
        assert_eq!(committer.due(ours, now + INTERVAL), offsets([(0, 3)]), "a reset is mirrored");

        committer.answered(Err(KafkaError::Canceled), now + INTERVAL);
        assert!(committer.is_behind());
        assert_eq!(committer.due(ours, now + INTERVAL * 2), offsets([(0, 3), (1, 7)]));
        assert!(committer.is_behind(), "the commit may still fail");
        committer.answered(Ok(()), now + INTERVAL * 2);
        assert!(!committer.is_behind());
    }

    #[test]
    fn an_idle_partition_is_committed_when_it_is_claimed_and_every_thirty_seconds() {
        let (ours, began) = (|_: &TopicPartition| Some(FIRST), Instant::now());
        let (mirror, mut committer) = mirror_of_two(began);

        let mut commits_of_idle = Vec::new();
        for second in 0..70 {
            let now = began + Duration::from_secs(second);
            mirror.set(&place(0), Some(second as i64), FIRST);
            if second == 40 {
                mirror.set(&place(1), None, FIRST);
            }
            mirror.set(&place(1), Some(7), FIRST);

            let due = committer.due(ours, now).expect("the active partition");
            committer.answered(Ok(()), now);
            commits_of_idle.extend(due.contains_key(&place(1)).then_some(second));
        }
        assert_eq!(commits_of_idle, [0, 30, 40, 60]);
    }
}
