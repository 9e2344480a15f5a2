//! Lays out a status report as a table, followed by the commands that help.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use oncesink::command_hints;
use oncesink::internal::names;
use oncesink::internal::unknown_fields::RecentField;

use super::report::{PartitionStatusLine, SinkProblem, StatusReport};
use crate::commands::with_sink;
use crate::diagnosis::pauses::TopicOrSinkPause;
use crate::diagnosis::{PartitionState, SuggestedCommand};
use crate::output::counted;
use crate::overview::snapshot::Severity;
use crate::terminal::{Colour, Terminal, break_at_sentences, escaped};

/// A longer line is broken between its sentences, even in a pipe.
const LINE_MAX: usize = 400;

const HEADINGS: [&str; 8] = ["SINK", "PARTITION", "STORED", "LAG", "STATE", "MOVED", "OWNER", "REASON"];

pub(super) fn render(report: &StatusReport, terminal: Terminal) -> String {
    let mut rows = vec![HEADINGS.map(ToOwned::to_owned).to_vec()];
    let mut first_with_reason = HashMap::new();
    for line in &report.lines {
        let reason = line.effective_reason.as_deref().unwrap_or_default();
        let first = *first_with_reason.entry((&line.sink, reason)).or_insert(line);
        let is_repeated = !reason.is_empty() && !std::ptr::eq(first, line);
        let reason = if is_repeated { &format!("same as {}", first.place()) } else { reason };
        rows.push(partition_row(line, reason, report.at_ms, terminal));
    }
    rows.extend(report.obstacles.iter().map(|obstacle| obstacle_row(obstacle, terminal)));
    let table = if rows.len() > 1 { terminal.table(&rows) } else { "no offset is stored yet\n".to_owned() };

    let mut notes = advice(report);
    notes.extend(further_causes(report));
    notes.extend(report.pauses.iter().map(|pause| wide_pause(pause, &report.lines)));
    if !report.without_process.is_empty() {
        let (sinks, run) = (names::list(&report.without_process), command_hints::command("run"));
        notes.push(format!(
            "No process has joined the consumer group of {sinks}.\n  To start one, run: {run}"
        ));
    }
    notes.extend(dead_letters(&report.lines));
    notes.extend(report.lines.iter().flat_map(new_fields));
    notes.extend(report.outboxes.iter().map(ToString::to_string));

    let notes = Vec::from_iter(notes.iter().flat_map(|note| note.lines()).map(escaped));
    let text = table + &terminal.wrap(&notes.join("\n"));
    Vec::from_iter(text.trim_end().lines().map(|line| break_at_sentences(line, LINE_MAX))).join("\n")
}

fn partition_row(line: &PartitionStatusLine, reason: &str, now: i64, terminal: Terminal) -> Vec<String> {
    let or_dash = |cell: Option<String>| cell.unwrap_or_else(|| "-".to_owned());
    vec![
        escaped(&line.sink),
        escaped(&line.place().to_string()),
        or_dash(line.stored_offset.map(|offset| offset.to_string())),
        lag(line),
        state(line.effective_state, terminal),
        or_dash(line.updated_at_ms.map(|then| age(then, now))),
        or_dash(line.owner.as_deref().map(escaped)),
        escaped(reason),
    ]
}

fn obstacle_row(obstacle: &SinkProblem, terminal: Terminal) -> Vec<String> {
    let place = obstacle.topic.as_ref().zip(obstacle.partition);
    let place = place.map_or_else(|| "-".to_owned(), |(topic, partition)| format!("{topic}/{partition}"));
    let state = state(obstacle.effective_state, terminal);
    let sink = escaped(&obstacle.sink);
    let cells = [&*sink, &place, "-", "-", &state, "-", "-", &obstacle.state_reason];
    cells.map(ToOwned::to_owned).to_vec()
}

