//! Generates `CREATE TABLE` and `ALTER TABLE` statements.
//!
//! Invariant: every name is quoted.

use super::types::{ColumnType, KEY_CHARACTERS};
use crate::config::template::TableName;
use crate::declared::{DeclaredColumn, DeclaredTable};
use crate::table::capability::Target;
use crate::table::quote;

/// A column to create.
#[derive(Clone, Debug)]
pub(crate) struct NewColumn {
    pub(crate) name: String,
    pub(crate) of: ColumnType,
    /// Whether the column is an array of its type. Databases without arrays use JSON instead.
    pub(crate) is_array: bool,
}

/// The columns and key of a new table, or the columns to add to an existing one.
#[derive(Debug, Default)]
pub(crate) struct TableLayout {
    pub(crate) columns: Vec<NewColumn>,
    /// The number of leading columns that form the key.
    pub(crate) key: usize,
    /// Whether several rows can have the same key, so that its index is not unique.
    pub(crate) is_shared: bool,
}

fn identifier(name: &str, target: Target) -> String {
    if target == Target::Mysql { format!("`{}`", name.replace('`', "``")) } else { quote::identifier(name) }
}

/// Returns the text that follows the columns in a `CREATE TABLE` statement.
fn ending(target: Target) -> &'static str {
    if target == Target::Mysql { ") ENGINE = InnoDB CHARACTER SET utf8mb4;\n" } else { ");\n" }
}

impl TableLayout {
    pub(super) fn type_name(&self, nth: usize, target: Target) -> String {
        let NewColumn { of, is_array, .. } = self.columns[nth];
        if nth < self.key && !is_array {
            of.name_in_key(target, (KEY_CHARACTERS / self.key).min(255))
        } else {
            of.column_name(is_array, target)
        }
    }

    fn name(&self, nth: usize, target: Target) -> String {
        identifier(&self.columns[nth].name, target)
    }

    pub(super) fn create(&self, name: &TableName, target: Target) -> String {
        self.create_with_comments(name, target, &[])
    }

    /// Like [`Self::create`], with a comment after some of the columns.
    pub(crate) fn create_with_comments(
        &self,
        name: &TableName,
        target: Target,
        comments: &[Option<&str>],
    ) -> String {
        let parts = name.schema.iter().filter(|_| target != Target::Sqlite).chain([&name.table]);
        let table = parts.map(|part| identifier(part, target)).collect::<Vec<_>>().join(".");
        let line = |nth| {
            let null = if nth < self.key { " NOT NULL" } else { "" };
            format!("{} {}{null}", self.name(nth, target), self.type_name(nth, target))
        };
        let mut lines: Vec<String> = (0..self.columns.len()).map(line).collect();
        let key = (0..self.key).map(|nth| self.name(nth, target)).collect::<Vec<_>>().join(", ");
        let mut index = String::new();
        match target {
            _ if self.key == 0 => {}
            _ if !self.is_shared => lines.push(format!("PRIMARY KEY ({key})")),
            // Without an index, each record that replaces its rows would scan the whole table.
            Target::Mysql => lines.push(format!("KEY ({key})")),
            Target::Postgres => index = format!("CREATE INDEX ON {table} ({key});\n"),
            Target::Sqlite => {
                let name = identifier(&format!("{}_by_key", name.table), target);
                index = format!("CREATE INDEX {name} ON {table} ({key});\n");
            }
        }
        let mut sql = format!("CREATE TABLE {table} (\n");
        for (nth, line) in lines.iter().enumerate() {
            let comma = if nth + 1 < lines.len() { "," } else { "" };
            let comment = comments.get(nth).copied().flatten().map(|text| format!("  -- {text}"));
            sql += &format!("    {line}{comma}{}\n", comment.unwrap_or_default());
        }
        sql + ending(target) + &index
    }

    /// Returns the `ALTER TABLE` statements that add the columns. `table` must already be quoted.
    pub(super) fn add(&self, table: &str, target: Target) -> String {
        let add = |nth| {
            let of = self.type_name(nth, target);
            // The table's default character set may not cover all of Unicode.
            let charset = if of == "longtext" { " CHARACTER SET utf8mb4" } else { "" };
            format!("ADD COLUMN {} {of}{charset}", self.name(nth, target))
        };
        let between =
            if target == Target::Sqlite { format!(";\nALTER TABLE {table} ") } else { ", ".to_owned() };
        format!(
            "ALTER TABLE {table} {};\n",
            (0..self.columns.len()).map(add).collect::<Vec<_>>().join(&between)
        )
    }

    pub(super) fn declared(&self, name: &TableName, target: Target) -> DeclaredTable {
        let mut declared = DeclaredTable::named(name);
        for (nth, NewColumn { name, .. }) in self.columns.iter().enumerate() {
            declared.columns.push(DeclaredColumn::new(name, &self.type_name(nth, target), target));
            declared.primary.extend((nth < self.key && !self.is_shared).then(|| name.clone()));
        }
        declared
    }
}
