//! Tells the [`Watchdog`] what the consumer fails to do, and replaces the consumer when that is overdue.
//!
//! Invariant: every check follows a response to the monitor, so an outage of Kafka replaces no client. A
//! partition counts only while its writer has room for records, so a slow database replaces none either.

use super::*;
use crate::clients::kafka::watchdog::{Activity, RECONNECTS_WITHIN, Watchdog};
use crate::clients::kafka::{ConsumerSettings, GroupProtocol, PartitionBounds, TopicFacts};
use crate::util::partition_log::log_partition;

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
    last_quota_warning: Option<Instant>,
    /// librdkafka joins the group only if one of the topics exists.
    has_topic: bool,
    /// The topics that were deleted and created again. Their leader epochs start at 0, and librdkafka ignores
    /// leaders whose epochs are below those that it knows. Waiting for its retry is then pointless.
    pub(super) recreated: HashSet<Arc<str>>,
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
            last_quota_warning: None,
            has_topic: false,
            recreated: HashSet::new(),
        }
    }
}

impl<S: Store> Supervisor<S> {
    /// Checks that the partitions with lag receive records.
    pub(super) fn watch_fetches(&mut self, ends: &[(TopicPartition, Option<i64>, PartitionBounds)]) {
        let starved = ends.iter().filter(|(place, stored, ends)| {
            let Some(partition) = self.partitions.get(place) else { return false };
            let writer = partition.writer().and_then(|writer| self.writers.get(writer));
            partition.state() == "running"
                && partition.stored == *stored
                && stored.is_some_and(|stored| stored < ends.last_stable)
                && !self.live.holds(place)
                && writer.is_some_and(|writer| writer.full_for() < FULL_MAX)
        });
        let mut starved: HashSet<&TopicPartition> = starved.map(|(place, ..)| place).collect();

        // A new client would pass over the same aborted records again, so no partition replaces it meanwhile.
        if self.consumer.take_skipping().iter().any(|place| starved.contains(place)) {
            starved.clear();
        }

        self.progress
            .watchdog
            .excuse(|activity| matches!(activity, Activity::Fetch(place) if !starved.contains(place)));
        if self.consumer.is_throttled() {
            self.report_throttling(&starved);
        }

        for place in starved {
            let is_recreated = self.progress.recreated.contains(&place.topic);
            let limit = if is_recreated { FETCH_LIMIT_MIN } else { self.progress.fetch_limit };
            self.observe_activity(Activity::Fetch(place.clone()), true, limit);
        }
    }

    /// Names the quota in the log, and as the reason for each partition that has long received nothing.
    fn report_throttling(&mut self, starved: &HashSet<&TopicPartition>) {
        let now = Instant::now();
        if self.progress.last_quota_warning.is_none_or(|last| now >= last + QUOTA_WARNING_EVERY) {
            self.progress.last_quota_warning = Some(now);
            tracing::warn!("{}: {THROTTLED}", self.settings.name);
        }

        for &place in starved {
            let waited = self.progress.watchdog.stalled_for(&Activity::Fetch(place.clone()), now);
            if waited >= THROTTLED_WAIT_MAX {
                let mut stalls = self.live.stall_table();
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

    /// Checks that a join ends. Only the classic protocol reports a join that yields no partitions.
    pub(super) fn watch_join(&mut self, topics: &[TopicFacts]) {
        self.progress.has_topic = topics.iter().any(|topic| matches!(topic.state, TopicState::Exists { .. }));
        let is_joining =
            (!self.joined || self.was_evicted) && self.settings.protocol == GroupProtocol::Cooperative;
        self.observe_activity(Activity::Join, is_joining && self.can_join(), self.progress.join_limit);
    }

    /// Checks that the group does not stay empty. This also finds a client that has not noticed its eviction.
    pub(super) fn watch_membership(&mut self, is_group_empty: bool) {
        self.observe_activity(Activity::JoinEmptyGroup, is_group_empty && self.can_join(), RECONNECTS_WITHIN);
    }

    /// Returns false if the brokers have given a reason that would keep a new client out as well.
    fn can_join(&self) -> bool {
        let stall_table = self.live.stall_table();
        self.progress.has_topic
            && !stall_table.is_logged(&StallScope::Sink, StallCause::Group)
            && !stall_table.holds(&StallScope::Sink, StallCause::Login)
    }

    fn observe_activity(&mut self, activity: Activity, is_stalled: bool, limit: Duration) {
        if self.stopping.is_some() || self.session_end.is_some() {
            return;
        }
        let now = Instant::now();
        if now > std::mem::replace(&mut self.progress.last_response, now) + RESPONSE_GAP_MAX {
            self.progress.watchdog.excuse(|_| true);
        }
        let Some(overdue) = self.progress.watchdog.observe(activity, is_stalled, limit, now) else { return };
        if let Activity::Fetch(place) = &overdue.activity {
            let cause = if self.consumer.is_throttled() { format!(". {THROTTLED}") } else { String::new() };
            log_partition!(error, place, "{}: {overdue}{cause}", self.settings.name);
            self.replace_client("starved");
        } else {
            tracing::error!("{}: {overdue}", self.settings.name);
            self.replace_client("join");
        }
    }
}