fn state(state: PartitionState, terminal: Terminal) -> String {
    let colour = match Severity::of(state) {
        Severity::Ok => Colour::Green,
        Severity::Notice | Severity::Warning => Colour::Yellow,
        Severity::Critical => Colour::Red,
    };
    terminal.paint(colour, state.word())
}

/// Returns the causes that the table does not show, such as why a lag is unknown.
fn further_causes(report: &StatusReport) -> impl Iterator<Item = String> {
    let shown = HashSet::<&String>::from_iter(report.lines.iter().flat_map(|line| &line.effective_reason));
    let problems = report.problems.iter().filter(|problem| problem.fixes.is_empty() && !problem.is_obstacle);
    problems.filter_map(move |problem| {
        let reason = problem.reason.as_ref().filter(|reason| !shown.contains(reason))?;
        Some(format!("{}: {}: {reason}", problem.sink.as_ref()?, problem.title))
    })
}

/// Partitions that need the same commands.
struct AdviceGroup<'r> {
    first: &'r PartitionStatusLine,
    others: usize,
    commands: Vec<&'r SuggestedCommand>,
}

/// Returns a note for each command that helps. Partitions with one cause share their commands where possible.
fn advice(report: &StatusReport) -> Vec<String> {
    let mut shared_fixes = HashMap::new();
    for problem in
        report.problems.iter().filter(|problem| problem.fixes_apply_to_all && !problem.fixes.is_empty())
    {
        let names = problem.partitions.iter().map(|name| (problem.sink.as_ref(), name.clone()));
        shared_fixes.extend(names.map(|name| (name, problem)));
    }

    let mut groups = Vec::<AdviceGroup<'_>>::new();
    let mut index = HashMap::new();
    for line in &report.lines {
        let has_other_note = line.effective_state == PartitionState::NoProcess
            && report.without_process.contains(&line.sink)
            || report.pauses.iter().any(|pause| is_paused_by(line, pause));
        let mut commands = match shared_fixes.get(&(Some(&line.sink), line.place().to_string())) {
            Some(problem) => Vec::from_iter(problem.fixes.iter().chain(&problem.partition_fixes)),
            None => Vec::from_iter(line.advice.iter().chain(&line.alternatives)),
        };
        commands.sort_by_key(|command| command.cost.is_some());

        let Some(advice) = commands.first().copied().filter(|_| !has_other_note) else { continue };
        let position = *index.entry((&line.sink, &advice.command)).or_insert(groups.len());
        match groups.get_mut(position) {
            Some(group) => group.others += 1,
            None => groups.push(AdviceGroup { first: line, others: 0, commands }),
        }
    }

    let note = |AdviceGroup { first: line, others, commands }: AdviceGroup<'_>| {
        let has = matches!(line.effective_state, PartitionState::NoProcess | PartitionState::NoTopic);
        let subject = match others {
            0 => format!("{} {}", line.place(), if has { "has" } else { "is" }),
            _ => format!("{} and {others} more {}", line.place(), if has { "have" } else { "are" }),
        };
        let heading = with_sink(&line.sink, &line.topic, &format!("{subject} {}.", line.effective_state));
        commands.iter().fold(heading, |text, advice| format!("{text}\n  {advice}"))
    };
    groups.into_iter().map(note).collect()
}

fn is_paused_by(line: &PartitionStatusLine, (sink, pause): &(String, TopicOrSinkPause)) -> bool {
    line.sink == *sink && pause.is_ended_by(line.advice.as_ref())
}

