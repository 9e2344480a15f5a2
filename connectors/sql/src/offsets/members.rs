//! Reads and records the tables that are in use, which include the members of table patterns.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::internal::members::{JoiningTable, Membership, has_pattern, with_members};
use oncesink_engine::internal::store::events::{Event, EventKind};
use oncesink_engine::internal::store::pauses::PauseScope;
use oncesink_engine::{Class, Failure, TopicPartition};

use super::events::{EventQuery, write_event};
use super::{OwnTables, Session, history, initial_rows, keys};

/// The tables that are in use, by consumer group and topic.
#[derive(Default)]
pub(super) struct TablesInUse(BTreeMap<(String, String), BTreeSet<String>>);

impl TablesInUse {
    /// Reads the tables of one consumer group, or of all.
    pub(super) async fn read(session: &mut Session<'_>, group: Option<&str>) -> Result<Self, Failure> {
        let query = EventQuery::of(&[EventKind::TableUsed, EventKind::TableDropped]).group(group);

        let mut in_use = Self::default();
        for logged in query.read_in(session).await? {
            let tables = in_use.0.entry((logged.group, logged.place.topic.to_string())).or_default();
            if logged.event.kind() == EventKind::TableUsed {
                tables.insert(logged.event.reason());
            } else {
                tables.remove(&logged.event.reason());
            }
        }
        Ok(in_use)
    }

    /// Reads the tables of all groups, but only if some offset row has a pattern.
    pub(super) async fn of_patterns(session: &mut Session<'_>, has_patterns: bool) -> Result<Self, Failure> {
        if has_patterns { Self::read(session, None).await } else { Ok(Self::default()) }
    }

    /// Returns each topic with each of its tables.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (&String, &String)> {
        self.0.iter().flat_map(|((_, topic), tables)| tables.iter().map(move |table| (topic, table)))
    }

    /// Adds the members of its patterns to the column `sink` of an offset row.
    pub(super) fn add_members(&self, group: &str, topic: &str, sink: &mut Option<String>) {
        if let Some(sink) = sink.as_mut().filter(|sink| has_pattern(sink)) {
            *sink =
                with_members(sink, self.0.get(&(group.to_owned(), topic.to_owned())).into_iter().flatten());
        }
    }
}

/// See [`Tables::membership`](oncesink_engine::tables::Tables::membership).
pub(crate) async fn read(session: &mut Session<'_>, group: &str) -> Result<Membership, Failure> {
    let mut membership = Membership { keys: keys::read(session, group).await?, ..Membership::default() };
    for (topic, table) in TablesInUse::read(session, Some(group)).await?.pairs() {
        membership.in_use.entry(table.clone()).or_default().insert(topic.clone());
    }

    for (place, history) in history::read(session, Some(group)).await?.into_values().flatten() {
        if history.was_taken_over {
            membership.taken_over.insert(place.topic.to_string());
        }
        if history.was_reset_before_start {
            membership.reread.insert(place.topic.to_string());
        }
    }
    Ok(membership)
}

/// See [`Tables::join`](oncesink_engine::tables::Tables::join).
pub(super) async fn join(store: &dyn OwnTables, tables: &[JoiningTable]) -> Result<(), Failure> {
    let mut counts = Vec::new();
    for joining in tables {
        counts.push(if joining.counts_rows { count(store, joining).await? } else { None });
    }

    // If another process has written rows before they were counted, it has recorded the table by now.
    let mut transaction = store.begin_write().await?;
    let in_use = TablesInUse::read(&mut Session::Locked(&mut *transaction), Some(store.group())).await?;
    let in_use = BTreeSet::from_iter(in_use.pairs());

    for (JoiningTable { topic, table, .. }, count) in tables.iter().zip(counts) {
        if in_use.contains(&(topic, &table.name)) {
            continue;
        }

        // The count may include the rows of another topic that has joined the table meanwhile.
        if let Some(count) = count.filter(|_| in_use.iter().all(|(_, name)| **name != table.name)) {
            write_event(store, &mut *transaction, &PauseScope::Topic(topic.as_str().into()).stored(), &count)
                .await?;
        }

        // The event concerns the whole topic, and every topic has partition 0.
        let place = TopicPartition::new(topic.as_str(), 0);
        write_event(store, &mut *transaction, &place, &EventKind::TableUsed.with_reason(&table.name)).await?;
    }
    store.finish(transaction).await
}

/// Returns the event with the number of rows in a table, unless they cannot be counted.
async fn count(store: &dyn OwnTables, joining: &JoiningTable) -> Result<Option<Event>, Failure> {
    let counted = async {
        let (transaction, event) = initial_rows::count(store, &joining.table).await?;
        store.finish(transaction).await.map(|()| event)
    };

    match counted.await {
        Err(failure) if matches!(failure.class, Class::Transient | Class::WrongServer) => Err(failure),
        // A role that may only insert must still be able to run the sink.
        Err(failure) => {
            tracing::info!(
                "the rows of {} were not counted, so verify will assume that it may have earlier rows: {failure}",
                joining.table.name
            );
            Ok(None)
        }
        Ok(event) => Ok(Some(event)),
    }
}
