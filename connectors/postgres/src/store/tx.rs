//! The transaction that a sink writes its rows in, with its steps begin, advance, check and commit. It wraps
//! the connection and offers a connector no way to commit.
//!
//! [`advance`] moves the stored offsets. [`check_before_commit`] checks that the connector's statements
//! have neither failed nor ended the transaction. It uses the transaction's [`Guard`], whose savepoint
//! reveals a ROLLBACK. For custom code, the `Guard` also opens a cursor that blocks COMMIT until we close it.
//!
//! Invariants: the driver sees this transaction as the outermost, so one that a connector begins becomes a
//! savepoint. COMMIT is sent once, only by [`commit`], and only after the check has passed.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use oncesink_engine::internal::custom_sink::TransactionProbe;
use oncesink_engine::internal::store::SessionSharing;
use oncesink_engine::store::Step;
use oncesink_engine::{Class, CommitFailure, Failure, SinkError};
use oncesink_sql::internal::driver::ScriptConnection;
use oncesink_sql::internal::offsets::OwnTableNames;
use sqlx::{AssertSqlSafe, Database, Executor, PgConnection, Row, SqlSafeStr};
use sqlx_core::transaction::TransactionManager;
use uuid::Uuid;

use super::control_transaction::begin_failed;
use super::guard::Guard;
use super::link::Link;
use super::partition_lists::{PartitionArrays, by_partition};
use super::session::{Session, SessionId};
use super::session_settings::DISABLE_JIT;

type SqlxTransactionManager = <sqlx::Postgres as Database>::TransactionManager;

/// The time limit for checking the transaction after custom code has failed. The code may have left a
/// statement running, for which the check would have to wait.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);

const NESTED_TRANSACTION_LEFT_OPEN: &str =
    "the connector left a transaction of its own open inside the sink's transaction";

/// An open Postgres transaction that covers both rows and offsets. It owns its connection. Dropping it closes
/// the connection, and the server rolls it back.
pub struct Tx {
    pub(super) session: Session,
    /// Whether [`check_before_commit`] must ask the server, because a statement may have failed, ended the
    /// transaction or deferred a constraint check. [`Self::sql`] always sets this. Code that knows all
    /// effects of its statements may restore the earlier value, which saves that round trip.
    pub(crate) needs_guard: bool,
    pub(super) guard: Guard,
    pub(super) is_serializable: bool,
    pub(super) is_jit_disabled: bool,
    /// The BEGIN statement and the settings that followed it.
    pub(super) begin_text: String,
}

impl Tx {
    /// Returns the connection for running statements. A COMMIT through it fails, and a ROLLBACK stops the
    /// partitions of the batch unless you then return an error.
    pub fn sql(&mut self) -> &mut PgConnection {
        self.needs_guard = true;
        &mut self.session.connection
    }

    /// Returns whether a pooler may give the session to other clients after this transaction. If so, leave no
    /// temporary tables or session settings in it. Prepared statements are deallocated for you.
    pub fn is_pooled(&self) -> bool {
        self.session.id.is_pooled()
    }

    /// Returns the id by which the session's backend can be terminated.
    pub fn session_id(&self) -> SessionId {
        self.session.id
    }

    /// Stops sharing the store's sessions with other sinks, because a user's code may leave state in them.
    pub(crate) fn stop_sharing_sessions(&self) {
        self.session.connection.restrict(SessionSharing::Sink);
    }

    /// Notes that a table may run a user's queries, as in a trigger. The store's later transactions then keep
    /// the server's JIT setting, instead of turning JIT compilation off.
    pub(crate) fn expect_user_queries(&self) {
        self.session.has_user_queries.store(true, Ordering::Relaxed);
    }

    /// Turns JIT compilation off for the rest of the transaction, unless it began that way.
    pub(crate) async fn disable_jit(&mut self) -> Result<(), sqlx::Error> {
        if !self.is_jit_disabled {
            self.sql().execute(DISABLE_JIT).await?;
            self.is_jit_disabled = true;
        }
        Ok(())
    }

