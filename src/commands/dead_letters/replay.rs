//! `dead-letters replay`: reports how many dead letters were written, and why the others were not. The exit
//! code is 0 only if all selected dead letters were replayed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use oncesink::letters::{AcceptedRisks, ReplayReport};
use serde_json::{Value, json};

use super::SelectedDeadLetters;
use crate::commands::{operator_name, sink_error, store_result};
use crate::exit::{CliError, Exit};
use crate::progress::ProgressReporter;

/// How many dead letters the text output names for each reason that prevents a replay.
const LISTED_MAX: usize = 5;

impl SelectedDeadLetters<'_> {
    pub(super) async fn replay(&self, force: bool, write_again: bool) -> Result<Exit, CliError> {
        let Self { context, sink, selection, .. } = self;
        let mut permissions = AcceptedRisks::default();
        (permissions.force, permissions.write_again) = (force, write_again);
        let kind = context.registry.connector(sink)?;
        let (handled, who) = (Arc::new(AtomicU64::new(0)), operator_name());
        let counts = self.letters.count(selection).await.map_err(|failure| sink_error(sink, failure))?;
        let pending = counts.iter().map(|count| count.letters.unsigned_abs()).sum();
        let progress = ProgressReporter::start("replaying", "dead letters", Some(pending));
        let replay = kind.replay(&context.config.kafka, sink, &who, selection, permissions, handled.clone());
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
        let left = report.left.iter().map(|((place, offset), obstacle)| {
            json!({
                "topic": &*place.topic,
                "partition": place.partition,
                "offset": offset,
                "obstacle": obstacle.code(),
                "message": obstacle.to_string(),
            })
        });
        let object = json!({ "sink": sink.name, "replayed": replayed, "left": left.collect::<Value>() });
        context.output.print(&object, &text(&sink.name, &report))?;
        Ok(match (replayed, report.left.len()) {
            (_, 0) => Exit::Done,
            (0, _) => Exit::Refused,
            _ => Exit::Fatal,
        })
    }
}

fn text(sink: &str, report: &ReplayReport) -> String {
    let (mut lines, mut counts) = (Vec::new(), BTreeMap::<&str, usize>::new());
    for ((place, offset), obstacle) in &report.left {
        let count = counts.entry(obstacle.code()).or_default();
        *count += 1;
        if *count <= LISTED_MAX {
            lines.push(format!("{place}@{offset}: {obstacle}"));
        }
    }
    let more = if lines.len() < report.left.len() { "; use --json to list them all" } else { "" };
    let left: Vec<String> = counts.iter().map(|(code, count)| format!(", {count} left ({code})")).collect();
    lines.push(format!("{sink}: {} replayed{}{more}", report.replayed, left.concat()));
    lines.join("\n")
}
