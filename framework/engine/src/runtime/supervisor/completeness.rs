//! Tracks the time until which each topic is completely written. It reads the clock and then the end offsets,
//! and stores that time once the stored offsets have reached those ends.
//!
//! Record timestamps are not used, because they are unordered and an idle partition has none.
//!
//! Invariant: a time is read before the end offsets that belong to it. This module must not delay records, or
//! need a transaction for each partition.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::clients::kafka::{Monitor, TopicState};
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::{Mark, Store};
use crate::runtime::supervisor::starts::from_kafka;
use crate::runtime::supervisor::watch::SharedWatchList;

/// The pause after a round. The next one begins with the following poll, so rounds are 3 s apart.
const EVERY: Duration = Duration::from_millis(2500);
/// The timeout of one round. A round that hangs is abandoned, and the next one tries again.
const ROUND_MAX: Duration = Duration::from_secs(10);
/// A warning is logged once the rounds have failed for this long.
const WARN_AFTER: Duration = Duration::from_secs(60);
/// The maximum number of unreached marks that are kept for one topic.
const MARKS_MAX: usize = 64;

/// Tracks the marks of a sink's topics that the stored offsets have not reached yet.
pub(crate) struct CompletenessTracker {
    monitor: Monitor,
    cluster_id: Arc<str>,
    waiting: Mutex<HashMap<Arc<str>, UnreachedEndOffsets>>,
}

impl CompletenessTracker {
    pub(crate) fn new(monitor: Monitor, cluster_id: Arc<str>) -> Self {
        Self { monitor, cluster_id, waiting: Mutex::default() }
    }

    /// Takes the first marks. Call it before the end offsets for `until_end` are read, so that the run
    /// reaches these marks however much is produced in the meantime.
    pub(crate) async fn begin(&self, topics: &[Arc<str>]) -> Result<(), Failure> {
        let marks = self.with_ends(self.without_ends(topics).await?).await?;
        self.waiting()
            .extend(marks.into_iter().map(|mark| (Arc::clone(&mark.topic), UnreachedEndOffsets(vec![mark]))));
        Ok(())
    }

    /// Runs rounds until the task is aborted. If there are several processes, the one that has partition 0 of
    /// a topic reports for the whole topic.
    pub(crate) async fn watch<S: Store>(self: Arc<Self>, store: Arc<S>, watch_list: SharedWatchList) {
        let (mut last, mut has_warned) = (Instant::now(), false);
        loop {
            watch_list.next_query(EVERY).await;
            super::watch::next_poll().await;
            let ours = watch_list.get().places;
            let first = ours.keys().filter(|place| place.partition == 0);
            let topics: Vec<Arc<str>> = first.map(|place| Arc::clone(&place.topic)).collect();
            match self.note(&*store, &topics, ours).await {
                Ok(()) => (last, has_warned) = (Instant::now(), false),
                Err(failure) if !has_warned && last.elapsed() > WARN_AFTER => {
                    has_warned = true;
                    tracing::warn!("oncesink_complete_until is not advancing: {failure}; trying again");
                }
                Err(failure) => tracing::debug!("oncesink_complete_until was not updated: {failure}"),
            }
        }
    }

    /// Runs one round. `stored` has the offsets that are already known and need not be read. The store checks
    /// all offsets again before it accepts a mark.
    pub(crate) async fn note<S: Store>(
        &self,
        store: &S,
        topics: &[Arc<str>],
        mut stored: HashMap<TopicPartition, Option<i64>>,
    ) -> Result<(), Failure> {
        let round = async {
            let marks = self.without_ends(topics).await?;
            let others: Vec<TopicPartition> =
                marks.iter().flat_map(Mark::places).filter(|place| !stored.contains_key(place)).collect();
            if !others.is_empty() {
                stored
                    .extend(store.rows(&others).await?.into_iter().map(|row| (row.place, Some(row.offset))));
            }

            let marks = self.with_ends(marks).await?;
            let reached = |mark: Mark| {
                let stored: Vec<Option<i64>> = mark.places().map(|place| *stored.get(&place)?).collect();
                self.waiting().entry(Arc::clone(&mark.topic)).or_default().reached(mark, &stored)
            };
            let reached: Vec<Mark> = marks.into_iter().filter_map(reached).collect();
            if reached.is_empty() { Ok(()) } else { store.note_complete(&reached).await }
        };

        tokio::time::timeout(ROUND_MAX, round)
            .await
            .unwrap_or_else(|_| Err(Failure::fatal("no answer in time")))
    }

