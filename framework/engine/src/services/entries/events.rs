//! The audit log.
//!
//! Invariant: an event is written in the change that it describes, and is never changed.

use super::change::Change;
use super::stored::{self, EventEntry};
use super::{GroupEntries, keys};
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::controls::{ALL_PARTITIONS, EventFilter, StoredEvent};
use crate::model::store::operator_rules::OffsetMove;

impl Change {
    /// Adds an event for each of the moves.
    pub(super) async fn add_events(
        &mut self,
        kind: &str,
        reason: &str,
        moves: &[OffsetMove],
    ) -> Result<(), Failure> {
        if moves.is_empty() {
            return Ok(());
        }

        let counter = self.entries.keys.last_event_id();
        let mut id: i64 = self.read(&counter).await?.unwrap_or(0);
        for moved in moves {
            id += 1;
            let event = EventEntry {
                id,
                at: stored::now(),
                who: self.entries.who.to_string(),
                topic: moved.place.topic.to_string(),
                partition: moved.place.partition,
                kind: kind.to_owned(),
                old_offset: moved.old,
                new_offset: moved.new,
                reason: reason.to_owned(),
            };
            self.put(self.entries.keys.event(id), &event)?;
        }

        self.put(counter, &id)
    }

    /// Adds an event that has no offsets.
    pub(super) async fn add_event(
        &mut self,
        kind: &str,
        reason: &str,
        place: &TopicPartition,
    ) -> Result<(), Failure> {
        self.add_events(kind, reason, &[OffsetMove { place: place.clone(), old: None, new: None }]).await
    }
}

impl GroupEntries {
    /// Returns the group's latest `limit` events that have the filter's kinds and places, the newest first.
    pub(super) async fn recent_events(
        &self,
        filter: &EventFilter,
        limit: usize,
    ) -> Result<Vec<StoredEvent>, Failure> {
        let (mut range, mut events) = (self.keys.all(keys::EVENT), Vec::new());
        while !range.is_empty() && events.len() < limit {
            let page = self.next_page::<EventEntry>(&mut range).await?;
            let selected = page.into_iter().filter(|(_, event)| selects(filter, event));
            events.extend(selected.map(|(_, event)| StoredEvent {
                id: event.id,
                at_ms: event.at,
                who: event.who,
                group: self.group.to_string(),
                partition: Some(event.partition).filter(|number| *number != ALL_PARTITIONS),
                topic: stored::unless_empty(&event.topic),
                kind: event.kind,
                old_offset: event.old_offset,
                new_offset: event.new_offset,
                reason: event.reason,
            }));
        }

        events.truncate(limit);
        Ok(events)
    }
}

/// An event of the whole sink applies to every topic, and an event of a topic to each of its partitions.
fn selects(filter: &EventFilter, event: &EventEntry) -> bool {
    let applies_to = |(topic, partition): &(String, Option<i32>)| {
        *topic == event.topic
            && partition.is_none_or(|number| [number, ALL_PARTITIONS].contains(&event.partition))
    };
    (filter.kinds.is_empty() || filter.kinds.contains(&event.kind))
        && (filter.places.is_empty() || event.topic.is_empty() || filter.places.iter().any(applies_to))
}
