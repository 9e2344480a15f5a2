//! The SQL for the `dead-letters` commands. See [`oncesink_engine::letters`].
//!
//! Invariant: a status changes only from `new`, and always together with an event. This module must not
//! change `last_seen` or `attempts`, which record when a sink rejected the record.

use async_trait::async_trait;
use oncesink_engine::internal::store::controls::{EventFilter, StoredEvent};
use oncesink_engine::internal::store::events::{Event, EventKind};
use oncesink_engine::internal::store::halts::HaltKind;
use oncesink_engine::letters::{
    DISCARDED, DeadLetterContent, DeadLetterFilter, DeadLetterMetadata, DeadLetterStore, DeadLetterTally,
    OffsetHistory, REPLAYED, ReplayOperations,
};
use oncesink_engine::position::{Interval, after};
use oncesink_engine::store::operator_rules::OffsetMove;
use oncesink_engine::{Class, Failure, TopicPartition};

use super::events::{LoggedEvent, recent_events, write_event, write_moves};
use super::operator::LOCK_TIMEOUT;
use super::rows::list;
use super::{
    EventQuery, QueryParameter, ResultRow, Session, SqlStore, SqlTransaction, write_event_with_rows,
};

/// The condition that selects one partition in any of oncesink's tables.
const PARTITION: &str = "consumer_group = $1 AND topic = $2 AND partition_id = $3";

/// Implements the dead letter operations for a store with SQL tables.
pub struct SqlDeadLetterStore<'s, S>(pub &'s S);

impl<S: SqlStore> SqlDeadLetterStore<'_, S> {
    /// Returns the parameters of [`PARTITION`].
    fn partition<'v>(&'v self, place: &'v TopicPartition) -> Vec<QueryParameter<'v>> {
        vec![self.0.group().into(), (&*place.topic).into(), place.partition.into()]
    }

    async fn query(&self, query: &str, values: &[QueryParameter<'_>]) -> Result<Vec<ResultRow>, Failure> {
        let mut transaction = self.0.begin_read().await?;
        let rows = transaction.fetch(query, values).await?;
        self.0.finish(transaction).await?;
        Ok(rows)
    }

    /// Returns the query for the events that [`history`] takes.
    fn history_events(&self, place: &TopicPartition) -> EventQuery {
        EventQuery::of(&[EventKind::Reset, EventKind::Replayed]).group(self.0.group()).partition(place)
    }
}

