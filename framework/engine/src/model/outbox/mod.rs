//! The description of an outbox table and of its events, which the configuration and the relay share.

mod event;

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use serde::{Deserialize, Serialize};

pub use self::event::{Event, EventDestination, TopicTemplate};
use crate::util::command_hints::command;

/// The name of a relay's ledger topic is this prefix followed by the relay's name.
pub const LEDGER_PREFIX: &str = "oncesink.relay.";

/// The name of the outbox table that `oncesink migrate` creates.
pub const OUTBOX: &str = "oncesink_outbox";

/// The configuration of an outbox table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OutboxTableConfig {
    /// The name of the relay that reads the table.
    pub relay: String,
    /// The table's name, as `table` or `schema.table`.
    pub table: String,
    /// The names of the table's columns.
    pub columns: Columns,
    /// Counts the rows that the relay deletes.
    #[doc(hidden)]
    #[serde(skip)]
    pub own_deletes: RelayDeleteCounter,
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

/// The number of rows that a relay has tried to delete in this process, shared by all of its connections.
#[derive(Clone, Debug, Default)]
pub struct RelayDeleteCounter(Arc<AtomicI64>);

impl RelayDeleteCounter {
    /// Call this before the statement is sent, because the database also counts deletes that are rolled back.
    pub fn add(&self, rows: usize) {
        self.0.fetch_add(i64::try_from(rows).unwrap_or(i64::MAX), Ordering::Relaxed);
    }

    pub(crate) fn get(&self) -> i64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// The counter is not part of the configuration that holds it.
impl PartialEq for RelayDeleteCounter {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for RelayDeleteCounter {}

/// Returns the message for a relay whose ledger topic does not exist.
pub(crate) fn no_ledger(relay: &str, topic: &str) -> String {
    format!(
        "the ledger topic {topic} does not exist. Run: {}; if this relay has run before, also run: {}",
        command("migrate"),
        command(format_args!("reset {relay} {topic} --to earliest --reason \"...\""))
    )
}
