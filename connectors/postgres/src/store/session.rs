//! A connection, and how its session is identified on the server.
//!
//! Invariant: a named statement runs only in the server session in which this connection prepared it. The
//! driver gives the statements of every connection the same names, so in another session it would run
//! somebody else's SQL. A direct session therefore proves with each BEGIN that it still has its own
//! statements. A pooled session keeps none beyond a transaction.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use oncesink_engine::Statements;
use oncesink_engine::internal::store::SessionSharing;
use oncesink_sql::internal::bookkeeping::group_hash;
use oncesink_sql::internal::offsets::OwnTableNames;
use oncesink_sql::internal::pool::Lease;
use sqlx::Connection;
use uuid::Uuid;

use super::kept_plans::PlannedSizes;
use super::link::Link;
use super::sharing::PostgresDriver;
use super::zone_reader::ZoneReader;

/// Identifies a session on the server, even if a later session gets the same process id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct SessionId(SessionKey);

/// The key by which a session is found in `pg_stat_activity`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum SessionKey {
    /// The backend's process id, and its start time by the server's clock in microseconds since the Unix
    /// epoch.
    Backend { pid: i32, started: i64 },
    /// A key on which each transaction of the session holds an advisory lock. It is used with a pooler, where
    /// each transaction may run in a different backend. Its upper half identifies the consumer group, and its
    /// lower half is random.
    AdvisoryLock(i64),
}

impl SessionId {
    /// Creates the id of a direct session.
    pub(super) fn backend(pid: i32, started: i64) -> Self {
        Self(SessionKey::Backend { pid, started })
    }

    /// Creates the id of a pooled session of this group.
    pub(super) fn pooled(group: &str) -> Self {
        let (random, ..) = Uuid::new_v4().as_fields();
        // Keep the key positive, so that it can be rebuilt from the two unsigned halves in `pg_locks`.
        let group = (group_hash(group) & 0x7fff_ffff).cast_signed();
        Self(SessionKey::AdvisoryLock(group << 32 | i64::from(random)))
    }

    /// Returns whether the session goes through a transaction pooler.
    pub(super) fn is_pooled(self) -> bool {
        matches!(self.0, SessionKey::AdvisoryLock(_))
    }

    /// Returns the SQL that is appended to the session settings. In a direct session, it fails unless the
    /// server session is still ours. In a pooled session, it makes the transaction identifiable.
    pub(super) fn mark(self) -> String {
        match self.0 {
            SessionKey::Backend { pid, started } => format!("; EXECUTE {}", marker_statement(pid, started)),
            SessionKey::AdvisoryLock(number) => format!("; SELECT pg_advisory_xact_lock({number})"),
        }
    }

    /// Returns a condition that the session `row` must meet, besides having our application name, to be of
    /// our group. A pooler can pass an application name on to other clients, but not a transaction's lock.
    pub(super) fn has_same_group(self, row: &str) -> String {
        match self.0 {
            SessionKey::Backend { .. } => "true".to_owned(),
            SessionKey::AdvisoryLock(number) => format!(
                "{row}.pid IN (SELECT l.pid FROM pg_locks AS l
                               WHERE l.locktype = 'advisory' AND l.objsubid = 1 AND l.classid::bigint = {})",
                number >> 32
            ),
        }
    }

    /// Returns a condition that selects this session in `pg_stat_activity`, for which `row` is the alias.
    /// With a pooler, it matches only during a transaction.
    pub(super) fn is(self, row: &str) -> String {
        match self.0 {
            SessionKey::Backend { pid, started } => format!(
                "{row}.pid = {pid} AND (EXTRACT(EPOCH FROM {row}.backend_start) * 1000000)::bigint = {started}"
            ),
            SessionKey::AdvisoryLock(number) => format!(
                "{row}.pid IN (SELECT l.pid FROM pg_locks AS l
                               WHERE l.locktype = 'advisory' AND l.objsubid = 1 AND (l.classid::bigint << 32 | l.objid::bigint) = {number})"
            ),
        }
    }
}

/// Returns the name of the empty prepared statement that marks a direct session as ours. It begins like the
/// driver's names, so that whoever deallocates those also deallocates this one.
pub(super) fn marker_statement(pid: i32, started: i64) -> String {
    format!("sqlx_s_oncesink_{pid}_{started}")
}

/// A Postgres connection that has no open transaction. Dropping it closes the connection.
pub struct Session {
    pub(super) connection: Lease<PostgresDriver>,
    pub(super) id: SessionId,
    pub(super) names: Arc<OwnTableNames>,
    pub(super) version: Arc<str>,
    pub(super) role: Arc<str>,
    /// Whether the store is in replica mode.
    pub(super) is_replica: bool,
    /// Whether a table of the store may run a user's queries, as in a trigger.
    pub(super) has_user_queries: Arc<AtomicBool>,
    pub(super) link: Arc<Link>,
    pub(super) planned_sizes: PlannedSizes,
    /// Reads the default time zone of other clients. It is absent if the user has named the session's zone.
    pub(super) zone_reader: Option<Arc<ZoneReader>>,
    /// The index of the session's server among the hosts of the URL.
    pub(super) server: usize,
    /// Whether a connector has had a transaction on this session, and may rely on its mode.
    pub(super) was_used: bool,
}

impl Session {
    /// Returns the id by which the session's backend can be terminated.
    pub fn id(&self) -> SessionId {
        self.id
    }

    /// Keeps the session from other sinks if these statements may leave state in it.
    pub(super) fn expect_statements(&self, statements: Statements) {
        if statements == Statements::Foreign {
            self.connection.restrict(SessionSharing::Writer);
        }
    }

    /// With a pooler, deallocates the statements that this transaction has prepared. They can come from a
    /// connector, or from the driver's lookups of unknown types. Call it before the transaction ends.
    pub(super) async fn clear_statements(&mut self) -> Result<(), sqlx::Error> {
        if self.id.is_pooled() { self.connection.clear_cached_statements().await } else { Ok(()) }
    }

    /// Closes the connection gracefully, so that the backend exits at once. Dropping the session also closes
    /// it.
    pub(super) async fn close(self) {
        self.connection.close().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn upper_half_of_the_lock_of_a_pooled_session_never_changes() {
        let SessionKey::AdvisoryLock(key) = SessionId::pooled("bücher").0 else { panic!("not pooled") };
        assert_eq!(key >> 32, 0x72e6_3fd2);
    }
}
