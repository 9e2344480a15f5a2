//! Reads a table's columns, keys and privileges from the Postgres catalog.
//!
//! The result is a [`Table`]. A column is identified by its position in `Table::columns`, except that indexes
//! and partition keys list names. The columns from the catalog come first. The parameters of a mapping's SQL
//! expressions may follow as extra columns.
//!
//! Invariant: each `Table` has a *fingerprint*, a summary of its definition that every transaction reads
//! again. The check runs after the rows were sent, while our lock on the table blocks any ALTER. A binary
//! COPY declares no types, so without the check an altered column could misinterpret our bytes.

mod behaviour;
mod conflicts;
pub(crate) mod declared;
mod delete_action;
mod fingerprint;
pub(crate) mod heirs;
mod hidden_rows;
mod identity;
mod named_tables;
mod objects;
mod obstacles;
mod omission;
mod read;
mod requirements;
mod sequence;
pub(crate) mod template;
mod time_zone;
mod triggers;
mod types;
mod user_code;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use oncesink_engine::Reason;
use oncesink_engine::internal::names;
use oncesink_sql::internal::dialect::ColumnAttributes;
use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::internal::sink::TableBehaviour;
use oncesink_sql::plan::capability::{Class, Target};
use oncesink_sql::plan::{self, Cell, ColumnTypeDetail, NonFinite, TypedValue};
use oncesink_sql::value::{ColumnReadOptions, ConversionError};
use sqlx::postgres::types::Oid;

pub(crate) use conflicts::{ConflictIndex, find_taken_ids};
pub(crate) use delete_action::delete_action;
pub(crate) use fingerprint::{FINGERPRINTS, TableFingerprint, altered_tables, fingerprints};
pub(crate) use hidden_rows::may_hide_rows;
pub(crate) use identity::check_replica_identity;
pub(crate) use named_tables::find_tables;
pub(crate) use objects::{read_objects, refuse_deferrable_key};
pub(crate) use obstacles::add_missing_permissions;
pub(crate) use omission::omissions;
pub(crate) use read::{check_written_table, free_table_name, read};
pub(crate) use requirements::{RequiredOperations, require_private_tables};
pub(crate) use sequence::SequenceColumn;
pub(crate) use time_zone::{statement_with_time_zone, with_time_zone};
pub(crate) use triggers::with_user_triggers;
pub(crate) use types::TypeCatalog;
pub(crate) use user_code::{may_run_queries, runs_user_code};

use crate::parameter_types::ParameterTypes;
use crate::partitions::partitions_of;
use crate::store::Link;
use crate::types::{BUILT_IN, ColumnType, ScalarType, TextCast};
use crate::value;

/// Lists the supported column types with the values that they accept, for the test of the documentation. The
/// names and the order match the documentation. The last three are user-defined types, which accept whatever
/// their labels, base type or elements do.
pub fn column_types() -> impl Iterator<Item = (&'static str, plan::AcceptedValueKind)> {
    const NO_MODIFIER: i32 = -1;

    let user_defined = [
        ("an enum", plan::AcceptedValueKind::Plain),
        ("a domain", plan::AcceptedValueKind::Plain),
        ("an array", plan::AcceptedValueKind::Plain),
    ];
    let built_in = BUILT_IN.iter().filter_map(|(name, oid)| {
        // `citext` comes from an extension, so it has no fixed OID.
        let kind = if *name == "citext" {
            Some(ScalarType::Citext)
        } else {
            ScalarType::from_oid(*oid, NO_MODIFIER)
        };
        Some((*name, value::takes_scalar(kind?)))
    });
    built_in.chain(user_defined)
}

/// The description of a Postgres table that a sink writes to.
#[derive(Clone, Debug, Default)]
pub struct Table {
    pub(crate) oid: Oid,
    pub(crate) schema: String,
    pub(crate) name: String,
    /// A string that changes when the table is altered. It includes the table's OID.
    pub(crate) fingerprint: String,
    /// The time at which the server started, which tells it from another server.
    pub(crate) server_start: String,
    /// Set if this describes a custom statement from the configuration instead of a table.
    pub(crate) statement: Option<CustomStatement>,
    /// The types on which the parameter columns rely, for the custom statement or for each expression.
    pub(crate) parameter_types: Vec<ParameterTypes>,

    // The columns.
    /// All columns that have not been dropped, in the table's order.
    pub(crate) columns: Vec<plan::Column>,
    /// For each column, the type in which its values are sent, or `None` if the sink cannot write it.
    pub(crate) types: Vec<Option<ColumnType>>,
    /// For each column in the catalog, the SQL that is equivalent to omitting it from an INSERT or UPDATE.
    pub(crate) omissions: Vec<omission::Omission>,
    /// For each column in the catalog, its quoted collation, unless that is the default of its type.
    pub(crate) collations: Vec<Option<String>>,
    /// The columns with a nondeterministic collation, under which different strings can be equal.
    pub(crate) nondeterministic: Vec<String>,
    /// The columns whose defaults take numbers from a sequence.
    pub(crate) sequences: Vec<SequenceColumn>,
    /// Whether a column is GENERATED ALWAYS AS IDENTITY, so that an INSERT needs OVERRIDING SYSTEM VALUE.
    pub(crate) has_always_identity: bool,

