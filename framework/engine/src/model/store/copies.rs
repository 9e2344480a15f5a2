//! The rules for moving stored offsets to a copy of their topic, such as a mirror makes in another cluster.

use std::sync::Arc;

use super::operator_rules::{CommandError, OffsetMove, ResetRequest};
use super::{Refusal, halts};
use crate::model::outbox::LEDGER_PREFIX;
use crate::model::record::TopicPartition;
use crate::util::command_hints::command;

const CONTINUE_IN_COPY: &str = "To continue in a mirrored copy";
/// The condition and the cost of reading a topic that may be a copy, as the start of a sentence.
pub const ONLY_NEW_RECORDS: &str = "If the topic has only new records (copied ones would be written twice)";

/// The stored offsets from which the positions in a copy were derived.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct OriginalOffsets {
    /// The name of the original topic.
    pub topic: Arc<str>,
    /// Each partition number with its stored offset.
    pub offsets: Vec<(i32, i64)>,
    /// The offsets that are stored under the name of the copy, and that the move replaces.
    replaced: Vec<(i32, i64)>,
}

impl OriginalOffsets {
    /// Describes all partitions of a topic, and the offsets that are stored under the name of its copy.
    pub fn new(topic: Arc<str>, mut offsets: Vec<(i32, i64)>, mut replaced: Vec<(i32, i64)>) -> Self {
        offsets.sort_unstable();
        replaced.sort_unstable();
        Self { topic, offsets, replaced }
    }

    /// Decides whether a move is still valid. The store must prevent changes of the offsets that it passes in.
    ///
    /// # Errors
    /// Refuses if the offsets of the original, or those under the name of the copy, have changed.
    pub fn require_unchanged(
        &self,
        stored: Vec<(i32, i64)>,
        copy: &str,
        replaced: Vec<(i32, i64)>,
    ) -> Result<(), CommandError> {
        let current = Self::new(Arc::clone(&self.topic), stored, replaced);
        let changed = if current.offsets != self.offsets {
            &*self.topic
        } else if current.replaced != self.replaced {
            copy
        } else {
            return Ok(());
        };

        Err(CommandError::Refused(format!(
            "the stored offsets of {changed} changed during the search, so a process is still writing its \
             records; the topic was not moved. Stop or pause the sink, and run the command again"
        )))
    }

    /// Returns the reason and the offsets of the events that end the history of the original name.
    pub fn removals(&self, reset: &ResetRequest<'_>) -> (String, Vec<OffsetMove>) {
        let removal = |&(partition, offset): &(i32, i64)| OffsetMove {
            place: TopicPartition::new(Arc::clone(&self.topic), partition),
            old: Some(offset),
            new: None,
        };
        (format!("the offset was moved to {}", reset.topic.name), self.offsets.iter().map(removal).collect())
    }
}

/// Returns whether two topic names are equal, or differ only by a prefix such as a mirror adds.
pub fn is_mirrored_name(one: &str, other: &str) -> bool {
    let has_prefix = |long: &str, short: &str| {
        long.strip_suffix(short).is_some_and(|prefix| prefix.ends_with(['.', '-', '_']))
    };
    one == other || has_prefix(one, other) || has_prefix(other, one)
}

/// Returns whether the stored reason of a partition says that a process on another cluster was refused.
pub fn is_cluster_refusal(reason: &str) -> bool {
    reason.trim_start_matches(halts::REFUSED).starts_with(Refusal::CLUSTER)
}

/// Returns the purposes and the commands that can help if the offsets of a topic belong to another cluster.
pub fn remedies(sink: &str, topic: &str) -> Vec<(&'static str, String)> {
    let start_over = command(format_args!("reset {sink} {topic} --to earliest --reason \"...\""));
    if topic.starts_with(LEDGER_PREFIX) {
        return vec![(
            "To publish to this cluster from now on, which can repeat the last events",
            start_over,
        )];
    }

    vec![(CONTINUE_IN_COPY, move_command(sink)), (ONLY_NEW_RECORDS, start_over)]
}

/// Returns the [`remedies`] as sentences, after the one that needs no command.
pub fn advice(sink: &str, topic: &str) -> String {
    let sentence = |(purpose, command)| format!("{purpose}, run: {command}");
    let commands = Vec::from_iter(remedies(sink, topic).into_iter().map(sentence)).join(". ");
    format!("Check the option brokers. {commands}")
}

/// Returns the advice for a topic that has no stored offsets, and whose records may already be written.
pub fn advice_without_offsets(sink: &str, topic: &str) -> String {
    if topic.starts_with(LEDGER_PREFIX) {
        return advice(sink, topic);
    }

    let start = start_command(sink, topic);
    format!("{CONTINUE_IN_COPY}, run: {}. {ONLY_NEW_RECORDS}, run: {start}", move_command(sink))
}

/// Returns the command that starts a topic without stored offsets. It needs `--write-again`, because only the
/// operator knows that the rows in the target came from other records.
pub fn start_command(sink: &str, topic: &str) -> String {
    command(format_args!("reset {sink} {topic} --to earliest --write-again --reason \"...\""))
}

/// Returns the command that moves a sink to the copies of its topics.
pub fn move_command(sink: &str) -> String {
    command(format_args!("reset {sink} --to copy --from OLD_CONFIG --reason \"...\""))
}
