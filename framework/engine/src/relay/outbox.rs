//! The interface through which a relay uses its database.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{OwnDeletes, Page};
use crate::store::Store;
use crate::{Failure, Sink, TopicPartition};

/// The name of the outbox table that `oncesink migrate` creates.
pub const OUTBOX: &str = "oncesink_outbox";

/// The configuration of an outbox table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OutboxKeys {
    /// The name of the relay that reads the table.
    pub relay: String,
    /// The table's name, as `table` or `schema.table`.
    pub table: String,
    /// The names of the table's columns.
    pub columns: Columns,
    /// Counts the rows that the relay deletes.
    #[doc(hidden)]
    #[serde(skip)]
    pub own_deletes: OwnDeletes,
}

/// The column names of an outbox table. A name is empty if the table has no such column.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Columns {
    /// The auto-incremented column that orders the events.
    pub position: String,
    /// The column for the header `id`. It also distinguishes a row from one that reuses its position after a
    /// failover.
    pub event_id: String,
    /// The column for the record's key.
    pub aggregate_id: String,
    /// The column for the record's value.
    pub payload: String,
    /// The column for `${aggregate_type}` in the topic name.
    pub aggregate_type: String,
    /// The column for the header `type`.
    pub event_type: String,
    /// The column with additional headers.
    pub headers: String,
    /// The column with the creation time, from which an event's age is computed.
    pub created_at: String,
}

/// A summary of the events that wait in an outbox.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Backlog {
    /// The number of waiting events.
    pub events: i64,
    /// The first and last position, if there are any events.
    pub positions: Option<(i64, i64)>,
    /// The age of the first event, if the table has a column for it.
    pub age_ms: Option<i64>,
    /// The number of dead events, which were set aside instead of being published.
    pub dead: i64,
}

/// An outbox table, and the sink of the relay's ledger. Its `write` deletes the rows that a
/// [`Ledger`](super::Ledger) record lists, and fails if one of them remains.
///
/// # Errors
///
/// The methods return classified database errors.
#[async_trait]
pub trait Outbox<S: Store>: Sink<S, Config = OutboxKeys> {
    /// Returns the id that identifies this database in the ledger. It is `None` if the outbox was opened
    /// before the relay's first start.
    fn source(&self) -> Option<Uuid>;

    /// Returns warnings about the table that do not prevent a start.
    fn remarks(&self) -> Vec<String>;

    /// Registers the outbox as belonging to this relay, unless the outbox or the relay's name is already
    /// taken.
    async fn enlist(&self, tx: &mut S::Tx) -> Result<(), Failure>;

    /// Returns the stored offset of the ledger, as seen by this transaction's server.
    async fn applied(
        &self,
        tx: &mut S::Tx,
        group: &str,
        ledger: &TopicPartition,
    ) -> Result<Option<i64>, Failure>;

    /// Reads the first rows above `floor` into `page`, in order of position, from one snapshot and without
    /// locks.
    async fn look(&self, tx: &mut S::Tx, floor: i64, page: &mut Page) -> Result<(), Failure>;

    /// Returns the open transactions that may have taken a position, or `None` if that cannot be determined
    /// now.
    async fn writers(&self, tx: &mut S::Tx) -> Result<Option<Vec<String>>, Failure>;

    /// Counts all rows of the outbox.
    async fn backlog(&self, tx: &mut S::Tx) -> Result<Backlog, Failure>;

    /// Returns how many rows any session has deleted from the outbox, if the database counts them.
    #[doc(hidden)]
    async fn deleted_rows(&self, _tx: &mut S::Tx) -> Result<Option<i64>, Failure> {
        Ok(None)
    }

    /// Records the event at which the relay has stopped. Returns the operator's reason if one has asked to
    /// skip it.
    async fn stop_at(&self, tx: &mut S::Tx, position: i64) -> Result<Option<String>, Failure>;

    /// Requests that this event be skipped, if the relay has stopped at it. Returns the position at which it
    /// has stopped.
    async fn skip(&self, tx: &mut S::Tx, position: i64, reason: &str) -> Result<Option<i64>, Failure>;
}
