//! The write modes.

use serde::Deserialize;

use crate::dialect::capability;

/// How rows are written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    /// Every record becomes one new row.
    #[default]
    Insert,
    /// A record inserts a row, or updates the columns that it has values for in the row with the same key.
    Upsert,
    /// A record updates the columns that it has values for in the row with the same key, which must exist.
    Update,
    /// A record inserts a row, unless a row with the same key exists.
    InsertIgnore,
}

impl Mode {
    /// All modes, in the order of the manual.
    pub const ALL: &'static [Self] = &[Self::Insert, Self::Upsert, Self::Update, Self::InsertIgnore];

    /// Returns the name of the mode in the configuration file.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Insert => "insert",
            Self::Upsert => "upsert",
            Self::Update => "update",
            Self::InsertIgnore => "insert-ignore",
        }
    }

    /// Returns whether the records with the same key are folded into their net change.
    pub const fn folds(self) -> bool {
        capability::rules(self).folds
    }
}
