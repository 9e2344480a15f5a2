//! What a plan knows of a table: its columns, and what a connector does with a value for one of them.

use std::fmt;

use oncesink_engine::Reason;

use super::capability::{Class, Target};
use super::config::Mode;
use super::quote;
use super::typed::Typed;
use crate::value::{Fault, Form, Reading};

/// A column, as far as the plan needs to know.
#[derive(Clone, Debug)]
pub struct Column {
    /// The name, exactly as the catalog spells it.
    pub name: String,
    /// The type as the database writes it, for people.
    pub type_name: String,
    /// What it takes.
    pub takes: Takes,
    /// Null in it is a bad record. False where a trigger may still fill the column: then the server decides.
    pub not_null: bool,
    /// A new row must carry it: not null, and nothing else would fill it.
    pub required: bool,
    /// Written when a row is made and never changed afterwards (an identity column).
    pub insert_only: bool,
    /// Our role may insert into it.
    pub insertable: bool,
    /// Our role may update it.
    pub updatable: bool,
}

/// What kind of values a column takes, as far as the file's keys depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Takes {
    /// Values without a choice of reading.
    Plain,
    /// Times: numbers need a unit.
    Time,
    /// Text: objects and arrays need `as = "json-text"`.
    Text,
    /// Bytes: strings need `as = "base64"`, `"hex"` or `"utf8"`; headers and whole keys come as they are.
    Bytes,
    /// JSON documents.
    Json,
    /// A type that this connector does not write: fine as long as no record carries a value for it.
    Unsupported,
    /// Computed by the database: a field of its name is known and left out.
    Generated,
}

impl Takes {
    /// Whether `as` makes sense here.
    pub fn allows(self, reading: Reading) -> bool {
        match reading {
            Reading::Epoch(_) => self == Self::Time,
            Reading::JsonText => self == Self::Text,
            Reading::Base64 | Reading::Hex | Reading::Utf8 => self == Self::Bytes,
        }
    }
}

/// A value on its way into a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cell<'v> {
    /// One JSON value, checked for syntax, without blanks around it, and not null.
    Json(&'v str),
    /// Bytes as they are, for a column that takes bytes.
    Bytes(&'v [u8]),
}

/// What a column's class does not tell of its type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Detail {
    /// Of an array: the class of its elements, which the other fields then speak of.
    pub element: Option<Class>,
    /// Digits of a second that a time keeps.
    pub digits: u8,
    /// A float of 32 bits.
    pub is_single: bool,
    /// Bits whose number is a part of the value.
    pub is_varying: bool,
    /// The connector sends the text of a value, and the database parses it. An array of such a type has no
    /// [`Detail::element`].
    pub is_parsed: bool,
    /// Debezium never sends values of this parsed type as encoded text.
    pub is_sent_as_text: bool,
    /// The length of a bit string of fixed length.
    pub bits: u32,
}

/// A time or a number that JSON has no word for, and a schema or a change event does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NonFinite {
    /// Behind all others.
    Infinity,
    /// Before all others.
    MinusInfinity,
    /// Not a number.
    NaN,
}

impl NonFinite {
    /// Returns the JSON that stands for this value in an array on its way to [`Table::encode`].
    #[doc(hidden)]
    pub const fn as_element(self) -> &'static str {
        match self {
            Self::Infinity => r#"{"non_finite":"Infinity"}"#,
            Self::MinusInfinity => r#"{"non_finite":"-Infinity"}"#,
            Self::NaN => r#"{"non_finite":"NaN"}"#,
        }
    }

    /// Reverses [`NonFinite::as_element`].
    #[doc(hidden)]
    pub fn from_element(raw: &str) -> Option<Self> {
        [Self::Infinity, Self::MinusInfinity, Self::NaN].into_iter().find(|value| value.as_element() == raw)
    }
}

