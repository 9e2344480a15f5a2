//! Commits the stored offsets to the Kafka consumer group too: for monitoring tools, for a consumer that
//! takes over from us, and as evidence that the sink has run.
//!
//! Invariants: only offsets that the store has confirmed are committed. They are committed only for
//! partitions assigned to this member, because brokers accept an offset for any partition from any member.
//! This module must not block, and a failed commit must not stop anything.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rdkafka::error::KafkaResult;
use rdkafka::{Offset, TopicPartitionList};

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
/// Unchanged offsets are committed again after this time, because a former owner's commit may have arrived
/// late.
const AGAIN_AFTER: Duration = Duration::from_secs(30);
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
pub(crate) struct MirroredOffsets(Arc<Mutex<OffsetMap>>);

impl MirroredOffsets {
    pub(crate) fn places(&self) -> Vec<TopicPartition> {
        locked(&self.0).keys().cloned().collect()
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
    pub(crate) fn set(&self, place: &TopicPartition, stored: Option<i64>) {
        match stored {
            Some(offset) => locked(&self.0).insert(place.clone(), offset),
            None => locked(&self.0).remove(place),
        };
    }
}

/// Decides, on the consumer thread, which mirrored offsets to commit and when.
#[derive(Debug)]
pub(super) struct MirrorCommitter {
    wanted: MirroredOffsets,
    group: String,
    /// The offsets that the group has confirmed.
    confirmed: OffsetMap,
    /// The offsets of the commit in flight. There is at most one.
    in_flight: Option<OffsetMap>,
    /// When the last commit was answered.
    last: Option<Instant>,
    interval: Duration,
    failures: u32,
}

impl MirrorCommitter {
    pub(super) fn new(wanted: MirroredOffsets, group: String) -> Self {
        Self {
            wanted,
            group,
            confirmed: OffsetMap::new(),
            in_flight: None,
            last: None,
            interval: INTERVAL,
            failures: 0,
        }
    }

    /// Returns the offsets to commit now, if any, given the partitions that this member owns.
    pub(super) fn due(&mut self, ours: &BTreeSet<&TopicPartition>, now: Instant) -> Option<&OffsetMap> {
        let mut wanted = locked(&self.wanted.0);
        wanted.retain(|place, _| ours.contains(place));
        self.confirmed.retain(|place, _| wanted.contains_key(place));
        let interval = if *wanted == self.confirmed { AGAIN_AFTER } else { self.interval };
        if wanted.is_empty()
            || self.in_flight.is_some()
            || self.last.is_some_and(|last| now < last + interval)
        {
            return None;
        }
        Some(self.in_flight.insert(wanted.clone()))
    }

    pub(super) fn answered(&mut self, answer: KafkaResult<()>, now: Instant) {
        self.last = Some(now);
        let (in_flight, group) = (self.in_flight.take(), &self.group);
        self.confirmed = in_flight.filter(|_| answer.is_ok()).unwrap_or_default();
        let Err(error) = answer else {
            if std::mem::take(&mut self.failures) >= FAILURES_MAX {
                tracing::info!("group {group}: offsets are mirrored again");
            }
            return;
        };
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
        *locked(&self.wanted.0) != self.confirmed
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

    #[test]
    fn offset_of_a_lost_partition_is_not_committed_even_after_reassignment() {
        let (kept, lost) = (TopicPartition::new("t", 0), TopicPartition::new("t", 1));
        let (mirror, now) = (MirroredOffsets::default(), Instant::now());
        let mut committer = MirrorCommitter::new(mirror.clone(), "g".into());
        mirror.set(&kept, Some(5));
        mirror.set(&lost, Some(7));
        let only = OffsetMap::from([(kept.clone(), 5)]);
        assert_eq!(committer.due(&[&kept].into(), now), Some(&only));
        committer.answered(Ok(()), now);
        assert_eq!(committer.due(&[&kept, &lost].into(), now + AGAIN_AFTER), Some(&only));
    }

    #[test]
    fn commits_go_one_at_a_time_and_are_repeated_until_they_are_confirmed() {
        let (place, mirror, now) = (TopicPartition::new("t", 0), MirroredOffsets::default(), Instant::now());
        let (mut committer, ours) = (MirrorCommitter::new(mirror.clone(), "g".into()), [&place].into());
        mirror.set(&place, Some(5));
        assert!(committer.due(&ours, now).is_some());
        assert!(committer.due(&ours, now + INTERVAL).is_none(), "one is under way");
        let now = now + INTERVAL;
        committer.answered(Err(KafkaError::Canceled), now);
        assert!(committer.due(&ours, now).is_none(), "partitions can start after a slow commit");
        assert!(committer.is_behind() && committer.due(&ours, now + INTERVAL).is_some());
        committer.answered(Ok(()), now + INTERVAL);
        assert!(!committer.is_behind() && committer.due(&ours, now + INTERVAL * 2).is_none());
        mirror.set(&place, Some(3));
        assert!(committer.due(&ours, now + INTERVAL).is_none(), "it rests");
        assert!(committer.due(&ours, now + INTERVAL * 2).is_some(), "a reset is mirrored");
    }
}
