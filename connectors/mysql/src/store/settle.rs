//! Settling a transaction in doubt, and looking which rows are held.
//!
//! Invariant: after a settle the old session can change nothing, whatever becomes of it: its fence is no longer the row's. Called again with the same
//! token, it gives the same verdict.

use std::collections::HashMap;
use std::fmt::Write;
use std::time::Duration;

use oncesink_engine::store::{Fence, Settled, Step, claim_rules};
use oncesink_engine::{Class, Failure, TopicPartition};
use sqlx::{Executor, Row};
use uuid::Uuid;

use super::claim::token as token_of;
use super::names::literal;
use super::own_transaction::OwnTransaction;
use super::places::{CHUNK, by_topic, in_order, list, table};
use super::{Mysql, frozen_sessions};

/// An old session of which nothing is known here may take this long to end its transaction before it is ended.
const PATIENCE: Duration = Duration::from_secs(5);

/// See [`oncesink_engine::store::Store::settle`]. Our own old session is ended first: a statement of it may still run, and keep the rows. Waits for it up to the lock
/// timeout; the framework calls again.
pub(super) async fn settle(store: &Mysql, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
    for id in store.unanswered_of(steps) {
        frozen_sessions::end_session(store, &id).await.map_err(|failure| failure.context("settle"))?;
    }
    let mut control = store.control().await?;
    let verdicts = match shut(&mut control, store, steps, token).await {
        Ok(verdicts) => verdicts,
        Err(failure) => {
            drop(control);
            if failure.class == Class::SickObject {
                let places: Vec<TopicPartition> = steps.iter().map(|step| step.place.clone()).collect();
                frozen_sessions::look(store, &places, PATIENCE).await;
            }
            return Err(failure.context("settle"));
        }
    };
    control.commit().await?.close().await;
    store.over(steps.iter().map(|step| &step.place));
    Ok(verdicts)
}

/// Raises the rows that are mine, in order, then reads what stands there: under READ COMMITTED what was committed until now, and what was just written.
async fn shut(
    control: &mut OwnTransaction,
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
        control.sql().execute(&*raise).await?;
    }
    let mut found = HashMap::new();
    for (topic, steps) in &lists {
        let question = format!(
            "SELECT topic, partition_id, owner_epoch, owner_token, last_offset
             FROM {}
             WHERE consumer_group = {group} AND topic = {topic} AND partition_id IN ({})",
            store.names.offsets,
            list(steps.iter().map(|step| step.place.partition))
        );
        let rows = control.sql().fetch_all(&*question).await?;
        found.extend(in_order(&rows, |row| {
            let fence = Fence { epoch: row.try_get_unchecked(2)?, token: token_of(row, 3)? };
            let offset: i64 = row.try_get_unchecked(4)?;
            Ok((fence, offset))
        })?);
    }
    // Mine, and not raised: it was not when it was raised, and is now. Nothing but a restored row is like that.
    if steps.iter().any(|step| found.get(&step.place).is_some_and(|(fence, _)| *fence == step.fence)) {
        return Err(Failure::new(
            Class::Transient,
            "an offset row changed its owner while the outcome of a COMMIT was being determined",
        ));
    }
    Ok(steps.iter().map(|step| claim_rules::settled(step, token, found.get(&step.place))).collect())
}

/// Which of these rows another transaction holds now. Both servers take SKIP LOCKED with an exclusive lock only, so that of two looks at the same time one may
/// take the other for a holder; it is gone when it answers.
pub(super) async fn locked(store: &Mysql, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
    let group = literal(store.group());
    let mut control = store.light().await?;
    let mut places: Vec<&TopicPartition> = steps.iter().map(|step| &step.place).collect();
    places.sort_unstable();
    let (mut there, mut free) = (HashMap::new(), HashMap::new());
    for places in places.chunks(CHUNK) {
        let question = format!(
            "SELECT o.topic, o.partition_id
             FROM ({}) AS w
             STRAIGHT_JOIN {} AS o ON o.consumer_group = {group} AND o.topic = w.topic AND o.partition_id = w.partition_id",
            table(places.iter().copied()),
            store.names.offsets
        );
        there.extend(in_order(&control.sql().fetch_all(&*question).await?, |_| Ok(()))?);
        let look = format!("{question} FOR UPDATE SKIP LOCKED");
        free.extend(in_order(&control.sql().fetch_all(&*look).await?, |_| Ok(()))?);
    }
    store.keep(control.rollback().await?);
    let held = |place: &&TopicPartition| there.contains_key(*place) && !free.contains_key(*place);
    Ok(steps.iter().map(|step| &step.place).filter(held).cloned().collect())
}
