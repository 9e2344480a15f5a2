//! The interface through which a relay uses its database.

use async_trait::async_trait;
use uuid::Uuid;

use super::{EventPage, OutboxTableConfig};
use crate::model::store::Store;
use crate::{Failure, Sink, TopicPartition};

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
/// [`LedgerRecord`](super::LedgerRecord) record lists, and fails if one of them remains.
///
/// # Errors
///
/// The methods return classified database errors.
#[async_trait]
pub trait Outbox<S: Store>: Sink<S, Config = OutboxTableConfig> {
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
    async fn look(&self, tx: &mut S::Tx, floor: i64, page: &mut EventPage) -> Result<(), Failure>;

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
