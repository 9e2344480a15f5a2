//! Reads and writes the `new_field` events, each of which records the first occurrence of a field that had no
//! column.
//!
//! Invariant: the processes of a consumer group take turns, so that they record each name once, and together
//! keep to the limit for a table.

use std::collections::BTreeMap;
use std::time::{Duration, UNIX_EPOCH};

use oncesink_engine::Failure;
use oncesink_engine::internal::names;
use oncesink_engine::internal::store::events::{Event, EventKind};
use oncesink_engine::internal::store::pauses::PauseScope;
use oncesink_engine::internal::unknown_fields::{FieldNames, RecentField, TopicField};

use super::OwnTables;
use super::events::{EventQuery, LoggedEvent, write_event};

/// It is short, because the transaction occupies a connection that the writers may need.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);
const DAY_MS: i64 = 86_400_000;

/// See [`Tables::record_new_fields`](oncesink_engine::tables::Tables::record_new_fields).
pub(super) async fn record(store: &dyn OwnTables, fields: &[TopicField]) -> Result<(), Failure> {
    let query = || EventQuery::of(&[EventKind::NewField]).group(store.group());

    // After a restart, all fields are usually recorded, and no lock is needed.
    if fields.is_empty() || unrecorded(fields, query().read_from(store).await?).is_empty() {
        return Ok(());
    }

    let mut transaction = store.begin_with_lock_timeout(LOCK_TIMEOUT).await?;
    transaction.lock_name(&format!("new fields of {}", store.group())).await?;
    let new = unrecorded(fields, query().read(&mut *transaction).await?);
    for (topic, field) in &new {
        let place = PauseScope::Topic(topic.clone()).stored();
        write_event(store, &mut *transaction, &place, &Event::NewField(field.clone())).await?;
    }
    store.finish(transaction).await?;

    for (topic, new) in &new {
        let (field, outcome) = (names::kept_field(&new.field), new.outcome.label());
        tracing::info!("{topic}: the field {field} is new to table {}, and was {outcome}", new.table);
    }
    Ok(())
}

/// Returns the fields that need an event in addition to these.
fn unrecorded(fields: &[TopicField], events: Vec<LoggedEvent>) -> Vec<TopicField> {
    let mut names = FieldNames::default();
    for logged in events {
        if let Event::NewField(recorded) = logged.event {
            names.insert(&recorded);
        }
    }
    fields.iter().filter(|(_, field)| names.insert(field)).cloned().collect()
}

/// Adds events to the new fields of their consumer groups, and removes the fields that are no longer recent.
pub(super) fn update_recent(events: Vec<LoggedEvent>, by_group: &mut BTreeMap<String, Vec<RecentField>>) {
    for logged in events {
        if let Event::NewField(new) = logged.event {
            let field = RecentField { at_ms: logged.at, topic: logged.place.topic.to_string(), new };
            by_group.entry(logged.group).or_default().push(field);
        }
    }

    let now_ms = i64::try_from(UNIX_EPOCH.elapsed().unwrap_or_default().as_millis()).unwrap_or(i64::MAX);
    for fields in by_group.values_mut() {
        fields.retain(|field| field.at_ms > now_ms - RecentField::DAYS * DAY_MS);
    }
}
