//! Describes what is wrong. Partitions with the same state and reason are combined into one problem.

use std::collections::{BTreeMap, BTreeSet};

use oncesink::kafka::TopicState;
use oncesink::{TopicPartition, command_hints};

use super::assess::Stalls;
use super::brokers::Cluster;
use super::databases::Stored;
use super::snapshot::{Connection, Level, Partition, Problem, Side, Sink, Trend};
use super::wording::{counted, grouped};
use crate::diagnosis::pauses::WidePause;
use crate::diagnosis::{Advice, State};

/// How many partitions are listed one by one before a shorter form is used.
const LISTED: usize = 3;
const PLACES_IN_A_COMMAND: usize = 12;

pub(super) fn of_connections(connections: &[Connection]) -> Vec<Problem> {
    let problem = |connection: &Connection| Problem {
        level: Level::Critical,
        title: format!("Cannot read from {}, so the lag is unknown", connection.target),
        reason: connection.error.clone(),
        ..Problem::default()
    };
    connections.iter().filter(|connection| !connection.up).map(problem).collect()
}

/// `cluster` is `None` if the brokers did not answer, and `stalls` if the sink does not run in this process.
pub(super) fn of_sink(
    sink: &Sink,
    stored: &Stored,
    cluster: Option<&Cluster>,
    stalls: Option<&Stalls>,
) -> Vec<Problem> {
    let mut problems = of_states(sink, cluster);
    problems.extend(of_pauses(sink));
    if let Some(cluster) = cluster {
        problems.extend(of_unknown_lag(sink, cluster));
    }
    if let Some(Err(error)) = &stored.outbox {
        problems.push(obstacle("The outbox cannot be read".to_owned(), error, Vec::new()));
    }
    match (stalls, cluster) {
        (Some(stalls), _) => problems.extend(of_stalls(stalls, &problems)),
        // A process reports these topics among its stalls.
        (None, Some(cluster)) => problems.extend(of_missing_topics(sink, cluster)),
        (None, None) => {}
    }
    if problems.is_empty() && sink.flow.trend == Trend::NotCatchingUp {
        let lag = grouped(sink.flow.lag_records.unwrap_or(0));
        let reason = format!(
            "the lag is {lag} and is not falling. Records arrive at least as fast as they are written"
        );
        problems.push(warning("The lag is not falling".to_owned(), &reason, Vec::new()));
    }
    problems.into_iter().map(|problem| Problem { sink: Some(sink.name.clone()), ..problem }).collect()
}

fn warning(title: String, reason: &str, partitions: Vec<String>) -> Problem {
    Problem {
        level: Level::Warning,
        title,
        reason: Some(reason.to_owned()),
        partitions,
        ..Problem::default()
    }
}

fn obstacle(title: String, reason: &str, partitions: Vec<String>) -> Problem {
    Problem { is_obstacle: true, ..warning(title, reason, partitions) }
}

/// Returns the pauses that no partition shows, because they only apply to partitions that appear later.
fn of_pauses(sink: &Sink) -> Vec<Problem> {
    let is_shown = |pause: &WidePause| {
        sink.partitions.iter().any(|partition| pause.is_ended_by(partition.advice.as_ref()))
    };
    let problems = sink.pauses.iter().filter(|pause| !is_shown(pause)).map(|pause| Problem {
        level: Level::Notice,
        title: match &pause.topic {
            Some(topic) => format!("Topic {topic} is paused for new partitions"),
            None => "The sink is paused for new partitions".to_owned(),
        },
        reason: Some(pause.reason.clone()),
        fixes: vec![pause.advice("To end the pause")],
        ..Problem::default()
    });
    problems.collect()
}

/// Returns the name of a single partition, or the number of several.
fn subject(partitions: &[String]) -> String {
    match partitions {
        [only] => only.clone(),
        _ => counted(partitions.len() as i64, "partition"),
    }
}

fn sentence(subject: &str, count: usize, state: State) -> String {
    let (is, has) = if count == 1 { ("is", "has") } else { ("are", "have") };
    match state {
        State::NoProcess | State::NoTopic => format!("{subject} {has} {state}"),
        State::Unknown => format!("The state of {subject} is unknown"),
        State::Claiming => format!("{subject} {is} being claimed"),
        _ => format!("{subject} {is} {state}"),
    }
}

fn of_states(sink: &Sink, cluster: Option<&Cluster>) -> Vec<Problem> {
    let members_error = cluster.and_then(|cluster| cluster.members.get(&sink.group)?.as_ref().err());
    let mut similar: BTreeMap<(State, Option<&String>), Vec<&Partition>> = BTreeMap::new();
    for partition in sink.partitions.iter().filter(|partition| partition.level > Level::Ok) {
        let reason = match partition.state {
            // The connection is the problem.
            State::Unknown if cluster.is_none() => continue,
            State::Unknown => members_error.or(partition.state_reason.as_ref()),
            _ => partition.state_reason.as_ref(),
        };
        similar.entry((partition.state, reason)).or_default().push(partition);
    }
    let problem = |((state, reason), affected): ((State, Option<&String>), Vec<&Partition>)| {
        let partitions: Vec<String> = affected.iter().map(|partition| partition.name()).collect();
        Problem {
            level: Level::of(state),
            sink: None,
            title: sentence(&subject(&partitions), partitions.len(), state),
            reason: reason.cloned(),
            fixes: fixes(sink, &affected),
            is_obstacle: false,
            partitions,
        }
    };
    similar.into_iter().map(problem).collect()
}

