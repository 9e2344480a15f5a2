//! The data of the status page, which is also the JSON at `/status`. `None` always means "not known".
//!
//! The JSON is documented in `docs/operations/status-page.md`. Members may be added, but not changed.

use oncesink::internal::store::pauses::PausedRowReason;
use oncesink::internal::unknown_fields::RecentField;
use serde::{Deserialize, Serialize};

use crate::commands::shared::cluster::StoredTopicStatus;
use crate::diagnosis::pauses::TopicOrSinkPause;
use crate::diagnosis::{PartitionState, SuggestedCommand};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StatusSnapshot {
    pub(crate) version: String,
    /// `run` or `monitor`.
    pub(crate) served_by: String,
    /// The host and the process id of the server.
    pub(crate) process: String,
    pub(crate) collected_at_ms: i64,
    pub(crate) interval_ms: u64,
    /// A snapshot that has not been replaced after this time is not served.
    pub(crate) stale_after_ms: u64,
    pub(crate) level: Severity,
    /// The headline of the page.
    pub(crate) summary: String,
    pub(crate) connections: Vec<ConnectionStatus>,
    /// The most severe problems come first.
    pub(crate) problems: Vec<StatusProblem>,
    /// The totals of all sinks and relays.
    pub(crate) flow: LagAndThroughput,
    pub(crate) sinks: Vec<SinkStatus>,
    /// The most frequent reasons come first.
    pub(crate) dead_letters: Vec<DeadLetterCount>,
    /// The newest events come first.
    pub(crate) events: Vec<OperatorEvent>,
}

/// How much attention a partition, a sink or a problem needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Severity {
    #[default]
    Ok,
    Notice,
    Warning,
    Critical,
}

impl Severity {
    pub(crate) fn of(state: PartitionState) -> Self {
        match state {
            PartitionState::Running => Self::Ok,
            PartitionState::Paused | PartitionState::Rebalancing | PartitionState::Claiming => Self::Notice,
            PartitionState::Blocked
            | PartitionState::Stalled
            | PartitionState::NoTopic
            | PartitionState::Unknown => Self::Warning,
            PartitionState::Stopped | PartitionState::Refused | PartitionState::NoProcess => Self::Critical,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ConnectionKind {
    Kafka,
    Database,
}

impl ConnectionKind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Kafka => "kafka",
            Self::Database => "database",
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ConnectionStatus {
    pub(crate) side: ConnectionKind,
    /// The brokers, or the URL of the database without its user, password and parameters.
    pub(crate) target: String,
    pub(crate) up: bool,
    pub(crate) error: Option<String>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct StatusProblem {
    pub(crate) level: Severity,
    pub(crate) sink: Option<String>,
    pub(crate) title: String,
    pub(crate) reason: Option<String>,
    /// The affected partitions, as `TOPIC/PARTITION`.
    pub(crate) partitions: Vec<String>,
    pub(crate) fixes: Vec<SuggestedCommand>,
    /// Whether each of the fixes is one command for all affected partitions.
    #[serde(default)]
    pub(crate) fixes_apply_to_all: bool,
    /// The further commands that each concern one of several partitions, such as `skip`.
    #[serde(default)]
    pub(crate) partition_fixes: Vec<SuggestedCommand>,
    /// Whether it keeps a sink from working although the state of no partition shows it.
    pub(crate) is_obstacle: bool,
}

/// Where the lag is heading. The total of several sinks is the greatest of their trends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum LagTrend {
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
pub(crate) struct LagAndThroughput {
    /// For a relay, this is the number of events in its outbox.
    pub(crate) lag_records: Option<i64>,
    /// Whether `lag_records` leaves out partitions whose lag is unknown.
    pub(crate) lag_is_partial: bool,
    pub(crate) lag_seconds: Option<f64>,
    pub(crate) records_per_second: Option<f64>,
    pub(crate) trend: LagTrend,
    pub(crate) catch_up_seconds: Option<f64>,
    pub(crate) history: Vec<HistoryPoint>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct HistoryPoint {
    pub(crate) at_ms: i64,
    pub(crate) lag_records: Option<i64>,
    pub(crate) records_per_second: Option<f64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum GroupKind {
    #[default]
    Sink,
    Relay,
    /// Another program, which keeps its offsets in a plain table.
    Consumer,
}

/// The status of one consumer group, which is a sink, a relay or another consumer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SinkStatus {
    pub(crate) name: String,
    pub(crate) kind: GroupKind,
    pub(crate) group: String,
    /// The database or cluster in which the group's offsets are stored.
    pub(crate) target: String,
    pub(crate) level: Severity,
    /// The state of the partition that needs the most attention.
    pub(crate) state: PartitionState,
    pub(crate) members: Option<usize>,
    pub(crate) flow: LagAndThroughput,
    pub(crate) outbox: Option<OutboxStatus>,
    pub(crate) pauses: Vec<TopicOrSinkPause>,
    /// The fields without a column that first occurred in the last seven days, the oldest first.
    #[serde(default)]
    pub(crate) new_fields: Vec<RecentField>,
    /// The most severe come first, and among those the ones that are furthest behind. The others are in the
    /// order of their names.
    pub(crate) partitions: Vec<PartitionStatus>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct OutboxStatus {
    pub(crate) table: String,
    pub(crate) waiting_events: i64,
    pub(crate) oldest_event_seconds: Option<i64>,
    pub(crate) dead_events: i64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PartitionStatus {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) level: Severity,
    pub(crate) state: PartitionState,
    pub(crate) state_reason: Option<String>,
    /// The decision that the partition waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) decision: Option<String>,
    /// The state in the offsets table. A process that dies cannot update it.
    pub(crate) stored_state: Option<String>,
    pub(crate) stored_state_reason: Option<String>,
    pub(crate) advice: Option<SuggestedCommand>,
    pub(crate) alternatives: Vec<SuggestedCommand>,
    pub(crate) topic_now: StoredTopicStatus,
    pub(crate) stored_offset: Option<i64>,
    pub(crate) log_start_offset: Option<i64>,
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
    /// Whether the sink is not expected to read the topic any more. The page leaves out such a partition.
    #[serde(skip)]
    pub(crate) is_retired: bool,
    #[serde(skip)]
    pub(crate) is_row_deleted: bool,
}

impl PartitionStatus {
    pub(crate) fn name(&self) -> String {
        format!("{}/{}", self.topic, self.partition)
    }

    pub(crate) fn is_paused_at_a_stop(&self) -> bool {
        let stored = self.state_reason.as_deref().zip(self.stored_offset);
        self.state == PartitionState::Paused
            && stored.is_some_and(|(reason, offset)| PausedRowReason::parse(reason, offset).is_also_stopped())
    }

    /// Returns its level, or that of a stop which its pause hides.
    pub(crate) fn worst_level(&self) -> Severity {
        if self.is_paused_at_a_stop() { Severity::of(PartitionState::Stopped) } else { self.level }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct DeadLetterCount {
    pub(crate) group: String,
    pub(crate) topic: String,
    pub(crate) reason: String,
    pub(crate) count: i64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct OperatorEvent {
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