    // Indexes and partitions.
    /// The columns of the primary key.
    pub(crate) primary: Vec<String>,
    /// The columns of each unique index that is not partial, deferrable or on an expression.
    pub(crate) unique: Vec<Vec<String>>,
    /// Whether a unique index or an exclusion constraint is checked only at the end of a statement, or later.
    pub(crate) has_deferrable_index: bool,
    /// All indexes on which an insert can conflict. They are read only for a table that has sequences.
    pub(crate) conflict_indexes: Vec<ConflictIndex>,
    /// The partition key, which limits the unique indexes that the table can have.
    pub(crate) partitioning: oncesink_sql::internal::Partitioning,
    /// The columns that a hash partitioning combines with other columns.
    pub(crate) composite_hash_columns: Vec<String>,
    /// The number of partitions at all levels when the table was read. It is only an estimate.
    pub(crate) partition_count: usize,
    /// The leading column of each non-unique index of a partitioned table.
    pub(crate) indexed_columns: Vec<String>,
    /// Whether other tables inherit from this one, as the chunks of a TimescaleDB hypertable do.
    pub(crate) has_children: bool,
    /// The columns of each unique index that one of its [`heirs`] has.
    pub(crate) heir_keys: Vec<Vec<String>>,
    /// Whether it is a copy, and one of its heirs is too. Its statements then reach only its own rows.
    pub(crate) has_copied_heir: bool,

    // The effects of a write.
    /// What the table's triggers, constraints and defaults can observe of the statements that write it.
    pub(crate) behaviour: TableBehaviour,
    /// For each trigger of another table that our writes can fire, how they reach it. Triggers that only set
    /// a timestamp are left out.
    pub(crate) indirect_triggers: Vec<triggers::Route>,
    /// Whether a write can run a user's code, apart from policies and triggers.
    pub(crate) runs_user_code: bool,
    /// Whether deleting a row can affect other rows of this table through foreign keys.
    pub(crate) cascades: bool,
    /// Whether the database has any publication for logical replication, which could include this table.
    pub(crate) may_be_published: bool,
    /// The triggers, constraints and similar objects that can make this table differ from a source table that
    /// it mirrors, or that can compute in the wrong time zone.
    pub(crate) objects: Vec<TableObject>,

    // The privileges of our role.
    /// Whether row-level security applies to our role. The server then rejects COPY but allows INSERT.
    pub(crate) row_security: bool,
    /// Whether row-level security is enabled, even if it does not apply to our role.
    pub(crate) restricts_roles: bool,
    /// The columns that our role may both read and insert.
    pub(crate) readable_and_insertable: Vec<usize>,
    /// Whether our role may take a ROW EXCLUSIVE lock on the table. Column-level grants are not enough.
    pub(crate) may_lock: bool,
    /// Whether our role cannot run PL/pgSQL, which we use to send many single-row statements at once.
    pub(crate) lacks_plpgsql: bool,

    // State that changes while the sink runs.
    /// The way to the server of the store that has read the table.
    pub(crate) link: Arc<Link>,
    /// Set once the server has rejected `SELECT ... FOR UPDATE` on the table, as TimescaleDB and Citus do.
    pub(crate) rejects_row_locks: Arc<AtomicBool>,
    /// A bounded set of the column lists that may have their own statement even if few rows set them.
    /// `encode.rs` fills it. Optional fields can produce thousands of lists, and each statement takes an
    /// entry in the server's statement statistics.
    pub(crate) column_lists: Arc<std::sync::Mutex<Vec<Vec<usize>>>>,
    /// The columns that shared upserts have kept so far. Later ones name all of them, so that their text does
    /// not depend on the rare fields that a batch happens to have.
    pub(crate) kept_columns: Arc<std::sync::Mutex<BTreeSet<usize>>>,
}

/// A custom statement in PL/pgSQL, with variables in place of its parameters.
#[derive(Clone, Debug)]
pub(crate) struct CustomStatement {
    pub(crate) sql: String,
    /// Whether a record is bad if the statement matches no row.
    pub(crate) needs_row: bool,
}

impl Table {
    /// Returns the qualified and quoted name of the table.
    pub(crate) fn sql(&self) -> String {
        format!("{}.{}", crate::quote::identifier(&self.schema), crate::quote::identifier(&self.name))
    }

