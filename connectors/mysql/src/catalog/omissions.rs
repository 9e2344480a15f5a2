//! Finds the columns that a statement can name for a row that omits them, with the same result as if it did
//! not name them. Rows with different sets of such columns can share a statement.

use oncesink_sql::internal::definition;
use oncesink_sql::internal::dialect::MYSQL;

use super::{ColumnType, Table};
use crate::quote;

/// How an omitted value can be written for each column of a table.
#[derive(Clone, Debug, Default)]
pub(crate) struct Omissions {
    accepts_default: Vec<bool>,
    can_keep: Vec<bool>,
}

impl Omissions {
    /// Reads the defaults from the table's definition.
    pub(super) fn of(table: &Table) -> Self {
        let items = definition::items(&table.definition, &MYSQL);
        let rules = table.columns.iter().zip(&table.kinds).map(|(column, kind)| {
            let name = quote::identifier(&column.name);
            let Some(words) = items.iter().find(|words| words.first() == Some(&&*name)) else {
                return (false, false);
            };

            let accepts_default = match definition::word_after(words, "DEFAULT") {
                // An expression with a quoted name may read a column that the statement has not assigned yet.
                Some(default) => {
                    definition::is_literal(default, &MYSQL)
                        || !words[1..].iter().any(|word| word.contains('`'))
                }
                // A trigger may fill a NOT NULL column, but the keyword would fail before that.
                None => !words.contains(&"NOT"),
            };

            let is_copied_exactly = match kind {
                // Labels are copied as text, in which an empty label looks like none.
                Some(ColumnType::Enum(labels) | ColumnType::Set(labels)) => {
                    !labels.iter().any(String::is_empty)
                }
                // An instant is copied as a local time, which can occur twice.
                Some(ColumnType::Timestamp { zone: Some(zone), .. }) => zone.is_offset(),
                kind => kind.is_some(),
            };

            // Any assignment suppresses ON UPDATE CURRENT_TIMESTAMP.
            (accepts_default, is_copied_exactly && !words.contains(&"UPDATE"))
        });

        let (accepts_default, can_keep) = rules.unzip();
        Self { accepts_default, can_keep }
    }

    /// Returns whether the keyword DEFAULT in an INSERT is the same as omitting the column.
    pub(crate) fn accepts_default(&self, column: usize) -> bool {
        self.accepts_default.get(column) == Some(&true)
    }

    /// Returns whether assigning the column to itself in an update is the same as omitting it.
    pub(crate) fn can_keep(&self, column: usize) -> bool {
        self.can_keep.get(column) == Some(&true)
    }
}
