//! Records a partition's state and leader epoch, and moves a partition past an expired offset.
//!
//! Invariants: a row is changed only if it still has the caller's fence, and `last_offset` never moves
//! without an event.
//!
//! MySQL evaluates the assignments of an UPDATE from left to right. They are ordered so that none reads a
//! column that an earlier one has changed.

use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::store::operator_rules::OffsetMove;
use oncesink_engine::store::{Fence, Row as Stored};
use oncesink_engine::{Failure, TopicPartition};

use super::events::write_moves;
use super::rows::list;
use super::{CHUNK, OwnTables, QueryParameter};

/// The condition that selects a partition's row only if it still has the given fence.
const FENCED_ROW: &str =
    "consumer_group = $1 AND topic = $2 AND partition_id = $3 AND owner_epoch = $4 AND owner_token = $5";

/// Returns the parameters of [`FENCED_ROW`].
fn fenced_row_values<'v>(
    store: &'v dyn OwnTables,
    place: &'v TopicPartition,
    fence: Fence,
) -> [QueryParameter<'v>; 5] {
    [
        store.group().into(),
        (&*place.topic).into(),
        place.partition.into(),
        fence.epoch.into(),
        fence.token.into(),
    ]
}

/// See [`oncesink_engine::store::Store::forward`].
pub async fn forward(
    store: &dyn OwnTables,
    place: &TopicPartition,
    fence: Fence,
    from: i64,
    to: i64,
    reason: &str,
) -> Result<bool, Failure> {
    let mut transaction = store.begin_write().await?;
    let statement = format!(
        "UPDATE @offsets@
         SET last_offset = $7, leader_epoch = NULL, updated_at = @now@
         WHERE {FENCED_ROW} AND last_offset = $6"
    );
    let values = [&fenced_row_values(store, place, fence)[..], &[from.into(), to.into()]].concat();
    let moved = transaction.execute(&statement, &values).await? == 1;
    if moved {
        let jump = OffsetMove { place: place.clone(), old: Some(from), new: Some(to) };
        write_moves(store, &mut *transaction, &EventKind::Expired.with_reason(reason), &[jump]).await?;
    }
    store.finish(transaction).await?;
    Ok(moved)
}

/// See [`oncesink_engine::store::Store::note_state`]. It never replaces a pause. The state `running` always
/// gets a new time, so that it supersedes the `blocked` event of a claim.
pub async fn note_state(
    store: &dyn OwnTables,
    place: &TopicPartition,
    fence: Fence,
    state: &str,
    reason: Option<&str>,
    leader_epoch: Option<i32>,
) -> Result<(), Failure> {
    let mut transaction = store.begin_write().await?;
    let statement = format!(
        "UPDATE @offsets@
         SET state_reason = $7,
             state_since = CASE WHEN state = $6 THEN state_since ELSE @now@ END,
             leader_epoch = CASE WHEN $8 > COALESCE(leader_epoch, -1) THEN $8 ELSE leader_epoch END,
             updated_at = CASE WHEN state = $6 AND state <> 'running' THEN updated_at ELSE @now@ END,
             state = $6
         WHERE {FENCED_ROW} AND COALESCE(state, '') <> 'paused'"
    );
    let noted =
        [state.into(), QueryParameter::Text(reason), QueryParameter::Int(leader_epoch.map(i64::from))];
    transaction.execute(&statement, &[&fenced_row_values(store, place, fence)[..], &noted].concat()).await?;
    store.finish(transaction).await
}

/// See [`oncesink_engine::store::Store::note_epoch`]. One statement updates many rows of a topic. Under READ
/// COMMITTED, it waits for no other rows, also on MySQL.
pub(super) async fn note_epochs(store: &dyn OwnTables, epochs: &[(Stored, i32)]) -> Result<(), Failure> {
    let mut sorted = Vec::from_iter(epochs);
    sorted.sort_by(|(a, _), (b, _)| a.place.cmp(&b.place));

    let mut transaction = store.begin_write().await?;
    let topics = sorted.chunk_by(|(a, _), (b, _)| a.place.topic == b.place.topic);
    for rows in topics.flat_map(|rows| rows.chunks(CHUNK)) {
        let by_partition = |value: &dyn Fn(usize, &Stored, i32) -> String| {
            let cases = rows.iter().enumerate().map(|(nth, (seen, epoch))| {
                format!("WHEN {} THEN {} ", seen.place.partition, value(nth, seen, *epoch))
            });
            format!("CASE partition_id {}END", String::from_iter(cases))
        };
        let statement = format!(
            "UPDATE @offsets@
             SET leader_epoch = {}
             WHERE consumer_group = $1 AND topic = $2 AND partition_id IN ({}) AND leader_epoch IS NULL
               AND last_offset = {} AND owner_epoch = {} AND owner_token = {}",
            by_partition(&|_, _, epoch| epoch.to_string()),
            list(&Vec::from_iter(rows.iter().map(|(seen, _)| seen.place.partition))),
            by_partition(&|_, seen, _| seen.offset.to_string()),
            by_partition(&|_, seen, _| seen.fence.epoch.to_string()),
            by_partition(&|nth, _, _| format!("${}", nth + 3)),
        );

        let mut values = vec![store.group().into(), (&*rows[0].0.place.topic).into()];
        values.extend(rows.iter().map(|(seen, _)| QueryParameter::from(seen.fence.token)));
        transaction.execute(&statement, &values).await?;
    }
    store.finish(transaction).await
}

/// See [`oncesink_engine::store::Store::let_go`]. Each row gets its own statement, because with a list MySQL
/// may wait for locks on rows that are not in it.
pub async fn let_go(
    store: &dyn OwnTables,
    held: &[(TopicPartition, Fence)],
    why: Option<&str>,
) -> Result<(), Failure> {
    let mut transaction = store.begin_write().await?;
    let statement = format!(
        "UPDATE @offsets@
         SET state = 'ended',
             state_reason = COALESCE($6, state_reason),
             state_since = @now@,
             updated_at = @now@
         WHERE {FENCED_ROW} AND state IN ('running', 'blocked')"
    );
    for (place, fence) in held {
        let values = [&fenced_row_values(store, place, *fence)[..], &[QueryParameter::Text(why)]].concat();
        transaction.execute(&statement, &values).await?;
    }
    store.finish(transaction).await
}
