//! [`Decision`], a cause for which a record or a table mapping needs the user's choice.
//!
//! An error carries its decision as a value. Its message also names it with a *label*, as in `decision
//! null_rows: ...`, which is all that remains in the stored reason of a stopped partition. The label is
//! therefore a stored format. Other processes and later versions read it, so neither it nor a name may be
//! reworded.

mod catalog;
mod explanation;

use std::fmt;

pub use self::catalog::Decision;
pub use self::explanation::Explanation;
use crate::model::error::{BadRecord, Failure, Reason};

const LABEL: &str = "decision ";

impl Decision {
    /// Returns the reason of a record that is bad only because it needs this decision.
    pub const fn reason(self) -> Reason {
        match self {
            Self::UnreadField => Reason::UnreadField,
            Self::LoneTombstone => Reason::LoneTombstone,
            Self::Tombstone => Reason::Tombstone,
            Self::Truncate => Reason::Rejected,
            _ => Reason::Ambiguous,
        }
    }

    /// Begins a message with the label of this decision.
    pub fn label(self, message: impl fmt::Display) -> String {
        format!("{LABEL}{}: {message}", self.name())
    }

    /// Returns an explanation that asks for this decision. The message gives the cause and the answers.
    pub fn explain(self, message: impl fmt::Display) -> Explanation {
        Explanation { text: self.label(message), decision: Some(self) }
    }

    /// Returns the first decision whose label is in a stored reason.
    pub fn of_stored_reason(reason: &str) -> Option<Self> {
        reason.split(LABEL).skip(1).find_map(|rest| {
            let (name, _) = rest.split_once(": ")?;
            Self::ALL.iter().copied().find(|decision| decision.name() == name)
        })
    }

    /// Makes this decision the cause of a bad record.
    pub fn blame(self, bad: &mut BadRecord) {
        bad.prepend(&self.label(""));
        (bad.reason, bad.decision) = (self.reason(), Some(self));
    }

    /// Makes this decision the cause of a failure, and of the bad record that it may stand for.
    pub fn blame_failure(self, failure: &mut Failure) {
        (failure.message, failure.marks.decision) = (self.label(&failure.message), Some(self));
        if let Some(data) = &mut failure.data {
            data.reason = self.reason();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::error::Class;
    use crate::model::record::TopicPartition;

    #[test]
    fn every_decision_is_found_by_its_label() {
        for decision in Decision::ALL.iter().copied() {
            let message = format!("write: {}", decision.label("orders: why"));
            assert_eq!(Decision::of_stored_reason(&message), Some(decision), "{message}");
        }
    }

    #[test]
    fn a_blamed_failure_passes_its_decision_to_its_bad_record() {
        let mut failure = Failure::new(Class::BadRecord, "duplicate key");
        Decision::TakenId.blame_failure(&mut failure);

        let bad = failure.context("write").into_bad_record(TopicPartition::new("t", 0), 7);
        assert_eq!(bad.decision, Some(Decision::TakenId));
        assert_eq!(bad.message, "write: decision taken_id: duplicate key");
    }

    #[test]
    fn a_blamed_record_keeps_its_advice_apart() {
        let mut bad = BadRecord::new(TopicPartition::new("t", 0), 7, Reason::Unique, "duplicate key");
        bad.append_advice(". Remedy: To widen it");
        Decision::TakenId.blame(&mut bad);

        assert_eq!(bad.cause(), "decision taken_id: duplicate key");
        assert_eq!(bad.message, "decision taken_id: duplicate key. Remedy: To widen it");
    }

    #[test]
    fn the_first_known_label_counts() {
        let named = Decision::of_stored_reason;
        assert_eq!(named("decision hidden_delete: decision narrowed_key: why"), Some(Decision::HiddenDelete));
        assert_eq!(named("the decision is: decision null_rows: why"), Some(Decision::NullRows));
        assert_eq!(named("decision of_a_later_version: why"), None);
        assert_eq!(named("null_rows: why"), None);
    }
}
