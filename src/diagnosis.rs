//! Decides what to show for one partition: its state, its lag, the reason, and the command that helps.
//!
//! [`diagnose`] is a pure function, which everything that shows a state shares. The states have the same
//! names as in the log and in the metric `oncesink_partition_state`. A partition is `running` only if its row
//! and its consumer group both say so.

mod clusters;
pub(crate) mod pauses;

use std::fmt;
use std::time::Duration;

use oncesink::internal::command_hints::position_advice;
use oncesink::internal::custom_sink::stray_commit;
use oncesink::internal::kafka::{GroupMembers, PartitionBounds, TopicState};
use oncesink::internal::manual::RECOVERING_OFFSETS;
use oncesink::internal::store::halts::{
    ACCEPT_GAPS, HARMLESS_START, HaltKind, IF_RENAMED, NeededReset, SKIP_EXPIRED, WRITE_OVERTAKEN,
};
use oncesink::internal::store::pauses::{PauseScope, PausedRowReason, Pauses};
use oncesink::internal::store::{StoredState, missing_table_of, waits_at_record};
use oncesink::store::operator_rules::{LockedRow, StatusRow};
use oncesink::{TopicPartition, Topics, command_hints};
use serde::{Deserialize, Serialize};

use self::pauses::TopicOrSinkPause;
use crate::commands::shared::cluster::StoredTopicStatus;

/// A producer's transaction is overdue after this time, which is its default timeout.
const TRANSACTION_MAX: Duration = Duration::from_secs(60);
/// A short transaction can have records with old timestamps, so it must also be seen open for this long.
pub(crate) const TRANSACTION_WATCH: Duration = Duration::from_secs(3);

/// Returns whether a transaction is overdue, given how long it was seen open and the age of its first record.
pub(crate) fn is_transaction_overdue(watched: Duration, age: Option<Duration>) -> bool {
    watched >= TRANSACTION_WATCH && watched.max(age.unwrap_or_default()) >= TRANSACTION_MAX
}

/// Everything that is known about a partition, as the input of [`diagnose`]. `None` means that Kafka did not
/// report the value.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PartitionFacts<'f> {
    /// The name of the sink in suggested commands. It is left out if it is not known.
    pub(crate) sink: Option<&'f str>,
    pub(crate) place: &'f TopicPartition,
    /// `None` if the partition has no stored offset yet.
    pub(crate) row: Option<&'f StatusRow>,
    /// Where a partition without a stored offset is going to start.
    pub(crate) start: Option<i64>,
    /// Whether `start = "none"` keeps it from starting.
    pub(crate) needs_position: bool,
    /// Whether the partition lacks its row, although the record of its topic includes it.
    pub(crate) is_row_deleted: bool,
    /// Whether the stored offset is known to belong to another Kafka cluster.
    pub(crate) is_other_cluster: bool,
    /// The pauses that apply to partitions without a stored offset.
    pub(crate) pauses: Option<&'f Pauses>,
    /// Those of them that cover a topic or the sink, with their commands.
    pub(crate) wide_pauses: &'f [TopicOrSinkPause],
    /// The topics that the sink is configured to read, if its configuration is known.
    pub(crate) configured: Option<&'f Topics>,
    pub(crate) topic: Option<&'f TopicState>,
    /// The ends must be read after the row, so that the lag is never negative.
    pub(crate) ends: Option<&'f PartitionBounds>,
    pub(crate) group: Option<&'f GroupMembers>,
    /// Set by an observer that has seen readable records wait this long without a commit, if it considers
    /// that too long.
    pub(crate) stalled_for: Option<Duration>,
    /// Whether all readable records are written, and an overdue transaction holds back the later ones.
    pub(crate) waits_for_transaction: bool,
    /// Whether the sink supports `resume --dead-letter`.
    pub(crate) can_dead_letter: bool,
}

