//! Lets `insert-ignore` without a key ignore every conflict except a *taken ID*, which is a number from a
//! sequence that another row already has.
//!
//! ON CONFLICT covers either all indexes or those on one list of columns. If that cannot express the
//! difference, the rows are written one at a time, and each ignored row is examined.

use oncesink_sql::plan::Mode;

use crate::catalog::{ConflictIndex, Table};
use crate::changes::TableChanges;
use crate::quote;

/// How an insert handles its conflicts.
pub(super) enum IgnoredConflicts<'t> {
    /// No conflict can be a taken ID.
    All,
    /// Every conflict is a taken ID.
    None,
    /// Every conflict is a taken ID, except one on these columns.
    On(&'t [String]),
    /// All conflicts are ignored at first. One on these indexes is a taken ID.
    Examined(Vec<&'t ConflictIndex>),
}

impl<'t> IgnoredConflicts<'t> {
    /// Decides for rows that set the `stored` columns.
    pub(super) fn new(table_changes: &'t TableChanges, stored: &[usize]) -> Self {
        let table = &*table_changes.table;
        if table_changes.mode != Mode::InsertIgnore {
            return Self::All;
        }

        let (of_ids, others): (Vec<_>, Vec<_>) = table.conflict_indexes.iter().partition(|index| {
            table_changes.is_index_of_ids(index.columns.iter().map(String::as_str), stored)
        });
        // Naming an index needs the privilege and a policy to read its columns.
        let can_name = |columns: &Vec<String>| {
            others.iter().all(|index| index.is_plain && index.columns == *columns)
                && table.unique.contains(columns)
                && columns.iter().all(|name| may_read(table, name))
        };

        match others.first() {
            _ if of_ids.is_empty() => Self::All,
            None => Self::None,
            Some(index) if can_name(&index.columns) => Self::On(&index.columns),
            Some(_) => Self::Examined(of_ids),
        }
    }

    /// Returns the ON CONFLICT clause.
    pub(super) fn clause(&self) -> String {
        match self {
            Self::None => String::new(),
            Self::On(columns) => {
                format!(" ON CONFLICT ({}) DO NOTHING", quote::list(columns.iter().map(String::as_str)))
            }
            Self::All | Self::Examined(_) => " ON CONFLICT DO NOTHING".to_owned(),
        }
    }

    /// Returns the command that follows an ignored row, and fails if it has got a taken ID. `insert` has no
    /// ON CONFLICT clause, so its error names the index. If a trigger suppresses the row, its work is undone.
    pub(super) fn examination(&self, table: &Table, insert: &str) -> Option<String> {
        let Self::Examined(of_ids) = self else { return None };
        let names = Vec::from_iter(of_ids.iter().map(|index| quote::literal(&index.name))).join(", ");

        Some(format!(
            "IF {} THEN DECLARE oncesink_index text; BEGIN {insert}; IF NOT FOUND THEN RAISE unique_violation; END IF; \
             EXCEPTION WHEN unique_violation OR exclusion_violation THEN \
             GET STACKED DIAGNOSTICS oncesink_index = CONSTRAINT_NAME; \
             IF oncesink_index IN ({names}) THEN RAISE; END IF; END; END IF",
            may_be_taken(table, of_ids)
        ))
    }
}

/// Returns a condition that is false if the last ID is certainly free. It saves the second insert of an
/// ordinary duplicate, which would cost a transaction ID and leave a dead row.
fn may_be_taken(table: &Table, of_ids: &[&ConflictIndex]) -> String {
    let is_taken = table.sequences.iter().find_map(|sequence| {
        let name = &table.columns[sequence.column].name;
        let oid = sequence.callable?.0;
        (may_read(table, name) && of_ids.iter().all(|index| index.columns.contains(name))).then(|| {
            format!(
                "EXISTS (SELECT FROM {} AS t WHERE t.{} = (SELECT pg_catalog.currval('{oid}'::pg_catalog.regclass)))",
                table.sql(),
                quote::identifier(name)
            )
        })
    });
    is_taken.unwrap_or_else(|| "true".to_owned())
}

fn may_read(table: &Table, column: &str) -> bool {
    !table.row_security && table.names(&table.readable_and_insertable).any(|name| name == column)
}
