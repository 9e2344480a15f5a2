//! The ids under which the consumer fetches its topics.
//!
//! If a topic is deleted and created again, librdkafka adopts the new id and keeps its position. It then
//! delivers records of the new topic as if they continued the old one. Since Kafka 3.1, it fetches by id, so
//! it receives no such record before it has adopted that id.
//!
//! librdkafka reveals its ids only in a debug line, which it queues just before it adopts one. Whoever empties
//! the log's queue after a poll therefore knows every id under which the polled records can have been
//! fetched. This needs no request and no other thread.
//!
//! Invariant: a topic for which no id is logged passes every check. That leaves it to the supervisor, which
//! asks the brokers once a second.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};

use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::Consumer;
use rdkafka::{ClientConfig, ClientContext};

use super::ffi::{LogLine, LogQueue, SharedClient, WakePipe};
use super::monitor::locked;

/// The value of librdkafka's property `debug` that enables the line.
const DEBUG_CONTEXT: &str = "metadata";
/// The id that consists of zeros, which means that the brokers report none.
const NO_ID: &str = "AAAAAAAAAAAAAAAAAAAAAA";

/// Makes a client log its topic ids. Returns the user's own value of `debug`.
pub(super) fn enable_logging(config: &mut ClientConfig) -> String {
    let users_contexts = config.get("debug").unwrap_or_default().to_owned();

    let mut contexts = Vec::from_iter(split(&users_contexts));
    contexts.push(DEBUG_CONTEXT);
    config.set("debug", contexts.join(",")).set_log_level(RDKafkaLogLevel::Debug);
    users_contexts
}

fn split(contexts: &str) -> impl Iterator<Item = &str> {
    contexts.split(',').map(str::trim).filter(|context| !context.is_empty())
}

/// Reads the consumer's log. It keeps the topic ids, and passes the lines on to the client's context.
#[derive(Debug)]
pub(crate) struct ConsumerTopicIds {
    log: LogQueue,
    /// The user's own value of `debug`.
    users_contexts: String,
    history: Mutex<TopicIdHistory>,
}

impl ConsumerTopicIds {
    /// Takes over the log of a client that has not subscribed yet. It writes to `wake` when a line arrives.
    pub(super) fn of(client: &SharedClient, wake: Arc<WakePipe>, users_contexts: String) -> Option<Self> {
        Some(Self { log: LogQueue::of(client, wake)?, users_contexts, history: Mutex::default() })
    }

    /// Reads the lines that have been logged so far, and returns every id that the consumer has adopted.
    pub(crate) fn read(&self) -> MutexGuard<'_, TopicIdHistory> {
        // The lock comes first, so that no other thread holds a line that it has not recorded yet.
        let mut history = locked(&self.history);

        while let Some(line) = self.log.poll() {
            if let Some((topic, id)) = adopted_id(&line) {
                history.add(topic, id);
            }
            if !is_added(&line.contexts, &self.users_contexts) {
                self.log.client().context().log(line.level, &line.facility, line.message.trim());
            }
        }
        history
    }
}

/// Returns the topic and its new id, if the line is `Topic orders changed id from OLD to NEW`.
fn adopted_id(line: &LogLine) -> Option<(&str, &str)> {
    if line.facility != "METADATA" {
        return None;
    }

    let (before, ids) = line.message.split_once(" changed id from ")?;
    let (_, topic) = before.rsplit_once("Topic ")?;
    let (_, id) = ids.split_once(" to ")?;
    Some((topic, id))
}

/// Returns whether a line with these contexts is logged only because of [`enable_logging`].
fn is_added(contexts: &str, users_contexts: &str) -> bool {
    let enables_line = |wanted: &str| {
        wanted.eq_ignore_ascii_case("all")
            || split(contexts).any(|context| wanted.eq_ignore_ascii_case(context))
    };
    split(contexts).any(|context| context == DEBUG_CONTEXT) && !split(users_contexts).any(enables_line)
}

/// The ids that the consumer has adopted for each topic, in order.
#[derive(Debug, Default)]
pub(crate) struct TopicIdHistory(HashMap<String, Vec<String>>);

/// The topic id that a partition was claimed with, and the point in the history from which it must hold.
#[derive(Debug)]
pub(crate) struct ExpectedTopicId {
    /// This is `None` if the brokers reported no id to the claim. The consumer's first id then counts.
    claimed: Option<String>,
    since: usize,
}

impl ExpectedTopicId {
    /// Returns whether the brokers reported an id to the claim.
    pub(crate) fn is_claimed(&self) -> bool {
        self.claimed.is_some()
    }
}

impl TopicIdHistory {
    fn add(&mut self, topic: &str, id: &str) {
        let ids = self.0.entry(topic.to_owned()).or_default();
        if id != NO_ID && ids.last().is_none_or(|last| last != id) {
            ids.push(id.to_owned());
        }
    }

    /// Begins to expect the claimed id of a topic. Call this before the partition is assigned.
    pub(crate) fn expect(&self, topic: &str, claimed: Option<String>) -> ExpectedTopicId {
        let since = self.0.get(topic).map_or(0, |ids| ids.len().saturating_sub(1));
        ExpectedTopicId { claimed, since }
    }

    /// Returns whether the consumer has had no other id since the expectation began. Its current id alone
    /// proves nothing, because a broker with outdated metadata can change it back.
    pub(crate) fn has_only(&self, topic: &str, expected: &ExpectedTopicId) -> bool {
        let ids = self.0.get(topic).and_then(|ids| ids.get(expected.since..)).unwrap_or_default();
        let wanted = expected.claimed.as_ref().or(ids.first());
        ids.iter().all(|id| Some(id) == wanted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_other_id_since_the_hand_over_fails_the_check() {
        for (before, claimed, after, is_intact) in [
            (&[][..], Some("A"), &[][..], true),
            (&[], Some("A"), &["A"], true),
            (&["A"], Some("A"), &[NO_ID, "A"], true),
            (&["A", "B"], Some("B"), &[], true),
            (&[], None, &["A"], true),
            (&[], Some("A"), &["B"], false),
            (&["A"], Some("A"), &["B"], false),
            (&["A"], Some("A"), &["B", "A"], false),
            (&["A"], Some("B"), &["B"], false),
            (&["A"], None, &["B"], false),
        ] {
            let mut history = TopicIdHistory::default();
            before.iter().for_each(|id| history.add("t", id));
            let expected = history.expect("t", claimed.map(str::to_owned));
            after.iter().for_each(|id| history.add("t", id));
            history.add("other", "C");

            assert_eq!(history.has_only("t", &expected), is_intact, "{before:?}, {claimed:?}, {after:?}");
        }
    }

    #[test]
    fn the_users_debug_contexts_are_kept_and_only_the_added_lines_are_hidden() {
        let mut config = ClientConfig::new();
        assert_eq!((&*enable_logging(&mut config), config.get("debug")), ("", Some("metadata")));
        config.set("debug", "cgrp, topic");
        assert_eq!(enable_logging(&mut config), "cgrp, topic");
        assert_eq!(config.get("debug"), Some("cgrp,topic,metadata"));

        for (contexts, users_contexts, is_hidden) in [
            ("metadata", "", true),
            ("topic,metadata", "cgrp", true),
            ("topic,metadata", "cgrp, topic", false),
            ("metadata", "all", false),
            ("cgrp", "cgrp", false),
            ("", "", false),
        ] {
            assert_eq!(is_added(contexts, users_contexts), is_hidden, "{contexts} with {users_contexts}");
        }
    }
}
