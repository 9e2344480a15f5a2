//! Reads a table's columns, keys and privileges from the catalog of MySQL or MariaDB.
//!
//! The result is a [`Table`]. A column is identified by its index in `Table::columns`.
//!
//! Invariant: each table description includes the output of SHOW CREATE TABLE, which is checked again in
//! every transaction. The check runs before any row is sent, while our metadata lock blocks any ALTER.
//! Without it, a column that lost digits would silently round our values. A table that was changed to a
//! non-transactional engine would keep rows after a rollback.

mod attributes;
mod behaviour;
mod comparison;
pub(crate) mod declared;
mod delete_action;
mod listing;
mod named_tables;
mod nontransactional;
mod objects;
mod omissions;
mod procedures;
mod read;
mod stored_code;
pub(crate) mod template;
mod time_zone;
mod triggers;
pub(crate) mod unique;

use oncesink_engine::Reason;
use oncesink_sql::internal::dialect::ColumnAttributes;
use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::internal::sink::TableBehaviour;
use oncesink_sql::internal::time_zone::SessionZone;
use oncesink_sql::plan::capability::{Class, Target};
use oncesink_sql::plan::{self, Cell, ColumnTypeDetail, Mode, TypedValue};
use oncesink_sql::statement::Statement;
use oncesink_sql::value::{ColumnReadOptions, ConversionError};

pub(crate) use comparison::{Comparison, altered_tables};
pub(crate) use delete_action::{delete_action, grant_for_foreign_keys};
pub(crate) use listing::Listing;
pub(crate) use named_tables::{find_tables, hidden_tables};
pub(crate) use nontransactional::check_written_table;
pub(crate) use objects::{disabled_actions, hidden_triggers, read_objects, wasted_ids};
pub(crate) use procedures::committing_procedures;
pub(crate) use read::{RequiredOperations, definition, free_table_name, read};
pub(crate) use time_zone::with_time_zone;
pub(crate) use triggers::{CatalogTrigger, runs_user_code};
pub(crate) use unique::UniqueIndex;

use crate::quote;
use crate::types::{CASE_INSENSITIVE, ColumnType, NAMES};
use crate::value::{self, WireType};

/// The type name of the columns that stand for parameters.
pub(crate) const PARAMETER_TYPE: &str = "(a parameter)";

/// Lists the supported column types with the values that they accept, for the test of the documentation. The
/// names and the order match the documentation.
pub fn column_types() -> impl Iterator<Item = (&'static str, plan::AcceptedValueKind)> {
    NAMES.into_iter()
}

/// Lists the known case-insensitive collations. We assume that they treat two different simple ASCII
/// characters as equal only if those differ in case. A test checks that assumption.
pub fn folded_collations() -> impl Iterator<Item = &'static str> {
    CASE_INSENSITIVE.into_iter()
}

/// The description of a MySQL or MariaDB table that a sink writes to.
#[derive(Clone, Debug, Default)]
pub struct Table {
    pub(crate) schema: String,
    pub(crate) name: String,
    /// Whether the server takes another case of that name for the same table.
    pub(crate) name_ignores_case: bool,
    /// The columns, in the table's order.
    pub(crate) columns: Vec<plan::Column>,
    /// For each column, its type if the sink can write it.
    pub(crate) kinds: Vec<Option<ColumnType>>,
    /// For each column, the protocol type in which its values are sent.
    pub(crate) wire_types: Vec<WireType>,
    /// The index of the AUTO_INCREMENT column.
    pub(crate) auto_increment: Option<usize>,
    /// Whether the server stores a 0 in that column, instead of replacing it with a generated number. That
    /// needs the SQL mode NO_AUTO_VALUE_ON_ZERO, which only a custom sink can set in our session.
    pub(crate) stores_zero_id: bool,
    /// The same as `auto_increment`, but only if our account may read, lock and insert that column. An upsert
    /// can then reuse the ID of an existing row, instead of using up a new number.
    pub(crate) copyable_id: Option<usize>,
    /// The output of SHOW CREATE TABLE, without the AUTO_INCREMENT counter.
    pub(crate) definition: String,
    /// The time at which the table was created. It tells the table from an identical one that takes its name.
    pub(crate) created: Option<i64>,
    /// The server from which the table was read.
    pub(crate) server: Option<crate::store::ServerInfo>,
    /// The number of tables in its database, once a [`Comparison`] has needed it.
    pub(crate) database_size: std::sync::OnceLock<usize>,
    /// For each column, whether a statement can write DEFAULT or keep the stored value for a row that omits
    /// the column. Rows with different columns can then share a statement.
    pub(crate) omissions: omissions::Omissions,
    /// Whether our account may read the table.
    pub(crate) readable: bool,
    /// The unique indexes, including the primary key.
    pub(crate) unique: Vec<UniqueIndex>,
    /// The names of the unique indexes that a query cannot use.
    pub(crate) unsearchable_indexes: Vec<String>,
    /// Whether deleting a row can affect other rows of this table through foreign keys.
    pub(crate) cascades: bool,
    /// The table's triggers, or `None` if our account cannot see them.
    pub(crate) triggers: Option<Vec<CatalogTrigger>>,
    /// What the table's triggers, constraints and defaults can observe of the statements that write it.
    pub(crate) behaviour: TableBehaviour,
    /// The triggers, constraints and similar objects that can make this table differ from a source table that
    /// it mirrors, or that can compute in the wrong time zone.
    pub(crate) objects: Vec<TableObject>,
    /// The default time zone of the server's sessions, unless it is UTC.
    pub(crate) server_zone: Option<String>,
    /// The time zone of our session, unless it is UTC.
    pub(crate) session_zone: Option<SessionZone>,
    pub(crate) is_mariadb: bool,
    /// Whether the server truncates the fractions of a second that other clients send, as MariaDB does.
    pub(crate) truncates_times: bool,
    /// Set if this describes a custom statement from the configuration instead of a table.
    pub(crate) statement: Option<Statement>,
}

