//! Finds out whether a gap in the offsets of a batch may hide a delete.
//!
//! Kafka purges a tombstone from a compacted topic at the earliest `delete.retention.ms` after it has arrived.
//! An unread tombstone has arrived after the time until which its topic is complete, and after the last record
//! before it. If either time is recent, a gap can thus only have had superseded records and transaction markers.
//!
//! During a first load, the topic has not been complete yet. A tombstone then matters only if the partition
//! has written its key. Kafka still had that record, so it had not begun to count. The time of the
//! partition's first row therefore takes the place of the first time.
//!
//! Invariant: only a gap or the first batch of a claim costs a request, and an answer serves many batches. A
//! partition stops only for times that the store has just returned.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::attempt::{OpenedSink, WriteAttempt};
use super::transaction::TransactionOutcome;
use crate::clients::kafka::{Monitor, MonitorError, TopicCleanup};
use crate::model::batch::Part;
use crate::model::error::{Class, Failure};
use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::model::settings::OnExpired;
use crate::model::store::built_in::{BuiltInStore, StoredTimes};
use crate::model::store::halts::PURGED_GAP;
use crate::model::store::{Fence, Step, Store};
use crate::model::tables::needs_operator;
use crate::runtime::erased::OpenSink;
use crate::util::manual::RELOADING_A_TABLE;
use crate::util::partition_log::log_partition;

/// How long the settings of a topic, or the lack of a time until which it is complete, are remembered.
const REMEMBERED_MS: i64 = 60_000;

/// How old the times of a running sink without lag can be. `complete_until` is written only every few seconds.
const RUNNING_AGE_MAX_MS: i64 = 60_000;

/// In a topic that only compacts, no record expires, so this option has no other effect.
const ACCEPT_ALWAYS: &str =
    ". With on_expired = \"earliest\", such a gap is only logged, and deleted rows can stay in the target";

/// What the writers of a sink know about its topics with gaps.
#[derive(Debug)]
pub struct GapGuard {
    monitor: Monitor,
    on_expired: OnExpired,
    started_at: i64,
    topics: Mutex<HashMap<Arc<str>, KnownTopic>>,
    /// The claim under which each partition is known to have written a record.
    written: Mutex<HashMap<TopicPartition, Fence>>,
}

/// All times are milliseconds since 1970.
#[derive(Clone, Copy, Debug)]
struct KnownTopic {
    cleanup: TopicCleanup,
    read_at: i64,
    /// No gap needs the store to be asked before this time.
    is_harmless_until: i64,
}

impl WriteAttempt {
    /// Fails if a partition of the batch must stop at a gap. Also tells the sink which gaps are not due to
    /// compaction.
    pub(super) async fn examine_gaps(&mut self, sink: &OpenedSink) -> Result<(), TransactionOutcome> {
        let Some(guard) = &self.gaps else { return Ok(()) };

        let mut is_encoding_outdated = false;
        for part in self.batch.parts() {
            let topic = &part.topic_partition().topic;
            if !part.slice().has_gap() || !sink.sink.facts().deletes(topic) {
                continue;
            }

            let known = self.call("reading the topic's settings", guard.topic(topic));
            let known = known.await?.map_err(TransactionOutcome::RolledBack)?;

            match (known.cleanup, self.store.built_in()) {
                (TopicCleanup::Uncompacted, _) if part.slice().has_tombstone_after_gap() => {
                    part.slice().rule_out_compaction();
                    is_encoding_outdated = true;
                }
                (
                    TopicCleanup::Compacted { tombstone_retention_ms: Some(retention), also_deletes },
                    Some(store),
                ) if known.is_harmless_until <= now() => {
                    let examination = guard.reason_to_stop(store, part, retention, also_deletes);
                    let reason = self.call("reading complete_until", examination).await?;
                    if let Some(reason) = reason.map_err(TransactionOutcome::RolledBack)? {
                        return Err(TransactionOutcome::PurgedGap(part.topic_partition().clone(), reason));
                    }
                }
                _ => {}
            }
        }

        if is_encoding_outdated {
            self.batch.last_encoding = None;
        }
        Ok(())
    }

    /// Returns the partitions that delete, and whose first row may be in this batch.
    pub(super) fn partitions_that_may_be_unwritten(&self, sink: &dyn OpenSink) -> Vec<TopicPartition> {
        let Some(guard) = &self.gaps else { return Vec::new() };
        let written = guard.written();

        let may_be_first = |step: &&Step| {
            step.end.timestamp.is_some()
                && written.get(&step.place) != Some(&step.fence)
                && sink.facts().deletes(&step.place.topic)
        };
        self.steps.iter().filter(may_be_first).map(|step| step.place.clone()).collect()
    }
}

impl GapGuard {
    pub(crate) fn new(monitor: Monitor, on_expired: OnExpired) -> Self {
        Self { monitor, on_expired, started_at: now(), topics: Mutex::default(), written: Mutex::default() }
    }

    pub(super) fn note_committed(&self, steps: &[Step]) {
        let with_records = steps.iter().filter(|step| step.end.timestamp.is_some());
        self.written().extend(with_records.map(|step| (step.place.clone(), step.fence)));
    }

