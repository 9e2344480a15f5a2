//! The state of a running sink that metrics and health checks see: its current partitions and its stalls.

use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use tokio::sync::watch;

use crate::clients::kafka::PartitionBounds;
use crate::model::error::FailureCause;
use crate::model::record::TopicPartition;
use crate::model::store::Fence;
use crate::runtime::metrics::{LiveMetricsSource, PartitionMetrics, SinkMetrics};
use crate::runtime::supervisor::lag_ages::WaitingRecord;
use crate::runtime::supervisor::rollout::RolloutProgress;
use crate::runtime::supervisor::sinks::SinkOutcome;
use crate::runtime::supervisor::stalls::{StallCause, StallScope, StallTable};
use crate::runtime::writer::RetryWaits;
use crate::runtime::writer::{FirstRecordTime, SharedBufferedRecords};
use crate::util::names;

/// A loop that has not iterated for this long is considered hung.
const HANGS_AFTER: Duration = Duration::from_secs(30);

/// The state of a partition that the group assigned to a member that does not write to our target.
pub(crate) const ASSIGNED_ELSEWHERE: &str = "elsewhere";

/// The state of one partition, as the supervisor last published it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PartitionView {
    pub(crate) state: &'static str,
    pub(crate) stored: Option<i64>,
    /// The log's ends, with the offset that was known to be stored before they were read.
    pub(crate) ends: Option<(Option<i64>, PartitionBounds)>,
}

/// The fence and stored offset of a partition that is running in this process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RunningPartition {
    pub(crate) fence: Fence,
    pub(crate) stored: i64,
}

/// The live status of a running sink. The supervisor updates it, and metrics and health checks read it.
pub struct LiveSink {
    name: Arc<str>,
    group: Arc<str>,
    partitions: Mutex<BTreeMap<TopicPartition, PartitionView>>,
    stall_table: Mutex<StallTable>,
    /// The number of topics that the sink reads.
    topics: AtomicUsize,
    buffered: Mutex<Vec<SharedBufferedRecords>>,
    /// The first record that is not stored, for each partition with lag.
    waiting_records: Mutex<HashMap<TopicPartition, WaitingRecord>>,
    /// The last fence that this process had for each partition, including those that were revoked since.
    own_fences: Mutex<HashMap<TopicPartition, Fence>>,
    /// The supervisor's last heartbeat. It is `None` before the start, between two clients and after the end.
    heartbeat: Mutex<Option<Heartbeat>>,
    /// When an offset of any partition was last stored.
    stored: Mutex<Option<Instant>>,
    /// The records whose offsets this process has stored. A relay counts its events instead.
    processed: AtomicU64,
    /// The offsets at which a run until the end stops.
    goal: Mutex<BTreeMap<TopicPartition, i64>>,
    /// Whether a run until the end had written everything when it was stopped.
    is_stopped_at_end: AtomicBool,
    /// The events that a relay last counted in its outbox.
    waiting_events: Mutex<Option<u64>>,
    /// Whether the sink has passed its startup checks, and has not failed since.
    started: AtomicBool,
    rollout: Mutex<RolloutProgress>,
    /// Wakes the watcher of refused topics.
    pub(super) refused_claim: tokio::sync::Notify,
    joined: AtomicBool,
    ended: AtomicBool,
    /// Whether the future that ran the sink was dropped or has panicked.
    abandoned: AtomicBool,
    /// How long the records have waited whose handlers limit their retries.
    pub(crate) retry_waits: Arc<RetryWaits>,
    /// The sink's first partition, which is the only one of a relay's ledger. Only a relay subscribes to it.
    pub(crate) held: watch::Sender<Option<RunningPartition>>,
}

/// The time of the supervisor's last iteration, and the longest time for which the consumer or a writer had
/// then been unresponsive.
#[derive(Clone, Copy, Debug)]
struct Heartbeat {
    at: Instant,
    slowest: Duration,
}

