//! Describes what is wrong. Partitions with the same state and reason are combined into one problem.

use std::collections::{BTreeMap, BTreeSet};

use oncesink::internal::kafka::TopicState;
use oncesink::{TopicPartition, command_hints};

use super::assess::ProcessStalls;
use super::brokers::ClusterView;
use super::databases::StoredGroupState;
use super::snapshot::{
    ConnectionKind, ConnectionStatus, LagTrend, PartitionStatus, Severity, SinkStatus, StatusProblem,
};
use crate::diagnosis::pauses::TopicOrSinkPause;
use crate::diagnosis::{PartitionState, SuggestedCommand};
use crate::output::{counted, grouped};

/// How many partitions are listed one by one before a shorter form is used.
const LISTED: usize = 3;

pub(super) fn of_connections(connections: &[ConnectionStatus]) -> Vec<StatusProblem> {
    let problem = |connection: &ConnectionStatus| StatusProblem {
        level: Severity::Critical,
        title: format!("Cannot read from {}, so the lag is unknown", connection.target),
        reason: connection.error.clone(),
        ..StatusProblem::default()
    };
    connections.iter().filter(|connection| !connection.up).map(problem).collect()
}

/// `cluster` is `None` if the brokers did not answer, and `stalls` if the sink does not run in this process.
pub(super) fn of_sink(
    sink: &SinkStatus,
    stored: &StoredGroupState,
    cluster: Option<&ClusterView>,
    stalls: Option<&ProcessStalls>,
) -> Vec<StatusProblem> {
    let mut problems = of_states(sink, cluster);
    problems.extend(of_pauses(sink));
    if let Some(cluster) = cluster {
        problems.extend(of_unknown_lag(sink, cluster));
    }
    if let Some(reason) = &stored.ambiguity {
        problems.push(obstacle("The lag is unknown".to_owned(), reason, Vec::new()));
    }
    if let Some(Err(error)) = &stored.outbox {
        problems.push(obstacle("The outbox cannot be read".to_owned(), error, Vec::new()));
    }

    match (stalls, cluster) {
        (Some(stalls), _) => problems.extend(of_stalls(stalls, &problems)),
        // A process reports these topics among its stalls.
        (None, Some(cluster)) => problems.extend(of_missing_topics(sink, stored, cluster)),
        (None, None) => {}
    }

    if problems.is_empty() && sink.flow.trend == LagTrend::NotCatchingUp {
        let lag = grouped(sink.flow.lag_records.unwrap_or(0));
        let reason = format!(
            "the lag is {lag} and is not falling. Records arrive at least as fast as they are written"
        );
        let behind =
            sink.partitions.iter().filter(|partition| partition.is_behind).map(PartitionStatus::name);
        problems.push(warning("The lag is not falling".to_owned(), &reason, behind.collect()));
    }

    problems.into_iter().map(|problem| StatusProblem { sink: Some(sink.name.clone()), ..problem }).collect()
}

fn warning(title: String, reason: &str, partitions: Vec<String>) -> StatusProblem {
    StatusProblem {
        level: Severity::Warning,
        title,
        reason: Some(reason.to_owned()),
        partitions,
        ..StatusProblem::default()
    }
}

fn obstacle(title: String, reason: &str, partitions: Vec<String>) -> StatusProblem {
    StatusProblem { is_obstacle: true, ..warning(title, reason, partitions) }
}

/// Returns the pauses that no partition shows, because they only apply to partitions that appear later.
fn of_pauses(sink: &SinkStatus) -> Vec<StatusProblem> {
    let is_shown = |pause: &TopicOrSinkPause| {
        sink.partitions.iter().any(|partition| pause.is_ended_by(partition.advice.as_ref()))
    };
    let problems = sink.pauses.iter().filter(|pause| !is_shown(pause)).map(|pause| StatusProblem {
        level: Severity::Notice,
        title: match &pause.topic {
            Some(topic) => format!("Topic {topic} is paused for new partitions"),
            None => "The sink is paused for new partitions".to_owned(),
        },
        reason: Some(pause.reason.clone()),
        fixes: vec![pause.advice("To end the pause")],
        ..StatusProblem::default()
    });
    problems.collect()
}

/// Returns the name of a single partition, or the number of several.
fn subject(partitions: &[String]) -> String {
    match partitions {
        [only] => only.clone(),
        _ => counted(grouped(partitions.len() as i64), "partition"),
    }
}

fn sentence(subject: &str, count: usize, state: PartitionState) -> String {
    let (is, has) = if count == 1 { ("is", "has") } else { ("are", "have") };
    match state {
        PartitionState::NoProcess | PartitionState::NoTopic => format!("{subject} {has} {state}"),
        PartitionState::Unknown => format!("The state of {subject} is unknown"),
        PartitionState::Claiming => format!("{subject} {is} being claimed"),
        _ => format!("{subject} {is} {state}"),
    }
}

