//! The statements on oncesink's own tables that are the same for every database: queries, state updates,
//! topic registration, operator commands and migrations.
//!
//! A connector provides a [`SqlTransaction`] to run them and a [`Dialect`] for differences in syntax. Each
//! connector implements claims, settlements and offset advances itself, because they depend on how its
//! database locks rows.

mod statement;
pub use statement::{Dialect, OwnTableNames, QueryParameter, ResultRow, ResultValue, fill};

mod completeness;
mod events;
mod partition_state;
mod rows;
mod status;
mod survey;
mod table_owners;
mod topics;
pub mod undo;

mod controls;
mod dead_letters;
pub mod inbox;
mod operator;
mod pause;

pub mod managed;
mod migrate;
pub mod optional_table;

mod methods;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::store::operator_rules::StatusRow;

pub use self::completeness::note_complete;
pub use self::controls::SqlOperatorControls;
pub use self::dead_letters::{SinkTransactionSql, SqlDeadLetterStore};
use self::events::recent_events;
pub use self::migrate::{apply, interrupted_adoption, migration_text, pending, present, versions};
pub use self::operator::{reset, resume, skip, take_over};
pub use self::partition_state::{forward, let_go, note_epoch, note_state, record};
pub use self::rows::{rows, state_reason};
pub use self::status::status;
pub use self::survey::{DeadLetterCount, OffsetsSnapshot, PlainOffsetRow, survey, survey_entries};
pub use self::table_owners::table_id;
pub(crate) use self::topics::STARTED;
pub use self::topics::{recorded, register};
pub(crate) use self::undo::ROWS_DELETED;

// This name was released, and must keep working.
#[doc(hidden)]
pub use self::SqlDeadLetterStore as SqlLetters;

/// The maximum number of partitions or topics in one statement.
const CHUNK: usize = 200;

/// A store that keeps its offsets in SQL tables.
#[async_trait]
pub trait SqlStore: Send + Sync {
    /// The type of a transaction on oncesink's own tables.
    type Transaction: SqlTransaction;

    /// Returns the consumer group of the store.
    fn group(&self) -> &str;

    /// Returns the name that is recorded as the author of events.
    fn who(&self) -> &str;

    /// Begins a transaction for reading.
    async fn begin_read(&self) -> Result<Self::Transaction, Failure>;

    /// Begins a transaction for writing.
    async fn begin_write(&self) -> Result<Self::Transaction, Failure>;

    /// Begins a transaction for writing, with `lock` as its lock timeout.
    async fn begin_with_lock_timeout(&self, lock: Duration) -> Result<Self::Transaction, Failure>;

    /// Begins a transaction for migrations, with `lock` as its lock timeout. It may create the database.
    async fn begin_migration(&self, lock: Duration) -> Result<Self::Transaction, Failure> {
        self.begin_with_lock_timeout(lock).await
    }

    /// Completes a status row with information that is stored outside the database.
    fn complete_status(&self, row: StatusRow) -> StatusRow {
        row
    }

    /// Commits. These transactions are idempotent, so the caller may start again after any failure.
    async fn finish(&self, transaction: Self::Transaction) -> Result<(), Failure>;
}

/// An open transaction on oncesink's own tables. Dropping it rolls it back.
#[async_trait]
pub trait SqlTransaction: Sized + Send {
    /// The SQL dialect of the database.
    const DIALECT: Dialect;

    /// Returns the names of oncesink's tables.
    fn names(&self) -> Arc<OwnTableNames>;

    /// Runs a statement with the placeholders of [`fill`]. Returns the number of rows that it matched,
    /// whether or not their values changed.
    async fn execute(&mut self, statement: &str, values: &[QueryParameter<'_>]) -> Result<u64, Failure>;

    /// Runs a query with the placeholders of [`fill`], and returns its rows.
    async fn fetch(
        &mut self,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure>;

    /// Runs statements verbatim, without placeholders or parameters.
    async fn script(&mut self, text: &str) -> Result<(), Failure>;

    /// Returns the column names of a table in the schema of the offsets table, or none if it does not exist.
    /// The names are in lower case if the database ignores case.
    async fn columns(&mut self, table: &str) -> Result<Vec<String>, Failure>;

    /// Renames the offsets table.
    async fn rename_offsets(&mut self, to: &str) -> Result<(), Failure> {
        let rename = format!("ALTER TABLE {} RENAME TO {}", self.names().offsets, (Self::DIALECT.quote)(to));
        self.script(&rename).await
    }

    /// Takes the lock that excludes other migrations of the same tables. It is held until the transaction or
    /// its session ends.
    async fn lock_migrations(&mut self) -> Result<(), Failure>;

    /// Commits the work so far, on a database where DDL commits implicitly. Other databases commit only at
    /// the end.
    async fn checkpoint(&mut self) -> Result<(), Failure> {
        Ok(())
    }
}
