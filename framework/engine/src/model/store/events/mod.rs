//! The events that a store records, and their stored form: a kind and a readable text, the reason.
//!
//! Invariant: only this module prints or parses a reason that has a structure. Every text here is a stored
//! format, and must never change.

mod kind;
mod new_field;
mod table_access;
mod table_keys;

pub use self::kind::{EventKind, EventPurpose};
pub use self::new_field::{FieldOutcome, NewField};
pub use self::table_access::TableAccess;
pub use self::table_keys::TableKeys;
use crate::model::position::Interval;

const LETTERS_IN: &str = " of the dead letters in ";
const LETTERS_BECAUSE: &str = " of the dead letters: ";
const FORCE: &str = ", --force";
const WRITE_AGAIN: &str = ", --write-again";
const LATER_ROWS_KEPT: &str = ", later rows were kept";
const ROWS_IN: &str = " of the rows in ";
const ID_PREFIX: &str = " (id ";

/// What an event says, apart from its partition and its offsets. [`EventKind`] describes each kind.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum Event {
    /// An event whose reason has no structure, or has lost it because somebody edited it.
    Plain(EventKind, String),
    /// `range` contains the offsets of all the dead letters. The flags are those of the command.
    Replayed { count: u64, range: Interval, force: bool, write_again: bool },
    /// An operator discarded `count` dead letters.
    Discarded { count: u64, explanation: String },
    /// An operator deleted `count` dead letters.
    DeadLettersDeleted { count: u64, explanation: String },
    /// `summary` is for operators. Later rows are those at or beyond the offsets that were stored.
    RowsDeleted { summary: String, keeps_later_rows: bool },
    /// A repair changed `rows` rows.
    Repaired { rows: u64, table: String, explanation: String },
    /// `count` is `None` if there were too many rows to count.
    InitialRows { table: String, count: Option<u64> },
    /// `table_id` stays the same when the table is renamed.
    TableFilled { table: String, table_id: String },
    /// The effect of one of the topic's table mappings.
    TableAccess(TableAccess),
    /// The paths of the option `dedupe`.
    DedupePaths(Vec<String>),
    /// The keys of the topic's mappings for one table.
    TableKeys(TableKeys),
    /// A field of the topic for which a table had no column.
    NewField(NewField),
}

impl EventKind {
    /// Returns an event of this kind whose reason has no structure.
    pub fn with_reason(self, reason: &str) -> Event {
        Event::Plain(self, reason.to_owned())
    }
}

impl Event {
    /// Returns the kind.
    pub fn kind(&self) -> EventKind {
        match self {
            Self::Plain(kind, _) => *kind,
            Self::Replayed { .. } => EventKind::Replayed,
            Self::Discarded { .. } => EventKind::Discarded,
            Self::DeadLettersDeleted { .. } => EventKind::DeadLettersDeleted,
            Self::RowsDeleted { .. } => EventKind::RowsDeleted,
            Self::Repaired { .. } => EventKind::Repaired,
            Self::InitialRows { .. } => EventKind::InitialRows,
            Self::TableFilled { .. } => EventKind::TableFilled,
            Self::TableAccess(_) => EventKind::TableAccess,
            Self::DedupePaths(_) => EventKind::DedupePaths,
            Self::TableKeys(_) => EventKind::TableKeys,
            Self::NewField(_) => EventKind::NewField,
        }
    }

