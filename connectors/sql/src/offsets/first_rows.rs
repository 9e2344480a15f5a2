//! Stores when each partition has written its first row, and reads the times by which a gap is judged.
//!
//! A `first_row` event has the time. It counts until its topic is reset, or a gap in the topic is accepted.

use std::collections::BTreeMap;

use oncesink_engine::internal::store::StoredTimes;
use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::store::operator_rules::OffsetMove;
use oncesink_engine::{Failure, TopicPartition};

use super::completeness::has_completeness_table;
use super::events::{EventQuery, write_moves_with_rows};
use super::{CHUNK, OwnTables, QueryParameter, SqlStore, SqlTransaction};

/// See [`oncesink_engine::store::Store::note_first_rows`].
pub async fn note_first_rows<S: SqlStore>(
    store: &S,
    tx: &mut S::Tx,
    places: &[TopicPartition],
) -> Result<(), Failure> {
    let mut unwritten = Vec::new();
    for places in places.chunks(CHUNK) {
        let mut values = vec![QueryParameter::from(store.group())];
        let mut conditions = Vec::new();
        for of_topic in places.chunk_by(|one, other| one.topic == other.topic) {
            values.push((&*of_topic[0].topic).into());
            let numbers = Vec::from_iter(of_topic.iter().map(|place| place.partition.to_string()));
            conditions.push(format!(
                "(topic = ${} AND partition_id IN ({}))",
                values.len(),
                numbers.join(", ")
            ));
        }

        let query = format!(
            "SELECT topic, partition_id FROM @offsets@
             WHERE consumer_group = $1 AND record_timestamp IS NULL AND ({})",
            conditions.join(" OR ")
        );
        for row in S::fetch(tx, &query, &values).await? {
            unwritten.push(OffsetMove { place: row.partition(0)?, old: None, new: None });
        }
    }

    let event = EventKind::FirstRow.with_reason("the first record since the start or the last reset");
    write_moves_with_rows(store, tx, &event, &unwritten).await
}

/// See [`oncesink_engine::internal::store::BuiltInStore::stored_times`].
pub async fn stored_times(store: &dyn OwnTables, place: &TopicPartition) -> Result<StoredTimes, Failure> {
    let mut transaction = store.begin_read().await?;
    let mut times = StoredTimes::default();

    // Without that table, a first load would never be seen to end.
    if has_completeness_table(&mut *transaction).await? {
        let query = format!(
            "SELECT c.until_ms, {} FROM @completeness@ AS c
             JOIN @offsets@ AS o ON o.consumer_group = c.consumer_group AND o.topic = c.topic
             WHERE c.consumer_group = $1 AND c.topic = $2 AND o.partition_id = $3",
            (store.dialect().milliseconds)("o.record_timestamp")
        );
        let values = [store.group().into(), (&*place.topic).into(), place.partition.into()];
        if let Some(row) = transaction.fetch(&query, &values).await?.first() {
            (times.complete_until, times.last_record) = (row.maybe_int(0)?, row.maybe_int(1)?);
        }

        if times.complete_until.is_none() {
            times.first_rows = first_rows(&mut *transaction, store.group(), &place.topic).await?;
        }
    }

    store.finish(transaction).await?;
    Ok(times)
}

async fn first_rows(
    transaction: &mut dyn SqlTransaction,
    group: &str,
    topic: &str,
) -> Result<BTreeMap<i32, i64>, Failure> {
    let kinds = [EventKind::FirstRow, EventKind::Reset, EventKind::DamageAccepted];
    let events = EventQuery::of(&kinds).group(group).topic(topic).read(transaction).await?;

    let since_clearing = events.rsplit(|logged| logged.event.kind() != EventKind::FirstRow).next();
    Ok(since_clearing.into_iter().flatten().map(|logged| (logged.place.partition, logged.at)).collect())
}
