//! The results of `check`, as text and as JSON.

use oncesink::entries::TargetCheck;
use oncesink::internal::Decision;
use serde::Serialize;

use super::connections::ServerUsers;
use super::ddl::NeededDdl;
use super::fields::PromotedFields;
use crate::terminal::{Colour, Terminal};

/// The result of one check, which is one line in the output of `check`.
#[derive(Debug, Serialize)]
pub(crate) struct CheckFinding {
    /// The kind of check, such as `registry`, `kafka`, `target`, `mapping`, `dedupe` or `offsets`.
    #[serde(rename = "what")]
    subject: &'static str,
    /// The brokers, database or table that was checked.
    #[serde(rename = "place")]
    location: String,
    pub(super) ok: bool,
    /// Whether the check passed with a warning: the setup works, but is not known to be safe.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    warning: bool,
    /// The first decision that the message asks for.
    #[serde(skip_serializing_if = "Option::is_none")]
    decision: Option<&'static str>,
    #[serde(rename = "says")]
    message: String,
}

impl CheckFinding {
    /// `verdict` has the message of a check that has passed or failed.
    pub(super) fn new(
        subject: &'static str,
        location: impl Into<String>,
        verdict: Result<String, String>,
    ) -> Self {
        let ok = verdict.is_ok();
        let message = verdict.unwrap_or_else(|problem| problem);
        let decision = Decision::named_in(&message).map(Decision::name);
        Self { subject, location: location.into(), ok, warning: false, decision, message }
    }

    pub(super) fn warning(subject: &'static str, location: impl Into<String>, message: String) -> Self {
        Self { warning: true, ..Self::new(subject, location, Ok(message)) }
    }

    /// Returns a finding for each note and each warning about a database.
    pub(super) fn from_advice(subject: &'static str, location: &str, advice: TargetCheck) -> Vec<Self> {
        let notes = advice.notes.into_iter().map(|note| Self::new(subject, location, Ok(note)));
        let warnings = advice.warnings.into_iter().map(|text| Self::warning(subject, location, text));
        notes.chain(warnings).collect()
    }

    /// Turns a check that has passed into a warning if `is_doubtful` is set.
    pub(super) fn warning_if(self, is_doubtful: bool) -> Self {
        Self { warning: self.ok && is_doubtful, ..self }
    }

    fn table_row(&self, terminal: Terminal) -> Vec<String> {
        let verdict = if !self.ok {
            terminal.paint(Colour::Red, "FIX")
        } else if self.warning {
            terminal.paint(Colour::Yellow, "WARN")
        } else {
            terminal.paint(Colour::Green, "ok")
        };

        vec![self.subject.to_owned(), self.location.clone(), verdict, self.message.clone()]
    }
}

/// The results of all checks.
#[derive(Debug, Default, Serialize)]
pub(crate) struct CheckReport {
    pub(super) checks: Vec<CheckFinding>,
    /// The delivery guarantee of each sink that has passed its checks.
    #[serde(rename = "promises")]
    pub(super) guarantees: Vec<String>,
    /// The connections that the sinks need on each server. They are judged after the last sink.
    #[serde(skip)]
    pub(super) servers: ServerUsers,
    /// The statements that would create the missing tables and columns.
    pub(super) ddl: Vec<NeededDdl>,
    /// The fields that `--promote` names. They are judged after the last sink.
    #[serde(skip)]
    pub(super) promoted: PromotedFields,
}

impl CheckReport {
    pub(crate) fn ok(&self) -> bool {
        self.is_ok_since(0)
    }

    /// Returns whether the check with this index and all later ones have passed.
    pub(super) fn is_ok_since(&self, first_check: usize) -> bool {
        self.checks.iter().skip(first_check).all(|finding| finding.ok)
    }

    pub(super) fn text(&self, terminal: Terminal) -> String {
        let rows: Vec<_> = self.checks.iter().map(|finding| finding.table_row(terminal)).collect();
        // The SQL is not wrapped, so that it can be pasted.
        let sql: String = self.ddl.iter().map(|needed| format!("\n{}", needed.sql)).collect();
        format!("{}{}{sql}", terminal.table(&rows), terminal.wrap(&self.guarantees.join("\n")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_is_marked_and_listed() {
        let findings = CheckReport {
            servers: ServerUsers::default(),
            checks: vec![
                CheckFinding::new("kafka", "b:9092", Ok("1 broker".into())),
                CheckFinding::new("offsets", "public.kafka_offsets", Err("no such table".into())),
            ],
            guarantees: vec!["orders: exactly once".into()],
            ddl: Vec::new(),
            promoted: PromotedFields::default(),
        };
        assert!(!findings.ok());
        assert_eq!(
            findings.text(Terminal::default()),
            "kafka    b:9092                ok   1 broker\noffsets  public.kafka_offsets  FIX  no such table\norders: exactly once"
        );
    }
}
