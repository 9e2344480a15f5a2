//! Compares the tables of a sink with the records of its topics.
//!
//! One transaction provides a snapshot of the stored offsets and of the tables. The records below those
//! offsets are replayed into temporary scratch tables by the sink's own mappings and statements. Each scratch
//! table is then compared with its real table, first by a checksum and, if that differs, row by row.
//!
//! Invariants: only scratch tables are written, and the transaction is never committed. Whatever could not be
//! compared is reported as a [`VerificationGap`], and a report with a limit is never equal.

mod compare;
pub mod definition;
mod doubts;
mod history;
mod query;
mod replay;
mod report;
mod run;
mod sources;

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::config::{KafkaSection, SinkSection};

pub use self::report::{
    MismatchCounts, MismatchExample, MismatchKind, RecordCounts, SinkReport, TableReport, VerificationGap,
    VerifyOutcome,
};
pub use self::run::verify;
use crate::Database;
use crate::offsets::SqlStore;
use crate::plan::Column;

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

    /// A statement after which only temporary tables can be written, until the enclosing savepoint ends.
    const READ_ONLY: Option<&'static str> = None;

    /// Begins a transaction that reads from one snapshot, can write temporary tables and blocks no writer.
    async fn snapshot(store: &Self::Store) -> Result<Self::Tx, Failure>;

    /// Creates an empty scratch table for `table`, whose last columns exist only in the scratch table. It has
    /// the same column types and constant defaults, but no triggers, sequences or foreign keys.
    async fn create(
        tx: &mut Self::Tx,
        table: Self::Table,
        options: &ScratchOptions,
    ) -> Result<(Self::Table, RealTableBehaviour), Failure>;

    /// Returns the SQL name of a temporary table.
    fn temporary(tx: &Self::Tx, name: &str) -> String;

    /// Returns the statement that drops a temporary table, or `None` if the tables are dropped by rolling
    /// back to a savepoint.
    fn drop_statement(table: &str) -> Option<String>;

    /// Runs statements that have no parameters.
    async fn execute(tx: &mut Self::Tx, sql: &str) -> Result<(), Failure>;

    /// Runs a query without holding its result in memory.
    async fn scan(tx: &mut Self::Tx, sql: &str, visit: &mut RowVisitor<'_>) -> Result<(), Failure>;

    /// Returns an expression for the exact text of a column. Different values have different texts, whatever
    /// the collation is and even if the type has no equality operator. NULL stays NULL.
    fn text(table: &Self::Table, column: usize) -> String;

    /// Returns a query for the number of rows, followed by a checksum of some columns that does not depend on
    /// the order of the rows. A part of the checksum is NULL if it cannot be computed.
    fn checksum(table: &Self::Table, columns: &[usize], seed: i32) -> String;

    /// Returns an ORDER BY list that makes rows adjacent if they have the same bytes in these text columns.
    fn order(columns: &[String]) -> String;
}

/// The options for creating a scratch table.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ScratchOptions {
    /// The name of the scratch table, which needs no quoting.
    pub name: String,
    /// The number of columns that the real table has.
    pub real_columns: usize,
    /// The columns of each unique index that the mappings write by.
    pub keys: Vec<Vec<usize>>,
    /// The columns of each other index that the mappings delete by.
    pub indexes: Vec<Vec<usize>>,
    /// Whether to copy all unique indexes of the real table.
    pub copies_unique_indexes: bool,
    /// Whether to copy the check constraints of the real table.
    pub copies_checks: bool,
    /// Whether the scratch table holds only the columns that records update. It then has no defaults.
    pub is_partial: bool,
}

impl ScratchOptions {
    /// Adapts the description of the real table's columns to the scratch table.
    pub fn adapt(&self, columns: &mut [Column]) {
        for column in columns.iter_mut().filter(|_| self.is_partial) {
            (column.required, column.insertable) = (false, true);
        }
    }
}

/// What a real table does that its scratch table does not.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RealTableBehaviour {
    /// The columns whose default is not a constant, such as a sequence or the current time.
    pub generated_defaults: Vec<usize>,
    /// Whether the table has a unique index that was not copied.
    pub has_other_unique_indexes: bool,
    /// Whether the table has another way to reject a row that was not copied, such as a foreign key or a
    /// trigger.
    pub has_other_constraints: bool,
    /// The display names of the tables whose deletes cascade to this table.
    pub cascades_from: Vec<String>,
    /// Whether row-level security may hide some of the table's rows.
    pub hides_rows: bool,
}