    /// Returns whether the store is in replica mode.
    pub(crate) fn is_replica(&self) -> bool {
        self.session.is_replica
    }

    /// Returns the store's measurement of the way to its server.
    pub(crate) fn link(&self) -> Arc<Link> {
        Arc::clone(&self.session.link)
    }

    /// Returns the names of oncesink's own tables.
    pub(crate) fn names(&self) -> Arc<OwnTableNames> {
        Arc::clone(&self.session.names)
    }

    /// Returns how many transactions the driver considers open. It is 1 for ours alone, 0 if ours has ended,
    /// and more if a nested one is open.
    fn depth(&self) -> usize {
        SqlxTransactionManager::get_transaction_depth(&self.session.connection)
    }
}

#[async_trait]
impl TransactionProbe for Tx {
    async fn is_disconnected(&mut self) -> bool {
        let answer = self.sql().execute("SELECT 1").await.map_err(Failure::from);
        answer.is_err_and(|failure| failure.class != Class::Fatal && !failure.session_alive)
    }

    async fn check_after_call(&mut self, error: Option<&SinkError>, _: Duration) -> Result<(), Failure> {
        let checking = self.guard.check_after_call(&mut self.session, error);
        match error {
            // The call has failed already, so its own error stands if the check times out.
            Some(_) => tokio::time::timeout(CHECK_TIMEOUT, checking).await.unwrap_or(Ok(())),
            None => checking.await,
        }
    }
}

#[async_trait]
impl ScriptConnection for Session {
    async fn execute(&mut self, script: &str) -> Result<(), Failure> {
        self.connection.execute(AssertSqlSafe(script)).await?;
        Ok(())
    }

    /// Returns whether our transaction is still open. sqlx rolls it back if a nested `begin()` fails or is
    /// cancelled.
    fn is_open(&mut self) -> bool {
        SqlxTransactionManager::get_transaction_depth(&self.connection) > 0
    }
}

/// Deallocates the prepared statements that other clients of a pooler have left in the session. sqlx names
/// its statements alike on every connection, so theirs would clash with ours. Those clients cannot rely on
/// them anyway, because they may get another session at any time.
const FREE_STATEMENT_NAMES: &str = "; DO $$ DECLARE taken text; BEGIN
    FOR taken IN SELECT name FROM pg_catalog.pg_prepared_statements WHERE starts_with(name, 'sqlx_s_') LOOP
        EXECUTE format('DEALLOCATE %I', taken);
    END LOOP; END $$";

/// Begins a transaction whose statements cannot end it. `begin_sql` is BEGIN with the session settings.
pub(super) async fn begin(session: Session, begin_sql: String) -> Result<Tx, Failure> {
    begin_with_guard(session, begin_sql, Guard::default()).await
}

/// Begins the transaction and sets up its guard, in one round trip.
async fn begin_with_guard(mut session: Session, begin_sql: String, guard: Guard) -> Result<Tx, Failure> {
    // This SQL proves that a direct session is still ours, or lets us find a pooled one on the server.
    // It begins with its own semicolon.
    let identify_session = session.id.mark();
    let free_names = if session.id.is_pooled() { FREE_STATEMENT_NAMES } else { "" };
    let script = format!("{begin_sql}{identify_session}{free_names}; {}", guard.start());

    session.was_used = true;
    let began = Instant::now();
    SqlxTransactionManager::begin(&mut session.connection, Some(AssertSqlSafe(script).into_sql_str()))
        .await
        .map_err(|error| session.explain_replica_refusal(begin_failed(error)))?;
    session.link.note_answer(began.elapsed(), session.id.is_pooled());

    Ok(Tx {
        session,
        needs_guard: true,
        guard,
        is_serializable: false,
        is_jit_disabled: false,
        begin_text: begin_sql,
    })
}

