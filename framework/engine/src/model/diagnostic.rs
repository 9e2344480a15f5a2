//! A warning or a note about a table mapping or a table.

use std::fmt;

use crate::model::decision::{Decision, Explanation};
use crate::util::manual::ManualSection;

/// A warning or a note about a table mapping or a table. It must not contain the values of records.
///
/// A sink reports its own in the [`Account`](crate::Account) of a sample:
///
/// ```
/// # use oncesink_engine::{Account, Diagnostic, Shown};
/// let diagnostic = Diagnostic::warning("unknown_currency", "no sampled record has a known currency")
///     .about("currency")
///     .with_advice("Add the currency to the option currencies")
///     .with_shown(Shown::WithLargeSample);
///
/// let mut account = Account::default();
/// account.diagnostics.push(diagnostic);
/// ```
///
/// It is displayed as its message, followed by the advice and the section of the manual. Diagnostics are
/// sorted by subject and message.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Diagnostic {
    /// What it is about, such as a table, a column or an option. A running sink logs each code and subject
    /// once for a topic.
    pub subject: String,
    /// What was found, and its effect.
    pub message: String,
    /// How to fix it, as a sentence without the final period.
    pub advice: Option<String>,
    /// The section of the manual that says more.
    pub manual: Option<ManualSection>,
    /// The kind of finding, in snake case.
    pub code: &'static str,
    /// How it affects the log and the verdict of `check`.
    pub severity: Severity,
    /// When it is shown.
    pub shown: Shown,
    /// The decision that the message asks for.
    #[doc(hidden)]
    pub decision: Option<Decision>,
}

/// How serious a [`Diagnostic`] is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Severity {
    /// Nothing is wrong. It is logged at the level `INFO`.
    Note,
    /// `check` passes with a warning.
    Warning,
    /// `check` fails, and a running sink logs a warning. A sink can also refuse to start on a new topic whose
    /// first and last records both cause it.
    FailsCheck,
}

/// When a [`Diagnostic`] is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Shown {
    /// Whenever it is found, because a single record or a table's definition proves it.
    Always,
    /// A running sink shows it only for a sample of at least ten records. `check` and the start of a sink
    /// show it for any sample.
    WithLargeSample,
    /// Only `check` and the start of a sink show it, and only if the sink takes over another consumer group.
    /// It must not depend on the records, and is at most a warning.
    AtTakeover,
}

impl Diagnostic {
    /// Creates a warning that is always shown. Its subject is the message, so that each distinct message is
    /// logged.
    pub fn warning(code: &'static str, message: impl Into<String>) -> Self {
        let (message, severity, shown) = (message.into(), Severity::Warning, Shown::Always);
        Self {
            subject: message.clone(),
            message,
            advice: None,
            manual: None,
            code,
            severity,
            shown,
            decision: None,
        }
    }

    /// Creates a finding that fails `check` and refuses a start. The message gives the cause and the answers.
    #[doc(hidden)]
    pub fn undecided(code: &'static str, decision: Decision, message: impl fmt::Display) -> Self {
        Self::explained(code, decision.explain(message)).with_severity(Severity::FailsCheck)
    }

    /// Creates a warning whose message may ask for a decision.
    #[doc(hidden)]
    pub fn explained(code: &'static str, explanation: Explanation) -> Self {
        Self { decision: explanation.decision, ..Self::warning(code, explanation.text) }
    }

    /// Returns whether the sink does not start without a decision, even on a topic that it has read before.
    pub(crate) fn awaits_decision(&self) -> bool {
        self.decision.is_some() && self.severity == Severity::FailsCheck
    }

    /// Sets the subject.
    #[must_use]
    pub fn about(self, subject: impl Into<String>) -> Self {
        Self { subject: subject.into(), ..self }
    }

    /// Sets the advice.
    #[must_use]
    pub fn with_advice(self, advice: impl Into<String>) -> Self {
        Self { advice: Some(advice.into()), ..self }
    }

    /// Sets the section of the manual.
    #[must_use]
    pub fn with_manual(self, section: ManualSection) -> Self {
        Self { manual: Some(section), ..self }
    }

    /// Sets the severity.
    #[must_use]
    pub fn with_severity(self, severity: Severity) -> Self {
        Self { severity, ..self }
    }

    /// Sets when it is shown.
    #[must_use]
    pub fn with_shown(self, shown: Shown) -> Self {
        Self { shown, ..self }
    }

    /// Returns a name that has the code and the subject, which identify it.
    pub fn name(&self) -> String {
        format!("{} {}", self.code, self.subject)
    }

    /// Logs it as a finding about a topic.
    pub(crate) fn log(&self, topic: &str) {
        if self.severity == Severity::Note {
            tracing::info!(topic, "{topic}: {self}");
        } else {
            tracing::warn!(topic, "{topic}: {self}");
        }
    }
}

impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        self.advice.iter().try_for_each(|advice| write!(f, ". {advice}"))?;
        self.manual.iter().try_for_each(|section| write!(f, ". See {section}"))
    }
}
