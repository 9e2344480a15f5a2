//! Reads stored offsets without locking them.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::internal::store::StoredIdentity;
use oncesink_engine::store::{Fence, Row as Stored};
use oncesink_engine::{Failure, TopicPartition};

use super::{CHUNK, OwnTables, QueryParameter};

/// See [`oncesink_engine::store::Store::rows`].
pub async fn rows(store: &dyn OwnTables, wanted: &[TopicPartition]) -> Result<Vec<Stored>, Failure> {
    let mut transaction = store.begin_read().await?;
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for place in wanted {
        topics.entry(&place.topic).or_default().push(place.partition);
    }
    let topics: Vec<(&str, Vec<i32>)> = topics.into_iter().collect();

    let mut found = Vec::with_capacity(wanted.len());
    for topics in topics.chunks(CHUNK) {
        let any: Vec<String> = (2..)
            .zip(topics)
            .map(|(nth, (_, partitions))| {
                format!("topic = ${nth} AND partition_id IN ({})", list(partitions))
            })
            .collect();
        let statement = format!(
            "SELECT topic, partition_id, owner_epoch, owner_token, last_offset, leader_epoch
             FROM @offsets@
             WHERE consumer_group = $1 AND ({})
             ORDER BY topic, partition_id",
            any.join(" OR ")
        );
        let values: Vec<QueryParameter<'_>> = [store.group()]
            .into_iter()
            .chain(topics.iter().map(|(topic, _)| *topic))
            .map(QueryParameter::from)
            .collect();

        for row in transaction.fetch(&statement, &values).await? {
            found.push(Stored {
                place: row.partition(0)?,
                fence: Fence { epoch: row.int(2)?, token: row.token(3)? },
                offset: row.int(4)?,
                leader_epoch: row.maybe_small(5)?,
            });
        }
    }

    store.finish(transaction).await?;
    Ok(found)
}

/// Formats numbers as a comma-separated SQL list.
pub(super) fn list<N: Copy + Into<i64>>(numbers: &[N]) -> String {
    numbers.iter().map(|number| (*number).into().to_string()).collect::<Vec<_>>().join(", ")
}

/// See [`oncesink_engine::store::Store::state_reason`].
pub async fn state_reason(store: &dyn OwnTables, place: &TopicPartition) -> Result<Option<String>, Failure> {
    let mut transaction = store.begin_read().await?;
    let found = transaction
        .fetch(
            "SELECT state_reason FROM @offsets@ WHERE consumer_group = $1 AND topic = $2 AND partition_id = $3",
            &[store.group().into(), (&*place.topic).into(), place.partition.into()],
        )
        .await?;
    store.finish(transaction).await?;
    found.first().map_or(Ok(None), |row| row.maybe_text(0))
}

/// Returns whom the stored offsets of these partitions belong to.
pub async fn stored_identities(
    store: &dyn OwnTables,
    wanted: &[TopicPartition],
) -> Result<Vec<StoredIdentity>, Failure> {
    let wanted = BTreeSet::from_iter(wanted);
    let mut found = group_identities(store).await?;
    found.retain(|stored| wanted.contains(&stored.place));
    Ok(found)
}

/// Returns whom each stored offset of the consumer group belongs to.
pub async fn group_identities(store: &dyn OwnTables) -> Result<Vec<StoredIdentity>, Failure> {
    let statement = format!(
        "SELECT topic, partition_id, cluster_id, sink, {} FROM @offsets@ WHERE consumer_group = $1",
        (store.dialect().milliseconds)("record_timestamp")
    );
    let mut transaction = store.begin_read().await?;
    let rows = transaction.fetch(&statement, &[store.group().into()]).await?;
    store.finish(transaction).await?;

    let mut found = Vec::new();
    for row in rows {
        let identity = StoredIdentity::new(row.partition(0)?, row.maybe_text(2)?, row.maybe_text(3)?);
        found.push(identity.with_timestamp(row.maybe_int(4)?));
    }
    Ok(found)
}
