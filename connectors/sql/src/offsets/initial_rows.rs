//! Records how many rows each table had when a sink first started, so that `verify` can tell them from damage.

use std::time::Duration;

use oncesink_engine::Failure;
use oncesink_engine::internal::store::events::Event;
use oncesink_engine::internal::store::pauses::PauseScope;
use oncesink_engine::internal::tables::TargetTable;

use super::events::write_event;
use super::statement::verbatim;
use super::{OwnTables, SqlTransaction};

/// Counting stops after this many rows, so that a large table does not delay the start.
const COUNTED_MAX: i64 = 1_000_000;
const LOCK_TIMEOUT: Duration = Duration::from_secs(2);

/// Counts the rows of a table, unless another process has begun to write the topic.
pub(super) async fn record(store: &dyn OwnTables, topic: &str, table: &TargetTable) -> Result<(), Failure> {
    let (mut transaction, event) = count(store, table).await?;

    let started =
        "SELECT topic FROM @topics@ WHERE consumer_group = $1 AND topic = $2 AND partition_count > 0";
    if transaction.fetch(started, &[store.group().into(), topic.into()]).await?.is_empty() {
        write_event(store, &mut *transaction, &PauseScope::Topic(topic.into()).stored(), &event).await?;
    }
    store.finish(transaction).await
}

/// Counts the rows of a table in a new transaction, which the caller must finish.
pub(super) async fn count(
    store: &dyn OwnTables,
    table: &TargetTable,
) -> Result<(Box<dyn SqlTransaction>, Event), Failure> {
    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
    let mut count = 0;
    if let Some(name) = &table.sql {
        transaction.forbid_hidden_rows().await?;
        let query = format!(
            "SELECT count(*) FROM (SELECT 1 AS one FROM {} LIMIT {}) AS r",
            verbatim(name),
            COUNTED_MAX + 1
        );
        count = transaction.fetch(&query, &[]).await?.first().map_or(Ok(0), |row| row.int(0))?;
    }

    let count = (count <= COUNTED_MAX).then_some(count.unsigned_abs());
    Ok((transaction, Event::InitialRows { table: table.name.clone(), count }))
}
