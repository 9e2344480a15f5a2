//! The live catalog: the table behind a name, its columns, its keys, and what an account may do.
//!
//! Invariant: what was read is identified by the server's own definition of the table, which is compared again inside every transaction, before a row is sent and while
//! our lock on the table's metadata shuts every ALTER out. Without it a column of fewer digits would round what was encoded for more of them, and say nothing; and
//! a table that was given to an engine without transactions would keep rows that are rolled back.

mod charset;
pub(crate) mod declared;
mod kind;
mod read;
mod triggers;
mod unique;

use oncesink_engine::Reason;
use oncesink_sql::plan::capability::{Class, Target};
use oncesink_sql::plan::{self, Cell, Detail, Mode, Typed};
use oncesink_sql::statement::Statement;
use oncesink_sql::value::{Fault, Form};

pub(crate) use charset::Collation;
pub(crate) use kind::{Bounds, Kind, Text};
#[cfg(feature = "testing")]
pub(crate) use kind::{Declared, NAMES};
pub(crate) use read::{Needs, held_definition, read, vacancy};
pub(crate) use unique::Unique;

use crate::quote;
use crate::value::{self, Wire};

/// The column types that this sink writes, in the order and by the names of the documentation, with what they take; for the test of it.
#[doc(hidden)]
pub fn column_types() -> impl Iterator<Item = (&'static str, plan::Takes)> {
    kind::NAMES.into_iter()
}

/// The collations of which we say that plain characters differ by case only; for the test of it.
#[doc(hidden)]
pub fn folded_collations() -> impl Iterator<Item = &'static str> {
    charset::FOLDED.into_iter()
}

/// A table that rows can go to.
#[derive(Clone, Debug, Default)]
pub struct Table {
    pub(crate) schema: String,
    pub(crate) name: String,
    /// In the table's order.
    pub(crate) columns: Vec<plan::Column>,
    /// By column: its type, when this sink writes it.
    pub(crate) kinds: Vec<Option<Kind>>,
    /// By column: what it is sent as.
    pub(crate) wires: Vec<Wire>,
    /// Of the column that the server numbers by itself where it is told 0.
    pub(crate) numbered: Option<usize>,
    /// The server's own definition, without what changes with every row.
    pub(crate) definition: String,
    /// Our account may read it.
    pub(crate) readable: bool,
    /// What keeps rows apart.
    pub(crate) unique: Vec<Unique>,
    /// Deleting a row may reach other rows of the table, by foreign keys that lead back to it.
    pub(crate) cascades: bool,
    /// The default time zone of the server's sessions, unless it is UTC.
    pub(crate) server_zone: Option<String>,
    /// Where it is no table, but stands for a statement of the file.
    pub(crate) statement: Option<Statement>,
}

impl Table {
    /// Database and table in SQL.
    pub(crate) fn sql(&self) -> String {
        format!("{}.{}", quote::identifier(&self.schema), quote::identifier(&self.name))
    }

    /// The type of a column that is written.
    pub(crate) fn kind(&self, column: usize) -> Option<&Kind> {
        self.kinds.get(column).and_then(Option::as_ref)
    }

    /// The names of columns.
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

    fn target(&self) -> Option<Target> {
        Some(Target::Mysql)
    }

    fn class(&self, column: usize) -> Option<Class> {
        self.kind(column).map(Kind::class)
    }

    fn encode(&self, column: usize, cell: Cell<'_>, form: &Form, out: &mut Vec<u8>) -> Result<(), Fault> {
        let Some(kind) = self.kind(column) else { return Err(Fault::new(Reason::WrongType, "a value")) };
        let start = out.len();
        value::encode(kind, cell, form, out)?;
        if self.numbered == Some(column) && is_zero(kind, out.get(start..).unwrap_or_default()) {
            return Err(Fault::new(
                Reason::OutOfRange,
                "0, which AUTO_INCREMENT would replace with a generated number,",
            ));
        }
        Ok(())
    }

    fn encode_typed(&self, column: usize, value: Typed<'_>, out: &mut Vec<u8>) -> bool {
        let (Some(kind), start) = (self.kind(column), out.len()) else { return false };
        value::typed::encode(kind, value, out).is_some()
            && !(self.numbered == Some(column) && is_zero(kind, &out[start..]))
    }

    fn detail(&self, column: usize) -> Detail {
        let mut detail = Detail::default();
        match self.kind(column) {
            Some(Kind::Time(digits) | Kind::Datetime(digits) | Kind::Timestamp { digits, .. }) => {
                detail.digits = *digits
            }
            Some(Kind::Bits(length)) => detail.bits = (*length).into(),
            kind => detail.is_single = matches!(kind, Some(Kind::Float { .. })),
        }
        detail
    }

    fn server_zone(&self) -> Option<&str> {
        self.server_zone.as_deref()
    }

    fn primary_key(&self) -> Vec<String> {
        self.unique
            .iter()
            .filter(|index| index.name == "PRIMARY")
            .flat_map(|index| index.columns.iter().flatten().cloned())
            .collect()
    }

    fn knows_equal_keys(&self, column: usize) -> bool {
        !self.kind(column).is_some_and(Kind::is_loose)
    }

    fn key_form(&self, column: usize, encoded: &[u8], out: &mut Vec<u8>) {
        match self.kind(column) {
            Some(kind) => value::key_form(kind, encoded, out),
            None => out.extend_from_slice(encoded),
        }
    }

    fn check_key(&self, columns: &[usize]) -> Result<(), String> {
        unique::check_key(self, columns)
    }

    fn check_accepted(&self, mode: Mode, key: &[usize], accepted: &[String]) -> Result<(), String> {
        unique::check_accepted(self, mode, key, accepted)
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

/// Whether a cell of a column of numbers is zero.
fn is_zero(kind: &Kind, cell: &[u8]) -> bool {
    match kind {
        Kind::Signed(_) | Kind::Boolean { unsigned: false } => *cell == (i64::MIN).to_be_bytes(),
        _ => cell.iter().all(|byte| *byte == 0),
    }
}