fn wide_pause(entry: &(String, TopicOrSinkPause), lines: &[PartitionStatusLine]) -> String {
    let (sink, pause) = entry;
    let subject = pause.topic.as_ref().map_or_else(|| sink.clone(), |topic| format!("{sink}: topic {topic}"));
    if lines.iter().any(|line| is_paused_by(line, entry)) {
        // Partitions can be resumed within a wider pause, and the reader must know that they may write.
        let not_paused = lines.iter().filter(|line| {
            line.sink == *sink && pause.covers(&line.topic) && line.effective_state != PartitionState::Paused
        });
        let exception = match not_paused.count() {
            0 => String::new(),
            count => format!(", except for {}", counted(count, "partition")),
        };
        return format!("{subject} is paused{exception}.\n  {}", pause.advice("To continue"));
    }
    let (reason, advice) = (escaped(&pause.reason), pause.advice("To end the pause"));
    format!("{subject} is paused for new partitions ({reason}).\n  {advice}")
}

/// Returns a note for each topic that has pending dead letters.
fn dead_letters(lines: &[PartitionStatusLine]) -> Vec<String> {
    let mut topics: BTreeMap<(&str, &str), i64> = BTreeMap::new();
    for line in lines.iter().filter(|line| line.new_dead_letters > 0) {
        *topics.entry((&line.sink, &line.topic)).or_default() += line.new_dead_letters;
    }
    let notes = topics.into_iter().map(|((sink, topic), count)| {
        let count = counted(count, "new dead letter");
        let list = oncesink::command_hints::command(format_args!("dead-letters list {sink}"));
        with_sink(sink, topic, &format!("{topic}: {count}, see: {list}"))
    });
    notes.collect()
}

/// Returns the notes for a topic's new fields. Fields share one if they have the same tables and outcome.
fn new_fields(line: &PartitionStatusLine) -> Vec<String> {
    let mut tables = HashMap::<_, BTreeSet<&String>>::new();
    for RecentField { new, .. } in &line.new_fields {
        tables.entry((&new.field, new.outcome.label())).or_default().insert(&new.table);
    }

    let mut groups = BTreeMap::<_, Vec<String>>::new();
    for RecentField { new, .. } in &line.new_fields {
        let Some(tables) = tables.remove(&(&new.field, new.outcome.label())) else { continue };
        groups.entry((tables, new.outcome)).or_default().push(names::kept_field(&new.field));
    }

    let notes = groups.into_iter().map(|((tables, outcome), fields)| {
        let note = format!(
            "{}: {} in the last {} days ({} {}, {}): {}",
            line.topic,
            counted(fields.len(), "new field"),
            RecentField::DAYS,
            if tables.len() == 1 { "table" } else { "tables" },
            escaped(&names::list(&tables)),
            outcome.label(),
            names::list(&fields)
        );
        with_sink(&line.sink, &line.topic, &note)
    });
    notes.collect()
}

/// A stored offset above the end of the partition must not look like a lag of 0.
fn lag(line: &PartitionStatusLine) -> String {
    match line.lag_records {
        Some(_) if line.stored_offset > line.high_watermark_offset => "beyond the end".to_owned(),
        Some(lag) => lag.to_string(),
        None => "?".to_owned(),
    }
}