impl<'f> PartitionFacts<'f> {
    /// Returns the facts of a partition about which nothing is known yet.
    pub(crate) fn new(place: &'f TopicPartition) -> Self {
        Self {
            sink: None,
            place,
            row: None,
            start: None,
            needs_position: false,
            is_row_deleted: false,
            is_other_cluster: false,
            pauses: None,
            wide_pauses: &[],
            configured: None,
            topic: None,
            ends: None,
            group: None,
            stalled_for: None,
            waits_for_transaction: false,
            can_dead_letter: false,
        }
    }

    fn advice(
        &self,
        purpose: &str,
        command: &str,
        target: impl fmt::Display,
        options: &str,
    ) -> SuggestedCommand {
        SuggestedCommand::new(purpose, command_line(command, self.sink, target, options))
    }

    fn resume(&self, purpose: &str) -> SuggestedCommand {
        self.resume_with(purpose, "")
    }

    fn resume_with(&self, purpose: &str, options: &str) -> SuggestedCommand {
        let resume = ResumeCommandParts { sink: self.sink.map(str::to_owned), options: options.to_owned() };
        SuggestedCommand { resume: Some(resume), ..self.advice(purpose, "resume", self.place, options) }
    }

    /// A partition that was paused together with its topic or sink is resumed together with it.
    fn end_pause(&self, reason: Option<&str>) -> SuggestedCommand {
        let wide = self.wide_pauses.iter().find(|pause| pause.explains(self.place, reason));
        wide.map_or_else(|| self.resume("To continue"), |pause| pause.advice("To continue"))
    }

    fn skip(&self, row: &StatusRow) -> SuggestedCommand {
        let options = format!("--expect {} {REASON}", row.offset);
        let skip = self.advice("To skip the bad record", "skip", self.place, &options);
        SuggestedCommand { cost: Some("which loses it".to_owned()), ..skip }
    }

    fn skip_valid_record(&self, row: &StatusRow) -> SuggestedCommand {
        SuggestedCommand {
            purpose: format!("To skip the record at which {} waits", self.place),
            ..self.skip(row)
        }
    }

    fn create_table(&self) -> SuggestedCommand {
        let command =
            command_hints::command(format!("check --ddl {}", self.sink.unwrap_or_default()).trim_end());
        SuggestedCommand::new("To see how to create the table", command)
    }

    fn reset(&self, needed: NeededReset, row: &StatusRow) -> SuggestedCommand {
        self.advice(
            needed.purpose(),
            "reset",
            self.place,
            &format!("{} {REASON}", needed.options(row.offset)),
        )
    }

    fn skip_expired(&self, row: &StatusRow) -> SuggestedCommand {
        let purpose = format!("The stored offset has expired. {SKIP_EXPIRED}");
        SuggestedCommand { purpose, ..self.reset(NeededReset::Earliest, row) }
    }

    fn reset_topic(&self, purpose: &str, to: &str) -> SuggestedCommand {
        self.advice(purpose, "reset", &self.place.topic, &format!("--to {to} {REASON}"))
    }

    fn dead_letter(&self) -> Option<SuggestedCommand> {
        let purpose = "To save the bad records as dead letters and continue";
        self.can_dead_letter.then(|| self.resume_with(purpose, "--dead-letter"))
    }
}

fn command_line(command: &str, sink: Option<&str>, target: impl fmt::Display, options: &str) -> String {
    let sink = sink.map(|sink| format!("{sink} ")).unwrap_or_default();
    command_hints::command(format!("{command} {sink}{target} {options}").trim_end())
}

const REASON: &str = "--reason \"...\"";

/// The state of a partition as `status` and the status page show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum PartitionState {
    /// The partition needs an operator, because of a bad record or a stored offset that cannot be read from.
    Stopped,
    /// The stored offset belongs to another sink, table, topic or cluster.
    Refused,
    /// No live process owns the partition.
    #[serde(rename = "no process")]
    NoProcess,
    /// The partition's process keeps retrying after an error.
    Blocked,
    /// The partition has a process and waiting records, but nothing is committed.
    Stalled,
    /// The partition's topic does not exist.
    #[serde(rename = "no topic")]
    NoTopic,
    /// Kafka did not report whether a process owns the partition.
    Unknown,
    /// An operator paused the partition.
    Paused,
    /// The consumer group is assigning its partitions.
    Rebalancing,
    /// The partition is assigned to a process that has not claimed it in the database yet.
    Claiming,
    Running,
}

