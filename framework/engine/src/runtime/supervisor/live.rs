//! What metrics and health checks see of a running sink: the partitions that are here now, and what does not move.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use tokio::sync::watch;

use crate::clients::kafka::Ends;
use crate::model::record::TopicPartition;
use crate::model::store::Fence;
use crate::runtime::metrics::{Live, PartitionSeries, SinkSeries};
use crate::runtime::supervisor::sinks::Ended;
use crate::runtime::supervisor::standstill::{Cause, Scope, Standstills};
use crate::runtime::writer::{Buffered, First};

/// A loop that took no turn for this long hangs.
const HANGS_AFTER: Duration = Duration::from_secs(30);

/// The state of a partition that the group gave to a member that is no sink.
pub(crate) const ESTRANGED: &str = "elsewhere";

/// One partition as the supervisor last saw it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shown {
    pub(crate) state: &'static str,
    pub(crate) stored: Option<i64>,
    /// The ends, and the offset that was stored before they were read, if one was known.
    pub(crate) ends: Option<(Option<i64>, Ends)>,
}

/// A partition that runs here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Held {
    pub(crate) fence: Fence,
    pub(crate) stored: i64,
}

/// Shared between a sink's supervisor and those who look at it.
pub struct LiveSink {
    name: Arc<str>,
    group: Arc<str>,
    partitions: Mutex<BTreeMap<TopicPartition, Shown>>,
    standstills: Mutex<Standstills>,
    /// How many topics are read.
    topics: AtomicUsize,
    buffered: Mutex<Vec<Buffered>>,
    /// None while no loop runs: before the start, between two clients, after the end.
    pulse: Mutex<Option<Pulse>>,
    /// When something was last stored, of whatever partition.
    stored: Mutex<Option<Instant>>,
    /// The records whose offsets this process has stored. A relay counts its events instead.
    processed: AtomicU64,
    /// The offsets at which a run until the end stops.
    goal: Mutex<BTreeMap<TopicPartition, i64>>,
    /// The events that a relay last counted in its outbox.
    waiting_events: Mutex<Option<u64>>,
    joined: AtomicBool,
    ended: AtomicBool,
    /// Its first partition, which is all of a ledger. Only a relay listens.
    pub(crate) held: watch::Sender<Option<Held>>,
}

/// The supervisor's last turn, and the longest silence of the loops below it at that time.
#[derive(Clone, Copy, Debug)]
struct Pulse {
    at: Instant,
    slowest: Duration,
}

impl LiveSink {
    pub(crate) fn new(name: Arc<str>, group: Arc<str>) -> Self {
        Self {
            name,
            group,
            partitions: Mutex::default(),
            standstills: Mutex::default(),
            topics: AtomicUsize::new(0),
            buffered: Mutex::default(),
            pulse: Mutex::new(None),
            stored: Mutex::new(None),
            processed: AtomicU64::new(0),
            goal: Mutex::default(),
            waiting_events: Mutex::default(),
            joined: AtomicBool::new(false),
            ended: AtomicBool::new(false),
            held: watch::Sender::new(None),
        }
    }

    /// A relay tells of its events; of the records of its ledger nobody needs to hear.
    pub(crate) fn is_of_relay(&self) -> bool {
        !self.held.is_closed()
    }

    /// The brokers do not know a topic; told when that lasts.
    pub(crate) fn misses(&self, topic: &Arc<str>) {
        let why = match self.is_of_relay() {
            true => crate::model::outbox::no_ledger(&self.name, topic),
            false => "does not exist; waiting for it".to_owned(),
        };
        self.standstills().hints(Scope::Topic(Arc::clone(topic)), Cause::Topic, &why, Instant::now());
    }

    pub(crate) fn partitions(&self) -> MutexGuard<'_, BTreeMap<TopicPartition, Shown>> {
        self.partitions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_buffered(&self, buffered: Vec<Buffered>) {
        *self.buffered.lock().unwrap_or_else(PoisonError::into_inner) = buffered;
    }

    pub(crate) fn beat(&self, slowest: Duration) {
        *self.pulse.lock().unwrap_or_else(PoisonError::into_inner) =
            Some(Pulse { at: Instant::now(), slowest });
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
        let left = |(place, shown): (&TopicPartition, &Shown)| {
            Some(u64::try_from(goal.get(place)? - shown.stored?).unwrap_or(0))
        };
        self.partitions().iter().filter_map(left).reduce(u64::saturating_add)
    }

