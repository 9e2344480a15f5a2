//! Reads a table's columns and keys from the SQLite catalog.
//!
//! Invariant: each table description has the schema version, which is checked again in every transaction
//! while the write lock blocks any ALTER. SQLite stores any value, so without the check a column could get
//! values that its new declaration does not allow.

mod behaviour;
mod clauses;
pub(crate) mod declared;
mod delete_action;
mod objects;
mod read;
mod triggers;

use oncesink_engine::Reason;
use oncesink_engine::internal::names;
use oncesink_sql::internal::dialect::ColumnAttributes;
use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::internal::sink::TableBehaviour;
use oncesink_sql::plan::capability::{Class, Target};
use oncesink_sql::plan::{self, Cell, ColumnTypeDetail, TypedValue, quote};
use oncesink_sql::statement::Statement;
use oncesink_sql::value::{ColumnReadOptions, ConversionError};

pub(crate) use delete_action::delete_action;
pub(crate) use objects::read_objects;
pub(crate) use read::{altered_tables, find_tables, free_table_name, read, schema_version};

use crate::types::ColumnType;
use crate::value;

/// The description of a SQLite table that a sink writes to.
#[derive(Clone, Debug, Default)]
pub struct Table {
    /// The name of the table, spelled exactly as in the catalog.
    pub(crate) name: String,
    /// The columns, in the table's order.
    pub(crate) columns: Vec<plan::Column>,
    /// For each column, its type if the sink can write it.
    pub(crate) kinds: Vec<Option<ColumnType>>,
    /// For each column, the SQL expression of its default.
    pub(crate) defaults: Vec<Option<String>>,
    /// The SQL definitions of the table, its indexes and its triggers.
    pub(crate) fingerprint: String,
    /// The file's schema version when the table was read. If it is unchanged, so are all definitions.
    pub(crate) schema_version: i64,
    /// The unique indexes, including the primary key.
    pub(crate) unique: Vec<UniqueIndex>,
    /// Whether deleting a row can affect other rows of this table through foreign keys.
    pub(crate) cascades: bool,
    pub(crate) behaviour: TableBehaviour,
    /// The objects that can make a copy wrong. They are read only if the table is a copy.
    pub(crate) objects: Vec<TableObject>,
    /// The columns of the primary key.
    pub(crate) primary: Vec<String>,
    /// Set if this describes a custom statement from the configuration instead of a table.
    pub(crate) statement: Option<Statement>,
    /// Whether this is a scratch table of `oncesink verify`.
    pub(crate) is_temporary: bool,
}

/// A unique index that is not partial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct UniqueIndex {
    pub(crate) columns: Vec<String>,
    /// The name of a collation in the index under which different strings can be equal.
    pub(crate) inexact_collation: Option<String>,
}

impl Table {
    /// Returns the quoted name of the table. It includes the schema, so that a temporary table with the same
    /// name cannot hide it.
    pub(crate) fn sql(&self) -> String {
        let schema = if self.is_temporary { "temp" } else { "main" };
        format!("{schema}.{}", quote::identifier(&self.name))
    }

    /// Returns the type of a column, if the sink can write it.
    pub(crate) fn kind(&self, column: usize) -> Option<ColumnType> {
        self.kinds.get(column).copied().flatten()
    }

    /// Returns the names of these columns.
    pub(crate) fn names<'t>(&'t self, columns: &'t [usize]) -> impl Iterator<Item = &'t str> + 't {
        columns.iter().filter_map(|index| self.columns.get(*index)).map(|column| column.name.as_str())
    }
}

impl plan::Table for Table {
    fn display(&self) -> String {
        self.name.clone()
    }

    fn sql(&self) -> String {
        self.sql()
    }

    fn columns(&self) -> &[plan::Column] {
        &self.columns
    }

    fn columns_mut(&mut self) -> Option<&mut [plan::Column]> {
        Some(&mut self.columns)
    }

    fn target(&self) -> Option<Target> {
        Some(Target::Sqlite)
    }

