//! Generates `CREATE TABLE` and `ALTER TABLE` statements.
//!
//! Invariant: every name is quoted.

use crate::config::template::TableName;
use crate::declared::{DeclaredColumn, DeclaredTable};
use crate::dialect::SqlDialect;
use crate::dialect::ddl::PlainIndex;
use crate::dialect::types::{ColumnType, KEY_LENGTH};

/// Returns one line of comment. A line break in a name cannot end it.
pub(super) fn comment(text: &str) -> String {
    format!("-- {}\n", text.replace(char::is_control, " "))
}

/// A column to create.
#[derive(Clone, Debug)]
pub(crate) struct NewColumn {
    pub(crate) name: String,
    pub(crate) of: ColumnType,
    /// Whether the column is an array of its type. Databases without arrays use JSON instead.
    pub(crate) is_array: bool,
    /// The literal that the existing rows get if the column is added.
    pub(crate) default: Option<String>,
}

impl NewColumn {
    pub(crate) fn new(name: String, of: ColumnType, is_array: bool) -> Self {
        Self { name, of, is_array, default: None }
    }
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

impl TableLayout {
    pub(super) fn type_name(&self, nth: usize, dialect: &SqlDialect) -> String {
        let NewColumn { of, is_array, .. } = self.columns[nth];
        if nth < self.key && !is_array {
            of.name_in_key(dialect, (dialect.types.key_characters / self.key).min(KEY_LENGTH))
        } else {
            of.column_name(is_array, dialect)
        }
    }

    fn name(&self, nth: usize, dialect: &SqlDialect) -> String {
        dialect.identifier(&self.columns[nth].name)
    }

    pub(super) fn create(&self, name: &TableName, dialect: &SqlDialect) -> String {
        self.create_with_comments(name, dialect, &[])
    }

    /// Like [`Self::create`], with a comment after some of the columns.
    pub(crate) fn create_with_comments(
        &self,
        name: &TableName,
        dialect: &SqlDialect,
        comments: &[Option<&str>],
    ) -> String {
        let parts = name.schema.iter().filter(|_| dialect.ddl.has_schemas).chain([&name.table]);
        let table = parts.map(|part| dialect.identifier(part)).collect::<Vec<_>>().join(".");

        let line = |nth| {
            let null = if nth < self.key { " NOT NULL" } else { "" };
            format!("{} {}{null}", self.name(nth, dialect), self.type_name(nth, dialect))
        };
        let mut lines: Vec<String> = (0..self.columns.len()).map(line).collect();

        let key = (0..self.key).map(|nth| self.name(nth, dialect)).collect::<Vec<_>>().join(", ");
        let mut index = String::new();
        match dialect.ddl.plain_index {
            _ if self.key == 0 => {}
            _ if !self.is_shared => lines.push(format!("PRIMARY KEY ({key})")),
            // Without an index, each record that replaces its rows would scan the whole table.
            PlainIndex::Inline => lines.push(format!("KEY ({key})")),
            PlainIndex::Unnamed => index = format!("CREATE INDEX ON {table} ({key});\n"),
            PlainIndex::Named => {
                let name = dialect.identifier(&format!("{}_by_key", name.table));
                index = format!("CREATE INDEX {name} ON {table} ({key});\n");
            }
        }

        let mut sql = format!("CREATE TABLE {table} (\n");
        for (nth, line) in lines.iter().enumerate() {
            let comma = if nth + 1 < lines.len() { "," } else { "" };
            let comment = comments.get(nth).copied().flatten().map(|text| format!("  -- {text}"));
            sql += &format!("    {line}{comma}{}\n", comment.unwrap_or_default());
        }
        format!("{sql}){};\n{index}", dialect.ddl.table_options)
    }

    /// Returns the `ALTER TABLE` statements that add the columns. `table` must already be quoted.
    pub(super) fn add(&self, table: &str, dialect: &SqlDialect) -> String {
        let add = |nth| {
            let of = self.type_name(nth, dialect);
            let options = (dialect.ddl.added_column_options)(&of);
            let default = match &self.columns[nth].default {
                Some(literal) if dialect.ddl.types_without_literal_default.contains(&of.as_str()) => {
                    format!(" DEFAULT ({literal})")
                }
                Some(literal) => format!(" DEFAULT {literal}"),
                None => String::new(),
            };
            format!("ADD COLUMN {} {of}{options}{default}", self.name(nth, dialect))
        };
        let between = if dialect.ddl.adds_several_columns {
            ", ".to_owned()
        } else {
            format!(";\nALTER TABLE {table} ")
        };
        format!(
            "ALTER TABLE {table} {};\n",
            (0..self.columns.len()).map(add).collect::<Vec<_>>().join(&between)
        )
    }

    pub(super) fn declared(&self, name: &TableName, dialect: &SqlDialect) -> DeclaredTable {
        let mut declared = DeclaredTable::named(name);
        for (nth, NewColumn { name, .. }) in self.columns.iter().enumerate() {
            declared.columns.push(DeclaredColumn::new(name, &self.type_name(nth, dialect), dialect));
            declared.primary.extend((nth < self.key && !self.is_shared).then(|| name.clone()));
        }
        declared
    }
}