    /// Returns the text to store.
    pub fn reason(&self) -> String {
        match self {
            Self::Plain(_, reason) => reason.clone(),
            Self::Replayed { count, range: Interval { from, to }, force, write_again } => {
                let force = if *force { FORCE } else { "" };
                let write_again = if *write_again { WRITE_AGAIN } else { "" };
                format!("{count}{LETTERS_IN}{from}..{to}{force}{write_again}")
            }
            Self::Discarded { count, explanation } | Self::DeadLettersDeleted { count, explanation } => {
                format!("{count}{LETTERS_BECAUSE}{explanation}")
            }
            Self::RowsDeleted { summary, keeps_later_rows: true } => format!("{summary}{LATER_ROWS_KEPT}"),
            Self::RowsDeleted { summary, keeps_later_rows: false } => summary.clone(),
            Self::Repaired { rows, table, explanation } => format!("{rows}{ROWS_IN}{table}: {explanation}"),
            Self::InitialRows { table, count: Some(count) } => format!("{count} in {table}"),
            Self::InitialRows { table, count: None } => format!("many in {table}"),
            Self::TableFilled { table, table_id } => format!("{table}{ID_PREFIX}{table_id})"),
            Self::TableAccess(access) => access.to_string(),
            Self::DedupePaths(paths) => serde_json::json!(paths).to_string(),
            Self::TableKeys(keys) => serde_json::to_string(keys).unwrap_or_default(),
            Self::NewField(field) => field.reason(),
        }
    }

    /// Reads a stored event.
    pub fn parse(kind: EventKind, reason: &str) -> Self {
        Self::parse_structure(kind, reason).unwrap_or_else(|| kind.with_reason(reason))
    }

    fn parse_structure(kind: EventKind, reason: &str) -> Option<Self> {
        Some(match kind {
            EventKind::Replayed => {
                let (count, rest) = split_count(reason, LETTERS_IN)?;
                let (rest, write_again) = split_suffix(rest, WRITE_AGAIN);
                let (rest, force) = split_suffix(rest, FORCE);
                let (from, to) = rest.split_once("..")?;
                let range = Interval { from: from.parse().ok()?, to: to.parse().ok()? };
                Self::Replayed { count, range, force, write_again }
            }
            EventKind::Discarded => {
                let (count, explanation) = split_count(reason, LETTERS_BECAUSE)?;
                Self::Discarded { count, explanation: explanation.to_owned() }
            }
            EventKind::DeadLettersDeleted => {
                let (count, explanation) = split_count(reason, LETTERS_BECAUSE)?;
                Self::DeadLettersDeleted { count, explanation: explanation.to_owned() }
            }
            EventKind::RowsDeleted => {
                let (summary, keeps_later_rows) = split_suffix(reason, LATER_ROWS_KEPT);
                Self::RowsDeleted { summary: summary.to_owned(), keeps_later_rows }
            }
            EventKind::Repaired => {
                let (rows, rest) = split_count(reason, ROWS_IN)?;
                let (table, explanation) = rest.split_once(": ")?;
                Self::Repaired { rows, table: table.to_owned(), explanation: explanation.to_owned() }
            }
            EventKind::InitialRows => {
                let (count, table) = reason.split_once(" in ")?;
                Self::InitialRows { table: table.to_owned(), count: count.parse().ok() }
            }
            EventKind::TableFilled => {
                let (table, table_id) = reason.strip_suffix(')')?.rsplit_once(ID_PREFIX)?;
                Self::TableFilled { table: table.to_owned(), table_id: table_id.to_owned() }
            }
            EventKind::TableAccess => Self::TableAccess(TableAccess::parse(reason)),
            EventKind::DedupePaths => Self::DedupePaths(serde_json::from_str(reason).ok()?),
            EventKind::TableKeys => Self::TableKeys(serde_json::from_str(reason).ok()?),
            EventKind::NewField => Self::NewField(serde_json::from_str(reason).ok()?),
            _ => return None,
        })
    }
}

/// Returns the number before a separator, and the text after it.
fn split_count<'t>(text: &'t str, separator: &str) -> Option<(u64, &'t str)> {
    let (count, rest) = text.split_once(separator)?;
    Some((count.parse().ok()?, rest))
}

/// Returns a text without a suffix, and whether it had that suffix.
fn split_suffix<'t>(text: &'t str, suffix: &str) -> (&'t str, bool) {
    text.strip_suffix(suffix).map_or((text, false), |rest| (rest, true))
}