/// Begins a transaction that writes a sink's rows, in replica mode if the store has it.
pub(super) async fn begin_rows(session: Session, begin_sql: String, guard: Guard) -> Result<Tx, Failure> {
    let begin_sql = begin_sql + session.replica_setting();
    begin_with_guard(session, begin_sql, guard).await
}

/// Returns the statement that advances all offsets. A row is updated only if it has the epoch and the token
/// of our claim, has the expected offset, and is not paused. `returned` is the RETURNING list.
pub(super) fn advance_statement(table: &str, returned: &str) -> String {
    format!(
        "UPDATE {table} AS o
         SET last_offset = w.to_offset,
             leader_epoch = w.leader_epoch,
             record_timestamp = COALESCE({RECORD_TIMESTAMP}, o.record_timestamp),
             updated_at = CURRENT_TIMESTAMP
         FROM UNNEST($2::text[], $3::integer[], $4::bigint[], $5::uuid[], $6::bigint[], $7::bigint[], $8::integer[], $9::bigint[])
              AS w (topic, partition_id, epoch, token, from_offset, to_offset, leader_epoch, milliseconds)
         WHERE o.consumer_group = $1
           AND o.state IS DISTINCT FROM 'paused'
           AND o.topic = w.topic
           AND o.partition_id = w.partition_id
           AND o.owner_epoch = w.epoch
           AND o.owner_token = w.token
           AND o.last_offset = w.from_offset
         RETURNING {returned}"
    )
}

/// Advances all offsets in one statement, and returns for each step whether its offset was advanced.
pub(super) async fn advance(tx: &mut Tx, group: &str, steps: &[Step]) -> Result<Vec<bool>, Failure> {
    let needed_guard_before = tx.needs_guard;

    let statement = advance_statement(&tx.names().offsets, "o.topic, o.partition_id");
    let places = PartitionArrays::new(steps.iter().map(|step| &step.place));
    let updated_rows = sqlx::query(AssertSqlSafe(statement.as_str()))
        .persistent(!tx.is_pooled())
        .bind(group)
        .bind(&places.topics)
        .bind(&places.partitions)
        .bind(steps.iter().map(|step| step.fence.epoch).collect::<Vec<_>>())
        .bind(steps.iter().map(|step| step.fence.token).collect::<Vec<_>>())
        .bind(steps.iter().map(|step| step.interval.from).collect::<Vec<_>>())
        .bind(steps.iter().map(|step| step.interval.to).collect::<Vec<_>>())
        .bind(steps.iter().map(|step| step.end.leader_epoch).collect::<Vec<_>>())
        .bind(steps.iter().map(|step| step.end.timestamp.and_then(storable)).collect::<Vec<_>>())
        .fetch_all(tx.sql())
        .await?;

    // This statement is ours and has succeeded, so it does not make the guard necessary.
    tx.needs_guard = needed_guard_before;

    // Only the topic and the partition matter, so the map has no values.
    let mut advanced = by_partition(&updated_rows, |row| Ok((row.try_get(0)?, row.try_get(1)?, ())))?;
    Ok(steps.iter().map(|step| advanced.remove(&step.place).is_some()).collect())
}

/// Converts `w.milliseconds` to a `timestamptz`. Seconds and milliseconds are added separately, because
/// Postgres multiplies an interval in floating point. A single product would not be exact for distant years.
pub(super) const RECORD_TIMESTAMP: &str = "TIMESTAMPTZ 'epoch' + w.milliseconds / 1000 * INTERVAL '1 second' \
                                           + w.milliseconds % 1000 * INTERVAL '1 millisecond'";

