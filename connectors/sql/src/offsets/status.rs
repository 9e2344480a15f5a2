//! The query for `oncesink status`.

use oncesink_engine::Failure;
use oncesink_engine::store::operator_rules::StatusRow;

use super::events::blocked_reason_query;
use super::{QueryParameter, SqlStore, SqlTransaction};

/// Returns the stored state of every partition of one consumer group, or of all groups. The rows are sorted
/// by group, topic and partition.
pub async fn status<S: SqlStore>(store: &S, group: Option<&str>) -> Result<Vec<StatusRow>, Failure> {
    let mut transaction = store.begin_read().await?;
    let rows = status_within(store, &mut transaction, group).await?;
    store.finish(transaction).await?;
    Ok(rows)
}

/// Like [`status`], within a transaction of the caller.
pub(super) async fn status_within<S: SqlStore>(
    store: &S,
    transaction: &mut S::Transaction,
    group: Option<&str>,
) -> Result<Vec<StatusRow>, Failure> {
    let [since, record, updated] =
        ["state_since", "record_timestamp", "updated_at"].map(S::Transaction::DIALECT.milliseconds);
    let blocked_reason = blocked_reason_query();
    let statement = format!(
        "SELECT consumer_group, topic, partition_id, last_offset, owner, owner_epoch, topic_id, sink, state, state_reason,
                {since}, {record}, {updated},
                (SELECT count(*) FROM @dead_letters@ AS d
                 WHERE d.consumer_group = o.consumer_group AND d.topic = o.topic AND d.partition_id = o.partition_id
                   AND d.status = 'new'),
                ({blocked_reason})
         FROM @offsets@ AS o
         {}
         ORDER BY consumer_group, topic, partition_id",
        if group.is_some() { "WHERE consumer_group = $1" } else { "" }
    );

    let values: Vec<QueryParameter<'_>> = group.into_iter().map(QueryParameter::from).collect();
    let rows = transaction.fetch(&statement, &values).await?;

    rows.iter()
        .map(|row| {
            let stored = StatusRow {
                group: row.text(0)?,
                place: row.partition(1)?,
                offset: row.int(3)?,
                owner: row.maybe_text(4)?,
                epoch: row.int(5)?,
                topic_id: row.maybe_text(6)?,
                sink: row.maybe_text(7)?,
                state: row.maybe_text(8)?,
                state_reason: row.maybe_text(9)?,
                state_since: row.maybe_int(10)?,
                record_timestamp: row.maybe_int(11)?,
                updated_at: row.int(12)?,
                new_dead_letters: row.int(13)?,
            };
            // A newer `blocked` event replaces the state, because the row itself could not be updated.
            Ok(store.complete_status(stored.unclaimed(row.maybe_text(14)?)))
        })
        .collect()
}
