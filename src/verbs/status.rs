//! `status`: where every stored offset stands, how far the topic's end is, if Kafka answers, and what keeps a sink as a whole from working.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use oncesink::config::{KafkaSection, SinkSection};
use oncesink::kafka::{Ends, MonitorError, TopicState};
use oncesink::store::operator_rules::{StatusRow, VerbError};
use oncesink::{TopicPartition, command_hints};
use serde::Serialize;

use super::cluster::TopicNow;
use super::{Context, answer, cluster, obstacles, relay, with_sink};
use crate::exit::{Exit, Failed};
use crate::output::counted;
use crate::terminal::Terminal;

#[derive(Debug, Serialize)]
struct Line {
    sink: String,
    group: String,
    topic: String,
    partition: i32,
    stored_offset: i64,
    topic_now: TopicNow,
    high_watermark_offset: Option<i64>,
    lag_records: Option<i64>,
    state: Option<String>,
    /// Waits for a person's word.
    #[serde(skip)]
    is_halted: bool,
    state_reason: Option<String>,
    owner: Option<String>,
    owner_epoch: i64,
    updated_at_ms: i64,
    new_dead_letters: i64,
}

impl Line {
    /// Whether the log ends before what was read of it.
    fn is_beyond(&self) -> bool {
        self.high_watermark_offset.is_some_and(|end| self.stored_offset > end)
    }
}

/// What no row tells: why a sink as a whole does not work, or a partition that has none. For machines it stands among the partitions.
#[derive(Debug, Serialize)]
struct Obstacle {
    sink: String,
    group: String,
    topic: Option<String>,
    partition: Option<i32>,
    state: &'static str,
    state_reason: String,
}

impl Obstacle {
    fn of(sink: &SinkSection, state_reason: String) -> Self {
        let (sink, group) = (sink.name.clone(), sink.group.clone());
        Self { sink, group, topic: None, partition: None, state: "blocked", state_reason }
    }

    fn without_row(sink: &SinkSection, place: &TopicPartition, reason: String) -> Self {
        let (topic, partition) = (Some(place.topic.to_string()), Some(place.partition));
        Self { topic, partition, state: "stuck", ..Self::of(sink, reason) }
    }

    fn place(&self) -> String {
        let place = self.topic.as_ref().zip(self.partition);
        place.map_or_else(|| "-".to_owned(), |(topic, partition)| format!("{topic}/{partition}"))
    }
}

