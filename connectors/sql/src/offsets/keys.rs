//! Reads and writes the `table_keys` events, which say by which keys a group finds its rows.

use crate::bookkeeping;
use oncesink_engine::Failure;
use oncesink_engine::internal::store::events::{Event, EventKind, TableKeys};
use oncesink_engine::internal::store::pauses::PauseScope;
use oncesink_engine::internal::tables::RecordedKeys;

use super::events::{EventQuery, write_event};
use super::{OwnTables, Session};

/// Returns the keys that a group has recorded.
pub(crate) async fn read(session: &mut Session<'_>, group: &str) -> Result<RecordedKeys, Failure> {
    let mut recorded = RecordedKeys::default();
    for logged in EventQuery::of(&[EventKind::TableKeys]).group(group).read_in(session).await? {
        let Event::TableKeys(keys) = logged.event else {
            return Err(Failure::fatal(format!(
                "a {} row in {} has been edited and cannot be read; delete that row",
                EventKind::TableKeys.name(),
                bookkeeping::EVENTS
            )));
        };
        recorded.push(&logged.place.topic, keys);
    }
    Ok(recorded)
}

/// Records the keys of each topic, unless they are already recorded.
pub(super) async fn record(store: &dyn OwnTables, keys: Vec<(String, TableKeys)>) -> Result<(), Failure> {
    let mut transaction = store.begin_write().await?;
    let recorded = read(&mut Session::Locked(&mut *transaction), store.group()).await?;

    for (topic, keys) in keys {
        if !recorded.contains(&topic, &keys) {
            let place = PauseScope::Topic(topic.into()).stored();
            write_event(store, &mut *transaction, &place, &Event::TableKeys(keys)).await?;
        }
    }
    store.finish(transaction).await
}
