//! The values of the column `state` of an offset row.
//!
//! The names are stored, and SQL statements also spell them out, so they must never change.

/// The state of a partition as it is stored with its offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StoredState<'s> {
    /// A process has claimed the partition and writes its records.
    Running,
    /// The sink cannot make progress, and keeps retrying.
    Blocked,
    /// The partition has stopped at a bad record.
    Stopped,
    /// The partition has stopped for another reason.
    Stuck,
    /// The partition waits for an operator, even after a restart.
    Paused,
    /// The offset belongs to another cluster, topic or sink.
    Refused,
    /// An operator has changed the row, and no sink has claimed it since.
    Waiting,
    /// The last owner has released the partition.
    Ended,
    /// Any other text, such as a state that a later version has stored.
    Unknown(&'s str),
}

impl<'s> StoredState<'s> {
    /// Reads a stored state. [`Self::as_str`] returns the same text for every input.
    pub fn parse(text: &'s str) -> Self {
        match text {
            "running" => Self::Running,
            "blocked" => Self::Blocked,
            "stopped" => Self::Stopped,
            "stuck" => Self::Stuck,
            "paused" => Self::Paused,
            "refused" => Self::Refused,
            "waiting" => Self::Waiting,
            "ended" => Self::Ended,
            other => Self::Unknown(other),
        }
    }

    /// Returns the text to store.
    pub const fn as_str(self) -> &'s str {
        match self {
            Self::Running => "running",
            Self::Blocked => "blocked",
            Self::Stopped => "stopped",
            Self::Stuck => "stuck",
            Self::Paused => "paused",
            Self::Refused => "refused",
            Self::Waiting => "waiting",
            Self::Ended => "ended",
            Self::Unknown(text) => text,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_released_state_is_known_and_keeps_its_text() {
        for text in ["running", "blocked", "stopped", "stuck", "paused", "refused", "waiting", "ended"] {
            assert_ne!(StoredState::parse(text), StoredState::Unknown(text));
            assert_eq!(StoredState::parse(text).as_str(), text);
        }
    }

    #[test]
    fn an_unknown_state_keeps_its_text() {
        for text in ["draining", "Paused", "paused ", ""] {
            assert_eq!(StoredState::parse(text), StoredState::Unknown(text));
            assert_eq!(StoredState::parse(text).as_str(), text);
        }
    }
}
