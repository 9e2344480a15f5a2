//! The query for `oncesink status`.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use oncesink_engine::store::operator_rules::StatusRow;
use oncesink_engine::{Failure, TopicPartition};

use super::summary::{EventSummary, PendingLetters};
use super::{OwnTables, QueryParameter, ResultRow, SqlTransaction};

/// The state of the partitions, with the summaries from which it was completed.
pub(super) struct Status {
    pub(super) rows: Vec<StatusRow>,
    /// The id of the Kafka cluster that each stored offset belongs to, by consumer group.
    pub(super) clusters: BTreeMap<String, BTreeMap<TopicPartition, String>>,
    pub(super) letters: Arc<[PendingLetters]>,
    pub(super) events: EventSummary,
}

/// Returns the stored state of every partition of one consumer group, or of all groups. The rows are sorted
/// by group, topic and partition.
pub(super) async fn status(store: &dyn OwnTables, group: Option<&str>) -> Result<Vec<StatusRow>, Failure> {
    let mut transaction = store.begin_read().await?;
    let status = status_within(store, &mut *transaction, group).await?;
    store.finish(transaction).await?;
    Ok(status.rows)
}

/// Like [`status`], within a transaction of the caller.
pub(super) async fn status_within(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    group: Option<&str>,
) -> Result<Status, Failure> {
    let stored = stored_rows(transaction, group).await?;
    // The summaries are read afterwards, so that a row that was just paused comes with its pause.
    let letters = store.summaries().letters(transaction, group).await?;
    let events = store.summaries().events(transaction, group).await?;

    let mut counts = HashMap::new();
    for pending in letters.iter() {
        *counts.entry((pending.group.clone(), pending.place.clone())).or_default() += pending.count;
    }

    let mut rows = Vec::with_capacity(stored.len());
    let mut clusters = BTreeMap::<_, BTreeMap<_, _>>::new();
    for (mut row, cluster_id) in stored {
        if let Some(id) = cluster_id {
            clusters.entry(row.group.clone()).or_default().insert(row.place.clone(), id);
        }

        let key = (row.group.clone(), row.place.clone());
        row.new_dead_letters = counts.get(&key).copied().unwrap_or_default();

        // A newer `blocked` event replaces the state, because the row itself could not be updated.
        let failed_claim = events.blocked.get(&key).filter(|logged| logged.at >= row.updated_at);
        let why = failed_claim.map(|logged| logged.event.reason());
        rows.push(store.complete_status(row.unclaimed(why)));
    }
    Ok(Status { rows, clusters, letters, events })
}

/// Returns each row with the id of its Kafka cluster.
async fn stored_rows(
    transaction: &mut dyn SqlTransaction,
    group: Option<&str>,
) -> Result<Vec<(StatusRow, Option<String>)>, Failure> {
    let [since, record, updated] =
        ["state_since", "record_timestamp", "updated_at"].map(transaction.dialect().milliseconds);
    let statement = format!(
        "SELECT consumer_group, topic, partition_id, last_offset, owner, owner_epoch, topic_id, sink, state, state_reason,
                {since}, {record}, {updated}, cluster_id
         FROM @offsets@
         {}
         ORDER BY consumer_group, topic, partition_id",
        if group.is_some() { "WHERE consumer_group = $1" } else { "" }
    );
    let values = Vec::from_iter(group.map(QueryParameter::from));

    let status_row = |row: &ResultRow| {
        let status = StatusRow {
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
            new_dead_letters: 0,
        };
        Ok((status, row.maybe_text(13)?))
    };
    transaction.fetch(&statement, &values).await?.iter().map(status_row).collect()
}
