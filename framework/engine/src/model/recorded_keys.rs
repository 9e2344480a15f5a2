//! The record of the keys by which a consumer group finds its rows, so that a key never changes unasked.
//!
//! Invariant: a sink is [checked](check_keys) each time it is opened, and a writer records the keys before it
//! writes a row with them.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::error::Failure;
use crate::model::sink::SinkFacts;
use crate::model::store::Store;
use crate::model::store::events::TableKeys;

/// The keys that a consumer group has recorded last.
#[derive(Debug, Default)]
pub struct RecordedKeys {
    /// The key is the topic and the table.
    by_topic: BTreeMap<(String, String), TableKeys>,
    /// The last keys of each table that include an inferred one, from any topic, unless that topic has
    /// since given the inferred key up.
    inferred: BTreeMap<String, TableKeys>,
}

impl RecordedKeys {
    /// Adds the keys of the next event.
    pub fn push(&mut self, topic: &str, keys: TableKeys) {
        let before = self.of_topic(topic, &keys.table).and_then(|before| before.inferred.as_ref());
        let has_chosen_another = before.is_some_and(|before| !keys.named.contains(before));

        if keys.inferred.is_some() {
            self.inferred.insert(keys.table.clone(), keys.clone());
        } else if has_chosen_another {
            self.inferred.remove(&keys.table);
        }
        self.by_topic.insert((topic.to_owned(), keys.table.clone()), keys);
    }

    /// Returns the keys with which those of a topic must be compared. A new topic is expected to carry the
    /// primary key that the other topics of its table have used.
    pub fn earlier(&self, topic: &str, table: &str) -> Option<&TableKeys> {
        self.of_topic(topic, table).or_else(|| self.inferred.get(table))
    }

    /// Returns whether these keys need no new event.
    pub fn contains(&self, topic: &str, keys: &TableKeys) -> bool {
        self.of_topic(topic, &keys.table).map_or(keys.is_empty(), |recorded| recorded == keys)
    }

    fn of_topic(&self, topic: &str, table: &str) -> Option<&TableKeys> {
        self.by_topic.get(&(topic.to_owned(), table.to_owned()))
    }
}

/// Compares the keys of a newly opened sink with the recorded ones. Returns those that are not recorded yet,
/// each with its topic.
///
/// # Errors
/// Returns `SickObject` if the sink must not write, or the failure of the store.
pub async fn check_keys<S: Store>(
    store: &S,
    sink: &dyn SinkFacts,
    topics: &BTreeSet<String>,
) -> Result<Vec<(String, TableKeys)>, Failure> {
    // A table that is missing for a moment must not lose its record.
    let keys_of = |topic: &str| sink.table_keys(topic).into_iter().filter(|keys| !keys.is_empty());
    let topics = Vec::from_iter(topics.iter().filter(|topic| keys_of(topic).next().is_some()));
    let Some(tables) = store.tables().filter(|_| !topics.is_empty()) else { return Ok(Vec::new()) };

    let recorded = tables.recorded_keys().await?;
    let mut new = Vec::new();
    for topic in topics {
        sink.check_keys(topic, &recorded)?;
        new.extend(
            keys_of(topic).filter(|keys| !recorded.contains(topic, keys)).map(|keys| (topic.clone(), keys)),
        );
    }
    Ok(new)
}

/// Does the same as [`check_keys`], and records the new keys.
pub(crate) async fn check_and_record_keys<S: Store>(
    store: &S,
    sink: &dyn SinkFacts,
    topics: &BTreeSet<String>,
) -> Result<(), Failure> {
    let new = check_keys(store, sink, topics).await?;
    match store.tables() {
        Some(tables) if !new.is_empty() => tables.record_keys(new).await,
        _ => Ok(()),
    }
}
