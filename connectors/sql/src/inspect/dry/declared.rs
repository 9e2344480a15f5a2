//! A table as `CREATE TABLE` says it, in any database.

use crate::compat::capability::{Class, Target};
use crate::plan::{Column, Section, TableName, Takes};
use crate::statement::{NAME, Parameter, Statement};
use crate::value::Reading;

/// A table.
#[derive(Clone, Debug, Default)]
pub struct Declared {
    /// Where one is named.
    pub schema: Option<String>,
    /// As the catalog would spell it.
    pub name: String,
    /// In their order.
    pub columns: Vec<DeclaredColumn>,
    /// The columns of its primary key.
    pub primary: Vec<String>,
    /// Other unique indexes on plain columns, with their names.
    pub unique: Vec<(String, Vec<String>)>,
    /// Why its columns are not known, which matters only when it is written to.
    pub(super) unread: Option<String>,
}

/// A column.
#[derive(Clone, Debug, Default)]
pub struct DeclaredColumn {
    /// As the catalog would spell it.
    pub name: String,
    /// Its type.
    pub of: DeclaredType,
    pub(super) not_null: bool,
    /// By a default or a counter.
    pub(super) is_filled: bool,
    pub(super) is_generated: bool,
}

/// A type.
#[derive(Clone, Debug, Default)]
pub struct DeclaredType {
    /// Its words in small letters: `timestamp with time zone`.
    pub name: String,
    /// What stands in parentheses.
    pub arguments: Vec<String>,
    /// An array of it.
    pub is_array: bool,
}

impl DeclaredType {
    /// An argument as a number.
    pub fn number(&self, nth: usize) -> Option<i32> {
        self.arguments.get(nth)?.parse().ok()
    }

    /// The arguments in their parentheses, if there are any.
    pub fn list(&self) -> String {
        if self.arguments.is_empty() { String::new() } else { format!("({})", self.arguments.join(",")) }
    }
}

impl DeclaredColumn {
    /// Of a type as a statement has it.
    pub(crate) fn new(name: &str, of: &str, target: Target) -> Self {
        Self { name: name.to_owned(), of: super::ddl::type_of(of, target), ..Self::default() }
    }
}

impl Declared {
    /// Without columns.
    pub(crate) fn named(name: &TableName) -> Self {
        Self { schema: name.schema.clone(), name: name.table.clone(), ..Self::default() }
    }

    /// One of its columns for the plan. Every grant is taken as given.
    pub fn column(&self, column: &DeclaredColumn, takes: Takes) -> Column {
        let not_null = column.not_null || self.primary.contains(&column.name);
        Column {
            name: column.name.clone(),
            type_name: format!(
                "{}{}{}",
                column.of.name,
                column.of.list(),
                if column.of.is_array { "[]" } else { "" }
            ),
            takes: if column.is_generated { Takes::Generated } else { takes },
            not_null,
            required: not_null && !column.is_filled && !column.is_generated,
            insert_only: false,
            insertable: true,
            updatable: true,
        }
    }

    /// All unique indexes with their names, the primary key first.
    pub fn keys(&self) -> impl Iterator<Item = (String, Vec<String>)> {
        let primary = (!self.primary.is_empty()).then(|| ("PRIMARY".to_owned(), self.primary.clone()));
        primary.into_iter().chain(self.unique.clone())
    }

    /// A schema that either side leaves out is any: the search path is the database's.
    pub(super) fn is(&self, name: &TableName) -> bool {
        self.name == name.table
            && self.schema.as_ref().zip(name.schema.as_ref()).is_none_or(|(one, other)| one == other)
    }

    /// The parameters of a statement as columns.
    pub(super) fn of_statement(statement: &Statement, section: &Section, target: Target) -> Self {
        let column = |parameter: &Parameter| {
            let keys = section.columns.get(&parameter.name).map(|keys| &keys.value);
            let is_text =
                section.is_debezium || keys.is_some_and(|keys| keys.reading == Some(Reading::JsonText));
            let name = match (parameter.class, target) {
                (Class::Date, _) => "date",
                (Class::Instant, Target::Mysql) => "datetime(6)",
                (Class::Instant, _) => "timestamptz",
                (Class::Bytes, Target::Postgres) => "bytea",
                (Class::Bytes, Target::Mysql) => "longblob",
                (Class::Bytes, Target::Sqlite) => "blob",
                // The server would tell the type. These take a value as it stands.
                (_, Target::Postgres) if is_text => "text",
                (_, Target::Postgres) => "json",
                _ => "any",
            };
            DeclaredColumn {
                name: parameter.name.clone(),
                of: super::ddl::type_of(name, target),
                not_null: !keys.is_some_and(|keys| keys.optional),
                ..DeclaredColumn::default()
            }
        };
        Self {
            name: NAME.to_owned(),
            columns: statement.parameters.iter().map(column).collect(),
            ..Self::default()
        }
    }
}
