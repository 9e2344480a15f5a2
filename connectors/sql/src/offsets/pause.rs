//! Pausing partitions, topics and sinks.
//!
//! A writer locks a partition's row before it writes anything, and holds the lock until it commits. A pause
//! takes the same lock and raises the fence, so every transaction of the partition has either committed
//! before the pause or is refused. A claim keeps the state `paused`, and a paused partition is not read.
//!
//! A partition that has no row yet is covered by an event. The transaction that inserts its row reads these
//! events while it holds the topic's row in `oncesink_topics`, and inserts the row as paused.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::internal::store::halts::HaltKind;
use oncesink_engine::internal::store::pauses::{PauseScope, PausedRowReason, Pauses, stored_reason};
use oncesink_engine::store::operator_rules::OffsetMove;
use oncesink_engine::{Class, Failure, TopicPartition};
use uuid::Uuid;

use super::events::{EventQuery, LoggedEvent, write_moves};
use super::operator::LOCK_TIMEOUT;
use super::rows::list;
use super::{CHUNK, OwnTables, QueryParameter, SqlTransaction};

/// The maximum number of attempts at a pause. It can lose a deadlock against a writer that has several of its
/// partitions.
const ATTEMPTS: usize = 5;

/// See [`OperatorControls::pause`](oncesink_engine::internal::store::controls::OperatorControls::pause).
pub(super) async fn pause(
    store: &dyn OwnTables,
    scopes: &[PauseScope],
    topics: &[Arc<str>],
    reason: &str,
) -> Result<Vec<OffsetMove>, Failure> {
    let mut attempts = 1;
    loop {
        let attempt = async {
            pause_once(store, scopes, reason).await?;
            // A transaction that was inserting rows may have read the events before ours was committed.
            wait_for_new_rows(store, topics).await?;
            pause_once(store, scopes, reason).await
        };
        match attempt.await {
            Err(failure) if failure.class == Class::Transient && attempts < ATTEMPTS => attempts += 1,
            result => return result,
        }
    }
}

/// Pauses the scopes, and returns all their partitions that have a row. It is idempotent.
async fn pause_once(
    store: &dyn OwnTables,
    scopes: &[PauseScope],
    reason: &str,
) -> Result<Vec<OffsetMove>, Failure> {
    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
    let pause = stored_reason(store.who(), reason);

    let mut values = vec![store.group().into()];
    let statement = format!(
        "SELECT topic, partition_id, last_offset, state, state_reason
         FROM @offsets@
         WHERE consumer_group = $1 AND ({})
         ORDER BY topic, partition_id
         @lock@",
        condition(scopes, &mut values)
    );

    let (mut all, mut changed) = (Vec::new(), Vec::new());
    let mut by_reason: BTreeMap<String, Vec<OffsetMove>> = BTreeMap::new();
    for row in transaction.fetch(&statement, &values).await? {
        let moved = OffsetMove { place: row.partition(0)?, old: Some(row.int(2)?), new: Some(row.int(2)?) };
        let (state, reason) = (row.maybe_text(3)?, row.maybe_text(4)?);
        let state_reason =
            PausedRowReason::new(&pause, row.int(2)?, state.as_deref(), reason.as_deref()).to_string();
        let is_kept = match HaltKind::of(state.as_deref(), reason.as_deref()) {
            // A row that was paused with another reason may have been edited by hand, without a new fence.
            Some(HaltKind::Paused) => reason.as_ref() == Some(&state_reason),
            // An ordinary pause would let `resume` write the records again.
            Some(HaltKind::StrayCommit) => true,
            _ => false,
        };
        if !is_kept {
            changed.push(moved.clone());
            by_reason.entry(state_reason).or_default().push(moved.clone());
        }
        all.push(moved);
    }

    let mut pauses = pauses(store, &mut *transaction).await?;
    let has_row = |scope: &PauseScope| matches!(scope, PauseScope::Partition(place) if all.iter().any(|row| row.place == *place));
    let mut events = changed_scopes(&mut pauses, scopes.iter().filter(|scope| !has_row(scope)), Some(&pause));
    events.extend_from_slice(&changed);

    write_moves(store, &mut *transaction, &EventKind::Paused.with_reason(reason), &events).await?;
    for (state_reason, rows) in &by_reason {
        pause_rows(store, &mut *transaction, rows, state_reason).await?;
    }
    store.finish(transaction).await?;
    Ok(all)
}

fn condition<'v>(scopes: &'v [PauseScope], values: &mut Vec<QueryParameter<'v>>) -> String {
    let mut topic_is = |topic: &'v str| {
        values.push(topic.into());
        format!("topic = ${}", values.len())
    };
    let conditions = scopes.iter().map(|scope| match scope {
        PauseScope::Sink => "1 = 1".to_owned(),
        PauseScope::Topic(topic) => topic_is(topic),
        PauseScope::Partition(place) => {
            format!("{} AND partition_id = {}", topic_is(&place.topic), place.partition)
        }
    });
    conditions.reduce(|any, next| format!("{any} OR {next}")).unwrap_or_else(|| "1 = 0".to_owned())
}

