//! Terminates sessions of our own consumer group that are frozen with a lock on an offset row, or that keep
//! running after their connection was dropped.
//!
//! An ordinary account cannot ask the server who has locked a row. But every offset update writes its
//! session's name into the row, and a READ UNCOMMITTED query shows it. A name that differs from the committed
//! one belongs to an open transaction.
//!
//! Invariant: a session is terminated only if it has a name of our group and still holds the lock with that
//! name. An operator or another program that locks a row without advancing it is never terminated.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use oncesink_engine::{Failure, TopicPartition};
use oncesink_sql::internal::pool::Purpose;
use sqlx::{AssertSqlSafe, Executor};
use tracing::{debug, warn};

use super::Mysql;
use super::classify;
use super::names::literal;
use super::partition_lists::maybe_text;
use super::session::{Session, SessionId, lock_name_prefix};
use crate::error_numbers::{ER_KILL_DENIED_ERROR, ER_NO_SUCH_THREAD, ER_NOT_SUPPORTED_YET, ER_PARSE_ERROR};

/// A transaction that blocks a claim is considered frozen once it has been seen to lock the row for this
/// long. This applies only after the framework has decided that the claim has waited long enough.
pub(super) const FROZEN_AFTER: Duration = Duration::from_secs(1);

/// The separator between the session name and the transaction id in a marker.
const MARK: char = '#';

/// Returns the marker that an offset update writes into the column `holder`.
pub(super) fn mark(id: &SessionId, unique: &str) -> String {
    format!("{}{MARK}{unique}", id.name.as_deref().unwrap_or_default())
}

/// For each partition, the open transaction that was last seen locking its row, and when it was first seen.
#[derive(Default)]
pub(super) struct RowLockHolders(Mutex<HashMap<TopicPartition, (String, Instant)>>);

impl RowLockHolders {
    /// Records the transaction that locks a row now. Returns whether the same one has locked it for at least
    /// `age`.
    fn has_held_for(&self, place: &TopicPartition, holder: Option<&str>, age: Duration) -> bool {
        let mut lock_holders = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(holder) = holder else {
            lock_holders.remove(place);
            return false;
        };
        match lock_holders.get(place) {
            Some((known, since)) if known == holder => since.elapsed() >= age,
            _ => {
                lock_holders.insert(place.clone(), (holder.to_owned(), Instant::now()));
                false
            }
        }
    }
}

/// Terminates our own sessions that have been seen to lock these rows for at least `age`. A failure is only
/// logged.
pub(super) async fn terminate_frozen(store: &Mysql, places: &[TopicPartition], age: Duration) {
    if let Err(failure) = end_holders(store, places, age).await {
        debug!(%failure, "cannot check for sessions that lock an offset row");
    }
}

async fn end_holders(store: &Mysql, places: &[TopicPartition], age: Duration) -> Result<(), Failure> {
    let mut session = store.session(Purpose::Rescue).await?;
    for place in places {
        let holder = uncommitted(&mut session, store, place).await?;
        if store.lock_holders.has_held_for(place, holder.as_deref(), age)
            && let Some((name, _)) = holder.as_deref().and_then(|holder| holder.split_once(MARK))
            && end(store, &mut session, name).await?
        {
            warn!(%place, "terminated a frozen session of this group that locked an offset row");
        }
    }
    session.close().await;
    Ok(())
}

/// Returns the marker that an open transaction has written into a row, if there is one.
async fn uncommitted(
    session: &mut Session,
    store: &Mysql,
    place: &TopicPartition,
) -> Result<Option<String>, Failure> {
    let query = format!(
        "SELECT holder FROM {} WHERE consumer_group = {} AND topic = {} AND partition_id = {}",
        store.names.offsets,
        literal(store.group()),
        literal(&place.topic),
        place.partition
    );
    let text = format!(
        "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; START TRANSACTION; {query}; COMMIT; START TRANSACTION; {query}; COMMIT"
    );
    let rows = session.connection.fetch_all(AssertSqlSafe(text)).await?;
    let [seen, committed] = rows.as_slice() else { return Ok(None) };
    let (seen, committed) = (maybe_text(seen, 0)?, maybe_text(committed, 0)?);
    Ok(seen.filter(|seen| Some(seen) != committed.as_ref()))
}

/// Terminates the session with this name. Returns whether it existed.
async fn end(store: &Mysql, session: &mut Session, name: &str) -> Result<bool, Failure> {
    // Validate the name, because it goes into a statement and comes from a row that others can write.
    let ours = name.strip_prefix(&lock_name_prefix(store.group()));
    if !ours.is_some_and(|rest| rest.len() == 32 && rest.bytes().all(|byte| byte.is_ascii_hexdigit())) {
        return Ok(false);
    }

    // The server must look the session up itself. A proxy such as ProxySQL would take a literal number for one
    // of its own sessions, and a number could also be reused after a failover.
    match session.connection.execute(AssertSqlSafe(format!("KILL IS_USED_LOCK('{name}')"))).await {
        Ok(_) => {
            store.count_terminated();
            Ok(true)
        }
        // The session has already ended or belongs to another account, or a proxy refuses this form of KILL.
        Err(error)
            if matches!(
                classify::number(&error),
                Some(ER_NO_SUCH_THREAD | ER_KILL_DENIED_ERROR | ER_PARSE_ERROR | ER_NOT_SUPPORTED_YET)
            ) =>
        {
            Ok(false)
        }
        Err(error) => Err(error.into()),
    }
}

/// Terminates this session if it still exists and is ours. Returns whether it was terminated.
pub(super) async fn end_session(store: &Mysql, id: &SessionId) -> Result<bool, Failure> {
    let Some(name) = &id.name else { return Ok(false) };
    let mut session = store.session(Purpose::Rescue).await?;
    let ended = end(store, &mut session, name).await?;
    session.close().await;
    Ok(ended)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lock_holder_counts_as_frozen_only_if_its_transaction_stays_the_same() {
        let lock_holders = RowLockHolders::default();
        let place = TopicPartition::new("t", 0);
        assert!(!lock_holders.has_held_for(&place, Some("a#1"), FROZEN_AFTER));
        assert!(!lock_holders.has_held_for(&place, Some("a#1"), FROZEN_AFTER), "too early");
        let earlier = Instant::now().checked_sub(FROZEN_AFTER).unwrap();
        let age = |holder: &str| {
            lock_holders.0.lock().unwrap().insert(place.clone(), (holder.to_owned(), earlier));
        };
        age("a#1");
        assert!(
            !lock_holders.has_held_for(&place, Some("a#2"), FROZEN_AFTER),
            "another transaction of the same session"
        );
        age("a#2");
        assert!(!lock_holders.has_held_for(&place, None, FROZEN_AFTER));
        assert!(!lock_holders.has_held_for(&place, Some("a#2"), FROZEN_AFTER), "free in between");
        age("a#2");
        assert!(lock_holders.has_held_for(&place, Some("a#2"), FROZEN_AFTER));
    }
}
