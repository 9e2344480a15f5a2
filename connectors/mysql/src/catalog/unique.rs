//! Checks the configured key against the table's unique indexes.
//!
//! Invariant: rows are written by key only if a unique index covers exactly the key's columns, without
//! prefixes. ON DUPLICATE KEY UPDATE cannot name its index, so the statement must guard against any other
//! unique index that can match a row with a different key, unless an operator has accepted it by name.

use oncesink_engine::internal::names;
use oncesink_sql::plan::{self, Mode};

use super::Table;
use crate::quote;
use crate::types::ColumnType;

/// A unique index or the primary key of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct UniqueIndex {
    pub(crate) name: String,
    /// The indexed columns, with `None` for an expression.
    pub(crate) columns: Vec<Option<String>>,
    /// Whether any column is indexed only by a prefix.
    pub(crate) has_prefix: bool,
}

impl UniqueIndex {
    /// Returns whether the index has no expressions or prefixes.
    pub(crate) fn is_whole(&self) -> bool {
        !self.has_prefix && self.columns.iter().all(Option::is_some)
    }

    /// Returns whether the index has exactly these columns.
    fn is_on(&self, columns: &[&str]) -> bool {
        self.is_whole() && self.columns.len() == columns.len() && self.covers(columns)
    }

    /// Returns whether the index contains all of these columns.
    fn covers(&self, columns: &[&str]) -> bool {
        self.is_whole()
            && columns.iter().all(|name| self.columns.iter().flatten().any(|column| column == name))
    }

    fn display(&self) -> String {
        let columns: Vec<_> =
            self.columns.iter().map(|column| column.as_deref().unwrap_or("<expression>")).collect();
        let has_prefix = if self.has_prefix { ", prefix only" } else { "" };
        format!("{} ({}{has_prefix})", self.name, columns.join(", "))
    }
}

/// Returns the unique index on exactly the key's columns.
pub(crate) fn of_key<'t>(table: &'t Table, key: &[usize]) -> Option<&'t UniqueIndex> {
    let names: Vec<&str> = table.names(key).collect();
    table.unique.iter().find(|index| index.is_on(&names))
}

/// Returns whether a query can use the index of a key.
pub(crate) fn is_searchable(table: &Table, key: &[usize]) -> bool {
    of_key(table, key).is_some_and(|index| !table.unsearchable_indexes.contains(&index.name))
}

/// Returns a unique index that a query can use, and whose first columns are these, in any order.
pub(crate) fn beginning_with<'t>(table: &'t Table, columns: &[usize]) -> Option<&'t UniqueIndex> {
    table.unique.iter().find(|index| {
        let first = || index.columns.iter().flatten().take(columns.len());
        index.is_whole()
            && !table.unsearchable_indexes.contains(&index.name)
            && table.names(columns).all(|name| first().any(|column| column == name))
    })
}

/// Returns the unique indexes that are hidden from the optimizer, and MariaDB's indexes on hashes of long
/// values.
pub(super) fn unsearchable(table: &Table) -> Vec<String> {
    let is_unsearchable = |index: &&UniqueIndex| {
        let start = format!("  UNIQUE KEY {} ", quote::identifier(&index.name));
        let line = table.definition.lines().find_map(|line| line.strip_prefix(&start)).unwrap_or_default();
        [" INVISIBLE */", " IGNORED", ") USING HASH"].iter().any(|option| line.contains(option))
    };
    table.unique.iter().filter(is_unsearchable).map(|index| index.name.clone()).collect()
}

/// Returns the collation under which all different texts are different keys. `utf8mb4_bin` is not, because it
/// ignores trailing spaces.
pub(crate) fn exact_collation(table: &Table) -> &'static str {
    if table.is_mariadb { "utf8mb4_nopad_bin" } else { "utf8mb4_0900_bin" }
}

