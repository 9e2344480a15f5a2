//! [`TableState`], which says whether a table mapping can write its table, and why not.

use oncesink_engine::internal::Explanation;
use oncesink_engine::tables::TableAlteration;

use super::mapping::Mapping;
use crate::config::template::TableName;

/// What is known about the table of a mapping. Unless it is open, the mapping selects its records but writes
/// nothing, and usually has a placeholder without columns.
#[derive(Debug)]
pub(crate) enum TableState {
    /// Its definition has been read.
    Open,
    /// The mapping stands for all tables of a pattern that have not been looked up. The name has placeholders.
    StandIn(TableName),
    /// It does not exist, and nothing is known to keep it from being created.
    ToBeCreated(TableName),
    /// It does not exist, and these statements copy its template. The mapping has the table that they make.
    ToBeCopied(TableName, TableAlteration),
    /// A record has named it, but it cannot be opened or created. A table with a fixed name is in this state
    /// if its template is refused.
    Blocked(TableName, TableObstacle),
}

/// Why a table that a record names is not open.
#[derive(Debug)]
pub(crate) enum TableObstacle {
    /// It has never been a member, and does not exist. The text says why the sink has not created it.
    Missing(Option<Explanation>),
    /// It has never been a member, and the account cannot know whether it has rows that a record deletes.
    Hidden,
    /// It is a member, and no longer exists.
    Dropped,
    /// It exists, but cannot be written until this problem is solved.
    Unsuitable(Explanation),
    /// No record may name it. The text says what it is, as in `is a partition`.
    Forbidden(&'static str),
}

impl Mapping {
    #[inline]
    pub(crate) fn is_open(&self) -> bool {
        matches!(self.state, TableState::Open)
    }

    pub(crate) fn is_stand_in(&self) -> bool {
        matches!(self.state, TableState::StandIn(_))
    }

    pub(crate) fn is_to_be_created(&self) -> bool {
        matches!(self.state, TableState::ToBeCreated(_) | TableState::ToBeCopied(..))
    }

    /// Returns whether the table is missing and has a template, so that it needs no record with a schema.
    pub(crate) fn lacks_copy(&self) -> bool {
        !self.is_open() && self.section.create_like.is_some()
    }

    /// Returns the name of the table, unless that is open.
    pub(crate) fn unopened_table(&self) -> Option<&TableName> {
        match &self.state {
            TableState::Open => None,
            TableState::StandIn(name)
            | TableState::ToBeCreated(name)
            | TableState::ToBeCopied(name, _)
            | TableState::Blocked(name, _) => Some(name),
        }
    }

    pub(crate) fn obstacle(&self) -> Option<&TableObstacle> {
        match &self.state {
            TableState::Blocked(_, obstacle) => Some(obstacle),
            _ => None,
        }
    }
}
