//! Records how many rows each table had when a sink first started, so that `verify` can tell them from damage.

use std::collections::BTreeMap;
use std::time::Duration;

use oncesink_engine::Failure;
use oncesink_engine::store::controls::ALL_PARTITIONS;
use oncesink_engine::tables::TargetTable;

use super::statement::verbatim;
use super::{SqlStore, SqlTransaction};

/// The kind of the events. Their reason is `COUNT in TABLE` or `many in TABLE`, which is a stored format.
pub(super) const INITIAL_ROWS: &str = "initial_rows";

/// Counting stops after this many rows, so that a large table does not delay the start.
const COUNTED_MAX: i64 = 1_000_000;
const LOCK_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug)]
pub(crate) struct InitialRows {
    /// This is `None` if there were too many rows to count.
    pub(crate) count: Option<u64>,
    /// The time in milliseconds since the Unix epoch.
    pub(crate) counted_at: i64,
}

/// Counts the rows of a table, unless another process has begun to write the topic.
pub(super) async fn record<S: SqlStore>(store: &S, topic: &str, table: &TargetTable) -> Result<(), Failure> {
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
    let started =
        "SELECT topic FROM @topics@ WHERE consumer_group = $1 AND topic = $2 AND partition_count > 0";
    if transaction.fetch(started, &[store.group().into(), topic.into()]).await?.is_empty() {
        let count = if count > COUNTED_MAX { "many".to_owned() } else { count.to_string() };
        let insert = format!(
            "INSERT INTO @events@ (who, consumer_group, topic, partition_id, kind, reason)
             VALUES ($1, $2, $3, {ALL_PARTITIONS}, '{INITIAL_ROWS}', $4)"
        );
        let reason = format!("{count} in {}", table.name);
        transaction.execute(&insert, &[store.who(), store.group(), topic, &reason].map(Into::into)).await?;
    }
    store.finish(transaction).await
}

/// Returns the latest count for each table of a consumer group.
pub(crate) async fn read_initial_rows<S: SqlStore>(
    tx: &mut S::Tx,
    group: &str,
) -> Result<BTreeMap<String, InitialRows>, Failure> {
    let query = format!(
        "SELECT reason, {} FROM @events@ AS e WHERE consumer_group = $1 AND kind = '{INITIAL_ROWS}' ORDER BY id",
        (S::Transaction::DIALECT.milliseconds)("e.at")
    );
    let mut tables = BTreeMap::new();
    for row in S::fetch(tx, &query, &[group.into()]).await? {
        if let Some((count, table)) = row.text(0)?.split_once(" in ") {
            tables
                .insert(table.to_owned(), InitialRows { count: count.parse().ok(), counted_at: row.int(1)? });
        }
    }
    Ok(tables)
}
