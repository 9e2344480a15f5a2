//! Finds the XA transactions of earlier builds that a crash of the server has left prepared.
//!
//! Such a transaction keeps its offset rows locked until an administrator ends it. Its name does not say
//! which rows these are, so we look for uncommitted changes whose session is gone.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use oncesink_engine::{Class, Failure, TopicPartition};
use oncesink_sql::internal::offsets::AbandonedLocks;
use oncesink_sql::internal::pool::Purpose;
use sqlx::{Executor, MySqlConnection};

use super::partition_lists::{place, text};
use super::{Mysql, classify};

/// Returns what `check` reports about the partitions of the store's consumer group.
pub(super) async fn problems(store: &Mysql) -> Result<Vec<String>, Failure> {
    let mut control = store.begin_query().await?;
    let locked = match locked_rows(store, control.sql()).await {
        // Another check reports an offsets table that cannot be read.
        Err(failure) if matches!(failure.class, Class::StaleCatalog | Class::SickObject) => {
            AbandonedLocks::new()
        }
        locked => locked?,
    };
    control.rollback().await?.connection.release();

    let own = locked.into_iter().filter(|((group, _), _)| group == store.group());
    Ok(own.map(|((_, place), message)| format!("{place}: {message}")).collect())
}

/// Returns the offset rows that such transactions have locked, if the account can see them.
pub(super) async fn locked_rows(
    store: &Mysql,
    connection: &mut MySqlConnection,
) -> Result<AbandonedLocks, Failure> {
    let names = names(store, connection).await?;
    if names.is_empty() {
        return Ok(AbandonedLocks::new());
    }

    let query = format!(
        "SELECT topic, partition_id, consumer_group, CONCAT_WS(' ', last_offset, holder) FROM {} \
         WHERE IS_USED_LOCK(COALESCE(NULLIF(SUBSTRING_INDEX(holder, '#', 1), ''), 'oncesink/')) IS NULL",
        store.names.offsets
    );
    let mut session = store.session(Purpose::Control).await?;
    let uncommitted = read(&mut session.connection, "READ UNCOMMITTED", &query).await?;
    let committed = read(&mut session.connection, "READ COMMITTED", &query).await?;
    session.close().await;

    let message = format!(
        "its offset row is locked by a prepared XA transaction that an earlier build of oncesink has left ({}). \
         Ending it carelessly stops replicas, so follow \"A prepared transaction after a crash\" in \
         docs/operations/upgrading-older-builds.md",
        names.join(", ")
    );
    Ok(uncommitted.difference(&committed).map(|(row, _)| (row.clone(), message.clone())).collect())
}

/// Returns the consumer group and the partition of each row, with a text that every batch changes.
async fn read(
    connection: &mut MySqlConnection,
    level: &str,
    query: &str,
) -> Result<BTreeSet<((String, TopicPartition), String)>, sqlx::Error> {
    let script = format!("SET TRANSACTION ISOLATION LEVEL {level}; START TRANSACTION; {query}; COMMIT");
    let rows = connection.fetch_all(&*script).await?;
    rows.iter().map(|row| Ok(((text(row, 2)?, place(row)?), text(row, 3)?))).collect()
}

/// Returns the names of our prepared transactions on the whole server.
async fn names(store: &Mysql, connection: &mut MySqlConnection) -> Result<Vec<String>, Failure> {
    if store.cannot_list_xa.load(Ordering::Relaxed) {
        return Ok(Vec::new());
    }

    let rows = match connection.fetch_all("XA RECOVER").await {
        // MySQL requires the privilege XA_RECOVER_ADMIN, and some servers and proxies have no XA.
        Err(error) if classify::number(&error).is_some() => {
            store.cannot_list_xa.store(true, Ordering::Relaxed);
            Vec::new()
        }
        rows => rows?,
    };

    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '_' | '/');
    let is_ours = |name: &String| name.starts_with("oncesink") && name.chars().all(is_plain);
    Ok(rows.iter().filter_map(|row| text(row, 3).ok()).filter(is_ours).collect())
}
