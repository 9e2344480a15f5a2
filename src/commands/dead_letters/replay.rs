//! `dead-letters replay`: reports how many dead letters were written, and why the others were not. The exit
//! code is 0 only if all selected dead letters were replayed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use oncesink::TopicPartition;
use oncesink::command_hints::command;
use oncesink::internal::command_hints::quoted;
use oncesink::letters::{AcceptedRisks, NotReplayedReason, ReplayReport};
use serde::{Serialize, Serializer};
use serde_json::json;

use super::SelectedDeadLetters;
use crate::commands::{operator_name, sink_error, store_result};
use crate::exit::{CliError, Exit};
use crate::progress::ProgressReporter;

/// How many dead letters the text output names for each reason that prevents a replay.
const LISTED_MAX: usize = 5;

#[derive(Serialize)]
struct ReplayJson<'r> {
    sink: &'r str,
    replayed: usize,
    left: LeftJson<'r>,
}

/// The dead letters that were left. Their objects are built one at a time, and only if they are printed.
struct LeftJson<'r> {
    sink: &'r str,
    report: &'r ReplayReport,
}

impl Serialize for LeftJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.report.left.iter().map(|((place, offset), obstacle)| {
            let mut left = json!({
                "topic": &*place.topic,
                "partition": place.partition,
                "offset": offset,
                "obstacle": obstacle.code(),
                "message": message(self.sink, place, obstacle),
            });
            if let NotReplayedReason::StillBad(bad) = obstacle
                && let Some(decision) = bad.decision
            {
                left["decision"] = decision.name().into();
            }
            left
        }))
    }
}

impl SelectedDeadLetters<'_> {
    pub(super) async fn replay(&self, risks: AcceptedRisks) -> Result<Exit, CliError> {
        let Self { context, sink, selection, .. } = self;
        let kind = context.registry.connector(sink)?;
        let (handled, who) = (Arc::new(AtomicU64::new(0)), operator_name());
        let counts = self.letters.count(selection).await.map_err(|failure| sink_error(sink, failure))?;
        let pending = counts.iter().map(|count| count.letters.unsigned_abs()).sum();

        let progress = ProgressReporter::start("replaying", "dead letters", Some(pending));
        let replay = kind.replay(&context.config.kafka, sink, &who, selection, risks, handled.clone());
        let report = progress.follow(replay, || (handled.load(Ordering::Relaxed), None)).await;
        let mut report = store_result(sink, report)?;

        let replayed = report.replayed;
        if let Some(failure) = report.failure.take() {
            if failure.has_cause(oncesink::internal::FailureCause::StrayCommit) {
                return Err(CliError::new(Exit::Fatal, sink_error(sink, failure).message));
            }
            let message = format!(
                "{}; at least {replayed} replayed before the error. Fix the cause and run the same \
                 command again. It will not write any record twice",
                sink_error(sink, failure)
            );
            return Err(CliError::new(Exit::Fatal, message));
        }

        let object =
            ReplayJson { sink: &sink.name, replayed, left: LeftJson { sink: &sink.name, report: &report } };
        context.output.print(&object, &text(&sink.name, &report, self.advice(&report, risks)))?;

        Ok(match (replayed, report.left.len()) {
            (_, 0) => Exit::Done,
            (0, _) => Exit::Refused,
            _ => Exit::Fatal,
        })
    }

    /// Returns how to write the selected dead letters whose order is in doubt, if there are any.
    fn advice(&self, report: &ReplayReport, risks: AcceptedRisks) -> Option<String> {
        use NotReplayedReason::{LogGone, MaybeCompacted, MaybeSuperseded};

        if !report
            .left
            .values()
            .any(|obstacle| matches!(obstacle, LogGone | MaybeSuperseded(_) | MaybeCompacted(_)))
        {
            return None;
        }

        // The name of the only sink, given alone, could select just the topic of the same name.
        let mut words = vec!["dead-letters replay".to_owned()];
        if self.context.config.sinks.len() > 1 || !self.selection.places.is_empty() {
            words.push(self.sink.name.clone());
        }
        words.extend(self.selection.places.iter().map(|place| match place {
            (topic, Some(partition), Some(offset)) => format!("{topic}/{partition}@{offset}"),
            (topic, Some(partition), None) => format!("{topic}/{partition}"),
            (topic, None, _) => topic.clone(),
        }));
        words.extend(self.selection.reason.iter().map(|code| format!("--code {}", quoted(code))));
        words.extend(self.selection.column.iter().map(|column| format!("--column {}", quoted(column))));
        if risks.write_again {
            words.push("--write-again".to_owned());
        }

        let replay = command(format_args!("{} --force --except-superseded", words.join(" ")));
        Some(format!(
            "The dead letters that are not known to be superseded may still overwrite newer rows, or bring \
             deleted rows back. To write only those, run: {replay}"
        ))
    }
}

/// Explains why a dead letter was left, with the command that shows a doubtful newer record.
fn message(sink: &str, place: &TopicPartition, obstacle: &NotReplayedReason) -> String {
    match obstacle {
        NotReplayedReason::MaybeSuperseded(by) => {
            let preview = command(format_args!("preview {sink} {place}@{by}"));
            format!("{obstacle}. To see the record, run: {preview}")
        }
        _ => obstacle.to_string(),
    }
}

fn text(sink: &str, report: &ReplayReport, advice: Option<String>) -> String {
    let (mut lines, mut counts) = (Vec::new(), BTreeMap::<&str, usize>::new());
    for ((place, offset), obstacle) in &report.left {
        let count = counts.entry(obstacle.code()).or_default();
        *count += 1;
        if *count <= LISTED_MAX {
            lines.push(format!("{place}@{offset}: {}", message(sink, place, obstacle)));
        }
    }
    let more = if lines.len() < report.left.len() { "; use --json to list them all" } else { "" };
    let left: Vec<String> = counts.iter().map(|(code, count)| format!(", {count} left ({code})")).collect();
    lines.extend(advice);
    lines.push(format!("{sink}: {} replayed{}{more}", report.replayed, left.concat()));
    lines.join("\n")
}