#[async_trait]
impl<S: SqlStore> DeadLetterStore for SqlDeadLetterStore<'_, S> {
    async fn count(&self, selection: &DeadLetterFilter) -> Result<Vec<DeadLetterTally>, Failure> {
        let mut values = vec![self.0.group().into()];
        let query = format!(
            "SELECT topic, partition_id, reason, target_column, count(*)
             FROM @dead_letters@
             WHERE consumer_group = $1 {}
             GROUP BY topic, partition_id, reason, target_column
             ORDER BY topic, partition_id",
            conditions(selection, &mut values)
        );
        let count = |row: &ResultRow| {
            Ok(DeadLetterTally {
                place: row.partition(0)?,
                reason: row.text(2)?,
                column: row.maybe_text(3)?,
                letters: row.int(4)?,
            })
        };
        self.query(&query, &values).await?.iter().map(count).collect()
    }

    async fn list(
        &self,
        selection: &DeadLetterFilter,
        place: &TopicPartition,
        Interval { from, to }: Interval,
        limit: usize,
    ) -> Result<Vec<DeadLetterMetadata>, Failure> {
        let mut values = self.partition(place);
        let query = format!(
            "SELECT record_offset, status, reason, sql_state, target_table, target_column, attempts, {},
                    COALESCE(length(record_key), 0) + COALESCE(length(record_value), 0) + COALESCE(length(record_headers), 0)
             FROM @dead_letters@
             WHERE {PARTITION} AND record_offset >= {from} AND record_offset < {to} {}
             ORDER BY record_offset
             LIMIT {limit}",
            (S::DIALECT.milliseconds)("last_seen"),
            conditions(selection, &mut values)
        );

        let letter = |row: &ResultRow| {
            Ok(DeadLetterMetadata {
                offset: row.int(0)?,
                status: row.text(1)?,
                reason: row.text(2)?,
                sql_state: row.maybe_text(3)?,
                table: row.maybe_text(4)?,
                column: row.maybe_text(5)?,
                attempts: row.int(6)?,
                last_seen: row.int(7)?,
                bytes: row.int(8)?,
            })
        };
        self.query(&query, &values).await?.iter().map(letter).collect()
    }

    async fn contents(
        &self,
        place: &TopicPartition,
        offsets: &[i64],
    ) -> Result<Vec<DeadLetterContent>, Failure> {
        let query = format!(
            "SELECT record_offset, {}, record_key, record_value, record_headers
             FROM @dead_letters@
             WHERE {PARTITION} AND record_offset IN ({})
             ORDER BY record_offset",
            (S::DIALECT.milliseconds)("record_timestamp"),
            list(offsets)
        );
        let content = |row: ResultRow| {
            Ok(DeadLetterContent {
                offset: row.int(0)?,
                timestamp: row.maybe_int(1)?,
                key: row.maybe_bytes(2)?,
                value: row.maybe_bytes(3)?,
                headers: row.maybe_bytes(4)?,
            })
        };
        self.query(&query, &self.partition(place)).await?.into_iter().map(content).collect()
    }

    async fn discard(&self, selection: &DeadLetterFilter, why: &str) -> Result<u64, Failure> {
        let mut places: Vec<TopicPartition> =
            self.count(selection).await?.into_iter().map(|count| count.place).collect();
        places.dedup();
        let (mut transaction, mut all) = (self.0.begin_with_lock_timeout(LOCK_TIMEOUT).await?, 0);
        for place in places {
            let mut values = self.partition(&place);
            let statement = format!(
                "UPDATE @dead_letters@ SET status = '{DISCARDED}' WHERE {PARTITION} AND status = 'new' {}",
                conditions(selection, &mut values)
            );
            let letters = transaction.execute(&statement, &values).await?;
            if letters > 0 {
                let event = Event::Discarded { count: letters, explanation: why.to_owned() };
                write_event(self.0, &mut transaction, &place, &event).await?;
            }
            all += letters;
        }
        self.0.finish(transaction).await?;
        Ok(all)
    }

    async fn delete(&self, place: &TopicPartition, offsets: &[i64], why: &str) -> Result<u64, Failure> {
        let statement = format!(
            "DELETE FROM @dead_letters@ WHERE {PARTITION} AND record_offset IN ({}) AND status <> 'new'",
            list(offsets)
        );

        let mut transaction = self.0.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
        let deleted = transaction.execute(&statement, &self.partition(place)).await.map_err(|failure| {
            match failure.sql_state.as_deref() {
                // These mean a missing privilege in Postgres, and in MySQL and MariaDB.
                Some("42501" | "42000") => {
                    failure.context("this command needs the DELETE privilege on oncesink_dead_letters")
                }
                _ => failure,
            }
        })?;

        if deleted > 0 {
            let range = OffsetMove {
                place: place.clone(),
                old: offsets.first().copied(),
                new: offsets.last().copied().map(after),
            };
            let event = Event::DeadLettersDeleted { count: deleted, explanation: why.to_owned() };
            write_moves(self.0, &mut transaction, &event, &[range]).await?;
        }

        self.0.finish(transaction).await?;
        Ok(deleted)
    }

    async fn history(&self, place: &TopicPartition) -> Result<Option<OffsetHistory>, Failure> {
        // Read the events first. A reset between the two queries then shows up as a change when the history
        // is read again under the lock.
        let events = self.history_events(place).read_from(self.0).await?;
        history(&self.query(&offset_query(), &self.partition(place)).await?, &events)
    }

    /// After too many bad records, a replay is part of the repair, so that stop does not count.
    async fn is_paused(&self, place: &TopicPartition) -> Result<bool, Failure> {
        let halt = halt_of(&self.query(&state_query(), &self.partition(place)).await?)?;
        Ok(matches!(halt, Some(HaltKind::Paused | HaltKind::StrayCommit)))
    }

    async fn read_events(&self, filter: &EventFilter) -> Result<Vec<StoredEvent>, Failure> {
        recent_events(self.0, filter, usize::MAX).await
    }

    fn records_replaced_logs(&self) -> bool {
        true
    }
}

