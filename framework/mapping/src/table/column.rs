//! The interface between the mappings and a connector: the columns of a table, and the encoding of their
//! values.

use std::any::Any;
use std::fmt;

use oncesink_engine::Reason;

use super::behaviour::{TableBehaviour, UNOBSERVED};
use super::object::TableObject;
use super::quote;
use super::typed::TypedValue;
use crate::dialect::SqlDialect;
use crate::dialect::capability::{Class, Target};
use crate::dialect::ddl::ColumnAttributes;
use crate::dialect::mode::Mode;
use crate::value::non_finite::NonFinite;
use crate::value::session_zone::SessionZone;
use crate::value::{ColumnReadOptions, ConversionError, ScaledDecimal, ValueInterpretation};

/// The properties of a column that a mapping needs.
#[derive(Clone, Debug)]
pub struct Column {
    /// The name, exactly as the catalog spells it.
    pub name: String,
    /// The type as the database prints it, for use in messages.
    pub type_name: String,
    /// The kind of values that the column accepts.
    pub takes: AcceptedValueKind,
    /// Whether a null value makes the record bad. It is false if a trigger may still fill the column, in
    /// which case the server decides.
    pub not_null: bool,
    /// Whether a new row needs a value for the column, because it is NOT NULL and nothing else would fill it.
    pub required: bool,
    /// Whether the column is written on insert and never updated, as an identity column is.
    pub insert_only: bool,
    /// Whether the sink's database user may insert into the column.
    pub insertable: bool,
    /// Whether the sink's database user may update the column.
    pub updatable: bool,
}

/// The kind of values that a column accepts, as far as it affects the mapping options.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcceptedValueKind {
    /// Values that can be read in only one way.
    Plain,
    /// Dates and times. A number needs a unit.
    Time,
    /// Text. An object or an array needs `as = "json-text"`.
    Text,
    /// Binary data. A string needs `as = "base64"`, `"hex"` or `"utf8"`. Without the first two, headers
    /// and whole record keys are written unchanged.
    Bytes,
    /// JSON documents.
    Json,
    /// A type that the connector cannot write. The column is accepted as long as no record has a value for
    /// it.
    Unsupported,
    /// A column that the database computes. A field with its name is not written, but does not count as
    /// unknown.
    Generated,
}

impl AcceptedValueKind {
    /// Returns whether this value of the option `as` applies to such a column.
    pub fn allows(self, reading: ValueInterpretation) -> bool {
        match reading {
            ValueInterpretation::Epoch(_) => self == Self::Time,
            ValueInterpretation::JsonText => self == Self::Text,
            ValueInterpretation::Base64 | ValueInterpretation::Hex | ValueInterpretation::Utf8 => {
                self == Self::Bytes
            }
        }
    }
}

/// A value that a connector has to encode for a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cell<'v> {
    /// One syntactically valid JSON value. It has no surrounding whitespace and is not null.
    Json(&'v str),
    /// Raw bytes, for a binary column.
    Bytes(&'v [u8]),
}

/// The properties of a column's type that its class does not determine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ColumnTypeDetail {
    /// The class of the elements, if the type is an array. The other fields then describe the elements.
    pub element: Option<Class>,
    /// The number of fractional digits of a second that a time type stores.
    pub digits: u8,
    /// Whether the type is a 32-bit float.
    pub is_single: bool,
    /// Whether the type is a bit string of variable length.
    pub is_varying: bool,
    /// The connector sends the text of a value, and the database parses it. An array of such a type has no
    /// [`ColumnTypeDetail::element`].
    pub is_parsed: bool,
    /// Debezium never sends values of this parsed type as encoded text.
    pub is_sent_as_text: bool,
    /// The length of a bit string of fixed length.
    pub bits: u32,
    /// The number of decimal places of a numeric type that limits them.
    pub scale: Option<i64>,
    /// The number of significant digits to which a decimal type limits a number with a fraction.
    #[doc(hidden)]
    pub significant_digits: Option<i64>,
    /// Whether the server truncates the fraction of a second where others round it.
    #[doc(hidden)]
    pub truncates_times: bool,
    /// Whether a boolean type is a small integer, which can hold more than 0 and 1.
    #[doc(hidden)]
    pub is_integer: bool,
}

