//! Shows the warnings of `reset --delete-rows` before it deletes, and asks for a confirmation on a terminal.
//!
//! Invariant: a caller that redirects any standard stream, or that passes `--json`, is never asked. Each
//! warning is printed once: on standard error before a deletion, and in the result of a dry run.

use std::collections::BTreeSet;
use std::io::{IsTerminal, stderr, stdin, stdout};
use std::sync::{Mutex, MutexGuard, PoisonError};

use oncesink::internal::offsets::undo::ResetOutcome;

use crate::commands::moved_line;
use crate::exit::CliError;
use crate::logging;
use crate::output::counted;

pub(super) const REVERTS_CHANGES: &str = "The sink writes the rows again as Kafka has them. This reverts later changes, such as anonymised values.";

pub(super) struct DeletionPrompt {
    pub(super) is_interactive: bool,
    shown: Mutex<BTreeSet<String>>,
}

impl DeletionPrompt {
    pub(super) fn new(prints_json: bool) -> Self {
        let is_terminal = stdin().is_terminal() && stdout().is_terminal() && stderr().is_terminal();
        Self { is_interactive: is_terminal && !prints_json, shown: Mutex::default() }
    }

    /// Shows the outcomes of a dry run, and refuses unless the user agrees to them.
    pub(super) async fn confirm(&self, planned: &[ResetOutcome]) -> Result<(), CliError> {
        for outcome in planned {
            outcome.moves.iter().for_each(|moved| logging::print_line(&moved_line(moved)));
            for (table, count) in &outcome.deleted {
                logging::print_line(&format!("{table}: would delete {}", counted(*count, "row")));
            }
            self.warn(&outcome.warnings);
        }
        logging::print_line(REVERTS_CHANGES);

        if crate::commands::answers_yes("Type yes to delete these rows:").await {
            return Ok(());
        }
        Err(CliError::refused(
            "the deletion was not confirmed; nothing was changed. To skip the question, add --yes",
        ))
    }

    /// Writes the warnings that have not been shown yet to standard error.
    pub(super) fn warn<'w>(&self, warnings: impl IntoIterator<Item = &'w String>) {
        for warning in warnings {
            if self.shown().insert(warning.clone()) {
                logging::print_line(&warning_line(warning));
            }
        }
        logging::finish();
    }

    /// Returns the line for a warning in the result, unless it has been written to standard error.
    pub(super) fn result_line(&self, warning: &str) -> Option<String> {
        (!self.shown().contains(warning)).then(|| warning_line(warning))
    }

    fn shown(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.shown.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Writes a warning to standard error at once.
pub(super) fn warn(warning: &str) {
    logging::print_line(&warning_line(warning));
    logging::finish();
}

fn warning_line(warning: &str) -> String {
    format!("Warning: {warning}.")
}