impl PartitionState {
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Stopped => "stopped",
            Self::Refused => "refused",
            Self::NoProcess => "no process",
            Self::Blocked => "blocked",
            Self::Stalled => "stalled",
            Self::NoTopic => "no topic",
            Self::Unknown => "unknown",
            Self::Paused => "paused",
            Self::Rebalancing => "rebalancing",
            Self::Claiming => "claiming",
            Self::Running => "running",
        }
    }

    /// Whether records are written as they arrive.
    pub(crate) fn is_flowing(self) -> bool {
        self == Self::Running
    }
}

impl fmt::Display for PartitionState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

/// A command to suggest. It is displayed as "PURPOSE, COST, run: COMMAND".
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SuggestedCommand {
    pub(crate) purpose: String,
    pub(crate) command: String,
    /// What the command loses, if its purpose does not say so. People are shown such a command after the
    /// others, whereas the order in JSON stays as scripts know it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cost: Option<String>,
    /// Set if the command resumes one partition.
    #[serde(skip)]
    resume: Option<ResumeCommandParts>,
}

/// The arguments of `resume` other than its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
struct ResumeCommandParts {
    sink: Option<String>,
    options: String,
}

impl SuggestedCommand {
    pub(crate) fn new(purpose: &str, command: String) -> Self {
        Self { purpose: purpose.to_owned(), command, cost: None, resume: None }
    }

    /// Returns the first start of a topic whose target is not harmed by repeated records.
    pub(crate) fn harmless_start(sink: &str, topic: &str) -> Self {
        let options = format!("--to earliest {REASON}");
        Self::new(HARMLESS_START, command_line("reset", Some(sink), topic, &options))
    }

    /// Returns whether the command can name several partitions.
    pub(crate) fn accepts_several(&self) -> bool {
        self.resume.is_some()
    }

    /// Returns the same advice for other partitions or topics, if its command accepts several.
    pub(crate) fn for_places(&self, places: &[String]) -> Option<Self> {
        let ResumeCommandParts { sink, options } = self.resume.as_ref()?;
        Some(Self::new(&self.purpose, command_line("resume", sink.as_deref(), places.join(" "), options)))
    }
}

impl fmt::Display for SuggestedCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cost = self.cost.as_ref().map(|cost| format!(", {cost}")).unwrap_or_default();
        write!(f, "{}{cost}, run: {}", self.purpose, self.command)
    }
}

/// The state, lag, reason and suggested commands that are shown for a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PartitionDiagnosis {
    pub(crate) state: PartitionState,
    pub(crate) topic_now: StoredTopicStatus,
    /// `None` if it is not known, or if the stored offset belongs to a deleted topic of the same name.
    pub(crate) high_watermark: Option<i64>,
    /// The distance from the stored offset, or from the future start, to the high watermark.
    pub(crate) lag: Option<i64>,
    /// Why the partition is not flowing.
    pub(crate) reason: Option<String>,
    /// The command that helps, if there is one.
    pub(crate) advice: Option<SuggestedCommand>,
    /// Other ways to continue, such as getting past bad records without fixing their cause.
    pub(crate) alternatives: Vec<SuggestedCommand>,
    /// False for the remaining offsets of a topic that the sink is not expected to read any more.
    pub(crate) is_wanted: bool,
}

impl PartitionDiagnosis {
    fn set(&mut self, state: PartitionState, reason: Option<&str>, advice: Option<SuggestedCommand>) {
        (self.state, self.reason, self.advice) = (state, reason.map(str::to_owned), advice);
    }
}