    fn attributes(&self, column: usize) -> ColumnAttributes {
        let mut attributes = ColumnAttributes::default();
        attributes.others = self.defaults.get(column).cloned().flatten().map(|sql| format!(" DEFAULT {sql}"));
        attributes
    }

    fn class(&self, column: usize) -> Option<Class> {
        self.kind(column).map(ColumnType::class)
    }

    fn encode(
        &self,
        column: usize,
        cell: Cell<'_>,
        form: &ColumnReadOptions,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        match self.kind(column) {
            Some(kind) => value::encode(kind, cell, form, out),
            None => Err(ConversionError::new(Reason::WrongType, "a value")),
        }
    }

    fn encode_typed(&self, column: usize, value: TypedValue<'_>, out: &mut Vec<u8>) -> bool {
        self.kind(column).and_then(|kind| value::typed::encode(kind, value, out)).is_some()
    }

    fn detail(&self, column: usize) -> ColumnTypeDetail {
        let mut detail = ColumnTypeDetail::default();
        if let Some(
            ColumnType::Time(digits) | ColumnType::Timestamp(digits) | ColumnType::TimestampTz(digits),
        ) = self.kind(column)
        {
            detail.digits = digits;
        }
        if let Some(ColumnType::Numeric(bounds)) = self.kind(column) {
            detail.scale = bounds.map(|bounds| bounds.scale.into());
            detail.significant_digits = Some(f64::DIGITS.into());
        }
        detail
    }

    fn unique_indexes(&self) -> Vec<Vec<String>> {
        self.unique.iter().map(|index| index.columns.clone()).collect()
    }

    fn primary_key(&self) -> Vec<String> {
        self.primary.clone()
    }

    fn refuses_sums(&self, column: usize) -> Option<&'static str> {
        (self.kind(column) == Some(ColumnType::Numeric(None))).then_some(
            "SQLite adds floating-point numbers, which stay exact only with a scale to round to; declare it \
             DECIMAL(15,2) or INTEGER",
        )
    }

    fn check_key(&self, columns: &[usize]) -> Result<(), String> {
        let table = &self.name;
        let wanted = sorted(self.names(columns));
        let same =
            self.unique.iter().filter(|index| sorted(index.columns.iter().map(String::as_str)) == wanted);
        let (inexact_collation, exact): (Vec<&UniqueIndex>, Vec<&UniqueIndex>) =
            same.partition(|index| index.inexact_collation.is_some());

        if let Some(collation) =
            inexact_collation.first().and_then(|index| index.inexact_collation.as_deref())
        {
            return Err(format!(
                "key = ({}): a unique index of table {table} on these columns has collation {collation}, \
                 which treats different strings as the same key. Make it COLLATE BINARY, or name another key",
                wanted.join(", ")
            ));
        }
        if !exact.is_empty() {
            return Ok(());
        }

        let keys: Vec<_> =
            self.unique.iter().map(|index| format!("({})", index.columns.join(", "))).collect();
        let has =
            if keys.is_empty() { "it has none".to_owned() } else { format!("it has {}", names::list(&keys)) };
        Err(format!(
            "key = ({}): table {table} has no unique index on exactly these columns that is not partial \
             ({has}). Choose another key, or run: CREATE UNIQUE INDEX {} ON {} ({})",
            wanted.join(", "),
            quote::identifier(&format!("{table}_{}_key", wanted.join("_"))),
            quote::identifier(table),
            quote::list(self.names(columns))
        ))
    }

    fn objects(&self) -> &[TableObject] {
        &self.objects
    }

    fn behaviour(&self) -> &TableBehaviour {
        &self.behaviour
    }

    fn deletes_reach_other_rows(&self) -> bool {
        self.cascades
    }

    fn json_types(&self) -> &'static str {
        "JSON or JSONB"
    }

    fn sql_state(&self, reason: Reason) -> Option<&'static str> {
        match reason {
            Reason::NullInNotNull | Reason::MissingField => Some("SQLITE_CONSTRAINT_NOTNULL"),
            _ => None,
        }
    }
}

fn sorted<'n>(names: impl Iterator<Item = &'n str>) -> Vec<&'n str> {
    let mut names: Vec<_> = names.collect();
    names.sort_unstable();
    names
}
