//! Watches partitions for a few seconds, to find those that have a process and still do not move.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use oncesink::TopicPartition;
use oncesink::config::SinkSection;
use oncesink::kafka::{Monitor, NextRecord};
use oncesink::store::operator_rules::{CommandError, StatusRow};

use crate::diagnosis::{PartitionFacts, PartitionState, TRANSACTION_WATCH, diagnose, is_transaction_overdue};
use crate::output::now_ms;
use crate::registry::AnyStore;

/// A process that commits nothing for this long while records are waiting is shown as stalled. The sink's
/// `batch.linger` is added to it.
const STALLED_AFTER: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How long the first records of open transactions may take to arrive.
const FETCH_MAX: Duration = Duration::from_secs(10);

/// A process that was killed stays in its consumer group until its session times out, and a hanging one may
/// stay for good. If records are waiting, this watches the stored offsets until their owner commits
/// something.
pub(super) async fn find_stalls(store: &dyn AnyStore, sink: &SinkSection, facts: &mut [PartitionFacts<'_>]) {
    let rows: HashMap<&TopicPartition, &StatusRow> =
        facts.iter().filter_map(|facts| Some((facts.place, facts.row?))).collect();
    let mut suspects = Vec::from_iter(facts.iter_mut().filter(|facts| {
        let has_backlog = facts.row.zip(facts.ends).is_some_and(|(row, ends)| row.offset < ends.last_stable);
        has_backlog && diagnose(facts).state == PartitionState::Running
    }));
    let (began, limit) = (Instant::now(), STALLED_AFTER + sink.batch.linger);
    while !suspects.is_empty() && began.elapsed() < limit {
        tokio::time::sleep(POLL_INTERVAL).await;
        let now: Result<Vec<StatusRow>, CommandError> = store.status(&sink.group).await;
        // A process works through its partitions in turn, so a commit in any of them shows that it is alive.
        for row in now.iter().flatten() {
            if let Some(before) = rows.get(&row.place).filter(|before| before.offset != row.offset) {
                suspects.retain(|facts| facts.row.is_none_or(|suspect| suspect.owner != before.owner));
            }
        }
    }
    suspects.into_iter().for_each(|facts| facts.stalled_for = Some(limit));
}

/// Marks the partitions that wait for an overdue transaction of a producer.
pub(super) async fn find_open_transactions(
    monitor: &Monitor,
    sink: &SinkSection,
    facts: &mut [PartitionFacts<'_>],
) -> Result<(), Box<dyn std::error::Error>> {
    let waits_at = |facts: &PartitionFacts<'_>| {
        let (offset, ends) = (facts.row?.offset, facts.ends?);
        let waits = offset >= ends.last_stable && offset < ends.high_watermark;
        (waits && diagnose(facts).state == PartitionState::Running)
            .then(|| (facts.place.clone(), ends.last_stable))
    };
    let waiting = Vec::from_iter(facts.iter().filter_map(waits_at));
    if waiting.is_empty() {
        return Ok(());
    }
    let mut times = monitor.record_times(&sink.group, true)?;
    let first_records = tokio::task::spawn_blocking(move || times.read(&waiting, FETCH_MAX)).await?;
    let suspects = Vec::from_iter(facts.iter_mut().filter(|facts| {
        let Some(NextRecord::At(then)) = first_records.get(facts.place) else { return false };
        is_transaction_overdue(
            TRANSACTION_WATCH,
            u64::try_from(now_ms() - then).ok().map(Duration::from_millis),
        )
    }));
    if !suspects.is_empty() {
        tokio::time::sleep(TRANSACTION_WATCH).await;
    }
    let later = monitor.ends(&Vec::from_iter(suspects.iter().map(|facts| facts.place.clone()))).await?;
    for (facts, later) in suspects.into_iter().zip(later) {
        facts.waits_for_transaction = Some(later?.last_stable) == facts.ends.map(|ends| ends.last_stable);
    }
    Ok(())
}
