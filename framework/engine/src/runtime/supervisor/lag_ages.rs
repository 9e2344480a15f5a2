//! Finds out since when a partition has been waiting, if no writer holds its next record.
//!
//! The partition may be paused, stopped, waiting for its turn, or held back by an open Kafka transaction. A
//! separate consumer reads the record's timestamp. Until then, the last timestamp that a writer has held stands
//! in for it, or else the time at which the lag was first seen. `oncesink_lag_seconds` thus has no gaps.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::Semaphore;

use crate::clients::kafka::{Monitor, NextRecord};
use crate::model::record::TopicPartition;
use crate::runtime::supervisor::live::{LiveSink, PartitionView, now};

const EVERY: Duration = Duration::from_secs(1);
/// Most waits end sooner than this, and are not worth a lookup.
const LOOK_UP_AFTER: Duration = Duration::from_secs(3);
/// The minimum time between two lookups, each of which needs a Kafka client.
const LOOK_UP_EVERY: Duration = Duration::from_secs(30);
const LOOK_UP_MAX: Duration = Duration::from_secs(5);

/// Limits the clients for lookups, because all sinks of a process may be waiting.
static LOOKUPS: Semaphore = Semaphore::const_new(2);

/// What is known about the first record of a partition that is not stored.
#[derive(Clone, Copy, Debug)]
pub(super) struct WaitingRecord {
    offset: i64,
    /// Its time in milliseconds since the Unix epoch, or `None` if only transaction markers are waiting.
    since: Option<i64>,
    /// The end of the partition when that time was last known. It says nothing about later records.
    end: i64,
    /// When the timestamp should be read, or `None` if it has been read.
    look_up_at: Option<Instant>,
}

impl WaitingRecord {
    /// Returns the time of the first waiting record, given the stored offset.
    pub(super) fn since(&self, stored: i64) -> Option<i64> {
        if stored < self.end { self.since } else { None }
    }

    /// Returns `None` if there is no lag. `held` is the timestamp of the next record, if a writer holds it.
    fn update(before: Option<Self>, view: &PartitionView, held: Option<i64>) -> Option<Self> {
        let (_, ends) = view.ends?;
        let end = ends.high_watermark;
        let offset = view.stored.filter(|stored| *stored < end)?.max(ends.log_start);
        let after = |delay| Some(Instant::now() + delay);

        if held.is_some() {
            return Some(Self { offset, since: held, end, look_up_at: None });
        }
        Some(match before.filter(|before| before.since.is_some() || before.end == end) {
            Some(before) if before.offset == offset => Self { end, ..before },
            Some(before) if (before.offset..before.end).contains(&offset) => {
                Self { offset, look_up_at: before.look_up_at.or(after(LOOK_UP_EVERY)), ..before }
            }
            _ => Self { offset, since: Some(now()), end, look_up_at: after(LOOK_UP_AFTER) },
        })
    }
}

/// Keeps the waiting records of a sink up to date, until the task is aborted.
pub(super) async fn watch(monitor: Monitor, group: Arc<str>, live: Arc<LiveSink>) {
    tokio::join!(follow_partitions(&live), look_up_timestamps(&monitor, &group, &live));
}

async fn follow_partitions(live: &LiveSink) {
    loop {
        tokio::time::sleep(EVERY).await;
        let partitions = live.partitions().clone();
        let before = live.waiting_records().clone();

        let updated = partitions.into_iter().filter_map(|(place, view)| {
            let held = live.held(&place, view.stored).1.and_then(|first| first.timestamp);
            let record = WaitingRecord::update(before.get(&place).copied(), &view, held)?;
            Some((place, record))
        });
        let updated = updated.collect();
        *live.waiting_records() = updated;
    }
}

async fn look_up_timestamps(monitor: &Monitor, group: &Arc<str>, live: &LiveSink) {
    loop {
        tokio::time::sleep(EVERY).await;
        let mut due = live.waiting_records().clone();
        due.retain(|_, record| record.look_up_at.is_some_and(|at| at <= Instant::now()));
        if due.is_empty() {
            continue;
        }

        let offsets = due.iter().map(|(place, record)| (place.clone(), record.offset)).collect();
        for (place, found) in look_up(monitor.clone(), Arc::clone(group), offsets).await {
            let Some(record) = due.remove(&place) else { continue };
            let since = match found {
                NextRecord::At(timestamp) => Some(timestamp),
                NextRecord::Undated => record.since,
                NextRecord::Nothing => None,
            };
            live.waiting_records().insert(place, WaitingRecord { since, look_up_at: None, ..record });
        }
        tokio::time::sleep(LOOK_UP_EVERY).await;
    }
}

/// Reads uncommitted records too, so that neither an open nor an aborted transaction delays the lookup.
async fn look_up(
    monitor: Monitor,
    group: Arc<str>,
    offsets: Vec<(TopicPartition, i64)>,
) -> HashMap<TopicPartition, NextRecord> {
    let _permit = LOOKUPS.acquire().await;
    let (sender, found) = tokio::sync::oneshot::channel();
    // A runtime would wait for a blocking task when it shuts down.
    std::thread::spawn(move || match monitor.record_times(&group, true) {
        Ok(mut reader) => drop(sender.send(reader.read(&offsets, LOOK_UP_MAX))),
        Err(error) => tracing::warn!("the age of the waiting records cannot be read: {error}"),
    });
    found.await.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::kafka::PartitionBounds;

    fn view(stored: i64, end: i64) -> PartitionView {
        let ends =
            PartitionBounds { log_start: 0, high_watermark: end, last_stable: end, leader_epoch: None };
        PartitionView { state: "running", stored: Some(stored), ends: Some((Some(stored), ends)) }
    }

    #[test]
    fn partition_keeps_its_age_between_turns_until_the_backlog_is_written() {
        let began = now();
        let in_turn = WaitingRecord::update(None, &view(10, 100), Some(1000));
        let between_turns = WaitingRecord::update(in_turn, &view(50, 120), None);
        assert_eq!(between_turns.unwrap().since(50), Some(1000));

        let later_records = WaitingRecord::update(between_turns, &view(120, 121), None);
        assert!(later_records.unwrap().since(120) >= Some(began));
        assert!(WaitingRecord::update(later_records, &view(121, 121), None).is_none());
    }
}
