//! The outbox relay's access to a SQL table. Each connector implements [`OutboxStore`], which reads the
//! catalog and runs the statements whose plans and locks matter. The rest is shared.

pub mod dead_events;
mod published;
mod tables;
mod validation;

use std::sync::Arc;

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::relay::{EventPage, LedgerEntry};
use oncesink_engine::store::Store;

pub use self::published::SqlOutbox;
pub use self::tables::{migrate, migration_text};
pub use self::validation::OutboxTable;
use crate::offsets::{OwnTableNames, ResultRow, SqlStore};

/// A column of an outbox table, as read from the catalog.
#[derive(Clone, Debug)]
pub struct OutboxColumn {
    /// The name of the column.
    pub name: String,
    /// An expression for the column's value as UTF-8 text.
    pub text: String,
    /// An expression for the bytes of the value, or of its text.
    pub bytes: String,
    /// The reverse of `text`: an expression that converts the text `@value@` to the column's type.
    pub from_text: String,
    /// The reverse of `bytes`: an expression that converts the bytes `@value@` to the column's type.
    pub from_bytes: String,
    /// An expression for the age of the value in milliseconds, if it is a time with a known time zone.
    pub age: Option<String>,
    /// Whether the column allows NULL.
    pub is_nullable: bool,
    /// Whether the column is auto-incrementing.
    pub is_counter: bool,
    /// The name of an index that finds single rows by this column.
    pub index: Option<String>,
    /// The reason why a relay cannot use the column, with the fix.
    pub problem: Option<String>,
}

/// What the catalog says about a table that is to serve as an outbox.
#[derive(Clone, Debug)]
pub struct OutboxDescription {
    /// The columns, which are empty if the table does not exist.
    pub columns: Vec<OutboxColumn>,
    /// The reason why the table cannot be an outbox, with the fix.
    pub problem: Option<String>,
    /// The name of a table that has a foreign key to this one.
    pub referrer: Option<String>,
    /// The reason why the relay cannot see which transactions are writing to the table, with the fix.
    pub hidden_writers: Option<String>,
    /// Whether the table is partitioned. Every unique index must then contain the partition key.
    pub is_partitioned: bool,
}

/// A table that a trigger fills with the events of the application's table. All names are quoted.
#[derive(Clone, Debug)]
pub struct TriggerFilledOutbox {
    /// The application's table, qualified.
    pub original: String,
    /// The new table, qualified.
    pub table: String,
    /// The name of the new table without its schema, which the trigger also gets.
    pub name: String,
    /// The position column of the new table.
    pub position: String,
    /// The column of event ids.
    pub event_id: String,
    /// The columns that are copied, separated by commas.
    pub columns: String,
    /// The statement that the trigger runs.
    pub insert: String,
}

/// The database-specific SQL for creating and preparing an outbox.
#[derive(Debug)]
pub struct OutboxTemplates {
    /// The value of `kind` in the relay's source.
    pub kind: &'static str,
    /// The templates that create the relays table, the dead events table and the outbox, in that order.
    pub templates: [&'static str; 3],
    /// A statement that adds the column `@position@` to `@table@`.
    pub position: &'static str,
    /// A statement that adds the column `@position@` to a partitioned `@table@`.
    pub partitioned_position: &'static str,
    /// A statement that adds an event id column to `@table@`.
    pub event_id: &'static str,
    /// A statement that joins `@table@ AS o` with `@numbers@ AS n`, and changes `@position@` from `n.old` to
    /// `n.new`.
    pub renumber: &'static str,
}

/// A database that can have an outbox.
#[async_trait]
pub trait OutboxStore: Store + SqlStore {
    /// The database-specific SQL for an outbox.
    const TEMPLATES: OutboxTemplates;

    /// Returns the names of oncesink's tables.
    fn names(tx: &Self::Tx) -> Arc<OwnTableNames>;

    /// Runs SQL verbatim and returns its rows.
    async fn query(tx: &mut Self::Tx, sql: &str) -> Result<Vec<ResultRow>, Failure>;

    /// Returns the current account in the form that GRANT expects.
    async fn account(tx: &mut Self::Tx) -> Result<String, Failure>;

    /// Reads the description of a table from the catalog.
    async fn describe(tx: &mut Self::Tx, schema: &str, table: &str) -> Result<OutboxDescription, Failure>;

    /// Returns a cheap query whose result changes whenever a column of the table is added, dropped or
    /// altered.
    fn definition(schema: &str, table: &str) -> String;

    /// Returns how many rows any session has deleted from the table, if the database counts them.
    async fn deleted_rows(tx: &mut Self::Tx, table: &OutboxTable) -> Result<Option<i64>, Failure>;

    /// Returns the statements that create the copy and the trigger that fills it.
    fn copy_statements(copy: &TriggerFilledOutbox) -> String;

    /// Fills a page with the result of [`OutboxTable::poll_query`], and stops reading when the page is full.
    async fn read(
        tx: &mut Self::Tx,
        table: &OutboxTable,
        floor: i64,
        page: &mut EventPage,
    ) -> Result<(), Failure>;

    /// Deletes the rows that match both the position and the id of an entry, without waiting for locks on
    /// other rows. Returns the number of deleted rows.
    async fn delete(
        tx: &mut Self::Tx,
        table: &OutboxTable,
        entries: &[LedgerEntry<'_>],
    ) -> Result<u64, Failure>;

    /// See [`oncesink_engine::relay::Outbox::writers`].
    async fn writers(tx: &mut Self::Tx, table: &OutboxTable) -> Result<Option<Vec<String>>, Failure>;
}

/// Returns a failure that an operator must fix in the database. The relay retries until then.
fn setup_failure(message: String) -> Failure {
    Failure::new(oncesink_engine::Class::SickObject, message)
}

fn dialect<S: SqlStore>() -> &'static crate::offsets::Dialect {
    S::DIALECT
}