fn of_states(sink: &SinkStatus, cluster: Option<&ClusterView>) -> Vec<StatusProblem> {
    let members_error = cluster.and_then(|cluster| cluster.members.get(&sink.group)?.as_ref().err());
    let mut similar: BTreeMap<(PartitionState, Option<&String>), Vec<&PartitionStatus>> = BTreeMap::new();

    // The order must not depend on the lag, or a command would change while it is being copied.
    let mut troubled =
        Vec::from_iter(sink.partitions.iter().filter(|partition| partition.level > Severity::Ok));
    troubled.sort_by_key(|partition| (&partition.topic, partition.partition));
    for partition in troubled {
        let reason = match partition.state {
            // The failed connection to Kafka is already reported as a problem of its own.
            PartitionState::Unknown if cluster.is_none() => continue,
            PartitionState::Unknown => members_error.or(partition.state_reason.as_ref()),
            _ => partition.state_reason.as_ref(),
        };
        similar.entry((partition.state, reason)).or_default().push(partition);
    }

    let problem =
        |((state, reason), affected): ((PartitionState, Option<&String>), Vec<&PartitionStatus>)| {
            let partitions: Vec<String> = affected.iter().map(|partition| partition.name()).collect();
            let shared = shared_fixes(sink, &affected);
            let fixes_apply_to_all = shared.is_some();
            let fixes = shared.unwrap_or_else(|| separate_fixes(&affected));

            let title = sentence(&subject(&partitions), partitions.len(), state);
            let (level, title) = if affected.iter().all(|partition| partition.is_paused_at_a_stop()) {
                (Severity::of(PartitionState::Stopped), format!("{title}, and also stopped"))
            } else {
                (Severity::of(state), title)
            };
            StatusProblem {
                level,
                sink: None,
                title,
                reason: reason.cloned(),
                // The alternative for a missing table is a skip, which is rarely right and is shown only
                // once.
                partition_fixes: match state {
                    PartitionState::Blocked => Vec::new(),
                    _ => partition_fixes(&affected, &fixes),
                },
                fixes_apply_to_all,
                fixes,
                is_obstacle: false,
                partitions,
            }
        };
    similar.into_iter().map(problem).collect()
}

/// Returns the commands that help all of these partitions at once, if there are such commands.
fn shared_fixes(sink: &SinkStatus, affected: &[&PartitionStatus]) -> Option<Vec<SuggestedCommand>> {
    let first = affected.first()?;
    if affected.iter().all(|partition| partition.advice == first.advice) {
        return Some(first.advice.iter().chain(&first.alternatives).cloned().collect());
    }
    let places = places(sink, affected);
    let shared = |partition: &PartitionStatus| {
        let all = partition.advice.iter().chain(&partition.alternatives);
        Vec::from_iter(all.filter_map(|advice| advice.for_places(&places)))
    };
    let together = shared(first);
    (!together.is_empty() && affected.iter().all(|partition| shared(partition) == together))
        .then_some(together)
}

/// Returns the alternatives that cannot name several partitions, unless they are among the `shown` commands.
fn partition_fixes(affected: &[&PartitionStatus], shown: &[SuggestedCommand]) -> Vec<SuggestedCommand> {
    let mut known = BTreeSet::from_iter(shown.iter().map(|fix| &fix.command));
    let alternatives = affected.iter().flat_map(|partition| &partition.alternatives);
    alternatives.filter(|fix| !fix.accepts_several() && known.insert(&fix.command)).cloned().collect()
}

/// Returns the command of each partition, without listing one for each of many.
fn separate_fixes(affected: &[&PartitionStatus]) -> Vec<SuggestedCommand> {
    let mut fixes: Vec<SuggestedCommand> =
        affected.iter().filter_map(|partition| partition.advice.clone()).collect();
    fixes.dedup();
    if fixes.len() > LISTED {
        fixes.truncate(1);
        fixes.push(SuggestedCommand::new(
            "To list the commands for the others",
            command_hints::command("status"),
        ));
    }
    fixes
}

/// Names the partitions for `resume`. A topic stands for several of its partitions, unless resuming the topic
/// would also end another stop or pause.
fn places(sink: &SinkStatus, affected: &[&PartitionStatus]) -> Vec<String> {
    let mut topics: BTreeMap<&String, Vec<String>> = BTreeMap::new();
    for partition in affected {
        topics.entry(&partition.topic).or_default().push(partition.name());
    }
    let places = topics.into_iter().flat_map(|(topic, names)| {
        let of_topic = sink.partitions.iter().filter(|partition| partition.topic == *topic);
        let halted = of_topic
            .filter(|partition| matches!(partition.state, PartitionState::Stopped | PartitionState::Paused));
        let is_all = halted.count() == names.len() && sink.pauses.is_empty();
        if is_all && names.len() > 1 { vec![topic.clone()] } else { names }
    });
    places.collect()
}

