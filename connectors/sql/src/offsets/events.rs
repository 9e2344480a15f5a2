//! Writes and lists the rows of the audit log, `oncesink_events`.
//!
//! Invariant: an event is written in the transaction that it describes, and is never changed.

use oncesink_engine::Failure;
use oncesink_engine::store::EventRow;
use oncesink_engine::store::controls::{ALL_PARTITIONS, EventFilter, StoredEvent};
use oncesink_engine::store::operator_rules::OffsetMove;

use super::{CHUNK, QueryParameter, ResultRow, SqlStore, SqlTransaction};

/// Returns the latest `limit` events that the filter selects, the newest first. It needs only SELECT on
/// `oncesink_events`, and is not limited to the store's own consumer group.
pub(super) async fn recent_events<S: SqlStore>(
    store: &S,
    filter: &EventFilter,
    limit: usize,
) -> Result<Vec<StoredEvent>, Failure> {
    let mut values = Vec::new();
    let statement = format!(
        "SELECT id, {}, who, consumer_group, topic, partition_id, kind, old_offset, new_offset, reason
         FROM @events@ AS e {}
         ORDER BY id DESC LIMIT {}",
        (S::Transaction::DIALECT.milliseconds)("e.at"),
        where_clause(filter, &mut values),
        i64::try_from(limit).unwrap_or(i64::MAX)
    );
    let mut transaction = store.begin_read().await?;
    let rows = transaction.fetch(&statement, &values).await?;
    store.finish(transaction).await?;
    rows.iter().map(event).collect()
}

fn where_clause<'v>(filter: &'v EventFilter, values: &mut Vec<QueryParameter<'v>>) -> String {
    let mut equals = |column: &str, text: &'v str| {
        values.push(text.into());
        format!("{column} = ${}", values.len())
    };
    let group = Vec::from_iter(filter.group.iter().map(|group| equals("consumer_group", group)));
    let kinds = Vec::from_iter(filter.kinds.iter().map(|kind| equals("kind", kind)));
    let mut places = Vec::from_iter(filter.places.iter().map(|(topic, partition)| match partition {
        Some(partition) => {
            format!("{} AND partition_id IN ({partition}, {ALL_PARTITIONS})", equals("topic", topic))
        }
        None => equals("topic", topic),
    }));
    if !places.is_empty() {
        // An event of the whole sink applies to every topic.
        places.push(equals("topic", ""));
    }
    let conditions = [group, kinds, places].into_iter().filter(|any| !any.is_empty());
    let conditions = Vec::from_iter(conditions.map(|any| format!("({})", any.join(" OR "))));
    if conditions.is_empty() { String::new() } else { format!("WHERE {}", conditions.join(" AND ")) }
}

fn event(row: &ResultRow) -> Result<StoredEvent, Failure> {
    let mut event = StoredEvent::default();
    (event.id, event.at_ms, event.who, event.group) = (row.int(0)?, row.int(1)?, row.text(2)?, row.text(3)?);
    event.topic = Some(row.text(4)?).filter(|topic| !topic.is_empty());
    event.partition = Some(row.small(5)?).filter(|number| *number != ALL_PARTITIONS && event.topic.is_some());
    (event.kind, event.reason) = (row.text(6)?, row.text(9)?);
    (event.old_offset, event.new_offset) = (row.maybe_int(7)?, row.maybe_int(8)?);
    Ok(event)
}

/// Writes an event.
pub(super) async fn write_event<S: SqlStore>(
    store: &S,
    transaction: &mut S::Transaction,
    event: &EventRow,
) -> Result<(), Failure> {
    let moved = OffsetMove { place: event.place.clone(), old: event.old_offset, new: event.new_offset };
    write_moves(store, transaction, event.kind, &event.reason, &[moved]).await
}

/// Writes an event for each partition moved.
pub(super) async fn write_moves<S: SqlStore>(
    store: &S,
    transaction: &mut S::Transaction,
    kind: &str,
    reason: &str,
    moves: &[OffsetMove],
) -> Result<(), Failure> {
    for moves in moves.chunks(CHUNK) {
        let mut values: Vec<QueryParameter<'_>> =
            vec![store.who().into(), store.group().into(), kind.into(), reason.into()];
        let mut rows = Vec::with_capacity(moves.len());
        for moved in moves {
            values.extend([
                (&*moved.place.topic).into(),
                moved.place.partition.into(),
                QueryParameter::Int(moved.old),
                QueryParameter::Int(moved.new),
            ]);
            let [topic, partition, old, new] = [3, 2, 1, 0].map(|back| values.len() - back);
            rows.push(format!("($1, $2, ${topic}, ${partition}, $3, ${old}, ${new}, $4)"));
        }
        let statement = format!(
            "INSERT INTO @events@ (who, consumer_group, topic, partition_id, kind, old_offset, new_offset, reason)
             VALUES {}",
            rows.join(", ")
        );
        transaction.execute(&statement, &values).await?;
    }
    Ok(())
}
