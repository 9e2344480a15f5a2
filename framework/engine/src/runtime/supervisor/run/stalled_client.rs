//! Tells the [`Watchdog`] what the consumer fails to do, and returns the activity that is overdue.
//!
//! Invariant: every check follows a response to the monitor, so an outage of Kafka replaces no client. A
//! partition counts only while its writer has room for records, so a slow database replaces none either.
//! Nor does a quota, which would apply to the new client too.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::threads::Threads;
use crate::clients::kafka::watchdog::{Activity, Overdue, RECONNECTS_WITHIN, Watchdog};
use crate::clients::kafka::{ConsumerSettings, PartitionBounds, TopicFacts, TopicState};
use crate::model::record::TopicPartition;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::state::PartitionMachine;

/// A writer whose queue was empty within this time had room for the records that arrived since the previous
/// check.
const FULL_MAX: Duration = Duration::from_secs(2);
/// The time that librdkafka gets for its own retry after a request has timed out.
const RETRY_MAX: Duration = Duration::from_secs(10);
/// The shortest limit for fetching. End offsets are read only once a second, so less is not significant.
const FETCH_LIMIT_MIN: Duration = Duration::from_secs(5);
/// A longer gap between two responses to the monitor is an outage.
const RESPONSE_GAP_MAX: Duration = Duration::from_secs(10);
/// Under a quota, partitions often wait for a few seconds. One that has waited this long counts as blocked.
const THROTTLED_WAIT_MAX: Duration = Duration::from_secs(10);
const QUOTA_WARNING_EVERY: Duration = Duration::from_secs(300);

const THROTTLED: &str = "Kafka throttles the sink, because a quota for its user or its client.id is used up. \
                         Raise that quota, or reduce the load of the clients that share it";

/// The watchdog of one consumer, with its time limits.
pub(super) struct ConsumerProgress {
    watchdog: Watchdog,
    fetch_limit: Duration,
    join_limit: Duration,
    last_response: Instant,
    last_throttled: Option<Instant>,
    last_quota_warning: Option<Instant>,
    /// librdkafka joins the group only if one of the topics exists.
    has_topic: bool,
    /// The topics that were deleted and created again. Their leader epochs start at 0, and librdkafka ignores
    /// leaders whose epochs are below those that it knows. Waiting for its retry is then pointless.
    recreated: HashSet<Arc<str>>,
}

impl ConsumerProgress {
    pub(super) fn new(settings: &ConsumerSettings) -> Self {
        let timeout = settings.socket_timeout();
        Self {
            watchdog: Watchdog::default(),
            fetch_limit: (timeout + timeout.min(RETRY_MAX))
                .max(FETCH_LIMIT_MIN)
                .max(3 * settings.statistics_interval()),
            join_limit: settings.poll_interval() + RETRY_MAX,
            last_response: Instant::now(),
            last_throttled: None,
            last_quota_warning: None,
            has_topic: false,
            recreated: HashSet::new(),
        }
    }

    pub(super) fn on_recreated(&mut self, topic: &Arc<str>) {
        self.recreated.insert(Arc::clone(topic));
    }

    /// Names the quota in the log, and as the reason for each partition that has long received nothing.
    pub(super) fn report_throttling(
        &mut self,
        starved: &HashSet<&TopicPartition>,
        sink_name: &str,
        live: &LiveSink,
    ) {
        let now = Instant::now();
        self.last_throttled = Some(now);

        if self.last_quota_warning.is_none_or(|last| now >= last + QUOTA_WARNING_EVERY) {
            self.last_quota_warning = Some(now);
            tracing::warn!("{sink_name}: {THROTTLED}");
        }

        for &place in starved {
            if self.watchdog.stalled_for(&Activity::Fetch(place.clone()), now) >= THROTTLED_WAIT_MAX {
                let mut stalls = live.stall_table();
                stalls.raise_expiring_stall(
                    RESPONSE_GAP_MAX,
                    place.into(),
                    StallCause::Kafka,
                    "",
                    THROTTLED,
                    now,
                );
            }
        }
    }

    /// Checks that no partition stays starved.
    pub(super) fn watch_fetches(&mut self, starved: &HashSet<&TopicPartition>) -> Option<Overdue> {
        self.watchdog
            .excuse(|activity| matches!(activity, Activity::Fetch(place) if !starved.contains(place)));

        // A broker may not answer a throttled client until its request times out, so the client gets its full
        // time after the throttling. The timers keep running, because `report_throttling` reads them.
        let was_throttled = self.last_throttled.is_some_and(|last| last.elapsed() < self.fetch_limit);
        let usual_limit = if was_throttled { Duration::MAX } else { self.fetch_limit };

        starved.iter().find_map(|&place| {
            let limit = if self.recreated.contains(&place.topic) { FETCH_LIMIT_MIN } else { usual_limit };
            self.observe(Activity::Fetch(place.clone()), true, limit)
        })
    }

    /// Checks that a join ends.
    pub(super) fn watch_join(
        &mut self,
        topics: &[TopicFacts],
        is_joining: bool,
        live: &LiveSink,
    ) -> Option<Overdue> {
        self.has_topic = topics.iter().any(|topic| matches!(topic.state, TopicState::Exists { .. }));
        self.observe(Activity::Join, is_joining && self.can_join(live), self.join_limit)
    }

    /// Checks that the group does not stay empty. This also finds a client that has not noticed its eviction.
    pub(super) fn watch_membership(&mut self, is_group_empty: bool, live: &LiveSink) -> Option<Overdue> {
        self.observe(Activity::JoinEmptyGroup, is_group_empty && self.can_join(live), RECONNECTS_WITHIN)
    }

    /// Returns false if the brokers have given a reason that would keep a new client out as well.
    fn can_join(&self, live: &LiveSink) -> bool {
        let stall_table = live.stall_table();
        self.has_topic
            && !stall_table.is_logged(&StallScope::Sink, StallCause::Group)
            && !stall_table.holds(&StallScope::Sink, StallCause::Login)
    }

    fn observe(&mut self, activity: Activity, is_stalled: bool, limit: Duration) -> Option<Overdue> {
        let now = Instant::now();
        if now > std::mem::replace(&mut self.last_response, now) + RESPONSE_GAP_MAX {
            self.watchdog.excuse(|_| true);
        }

        self.watchdog.observe(activity, is_stalled, limit, now)
    }
}

/// Returns the partitions that have lag and receive no records, although their writers have room.
pub(super) fn starved_partitions<'e>(
    ends: &'e [(TopicPartition, Option<i64>, PartitionBounds)],
    partitions: &PartitionMachine,
    threads: &Threads,
    live: &LiveSink,
) -> HashSet<&'e TopicPartition> {
    let starved = ends.iter().filter(|(place, stored, ends)| {
        let Some(partition) = partitions.get(place) else { return false };
        let writer = partition.writer().and_then(|writer| threads.writers().get(writer));
        partition.metric_label() == "running"
            && partition.stored == *stored
            && stored.is_some_and(|stored| stored < ends.last_stable)
            && !live.holds(place)
            && writer.is_some_and(|writer| writer.full_for() < FULL_MAX)
    });
    let mut starved: HashSet<&TopicPartition> = starved.map(|(place, ..)| place).collect();

    // A new client would pass over the same aborted records again, so no partition replaces it meanwhile.
    if threads.consumer().take_skipping().iter().any(|place| starved.contains(place)) {
        starved.clear();
    }

    starved
}