impl Table {
    /// Returns the qualified and quoted name of the table.
    pub(crate) fn sql(&self) -> String {
        format!("{}.{}", quote::identifier(&self.schema), quote::identifier(&self.name))
    }

    /// Returns whether this is a temporary table, which only the `verify` command writes to.
    pub(crate) fn is_temporary(&self) -> bool {
        self.definition.starts_with("CREATE TEMPORARY")
    }

    /// Returns whether frequent upserts could use up all AUTO_INCREMENT numbers.
    pub(crate) fn ids_can_run_out(&self) -> bool {
        self.auto_increment.is_some_and(|id| !self.columns[id].type_name.starts_with("bigint"))
    }

    /// Returns whether the server would replace a 0 in this column with a generated number.
    fn replaces_zero(&self, column: usize) -> bool {
        self.auto_increment == Some(column) && !self.stores_zero_id
    }

    /// Returns the type of a column, if the sink can write it.
    pub(crate) fn kind(&self, column: usize) -> Option<&ColumnType> {
        self.kinds.get(column).and_then(Option::as_ref)
    }

    /// Returns the names of these columns.
    pub(crate) fn names<'t>(&'t self, columns: &'t [usize]) -> impl Iterator<Item = &'t str> + 't {
        columns.iter().filter_map(|index| self.columns.get(*index)).map(|column| column.name.as_str())
    }
}

impl plan::Table for Table {
    fn display(&self) -> String {
        if self.statement.is_some() { self.name.clone() } else { format!("{}.{}", self.schema, self.name) }
    }

    fn sql(&self) -> String {
        self.sql()
    }

    fn quoted(&self, column: &str) -> String {
        quote::identifier(column)
    }

    fn columns(&self) -> &[plan::Column] {
        &self.columns
    }

    fn columns_mut(&mut self) -> Option<&mut [plan::Column]> {
        Some(&mut self.columns)
    }

    fn target(&self) -> Option<Target> {
        Some(Target::Mysql)
    }

    fn class(&self, column: usize) -> Option<Class> {
        self.kind(column).map(ColumnType::class)
    }

