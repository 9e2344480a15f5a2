//! The topics that a sink currently reads, each with its target.
//!
//! Invariant: this one list determines the group subscription, the topics that are checked every second, and
//! the targets that claims store. It only grows while a Kafka client exists. A deleted topic stays in it, so
//! that a recreated one is recognized by its new id.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::model::preview::Origin;

/// The subscribed topics and their targets. The supervisor, the claimer and the search for new topics share
/// it, and it outlives a Kafka client.
#[derive(Clone, Debug, Default)]
pub(crate) struct Subscription {
    targets: Arc<Mutex<BTreeMap<Arc<str>, Arc<str>>>>,
    /// The origin columns of the topics whose rows identify their source records.
    origins: Arc<Mutex<BTreeMap<Arc<str>, Origin>>>,
}

impl Subscription {
    pub(crate) fn new(targets: BTreeMap<Arc<str>, Arc<str>>) -> Self {
        Self { targets: Arc::new(Mutex::new(targets)), origins: Arc::default() }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Arc<str>, Arc<str>>> {
        self.targets.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns all topics, sorted by name.
    pub(crate) fn topics(&self) -> Vec<Arc<str>> {
        self.lock().keys().cloned().collect()
    }

    /// Returns the sink's name and the resolved target of a topic, in the form that its offset rows store.
    pub(crate) fn target(&self, topic: &str) -> Option<Arc<str>> {
        self.lock().get(topic).cloned()
    }

    pub(crate) fn contains(&self, topic: &str) -> bool {
        self.lock().contains_key(topic)
    }

    pub(crate) fn add(&self, topic: Arc<str>, target: Arc<str>) {
        self.lock().insert(topic, target);
    }

    /// Removes a topic while no Kafka client exists. Returns whether it was in the list.
    pub(crate) fn withhold(&self, topic: &str) -> bool {
        self.lock().remove(topic).is_some()
    }

    /// Records the columns that identify the source records of a topic's rows.
    pub(crate) fn note_origin(&self, topic: &Arc<str>, origin: Option<Origin>) {
        if let Some(origin) = origin {
            self.origins.lock().unwrap_or_else(PoisonError::into_inner).insert(Arc::clone(topic), origin);
        }
    }

    /// Returns the columns that identify the source records of a topic's rows, if it has any.
    pub(crate) fn origin(&self, topic: &str) -> Option<Origin> {
        self.origins.lock().unwrap_or_else(PoisonError::into_inner).get(topic).cloned()
    }
}
