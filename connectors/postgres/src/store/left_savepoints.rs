//! Keeps a savepoint that one call of a handler has left behind from undoing the work of later calls.
//!
//! sqlx gives all nested transactions of one depth the same savepoint name, and does not release a savepoint
//! after rolling back to it. If a later `commit()` is cancelled, it releases its own savepoint, and then rolls
//! back to the old one. That silently undoes all calls in between.
//!
//! Releasing such savepoints after each call costs a round trip. A transaction therefore normally asks only
//! once, before its COMMIT, whether one is left. If so, it is retried, and for a while the store's
//! transactions release the savepoints after each call.
//!
//! Invariant: several calls are committed together only if none could roll back to the savepoint of another.
//! Nothing protects a call from its own savepoints.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use oncesink_engine::{Class, Failure, TopicPartition};

use super::session_settings::literal;

/// How long savepoints are released after each call. This is limited, because it also gives each call a
/// subtransaction, and many of those slow down the server's other sessions.
const RELEASE_FOR: Duration = Duration::from_secs(300);
const SERIALIZATION_FAILURE: &str = "40001";

/// When a transaction of the store last found a savepoint that a call had left.
#[derive(Clone, Default)]
pub(super) struct LeftSavepoints(Arc<Mutex<Option<Instant>>>);

impl LeftSavepoints {
    pub(super) fn were_found_recently(&self) -> bool {
        let found = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        found.is_some_and(|time| time.elapsed() < RELEASE_FOR)
    }

    /// Notes that one was found, and returns a failure that is retried like a conflict.
    pub(super) fn note_found(&self) -> Failure {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());

        let mut failure =
            Failure::new(Class::Transient, "a handler may have left a savepoint for its later calls");
        failure.sql_state = Some(SERIALIZATION_FAILURE.to_owned());
        failure.with_live_session()
    }
}

/// Returns a statement that fails if a savepoint has been left since this offset row was advanced.
///
/// Postgres does not list savepoints, but each is a subtransaction with its own ID. The row's `xmin` is the
/// one that has advanced it. The upsert locks the row, which sets `xmax` to the current one. It changes
/// nothing if they are equal, and divides by zero otherwise. A query would cause
/// [serialization failures](super::serializable).
pub(super) fn check_statement(table: &str, group: &str, place: &TopicPartition) -> String {
    format!(
        "INSERT INTO {table} AS o (consumer_group, topic, partition_id, owner_epoch, last_offset)
         VALUES ({}, {}, {}, -1, 0)
         ON CONFLICT (consumer_group, topic, partition_id) DO UPDATE SET last_offset = o.last_offset
         WHERE o.xmin <> o.xmax
         RETURNING 1 / (o.last_offset - o.last_offset)",
        literal(group),
        literal(&place.topic),
        place.partition
    )
}
