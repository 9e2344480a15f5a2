//! Finds the row of an upsert in the [heirs](crate::catalog::heirs) of its table. ON CONFLICT sees only the
//! index of the parent, and would give the key a second row.
//!
//! The *own row* of a key is the one in the parent. If the parent has none, it is the one in an heir that has
//! a unique index on the key. The rows of other heirs, such as a history, are never own rows.
//!
//! The statements name only the parent, so its privileges and policies apply. They look the index up for each
//! row that they find, so another heir with the same index changes no statement.

use oncesink_sql::internal::sink::Operation;
use oncesink_sql::plan::Mode;

use super::by_key;
use crate::catalog::Table;
use crate::catalog::heirs::{INDEXED_COLUMNS, IS_PLAIN_UNIQUE};
use crate::changes::Step;
use crate::quote;

/// Returns whether a step inserts rows unless they exist.
pub(crate) fn is_upsert(step: &Step<'_>) -> bool {
    matches!(step.operation, Operation::Insert | Operation::UpdateOrInsert)
        && matches!(step.table_changes.mode, Mode::Upsert | Mode::InsertIgnore)
}

/// Builds the conditions on the stored row `t`. Each receives a function that returns the new value of a
/// column.
pub(super) struct HeirLookup<'t> {
    table: &'t Table,
    /// The keys that are unique in some heir. Only `insert-ignore` without a key can have several.
    keys: Vec<Vec<usize>>,
    /// Whether a row that is in the parent gets the server's own upsert, so that the insert triggers see it.
    /// A trigger that redirects rows would insert it a second time.
    pub(super) proposes_in_parent: bool,
}

impl<'t> HeirLookup<'t> {
    /// Returns `None` unless rows with these columns can have their own row in an heir.
    pub(super) fn new(step: &Step<'t>, columns: &[usize]) -> Option<Self> {
        let table = &*step.table_changes.table;
        if table.heir_keys.is_empty() || !is_upsert(step) {
            return None;
        }

        let column =
            |name: &String| columns.iter().copied().find(|column| table.columns[*column].name == *name);
        let mut keys: Vec<Vec<usize>> = match &step.table_changes.key[..] {
            [] => table.unique.iter().filter_map(|index| index.iter().map(column).collect()).collect(),
            key => vec![key.to_vec()],
        };
        keys.retain(|key| table.finds_key_in_heirs(|name| table.names(key).any(|column| column == name)));

        let proposes_in_parent = step.operation == Operation::Insert
            && table.behaviour.insert_triggers.is_some()
            && !table.triggers_redirect_rows();
        (!keys.is_empty()).then_some(Self { table, keys, proposes_in_parent })
    }

    /// Returns the condition that `t` is the own row.
    ///
    /// A subquery chooses its table. In the condition itself, the search for an index would be charged for
    /// each row of a history, and the server would compile the statement. OFFSET keeps it out of the inner
    /// scan too.
    pub(super) fn is_own_row(&self, new: impl Fn(usize) -> String) -> String {
        let is_parent = self.is_parent();

        self.for_any_key(|key| {
            let same_key = by_key::same_key(self.table, key, &new);
            let own_table = format!(
                "SELECT t.tableoid FROM (SELECT t.tableoid FROM {} AS t WHERE {same_key} OFFSET 0) AS t \
                 WHERE {is_parent} OR {} ORDER BY {is_parent} DESC, 1 DESC LIMIT 1",
                self.table.sql(),
                self.is_unique(key)
            );
            format!("{same_key} AND ({is_parent} OR t.tableoid = ({own_table}))")
        })
    }

    /// Returns the condition that `t` is the own row, and is not written by the server's own upsert.
    pub(super) fn is_updated_row(&self, new: impl Fn(usize) -> String) -> String {
        let is_own = self.is_own_row(new);
        if self.proposes_in_parent { format!("{is_own} AND NOT {}", self.is_parent()) } else { is_own }
    }

    /// Returns the condition that the own row is in the parent. It does not refer to `t`.
    pub(super) fn is_in_parent(&self, new: impl Fn(usize) -> String) -> String {
        let same_key = self.for_any_key(|key| by_key::same_key(self.table, key, &new));
        format!("EXISTS (SELECT FROM ONLY {} AS t WHERE {same_key})", self.table.sql())
    }

    fn for_any_key(&self, condition: impl Fn(&[usize]) -> String) -> String {
        format!("({})", Vec::from_iter(self.keys.iter().map(|key| condition(key))).join(" OR "))
    }

    fn is_parent(&self) -> String {
        format!("t.tableoid = '{}'::pg_catalog.oid", self.table.oid.0)
    }

    /// Returns the condition that the table of `t` has a unique index on some or all columns of a key.
    /// OFFSET keeps the planner from hashing all indexes of the database.
    fn is_unique(&self, key: &[usize]) -> String {
        let names = Vec::from_iter(self.table.names(key).map(quote::literal)).join(", ");
        format!(
            "EXISTS (SELECT FROM pg_catalog.pg_index AS i WHERE i.indrelid = t.tableoid AND {IS_PLAIN_UNIQUE} \
             AND NOT EXISTS (SELECT {INDEXED_COLUMNS} AND a.attname NOT IN ({names})) OFFSET 0)"
        )
    }
}
