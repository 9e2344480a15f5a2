//! [`Decision`], a cause for which a record or a table mapping needs the user's choice.
//!
//! A message names its decision with a *label*, as in `decision null_rows: ...`. The label thus reaches every
//! place that the message does, including the stored reason of a stopped partition. It is a stored format.
//! Other processes and later versions read it, so neither it nor a name may be reworded.

mod catalog;

use std::fmt;

pub use self::catalog::Decision;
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

    /// Returns the first decision whose label is in a message.
    pub fn named_in(message: &str) -> Option<Self> {
        message.split(LABEL).skip(1).find_map(|rest| {
            let (name, _) = rest.split_once(": ")?;
            Self::ALL.iter().copied().find(|decision| decision.name() == name)
        })
    }

    /// Makes this decision the cause of a bad record.
    pub fn blame(self, bad: &mut BadRecord) {
        (bad.reason, bad.message) = (self.reason(), self.label(&bad.message));
    }

    /// Makes this decision the cause of a failure, and of the bad record that it may stand for.
    pub fn blame_failure(self, failure: &mut Failure) {
        failure.message = self.label(&failure.message);
        if let Some(data) = &mut failure.data {
            data.reason = self.reason();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_decision_is_found_by_its_label() {
        for decision in Decision::ALL.iter().copied() {
            let message = format!("write: {}", decision.label("orders: why"));
            assert_eq!(Decision::named_in(&message), Some(decision), "{message}");
        }
    }

    #[test]
    fn the_first_known_label_counts() {
        let named = Decision::named_in;
        assert_eq!(named("decision hidden_delete: decision narrowed_key: why"), Some(Decision::HiddenDelete));
        assert_eq!(named("the decision is: decision null_rows: why"), Some(Decision::NullRows));
        assert_eq!(named("decision of_a_later_version: why"), None);
        assert_eq!(named("null_rows: why"), None);
    }
}
