//! Settles a commit in doubt, and finds out which offset rows are locked.
//!
//! Invariant: after a settlement, the old session can change nothing, because the row no longer has its
//! fence. Repeating the call with the same token gives the same result.

use std::collections::HashMap;
use std::fmt::Write;
use std::time::Duration;

use oncesink_engine::store::{Fence, Settled, Step, claim_rules};
use oncesink_engine::{Class, Failure, TopicPartition};
use sqlx::{AssertSqlSafe, Executor, Row};
use uuid::Uuid;

use super::claim::token as token_of;
use super::control_transaction::ControlTransaction;
use super::names::literal;
use super::partition_lists::{CHUNK, by_partition, by_topic, list, table};
use super::{Mysql, frozen_sessions};

/// How long an old session that this store does not know may lock a row before it is terminated.
const FROZEN_AFTER: Duration = Duration::from_secs(5);

/// See [`oncesink_engine::store::Store::settle`]. It first terminates our own old session, whose statement
/// may still be running and locking the rows. It then waits up to the lock timeout, after which the framework
/// calls it again.
pub(super) async fn settle(store: &Mysql, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
    for id in store.unanswered_of(steps) {
        frozen_sessions::end_session(store, &id).await?;
    }
    let mut control = store.begin_control().await?;
    let results = match fence_and_read(&mut control, store, steps, token).await {
        Ok(results) => results,
        Err(failure) => {
            drop(control);
            if failure.class == Class::SickObject {
                let places: Vec<TopicPartition> = steps.iter().map(|step| step.place.clone()).collect();
                frozen_sessions::terminate_frozen(store, &places, FROZEN_AFTER).await;
            }
            return Err(failure);
        }
    };
    control.commit().await?.close().await;
    store.forget_unanswered(steps.iter().map(|step| &step.place));
    Ok(results)
}

/// Raises the fences that are still ours, in order, and then reads the rows. Under READ COMMITTED, the read
/// sees everything committed so far and our own update.
async fn fence_and_read(
    control: &mut ControlTransaction,
    store: &Mysql,
    steps: &[Step],
    token: Uuid,
) -> Result<Vec<Settled>, Failure> {
    let group = literal(store.group());
    let lists = by_topic(steps, |step| &step.place);

    for (topic, steps) in &lists {
        let (mut epochs, mut tokens) = (String::new(), String::new());
        for step in steps {
            let _ = write!(epochs, " WHEN {} THEN {}", step.place.partition, step.fence.epoch);
            let _ = write!(tokens, " WHEN {} THEN '{}'", step.place.partition, step.fence.token);
        }
        let raise = format!(
            "UPDATE {}
             SET owner_epoch = owner_epoch + 1, owner_token = '{token}', updated_at = CURRENT_TIMESTAMP(6)
             WHERE consumer_group = {group}
               AND topic = {topic}
               AND partition_id IN ({})
               AND owner_epoch = CASE partition_id{epochs} END
               AND owner_token = CASE partition_id{tokens} END",
            store.names.offsets,
            list(steps.iter().map(|step| step.place.partition))
        );
        control.sql().execute(AssertSqlSafe(raise)).await?;
    }

    let mut found = HashMap::new();
    for (topic, steps) in &lists {
        let query = format!(
            "SELECT topic, partition_id, owner_epoch, owner_token, last_offset
             FROM {}
             WHERE consumer_group = {group} AND topic = {topic} AND partition_id IN ({})",
            store.names.offsets,
            list(steps.iter().map(|step| step.place.partition))
        );
        let rows = control.sql().fetch_all(AssertSqlSafe(query)).await?;
        found.extend(by_partition(&rows, |row| {
            let fence = Fence { epoch: row.try_get_unchecked(2)?, token: token_of(row, 3)? };
            let offset: i64 = row.try_get_unchecked(4)?;
            Ok((fence, offset))
        })?);
    }

    // A row with our old fence did not have it during the update, but has it now. Only a restore can cause
    // that.
    if steps.iter().any(|step| found.get(&step.place).is_some_and(|(fence, _)| *fence == step.fence)) {
        return Err(Failure::new(
            Class::Transient,
            "an offset row changed its owner while the outcome of a COMMIT was being determined",
        ));
    }
    Ok(steps.iter().map(|step| claim_rules::settled(step, token, found.get(&step.place))).collect())
}

/// Returns the partitions whose rows another transaction has locked. The only form of SKIP LOCKED that both
/// servers support takes exclusive locks, so two concurrent checks may report each other. The locks are
/// released before it returns.
pub(super) async fn locked(store: &Mysql, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
    let group = literal(store.group());
    let mut control = store.begin_query().await?;
    let mut places: Vec<&TopicPartition> = steps.iter().map(|step| &step.place).collect();
    places.sort_unstable();
    let (mut there, mut free) = (HashMap::new(), HashMap::new());
    for places in places.chunks(CHUNK) {
        let query = format!(
            "SELECT o.topic, o.partition_id
             FROM ({}) AS w
             STRAIGHT_JOIN {} AS o ON o.consumer_group = {group} AND o.topic = w.topic AND o.partition_id = w.partition_id",
            table(places.iter().copied()),
            store.names.offsets
        );
        there.extend(by_partition(&control.sql().fetch_all(AssertSqlSafe(query.as_str())).await?, |_| {
            Ok(())
        })?);
        let try_lock = format!("{query} FOR UPDATE SKIP LOCKED");
        free.extend(by_partition(&control.sql().fetch_all(AssertSqlSafe(try_lock)).await?, |_| Ok(()))?);
    }
    control.rollback().await?.connection.release();
    let held = |place: &&TopicPartition| there.contains_key(*place) && !free.contains_key(*place);
    Ok(steps.iter().map(|step| &step.place).filter(held).cloned().collect())
}