pub(crate) fn diagnose(facts: &PartitionFacts<'_>) -> PartitionDiagnosis {
    let topic_now =
        facts.topic.map_or(StoredTopicStatus::Unknown, |topic| StoredTopicStatus::new(topic, facts.row));
    // An offset says nothing about the log of another topic.
    let ends = facts.ends.filter(|_| topic_now != StoredTopicStatus::Recreated && !facts.is_other_cluster);
    let position = facts.row.map(|row| row.offset).or(facts.start.filter(|_| !facts.is_row_deleted));
    let mut diagnosis = PartitionDiagnosis {
        state: PartitionState::Unknown,
        topic_now,
        high_watermark: ends.map(|ends| ends.high_watermark),
        lag: ends.zip(position).map(|(ends, position)| (ends.high_watermark - position).max(0)),
        reason: None,
        advice: None,
        alternatives: Vec::new(),
        is_wanted: true,
    };

    let pause = facts.pauses.and_then(|pauses| pauses.reason(&PauseScope::Partition(facts.place.clone())));
    if facts.is_row_deleted {
        let reason = format!(
            "it has no stored offset. Either its row was deleted or moved to a copy of the topic, or only other \
             partitions have been given a position. See {RECOVERING_OFFSETS}"
        );
        let options = format!("--to OFFSET {REASON}");
        let advice = facts.advice(
            "To continue after the last record that was written",
            "reset",
            facts.place,
            &options,
        );
        diagnosis.set(PartitionState::Stopped, Some(&reason), Some(advice));
    } else if facts.row.is_none() && pause.is_some() {
        diagnosis.set(PartitionState::Paused, pause, Some(facts.end_pause(pause)));
    } else if facts.needs_position {
        let reason = format!("it has no stored offset, and start is \"none\". {}", position_advice());
        diagnosis.set(PartitionState::Stopped, Some(&reason), None);
    } else if !facts.row.is_some_and(|row| needs_operator(facts, row, ends, &mut diagnosis)) {
        diagnose_process(facts, &mut diagnosis);
    }

    if let Some((row, ends)) = facts.row.zip(ends) {
        diagnose_log(facts, row, ends, &mut diagnosis);
    }

    // A member that has the partition runs with a newer configuration than ours.
    let has_member = facts.group.is_some_and(|group| group.owner(facts.place).is_some());
    match facts.configured {
        Some(topics) if !topics.select(&facts.place.topic) && !has_member => {
            diagnosis.set(diagnosis.state, Some("the sink is not configured to read this topic"), None);
            (diagnosis.alternatives, diagnosis.is_wanted) = (Vec::new(), false);
        }
        // A topic that only matched a pattern may be deleted.
        Some(topics) if topic_now == StoredTopicStatus::Absent => {
            diagnosis.is_wanted = topics.is_named(&facts.place.topic)
        }
        _ => {}
    }
    clusters::explain(facts, &mut diagnosis);
    diagnosis
}

/// Adds what only the log shows, because no process has stored it in the row.
fn diagnose_log(
    facts: &PartitionFacts<'_>,
    row: &StatusRow,
    ends: &PartitionBounds,
    diagnosis: &mut PartitionDiagnosis,
) {
    match diagnosis.state {
        state @ (PartitionState::Paused | PartitionState::NoProcess) if row.offset < ends.log_start => {
            let (state, during) = match state {
                PartitionState::Paused => (PartitionState::Stopped, "the partition was paused"),
                _ => (state, "no process was reading them"),
            };
            let reason =
                format!("Kafka has deleted offsets {} to {} while {during}", row.offset, ends.log_start - 1);
            diagnosis.set(state, Some(&reason), Some(facts.skip_expired(row)));
        }
        PartitionState::Running | PartitionState::Unknown if facts.waits_for_transaction => {
            let reason = format!(
                "a producer's transaction at offset {} is still open, and Kafka delivers no later record until \
                 it ends. kafka-transactions.sh describe-producers shows the producer",
                ends.last_stable
            );
            diagnosis.set(PartitionState::Stalled, Some(&reason), None);
        }
        _ => {}
    }
}