/// Returns the commands for partitions that have the same problem, without listing one for each of many.
fn fixes(sink: &Sink, affected: &[&Partition]) -> Vec<Advice> {
    let Some(first) = affected.first() else { return Vec::new() };
    if affected.iter().all(|partition| partition.advice == first.advice) {
        return first.advice.iter().chain(&first.alternatives).cloned().collect();
    }
    let places = places(sink, affected);
    let shared = |partition: &Partition| {
        let all = partition.advice.iter().chain(&partition.alternatives);
        Vec::from_iter(all.filter_map(|advice| advice.for_places(&places)))
    };
    if places.len() <= PLACES_IN_A_COMMAND {
        let together = shared(first);
        if !together.is_empty() && affected.iter().all(|partition| shared(partition) == together) {
            return together;
        }
    }
    let mut fixes: Vec<Advice> = affected.iter().filter_map(|partition| partition.advice.clone()).collect();
    fixes.dedup();
    if fixes.len() > LISTED {
        fixes.truncate(1);
        fixes.push(Advice::new("To list the commands for the others", command_hints::command("status")));
    }
    fixes
}

/// Names the partitions for `resume`. A topic stands for many of its partitions, unless resuming the topic
/// would also end another stop or pause.
fn places(sink: &Sink, affected: &[&Partition]) -> Vec<String> {
    let mut topics: BTreeMap<&String, Vec<String>> = BTreeMap::new();
    for partition in affected {
        topics.entry(&partition.topic).or_default().push(partition.name());
    }
    let places = topics.into_iter().flat_map(|(topic, names)| {
        let of_topic = sink.partitions.iter().filter(|partition| partition.topic == *topic);
        let halted = of_topic.filter(|partition| matches!(partition.state, State::Stopped | State::Paused));
        let is_all = halted.count() == names.len() && sink.pauses.is_empty();
        if is_all && names.len() > LISTED { vec![topic.clone()] } else { names }
    });
    places.collect()
}

fn of_unknown_lag(sink: &Sink, cluster: &Cluster) -> Vec<Problem> {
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
fn of_missing_topics(sink: &Sink, cluster: &Cluster) -> Vec<Problem> {
    let shown: BTreeSet<&str> = sink.partitions.iter().map(|partition| partition.topic.as_str()).collect();
    let topics = cluster.subscriptions.get(&sink.group).into_iter().flatten();
    let problems = topics.filter(|topic| !shown.contains(&***topic)).map(|topic| {
        let reason = match cluster.topics.get(topic) {
            Some(TopicState::Error(reason)) => reason.as_str(),
            _ => "it does not exist",
        };
        obstacle(format!("Topic {topic} cannot be read"), reason, Vec::new())
    });
    problems.collect()
}

/// Returns what this process reports, except for partitions that already have a problem.
fn of_stalls(stalls: &Stalls, known: &[Problem]) -> Vec<Problem> {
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
            count => format!("{} in this process", sentence(&subject(&partitions), count, State::Blocked)),
        };
        obstacle(title, reason, partitions)
    };
    by_reason.into_iter().map(problem).collect()
}

/// Returns the level and the headline of the page. `problems` must be sorted by their level.
pub(super) fn summary(
    connections: &[Connection],
    sinks: &[Sink],
    problems: &[Problem],
    trend: Trend,
) -> (Level, String) {
    let is_down = |side| connections.iter().any(|connection| connection.side == side && !connection.up);
    let level = problems.first().map_or(Level::Ok, |problem| problem.level);
    let partitions = || sinks.iter().flat_map(|sink| &sink.partitions);
    let mut counts: BTreeMap<State, usize> = BTreeMap::new();
    for partition in partitions().filter(|partition| partition.level == level) {
        *counts.entry(partition.state).or_default() += 1;
    }
    // Of equally severe states, the headline names the one that affects the most partitions.
    let worst = counts.into_iter().rev().max_by_key(|(_, count)| *count);
    let (level, headline) = match (is_down(Side::Kafka), is_down(Side::Database), problems.first()) {
        (true, true, _) => (level, "Kafka and the database are unavailable"),
        (true, false, _) => (level, "Kafka is unavailable"),
        (false, true, _) => (level, "The database is unavailable"),
        (false, false, Some(first)) => {
            let Some((state, count)) = worst else { return (level, first.title.clone()) };
            return (level, sentence(&counted(count as i64, "partition"), count, state));
        }
        _ if partitions().next().is_none() => (Level::Notice, "No offset is stored yet"),
        _ if trend == Trend::CatchingUp => (Level::Notice, "Catching up"),
        _ if trend == Trend::Behind => (Level::Notice, "Records are waiting"),
        _ if partitions().all(|partition| partition.state.is_flowing()) => {
            (Level::Ok, "Everything is flowing")
        }
        _ => (Level::Ok, "No problem was found"),
    };
    (level, headline.to_owned())
}
