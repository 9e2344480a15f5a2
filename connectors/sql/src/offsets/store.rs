//! The two traits through which the shared statements reach a database.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_engine::store::Store;
use oncesink_engine::store::operator_rules::StatusRow;
use oncesink_engine::tables::TableAlteration;
use oncesink_engine::{Failure, TopicPartition};

use super::inbox::InboxSql;
use super::{Dialect, OwnTableNames, QueryParameter, ResultRow, Summaries};
use oncesink_mapping::internal::time_zone::DatabaseZone;

/// A store that keeps its offsets in SQL tables.
#[async_trait]
pub trait SqlStore: Store {
    /// The type of a transaction on oncesink's own tables.
    type Transaction: SqlTransaction;

    /// The SQL dialect of the database.
    const DIALECT: &'static Dialect;

    /// The SQL for the inbox table.
    const INBOX: InboxSql;

    /// Whether the database commits each DDL statement by itself.
    const COMMITS_DDL: bool = false;

    /// Returns the consumer group of the store.
    fn group(&self) -> &str;

    /// Returns the name that is recorded as the author of events.
    fn who(&self) -> &str;

    /// Returns what the store remembers of the dead letters and the events between two polls.
    fn summaries(&self) -> &Summaries;

    /// Returns whether the store is in replica mode, in which foreign keys are not checked and do not cascade.
    fn is_replica(&self) -> bool {
        false
    }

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

    /// Does the same as [`SqlTransaction::execute`], in the transaction that writes a sink's rows.
    async fn execute(
        tx: &mut Self::Tx,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<u64, Failure>;

    /// Does the same as [`SqlTransaction::fetch`], in the transaction that writes a sink's rows.
    async fn fetch(
        tx: &mut Self::Tx,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure>;

    /// See `ReplayOperations::prepare_stop`. The caller has locked the partition's row.
    async fn prepare_stop(
        &self,
        _tx: &mut Self::Tx,
        _place: &TopicPartition,
        _reason: &str,
    ) -> Result<bool, Failure> {
        Ok(false)
    }

    /// Runs a user's DDL statements verbatim. The error is the driver's message.
    async fn run_ddl(tx: &mut Self::Tx, script: &str) -> Result<(), String>;

    /// Returns whether the server refuses tables without a primary key. It is called before the migrations.
    async fn requires_primary_key(&self) -> Result<bool, Failure> {
        Ok(false)
    }

    /// Returns the database's default time zone, unless it is UTC or the store has a zone of its own.
    async fn other_time_zone(&self) -> Result<Option<DatabaseZone>, Failure> {
        Ok(None)
    }

    /// Inserts these event ids in order, each with its topic id. A duplicate must fail the statement. Returns
    /// the number of inserted rows.
    async fn insert_event_ids(
        &self,
        tx: &mut Self::Tx,
        rows: &[(&EventIdEntry, &str)],
    ) -> Result<u64, Failure>;

    /// Returns a message if a privilege is missing, or if the inbox table does not commit atomically with
    /// the offsets.
    async fn inbox_problem(transaction: &mut Self::Transaction) -> Result<Option<String>, Failure>;

    /// Returns the SQL with which a DBA creates the inbox table and grants access to it.
    async fn inbox_migration_text(&self) -> Result<String, Failure>;
}

/// An open transaction on oncesink's own tables. Dropping it rolls it back.
#[async_trait]
pub trait SqlTransaction: Any + Send {
    /// Returns the SQL dialect of the database.
    fn dialect(&self) -> &'static Dialect;

    /// Returns the names of oncesink's tables.
    fn names(&self) -> Arc<OwnTableNames>;

    /// Runs a statement with the placeholders of [`fill`](super::fill). Returns the number of rows that it
    /// matched, whether or not their values changed.
    async fn execute(&mut self, statement: &str, values: &[QueryParameter<'_>]) -> Result<u64, Failure>;

    /// Runs a query with the placeholders of [`fill`](super::fill), and returns its rows.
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
        let rename = format!("ALTER TABLE {} RENAME TO {}", self.names().offsets, (self.dialect().quote)(to));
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

    /// Takes an exclusive lock on a table name, which is held until the transaction or its session ends.
    async fn lock_name(&mut self, table: &str) -> Result<(), Failure>;

    /// See [`Tables::forbids`](oncesink_engine::tables::Tables::forbids).
    async fn forbids(&mut self, alteration: &TableAlteration) -> Result<Option<String>, Failure>;

    /// Returns an [identity](super::table_id) that survives a rename, or `None` if there is no such table.
    /// The name has the form that messages use.
    async fn table_id(&mut self, table: &str) -> Result<Option<String>, Failure> {
        let _ = table;
        Ok(None)
    }

    /// Makes the following statements fail if the database would hide rows from them.
    async fn forbid_hidden_rows(&mut self) -> Result<(), Failure> {
        Ok(())
    }

    /// Does the same as [`Self::execute`] for a statement on a target table, whose triggers need the sink's
    /// time zone.
    async fn execute_on_target(
        &mut self,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<u64, Failure> {
        self.execute(statement, values).await
    }

    /// Applies the store's replica mode before rows of a sink are changed, unless every session already has it.
    async fn apply_replica_mode(&mut self) -> Result<(), Failure> {
        Ok(())
    }

    /// Returns the fix for a statement that failed, if the database's message does not name one.
    fn advice(&self, _failure: &Failure) -> Option<&'static str> {
        None
    }
}