    /// The loops have ended: nothing is expected of them.
    pub(crate) fn rest(&self) {
        self.held.send_replace(None);
        *self.pulse.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    pub(crate) fn set_joined(&self, joined: bool) {
        self.joined.store(joined, Ordering::Relaxed);
    }

    pub(crate) fn set_topics(&self, topics: usize) {
        self.topics.store(topics, Ordering::Relaxed);
    }

    pub(crate) fn standstills(&self) -> MutexGuard<'_, Standstills> {
        self.standstills.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Something does not move: told once, and again when the cause changes. `outlook` is what people read of it in the log beside the reason.
    pub(crate) fn stands(&self, scope: Scope, cause: Cause, kind: &str, reason: &str, outlook: &str) {
        if self.standstills().stands(scope.clone(), cause, kind, reason, Instant::now()) {
            let (topic, partition) = scope.log_fields();
            tracing::warn!(topic, partition, "{}{reason}{outlook}", self.subject(&scope));
        }
    }

    /// Tells of what often passes, and has not.
    pub(crate) fn speak(&self) {
        let unsaid = self.standstills().unsaid(Instant::now());
        for (scope, reason) in unsaid {
            let (topic, partition) = scope.log_fields();
            tracing::warn!(topic, partition, "{}{reason}", self.subject(&scope));
        }
    }

    /// What held it up is gone; told when it was told of.
    pub(crate) fn moves(&self, scope: &Scope, cause: Cause) {
        let lasted = self.standstills().moves(scope, cause, Instant::now());
        if let Some(lasted) = lasted {
            let (topic, partition) = scope.log_fields();
            tracing::info!(
                topic,
                partition,
                "{}recovered after {:.1} s",
                self.subject(scope),
                lasted.as_secs_f64()
            );
        }
    }

    fn subject(&self, scope: &Scope) -> String {
        match scope {
            Scope::Sink => format!("{}: ", self.name),
            Scope::Topic(topic) => format!("{}: topic {topic}: ", self.name),
            Scope::Partition(place) => format!("{place}: "),
        }
    }

    /// A sink that ended as it was told to is neither unhealthy nor waited for. One that ended by itself does not work.
    pub(crate) fn end(&self, ended: &Ended) {
        self.rest();
        self.partitions().clear();
        let mut standstills = self.standstills();
        *standstills = Standstills::default();
        let why = match ended {
            Ended::Stopped | Ended::Reached | Ended::DrainPassed => {
                return self.ended.store(true, Ordering::Relaxed);
            }
            Ended::Short(places) => {
                let places: Vec<String> = places.iter().map(ToString::to_string).collect();
                format!("ended before reaching the end of {}", places.join(", "))
            }
            Ended::Refused(failure) | Ended::Fatal(failure) => format!("ended: {failure}"),
        };
        standstills.stands(Scope::Sink, Cause::Ended, "", &why, Instant::now());
    }

    /// Whether records of a partition are read and not yet committed.
    pub(crate) fn holds(&self, place: &TopicPartition) -> bool {
        self.held(place, None).0 > 0
    }

    /// Records held of a partition, and its first record that is not stored.
    fn held(&self, place: &TopicPartition, stored: Option<i64>) -> (u64, Option<First>) {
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

    fn series(&self, place: &TopicPartition, shown: &Shown) -> PartitionSeries {
        let (buffered_records, first) = self.held(place, shown.stored);
        let ends = shown.ends.map(|(_, ends)| ends);
        let before =
            |end: fn(&Ends) -> i64| shown.ends.and_then(|(stored, ends)| Some((end(&ends) - stored?).max(0)));
        PartitionSeries {
            group: self.group.to_string(),
            topic: place.topic.to_string(),
            partition: place.partition,
            lag_records: before(|ends| ends.high_watermark),
            lag_readable_records: before(|ends| ends.last_stable),
            lag_seconds: lag_seconds(shown, first, now()),
            stored_offset: shown.stored,
            high_watermark: ends.map(|ends| ends.high_watermark),
            last_stable_offset: ends.map(|ends| ends.last_stable),
            log_start_offset: ends.map(|ends| ends.log_start),
            buffered_records,
            state: shown.state,
        }
    }

    fn healthy_at(&self, now: Instant) -> Result<(), String> {
        let pulse = *self.pulse.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(pulse) = pulse else { return Ok(()) };
        let slowest = pulse.slowest.max(now.saturating_duration_since(pulse.at));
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

/// From facts: the age of the first record that is not stored, nothing at the end of what can be read, else unknown. `now` in milliseconds.
fn lag_seconds(shown: &Shown, first: Option<First>, now: i64) -> Option<f64> {
    match (first, shown.stored, shown.ends) {
        (Some(first), ..) => first.timestamp.map(|then| now.saturating_sub(then).max(0) as f64 / 1000.0),
        (None, Some(stored), Some((_, ends))) if stored >= ends.last_stable => Some(0.0),
        _ => None,
    }
}

impl Live for LiveSink {
    fn partition_series(&self) -> Vec<PartitionSeries> {
        self.partitions().iter().map(|(place, shown)| self.series(place, shown)).collect()
    }

    fn healthy(&self) -> Result<(), String> {
        self.healthy_at(Instant::now())
    }

    fn ready(&self) -> Result<(), String> {
        self.ready_at(Instant::now())
    }

    fn standing(&self) -> Vec<String> {
        self.standing_at(Instant::now())
    }

    fn sink_series(&self) -> Vec<SinkSeries> {
        if self.ended.load(Ordering::Relaxed) {
            return Vec::new();
        }
        let now = Instant::now();
        let up = self.ready_at(now).is_ok();
        let standstills = self.standstills();
        let count = |cause| standstills.lasting(now).filter(|(_, found, _)| *found == cause).count();
        let standstills = Cause::ALL.map(|cause| (cause.label(), count(cause))).to_vec();
        vec![SinkSeries { sink: self.name.to_string(), group: self.group.to_string(), up, standstills }]
    }
}

impl LiveSink {
    /// Returns the reason of each ongoing stall, with its partition if it concerns only one.
    #[doc(hidden)]
    pub fn stalls(&self) -> Vec<(Option<TopicPartition>, String)> {
        let standstills = self.standstills();
        let stalls = standstills.lasting(Instant::now()).map(|(scope, _, reason)| match scope {
            Scope::Sink => (None, reason.to_owned()),
            Scope::Topic(_) => (None, format!("{scope}: {reason}")),
            Scope::Partition(place) => (Some(place.clone()), reason.to_owned()),
        });
        stalls.collect()
    }

    /// A line for each thing that does not move, the sink as a whole first.
    fn standing_at(&self, now: Instant) -> Vec<String> {
        let standstills = self.standstills();
        standstills
            .lasting(now)
            .map(|(scope, _, reason)| format!("{}{reason}", self.subject(scope)))
            .collect()
    }

    /// Where some of its partitions move it works, whatever the others do.
    fn ready_at(&self, now: Instant) -> Result<(), String> {
        if self.ended.load(Ordering::Relaxed) {
            return Ok(());
        }
        let standing = self.standing_at(now);
        let because = |what: String| Err([vec![what], standing.clone()].concat().join("\n"));
        let mut partitions = self.partitions().clone();
        partitions.retain(|_, shown| shown.state != ESTRANGED);
        let standstills = self.standstills();
        if standstills.lasting(now).any(|(scope, ..)| *scope == Scope::Sink) {
            return Err(standing.join("\n"));
        }
        if !self.joined.load(Ordering::Relaxed) {
            return because(format!("group {}: not joined yet", self.group));
        }
        let mut stands =
            partitions.iter().map(|(place, shown)| (place, shown, standstills.lasts(place, now)));
        if let Some((place, ..)) =
            stands.clone().find(|(_, shown, stands)| !stands && shown.state == "claiming")
        {
            return because(format!("group {}: {place} is not claimed yet", self.group));
        }
        // A topic that waits for its table is not subscribed to, so it says nothing about those that are.
        let is_subscribed = |scope: &Scope, cause| matches!(scope, Scope::Topic(_)) && cause != Cause::Table;
        let topics =
            standstills.lasting(now).filter(|(scope, cause, _)| is_subscribed(scope, *cause)).count();
        let nothing_moves = match partitions.is_empty() {
            true => topics > 0 && topics >= self.topics.load(Ordering::Relaxed),
            false => stands.all(|(.., stands)| stands),
        };
        // All partitions have one database: one without records says nothing in its favour, only a commit does.
        let stored = *self.stored.lock().unwrap_or_else(PoisonError::into_inner);
        let is_out = standstills.since(Cause::Database, now).is_some_and(|since| stored < Some(since));
        if nothing_moves || is_out { Err(standing.join("\n")) } else { Ok(()) }
    }
}

/// Milliseconds since the epoch.
fn now() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
    i64::try_from(now).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests;