/// Returns how long ago the row was last written, by this machine's clock.
fn age(then: i64, now: i64) -> String {
    let seconds = (now - then).max(0) / 1000;
    match seconds {
        0..=119 => format!("{seconds} s ago"),
        120..=7199 => format!("{} min ago", seconds / 60),
        7200..=172_799 => format!("{} h ago", seconds / 3600),
        _ => format!("{} days ago", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use oncesink::TopicPartition;
    use oncesink::internal::kafka::{PartitionBounds, TopicState};
    use oncesink::store::operator_rules::StatusRow;

    use super::*;
    use crate::overview::assess::tests::snapshot_of_row;

    /// A partition that stopped at offset 7. If the topic's id is given, its partitions end at offset 5.
    fn line(partition: i32, topic_id: Option<&str>) -> PartitionStatusLine {
        let row = StatusRow {
            group: "g".into(),
            place: TopicPartition::new("t", partition),
            offset: 7,
            owner: None,
            epoch: 1,
            topic_id: Some("one".into()),
            sink: None,
            state: Some("stopped".into()),
            state_reason: Some("field \"a\"\x1b".into()),
            state_since: None,
            record_timestamp: None,
            updated_at: 0,
            new_dead_letters: partition.into(),
        };
        let topic = topic_id.map(|id| TopicState::Exists { id: Some(id.into()), partitions: 3 });
        let ends = topic_id.map(|_| PartitionBounds {
            log_start: 0,
            high_watermark: 5,
            last_stable: 5,
            leader_epoch: None,
        });
        let mut report = StatusReport::new();
        report.add_sink(&snapshot_of_row(row, topic, ends).sinks[0], &[]);
        report.lines.remove(0)
    }

    fn rendered(lines: Vec<PartitionStatusLine>) -> String {
        let mut report = StatusReport::new();
        (report.lines, report.at_ms) = (lines, 300_000);
        render(&report, Terminal::default())
    }

    #[test]
    fn a_stop_is_shown_with_its_commands_even_without_kafka() {
        assert_eq!(
            rendered(vec![line(0, None)]),
            "SINK  PARTITION  STORED  LAG  STATE    MOVED      OWNER  REASON\n\
             s     t/0        7       ?    stopped  5 min ago  -      field \"a\"\\u{1b}\n\
             s: t/0 is stopped.\n  After fixing the cause, run: oncesink resume s t/0\n  \
             To skip the bad record, which loses it, run: oncesink skip s t/0 --expect 7 --reason \"...\""
        );
        assert_eq!(lag(&line(0, Some("one"))), "beyond the end");
    }

    #[test]
    fn the_partitions_of_a_recreated_topic_share_one_command_and_have_no_lag() {
        let text = rendered((0..3).map(|partition| line(partition, Some("two"))).collect());
        let notes = "s: t/0 and 2 more are refused.\n  \
                     To start over, which repeats any records that the target already has, \
                     run: oncesink reset s t --to earliest --reason \"...\"\n\
                     s: t: 3 new dead letters, see: oncesink dead-letters list s";
        assert!(text.ends_with(notes) && !text.contains("resume"), "{text}");
        assert_eq!(lag(&line(0, Some("two"))), "?");
    }

    #[test]
    fn the_exceptions_to_a_pause_are_counted_within_its_topic_or_sink() {
        let note = |topic: Option<&str>| {
            let pause = TopicOrSinkPause {
                topic: topic.map(Into::into),
                reason: "r".into(),
                command: "resume".into(),
            };
            let running = || PartitionStatusLine {
                effective_state: PartitionState::Running,
                advice: None,
                ..line(1, None)
            };
            let advice = Some(pause.advice("To continue"));
            let lines = [
                PartitionStatusLine { effective_state: PartitionState::Paused, advice, ..line(0, None) },
                running(),
                PartitionStatusLine { topic: "other".into(), ..running() },
                PartitionStatusLine { sink: "other".into(), ..running() },
            ];
            wide_pause(&("s".into(), pause), &lines).lines().next().unwrap().to_owned()
        };
        assert_eq!(note(Some("t")), "s: topic t is paused, except for 1 partition.");
        assert_eq!(note(None), "s is paused, except for 2 partitions.");
    }

    #[test]
    fn a_long_reason_is_broken_between_its_sentences_and_loses_nothing() {
        let reason = "One of several causes is that the field has no column. ".repeat(20);
        let text = rendered(vec![PartitionStatusLine { effective_reason: Some(reason), ..line(0, None) }]);
        assert!(text.lines().all(|line| line.len() <= LINE_MAX), "{text}");
        assert_eq!(text.matches("One of several causes is that the field has no column.").count(), 20);
    }

    #[test]
    fn ages_use_the_largest_unit_that_keeps_two_of_it() {
        let ages = [0, 119, 120, 7200, 172_800].map(|seconds| age(0, seconds * 1000));
        assert_eq!(ages, ["0 s ago", "119 s ago", "2 min ago", "2 h ago", "2 days ago"]);
    }
}
