//! The results of `check`, as text and as JSON.

use oncesink::entries::TargetCheck;
use oncesink::internal::{Decision, Explanation};
use serde::Serialize;

use super::connections::ServerUsers;
use super::ddl::NeededDdl;
use super::fields::PromotedFields;
use crate::terminal::{Colour, Terminal, break_at_sentences};

/// The number of characters of a location that the text shows.
const LOCATION_MAX: usize = 100;

/// A longer line continues in the next one after one of its sentences, even in a pipe.
const LINE_MAX: usize = 400;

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
    /// The number of sampled records that have the problem.
    #[serde(skip_serializing_if = "Option::is_none")]
    records: Option<usize>,
    /// The position of one of those records.
    #[serde(skip_serializing_if = "Option::is_none")]
    record: Option<String>,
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
        Self::explained(subject, location, ok, verdict.unwrap_or_else(|problem| problem).into())
    }

    /// Like [`Self::new`], for a message that may ask for a decision.
    pub(super) fn explained(
        subject: &'static str,
        location: impl Into<String>,
        ok: bool,
        Explanation { text: message, decision }: Explanation,
    ) -> Self {
        Self {
            subject,
            location: location.into(),
            ok,
            warning: false,
            decision: decision.map(Decision::name),
            records: None,
            record: None,
            message,
        }
    }

    pub(super) fn warning(
        subject: &'static str,
        location: impl Into<String>,
        message: impl Into<Explanation>,
    ) -> Self {
        Self { warning: true, ..Self::explained(subject, location, true, message.into()) }
    }

    pub(super) fn problem(
        subject: &'static str,
        location: impl Into<String>,
        message: impl Into<Explanation>,
    ) -> Self {
        Self::explained(subject, location, false, message.into())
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

    /// Says how many records have the problem, and where one of them is.
    pub(super) fn of_records(self, count: usize, position: String) -> Self {
        Self { records: Some(count), record: Some(position), ..self }
    }

    pub(super) fn is_warning(&self) -> bool {
        self.warning
    }

    pub(super) fn is_about_records(&self) -> bool {
        self.subject == "mapping"
    }

    /// Returns whether another message repeats this one.
    pub(super) fn is_part_of(&self, message: &str) -> bool {
        message.contains(&self.message)
    }

    pub(super) fn location(&self) -> &str {
        &self.location
    }

    pub(super) fn message(&self) -> &str {
        &self.message
    }

    fn table_row(&self, terminal: Terminal) -> Vec<String> {
        let verdict = if !self.ok {
            terminal.paint(Colour::Red, "FIX")
        } else if self.warning {
            terminal.paint(Colour::Yellow, "WARN")
        } else {
            terminal.paint(Colour::Green, "ok")
        };

        // A long location would indent the message of every other row.
        let mut location = self.location.clone();
        if let Some((end, _)) = location.char_indices().nth(LOCATION_MAX) {
            location.replace_range(end.., "...");
        }
        vec![self.subject.to_owned(), location, verdict, self.message.clone()]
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
        self.problems_since(first_check).next().is_none()
    }

    /// Returns the failed ones among those checks.
    pub(super) fn problems_since(&self, first_check: usize) -> impl Iterator<Item = &CheckFinding> {
        self.checks.iter().skip(first_check).filter(|finding| !finding.ok)
    }

    pub(super) fn text(&self, terminal: Terminal) -> String {
        let rows: Vec<_> = self.checks.iter().map(|finding| finding.table_row(terminal)).collect();
        // The SQL is not wrapped, so that it can be pasted.
        let sql: String = self.ddl.iter().map(|needed| format!("\n{}", needed.sql)).collect();
        let results = terminal.table(&rows) + &terminal.wrap(&self.guarantees.join("\n"));
        Vec::from_iter(results.split('\n').map(|line| break_at_sentences(line, LINE_MAX))).join("\n") + &sql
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