    /// Reads the time and then the partition counts, and returns marks whose ends are still unknown. A
    /// partition that is added later holds no record from before that time.
    async fn without_ends(&self, topics: &[Arc<str>]) -> Result<Vec<Mark>, Failure> {
        let time = jiff::Timestamp::now().as_millisecond();
        let topics = self.monitor.poll_topics(topics).await.map_err(from_kafka)?;
        let marks = topics.into_iter().filter_map(|topic| {
            let TopicState::Exists { id, partitions: partitions @ 1.. } = topic.state else { return None };
            let ends = (0..partitions).map(|_| i64::MAX).collect();
            Some(Mark::new(topic.name, id, Arc::clone(&self.cluster_id), time, ends))
        });
        Ok(marks.collect())
    }

    /// Fills in the end offsets, and drops the marks for which some partition reports none. The end is the
    /// high watermark, because records after an open transaction are in Kafka although they cannot be read
    /// yet.
    async fn with_ends(&self, marks: Vec<Mark>) -> Result<Vec<Mark>, Failure> {
        let places: Vec<TopicPartition> = marks.iter().flat_map(Mark::places).collect();
        let mut reported_ends = self.monitor.poll_ends(&places).await.map_err(from_kafka)?.into_iter();
        let whole = marks.into_iter().filter_map(|mark| {
            let of_topic = reported_ends.by_ref().take(mark.ends.len()).flatten();
            let ends: Vec<i64> = of_topic.map(|ends| ends.high_watermark).collect();
            (ends.len() == mark.ends.len()).then_some(Mark { ends, ..mark })
        });
        Ok(whole.collect())
    }

    fn waiting(&self) -> MutexGuard<'_, HashMap<Arc<str>, UnreachedEndOffsets>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The unreached marks of one topic, oldest first.
#[derive(Default)]
struct UnreachedEndOffsets(Vec<Mark>);

impl UnreachedEndOffsets {
    /// Adds a mark, and returns the newest mark that the `stored` offsets have reached. Those offsets must
    /// have been read before the new mark's ends.
    fn reached(&mut self, mark: Mark, stored: &[Option<i64>]) -> Option<Mark> {
        // A log that ends below a stored offset was truncated, so its current records have not been read.
        if mark.ends.iter().zip(stored).any(|(end, stored)| *stored > Some(*end)) {
            self.0.clear();
            return None;
        }
        self.0.retain(|earlier| earlier.topic_id == mark.topic_id);
        if self.0.len() >= MARKS_MAX {
            self.thin_out();
        }
        self.0.push(mark);
        let of = |partition: i32| *stored.get(usize::try_from(partition).ok()?)?;
        let newest = self.0.iter().rposition(|mark| mark.is_reached(of))?;
        self.0.drain(..=newest).next_back()
    }

    /// Drops the mark whose removal leaves the smallest gap, so that the time still advances evenly for a
    /// sink that is hours behind.
    fn thin_out(&mut self) {
        let gaps = self.0.iter().zip(self.0.iter().skip(2)).map(|(before, behind)| behind.time - before.time);
        if let Some((_, between)) = gaps.zip(1..).min() {
            self.0.remove(between);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round(
        marks: &mut UnreachedEndOffsets,
        time: i64,
        ends: &[i64],
        stored: &[Option<i64>],
    ) -> Option<i64> {
        let mark = Mark::new("t".into(), None, "c".into(), time, ends.to_vec());
        marks.reached(mark, stored).map(|mark| mark.time)
    }

    #[test]
    fn a_topic_that_never_rests_is_complete_until_the_newest_ends_that_all_partitions_reached() {
        let marks = &mut UnreachedEndOffsets::default();
        assert_eq!(round(marks, 1, &[10, 0], &[Some(10), None]), None);
        assert_eq!(round(marks, 2, &[20, 5], &[Some(15), Some(0)]), Some(1));
        assert_eq!(round(marks, 3, &[30, 5], &[Some(30), Some(4)]), None);
        assert_eq!(round(marks, 4, &[40, 5, 1], &[Some(40), Some(5), None]), Some(3));
    }

    #[test]
    fn a_log_that_ends_below_its_stored_offset_is_not_complete() {
        assert_eq!(round(&mut UnreachedEndOffsets::default(), 1, &[8], &[Some(10)]), None);
    }

    #[test]
    fn far_behind_marks_are_few_and_the_time_still_moves() {
        let marks = &mut UnreachedEndOffsets::default();
        for time in 1..5000 {
            let stored = (time - 1000).max(0);
            round(marks, time, &[time], &[Some(stored)]);
            assert!(marks.0.len() <= MARKS_MAX && marks.0[0].time - stored < 50, "{time}");
        }
    }
}
