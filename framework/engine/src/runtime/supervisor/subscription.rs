//! The topics that a sink reads now, each with its target.
//!
//! Invariant: what the group is subscribed to, what is looked at every second and what claims name as a target is this one list. It only grows: a topic that
//! was deleted stays, so that one that is created again is recognised by its id.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::model::answers::Origin;

/// Shared by the supervisor, its claims and the look for topics that come later; outlives a client.
#[derive(Clone, Debug, Default)]
pub(crate) struct Subscription {
    targets: Arc<Mutex<BTreeMap<Arc<str>, Arc<str>>>>,
    /// Of the topics whose rows tell their records.
    origins: Arc<Mutex<BTreeMap<Arc<str>, Origin>>>,
}

impl Subscription {
    pub(crate) fn new(targets: BTreeMap<Arc<str>, Arc<str>>) -> Self {
        Self { targets: Arc::new(Mutex::new(targets)), origins: Arc::default() }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Arc<str>, Arc<str>>> {
        self.targets.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// All topics, sorted.
    pub(crate) fn topics(&self) -> Vec<Arc<str>> {
        self.lock().keys().cloned().collect()
    }

    /// The sink and the resolved target of a topic, as its rows bear it.
    pub(crate) fn target(&self, topic: &str) -> Option<Arc<str>> {
        self.lock().get(topic).cloned()
    }

    pub(crate) fn contains(&self, topic: &str) -> bool {
        self.lock().contains_key(topic)
    }

    pub(crate) fn add(&self, topic: Arc<str>, target: Arc<str>) {
        self.lock().insert(topic, target);
    }

    /// Remembers how the rows of a topic are listed.
    pub(crate) fn note_origin(&self, topic: &Arc<str>, origin: Option<Origin>) {
        if let Some(origin) = origin {
            self.origins.lock().unwrap_or_else(PoisonError::into_inner).insert(Arc::clone(topic), origin);
        }
    }

    /// How the rows of a topic are listed, if they tell.
    pub(crate) fn origin(&self, topic: &str) -> Option<Origin> {
        self.origins.lock().unwrap_or_else(PoisonError::into_inner).get(topic).cloned()
    }
}