impl LiveSink {
    pub(crate) fn new(name: Arc<str>, group: Arc<str>) -> Self {
        Self {
            name,
            group,
            retry_waits: Arc::default(),
            partitions: Mutex::default(),
            stall_table: Mutex::default(),
            topics: AtomicUsize::new(0),
            buffered: Mutex::default(),
            waiting_records: Mutex::default(),
            own_fences: Mutex::default(),
            heartbeat: Mutex::new(None),
            stored: Mutex::new(None),
            processed: AtomicU64::new(0),
            goal: Mutex::default(),
            is_stopped_at_end: AtomicBool::new(false),
            waiting_events: Mutex::default(),
            started: AtomicBool::new(false),
            rollout: Mutex::default(),
            refused_claim: tokio::sync::Notify::new(),
            joined: AtomicBool::new(false),
            ended: AtomicBool::new(false),
            abandoned: AtomicBool::new(false),
            held: watch::Sender::new(None),
        }
    }

    /// Returns whether this sink reads the ledger of a relay. A relay reports its events instead of the
    /// ledger's records.
    pub(crate) fn is_of_relay(&self) -> bool {
        !self.held.is_closed()
    }

    /// Records that the brokers do not know a topic. It is logged only if it lasts.
    pub(crate) fn report_missing_topic(&self, topic: &Arc<str>) {
        let why = match self.is_of_relay() {
            true => crate::model::outbox::no_ledger(&self.name, topic),
            false => "does not exist; waiting for it".to_owned(),
        };
        self.stall_table().raise_delayed_stall(
            StallScope::Topic(Arc::clone(topic)),
            StallCause::Topic,
            &why,
            Instant::now(),
        );
    }

    pub(crate) fn partitions(&self) -> MutexGuard<'_, BTreeMap<TopicPartition, PartitionView>> {
        self.partitions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_buffered(&self, buffered: Vec<SharedBufferedRecords>) {
        *self.buffered.lock().unwrap_or_else(PoisonError::into_inner) = buffered;
    }

    pub(super) fn waiting_records(&self) -> MutexGuard<'_, HashMap<TopicPartition, WaitingRecord>> {
        self.waiting_records.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn own_fences(&self) -> MutexGuard<'_, HashMap<TopicPartition, Fence>> {
        self.own_fences.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn beat(&self, slowest: Duration) {
        *self.heartbeat.lock().unwrap_or_else(PoisonError::into_inner) =
            Some(Heartbeat { at: Instant::now(), slowest });
    }

    pub(crate) fn has_stored(&self, now: Instant) {
        *self.stored.lock().unwrap_or_else(PoisonError::into_inner) = Some(now);
    }

    pub(crate) fn add_processed(&self, records: usize) {
        self.processed.fetch_add(records as u64, Ordering::Relaxed);
    }

    pub(crate) fn set_goal(&self, ends: &BTreeMap<TopicPartition, i64>) {
        self.goal.lock().unwrap_or_else(PoisonError::into_inner).clone_from(ends);
    }

    pub(crate) fn set_stopped_at_end(&self) {
        self.is_stopped_at_end.store(true, Ordering::Relaxed);
    }

    /// Returns whether a run until the end had reached every end, although its outcome is
    /// [`SinkOutcome::Stopped`].
    #[doc(hidden)]
    pub fn is_stopped_at_end(&self) -> bool {
        self.is_stopped_at_end.load(Ordering::Relaxed)
    }

    pub(crate) fn set_waiting_events(&self, events: i64) {
        *self.waiting_events.lock().unwrap_or_else(PoisonError::into_inner) = u64::try_from(events).ok();
    }

    /// Returns the number of records, or of a relay's events, that this process has completed.
    #[doc(hidden)]
    pub fn processed(&self) -> u64 {
        self.processed.load(Ordering::Relaxed)
    }

    /// Estimates what a run until the end still has to process here, or returns `None` before any claim.
    /// Transaction markers and compacted records make the estimate too high.
    #[doc(hidden)]
    pub fn remaining(&self) -> Option<u64> {
        if self.is_of_relay() {
            return *self.waiting_events.lock().unwrap_or_else(PoisonError::into_inner);
        }
        let goal = self.goal.lock().unwrap_or_else(PoisonError::into_inner);
        let left = |(place, shown): (&TopicPartition, &PartitionView)| {
            Some(u64::try_from(goal.get(place)? - shown.stored?).unwrap_or(0))
        };
        self.partitions().iter().filter_map(left).reduce(u64::saturating_add)
    }

