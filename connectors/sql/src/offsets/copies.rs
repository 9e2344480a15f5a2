//! Moves stored offsets to a copy of their topic, and finds the rows that the copy's offsets would collide with.

use oncesink_engine::Failure;
use oncesink_engine::internal::store::copies::OriginalOffsets;
use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::internal::store::{LeaderEpochs, ResetGuards};
use oncesink_engine::store::TopicIdentity;
use oncesink_engine::store::operator_rules::{CommandError, OffsetMove, ResetRequest};
use oncesink_mapping::internal::OffsetKey;

use super::completeness::clear_completeness;
use super::events::write_moves;
use super::operator::{LOCK_TIMEOUT, RecordTimes, lock_topic, reset_within, update_topic_id};
use super::statement::verbatim;
use super::{OwnTables, QueryParameter, Session};

/// Gives the offset rows of a topic the name of its copy and resets them, in one transaction. They replace
/// any rows that this name has.
pub(super) async fn move_to_copy(
    store: &dyn OwnTables,
    original: &OriginalOffsets,
    reset: &ResetRequest<'_>,
    epochs: LeaderEpochs,
) -> Result<Vec<OffsetMove>, CommandError> {
    let copy = &*reset.topic.name;
    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;

    // The record of the original topic stays, and gets the id of the copy. A process on the old cluster can
    // then neither register that topic again nor add partitions to it.
    let retired = TopicIdentity { name: original.topic.clone(), ..reset.topic.clone() };
    update_topic_id(store, &mut *transaction, &retired).await?;
    let stored = lock_topic(store, &mut *transaction, &original.topic).await?;
    let replaced = lock_topic(store, &mut *transaction, copy).await?;
    original.require_unchanged(stored, copy, replaced)?;

    if *original.topic != *copy {
        let (reason, removals) = original.removals(reset);
        write_moves(store, &mut *transaction, &EventKind::Reset.with_reason(&reason), &removals).await?;

        let delete = "DELETE FROM @offsets@ WHERE consumer_group = $1 AND topic = $2";
        transaction.execute(delete, &[store.group().into(), copy.into()]).await?;
        let rename = "UPDATE @offsets@ SET topic = $3 WHERE consumer_group = $1 AND topic = $2";
        transaction.execute(rename, &[store.group().into(), (&*original.topic).into(), copy.into()]).await?;
        clear_completeness(store, &mut *transaction, &original.topic).await?;
    }

    let guards = ResetGuards::default().with_epochs(epochs);
    let moves = reset_within(store, &mut *transaction, reset, &guards, RecordTimes::Keep).await?;
    store.finish(transaction).await?;
    Ok(moves)
}

/// Returns whether a table may have rows at or beyond the new offsets of some partitions of one topic.
pub async fn has_rows_at_reused_offsets(
    store: &dyn OwnTables,
    key: &OffsetKey,
    moves: &[OffsetMove],
) -> Result<bool, Failure> {
    let Some(lowest) = moves.iter().filter_map(|moved| moved.new).min() else { return Ok(false) };
    let mut condition = match (&key.offset, &key.partition) {
        (Some(offset), Some(partition)) => {
            let case =
                |moved: &OffsetMove| Some(format!("WHEN {} THEN {} ", moved.place.partition, moved.new?));
            let cases = String::from_iter(moves.iter().filter_map(case));
            format!("{} >= CASE {} {cases}END", verbatim(offset), verbatim(partition))
        }
        (Some(offset), None) => format!("{} >= {lowest}", verbatim(offset)),
        // The values cannot be compared with an offset, so every row counts if an offset decreases.
        (None, _) if moves.iter().any(|moved| moved.new < moved.old) => "1 = 1".to_owned(),
        (None, _) => return Ok(false),
    };

    let mut values = Vec::new();
    if let Some(topic) = &key.topic {
        condition = format!("{condition} AND {} = $1", verbatim(topic));
        values.push(QueryParameter::from(&*moves[0].place.topic));
    }

    let query = format!("SELECT 1 FROM {} WHERE {condition} LIMIT 1", verbatim(&key.table));
    Ok(!Session::Unlocked(store).fetch(&query, &values).await?.is_empty())
}
