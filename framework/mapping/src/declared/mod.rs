//! Table definitions as `CREATE TABLE` declares them, for any database.

pub(crate) mod parse;

use crate::config::TableMappingSection;
use crate::config::template::TableName;
use crate::dialect::SqlDialect;
use crate::dialect::capability::Class;
use crate::dialect::types::ColumnType;
use crate::statement::{NAME, Parameter, Statement};
use crate::table::column::Table;
use crate::table::column::{AcceptedValueKind, Column};
use crate::value::ValueInterpretation;

/// A table as it is declared in SQL.
#[derive(Clone, Debug, Default)]
pub struct DeclaredTable {
    /// The schema, if the table's name is qualified.
    pub schema: Option<String>,
    /// The table's name, as the catalog would spell it.
    pub name: String,
    /// The columns, in the order of their declaration.
    pub columns: Vec<DeclaredColumn>,
    /// The columns of the primary key.
    pub primary: Vec<String>,
    /// Other unique indexes on plain columns, with their names.
    pub unique: Vec<(String, Vec<String>)>,
    /// The reason why the table's definition could not be read. It is reported only if a mapping uses the
    /// table.
    pub(crate) unread: Option<String>,
}

/// A column as it is declared in SQL.
#[derive(Clone, Debug, Default)]
pub struct DeclaredColumn {
    /// The column's name, as the catalog would spell it.
    pub name: String,
    /// The column's type.
    pub of: DeclaredType,
    pub(crate) not_null: bool,
    /// Whether a default or a sequence fills the column.
    pub(crate) is_filled: bool,
    pub(crate) is_generated: bool,
}

/// A column type as it is declared in SQL.
#[derive(Clone, Debug, Default)]
pub struct DeclaredType {
    /// The name of the type in lower case, such as `timestamp with time zone`.
    pub name: String,
    /// The arguments in parentheses, such as the precision and scale.
    pub arguments: Vec<String>,
    /// Whether the column is an array of this type.
    pub is_array: bool,
}

impl DeclaredType {
    /// Returns the `nth` argument as a number.
    pub fn number(&self, nth: usize) -> Option<i32> {
        self.arguments.get(nth)?.parse().ok()
    }

    /// Returns the arguments in parentheses, or an empty string if there are none.
    pub fn list(&self) -> String {
        if self.arguments.is_empty() { String::new() } else { format!("({})", self.arguments.join(",")) }
    }
}

impl DeclaredColumn {
    /// Creates a column from its name and the SQL text of its type.
    pub(crate) fn new(name: &str, of: &str, dialect: &SqlDialect) -> Self {
        Self { name: name.to_owned(), of: parse::type_of(of, dialect), ..Self::default() }
    }
}

impl DeclaredTable {
    /// Creates a table without columns.
    pub(crate) fn named(name: &TableName) -> Self {
        Self { schema: name.schema.clone(), name: name.table.clone(), ..Self::default() }
    }

    /// Returns the indices of the columns that a default or a sequence fills.
    pub fn columns_with_default(&self) -> Vec<usize> {
        (0..self.columns.len()).filter(|index| self.columns[*index].is_filled).collect()
    }

    /// Converts a declared column to the form that a mapping uses. All privileges are assumed to be granted.
    pub fn column(&self, column: &DeclaredColumn, takes: AcceptedValueKind) -> Column {
        let not_null = column.not_null || self.primary.contains(&column.name);
        Column {
            name: column.name.clone(),
            type_name: format!(
                "{}{}{}",
                column.of.name,
                column.of.list(),
                if column.of.is_array { "[]" } else { "" }
            ),
            takes: if column.is_generated { AcceptedValueKind::Generated } else { takes },
            not_null,
            required: not_null && !column.is_filled && !column.is_generated,
            insert_only: false,
            insertable: true,
            updatable: true,
        }
    }

    /// Returns all unique indexes with their names, starting with the primary key.
    pub fn keys(&self) -> impl Iterator<Item = (String, Vec<String>)> {
        let primary = (!self.primary.is_empty()).then(|| ("PRIMARY".to_owned(), self.primary.clone()));
        primary.into_iter().chain(self.unique.clone())
    }

    /// Returns whether a name refers to this table. An omitted schema matches any schema, because only the
    /// database knows its search path.
    pub(crate) fn is(&self, name: &TableName) -> bool {
        self.name == name.table
            && self.schema.as_ref().zip(name.schema.as_ref()).is_none_or(|(one, other)| one == other)
    }

    /// Creates a table whose columns are the parameters of a custom statement.
    pub(crate) fn from_statement(
        statement: &Statement,
        section: &TableMappingSection,
        dialect: &SqlDialect,
    ) -> Self {
        let column = |parameter: &Parameter| {
            let keys = section.columns.get(&parameter.name).map(|keys| &keys.value);
            let is_text = section.is_debezium
                || keys.is_some_and(|keys| keys.reading == Some(ValueInterpretation::JsonText));
            let usual = match parameter.class {
                Class::Date => ColumnType::Date,
                Class::Instant => ColumnType::Instant,
                Class::Bytes => ColumnType::Bytes,
                _ => ColumnType::JsonText,
            };
            let name = (dialect.types.parameter)(parameter.class, is_text)
                .map_or_else(|| usual.name(dialect), str::to_owned);
            DeclaredColumn {
                name: parameter.name.clone(),
                of: parse::type_of(&name, dialect),
                not_null: !keys.is_some_and(|keys| keys.is_optional()),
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

/// The functions with which a connector builds its tables from SQL declarations. They suffice to implement
/// [`OfflineConnector`](crate::offline::OfflineConnector).
#[derive(Clone, Copy, Debug)]
pub struct TableFactory {
    /// The dialect of the connector's database.
    pub dialect: &'static SqlDialect,
    /// See [`DeclarableTable::declared`].
    pub(crate) table: fn(&DeclaredTable) -> Box<dyn Table>,
    /// See [`DeclarableTable::extended`].
    pub(crate) extended: Extension,
    /// See [`DeclarableTable::copied`].
    pub(crate) copied: Copying,
}

type Copying = fn(&dyn Table, &TableName) -> Option<Box<dyn Table>>;

type Extension = fn(&dyn Table, Box<dyn Table>) -> Box<dyn Table>;

/// A connector's table that can be built without asking its database.
pub trait DeclarableTable: Table + Sized {
    /// Builds a table as the connector would read it from the catalog.
    fn declared(declared: &DeclaredTable) -> Self;

    /// Returns this table with the columns of another one appended.
    #[must_use]
    fn extended(&self, more: Self) -> Self;

    /// Returns the table that `create_like` would make of this one, with all privileges granted. Returns
    /// `None` if the database cannot copy a table.
    fn copied(&self, name: &TableName) -> Option<Self> {
        let _ = name;
        None
    }
}

impl TableFactory {
    /// Returns the factory for tables of the type `T`.
    pub const fn new<T: DeclarableTable>(dialect: &'static SqlDialect) -> Self {
        Self {
            dialect,
            table: |declared| Box::new(T::declared(declared)),
            extended: |table, more| Box::new(table.downcast::<T>().extended(more.downcast_box())),
            copied: |table, name| Some(Box::new(table.downcast::<T>().copied(name)?)),
        }
    }
}
