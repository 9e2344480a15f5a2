//! Ending sessions of our own group that hold a row and do not move, or that go on after their connection was dropped.
//!
//! Who holds a row, an ordinary account may not ask these servers. But every advance writes its session's name into the row, and a read of what is not committed
//! shows it: a name that differs from the committed one is that of an open transaction. Invariant: only a session that bears a name of our group, and still holds
//! the lock of that name, is ended; who holds a row without having moved it, a person or another program, never is.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use oncesink_engine::{Failure, TopicPartition};
use sqlx::{Executor, Row};
use tracing::{debug, warn};

use super::Mysql;
use super::classify;
use super::names::literal;
use super::places::maybe_text;
use super::session::{Session, SessionId, names_begin};

/// A transaction that is seen to hold a row for this long while a claim waits for it is taken for frozen, once the framework says that it waited long enough.
pub(super) const FROZEN_AFTER: Duration = Duration::from_secs(1);

/// Between a session's name and what tells its transactions apart.
const MARK: char = '#';

/// What an advance leaves in its rows.
pub(super) fn mark(id: &SessionId, unique: &str) -> String {
    format!("{}{MARK}{unique}", id.name.as_deref().unwrap_or_default())
}

/// Open transactions that held a row when it was looked at, and since when.
#[derive(Default)]
pub(super) struct Suspects(Mutex<HashMap<TopicPartition, (String, Instant)>>);

impl Suspects {
    /// Notes who holds the row now. Answers whether it is the same transaction as this long ago.
    fn has_long(&self, place: &TopicPartition, holder: Option<&str>, age: Duration) -> bool {
        let mut suspects = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(holder) = holder else {
            suspects.remove(place);
            return false;
        };
        match suspects.get(place) {
            Some((known, since)) if known == holder => since.elapsed() >= age,
            _ => {
                suspects.insert(place.clone(), (holder.to_owned(), Instant::now()));
                false
            }
        }
    }
}

/// Ends the sessions that hold these rows, if they are ours and have been seen to hold them for this long. A look that fails is only a look.
pub(super) async fn look(store: &Mysql, places: &[TopicPartition], age: Duration) {
    if let Err(failure) = end_holders(store, places, age).await {
        debug!(%failure, "cannot check for sessions that lock an offset row");
    }
}

async fn end_holders(store: &Mysql, places: &[TopicPartition], age: Duration) -> Result<(), Failure> {
    let mut session = store.session().await?;
    for place in places {
        let holder = uncommitted(&mut session, store, place).await?;
        if store.suspects.has_long(place, holder.as_deref(), age)
            && let Some((name, _)) = holder.as_deref().and_then(|holder| holder.split_once(MARK))
            && end(store, &mut session, name).await?
        {
            warn!(%place, "terminated a frozen session of this group that locked an offset row");
        }
    }
    session.close().await;
    Ok(())
}

/// What an open transaction has written into the row as its holder.
async fn uncommitted(
    session: &mut Session,
    store: &Mysql,
    place: &TopicPartition,
) -> Result<Option<String>, Failure> {
    let question = format!(
        "SELECT holder FROM {} WHERE consumer_group = {} AND topic = {} AND partition_id = {}",
        store.names.offsets,
        literal(store.group()),
        literal(&place.topic),
        place.partition
    );
    let text = format!(
        "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; START TRANSACTION; {question}; COMMIT; START TRANSACTION; {question}; COMMIT"
    );
    let rows = session.connection.fetch_all(&*text).await?;
    let [seen, committed] = rows.as_slice() else { return Ok(None) };
    let (seen, committed) = (maybe_text(seen, 0)?, maybe_text(committed, 0)?);
    Ok(seen.filter(|seen| Some(seen) != committed.as_ref()))
}

/// Ends the session of this name. Answers whether it was there.
async fn end(store: &Mysql, session: &mut Session, name: &str) -> Result<bool, Failure> {
    // The name goes into a statement, and comes from a row that others may write.
    let ours = name.strip_prefix(&names_begin(store.group()));
    if !ours.is_some_and(|rest| rest.len() == 32 && rest.bytes().all(|byte| byte.is_ascii_hexdigit())) {
        return Ok(false);
    }
    let row = session.connection.fetch_one(&*format!("SELECT IS_USED_LOCK('{name}')")).await?;
    let Some(number): Option<u64> = row.try_get_unchecked(0)? else { return Ok(false) };
    match session.connection.execute(&*format!("KILL {number}")).await {
        Ok(_) => {
            store.count_ended();
            Ok(true)
        }
        // Gone meanwhile, or of another account.
        Err(error) if matches!(classify::number(&error), Some(1094 | 1095)) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Ends exactly this session, if it is still there and ours. Answers whether it was.
pub(super) async fn end_session(store: &Mysql, id: &SessionId) -> Result<bool, Failure> {
    let Some(name) = &id.name else { return Ok(false) };
    let mut session = store.session().await?;
    let ended = end(store, &mut session, name).await?;
    session.close().await;
    Ok(ended)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_transaction_that_stays_is_taken_for_frozen() {
        let suspects = Suspects::default();
        let place = TopicPartition::new("t", 0);
        assert!(!suspects.has_long(&place, Some("a#1"), FROZEN_AFTER));
        assert!(!suspects.has_long(&place, Some("a#1"), FROZEN_AFTER), "too early");
        let earlier = Instant::now().checked_sub(FROZEN_AFTER).unwrap();
        let age = |holder: &str| {
            suspects.0.lock().unwrap().insert(place.clone(), (holder.to_owned(), earlier));
        };
        age("a#1");
        assert!(
            !suspects.has_long(&place, Some("a#2"), FROZEN_AFTER),
            "another transaction of the same session"
        );
        age("a#2");
        assert!(!suspects.has_long(&place, None, FROZEN_AFTER));
        assert!(!suspects.has_long(&place, Some("a#2"), FROZEN_AFTER), "free in between");
        age("a#2");
        assert!(suspects.has_long(&place, Some("a#2"), FROZEN_AFTER));
    }
}