/// Returns a record's timestamp if we can store it and read it again. Producers can write any number, and
/// that must not prevent an offset from advancing.
pub(super) fn storable(milliseconds: i64) -> Option<i64> {
    const TIMESTAMPTZ_START: i64 = -210_866_803_200_000; // 24 November 4714 BC
    const JIFF_TIMESTAMP_END: i64 = 253_402_207_200_000; // 30 December 9999
    (TIMESTAMPTZ_START..JIFF_TIMESTAMP_END).contains(&milliseconds).then_some(milliseconds)
}

/// Checks that the transaction is still ours and can be committed. See [`Guard::check`].
pub(super) async fn check_before_commit(tx: &mut Tx) -> Result<(), Failure> {
    match tx.depth() {
        0 => return Err(tx.guard.ended()),
        1 => {}
        _ => return Err(Failure::fatal(NESTED_TRANSACTION_LEFT_OPEN)),
    }
    if !tx.needs_guard {
        return Ok(());
    }

    tx.guard.check(&mut tx.session).await?;
    Ok(tx.session.clear_statements().await?)
}

/// Sends COMMIT exactly once. A failure counts as a rollback only if the server says so. After any other
/// failure, the outcome is in doubt.
pub(super) async fn commit(mut tx: Tx) -> Result<Session, CommitFailure> {
    // `check_before_commit` rejects any other depth. Without that check, the connector may have committed.
    if tx.depth() != 1 {
        return Err(CommitFailure::InDoubt(Failure::fatal(NESTED_TRANSACTION_LEFT_OPEN)));
    }

    tx.guard.allow_commit(&mut tx.session).await.map_err(CommitFailure::RolledBack)?;
    if let Err(error) = tx.session.clear_statements().await {
        return Err(CommitFailure::RolledBack(Failure::from(error)));
    }

    match SqlxTransactionManager::commit(tx.sql()).await {
        Ok(()) => Ok(tx.session),
        Err(error) => Err(commit_failure(error.into())),
    }
}

/// Decides what a failed COMMIT says about its transaction.
pub(super) fn commit_failure(failure: Failure) -> CommitFailure {
    let rolled_back = failure.sql_state.as_deref().is_some_and(is_rollback);
    if rolled_back && failure.session_alive {
        CommitFailure::RolledBack(failure)
    } else {
        CommitFailure::InDoubt(failure)
    }
}

/// Returns whether a SQLSTATE in the reply to COMMIT proves that the server rolled back. These are a
/// constraint violation (class 23), a serialization failure, a deadlock, and an exception from a trigger.
fn is_rollback(state: &str) -> bool {
    state.starts_with("23") || matches!(state, "40001" | "40P01" | "P0001")
}

/// Rolls back. The session is returned only if it replies correctly to a test query, because an interrupted
/// COPY leaves an unread reply on the connection.
pub(super) async fn rollback(mut tx: Tx) -> Option<Session> {
    if tx.depth() != 1 {
        return None;
    }

    tx.session.clear_statements().await.ok()?;
    SqlxTransactionManager::rollback(tx.sql()).await.ok()?;

    let nonce = Uuid::new_v4();
    let row = tx.sql().fetch_one(AssertSqlSafe(format!("SELECT '{nonce}'"))).await.ok()?;
    let answer: String = row.try_get(0).ok()?;
    (answer == nonce.to_string()).then_some(tx.session)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_definite_errors_prove_a_rollback() {
        let states = ["23505", "23503", "40001", "40P01", "P0001"];
        assert!(states.iter().all(|state| is_rollback(state)));
        let doubts = ["08006", "57P01", "57014", "40003", "25P02", "XX000", "53100", "P0002"];
        assert!(!doubts.iter().any(|state| is_rollback(state)));
    }

    #[test]
    fn times_beyond_the_columns_range_are_left_out() {
        assert_eq!(storable(0), Some(0));
        assert_eq!(storable(i64::MAX), None);
        assert_eq!(storable(i64::MIN), None);
        assert_eq!(storable(253_402_207_199_999), Some(253_402_207_199_999));
        assert_eq!(storable(253_402_207_200_000), None);
    }
}
