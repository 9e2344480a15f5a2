//! The data of the status page, which is also the JSON at `/status`. `None` always means "not known".
//!
//! The JSON is documented in `docs/operations/status-page.md`. Members may be added, but not changed.

use serde::{Deserialize, Serialize};

use crate::commands::cluster::TopicNow;
use crate::diagnosis::pauses::WidePause;
use crate::diagnosis::{Advice, State};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Snapshot {
    pub(crate) version: String,
    /// `run` or `monitor`.
    pub(crate) served_by: String,
    /// The host and the process id of the server.
    pub(crate) process: String,
    pub(crate) collected_at_ms: i64,
    pub(crate) interval_ms: u64,
    /// A snapshot that has not been replaced after this time is not served.
    pub(crate) stale_after_ms: u64,
    pub(crate) level: Level,
    /// The headline of the page.
    pub(crate) summary: String,
    pub(crate) connections: Vec<Connection>,
    /// The most severe problems come first.
    pub(crate) problems: Vec<Problem>,
    /// The totals of all sinks and relays.
    pub(crate) flow: Flow,
    pub(crate) sinks: Vec<Sink>,
    /// The most frequent reasons come first.
    pub(crate) dead_letters: Vec<DeadLetters>,
    /// The newest events come first.
    pub(crate) events: Vec<Event>,
}

/// How much attention something needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Level {
    #[default]
    Ok,
    Notice,
    Warning,
    Critical,
}

impl Level {
    pub(crate) fn of(state: State) -> Self {
        match state {
            State::Running => Self::Ok,
            State::Paused | State::Rebalancing | State::Claiming => Self::Notice,
            State::Blocked | State::Stalled | State::NoTopic | State::Unknown => Self::Warning,
            State::Stopped | State::Refused | State::NoProcess => Self::Critical,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Notice => "notice",
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Side {
    Kafka,
    Database,
}

impl Side {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Kafka => "kafka",
            Self::Database => "database",
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Connection {
    pub(crate) side: Side,
    /// The brokers, or the URL of the database without its user, password and parameters.
    pub(crate) target: String,
    pub(crate) up: bool,
    pub(crate) error: Option<String>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Problem {
    pub(crate) level: Level,
    pub(crate) sink: Option<String>,
    pub(crate) title: String,
    pub(crate) reason: Option<String>,
    /// The affected partitions, as `TOPIC/PARTITION`.
    pub(crate) partitions: Vec<String>,
    pub(crate) fixes: Vec<Advice>,
    /// Whether it keeps a sink from working although the state of no partition shows it.
    pub(crate) is_obstacle: bool,
}

/// Where the lag is heading. The total of several sinks is the greatest of their trends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Trend {
    CaughtUp,
    #[default]
    Unknown,
    CatchingUp,
    /// There is a backlog, but it has not been observed for long enough to see a trend.
    Behind,
    NotCatchingUp,
    /// Records are waiting in a partition that is not being processed.
    NotMoving,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Flow {
    /// For a relay, this is the number of events in its outbox.
    pub(crate) lag_records: Option<i64>,
    /// Whether `lag_records` leaves out partitions whose lag is unknown.
    pub(crate) lag_is_partial: bool,
    pub(crate) lag_seconds: Option<f64>,
    pub(crate) records_per_second: Option<f64>,
    pub(crate) trend: Trend,
    pub(crate) catch_up_seconds: Option<f64>,
    pub(crate) history: Vec<Point>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Point {
    pub(crate) at_ms: i64,
    pub(crate) lag_records: Option<i64>,
    pub(crate) records_per_second: Option<f64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Kind {
    #[default]
    Sink,
    Relay,
    /// Another program, which keeps its offsets in a plain table.
    Consumer,
}

/// One consumer group.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Sink {
    pub(crate) name: String,
    pub(crate) kind: Kind,
    pub(crate) group: String,
    /// Where its offsets are stored.
    pub(crate) target: String,
    pub(crate) level: Level,
    /// The state of the partition that needs the most attention.
    pub(crate) state: State,
    pub(crate) members: Option<usize>,
    pub(crate) flow: Flow,
    pub(crate) outbox: Option<Outbox>,
    pub(crate) pauses: Vec<WidePause>,
    /// The partitions that need attention come first.
    pub(crate) partitions: Vec<Partition>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Outbox {
    pub(crate) table: String,
    pub(crate) waiting_events: i64,
    pub(crate) oldest_event_seconds: Option<i64>,
    pub(crate) dead_events: i64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Partition {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) level: Level,
    pub(crate) state: State,
    pub(crate) state_reason: Option<String>,
    /// The state in the offsets table. A process that dies cannot update it.
    pub(crate) stored_state: Option<String>,
    pub(crate) stored_state_reason: Option<String>,
    pub(crate) advice: Option<Advice>,
    pub(crate) alternatives: Vec<Advice>,
    pub(crate) topic_now: TopicNow,
    pub(crate) stored_offset: Option<i64>,
    pub(crate) high_watermark_offset: Option<i64>,
    pub(crate) lag_records: Option<i64>,
    /// The age of the first record that has not been processed.
    pub(crate) lag_seconds: Option<f64>,
    /// Whether the lag is more than a partition has in normal operation.
    pub(crate) is_behind: bool,
    pub(crate) owner: Option<String>,
    pub(crate) owner_epoch: Option<i64>,
    pub(crate) updated_at_ms: Option<i64>,
    pub(crate) new_dead_letters: i64,
}

impl Partition {
    pub(crate) fn name(&self) -> String {
        format!("{}/{}", self.topic, self.partition)
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct DeadLetters {
    pub(crate) group: String,
    pub(crate) topic: String,
    pub(crate) reason: String,
    pub(crate) count: i64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Event {
    pub(crate) at_ms: i64,
    pub(crate) group: String,
    /// `TOPIC/PARTITION`, `TOPIC`, or the consumer group if the event applies to a whole sink.
    pub(crate) place: String,
    /// Whether it stands for the events of several partitions of `place`.
    pub(crate) is_combined: bool,
    pub(crate) kind: String,
    pub(crate) old_offset: Option<i64>,
    pub(crate) new_offset: Option<i64>,
    pub(crate) who: String,
    pub(crate) reason: String,
}