/// Diagnoses a partition that no process would continue by itself. Returns whether it is one.
fn needs_operator(
    facts: &PartitionFacts<'_>,
    row: &StatusRow,
    ends: Option<&PartitionBounds>,
    diagnosis: &mut PartitionDiagnosis,
) -> bool {
    let reason = row.state_reason.as_deref();
    let kind = HaltKind::of(row.state.as_deref(), reason);
    let start_over = || Some(facts.reset_topic(NeededReset::Earliest.purpose(), "earliest"));
    let is_beyond = ends.is_some_and(|ends| row.offset > ends.high_watermark);
    let is_expired = ends.is_some_and(|ends| row.offset < ends.log_start);

    match (kind, diagnosis.topic_now) {
        (Some(HaltKind::Paused), _) => {
            let paused = reason.map(|reason| PausedRowReason::parse(reason, row.offset));
            let advice = facts.end_pause(paused.map(|paused| paused.pause));
            let reason = paused.map(|paused| paused.to_string());
            diagnosis.set(PartitionState::Paused, reason.as_deref(), Some(advice));
        }
        (_, StoredTopicStatus::Absent) => {
            let reason = "the topic does not exist any more";
            let advice = facts.reset_topic(
                "If it is created again with only new records (others would be written twice)",
                "earliest",
            );
            diagnosis.set(PartitionState::NoTopic, Some(reason), Some(advice));
        }
        (Some(HaltKind::OtherLog), _) => diagnosis.set(PartitionState::Refused, reason, start_over()),
        (_, StoredTopicStatus::Recreated) => {
            // A process that was reading the topic stops, and one that claims it later is refused.
            let state = if row.stored_state() == Some(StoredState::Stuck) {
                PartitionState::Stopped
            } else {
                PartitionState::Refused
            };
            let reason = "the topic was deleted and created again since its offsets were stored";
            diagnosis.set(state, Some(reason), start_over());
        }
        (Some(HaltKind::Renamed), _) => {
            let advice = facts.reset_topic(IF_RENAMED, "stored");
            diagnosis.set(PartitionState::Refused, reason, Some(advice));
        }
        (Some(HaltKind::NeedsReset(NeededReset::Earliest)), _) if is_expired => {
            diagnosis.set(PartitionState::Stopped, reason, Some(facts.skip_expired(row)));
        }
        (Some(HaltKind::NeedsReset(needed)), _) => {
            diagnosis.set(PartitionState::Stopped, reason, Some(facts.reset(needed, row)));
            if matches!(needed, NeededReset::Forward(_)) {
                diagnosis.alternatives.push(facts.reset_topic(WRITE_OVERTAKEN, "stored"));
            }
        }
        (Some(HaltKind::StrayCommit), _) => {
            let (purpose, options) = stray_commit::advice(reason.unwrap_or_default(), row.offset);
            let advice = facts.advice(purpose, "reset", facts.place, &format!("{options} {REASON}"));
            diagnosis.set(PartitionState::Stopped, reason, Some(advice));
        }
        _ if is_beyond => {
            let options = format!("--to OFFSET --expect {} {REASON}", row.offset);
            let advice = facts.advice("To continue from another offset", "reset", facts.place, &options);
            let reason = reason.filter(|_| kind.is_some()).unwrap_or("its log ends before the stored offset");
            diagnosis.set(PartitionState::Stopped, Some(reason), Some(advice));
        }
        (Some(_), _) if is_expired => {
            diagnosis.set(PartitionState::Stopped, reason, Some(facts.skip_expired(row)))
        }
        (Some(HaltKind::PurgedGap), _) => {
            let accept = command_line("resume", facts.sink, "--accept-damage", REASON);
            diagnosis.set(PartitionState::Stopped, reason, Some(SuggestedCommand::new(ACCEPT_GAPS, accept)));
        }
        (Some(HaltKind::PartialCommit), _) => {
            diagnosis.set(PartitionState::Stopped, reason, Some(facts.resume("To accept the gap")));
        }
        (Some(kind @ (HaltKind::BadRecord | HaltKind::TooManyBadRecords | HaltKind::Other)), _) => {
            diagnosis.set(PartitionState::Stopped, reason, Some(facts.resume("After fixing the cause")));
            diagnosis.alternatives.extend((kind == HaltKind::BadRecord).then(|| facts.skip(row)));
            diagnosis.alternatives.extend(facts.dead_letter().filter(|_| kind != HaltKind::Other));
        }
        (None, _) => return false,
    }
    true
}

