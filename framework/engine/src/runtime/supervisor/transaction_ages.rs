//! Finds out since when an open Kafka transaction has held back a partition, for `oncesink_lag_seconds`.
//!
//! The sink's consumer cannot see the records of such a transaction, so a separate one reads the timestamp
//! of the first. Until it has done so, the time at which the transaction was first seen stands in for it.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::clients::kafka::{Monitor, NextRecord};
use crate::model::record::TopicPartition;
use crate::runtime::supervisor::live::{LiveSink, now};
use crate::runtime::writer::FirstRecordTime;

const EVERY: Duration = Duration::from_secs(1);
/// Most transactions end sooner than this, and are not worth a lookup.
const LOOK_UP_AFTER: Duration = Duration::from_secs(3);
/// The minimum time between two lookups, each of which needs a Kafka client.
const LOOK_UP_EVERY: Duration = Duration::from_secs(30);
const LOOK_UP_MAX: Duration = Duration::from_secs(5);

struct OpenTransaction {
    first: FirstRecordTime,
    /// When the timestamp should be read, or `None` if it has been read.
    look_up_at: Option<Instant>,
}

/// Publishes the first record of each transaction that holds back a partition, until the task is aborted.
pub(super) async fn watch(monitor: Monitor, group: Arc<str>, live: Arc<LiveSink>) {
    let mut open: HashMap<TopicPartition, OpenTransaction> = HashMap::new();
    let mut next_lookup = Instant::now();
    loop {
        live.set_held_back(open.iter().map(|(place, open)| (place.clone(), open.first)).collect());
        tokio::time::sleep(EVERY).await;
        open = still_open(&live, open);
        let is_due =
            |open: &OpenTransaction| open.look_up_at.is_some_and(|at| at.max(next_lookup) <= Instant::now());
        let due = open.iter().filter(|(_, open)| is_due(open));
        let due = Vec::from_iter(due.map(|(place, open)| (place.clone(), open.first.from)));
        if due.is_empty() {
            continue;
        }
        next_lookup = Instant::now() + LOOK_UP_EVERY;
        for (place, record) in look_up(monitor.clone(), Arc::clone(&group), due).await {
            let Some(open) = open.get_mut(&place) else { continue };
            open.look_up_at = None;
            if let NextRecord::At(timestamp) = record {
                open.first.timestamp = Some(timestamp);
            }
        }
    }
}

fn still_open(
    live: &LiveSink,
    mut before: HashMap<TopicPartition, OpenTransaction>,
) -> HashMap<TopicPartition, OpenTransaction> {
    let partitions = live.partitions();
    let open = partitions.iter().filter_map(|(place, view)| {
        let from = view.held_back_at()?;
        let known = before.remove(place).filter(|known| known.first.from == from);
        let new = || OpenTransaction {
            first: FirstRecordTime { from, timestamp: Some(now()) },
            look_up_at: Some(Instant::now() + LOOK_UP_AFTER),
        };
        Some((place.clone(), known.unwrap_or_else(new)))
    });
    open.collect()
}

async fn look_up(
    monitor: Monitor,
    group: Arc<str>,
    offsets: Vec<(TopicPartition, i64)>,
) -> HashMap<TopicPartition, NextRecord> {
    let read = move || match monitor.record_times(&group, true) {
        Ok(mut reader) => reader.read(&offsets, LOOK_UP_MAX),
        Err(error) => {
            tracing::warn!("the age of an open Kafka transaction cannot be read: {error}");
            HashMap::new()
        }
    };
    tokio::task::spawn_blocking(read).await.unwrap_or_default()
}