    /// Returns the clause with which a SELECT locks the rows that it finds under the table alias `t`. It is
    /// empty if the table does not support row locks.
    ///
    /// Without the lock, another transaction can delete a row between the SELECT and our UPDATE. That is
    /// harmless, because it leaves the table as if the UPDATE had come first.
    pub(crate) fn row_lock(&self) -> &'static str {
        if self.rejects_row_locks.load(Ordering::Relaxed) { "" } else { " FOR NO KEY UPDATE OF t" }
    }

    /// Returns whether a lookup by this key scans the whole table. Under row-level security, the server uses
    /// an index only if the equality operator of each key column is LEAKPROOF. ON CONFLICT is not affected.
    pub(crate) fn scans_for(&self, key: &[usize]) -> bool {
        use ScalarType::{Citext, Jsonb, Label, Numeric, Parsed};
        let lacks_leakproof_equality = |column_type: &ColumnType| {
            column_type.element.is_some()
                || matches!(column_type.kind, Citext | Jsonb | Label | Numeric(_) | Parsed(_))
        };
        self.row_security && self.column_types(key).any(lacks_leakproof_equality)
    }

    /// Returns whether one statement can find and lock many rows, and locks no partition or child table that
    /// single rows would leave alone.
    pub(crate) fn has_plain_lookups(&self) -> bool {
        self.partitioning.columns.is_empty() && !self.has_children && !self.row_lock().is_empty()
    }

    /// Returns whether a lookup by this key can select one partition and use an index in it.
    pub(crate) fn finds_partition_of(&self, key: &[usize]) -> bool {
        !self.partitioning.columns.is_empty() && self.index_within(key).is_some() && !self.scans_for(key)
    }

    /// Returns the columns of a unique index whose columns are all part of this key.
    pub(crate) fn index_within(&self, key: &[usize]) -> Option<&[String]> {
        let is_in_key = |name: &String| self.names(key).any(|column| column == name);
        self.unique.iter().map(Vec::as_slice).find(|index| index.iter().all(is_in_key))
    }

    /// Returns whether NULL in a new row is the same as omitting the column.
    pub(crate) fn defaults_to_null(&self, column: usize) -> bool {
        self.omissions.get(column).is_some_and(|omission| omission.default.as_deref() == Some("NULL"))
    }

    /// Returns whether an upsert can send NULL for an omitted column, and then assign the stored value.
    pub(crate) fn can_keep(&self, column: usize) -> bool {
        self.defaults_to_null(column)
            && self.omissions[column].may_reassign
            && self.column_type(column).is_some()
    }

    /// Returns whether a column's type has a modifier, and allows values that are large enough for TOAST.
    pub(crate) fn has_large_modifier(&self, column: usize) -> bool {
        const TOAST_BYTES: u32 = 2000;
        const CHARACTER_BYTES_MAX: u32 = 4;

        match self.column_type(column).map(|column_type| column_type.kind) {
            Some(ScalarType::Varchar(Some(characters)) | ScalarType::Char(Some(characters))) => {
                characters > TOAST_BYTES / CHARACTER_BYTES_MAX
            }
            Some(ScalarType::Bit(Some(bits)) | ScalarType::Varbit(Some(bits))) => bits / 8 > TOAST_BYTES,
            // Only the server knows what the modifier means, as in `vector(1536)` or `geometry(Polygon)`.
            Some(ScalarType::Parsed(_)) => self.columns[column].type_name.contains('('),
            _ => false,
        }
    }

    /// Returns the type of a column.
    pub(crate) fn column_type(&self, column: usize) -> Option<&ColumnType> {
        self.types.get(column).and_then(Option::as_ref)
    }

    /// Returns the type of a PL/pgSQL variable for the values of a column. An array of a user-defined type is
    /// declared through its column, which needs no privilege on the schema of that type.
    pub(crate) fn variable_type(&self, index: usize) -> Option<String> {
        let column_type = self.column_type(index)?;
        let column = &self.columns[index];
        let is_user_defined_array =
            column_type.has_user_defined_element() && column.type_name.ends_with("[]");

        if is_user_defined_array && self.is_catalog_column(index) {
            return Some(format!("{}.{}%TYPE", self.sql(), crate::quote::identifier(&column.name)));
        }
        Some(column_type.stored_sql().to_owned())
    }

    /// Returns whether a column exists in the database, unlike the parameter of an expression.
    fn is_catalog_column(&self, column: usize) -> bool {
        // Only the columns from the catalog have an entry in `omissions`.
        column < self.omissions.len()
    }

    /// Returns the type to which the text of a column's values must be cast, if the server parses them.
    pub(crate) fn cast(&self, column: usize) -> Option<&TextCast> {
        self.column_type(column)?.cast.as_ref()
    }

    /// Returns the types of these columns.
    pub(crate) fn column_types<'t>(
        &'t self,
        columns: &'t [usize],
    ) -> impl Iterator<Item = &'t ColumnType> + 't {
        columns.iter().filter_map(|index| self.column_type(*index))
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

    fn columns(&self) -> &[plan::Column] {
        &self.columns
    }

    fn columns_mut(&mut self) -> Option<&mut [plan::Column]> {
        Some(&mut self.columns)
    }

    fn target(&self) -> Option<Target> {
        Some(Target::Postgres)
    }

    fn class(&self, column: usize) -> Option<Class> {
        self.column_type(column).and_then(value::class)
    }

    fn attributes(&self, column: usize) -> ColumnAttributes {
        let mut attributes = ColumnAttributes::default();
        attributes.collation = self.collations.get(column).cloned().flatten();
        attributes
    }

    // The text of an error completes the sentence "field x: ... does not fit column y".
    fn encode(
        &self,
        column: usize,
        cell: Cell<'_>,
        form: &ColumnReadOptions,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        match self.column_type(column) {
            Some(column_type) => value::encode(column_type, cell, form, out),
            None => Err(ConversionError::new(Reason::WrongType, "a value")),
        }
    }

    #[inline(always)]
    fn encode_typed(&self, column: usize, value: TypedValue<'_>, out: &mut Vec<u8>) -> bool {
        let Some(column_type) = self.column_type(column) else { return false };
        let is_array = column_type.element.is_some();
        !is_array && value::typed::encode(&column_type.kind, value, out).is_some()
    }

    fn detail(&self, column: usize) -> ColumnTypeDetail {
        self.column_type(column).map(value::detail).unwrap_or_default()
    }

    fn non_finite(&self, column: usize, value: NonFinite) -> Option<Vec<u8>> {
        let column_type = self.column_type(column)?;
        let is_array = column_type.element.is_some();
        if is_array { None } else { value::non_finite(column_type.kind, value) }
    }

    fn unique_indexes(&self) -> Vec<Vec<String>> {
        self.unique.clone()
    }

    fn primary_key(&self) -> Vec<String> {
        self.primary.clone()
    }

    fn knows_equal_keys(&self, column: usize) -> bool {
        match self.column_type(column) {
            Some(ColumnType { kind: ScalarType::Parsed(parsed), .. }) => parsed.has_one_spelling(),
            _ => true,
        }
    }

    fn key_form(&self, column: usize, encoded: &[u8], out: &mut Vec<u8>) {
        match self.column_type(column) {
            Some(column_type) => value::key_form(column_type, encoded, out),
            None => out.extend_from_slice(encoded),
        }
    }

    fn check_key(&self, columns: &[usize]) -> Result<(), String> {
        let table = plan::Table::display(self);
        for index in columns {
            let Some(column) = self.columns.get(*index) else { continue };
            if self.nondeterministic.contains(&column.name) {
                return Err(format!(
                    "key column {table}.{} has a nondeterministic collation, which treats different strings \
                     as the same key",
                    column.name
                ));
            }
        }

        let mut sorted_key: Vec<&str> = self.names(columns).collect();
        sorted_key.sort_unstable();
        let has_key_columns = |index: &Vec<String>| {
            let mut names: Vec<&str> = index.iter().map(String::as_str).collect();
            names.sort_unstable();
            names == sorted_key
        };
        if self.unique.iter().any(has_key_columns) {
            return Ok(());
        }

        let indexes: Vec<_> = self.unique.iter().map(|index| format!("({})", index.join(", "))).collect();
        let existing = if indexes.is_empty() {
            "it has none".to_owned()
        } else {
            format!("it has {}", names::list(&indexes))
        };
        let key: Vec<&str> = self.names(columns).collect();
        let advice = self.partitioning.unique_index_advice(&key, |columns| {
            format!("CREATE UNIQUE INDEX ON {} ({})", self.sql(), crate::quote::list(columns.iter().copied()))
        });
        Err(format!(
            "key = ({}): table {table} has no unique index on exactly these columns that is neither \
             deferrable nor partial ({existing}). {advice}",
            sorted_key.join(", ")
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
        "json or jsonb"
    }

    fn grant(&self, column: &str) -> Option<String> {
        Some(format!("GRANT INSERT ({}) ON {} TO ...", crate::quote::identifier(column), self.sql()))
    }

    fn sql_state(&self, reason: Reason) -> Option<&'static str> {
        Some(match reason {
            Reason::NullInNotNull | Reason::MissingField | Reason::NullInKey => "23502",
            Reason::TooLong => "22001",
            Reason::OutOfRange => "22003",
            Reason::NullCharacter | Reason::InvalidUtf8 => "22021",
            Reason::NotANumber | Reason::WrongType => "22P02",
            Reason::NotATime => "22007",
            Reason::UnknownField => "42703",
            _ => return None,
        })
    }
}