pub(super) fn check_key(table: &Table, key: &[usize]) -> Result<(), String> {
    let display = plan::Table::display(table);
    for index in key {
        let Some(column) = table.columns.get(*index) else { continue };
        if table.kind(*index).is_some_and(ColumnType::has_unknown_collation) {
            return Err(format!(
                "key column {display}.{} is {} with a collation that this version does not know, so \
                 different values may compare as equal. Use another collation, for instance {}",
                column.name,
                column.type_name,
                exact_collation(table)
            ));
        }
    }

    if of_key(table, key).is_some() {
        return Ok(());
    }

    let names: Vec<&str> = table.names(key).collect();
    let advice = partitioning(table).unique_index_advice(&names, |columns| {
        format!("ALTER TABLE {} ADD UNIQUE INDEX ({})", table.sql(), quote::list(columns.iter().copied()))
    });
    Err(format!(
        "key = ({}): table {display} has no unique index on exactly these columns, without a prefix length \
         ({}). {advice}",
        names.join(", "),
        indexes(table)
    ))
}

/// Reads the partition columns from the `PARTITION BY` clause of the table's definition.
fn partitioning(table: &Table) -> oncesink_sql::internal::Partitioning {
    // The clause starts a line after the table options. Line breaks in comments are escaped.
    let starts_clause = |line: &&str| {
        line.trim_start_matches(|c: char| "/*! ".contains(c) || c.is_ascii_digit())
            .starts_with("PARTITION BY ")
    };
    let clause = table.definition.lines().skip_while(|line| !starts_clause(line));
    let clause = clause.take_while(|line| !line.trim_start().starts_with("(PARTITION "));
    let expressions: Vec<&str> = clause.filter_map(|line| Some(line.split_once('(')?.1)).collect();
    let is_used = |name: &str| {
        // Columns are quoted in expressions, and may be bare in the lists of COLUMNS and KEY.
        let in_list = |list: &str| list.split([',', ')']).any(|word| word.trim() == name);
        expressions.iter().any(|text| text.contains(&quote::identifier(name)) || in_list(text))
    };
    let columns =
        table.columns.iter().map(|column| column.name.clone()).filter(|name| is_used(name)).collect();
    oncesink_sql::internal::Partitioning { columns, forbids_unique_index: false }
}

pub(super) fn check_accepted(
    table: &Table,
    mode: Mode,
    key: &[usize],
    accepted: &[String],
) -> Result<(), String> {
    let display = plan::Table::display(table);
    if let Some(name) = accepted.iter().find(|name| !table.unique.iter().any(|index| index.name == **name)) {
        return Err(format!(
            "accept_unique_indexes: table {display} has no unique index {name:?} ({})",
            indexes(table)
        ));
    }

    if key.is_empty() || !matches!(mode, Mode::Upsert | Mode::InsertIgnore) {
        return match accepted.first() {
            None => Ok(()),
            Some(_) => Err(format!(
                "accept_unique_indexes requires mode = \"upsert\", or \"insert-ignore\" with a key; with \
                 mode = {:?} as configured here, remove it",
                mode.name()
            )),
        };
    }

    // The statement can tell which index has matched only by comparing whole columns.
    match table.unique.iter().find(|index| accepted.contains(&index.name) && !index.is_whole()) {
        Some(index) if !others(table, key, accepted).is_empty() => Err(format!(
            "accept_unique_indexes: index {} of table {display} has a prefix or an expression, so a match \
             on it cannot be told from a conflict on another index. Remove it from the list. If a record may \
             overwrite any row that it conflicts with, list all unique indexes ({})",
            index.name,
            indexes(table)
        )),
        _ => Ok(()),
    }
}

/// Returns the indexes that are not accepted, and that can match a row with a different key.
pub(crate) fn others<'t>(table: &'t Table, key: &[usize], accepted: &[String]) -> Vec<&'t UniqueIndex> {
    let names: Vec<&str> = table.names(key).collect();
    // A conflict on an index that contains the whole key can only be with the row that has this key.
    table.unique.iter().filter(|index| !index.covers(&names) && !accepted.contains(&index.name)).collect()
}

/// Returns the columns of each accepted index.
pub(crate) fn accepted_columns<'t>(table: &'t Table, accepted: &[String]) -> Vec<Vec<&'t str>> {
    let indexes = table.unique.iter().filter(|index| accepted.contains(&index.name));
    indexes.map(|index| index.columns.iter().flatten().map(String::as_str).collect()).collect()
}

fn indexes(table: &Table) -> String {
    let all: Vec<_> = table.unique.iter().map(UniqueIndex::display).collect();
    if all.is_empty() { "it has none".to_owned() } else { format!("it has {}", names::list(&all)) }
}