    /// Clears the heartbeat after the loops have ended, so that they do not count as hung.
    pub(crate) fn clear_heartbeat(&self) {
        self.held.send_replace(None);
        *self.heartbeat.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    /// Records that the sink has passed its startup checks, and clears an earlier failure.
    pub(crate) fn set_started(&self) {
        self.started.store(true, Ordering::Relaxed);
        self.rollout().waits_for_other_program = false;
        self.clear_stall(&StallScope::Sink, StallCause::Ended);
    }

    /// Checks that the sink has passed its startup checks, and has not failed since.
    ///
    /// # Errors
    /// Returns the reason.
    #[doc(hidden)]
    pub fn started(&self) -> Result<(), String> {
        if self.started.load(Ordering::Relaxed) {
            return Ok(());
        }

        let reasons = self.stall_lines_at(Instant::now());
        Err(if reasons.is_empty() { format!("{}: starting", self.name) } else { reasons.join("\n") })
    }

    pub(super) fn rollout(&self) -> MutexGuard<'_, RolloutProgress> {
        self.rollout.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Checks that the other processes of this sink may be stopped, because this one could do their work.
    ///
    /// # Errors
    /// Returns the reason.
    #[doc(hidden)]
    pub fn can_take_over(&self) -> Result<(), String> {
        let progress = self.rollout().clone();
        if progress.waits_for_other_program {
            return Ok(());
        }
        self.started()?;

        let Some(obstacle) = progress.obstacle(&self.group) else { return Ok(()) };
        let mut lines = vec![format!("{}: {obstacle}", self.name)];
        // A problem with the stored offsets names its own cause, which the stalls would only repeat.
        if !matches!(progress.offsets, Some(Err(_))) {
            lines.extend(self.stall_lines_at(Instant::now()));
        }
        Err(lines.join("\n"))
    }

    pub(crate) fn set_joined(&self, joined: bool) {
        self.joined.store(joined, Ordering::Relaxed);
    }

    pub(crate) fn set_topics(&self, topics: usize) {
        self.topics.store(topics, Ordering::Relaxed);
    }

    pub(crate) fn stall_table(&self) -> MutexGuard<'_, StallTable> {
        self.stall_table.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Raises a stall. It is logged once, and again when its `kind` changes. `outlook` is appended to the
    /// reason in the log only.
    pub(crate) fn raise_stall(
        &self,
        scope: StallScope,
        cause: StallCause,
        kind: &str,
        reason: &str,
        outlook: &str,
    ) {
        if self.stall_table().raise_stall(scope.clone(), cause, kind, reason, Instant::now()) {
            let (topic, partition) = scope.log_fields();
            tracing::warn!(topic, partition, "{}{reason}{outlook}", self.log_prefix(&scope));
        }
    }

    /// Logs a warning for each usually transient problem that has lasted three seconds.
    pub(crate) fn log_lasting_stalls(&self) {
        let due = self.stall_table().take_due_warnings(Instant::now());
        for (scope, reason) in due {
            let (topic, partition) = scope.log_fields();
            tracing::warn!(topic, partition, "{}{reason}", self.log_prefix(&scope));
        }
    }

    /// Clears a stall. Logs the recovery only if the stall was logged.
    pub(crate) fn clear_stall(&self, scope: &StallScope, cause: StallCause) {
        let lasted = self.stall_table().clear_stall(scope, cause, Instant::now());
        if let Some(lasted) = lasted {
            let (topic, partition) = scope.log_fields();
            tracing::info!(
                topic,
                partition,
                "{}recovered after {:.1} s",
                self.log_prefix(scope),
                lasted.as_secs_f64()
            );
        }
    }

    fn log_prefix(&self, scope: &StallScope) -> String {
        match scope {
            StallScope::Sink => format!("{}: ", self.name),
            StallScope::Topic(topic) => format!("{}: topic {topic}: ", self.name),
            StallScope::Partition(place) => format!("{place}: "),
        }
    }

    /// Records that the sink has ended. A sink that was asked to stop counts as healthy and ready. One that
    /// ended by itself is reported as stalled.
    pub(crate) fn end(&self, ended: &SinkOutcome) {
        self.clear_heartbeat();
        self.partitions().clear();
        let mut stall_table = self.stall_table();
        *stall_table = StallTable::default();
        let why = match ended {
            SinkOutcome::Stopped | SinkOutcome::Reached | SinkOutcome::DrainPassed => {
                return self.ended.store(true, Ordering::Relaxed);
            }
            SinkOutcome::Short(places) => {
                format!("ended before reaching the end of {}", names::list(places))
            }
            SinkOutcome::Refused(failure) | SinkOutcome::Fatal(failure) => format!("ended: {failure}"),
        };
        self.started.store(false, Ordering::Relaxed);
        self.set_joined(false);
        let waits_for_other_program = matches!(ended, SinkOutcome::Refused(failure) if failure.has_cause(FailureCause::ConnectIsRunning));
        *self.rollout() = RolloutProgress { waits_for_other_program, ..RolloutProgress::default() };
        stall_table.raise_stall(StallScope::Sink, StallCause::Ended, "", &why, Instant::now());
    }

    /// Records that nobody runs the sink any more, although it was not asked to stop.
    pub(crate) fn abandon(&self) {
        self.abandoned.store(true, Ordering::Relaxed);
    }

    /// Returns whether a partition has records that were read but are not committed yet.
    pub(crate) fn holds(&self, place: &TopicPartition) -> bool {
        self.held(place, None).0 > 0
    }

    /// Returns the number of a partition's buffered records, and its first record that is not stored yet.
    pub(super) fn held(&self, place: &TopicPartition, stored: Option<i64>) -> (u64, Option<FirstRecordTime>) {
        let lanes = self.buffered.lock().unwrap_or_else(PoisonError::into_inner);
        let mut held = (0, None);
        for lane in lanes.iter() {
            let lane = lane.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some(here) = lane.get(place) {
                held.0 += here.records as u64;
                held.1 = held.1.or_else(|| here.first_at(stored?));
            }
        }
        held
    }

    fn series(&self, place: &TopicPartition, shown: &PartitionView) -> PartitionMetrics {
        let (buffered_records, first) = self.held(place, shown.stored);
        let since = first.and_then(|first| first.timestamp);
        let since = since.or_else(|| self.waiting_records().get(place)?.since(shown.stored?));
        let ends = shown.ends.map(|(_, ends)| ends);
        let before = |end: fn(&PartitionBounds) -> i64| {
            shown.ends.and_then(|(stored, ends)| Some((end(&ends) - stored?).max(0)))
        };
        PartitionMetrics {
            group: self.group.to_string(),
            topic: place.topic.to_string(),
            partition: place.partition,
            lag_records: before(|ends| ends.high_watermark),
            lag_readable_records: before(|ends| ends.last_stable),
            lag_seconds: lag_seconds(shown, since, now()),
            stored_offset: shown.stored,
            high_watermark: ends.map(|ends| ends.high_watermark),
            last_stable_offset: ends.map(|ends| ends.last_stable),
            log_start_offset: ends.map(|ends| ends.log_start),
            buffered_records,
            state: shown.state,
        }
    }

    fn require_runner(&self) -> Result<(), String> {
        if self.abandoned.load(Ordering::Relaxed) {
            return Err(format!(
                "{}: ended, because the future that ran it was dropped or has panicked",
                self.name
            ));
        }
        Ok(())
    }

    fn healthy_at(&self, now: Instant) -> Result<(), String> {
        self.require_runner()?;
        let heartbeat = *self.heartbeat.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(heartbeat) = heartbeat else { return Ok(()) };
        let slowest = heartbeat.slowest.max(now.saturating_duration_since(heartbeat.at));
        if slowest > HANGS_AFTER {
            return Err(format!(
                "group {}: an internal loop has been unresponsive for {} s",
                self.group,
                slowest.as_secs()
            ));
        }
        Ok(())
    }
}

/// Returns the age of the first record that is not stored. It is 0 if there is no lag, or if the lag has only
/// just been seen. The times are in milliseconds since the Unix epoch.
fn lag_seconds(shown: &PartitionView, since: Option<i64>, now: i64) -> Option<f64> {
    match since {
        Some(since) => Some(now.saturating_sub(since).max(0) as f64 / 1000.0),
        None => shown.stored.and(shown.ends).map(|_| 0.0),
    }
}

impl LiveMetricsSource for LiveSink {
    fn partition_series(&self) -> Vec<PartitionMetrics> {
        self.partitions().iter().map(|(place, shown)| self.series(place, shown)).collect()
    }