/// A table that a connector has read from its catalog.
pub trait Table: Any + fmt::Debug + Send + Sync {
    /// Returns the table's name for use in messages, such as `schema.table`.
    fn display(&self) -> String;

    /// Returns the table's quoted name for use in a statement.
    fn sql(&self) -> String {
        quote::identifier(&self.display())
    }

    /// Returns a column's quoted name for use in a statement.
    fn quoted(&self, column: &str) -> String {
        quote::identifier(column)
    }

    /// Returns all columns, in the table's order.
    fn columns(&self) -> &[Column];

    /// Returns the columns for modification. Only a connector that places the SQL expressions of columns in
    /// its statements implements this. For all others, a mapping with an expression is rejected.
    #[doc(hidden)]
    fn columns_mut(&mut self) -> Option<&mut [Column]> {
        None
    }

    /// Returns the bundled database that the table is in, whose entries in [`crate::plan::capability`] then
    /// apply. Returns `None` for any other database.
    fn target(&self) -> Option<Target> {
        None
    }

    /// Returns the dialect of the table's database. A table that has one is checked like a table of a bundled
    /// database, so it must implement [`Table::class`].
    #[doc(hidden)]
    fn dialect(&self) -> Option<&'static SqlDialect> {
        self.target().map(Target::dialect)
    }

    /// Returns the class of a column's type. An unsupported type has no class, and a type that the database
    /// parses may have none. The class decides how times, decimals and other encoded values are converted.
    fn class(&self, column: usize) -> Option<Class> {
        let _ = column;
        None
    }

    /// Returns whether the connector writes [`Changes::updates`](crate::plan::Changes::updates), and applies
    /// the sums and the version of [`Changes::merge`](crate::plan::Changes::merge). If it does not, `add`,
    /// `newer` and soft deletes are refused, and an upsert must have all required columns.
    fn applies_updates_and_merges(&self) -> bool {
        self.dialect().is_some()
    }

    /// Appends a value in the connector's own encoding. After an error, the caller removes what was appended.
    ///
    /// # Errors
    /// Returns a [`ConversionError`] if the column cannot hold the value exactly.
    fn encode(
        &self,
        column: usize,
        cell: Cell<'_>,
        form: &ColumnReadOptions,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError>;

    /// Appends a typed value without converting it to text first, and returns whether it succeeded.
    ///
    /// The bytes must be the same that [`Table::encode`] appends for the value's JSON. If this returns false,
    /// the caller removes what was appended and passes the JSON to [`Table::encode`], which alone reports
    /// errors.
    fn encode_typed(&self, column: usize, value: TypedValue<'_>, out: &mut Vec<u8>) -> bool {
        let _ = (column, value, out);
        false
    }

    /// Calls [`Table::encode_typed`] for a string. The most frequent types have such a method, because its
    /// instance for a connector has only the code for that type, and takes the value in registers.
    #[doc(hidden)]
    fn encode_typed_text(&self, column: usize, text: &str, out: &mut Vec<u8>) -> bool {
        self.encode_typed(column, TypedValue::Text(text), out)
    }

    /// Does the same as [`Table::encode_typed_text`] for an integer.
    #[doc(hidden)]
    fn encode_typed_integer(&self, column: usize, number: i64, out: &mut Vec<u8>) -> bool {
        self.encode_typed(column, TypedValue::Int(number), out)
    }

    /// Does the same as [`Table::encode_typed_text`] for a decimal.
    #[doc(hidden)]
    fn encode_typed_decimal(&self, column: usize, number: ScaledDecimal, out: &mut Vec<u8>) -> bool {
        self.encode_typed(column, TypedValue::Decimal(number), out)
    }

    /// Returns further properties of a column's type.
    fn detail(&self, column: usize) -> ColumnTypeDetail {
        let _ = column;
        ColumnTypeDetail::default()
    }

    /// Returns the server's default time zone, if other clients write instants in it.
    #[doc(hidden)]
    fn server_zone(&self) -> Option<&str> {
        None
    }

    /// Returns the session's time zone, if instants for this column are sent as local times of that zone and
    /// it is not UTC.
    #[doc(hidden)]
    fn session_zone(&self, column: usize) -> Option<&SessionZone> {
        let _ = column;
        None
    }

    /// Returns the connector's encoding of an infinity or NaN, or `None` if the column cannot hold it.
    fn non_finite(&self, column: usize, value: NonFinite) -> Option<Vec<u8>> {
        let _ = (column, value);
        None
    }

    /// Returns the names of the primary key's columns. The list is empty if the table has no primary key.
    fn primary_key(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns whether [`Table::key_form`] detects all equal values of a column, so that the database does
    /// not have to be asked.
    fn knows_equal_keys(&self, column: usize) -> bool {
        let _ = column;
        true
    }

    /// Returns whether the collation of a text column makes different strings the same key. The padding of a
    /// type with a fixed length does not count.
    #[doc(hidden)]
    fn merges_spellings(&self, column: usize) -> bool {
        let _ = column;
        false
    }

    /// Returns the names of the columns of each unique index, including the primary key.
    #[doc(hidden)]
    fn unique_indexes(&self) -> Vec<Vec<String>> {
        vec![self.primary_key()]
    }

    /// Returns the reason and the fix if the database cannot add to a numeric column exactly.
    fn refuses_sums(&self, column: usize) -> Option<&'static str> {
        let _ = column;
        None
    }

    /// Returns the reason and the fix if the database cannot merge objects in a column exactly.
    #[doc(hidden)]
    fn refuses_merging(&self, column: usize) -> Option<&'static str> {
        let _ = column;
        None
    }

    /// Returns what a column must keep when its type is changed.
    #[doc(hidden)]
    fn attributes(&self, column: usize) -> ColumnAttributes {
        let _ = column;
        ColumnAttributes::default()
    }

    /// Appends the canonical form of an encoded key value. Two values must have the same form exactly when
    /// the database considers them the same key.
    fn key_form(&self, column: usize, encoded: &[u8], out: &mut Vec<u8>) {
        let _ = column;
        out.extend_from_slice(encoded);
    }

    /// Like [`Table::key_form`], but two values also have the same form if the database is likely to consider
    /// them equal. It is for checks in which missing an equal key does more harm than a false match.
    #[doc(hidden)]
    fn loose_key_form(&self, column: usize, encoded: &[u8], out: &mut Vec<u8>) {
        self.key_form(column, encoded, out);
    }

    /// Checks that a write by these columns matches at most one row. The database must enforce their
    /// uniqueness immediately and for all rows. If [`Table::target`] returns a database, the classes of the
    /// columns have already been checked.
    ///
    /// # Errors
    /// Returns a message with the reason and the fix.
    fn check_key(&self, columns: &[usize]) -> Result<(), String>;

    /// Checks the unique indexes other than the key. `accepted` has the indexes that `accept_unique_indexes`
    /// allows to conflict with a row.
    ///
    /// # Errors
    /// Returns a message with the offending indexes and the fix. The default implementation refuses any entry
    /// in `accepted`, which suits databases whose upsert matches only on the key's index.
    fn check_accepted(&self, mode: Mode, key: &[usize], accepted: &[String]) -> Result<(), String> {
        let _ = (mode, key);
        match accepted.first() {
            None => Ok(()),
            Some(name) => Err(format!(
                "accept_unique_indexes = [{name:?}] has no effect on this database, where only the key's \
                 index decides which row is matched; remove this option"
            )),
        }
    }

    /// Returns whether deleting a row can change or delete other rows of the same table, through a
    /// self-referencing foreign key. If so, writes are never reordered across a delete.
    fn deletes_reach_other_rows(&self) -> bool {
        false
    }

    /// Returns what the table can observe of the statements that write it.
    #[doc(hidden)]
    fn behaviour(&self) -> &TableBehaviour {
        &UNOBSERVED
    }

    /// Returns the objects that can make the table a wrong copy of its source, if it is a copy.
    #[doc(hidden)]
    fn objects(&self) -> &[TableObject] {
        &[]
    }

    /// Returns the names of the column types that can hold a JSON document, for use in messages.
    fn json_types(&self) -> &'static str;

    /// Returns the statement that lets the sink's user insert into a column, or `None` if the database has no
    /// privileges.
    fn grant(&self, column: &str) -> Option<String> {
        let _ = column;
        None
    }

    /// Returns the SQLSTATE that the server would report for an error that the mapping detects first.
    fn sql_state(&self, reason: Reason) -> Option<&'static str> {
        let _ = reason;
        None
    }
}
