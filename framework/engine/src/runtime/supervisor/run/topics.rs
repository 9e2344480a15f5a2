//! Tracks the subscribed topics, and notices when one of them is missing, unreadable or recreated.

use std::collections::HashMap;
use std::sync::Arc;

use crate::clients::kafka::{TopicFacts, TopicState};
use crate::model::topics::Topics;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::new_topics::NewTopic;
use crate::runtime::supervisor::stalls::{REFUSED, StallCause, StallScope};
use crate::runtime::supervisor::subscription::Subscription;

pub(super) struct SubscribedTopics {
    /// The names and patterns in the configuration.
    selection: Topics,
    /// The subscribed topics. The list grows when a new topic matches a pattern.
    subscription: Subscription,
    /// The ids of the claimed topics, or `None` if the brokers reported none.
    ids: HashMap<Arc<str>, Option<String>>,
}

impl SubscribedTopics {
    pub(super) fn new(selection: Topics, subscription: Subscription) -> Self {
        Self { selection, subscription, ids: HashMap::new() }
    }

    pub(super) fn subscription(&self) -> &Subscription {
        &self.subscription
    }

    pub(super) fn add(&self, new_topics: Vec<NewTopic>) {
        for NewTopic { topic, target } in new_topics {
            self.subscription.add(topic, target);
        }
    }

    /// Raises or clears the stall of a topic that is missing or unreadable. A topic that only matched a
    /// pattern is allowed to disappear.
    pub(super) fn update_stall(&self, TopicFacts { name, state }: &TopicFacts, live: &LiveSink) {
        let scope = StallScope::Topic(Arc::clone(name));

        match state {
            TopicState::Exists { .. } => live.clear_stall(&scope, StallCause::Topic),
            TopicState::Error(reason) => live.raise_stall(scope, StallCause::Topic, REFUSED, reason, ""),
            // Some brokers do not know a topic right after it was created, so this is logged only if it
            // lasts.
            TopicState::Unknown if self.selection.is_named(name) => live.report_missing_topic(name),
            // A claim that was in progress when the topic was deleted may have raised a stall.
            TopicState::Unknown => live.clear_stall(&scope, StallCause::Topic),
        }
    }

    /// Remembers the id under which a topic was claimed. It is empty if the brokers reported none.
    pub(super) fn on_claimed(&mut self, name: &Arc<str>, id: &str) {
        self.ids.insert(Arc::clone(name), (!id.is_empty()).then(|| id.to_owned()));
    }

    /// Returns the id under which a topic was last claimed, if the brokers reported one.
    pub(super) fn claimed_id(&self, name: &str) -> Option<String> {
        self.ids.get(name).cloned().flatten()
    }

    /// Compares a topic's id with the claimed one. If the topic was recreated, the stored offsets do not
    /// apply to it, and the result is the reason for stopping its partitions.
    pub(super) fn check_id(&mut self, name: &str, id: &str) -> Option<String> {
        // If the brokers were upgraded and now report ids, the next claim stores this one.
        let known = self.ids.get_mut(name)?.get_or_insert_with(|| id.to_owned());
        if known == id {
            return None;
        }

        let reason = format!("the topic was deleted and created again: its id was {known} and is now {id}");
        self.ids.remove(name);
        Some(reason)
    }
}