/// Diagnoses a partition that flows if a process has it.
fn diagnose_process(facts: &PartitionFacts<'_>, diagnosis: &mut PartitionDiagnosis) {
    let stored = facts.row.and_then(StatusRow::stored_state);
    // The reason of a row that waits for its claim is the operator's explanation, and not a problem.
    let reason = match stored {
        Some(StoredState::Waiting) => None,
        _ => facts.row.and_then(|row| row.state_reason.as_deref()),
    };
    let run = || Some(SuggestedCommand::new("To start a process", command_hints::command("run")));

    match (facts.group, stored) {
        (Some(group), _) if group.members.is_empty() => {
            diagnosis.set(PartitionState::NoProcess, reason, run())
        }
        (_, Some(StoredState::Blocked)) => {
            let waits = |row: &&StatusRow| {
                waits_at_record(&LockedRow { offset: row.offset, state: row.state.clone() }, reason)
            };
            let row = facts.row.filter(waits);
            match row.and_then(|row| Some((row, missing_table_of(row.offset, reason?)?))) {
                Some((row, message)) => {
                    diagnosis.set(PartitionState::Blocked, Some(message), Some(facts.create_table()));
                    diagnosis.alternatives.push(facts.skip_valid_record(row));
                }
                None => diagnosis.set(
                    PartitionState::Blocked,
                    reason,
                    row.map(|row| facts.skip_valid_record(row)),
                ),
            }
        }
        (Some(group), _) if group.is_rebalancing => {
            let reason = "the consumer group is waiting for its members to join. A member that was killed \
                          is waited for until its session times out";
            diagnosis.set(PartitionState::Rebalancing, Some(reason), None);
        }
        // A static member stays in its group after it has shut down.
        (_, Some(StoredState::Ended)) => diagnosis.set(PartitionState::NoProcess, reason, run()),

        // No member of the consumer group is known to have the partition.
        (None, _) => {
            diagnosis.set(
                PartitionState::Unknown,
                Some("Kafka did not report the members of the consumer group"),
                None,
            );
        }
        (Some(group), _) if group.owner(facts.place).is_none() => {
            let reason = "it is not assigned to any member of the consumer group";
            diagnosis.set(PartitionState::NoProcess, Some(reason), None);
        }

        // A member has the partition.
        (Some(_), Some(StoredState::Running)) => match facts.stalled_for {
            Some(duration) => {
                let reason = format!(
                    "records are waiting, but none was committed for {} s. Its process is slow or hangs, \
                     Kafka throttles it because of a quota, it writes to another database, or it was killed \
                     and its session has not timed out yet",
                    duration.as_secs()
                );
                diagnosis.set(PartitionState::Stalled, Some(&reason), None);
            }
            None => diagnosis.set(PartitionState::Running, None, None),
        },
        (Some(_), _) if facts.row.is_none() => {
            let reason = "it has no stored offset. If this lasts, the offsets were lost or its process writes \
                          to another database; see the log of that process before you restart it";
            diagnosis.set(PartitionState::Claiming, Some(reason), None);
            // A process may have read less than the configured start before its offsets were lost. Only a lag
            // that counts the whole log cannot be too small.
            if facts.start != facts.ends.map(|ends| ends.log_start) {
                diagnosis.lag = None;
            }
        }
        (Some(_), _) => diagnosis.set(PartitionState::Claiming, None, None),
    }
}

#[cfg(test)]
mod tests;