    async fn topic(&self, name: &Arc<str>) -> Result<KnownTopic, Failure> {
        let earlier = self.topics().get(name).copied();
        if let Some(known) = earlier.filter(|known| now() - known.read_at < REMEMBERED_MS) {
            return Ok(known);
        }

        let cleanup = match (self.monitor.cleanup(name).await, earlier) {
            (Ok(cleanup), _) => cleanup,
            (Err(MonitorError::Authorization(_)), _) => TopicCleanup::Unknown,
            (Err(_), Some(earlier)) => earlier.cleanup,
            (Err(error), None) => {
                return Err(Failure::new(
                    Class::Transient,
                    format!("reading the settings of {name}: {error}"),
                ));
            }
        };
        let known = KnownTopic { cleanup, read_at: now(), is_harmless_until: 0 };
        self.topics().insert(Arc::clone(name), known);
        Ok(known)
    }

    /// Returns the reason for a stop, if the part has a gap that may hide a delete. A sink that continues after
    /// expired records only reports it.
    async fn reason_to_stop(
        &self,
        store: &dyn BuiltInStore,
        part: &Part,
        tombstone_retention_ms: i64,
        also_deletes: bool,
    ) -> Result<Option<String>, Failure> {
        // The tenth spares a sink that is barely behind, since Kafka counts from a cleaning after the arrival.
        let age_max = tombstone_retention_ms.saturating_add(tombstone_retention_ms / 10);
        let Some(Interval { from, to }) = self.purged_gap(store, part, age_max).await? else {
            return Ok(None);
        };

        let place = part.topic_partition();
        let remedy = match also_deletes {
            true => "Compare the target with its source".to_owned(),
            false => format!("To be sure, see {RELOADING_A_TABLE}"),
        };
        let reason = format!(
            "{PURGED_GAP}: offsets {from} to {} have no record, and the sink was behind for longer than the topic's \
             delete.retention.ms. {remedy}",
            to - 1
        );
        if self.on_expired == OnExpired::Stop {
            let lasting = if also_deletes { "" } else { ACCEPT_ALWAYS };
            return Ok(Some(format!("{reason}. A longer delete.retention.ms prevents this{lasting}")));
        }

        store.accept_gap(place, &reason).await?;
        log_partition!(
            warn,
            place,
            "{place}: {reason}. Because of on_expired, this and later gaps are accepted until the topic has caught up"
        );
        Ok(None)
    }

    /// Returns the first gap of a part before which both times are older than `age_max`.
    async fn purged_gap(
        &self,
        store: &dyn BuiltInStore,
        part: &Part,
        age_max: i64,
    ) -> Result<Option<Interval>, Failure> {
        let (place, began) = (part.topic_partition(), now());
        let may_be_old =
            |time: Option<i64>| time.is_none_or(|time| is_old(time, began, self.started_at, age_max));
        let gaps = part.slice().gaps(part.interval());
        let gaps = Vec::from_iter(gaps.filter(|gap| may_be_old(gap.previous_timestamp)));
        if gaps.is_empty() {
            return Ok(None);
        }

        let StoredTimes { complete_until, first_rows, last_record } = match store.stored_times(place).await {
            // The role may lack the privilege, in which case no time is written either.
            Err(failure) if failure.sql_state.as_deref().is_some_and(|state| needs_operator(Some(state))) => {
                StoredTimes::default()
            }
            answer => answer.map_err(|failure| failure.with_class(Class::Transient))?,
        };

        let first_row = last_record.and(first_rows.get(&place.partition).copied());
        if complete_until.or(first_row).is_some_and(|time| may_be_old(Some(time))) {
            let purged = gaps.into_iter().find(|gap| may_be_old(gap.previous_timestamp.or(last_record)));
            return Ok(purged.map(|gap| gap.offsets));
        }

        let is_harmless_until = match complete_until.or(first_rows.into_values().min()) {
            Some(earliest) => earliest.saturating_add(age_max),
            None => began + age_max.clamp(1000, REMEMBERED_MS),
        };
        if let Some(known) = self.topics().get_mut(&place.topic) {
            known.is_harmless_until = is_harmless_until;
        }
        Ok(None)
    }

    fn topics(&self) -> MutexGuard<'_, HashMap<Arc<str>, KnownTopic>> {
        self.topics.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn written(&self) -> MutexGuard<'_, HashMap<TopicPartition, Fence>> {
        self.written.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// With a very short retention, a sink that keeps up would otherwise stop at the marker of a transaction.
fn is_old(time: i64, now: i64, started_at: i64, age_max: i64) -> bool {
    now.saturating_sub(time) > if time >= started_at { age_max.max(RUNNING_AGE_MAX_MS) } else { age_max }
}

fn now() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_retention_counts_only_for_times_before_the_start() {
        let (started_at, age_max) = (100_000, 110);
        assert!(is_old(99_000, 105_000, started_at, age_max));
        assert!(!is_old(101_000, 105_000, started_at, age_max));
        assert!(is_old(101_000, 162_000, started_at, age_max));
    }
}
