//! What a relay asks of a database.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{OwnDeletes, Page};
use crate::store::Store;
use crate::{Failure, Sink, TopicPartition};

/// The outbox that `migrate` makes.
pub const OUTBOX: &str = "oncesink_outbox";

/// An outbox as the file names it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OutboxKeys {
    /// Whose it is.
    pub relay: String,
    /// `table` or `schema.table`.
    pub table: String,
    /// Its columns.
    pub columns: Columns,
    /// Counts the rows that the relay deletes.
    #[doc(hidden)]
    #[serde(skip)]
    pub own_deletes: OwnDeletes,
}

/// The name of each column; empty where there is none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Columns {
    /// Counted up by the database.
    pub position: String,
    /// The header `id`; tells a row from another that gets its position after a failover.
    pub event_id: String,
    /// The record's key.
    pub aggregate_id: String,
    /// The record's value.
    pub payload: String,
    /// For the name of the topic.
    pub aggregate_type: String,
    /// The header `type`.
    pub event_type: String,
    /// Further headers.
    pub headers: String,
    /// For the age of an event.
    pub created_at: String,
}

/// What waits in an outbox.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Backlog {
    /// Its rows.
    pub events: i64,
    /// The first position and the last.
    pub positions: Option<(i64, i64)>,
    /// Of the first row, where a column tells it.
    pub age_ms: Option<i64>,
    /// Events that were set aside.
    pub dead: i64,
}

/// The sink of a relay's ledger: its `write` deletes the rows that a [`Ledger`](super::Ledger) record names, and fails where one of them stays.
///
/// # Errors
/// The database's, by class.
#[async_trait]
pub trait Outbox<S: Store>: Sink<S, Config = OutboxKeys> {
    /// By which the ledger knows this database; none when it was opened before the relay's first start.
    fn source(&self) -> Option<Uuid>;

    /// What a person should know of the table, and is no reason against a start.
    fn remarks(&self) -> Vec<String>;

    /// Writes down that the outbox is this relay's, unless it or the name is taken.
    async fn enlist(&self, tx: &mut S::Tx) -> Result<(), Failure>;

    /// The stored offset of the ledger on the server of this transaction.
    async fn applied(
        &self,
        tx: &mut S::Tx,
        group: &str,
        ledger: &TopicPartition,
    ) -> Result<Option<i64>, Failure>;

    /// The first rows above the floor, by position, from one snapshot and without a lock.
    async fn look(&self, tx: &mut S::Tx, floor: i64, page: &mut Page) -> Result<(), Failure>;

    /// Names the open transactions that may have taken a position; none where that cannot be told now.
    async fn writers(&self, tx: &mut S::Tx) -> Result<Option<Vec<String>>, Failure>;

    /// Counts all rows.
    async fn backlog(&self, tx: &mut S::Tx) -> Result<Backlog, Failure>;

    /// Returns how many rows any session has deleted from the outbox, if the database counts them.
    #[doc(hidden)]
    async fn deleted_rows(&self, _tx: &mut S::Tx) -> Result<Option<i64>, Failure> {
        Ok(None)
    }

    /// Writes down before which event the relay stands; answers why a person wants it left out, if one does.
    async fn stop_at(&self, tx: &mut S::Tx, position: i64) -> Result<Option<String>, Failure>;

    /// Asks for that, where the relay stands before this event; answers before which it stands.
    async fn skip(&self, tx: &mut S::Tx, position: i64, reason: &str) -> Result<Option<i64>, Failure>;
}
