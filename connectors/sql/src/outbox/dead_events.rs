//! Reads a relay's dead events, and moves them back into its outbox.
//!
//! An event leaves `oncesink_dead_events` in the transaction that inserts it into the outbox, so it is never
//! replayed twice. It keeps its event id and gets a new position, which no ledger record can name yet.

use oncesink_engine::relay::{Event, OutboxTableConfig};
use oncesink_engine::{Class, CommitFailure, Failure, Sink, SinkError, Statements};

use super::published::list;
use super::tables::RelayTableNames;
use super::{OutboxStore, SqlOutbox, dialect};
use crate::offsets::ResultRow;

/// The maximum number of events in one statement.
const CHUNK: usize = 500;

/// A row of `oncesink_dead_events`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct DeadEvent {
    /// The primary key of the row.
    pub row: i64,
    /// Why the event was not published.
    pub reason: String,
    /// The size of the payload, or `None` for a tombstone.
    pub payload_bytes: Option<i64>,
    /// The event with the position that it had, and without its payload.
    pub event: Event,
}

async fn begin<S: OutboxStore>(
    store: &S,
    keys: &OutboxTableConfig,
) -> Result<(S::Tx, RelayTableNames), Failure> {
    let tx = store.begin(store.connect().await?, Statements::Known).await?;
    let tables = RelayTableNames::new::<S>(&S::names(&tx), keys);
    Ok((tx, tables))
}

/// Returns all dead events of a relay, in the order in which they were in the outbox.
pub async fn all<S: OutboxStore>(store: &S, keys: &OutboxTableConfig) -> Result<Vec<DeadEvent>, Failure> {
    let (mut tx, tables) = begin(store, keys).await?;
    let query = format!(
        "SELECT id, reason, octet_length(payload), position, event_id, aggregate_type, aggregate_id, event_type, headers
         FROM {} WHERE relay = {} ORDER BY position, id",
        tables.dead,
        (dialect::<S>().text)(&keys.relay)
    );
    let rows = S::query(&mut tx, &query).await?;
    store.rollback(tx).await;
    rows.iter().map(dead_event).collect()
}

fn dead_event(row: &ResultRow) -> Result<DeadEvent, Failure> {
    let event = Event {
        position: row.int(3)?,
        id: row.text(4)?,
        aggregate_type: row.maybe_text(5)?,
        aggregate_id: row.maybe_bytes(6)?,
        event_type: row.maybe_text(7)?,
        payload: None,
        headers: row.maybe_bytes(8)?,
    };
    Ok(DeadEvent { row: row.int(0)?, reason: row.text(1)?, payload_bytes: row.maybe_int(2)?, event })
}

/// Returns the payload of one dead event.
pub async fn payload<S: OutboxStore>(
    store: &S,
    keys: &OutboxTableConfig,
    row: i64,
) -> Result<Option<Vec<u8>>, Failure> {
    let (mut tx, tables) = begin(store, keys).await?;
    let found = S::query(&mut tx, &format!("SELECT payload FROM {} WHERE id = {row}", tables.dead)).await?;
    store.rollback(tx).await;
    let gone = || Failure::new(Class::Transient, "the dead event has just been replayed or deleted");
    found.first().ok_or_else(gone)?.maybe_bytes(0)
}

/// Moves these rows, which are in the order of [`all`], into the outbox in one transaction. Returns how many
/// of them were still there.
pub async fn replay<S: OutboxStore>(
    store: &S,
    keys: &OutboxTableConfig,
    rows: &[i64],
) -> Result<usize, Failure> {
    let (mut tx, tables) = begin(store, keys).await?;
    let grants = tables.grants(&S::account(&mut tx).await?).join(" ");
    let outbox = SqlOutbox::<S>::open(keys.clone(), &[], &mut tx).await.map_err(|error| match error {
        SinkError::Failed(failure) => failure,
        other => Failure::fatal(other.to_string()),
    })?;

    let moved = move_back(&outbox, &mut tx, rows).await.map_err(|failure| {
        let fix = match failure.sql_state.as_deref() {
            Some("42501" | "42000") => format!(". Run: {grants}"),
            _ if failure.class == Class::BadRecord => {
                ". The columns of the outbox that the relay does not read need a default".to_owned()
            }
            _ => String::new(),
        };
        let mut failure = failure.context("nothing was replayed");
        failure.message.push_str(&fix);
        failure
    })?;

    store.commit(tx).await.map_err(|failure| match failure {
        CommitFailure::RolledBack(failure) => failure.context("nothing was replayed"),
        CommitFailure::InDoubt(failure) => {
            failure.context("the replay may not have committed, and it is safe to run it again")
        }
    })?;
    Ok(moved)
}

async fn move_back<S: OutboxStore>(
    outbox: &SqlOutbox<S>,
    tx: &mut S::Tx,
    rows: &[i64],
) -> Result<usize, Failure> {
    let SqlOutbox { relay, tables: RelayTableNames { dead, relays, .. }, table, .. } = outbox;
    // A second replay waits here, and then finds that the rows are gone.
    let lock = format!("SELECT 1 FROM {relays} WHERE relay = {relay} FOR UPDATE");
    if S::query(tx, &lock).await?.is_empty() {
        return Err(Failure::fatal(format!("the relay has no row in {relays}; start it once first")));
    }
    let (columns, values): (Vec<&str>, Vec<&str>) =
        table.from_dead.iter().map(|(column, value)| (column.as_str(), value.as_str())).unzip();
    let (name, columns, values) = (&table.name, columns.join(", "), values.join(", "));
    let mut moved = 0;
    for rows in rows.chunks(CHUNK) {
        let chosen = format!("FROM {dead} WHERE relay = {relay} AND id IN ({})", list(rows.iter().copied()));
        let statements = format!(
            "SELECT id {chosen}; INSERT INTO {name} ({columns}) SELECT {values} {chosen} ORDER BY position, id; DELETE {chosen}"
        );
        moved += S::query(tx, &statements).await?.len();
    }
    Ok(moved)
}
