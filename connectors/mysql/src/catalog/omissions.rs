//! Finds the columns that a statement can name for a row that omits them, with the same result as if it did
//! not name them. Rows with different sets of such columns can share a statement.

use oncesink_sql::internal::definition;
use oncesink_sql::internal::dialect::MYSQL;

use super::Table;
use crate::quote;
use crate::types::ColumnType;

/// How an omitted value can be written for each column of a table.
#[derive(Clone, Debug, Default)]
pub(crate) struct Omissions {
    accepts_default: Vec<bool>,
    can_keep: Vec<bool>,
    defaults_to_null: Vec<bool>,
}

impl Omissions {
    /// Reads the defaults from the table's definition.
    pub(super) fn of(table: &Table) -> Self {
        let items = definition::items(&table.definition, &MYSQL);
        let rules = table.columns.iter().zip(&table.kinds).map(|(column, kind)| {
            let name = quote::identifier(&column.name);
            let Some(words) = items.iter().find(|words| words.first() == Some(&&*name)) else {
                return (false, false, false);
            };

            let default = definition::word_after(words, "DEFAULT");
            let defaults_to_null = default.is_none_or(|default| default == "NULL")
                && !words.iter().any(|word| ["NOT", "AUTO_INCREMENT"].contains(word));

            let accepts_default = match default {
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
            (accepts_default, is_copied_exactly && !words.contains(&"UPDATE"), defaults_to_null)
        });

        let (accepts_default, can_keep, defaults_to_null) = rules.collect();
        Self { accepts_default, can_keep, defaults_to_null }
    }

    /// Returns whether the keyword DEFAULT in an INSERT is the same as omitting the column.
    pub(crate) fn accepts_default(&self, column: usize) -> bool {
        self.accepts_default.get(column) == Some(&true)
    }

    /// Returns whether the keyword DEFAULT stands for NULL.
    pub(crate) fn defaults_to_null(&self, column: usize) -> bool {
        self.defaults_to_null.get(column) == Some(&true)
    }

    /// Returns whether assigning the column to itself in an update is the same as omitting it.
    pub(crate) fn can_keep(&self, column: usize) -> bool {
        self.can_keep.get(column) == Some(&true)
    }
}
