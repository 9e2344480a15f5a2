//! Pauses of whole topics and sinks, and the commands that end pauses.

use oncesink::internal::store::pauses::{PauseScope, Pauses};
use oncesink::{TopicPartition, command_hints};
use serde::{Deserialize, Serialize};

use super::SuggestedCommand;

/// A pause of a whole topic or sink. It also applies to partitions that appear later.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TopicOrSinkPause {
    /// `None` if the whole sink is paused.
    pub(crate) topic: Option<String>,
    pub(crate) reason: String,
    /// The command that ends the pause.
    pub(crate) command: String,
}

impl TopicOrSinkPause {
    /// Returns the pauses of topics and of the sink, the widest first.
    pub(crate) fn all(pauses: &Pauses, sink: &str, is_only_sink: bool) -> Vec<Self> {
        let wide = pauses.iter().filter_map(|(scope, reason)| {
            let topic = match scope {
                PauseScope::Sink => None,
                PauseScope::Topic(topic) => Some(topic.to_string()),
                PauseScope::Partition(_) => return None,
            };
            let command = resume_command(sink, is_only_sink, std::slice::from_ref(scope));
            Some(Self { topic, reason: reason.to_owned(), command })
        });
        wide.collect()
    }

    /// Returns whether this pause is why the partition is paused with this reason.
    pub(super) fn explains(&self, place: &TopicPartition, reason: Option<&str>) -> bool {
        reason == Some(self.reason.as_str()) && self.covers(&place.topic)
    }

    /// Returns whether this is a pause of the topic or of its whole sink.
    pub(crate) fn covers(&self, topic: &str) -> bool {
        self.topic.as_deref().is_none_or(|paused| paused == topic)
    }

    /// Returns whether the advice for a partition is to end this pause.
    pub(crate) fn is_ended_by(&self, advice: Option<&SuggestedCommand>) -> bool {
        advice.is_some_and(|advice| advice.command == self.command)
    }

    pub(crate) fn advice(&self, purpose: &str) -> SuggestedCommand {
        SuggestedCommand::new(purpose, self.command.clone())
    }
}

/// Returns the command that resumes these scopes.
pub(crate) fn resume_command(sink: &str, is_only_sink: bool, scopes: &[PauseScope]) -> String {
    let places = Vec::from_iter(scopes.iter().filter_map(|scope| match scope {
        PauseScope::Sink => None,
        PauseScope::Topic(topic) => Some(topic.to_string()),
        PauseScope::Partition(place) => Some(place.to_string()),
    }));
    // The name of the only sink could be read as the topic of the same name, so it is left out. But a first
    // word that equals the sink's name is taken for the sink if other words follow.
    let needs_name = !is_only_sink || (places.len() > 1 && places.first().is_some_and(|first| first == sink));
    let words = ["resume".to_owned()].into_iter().chain(needs_name.then(|| sink.to_owned())).chain(places);
    command_hints::command(Vec::from_iter(words).join(" "))
}