/// One element of the list for machines.
#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Element<'e> {
    Partition(&'e Line),
    Sink(&'e Obstacle),
    Relay(&'e relay::Waiting),
}

pub(crate) async fn run(context: &Context) -> Result<Exit, Failed> {
    let (mut lines, mut obstacles) = (Vec::new(), Vec::new());
    let (mut answered, mut outboxes) = (false, Vec::new());
    let mut failures: Vec<Failed> = Vec::new();
    for sink in &context.config.sinks {
        let told = match context.store(sink) {
            Ok(store) => {
                let told = store.status(&sink.group).await;
                let unsupported = matches!(told, Err(VerbError::Unsupported(_)));
                answer(sink, told).map_err(|failed| (failed, unsupported))
            }
            Err(failed) => Err((failed, false)),
        };
        match told {
            Ok(rows) => {
                answered = true;
                // Stored offsets are read before the ends, so that a lag is never negative.
                let logs = logs(&context.config.kafka, &rows).await;
                let found = obstacles::of(context, sink, logs.silent.clone()).await;
                obstacles.extend(found.into_iter().map(|reason| Obstacle::of(sink, reason)));
                let without = obstacles::without_rows(context, sink, &rows).await.unwrap_or_default();
                obstacles
                    .extend(without.into_iter().map(|(place, why)| Obstacle::without_row(sink, &place, why)));
                outboxes.extend(relay::waiting(context, sink).await);
                lines.extend(rows.into_iter().map(|row| line(&sink.name, row, &logs)));
            }
            Err((failed, unsupported)) => {
                if !unsupported {
                    obstacles.push(Obstacle::of(sink, failed.message.clone()));
                }
                failures.push(failed);
            }
        }
    }
    // One that cannot tell hides nothing of the others.
    let exit = match failures.into_iter().next() {
        Some(failed) if !answered => return Err(failed),
        Some(failed) if failed.exit == Exit::Refused => {
            tracing::warn!("{failed}");
            Exit::Done
        }
        Some(failed) => failed.exit,
        None => Exit::Done,
    };
    let elements = lines.iter().map(Element::Partition).chain(obstacles.iter().map(Element::Sink));
    let elements: Vec<Element<'_>> = elements.chain(outboxes.iter().map(Element::Relay)).collect();
    let mut texts = vec![text(&lines, &obstacles, now(), Terminal::stdout()).trim_end().to_owned()];
    texts.extend(outboxes.iter().map(ToString::to_string));
    context.output.print(&elements, &texts.join("\n"))?;
    Ok(exit)
}

fn line(sink: &str, row: StatusRow, logs: &Logs) -> Line {
    let topic_now =
        logs.topics.get(&row.place.topic).map_or(TopicNow::Unknown, |now| TopicNow::of(now, Some(&row)));
    // An offset says nothing about the log of another topic.
    let ends = logs.ends.get(&row.place).filter(|_| topic_now != TopicNow::Recreated);
    let high_watermark = ends.map(|ends| ends.high_watermark);
    let is_halted = row.is_halted();
    Line {
        sink: sink.to_owned(),
        group: row.group,
        topic: row.place.topic.to_string(),
        partition: row.place.partition,
        stored_offset: row.offset,
        topic_now,
        high_watermark_offset: high_watermark,
        lag_records: high_watermark.map(|end| (end - row.offset).max(0)),
        is_halted,
        state: row.state,
        state_reason: row.state_reason,
        owner: row.owner,
        owner_epoch: row.epoch,
        updated_at_ms: row.updated_at,
        new_dead_letters: row.new_dead_letters,
    }
}

/// What Kafka says of the topics and of their ends.
#[derive(Default)]
struct Logs {
    topics: HashMap<Arc<str>, TopicState>,
    ends: HashMap<TopicPartition, Ends>,
    /// Why there is no answer.
    silent: Option<String>,
}

/// Without an answer the lag is unknown, which is no reason to hide the rest.
async fn logs(kafka: &KafkaSection, rows: &[StatusRow]) -> Logs {
    let mut logs = Logs::default();
    let Ok(monitor) = cluster::monitor(kafka) else { return logs };
    let names: BTreeSet<Arc<str>> = rows.iter().map(|row| Arc::clone(&row.place.topic)).collect();
    let names: Vec<Arc<str>> = names.into_iter().collect();
    let answer = async {
        let facts = monitor.topics(&names).await?;
        logs.topics = facts.into_iter().map(|facts| (facts.name, facts.state)).collect();
        let there =
            |place: &TopicPartition| matches!(logs.topics.get(&place.topic), Some(TopicState::Exists { .. }));
        let places: Vec<TopicPartition> =
            rows.iter().map(|row| row.place.clone()).filter(|place| there(place)).collect();
        if !places.is_empty() {
            let answers = monitor.ends(&places).await?;
            logs.ends = places
                .into_iter()
                .zip(answers)
                .filter_map(|(place, ends)| {
                    let ends =
                        ends.inspect_err(|reason| tracing::warn!("the lag of {place} is unknown: {reason}"));
                    Some((place, ends.ok()?))
                })
                .collect();
        }
        Ok::<(), MonitorError>(())
    };
    if let Err(error) = answer.await {
        logs.silent = Some(cluster::at(kafka, &error).message);
    }
    logs
}

fn text(lines: &[Line], obstacles: &[Obstacle], now: i64, terminal: Terminal) -> String {
    if lines.is_empty() && obstacles.is_empty() {
        return "no offset is stored yet".to_owned();
    }
    let head =
        ["SINK", "PARTITION", "STORED", "LAG", "STATE", "MOVED", "OWNER", "REASON"].map(ToOwned::to_owned);
    let mut rows = vec![head.to_vec()];
    rows.extend(lines.iter().map(|line| {
        vec![
            line.sink.clone(),
            format!("{}/{}", line.topic, line.partition),
            line.stored_offset.to_string(),
            lag(line),
            line.state.clone().unwrap_or_else(|| "-".to_owned()),
            age(line.updated_at_ms, now),
            line.owner.clone().unwrap_or_else(|| "-".to_owned()),
            line.state_reason.clone().unwrap_or_default(),
        ]
    }));
    rows.extend(obstacles.iter().map(|obstacle| {
        let place = obstacle.place();
        let cells = [&*obstacle.sink, &place, "-", "-", obstacle.state, "-", "-", &*obstacle.state_reason];
        cells.map(ToOwned::to_owned).to_vec()
    }));
    let mut text = String::new();
    for line in lines.iter().filter(|line| line.is_halted) {
        let place = format!("{} {}/{}", line.sink, line.topic, line.partition);
        let (offset, state) = (line.stored_offset, line.state.as_deref().unwrap_or_default());
        let (what_for, other) = if state == "stopped" {
            ("To skip the bad record", format!("skip {place} --expect {offset} --reason \"...\""))
        } else {
            (
                "To continue from another offset",
                format!("reset {place} --to OFFSET --expect {offset} --reason \"...\""),
            )
        };
        text.push_str(&format!(
            "{}\n  After fixing the cause, run: {}\n  {what_for}, run: {}\n",
            with_sink(&line.sink, &line.topic, &format!("{}/{} is {state}.", line.topic, line.partition)),
            command_hints::command(format_args!("resume {place}")),
            command_hints::command(other),
        ));
    }
    text.push_str(&other_logs(lines));
    text.push_str(&dead_letters(lines));
    terminal.table(&rows) + &terminal.wrap(&text)
}

/// A line for each topic that is not the one that was read, and for each partition whose log ends before what was read.
fn other_logs(lines: &[Line]) -> String {
    let mut told = BTreeSet::new();
    for line in lines {
        let Line { sink, topic, partition, stored_offset: offset, .. } = line;
        match line.topic_now {
            now @ (TopicNow::Recreated | TopicNow::Absent) => {
                told.insert(with_sink(sink, topic, &now.advice(sink, topic)) + "\n");
            }
            // Behind a stop the commands are there already.
            _ if line.is_beyond() && !line.is_halted => {
                let reset = format!(
                    "reset {sink} {topic}/{partition} --to OFFSET --expect {offset} --reason \"...\""
                );
                let advice = format!(
                    "{topic}/{partition}: its log ends before the stored offset. It will not be read until \
                     you run: {}\n",
                    command_hints::command(reset)
                );
                told.insert(with_sink(sink, topic, &advice));
            }
            _ => {}
        }
    }
    told.into_iter().collect()
}

/// A line for each topic that has new ones.
fn dead_letters(lines: &[Line]) -> String {
    let mut topics: BTreeMap<(&str, &str, &str), i64> = BTreeMap::new();
    for line in lines.iter().filter(|line| line.new_dead_letters > 0) {
        *topics.entry((&line.sink, &line.group, &line.topic)).or_default() += line.new_dead_letters;
    }
    let told = topics.into_iter().map(|((sink, group, topic), count)| {
        let count = counted(count, "new dead letter");
        with_sink(
            sink,
            topic,
            &format!("{topic}: {count} in oncesink_dead_letters (consumer_group {group:?})\n"),
        )
    });
    told.collect()
}

/// An offset above the topic's end is no lag of nothing.
fn lag(line: &Line) -> String {
    match line.lag_records {
        Some(_) if line.is_beyond() => "beyond the end".to_owned(),
        Some(lag) => lag.to_string(),
        None => "?".to_owned(),
    }
}

/// How long ago the row was last written, by this machine's clock. The state alone cannot tell a sink that runs from one that was killed.
fn age(then: i64, now: i64) -> String {
    let seconds = (now - then).max(0) / 1000;
    match seconds {
        0..=119 => format!("{seconds} s ago"),
        120..=7199 => format!("{} min ago", seconds / 60),
        7200..=172_799 => format!("{} h ago", seconds / 3600),
        _ => format!("{} days ago", seconds / 86_400),
    }
}

fn now() -> i64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(now.as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lag_is_unknown_without_kafka_and_never_negative() {
        let row = || StatusRow {
            group: "g".into(),
            place: TopicPartition::new("t", 0),
            offset: 7,
            owner: None,
            epoch: 1,
            topic_id: Some("one".into()),
            sink: None,
            state: Some("stopped".into()),
            state_reason: Some("field \"a\"".into()),
            state_since: None,
            record_timestamp: None,
            updated_at: 0,
            new_dead_letters: 0,
        };
        let unknown = line("s", row(), &Logs::default());
        assert_eq!(unknown.lag_records, None);
        assert_eq!(
            text(&[unknown], &[], 300_000, Terminal::default()),
            "SINK  PARTITION  STORED  LAG  STATE    MOVED      OWNER  REASON\n\
             s     t/0        7       ?    stopped  5 min ago  -      field \"a\"\n\
             s: t/0 is stopped.\n  After fixing the cause, run: oncesink resume s t/0\n  \
             To skip the bad record, run: oncesink skip s t/0 --expect 7 --reason \"...\"\n"
        );
        let stuck = line("s", StatusRow { state: Some("stuck".into()), ..row() }, &Logs::default());
        let told =
            "To continue from another offset, run: oncesink reset s t/0 --to OFFSET --expect 7 --reason";
        assert!(text(&[stuck], &[], 0, Terminal::default()).contains(told));
        let dead = |partition, new_dead_letters| {
            let place = TopicPartition::new("t", partition);
            line("s", StatusRow { place, new_dead_letters, ..row() }, &Logs::default())
        };
        assert_eq!(
            dead_letters(&[dead(0, 2), dead(1, 0), dead(2, 3)]),
            "s: t: 5 new dead letters in oncesink_dead_letters (consumer_group \"g\")\n"
        );
        let ends = Ends { log_start: 0, high_watermark: 5, last_stable: 5, leader_epoch: None };
        let logs = |id: &str| Logs {
            topics: HashMap::from([("t".into(), TopicState::Exists { id: Some(id.into()), partitions: 1 })]),
            ends: HashMap::from([(TopicPartition::new("t", 0), ends)]),
            silent: None,
        };
        let known = line("s", row(), &logs("one"));
        assert_eq!((known.lag_records, lag(&known)), (Some(0), "beyond the end".to_owned()));
        assert_eq!(other_logs(&[known]), "", "it is stopped, and told as such");
        let idle = line("s", StatusRow { state: Some("ended".into()), ..row() }, &logs("one"));
        assert!(other_logs(&[idle]).starts_with("s: t/0: its log ends before the stored offset"));
        let another = || line("s", row(), &logs("two"));
        assert_eq!((another().lag_records, lag(&another())), (None, "?".to_owned()));
        let told = other_logs(&[another(), another()]);
        assert!(
            told.starts_with("s: topic t: it was deleted and created again") && told.lines().count() == 1,
            "{told}"
        );
        for (seconds, told) in [
            (0, "0 s ago"),
            (119, "119 s ago"),
            (120, "2 min ago"),
            (7200, "2 h ago"),
            (172_800, "2 days ago"),
        ] {
            assert_eq!(age(0, seconds * 1000), told);
        }
    }
}