#[async_trait]
impl<S: SqlStore> ReplayOperations<S::Tx> for SqlDeadLetterStore<'_, S> {
    async fn lock(&self, tx: &mut S::Tx, place: &TopicPartition) -> Result<Option<OffsetHistory>, Failure> {
        let row = S::fetch(tx, &format!("{} @lock@", offset_query()), &self.partition(place)).await?;
        history(&row, &self.history_events(place).read_in(&mut Session::with_rows::<S>(tx)).await?)
    }

    async fn prepare_stop(
        &self,
        tx: &mut S::Tx,
        place: &TopicPartition,
        reason: &str,
    ) -> Result<bool, Failure> {
        // The stop would hide a pause from `mark`.
        let halt = halt_of(&S::fetch(tx, &state_query(), &self.partition(place)).await?)?;
        if matches!(halt, Some(HaltKind::Paused | HaltKind::StrayCommit)) {
            return Err(just_paused());
        }

        self.0.prepare_stop(tx, place, reason).await
    }

    async fn mark(
        &self,
        tx: &mut S::Tx,
        place: &TopicPartition,
        offsets: &[i64],
        note: &str,
    ) -> Result<u64, Failure> {
        let values = self.partition(place);
        // The caller has locked the partition's row, so a pause either shows here or waits for this
        // transaction.
        if halt_of(&S::fetch(tx, &state_query(), &values).await?)? == Some(HaltKind::Paused) {
            return Err(just_paused());
        }
        let statement = format!(
            "UPDATE @dead_letters@ SET status = '{REPLAYED}'
             WHERE {PARTITION} AND record_offset IN ({}) AND status = 'new'",
            list(offsets)
        );
        let marked = S::execute(tx, &statement, &values).await?;
        write_event_with_rows(self.0, tx, place, &Event::parse(EventKind::Replayed, note)).await?;
        Ok(marked)
    }
}

fn offset_query() -> String {
    format!("SELECT last_offset, topic_id, sink FROM @offsets@ WHERE {PARTITION}")
}

fn state_query() -> String {
    format!("SELECT state, state_reason FROM @offsets@ WHERE {PARTITION}")
}

fn just_paused() -> Failure {
    Failure::new(Class::Transient, "the partition has just been paused")
}

fn halt_of(row: &[ResultRow]) -> Result<Option<HaltKind>, Failure> {
    let Some(row) = row.first() else { return Ok(None) };
    Ok(HaltKind::of(row.maybe_text(0)?.as_deref(), row.maybe_text(1)?.as_deref()))
}

fn history(row: &[ResultRow], events: &[LoggedEvent]) -> Result<Option<OffsetHistory>, Failure> {
    let Some(row) = row.first() else { return Ok(None) };
    let (mut resets, mut replays) = (Vec::new(), 0);
    for logged in events {
        if logged.event.kind() == EventKind::Replayed {
            replays += 1;
        } else {
            // A partition that a reset removed starts at its beginning when it is created again.
            resets.push((logged.at, logged.new_offset.unwrap_or(0)));
        }
    }
    Ok(Some(OffsetHistory {
        offset: row.int(0)?,
        topic_id: row.maybe_text(1)?,
        sink: row.maybe_text(2)?,
        resets,
        replays,
    }))
}

/// Returns the conditions of a selection, each starting with AND, and appends their parameters to `values`.
fn conditions<'v>(selection: &'v DeadLetterFilter, values: &mut Vec<QueryParameter<'v>>) -> String {
    let mut equal = |columns: [(&str, Option<QueryParameter<'v>>); 3]| -> Vec<String> {
        let given = columns.into_iter().filter_map(|(column, value)| {
            values.push(value?);
            Some(format!("{column} = ${}", values.len()))
        });
        given.collect()
    };
    let text = |text: &'v Option<String>| text.as_deref().map(QueryParameter::from);
    let DeadLetterFilter { places, reason, column, status, .. } = selection;
    let mut all =
        equal([("reason", text(reason)), ("target_column", text(column)), ("status", text(status))]);
    let places = places.iter().map(|(topic, partition, offset)| {
        let (partition, offset) = (partition.map(QueryParameter::from), offset.map(QueryParameter::from));
        equal([
            ("topic", Some(topic.as_str().into())),
            ("partition_id", partition),
            ("record_offset", offset),
        ])
        .join(" AND ")
    });
    all.extend(places.reduce(|any, place| format!("{any} OR {place}")));
    all.iter().map(|condition| format!("AND ({condition})")).collect::<Vec<_>>().join(" ")
}
