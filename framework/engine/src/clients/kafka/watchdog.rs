//! The rule for replacing a Kafka client: one of its activities has made no progress for too long, although
//! another client reaches the brokers.
//!
//! librdkafka can stall for good without reporting an error, for example after a Metadata response that lists
//! no brokers. The rule therefore does not ask for a cause. For a consumer, the other client is the monitor.
//! For the monitor, it is the client that would replace it. The caller passes in the time.

use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};

use crate::model::record::TopicPartition;

/// The time within which a healthy client reconnects. librdkafka's longest back-off is ten seconds.
pub(crate) const RECONNECTS_WITHIN: Duration = Duration::from_secs(15);

/// Something that a client is expected to get done.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Activity {
    Fetch(TopicPartition),
    /// Completing a join, which can include the wait for other members.
    Join,
    /// Becoming a member of a group that has none.
    JoinEmptyGroup,
    /// Getting a response to any of the monitor's requests.
    Request,
    ListOffsets(TopicPartition),
}

/// An activity that has made no progress within its time limit.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Overdue {
    pub(crate) activity: Activity,
    lasted: Duration,
}

impl fmt::Display for Overdue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.activity {
            Activity::Fetch(place) => {
                write!(f, "{place} has lag, but the Kafka client has fetched nothing from it")
            }
            Activity::Join | Activity::JoinEmptyGroup => {
                write!(f, "the brokers answer, but the Kafka client has not joined its consumer group")
            }
            Activity::Request => {
                write!(f, "the brokers answer, but the monitoring client has not reached them")
            }
            Activity::ListOffsets(place) => {
                write!(f, "the monitoring client has not found the end of {place}")
            }
        }?;
        write!(f, " for {} s: creating a new client", self.lasted.as_secs())
    }
}

/// Tracks since when each activity of one client has made no progress.
#[derive(Debug, Default)]
pub(crate) struct Watchdog(BTreeMap<Activity, Instant>);

impl Watchdog {
    /// Records whether an activity is stalled, and returns it once it has been so for `limit`. All timers
    /// then restart, because they belong to the client that is being replaced.
    pub(crate) fn observe(
        &mut self,
        activity: Activity,
        is_stalled: bool,
        limit: Duration,
        now: Instant,
    ) -> Option<Overdue> {
        if !is_stalled {
            self.0.remove(&activity);
            return None;
        }
        let lasted = now.saturating_duration_since(*self.0.entry(activity.clone()).or_insert(now));
        (lasted >= limit).then(|| {
            self.0.clear();
            Overdue { activity, lasted }
        })
    }

    /// Returns how long an activity has been stalled.
    pub(crate) fn stalled_for(&self, activity: &Activity, now: Instant) -> Duration {
        self.0.get(activity).map_or(Duration::ZERO, |since| now.saturating_duration_since(*since))
    }

    /// Stops the timers of the activities that the client cannot be blamed for at present.
    pub(crate) fn excuse(&mut self, is_excused: impl Fn(&Activity) -> bool) {
        self.0.retain(|activity, _| !is_excused(activity));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_activity_is_overdue_only_if_it_was_stalled_throughout() {
        let mut watchdog = Watchdog::default();
        let start = Instant::now();
        let mut is_overdue = |seconds, partition, is_stalled| {
            let activity = Activity::Fetch(TopicPartition::new("t", partition));
            let now = start + Duration::from_secs(seconds);
            watchdog.observe(activity, is_stalled, Duration::from_secs(10), now).is_some()
        };
        assert!(!is_overdue(0, 0, true));
        assert!(!is_overdue(0, 1, true));
        assert!(!is_overdue(9, 0, false));
        assert!(!is_overdue(10, 0, true), "progress restarts the timer");
        assert!(is_overdue(10, 1, true), "the progress of another partition does not");
        assert!(!is_overdue(20, 0, true), "the next client gets the full time");
    }
}
