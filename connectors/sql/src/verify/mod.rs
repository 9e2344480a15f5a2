//! Compares the tables of a sink with the records of its topics, and repairs the differences on request.
//!
//! # An example
//!
//! A sink upserts into a table with the key `id`. It has written these four records, but somebody has changed
//! the table since:
//!
//! ```text
//! offset  record               expected row   stored row     finding     correction
//! 0       {"id": 1, "n": 10}
//! 1       {"id": 2, "n": 20}
//! 2       {"id": 1, "n": 11}   id 1, n 11     id 1, n 99     different   set n to 11
//! 3       tombstone for id 2   none           id 2, n 20     extra       delete the row
//!                              none           id 3, n 30     extra       none, because no record deletes it
//! ```
//!
//! 1. `sources` works out that the sink has read offsets 0 to 3, and that Kafka still has them. `history`
//!    finds that it has written each of them, because none is a dead letter.
//! 2. `replay` reads the records again and passes them through the sink's mappings. It writes no table. It
//!    applies them to the `model`, which then has the *expected rows*.
//! 3. `table` loads the expected rows into a temporary `scratch` table. If its checksum equals that of the
//!    real table, the verdict is `equal`. Here it does not, so `query` reads the rows of both tables, sorted
//!    by `id`.
//! 4. `compare` pairs the expected rows of each `id` with its *stored rows*. Each pair, and each row that is
//!    left over, is a *finding*: matching, different, missing or extra.
//! 5. `tally` counts the findings. Three of them are differences, so the verdict is `different`.
//! 6. With `--repair`, `repair::plan` turns a difference into a *correction* only if a record proves it
//!    wrong. Its header says when a row is deleted.
//!
//! Now suppose that retention has removed offset 0. Nobody knows what that record wrote, so it may have
//! created the row with `id` 3. That finding then has a *doubt*, whose *cause* is retention. A finding with a
//! doubt is counted as *unverified* instead of as a difference, and is never corrected. The other two
//! findings have no doubt, because later records determine their rows. Without any difference, the verdict
//! would be `incomplete`.
//!
//! # Other terms
//!
//! - The *identity* of a row is the columns by which step 4 groups the rows, such as `id`. `layout` chooses
//!   it.
//! - A *source* is a partition that the sink reads. Variables with this name hold its index in `Sources`.
//! - A *predecessor* is a consumer group that the sink will take over. `verify --before-takeover` compares
//!   the rows of that group. The records beyond its committed offsets are *uncommitted*, and may have been
//!   written.
//!
//! # Invariants
//!
//! A row is reported as a difference only if the records determine it, or if more rows differ than the
//! unknown records can explain. Only `repair` writes a real table.
//!
//! The expected rows are computed outside the database, so that a fault in the sink's SQL cannot hide itself.
//! They are kept in a temporary file, and the scratch table has no triggers, sequences or constraints.
//!
//! The sink can keep running. `run` replays most records without a snapshot. One transaction then provides
//! the latest offsets and the tables, and the last records are replayed within it.

mod compare;
mod doubts;
mod history;
mod layout;
mod letters;
mod model;
mod predecessor;
mod query;
mod repair;
mod replay;
mod report;
mod run;
mod scratch;
mod sources;
mod table;
mod tally;
mod topics;
mod uncommitted;
mod unwritten;
mod values;
mod writers;

use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;
use oncesink_engine::config::{KafkaSection, SinkSection};
use oncesink_engine::{Failure, SinkError};

pub use self::repair::{OffsetRange, RepairOptions};
pub use self::report::{
    MismatchCounts, MismatchExample, MismatchKind, PredecessorReport, RecordCounts, RepairCounts, SinkReport,
    TableReport, UncommittedPartition, VerificationGap, VerifyOutcome,
};
pub use self::run::Verification;
use crate::Database;
use crate::offsets::SqlStore;
use crate::plan::{Changes, Column};
use oncesink_mapping::internal::replica::TableObject;

/// What to verify, and how much to show.
pub struct VerifyRequest<'r> {
    /// The Kafka connection settings.
    pub kafka: &'r KafkaSection,
    /// The configuration of the sink to verify.
    pub sink: &'r SinkSection,
    /// The maximum number of examples for each table and each kind of difference.
    pub examples: usize,
    /// Whether examples include the values of the rows, and not only their keys.
    pub shows_values: bool,
    /// The repair to prepare for, if any.
    pub repair: Option<&'r RepairOptions>,
    /// The consumer group that has written the tables, if the sink has yet to take it over.
    pub predecessor: Option<&'r str>,
    /// Receives the number of offsets that have been read, and the number that will be read in total.
    pub progress: &'r dyn Fn(u64, u64),
}

/// Receives each row of a result, with its values as text.
pub type RowVisitor<'v> = dyn FnMut(&[Option<&[u8]>]) + Send + 'v;

/// A database whose tables can be verified.
///
/// # Errors
/// The methods return the classified database error.
#[async_trait]
pub trait VerifiableDatabase: Database {
    /// The offset store for this database.
    type Store: SqlStore<Tx = Self::Tx>;