    fn healthy(&self) -> Result<(), String> {
        self.healthy_at(Instant::now())
    }

    fn ready(&self) -> Result<(), String> {
        self.ready_at(Instant::now())
    }

    fn standing(&self) -> Vec<String> {
        self.stall_lines_at(Instant::now())
    }

    fn sink_series(&self) -> Vec<SinkMetrics> {
        if self.ended.load(Ordering::Relaxed) && !self.abandoned.load(Ordering::Relaxed) {
            return Vec::new();
        }
        let now = Instant::now();
        let up = self.ready_at(now).is_ok();
        let stall_table = self.stall_table();
        let count = |cause| stall_table.lasting(now).filter(|(_, found, _)| *found == cause).count();
        let standstills = StallCause::ALL.map(|cause| (cause.label(), count(cause))).to_vec();
        vec![SinkMetrics { sink: self.name.to_string(), group: self.group.to_string(), up, standstills }]
    }
}

impl LiveSink {
    /// Returns the reason of each ongoing stall, with its partition if it concerns only one.
    #[doc(hidden)]
    pub fn stalls(&self) -> Vec<(Option<TopicPartition>, String)> {
        let stall_table = self.stall_table();
        let stalls = stall_table.lasting(Instant::now()).map(|(scope, _, reason)| match scope {
            StallScope::Sink => (None, reason.to_owned()),
            StallScope::Topic(_) => (None, format!("{scope}: {reason}")),
            StallScope::Partition(place) => (Some(place.clone()), reason.to_owned()),
        });
        stalls.collect()
    }

