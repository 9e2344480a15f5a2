//! An outbox in a SQL table. A database brings its catalog and the statements whose plans and locks matter ([`OutboxStore`]); the rest is written once.

pub mod dead_events;
mod fit;
mod published;
mod tables;

use std::sync::Arc;

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::relay::{Entry, Page};
use oncesink_engine::store::Store;

pub use self::fit::Table;
pub use self::published::Published;
pub use self::tables::{migrate, migration_text};
use crate::offsets::{Names, Row, SqlStore};

/// A column as the catalog has it.
#[derive(Clone, Debug)]
pub struct Column {
    /// Its name.
    pub name: String,
    /// An expression for its value as UTF-8.
    pub text: String,
    /// An expression for its bytes, or those of its text.
    pub bytes: String,
    /// The reverse of `text`: an expression for its value, in which `@value@` stands for the text.
    pub from_text: String,
    /// The reverse of `bytes`, in the same form.
    pub from_bytes: String,
    /// An expression for the milliseconds since its time, where that has a known zone.
    pub age: Option<String>,
    /// Whether it may hold NULL.
    pub is_nullable: bool,
    /// Whether the database counts it up.
    pub is_counter: bool,
    /// An index by which single rows are found.
    pub index: Option<String>,
    /// Why a relay cannot use it, and what helps.
    pub flaw: Option<String>,
}

/// A table as the catalog has it.
#[derive(Clone, Debug)]
pub struct Described {
    /// None where there is no such table.
    pub columns: Vec<Column>,
    /// Why it cannot be an outbox, and what helps.
    pub flaw: Option<String>,
    /// A table with a foreign key to it.
    pub referrer: Option<String>,
    /// Why the transactions that write to it cannot be seen, and what helps.
    pub blind: Option<String>,
    /// Whether it is partitioned. Every unique index must then contain the partition key.
    pub is_partitioned: bool,
}

/// A table that a trigger fills with the events of the application's table. All names are quoted.
#[derive(Clone, Debug)]
pub struct TriggerCopy {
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

/// What a database says in its own way.
#[derive(Debug)]
pub struct Words {
    /// The `kind` of its source.
    pub kind: &'static str,
    /// Templates of the table of relays, of that of dead events, and of the outbox.
    pub templates: [&'static str; 3],
    /// Adds the column `@position@` to `@table@`.
    pub position: &'static str,
    /// The same for a partitioned table.
    pub partitioned_position: &'static str,
    /// Adds a column of event ids to `@table@`.
    pub event_id: &'static str,
    /// Sets `@position@` of `@table@` AS o to `n.new`, where it is `n.old` of `@numbers@`.
    pub renumber: &'static str,
}

/// A database that can have an outbox.
#[async_trait]
pub trait OutboxStore: Store + SqlStore {
    /// Its words.
    const WORDS: Words;

    /// Our tables.
    fn names(tx: &Self::Tx) -> Arc<Names>;

    /// Runs a statement as it is.
    async fn ask(tx: &mut Self::Tx, sql: &str) -> Result<Vec<Row>, Failure>;

    /// Who we are, as GRANT takes it.
    async fn account(tx: &mut Self::Tx) -> Result<String, Failure>;

    /// Reads the catalog.
    async fn describe(tx: &mut Self::Tx, schema: &str, table: &str) -> Result<Described, Failure>;

    /// Returns a cheap query whose result changes whenever a column of the table is added, dropped or altered.
    fn definition(schema: &str, table: &str) -> String;

    /// Returns how many rows any session has deleted from the table, if the database counts them.
    async fn deleted_rows(tx: &mut Self::Tx, table: &Table) -> Result<Option<i64>, Failure>;

    /// Returns the statements that create the copy and the trigger that fills it.
    fn copy_statements(copy: &TriggerCopy) -> String;

    /// Fills a page with the answer to [`Table::look`], and leaves off when it overflows.
    async fn read(tx: &mut Self::Tx, table: &Table, floor: i64, page: &mut Page) -> Result<(), Failure>;

    /// Deletes the rows that have both the position and the id of an entry, and waits for no other row; answers how many.
    async fn delete(tx: &mut Self::Tx, table: &Table, entries: &[Entry<'_>]) -> Result<u64, Failure>;

    /// See [`oncesink_engine::relay::Outbox::writers`].
    async fn writers(tx: &mut Self::Tx, table: &Table) -> Result<Option<Vec<String>>, Failure>;
}

/// What a person mends in the database, and a relay waits for.
fn unfit(message: String) -> Failure {
    Failure::new(oncesink_engine::Class::SickObject, message)
}

fn dialect<S: SqlStore>() -> crate::offsets::Dialect {
    <S::Transaction as crate::offsets::SqlTransaction>::DIALECT
}