    /// The system columns that identify a row of a table without a key. If there are none, UPDATE and DELETE
    /// must accept `LIMIT 1`.
    const ROW_ADDRESS: &'static [&'static str];

    /// The clause that lets an INSERT set identity columns.
    const OVERRIDING: &'static str = "";

    /// Returns a store that also accepts a role whose transactions are read-only by default.
    fn for_reading(store: Self::Store) -> Self::Store {
        store
    }

    /// Begins a transaction that reads from one snapshot, can write temporary tables and blocks no writer.
    async fn snapshot(store: &Self::Store) -> Result<Self::Tx, Failure>;

    /// Reads the defaults and constraints of a table.
    async fn rules(tx: &mut Self::Tx, table: &Self::Table) -> Result<TableRules, Failure>;

    /// Reads the foreign keys of a table, and the triggers that fire on it or that write it.
    async fn objects(tx: &mut Self::Tx, table: &Self::Table) -> Result<Vec<TableObject>, Failure>;

    /// Returns the first statements of a script. They begin a transaction, and make any session read and
    /// print values as this one does.
    async fn script_start(tx: &mut Self::Tx) -> Result<String, Failure>;

    /// Creates an empty scratch table for `table`, whose last column exists only in the scratch table. It has
    /// the columns of [`TableRules::definitions`], no constraints, and an index on `indexed` unless that is empty.
    async fn create(
        tx: &mut Self::Tx,
        table: Self::Table,
        name: &str,
        rules: &TableRules,
        indexed: &[usize],
    ) -> Result<Self::Table, Failure>;

    /// Inserts rows into a scratch table.
    async fn insert(tx: &mut Self::Tx, table: &Arc<Self::Table>, rows: Changes) -> Result<(), SinkError>;

    /// Returns the statement that drops a temporary table, or `None` if the tables are dropped by rolling
    /// back to a savepoint.
    fn drop_statement(table: &str) -> Option<String>;

    /// Runs statements that have no parameters, and returns the number of rows that they matched.
    async fn execute(tx: &mut Self::Tx, sql: &str) -> Result<u64, Failure>;

    /// Runs a query without holding its result in memory.
    async fn scan(tx: &mut Self::Tx, sql: &str, visit: &mut RowVisitor<'_>) -> Result<(), Failure>;

    /// Returns an expression for the exact text of a column. Different values have different texts, whatever
    /// the collation is and even if the type has no equality operator. NULL stays NULL.
    fn text(table: &Self::Table, column: usize) -> String;

    /// Returns an expression by which equal decimals sort together, given their [`Self::text`]. The default
    /// suits a database that prints them alike.
    fn decimal_sort_key(text: &str) -> String {
        text.to_owned()
    }

    /// Returns a literal that can be compared with [`Self::text`].
    fn text_literal(text: &[u8]) -> String;

    /// Returns an expression for the value that has this [`Self::text`] in a column.
    fn value_literal(table: &Self::Table, column: usize, text: &[u8]) -> String;

    /// Returns the condition that a column has exactly this [`Self::text`].
    fn has_value(table: &Self::Table, column: usize, text: &[u8]) -> String {
        format!("({}) = {}", Self::text(table, column), Self::text_literal(text))
    }

    /// Returns a query for the number of rows, followed by a checksum of some columns that does not depend on
    /// the order of the rows. A part of the checksum is NULL if it cannot be computed.
    fn checksum(table: &Self::Table, columns: &[usize], seed: i32) -> String;

    /// Returns an ORDER BY list that makes rows adjacent if they have the same bytes in these text columns.
    fn order(columns: &[String]) -> String;
}

/// The defaults and constraints of a real table.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct TableRules {
    /// The definition of each column for a scratch table: its name, its type and any constant default.
    pub definitions: Vec<String>,
    /// The columns whose default is a constant other than NULL.
    pub constant_defaults: BTreeSet<usize>,
    /// The columns whose default is not a constant, such as a sequence or the current time.
    pub generated_defaults: BTreeSet<usize>,
    /// The columns that get such a default in every update that omits them.
    pub set_on_update: BTreeSet<usize>,
    /// The conditions of the check constraints.
    pub checks: Vec<String>,
    /// The columns of each unique index that covers whole values in all rows.
    pub unique_indexes: Vec<Vec<usize>>,
    /// Whether the table has any other unique index or exclusion constraint.
    pub has_other_unique_indexes: bool,
    /// Whether the table has another way to reject a row, such as a foreign key or a trigger.
    pub has_other_constraints: bool,
    /// Whether row-level security may hide some of the table's rows.
    pub hides_rows: bool,
}

impl TableRules {
    /// Adds the next column. `default` is its default if that is constant.
    pub fn add_column(&mut self, name_and_type: String, default: Option<&str>, has_generated_default: bool) {
        let (index, mut definition) = (self.definitions.len(), name_and_type);
        if has_generated_default {
            self.generated_defaults.insert(index);
        } else if let Some(default) = default.filter(|default| !default.eq_ignore_ascii_case("NULL")) {
            self.constant_defaults.insert(index);
            definition = format!("{definition} DEFAULT {default}");
        }
        self.definitions.push(definition);
    }

    /// Adds a unique index. A part that is not a whole column has no name.
    pub fn add_unique_index<'n>(
        &mut self,
        columns: &[Column],
        parts: impl Iterator<Item = Option<&'n String>>,
    ) {
        let position = |name: Option<&String>| columns.iter().position(|column| Some(&column.name) == name);
        match parts.map(position).collect() {
            Some(index) => self.unique_indexes.push(index),
            None => self.has_other_unique_indexes = true,
        }
    }
}
