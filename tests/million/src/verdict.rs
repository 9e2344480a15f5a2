//! Collects the reasons why a run fails.

use std::process::ExitCode;

use crate::totals::Totals;

#[derive(Default)]
pub(crate) struct Verdict {
    failures: Vec<String>,
}

impl Verdict {
    /// Adds the failures of one subject, such as a control.
    pub(crate) fn add(&mut self, subject: &str, failures: impl IntoIterator<Item = String>) {
        self.failures.extend(failures.into_iter().map(|failure| format!("{subject}: {failure}")));
    }

    /// Adds a failure unless the condition holds.
    pub(crate) fn require(&mut self, holds: bool, failure: &str) {
        if !holds {
            self.failures.push(failure.to_owned());
        }
    }

    /// A control must have duplicates, or the run proves nothing.
    pub(crate) fn require_duplicates(&mut self, control: &str, has_duplicates: bool) {
        let failure = format!("void: control {control} shows no duplicates, so the faults did no harm");
        self.require(has_duplicates, &failure);
    }

    /// A control that writes to a table must duplicate rows, but cannot lose any through the intended faults.
    pub(crate) fn check_control(&mut self, control: &str, totals: &Totals) {
        self.require(
            totals.missing == 0,
            &format!("void: control {control} lost rows to an unintended fault"),
        );
        self.require_duplicates(control, totals.duplicates > 0);
    }

    /// Prints the failures, and returns the exit code of the run.
    pub(crate) fn finish(self) -> ExitCode {
        for failure in &self.failures {
            eprintln!("failed: {failure}");
        }
        if self.failures.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
    }
}