/// Pauses or resumes the scopes, and returns an event for each that changes something.
fn changed_scopes<'s>(
    pauses: &mut Pauses,
    scopes: impl Iterator<Item = &'s PauseScope>,
    reason: Option<&str>,
) -> Vec<OffsetMove> {
    let changed = scopes.filter(|scope| pauses.set(scope, reason.map(str::to_owned)));
    changed.map(|scope| OffsetMove { place: scope.stored(), old: None, new: None }).collect()
}

async fn pause_rows(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    rows: &[OffsetMove],
    state_reason: &str,
) -> Result<(), Failure> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for row in rows {
        topics.entry(&row.place.topic).or_default().push(row.place.partition);
    }

    for (topic, partitions) in topics {
        for partitions in partitions.chunks(CHUNK) {
            let statement = format!(
                "UPDATE @offsets@
                 SET state = 'paused',
                     state_reason = $3,
                     state_since = @now@,
                     owner_epoch = owner_epoch + 1,
                     owner_token = $4,
                     updated_at = @now@
                 WHERE consumer_group = $1 AND topic = $2 AND partition_id IN ({})",
                list(partitions)
            );
            let values = [store.group().into(), topic.into(), state_reason.into(), Uuid::new_v4().into()];
            transaction.execute(&statement, &values).await?;
        }
    }
    Ok(())
}

/// Waits for every transaction that is inserting rows for these topics. Such a transaction has locked the
/// topic's row, or has inserted it. Only inserting the same key waits for the latter, so that is done here in
/// a transaction that is rolled back.
async fn wait_for_new_rows(store: &dyn OwnTables, topics: &[Arc<str>]) -> Result<(), Failure> {
    let dialect = store.dialect();
    if topics.is_empty() || dialect.lock.is_empty() {
        // Without row locks, only one transaction writes at a time.
        return Ok(());
    }
    let insert = format!(
        "INSERT INTO @topics@ (consumer_group, topic, partition_count, start_policy)
         VALUES ($1, $2, 0, '') {}",
        (dialect.on_conflict_keep)("topic")
    );
    let lock = "SELECT partition_count FROM @topics@ WHERE consumer_group = $1 AND topic = $2 @lock@";
    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
    for topic in topics {
        let key = [store.group().into(), (&**topic).into()];
        transaction.execute(&insert, &key).await?;
        transaction.fetch(lock, &key).await?;
    }
    Ok(())
}

/// See [`oncesink_engine::internal::store::controls::OperatorControls::end_pauses`].
pub(super) async fn end_pauses(
    store: &dyn OwnTables,
    scopes: &[PauseScope],
    reason: &str,
) -> Result<(), Failure> {
    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
    let events = changed_scopes(&mut pauses(store, &mut *transaction).await?, scopes.iter(), None);
    write_moves(store, &mut *transaction, &EventKind::Resumed.with_reason(reason), &events).await?;
    store.finish(transaction).await
}

/// Reads the pauses that apply to partitions without a row.
pub(super) async fn pauses(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
) -> Result<Pauses, Failure> {
    let mut groups = BTreeMap::new();
    add_pauses(EventQuery::of(&PAUSE_KINDS).group(store.group()).read(transaction).await?, &mut groups);
    Ok(groups.into_values().next().unwrap_or_default())
}

/// The kinds of the events that begin and end pauses.
pub(super) const PAUSE_KINDS: [EventKind; 2] = [EventKind::Paused, EventKind::Resumed];

/// Applies events of those kinds to the pauses of their consumer groups.
pub(super) fn add_pauses(events: Vec<LoggedEvent>, groups: &mut BTreeMap<String, Pauses>) {
    for logged in events {
        let is_pause = logged.event.kind() == EventKind::Paused;
        // A pause with an offset is that of a single row, and is stored in the row.
        if is_pause && logged.old_offset.is_some() {
            continue;
        }
        let reason = is_pause.then(|| stored_reason(&logged.who, &logged.event.reason()));
        groups.entry(logged.group).or_default().set(&PauseScope::from_stored(logged.place), reason);
    }
}

/// Groups new rows, given as partition and offset, by the reason of the pause that applies to them.
pub(super) fn by_pause<'p>(
    pauses: &'p Pauses,
    topic: &Arc<str>,
    rows: &[(i32, i64)],
) -> BTreeMap<Option<&'p str>, Vec<(i32, i64)>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for row in rows {
        let scope = PauseScope::Partition(TopicPartition::new(Arc::clone(topic), row.0));
        groups.entry(pauses.reason(&scope)).or_default().push(*row);
    }
    groups
}
