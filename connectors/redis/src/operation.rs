//! The changes that records make to keys.

use std::sync::Arc;
use std::time::Duration;

use oncesink_engine::{BadRecord, Reason, TopicPartition};

/// The prefix of oncesink's own keys, whichever sink they belong to. No operation may have such a key.
pub(crate) const RESERVED_PREFIX: &str = "oncesink:";

/// The most fields that one command gets. Lua's `unpack` fails above about 8,000 values.
pub(crate) const FIELDS_MAX: usize = 3_000;

/// This is far below the time to live that makes PEXPIRE fail.
pub(crate) const EXPIRY_MAX: Duration = Duration::from_secs(36_500 * 24 * 3600);

/// When a key expires.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Expiry {
    /// This many milliseconds after the change.
    After(u64),
    /// At this many milliseconds since 1970. A time that has passed deletes the key.
    At(i64),
    /// Never. A user that may not run PERSIST leaves the key's expiry as it is.
    Never,
}

/// The name and the value of a field.
pub(crate) type Field = (Vec<u8>, Vec<u8>);

/// What an operation does to its key.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Change {
    Set(Vec<u8>),
    /// Leaves a string as it is, because its new value is the stored one. The key must exist.
    Keep,
    Delete,
    /// Sets and removes fields of a hash. A partial change relies on other fields, so the hash must exist.
    UpdateHash {
        set: Vec<Field>,
        removed: Vec<Vec<u8>>,
        is_partial: bool,
    },
    Increment(i64),
    IncrementField {
        field: Vec<u8>,
        amount: i64,
    },
    SetScore {
        member: Vec<u8>,
        score: f64,
    },
    IncrementScore {
        member: Vec<u8>,
        amount: f64,
    },
    RemoveMember(Vec<u8>),
    /// Appends a stream entry of at most [`FIELDS_MAX`] fields.
    Append {
        fields: Vec<Field>,
        max_length: Option<u32>,
    },
}

impl Change {
    pub(crate) fn deletes(&self) -> bool {
        matches!(self, Self::Delete | Self::RemoveMember(_))
    }

    /// Returns the member, if the change is to one member of a sorted set.
    pub(crate) fn member(&self) -> Option<&[u8]> {
        match self {
            Self::SetScore { member, .. }
            | Self::IncrementScore { member, .. }
            | Self::RemoveMember(member) => Some(member),
            _ => None,
        }
    }

    /// Returns whether the result is the same in any order with other changes of this kind.
    pub(crate) fn adds(&self) -> bool {
        matches!(self, Self::Increment(_) | Self::IncrementField { .. } | Self::IncrementScore { .. })
    }
}

/// A change to one key, and the record that asks for it.
#[derive(Clone, Debug)]
pub(crate) struct Operation {
    pub(crate) key: Vec<u8>,
    pub(crate) change: Change,
    pub(crate) expiry: Option<Expiry>,
    /// The command and the key template, for messages. The key itself is a part of the record's content.
    pub(crate) name: Arc<str>,
    pub(crate) place: TopicPartition,
    pub(crate) offset: i64,
}

impl Operation {
    pub(crate) fn has_same_record(&self, other: &Self) -> bool {
        self.offset == other.offset && self.place == other.place
    }

    /// Returns whether two operations have the same key and the same member.
    pub(crate) fn has_same_target(&self, other: &Self) -> bool {
        self.key == other.key && self.change.member() == other.change.member()
    }

    /// Returns whether this operation decides what becomes of another one's key, or of its member.
    pub(crate) fn covers(&self, other: &Self) -> bool {
        self.has_same_target(other) || (self.key == other.key && self.change == Change::Delete)
    }

    pub(crate) fn bad_record(&self, reason: Reason, why: &str) -> BadRecord {
        let mut bad =
            BadRecord::new(self.place.clone(), self.offset, reason, format!("{}: {why}", self.name));
        bad.table = Some(self.name.to_string());
        bad
    }
}