/// A table that a connector has read from its catalog.
pub trait Table: fmt::Debug + Send + Sync + 'static {
    /// The table as people write it, such as `schema.table`.
    fn display(&self) -> String;

    /// The table as it stands in a statement.
    fn sql(&self) -> String {
        quote::identifier(&self.display())
    }

    /// A column's name as it stands in a statement.
    fn quoted(&self, column: &str) -> String {
        quote::identifier(column)
    }

    /// All columns, in the table's order.
    fn columns(&self) -> &[Column];

    /// The bundled database behind it, for which [`super::capability`] says what holds; none for any other.
    fn target(&self) -> Option<Target> {
        None
    }

    /// Returns the class of a column's type. A type that is not written has none, and a type that the
    /// database parses may have none. Only asked where there is a [`Table::target`].
    fn class(&self, column: usize) -> Option<Class> {
        let _ = column;
        None
    }

    /// Appends a value in the connector's own form; what was appended before a fault is cut off by the caller.
    ///
    /// # Errors
    /// What the column cannot hold as it stands.
    fn encode(&self, column: usize, cell: Cell<'_>, form: &Form, out: &mut Vec<u8>) -> Result<(), Fault>;

    /// Appends a value without the detour through text, and says whether it did. The bytes must be those that [`Table::encode`] gives
    /// for the value's JSON. Where it did not, what was appended is cut off and that JSON comes to [`Table::encode`], which alone tells faults.
    fn encode_typed(&self, column: usize, value: Typed<'_>, out: &mut Vec<u8>) -> bool {
        let _ = (column, value, out);
        false
    }

    /// More of a column's type.
    fn detail(&self, column: usize) -> Detail {
        let _ = column;
        Detail::default()
    }

    /// Returns the server's default time zone, if other clients write instants in it and it is not UTC.
    #[doc(hidden)]
    fn server_zone(&self) -> Option<&str> {
        None
    }

    /// Such a value in the connector's own form; none where the column does not hold it.
    fn non_finite(&self, column: usize, value: NonFinite) -> Option<Vec<u8>> {
        let _ = (column, value);
        None
    }

    /// The names of the columns of its primary key; none where it has none.
    fn primary_key(&self) -> Vec<String> {
        Vec::new()
    }

    /// Whether [`Table::key_form`] tells all equal values of a column, so that the database need not be asked.
    fn knows_equal_keys(&self, column: usize) -> bool {
        let _ = column;
        true
    }

    /// Why the database cannot add up a column of numbers exactly, and what helps.
    fn refuses_sums(&self, column: usize) -> Option<&'static str> {
        let _ = column;
        None
    }

    /// Appends a form in which two encoded values of a key column are the same bytes exactly when the database takes them for the same key.
    fn key_form(&self, column: usize, encoded: &[u8], out: &mut Vec<u8>) {
        let _ = column;
        out.extend_from_slice(encoded);
    }

    /// Whether these columns together are a key that the database keeps unique, in every row and at once, so that writing by key meets one row at most. Where there
    /// is a [`Table::target`], their classes were looked at before.
    ///
    /// # Errors
    /// Why not, and what helps; for people.
    fn check_key(&self, columns: &[usize]) -> Result<(), String>;

    /// Whether unique indexes beside the key are dealt with: `accepted` are those that the file names as ones that may stand in the way.
    ///
    /// # Errors
    /// Which are not, and what helps; for people. Where writing by key names its index there is nothing to accept.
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

    /// Whether deleting a row changes or deletes rows of other keys in the same table, by a foreign key from the table to itself. Then rows before and behind a
    /// delete keep their places around it.
    fn deletes_reach_other_rows(&self) -> bool {
        false
    }

    /// The types whose columns can take a JSON document, for people.
    fn json_types(&self) -> &'static str;

    /// What lets our role insert into a column; none where a database knows no grants.
    fn grant(&self, column: &str) -> Option<String> {
        let _ = column;
        None
    }

    /// The state that the server would give for a fault that is found before it.
    fn sql_state(&self, reason: Reason) -> Option<&'static str> {
        let _ = reason;
        None
    }
}