    /// Returns a line for each lasting stall, starting with those of the whole sink.
    fn stall_lines_at(&self, now: Instant) -> Vec<String> {
        let stall_table = self.stall_table();
        stall_table
            .lasting(now)
            .map(|(scope, _, reason)| format!("{}{reason}", self.log_prefix(scope)))
            .collect()
    }

    /// Checks readiness. A sink is ready if some of its partitions make progress, even if others are stalled.
    fn ready_at(&self, now: Instant) -> Result<(), String> {
        self.require_runner()?;
        if self.ended.load(Ordering::Relaxed) {
            return Ok(());
        }

        let standing = self.stall_lines_at(now);
        let because = |what: String| Err([vec![what], standing.clone()].concat().join("\n"));
        let mut partitions = self.partitions().clone();
        partitions.retain(|_, shown| shown.state != ASSIGNED_ELSEWHERE);
        let stall_table = self.stall_table();

        if stall_table.lasting(now).any(|(scope, ..)| *scope == StallScope::Sink) {
            return Err(standing.join("\n"));
        }
        if !self.joined.load(Ordering::Relaxed) {
            return because(format!("group {}: not joined yet", self.group));
        }

        let mut stands =
            partitions.iter().map(|(place, shown)| (place, shown, stall_table.lasts(place, now)));
        if let Some((place, ..)) =
            stands.clone().find(|(_, shown, stands)| !stands && shown.state == "claiming")
        {
            return because(format!("group {}: {place} is not claimed yet", self.group));
        }

        // A topic that waits for its table is not subscribed to, so it says nothing about those that are.
        let is_subscribed =
            |scope: &StallScope, cause| matches!(scope, StallScope::Topic(_)) && cause != StallCause::Table;
        let topics =
            stall_table.lasting(now).filter(|(scope, cause, _)| is_subscribed(scope, *cause)).count();
        let nothing_moves = match partitions.is_empty() {
            true => topics > 0 && topics >= self.topics.load(Ordering::Relaxed),
            false => stands.all(|(.., stands)| stands),
        };

        // All partitions use the same database. An idle partition does not show that it works, only a commit
        // does.
        let stored = *self.stored.lock().unwrap_or_else(PoisonError::into_inner);
        let is_out = stall_table.since(StallCause::Database, now).is_some_and(|since| stored < Some(since));
        if nothing_moves || is_out { Err(standing.join("\n")) } else { Ok(()) }
    }
}

/// Returns the current time in milliseconds since the Unix epoch.
pub(super) fn now() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
    i64::try_from(now).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests;