    fn refuses_merging(&self, column: usize) -> Option<&'static str> {
        matches!(self.kind(column), Some(ColumnType::Json { native: true })).then_some(
            "MySQL's type json could change the stored numbers with each merge; change the column to longtext, \
             and set as = \"json-text\" for it",
        )
    }

    fn attributes(&self, column: usize) -> ColumnAttributes {
        attributes::of(self, column)
    }

    // The text of an error completes the sentence "field x: ... does not fit column y".
    fn encode(
        &self,
        column: usize,
        cell: Cell<'_>,
        form: &ColumnReadOptions,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        let Some(kind) = self.kind(column) else {
            return Err(ConversionError::new(Reason::WrongType, "a value"));
        };

        let start = out.len();
        value::encode(kind, cell, form, out)?;
        if self.replaces_zero(column) && is_zero(kind, out.get(start..).unwrap_or_default()) {
            return Err(ConversionError::new(
                Reason::OutOfRange,
                "0, which AUTO_INCREMENT would replace with a generated number,",
            ));
        }
        Ok(())
    }

    fn encode_typed(&self, column: usize, value: TypedValue<'_>, out: &mut Vec<u8>) -> bool {
        let Some(kind) = self.kind(column) else { return false };
        let start = out.len();
        if value::typed::encode(kind, value, out).is_none() {
            return false;
        }

        // Returning false leaves the value to `encode`, which reports the error.
        let would_generate_id = self.replaces_zero(column) && is_zero(kind, &out[start..]);
        !would_generate_id
    }

    fn detail(&self, column: usize) -> ColumnTypeDetail {
        let mut detail = ColumnTypeDetail::default();
        match self.kind(column) {
            Some(
                ColumnType::Time(digits)
                | ColumnType::Datetime(digits)
                | ColumnType::Timestamp { digits, .. },
            ) => detail.digits = *digits,
            Some(ColumnType::Boolean { .. }) => detail.is_integer = true,
            Some(ColumnType::Bits(length)) => detail.bits = (*length).into(),
            Some(ColumnType::Float { .. }) => detail.is_single = true,
            _ => {}
        }

        if let Some(
            ColumnType::Decimal { bounds, .. }
            | ColumnType::Float { bounds: Some(bounds), .. }
            | ColumnType::Double { bounds: Some(bounds), .. },
        ) = self.kind(column)
        {
            detail.scale = Some(bounds.scale.into());
        }

        detail.truncates_times = self.truncates_times;
        detail
    }

    fn server_zone(&self) -> Option<&str> {
        self.server_zone.as_deref().or(Some("UTC"))
    }

    fn session_zone(&self, column: usize) -> Option<&SessionZone> {
        // The server reads a TIMESTAMP, and a time that is passed to custom SQL, in the session's time zone.
        let is_parameter = self.columns.get(column)?.type_name == PARAMETER_TYPE;
        let is_instant = matches!(self.kind(column), Some(ColumnType::Timestamp { .. }));
        if is_parameter || is_instant { self.session_zone.as_ref() } else { None }
    }

    fn unique_indexes(&self) -> Vec<Vec<String>> {
        self.unique.iter().map(|index| index.columns.iter().flatten().cloned().collect()).collect()
    }

    fn primary_key(&self) -> Vec<String> {
        self.unique
            .iter()
            .filter(|index| index.name == "PRIMARY")
            .flat_map(|index| index.columns.iter().flatten().cloned())
            .collect()
    }

    fn knows_equal_keys(&self, column: usize) -> bool {
        !self.kind(column).is_some_and(ColumnType::has_inexact_equality)
    }

    fn merges_spellings(&self, column: usize) -> bool {
        let Some(ColumnType::Text(text)) = self.kind(column) else { return false };
        let ignores_spaces = !text.fixed && text.collation.as_ref().is_some_and(|collation| collation.pads);
        ignores_spaces || !self.knows_equal_keys(column)
    }

    fn key_form(&self, column: usize, encoded: &[u8], out: &mut Vec<u8>) {
        match self.kind(column) {
            Some(kind) => value::key_form(kind, encoded, out),
            None => out.extend_from_slice(encoded),
        }
    }

    fn loose_key_form(&self, column: usize, encoded: &[u8], out: &mut Vec<u8>) {
        if let Some(ColumnType::Text(text)) = self.kind(column)
            && let Some(collation) = &text.collation
        {
            return collation.loose_form(text.fixed, encoded, out);
        }
        self.key_form(column, encoded, out);
    }

    fn check_key(&self, columns: &[usize]) -> Result<(), String> {
        unique::check_key(self, columns)
    }

    fn check_accepted(&self, mode: Mode, key: &[usize], accepted: &[String]) -> Result<(), String> {
        unique::check_accepted(self, mode, key, accepted)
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
        "json"
    }

    fn grant(&self, column: &str) -> Option<String> {
        Some(format!("GRANT INSERT ({}) ON {} TO ...", quote::identifier(column), self.sql()))
    }

    fn sql_state(&self, reason: Reason) -> Option<&'static str> {
        Some(match reason {
            Reason::NullInNotNull | Reason::NullInKey => "23000",
            Reason::TooLong => "22001",
            Reason::OutOfRange => "22003",
            Reason::NotATime => "22007",
            _ => return None,
        })
    }
}

/// Returns whether an encoded number is zero. A signed integer is encoded with its sign bit flipped, so that
/// its bytes sort in numeric order. Its zero therefore has the bytes of `i64::MIN`.
fn is_zero(kind: &ColumnType, cell: &[u8]) -> bool {
    match kind {
        ColumnType::Signed(_) | ColumnType::Boolean { unsigned: false } => *cell == i64::MIN.to_be_bytes(),
        _ => cell.iter().all(|byte| *byte == 0),
    }
}