fn of_unknown_lag(sink: &SinkStatus, cluster: &ClusterView) -> Vec<StatusProblem> {
    let mut by_reason: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for partition in sink.partitions.iter().filter(|partition| partition.lag_records.is_none()) {
        let place = TopicPartition::new(partition.topic.as_str(), partition.partition);
        let starts = cluster.starts.get(&sink.group).filter(|_| partition.stored_offset.is_none());
        if let (Some(TopicState::Error(reason)), ..) | (_, Some(Err(reason)), _) | (.., Some(Err(reason))) =
            (cluster.topics.get(&place.topic), cluster.ends.get(&place), starts)
        {
            by_reason.entry(reason).or_default().push(partition.name());
        }
    }
    let problem = |(reason, partitions): (&str, Vec<String>)| {
        warning(format!("The lag of {} is unknown", subject(&partitions)), reason, partitions)
    };
    by_reason.into_iter().map(problem).collect()
}

/// Returns the configured topics that have neither partitions nor stored offsets.
fn of_missing_topics(
    sink: &SinkStatus,
    stored: &StoredGroupState,
    cluster: &ClusterView,
) -> Vec<StatusProblem> {
    let mut diagnosed: BTreeSet<&str> =
        sink.partitions.iter().map(|partition| partition.topic.as_str()).collect();
    // The page hides the stored offsets of a topic that the sink is not expected to read any more.
    diagnosed.extend(stored.rows.iter().flatten().map(|row| &*row.place.topic));

    let topics = cluster.subscriptions.get(&sink.group).into_iter().flatten();
    let problems = topics.filter(|topic| !diagnosed.contains(&***topic)).map(|topic| {
        let reason = match cluster.topics.get(topic) {
            Some(TopicState::Error(reason)) => reason.as_str(),
            _ => "it does not exist",
        };
        obstacle(format!("Topic {topic} cannot be read"), reason, Vec::new())
    });
    problems.collect()
}

/// Returns what this process reports, except for partitions that already have a problem.
fn of_stalls(stalls: &ProcessStalls, known: &[StatusProblem]) -> Vec<StatusProblem> {
    let known: BTreeSet<&String> = known.iter().flat_map(|problem| &problem.partitions).collect();
    let mut by_reason: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (place, reason) in stalls {
        let name = place.as_ref().map(ToString::to_string);
        if name.as_ref().is_none_or(|name| !known.contains(name)) {
            by_reason.entry(reason).or_default().extend(name);
        }
    }
    let problem = |(reason, partitions): (&str, Vec<String>)| {
        let title = match partitions.len() {
            0 => "This process is blocked".to_owned(),
            count => {
                format!("{} in this process", sentence(&subject(&partitions), count, PartitionState::Blocked))
            }
        };
        obstacle(title, reason, partitions)
    };
    by_reason.into_iter().map(problem).collect()
}

/// Returns the level and the headline of the page. `problems` must be sorted by their level.
pub(super) fn summary(
    connections: &[ConnectionStatus],
    sinks: &[SinkStatus],
    problems: &[StatusProblem],
    trend: LagTrend,
) -> (Severity, String) {
    let is_down = |side| connections.iter().any(|connection| connection.side == side && !connection.up);
    let level = problems.first().map_or(Severity::Ok, |problem| problem.level);
    let partitions = || sinks.iter().flat_map(|sink| &sink.partitions);

    let mut counts: BTreeMap<PartitionState, usize> = BTreeMap::new();
    for partition in partitions().filter(|partition| partition.level == level) {
        *counts.entry(partition.state).or_default() += 1;
    }
    // Of equally severe states, the headline names the one that affects the most partitions.
    let worst = counts.into_iter().rev().max_by_key(|(_, count)| *count);

    let (level, headline) =
        match (is_down(ConnectionKind::Kafka), is_down(ConnectionKind::Database), problems.first()) {
            (true, true, _) => (level, "Kafka and the database are unavailable"),
            (true, false, _) => (level, "Kafka is unavailable"),
            (false, true, _) => (level, "The database is unavailable"),
            (false, false, Some(first)) => {
                let Some((state, count)) = worst else { return (level, first.title.clone()) };
                return (level, sentence(&counted(grouped(count as i64), "partition"), count, state));
            }
            _ if partitions().next().is_none() => (Severity::Notice, "No offset is stored yet"),
            _ if trend == LagTrend::CatchingUp => (Severity::Notice, "Catching up"),
            _ if trend == LagTrend::Behind => (Severity::Notice, "Records are waiting"),
            _ if partitions().all(|partition| partition.state.is_flowing()) => {
                (Severity::Ok, "Everything is flowing")
            }
            _ => (Severity::Ok, "No problem was found"),
        };
    (level, headline.to_owned())
}
