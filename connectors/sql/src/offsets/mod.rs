//! Our tables beside the user's, for what is no sink's transaction: looks, notes, registering, a person's orders, migrations. Written once, for every
//! database.
//!
//! A database brings transactions that run statements ([`SqlTransaction`]) and the few words that are its own ([`Dialect`]). What holds rows of a sink or
//! decides who owns a partition (claims, settles, the steps of a transaction) each has for itself, since there the locks of the databases differ.

mod statement;
pub use statement::{Cell, Dialect, Names, Row, Value, fill};

mod completeness;
mod events;
mod notes;
mod rows;
mod status;
mod survey;
mod table_owners;
mod topics;
pub mod undo;

mod controls;
mod letters;
mod operator;
mod pause;
pub mod seen;

pub mod extra;
pub mod managed;
mod migrate;

mod methods;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::store::operator_rules::StatusRow;

pub use self::completeness::note_complete;
pub use self::controls::SqlControls;
pub use self::events::recent_events;
pub use self::letters::{BesideRows, SqlLetters};
pub use self::migrate::{apply, cut_off, migration_text, pending, present, versions};
pub use self::notes::{forward, let_go, note_epoch, note_state, record};
pub use self::operator::{reset, resume, skip, take_over};
pub use self::rows::{rows, state_reason};
pub use self::status::status;
pub use self::survey::{DeadLetterCount, PlainRow, Survey, survey};
pub use self::table_owners::table_id;
pub(crate) use self::topics::STARTED;
pub use self::topics::{recorded, register};
pub(crate) use self::undo::ROWS_DELETED;

/// Partitions or topics in one statement, at most.
const CHUNK: usize = 200;

/// A store whose offsets stand in SQL tables.
#[async_trait]
pub trait SqlStore: Send + Sync {
    /// Its transactions on our tables.
    type Transaction: SqlTransaction;

    /// Whose rows these are.
    fn group(&self) -> &str;

    /// Who acts, for the events.
    fn who(&self) -> &str;

    /// Begins one that reads.
    async fn reading(&self) -> Result<Self::Transaction, Failure>;

    /// Begins one that writes.
    async fn writing(&self) -> Result<Self::Transaction, Failure>;

    /// Begins one that writes and waits this long for locks.
    async fn patient(&self, lock: Duration) -> Result<Self::Transaction, Failure>;

    /// Begins the same for migrations, which may make the whole database.
    async fn migrating(&self, lock: Duration) -> Result<Self::Transaction, Failure> {
        self.patient(lock).await
    }

    /// A row of the status, with what the database itself does not tell of it.
    fn seen(&self, row: StatusRow) -> StatusRow {
        row
    }

    /// Commits. Whoever calls this may begin again when it fails: everything done here can be done twice.
    async fn finish(&self, transaction: Self::Transaction) -> Result<(), Failure>;
}

/// An open transaction on our tables. Dropping it rolls back.
#[async_trait]
pub trait SqlTransaction: Sized + Send {
    /// What the database says in its own way.
    const DIALECT: Dialect;

    /// Our tables.
    fn names(&self) -> Arc<Names>;

    /// Runs a statement with placeholders, see [`fill`]. Answers how many rows it concerned, changed or not.
    async fn execute(&mut self, statement: &str, values: &[Value<'_>]) -> Result<u64, Failure>;

    /// The same for a question.
    async fn fetch(&mut self, statement: &str, values: &[Value<'_>]) -> Result<Vec<Row>, Failure>;

    /// Runs statements without values, as they are.
    async fn script(&mut self, text: &str) -> Result<(), Failure>;

    /// The columns of a table beside the offsets, in lower case where the database makes no difference; none when there is no such table.
    async fn columns(&mut self, table: &str) -> Result<Vec<String>, Failure>;

    /// Gives the table of the offsets another name.
    async fn rename_offsets(&mut self, to: &str) -> Result<(), Failure> {
        let rename = format!("ALTER TABLE {} RENAME TO {}", self.names().offsets, (Self::DIALECT.quote)(to));
        self.script(&rename).await
    }

    /// Shuts other migrations of the same tables out until this transaction ends, or its session.
    async fn lock_migrations(&mut self) -> Result<(), Failure>;

    /// Commits what was done so far where the database commits statements that make tables, whatever is asked. Elsewhere all is committed at the end.
    async fn checkpoint(&mut self) -> Result<(), Failure> {
        Ok(())
    }
}
