//! Terminates frozen sessions of our own consumer group that hold the lock on an offset row.
//!
//! Invariant: a session is terminated only if it has our application name **and** our role in our database.
//! In pooled mode, its transaction must also hold an advisory lock of our group.
//! The server rolls its transaction back, but a COMMIT that is already in progress is not undone.

use std::collections::HashSet;
use std::future::Future;
use std::time::Duration;

use oncesink_engine::Failure;
use oncesink_sql::internal::pool::Purpose;
use sqlx::Row;
use tracing::{debug, warn};

use super::session::{Session, SessionId};
use super::{Postgres, unnamed};

/// How often to check for blocking sessions.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How long to wait for a running check after the blocked statement has returned.
const LAST_CHECK_TIMEOUT: Duration = Duration::from_millis(500);

/// Terminates our own sessions that block the session `w` and whose transaction is older than `$1`
/// milliseconds. A session that is itself waiting for a lock is not frozen, and its lock timeout will end the
/// wait. The blocking is checked again just before the termination, because with a pooler the backend may be
/// serving another client by then.
const END_BLOCKERS: &str = "
    SELECT a.pid, CASE WHEN a.pid = ANY (pg_blocking_pids(w.pid)) THEN pg_terminate_backend(a.pid) ELSE false END AS ended, a.state
    FROM pg_stat_activity AS w
    CROSS JOIN UNNEST(pg_blocking_pids(w.pid)) AS b (pid)
    JOIN pg_stat_activity AS a ON a.pid = b.pid
    WHERE a.application_name = current_setting('application_name')
      AND a.usename = session_user
      AND a.datname = current_database()
      AND a.pid NOT IN (w.pid, pg_backend_pid())
      AND a.wait_event_type IS DISTINCT FROM 'Lock'
      AND a.xact_start < clock_timestamp() - $1 * INTERVAL '1 millisecond'";

const END_SESSION: &str = "
    SELECT pg_terminate_backend(a.pid) AS ended
    FROM pg_stat_activity AS a
    WHERE a.application_name = current_setting('application_name')
      AND a.usename = session_user
      AND a.datname = current_database()";

/// Awaits `waiting`, which waits for a lock on the session `waiter`. Meanwhile, a second session terminates
/// our own sessions that block it and whose transaction is older than `age`.
pub(super) async fn with_blocker_watch<T>(
    store: &Postgres,
    waiter: SessionId,
    age: Duration,
    waiting: impl Future<Output = T>,
) -> T {
    tokio::pin!(waiting);
    let mut watch = LockHolderWatcher { store, waiter, age, session: None, ended: HashSet::new() };
    loop {
        // Sleep first, so that an unlocked row needs no second session.
        tokio::select! {
            biased;
            answer = &mut waiting => return answer,
            () = tokio::time::sleep(CHECK_INTERVAL) => {}
        }

        let check = watch.check();
        tokio::pin!(check);
        tokio::select! {
            biased;
            answer = &mut waiting => {
                // This check may have just freed the row, so let it finish and report that.
                let _ = tokio::time::timeout(LAST_CHECK_TIMEOUT, check).await;
                return answer;
            }
            () = &mut check => {}
        }
    }
}

struct LockHolderWatcher<'a> {
    store: &'a Postgres,
    waiter: SessionId,
    age: Duration,
    session: Option<Session>,
    /// The backends terminated so far. One may stay listed for a moment, but is logged and counted only once.
    ended: HashSet<i32>,
}

impl LockHolderWatcher<'_> {
    async fn check(&mut self) {
        if let Err(failure) = self.end_blockers().await {
            debug!(%failure, "cannot check for sessions that lock an offset row");
        }
    }

    async fn end_blockers(&mut self) -> Result<(), Failure> {
        let session = match self.session.take() {
            Some(session) => session,
            None => self.store.session(Purpose::Rescue).await?,
        };
        // Use a new transaction for each check, because `pg_stat_activity` is cached within one.
        let mut control = self.store.begin_control_on(session).await?;
        let age_ms = i64::try_from(self.age.as_millis()).unwrap_or(i64::MAX);
        let is_ours = control.id().has_same_group("a");
        let statement = format!("{END_BLOCKERS} AND {is_ours} AND {}", self.waiter.is("w"));
        let blockers = unnamed::query(&statement).bind(age_ms).fetch_all(control.sql()).await?;
        self.session = Some(control.commit().await?);
        for blocker in blockers {
            let (pid, ended): (i32, bool) = (blocker.try_get("pid")?, blocker.try_get("ended")?);
            let state: Option<String> = blocker.try_get("state")?;
            if ended && self.ended.insert(pid) {
                self.store.count_terminated();
                warn!(pid, state, "terminated a frozen session of this group that locked an offset row");
            }
        }
        Ok(())
    }
}

/// Terminates this session if it still exists and is ours. Returns whether it was terminated.
pub(super) async fn end_session(store: &Postgres, id: SessionId) -> Result<bool, Failure> {
    let mut control = store.begin_control_on(store.session(Purpose::Rescue).await?).await?;
    let statement = format!("{END_SESSION} AND {} AND {}", id.is("a"), control.id().has_same_group("a"));
    let found = unnamed::query(&statement).fetch_optional(control.sql()).await?;
    control.commit().await?.close().await;
    let ended = match found {
        Some(row) => row.try_get("ended")?,
        None => false,
    };
    if ended {
        store.count_terminated();
    }
    Ok(ended)
}
