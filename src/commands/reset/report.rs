//! Collects what a `reset` has done, and prints it as text or as JSON.

use oncesink::config::SinkSection;
use oncesink::internal::offsets::undo::ResetOutcome;
use serde_json::{Value, json};

use super::prompt::{DeletionPrompt, REVERTS_CHANGES};
use crate::arguments::ResetArgs;
use crate::commands::{OffsetMoveJson, moved_line, with_completed_steps, with_sink};
use crate::exit::CliError;
use crate::output::{ResultPrinter, counted};

/// The results of the places that have been reset so far.
pub(super) struct ResetReport<'c> {
    sink: &'c SinkSection,
    arguments: &'c ResetArgs,
    lines: Vec<String>,
    moves: Vec<OffsetMoveJson>,
    deleted: Vec<Value>,
    warnings: Vec<String>,
}

impl<'c> ResetReport<'c> {
    pub(super) fn new(sink: &'c SinkSection, arguments: &'c ResetArgs) -> Self {
        Self {
            sink,
            arguments,
            lines: Vec::new(),
            moves: Vec::new(),
            deleted: Vec::new(),
            warnings: Vec::new(),
        }
    }

    /// Adds the outcome of one place. The text leaves out the warnings that the prompt has shown.
    pub(super) fn add_outcome(&mut self, topic: &str, outcome: &ResetOutcome, prompt: &DeletionPrompt) {
        for moved in &outcome.moves {
            self.lines.push(with_sink(&self.sink.name, topic, &moved_line(moved)));
            self.moves.push(OffsetMoveJson::from(moved));
        }

        let action = if self.arguments.dry_run { "would delete" } else { "deleted" };
        for (table, count) in &outcome.deleted {
            self.lines.push(format!("{table}: {action} {}", counted(*count, "row")));
            self.deleted.push(json!({ "topic": topic, "table": table, "rows": count }));
        }

        self.lines.extend(outcome.warnings.iter().filter_map(|warning| prompt.result_line(warning)));
        self.warnings.extend_from_slice(&outcome.warnings);
    }

    /// Adds lines that appear only in the text.
    pub(super) fn add_lines(&mut self, lines: impl IntoIterator<Item = String>) {
        self.lines.extend(lines);
    }

    /// Adds what has been changed so far to an error, because it is not rolled back.
    pub(super) fn with_progress(&self, failed: CliError) -> CliError {
        if self.arguments.dry_run { failed } else { with_completed_steps(&self.lines, failed) }
    }

    /// Prints the result. `has_asked` says that the prompt has already described what a deletion reverts.
    pub(super) fn print(mut self, output: ResultPrinter, has_asked: bool) -> Result<(), CliError> {
        let mut result = json!({ "sink": self.sink.name, "reset": self.moves });

        if self.arguments.delete_rows {
            result["deleted"] = self.deleted.into();
            result["warnings"] = self.warnings.into();
            self.lines.extend((!has_asked).then(|| REVERTS_CHANGES.to_owned()));
        }
        if self.arguments.dry_run {
            result["dry_run"] = true.into();
            self.lines.push("This was a dry run. Nothing was changed.".to_owned());
        }

        output.print(&result, &self.lines.join("\n"))
    }
}
