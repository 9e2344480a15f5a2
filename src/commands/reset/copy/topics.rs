//! Pairs each topic that is to be moved with the stored offsets of its original.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink::command_hints;
use oncesink::config::SinkSection;
use oncesink::internal::command_hints::quoted;
use oncesink::internal::store::StoredSinkName;
use oncesink::internal::store::copies::{OriginalOffsets, is_mirrored_name, start_command};
use oncesink::internal::store::halts::{HaltKind, NeededReset};
use oncesink::store::TopicIdentity;
use oncesink::store::operator_rules::StatusRow;

use super::logs::Cluster;
use super::refusal;
use crate::arguments::ResetArgs;
use crate::commands::CommandContext;
use crate::commands::reset::other_log::StoredOffsets;
use crate::commands::reset::place::{identity, require_topic};
use crate::commands::shared::duplicates;
use crate::exit::{CliError, Exit};

/// A copy in the configured cluster, and the offset rows of its original in the order of their partitions.
pub(super) struct TopicPair {
    pub(super) copy: TopicIdentity,
    pub(super) partitions: i32,
    pub(super) original: OriginalOffsets,
    pub(super) rows: Vec<StatusRow>,
}

/// What is needed to find the originals of a sink's topics.
pub(super) struct Pairing<'p> {
    pub(super) context: &'p CommandContext,
    pub(super) sink: &'p SinkSection,
    pub(super) cluster: &'p Cluster<'p>,
    pub(super) stored: &'p StoredOffsets,
    pub(super) reset: &'p ResetArgs,
    /// The topics that the sink selects in this cluster.
    pub(super) selected: &'p [Arc<str>],
}

impl Pairing<'_> {
    /// Pairs the named topics. Without names, it pairs all topics of the sink that have not been moved yet.
    pub(super) async fn pairs(&self, named: &[Arc<str>]) -> Result<Vec<TopicPair>, CliError> {
        let Cluster { kafka, monitor, .. } = self.cluster;
        let topics: BTreeSet<_> = if named.is_empty() { self.selected } else { named }.iter().collect();

        let mut copies = BTreeMap::new();
        for &topic in &topics {
            let (id, partitions) =
                require_topic(monitor, kafka, self.sink, topic).await.map_err(|mut failed| {
                    if failed.exit == Exit::Refused {
                        failed.message += ". If a mirror has added a prefix, put the name of the copy in \
                                           topics. To move only some topics, list them after the sink";
                    }
                    failed
                })?;

            let original = match self.original_of(topic, &id, topics.len() == 1)? {
                Some(original) => original,
                None if named.is_empty() => continue,
                None => return Err(self.nothing_to_move(&format!("topic {topic}"), [topic])),
            };
            if let Some((rival, ..)) = copies.insert(original.clone(), (topic.clone(), id, partitions)) {
                return Err(self.refuse(format!(
                    "both {rival} and {topic} could be the copy of {original}. Decide which one has its \
                     records. If it is {rival}, run: {}. If it is {topic}, run: {}",
                    self.move_command(&rival, &original),
                    self.move_command(topic, &original)
                )));
            }
        }
        if copies.is_empty() {
            return Err(self.nothing_to_move("any of its topics", topics));
        }

        let mut pairs = Vec::new();
        for (original, (name, id, partitions)) in copies {
            // Only the stored offsets know the target of a connector that this program lacks.
            let known_name = if self.sink.target.lacks_connector() { &original } else { &name };
            let target = identity(self.context, self.sink, known_name).await.map_err(|mut failed| {
                if original != name {
                    failed.message += &format!(". The copy {name} needs the table that {original} had");
                }
                failed
            })?;
            pairs.push(self.pair(original, TopicIdentity { name, id, target: target.into() }, partitions)?);
        }
        Ok(pairs)
    }

    /// Returns the name under which the offsets for a copy are stored, unless they have been moved already.
    /// `is_alone` says that the command moves no other topic.
    fn original_of(&self, copy: &Arc<str>, id: &str, is_alone: bool) -> Result<Option<Arc<str>>, CliError> {
        let own = Vec::from_iter(self.stored.rows_of(copy));
        let is_unmoved = |row: &&&StatusRow| {
            self.stored.is_foreign(&row.place) || duplicates::is_for_earlier_topic(row, id)
        };
        let unmoved = own.iter().filter(is_unmoved).count();
        if unmoved > 0 && unmoved < own.len() {
            return Err(self.refuse(format!(
                "some partitions of {copy} have already been reset in this cluster. Reset the others to their \
                 offsets too"
            )));
        }

        if let Some(name) = self.reset.old_topic.as_deref() {
            let is_meant = if name == &**copy { unmoved > 0 } else { own.is_empty() || is_alone };
            if !is_meant {
                return Ok(None);
            }
            return Ok(self.stored.rows_of(name).next().map(|row| row.place.topic.clone()));
        }

        let mut names = self.possible_originals(copy);
        if let Some(own_row) = own.first() {
            if unmoved == 0 {
                return Ok(None);
            }
            // An equal name does not decide, because the other cluster can have an unrelated topic of this
            // name. A rival is ruled out if it fills another table, or if it keeps its name in this cluster.
            names.retain(|name| {
                !self.selected.contains(name) && self.stored.rows_of(name).any(|row| row.sink == own_row.sink)
            });
            names.insert(copy.clone());
        }

        if names.len() > 1 {
            let choice =
                |name: &Arc<str>| format!(". If it is {name}, run: {}", self.move_command(copy, name));
            return Err(self.refuse(format!(
                "{copy} could be the copy of several topics. Decide which topic of the other cluster has the \
                 same records{}",
                names.iter().map(choice).collect::<String>()
            )));
        }
        Ok(names.pop_first())
    }

    /// Returns the topics of other clusters whose names fit that of a copy.
    pub(super) fn possible_originals(&self, copy: &str) -> BTreeSet<Arc<str>> {
        let names = self.stored.foreign().map(|row| &row.place.topic);
        names.filter(|name| is_mirrored_name(name, copy)).cloned().collect()
    }

    /// Returns the command that moves one topic in the same way as the current command.
    pub(super) fn move_command(&self, copy: &str, original: &str) -> String {
        let method = match &self.reset.from {
            Some(path) => format!(" --from {}", quoted(&path.display().to_string())),
            None if self.reset.same_offsets => " --same-offsets".to_owned(),
            None => String::new(),
        };
        command_hints::command(format_args!(
            "reset {} {copy} --to copy --old-topic {original}{method} --reason \"...\"",
            self.sink.name
        ))
    }

    /// Refuses to replace the offsets of another cluster's topic that has the name of the copy, unless they
    /// have never moved. Without them, nothing would say which of that topic's records are written.
    fn require_unread(&self, copy: &str, original: &str) -> Result<(), CliError> {
        let is_read = |row: &StatusRow| row.offset > 0 || row.record_timestamp.is_some();
        if !self.stored.rows_of(copy).any(|row| self.stored.is_foreign(&row.place) && is_read(row)) {
            return Ok(());
        }

        let waiting =
            self.selected.iter().find(|name| is_mirrored_name(name, copy) && !self.stored.has_topic(name));
        let advice = match waiting {
            Some(waiting) => {
                format!("If {waiting} is its copy, first run: {}", self.move_command(waiting, copy))
            }
            None => format!(
                "Mirror that topic to this cluster, add its copy to topics, and move that first. To give up its \
                 unread records instead, delete the rows of {copy} from the offsets table"
            ),
        };
        Err(self.refuse(format!(
            "the offsets of {original} cannot replace those of the other cluster's own {copy}, from which the \
             sink has read records. {advice}"
        )))
    }

    /// Refuses unless the offset rows of the original say what is in the copy's target.
    fn pair(&self, original: Arc<str>, copy: TopicIdentity, partitions: i32) -> Result<TopicPair, CliError> {
        if original != copy.name {
            self.require_unread(&copy.name, &original)?;
        }

        let mut rows = Vec::from_iter(self.stored.rows_of(&original).cloned());
        rows.sort_by_key(|row| row.place.partition);

        for (partition, row) in (0..).zip(&rows) {
            let halt = HaltKind::of(row.state.as_deref(), row.state_reason.as_deref());
            let is_invalid =
                matches!(halt, Some(HaltKind::NeedsReset(needed)) if needed != NeededReset::Earliest);
            if row.place.partition != partition || is_invalid {
                return Err(self.refuse(format!(
                    "{original}/{partition} has no valid offset. Run status with the old configuration"
                )));
            }
            if let Some(stored) =
                row.sink.as_deref().filter(|stored| !StoredSinkName::is_continued(stored, &copy.target))
            {
                return Err(self.refuse(format!(
                    "the offsets of {original} belong to {stored:?}, but this configuration writes {} to {:?}. \
                     Keep the sink's name, and set the option table so that the copy fills the same table. If you have \
                     renamed the table, first confirm that in the old cluster, with reset --to stored",
                    copy.name, copy.target
                )));
            }
        }

        let offsets =
            |topic| self.stored.rows_of(topic).map(|row| (row.place.partition, row.offset)).collect();
        let original = OriginalOffsets::new(original.clone(), offsets(&original), offsets(&copy.name));
        Ok(TopicPair { copy, partitions, original, rows })
    }

    fn nothing_to_move<'t>(&self, what: &str, topics: impl IntoIterator<Item = &'t Arc<str>>) -> CliError {
        let mut reason = format!(
            "there are no offsets to move for {what}. Either they already belong to the cluster at {}, or the \
             original has another name. In that case, name the copy after the sink, and the original with \
             --old-topic",
            self.cluster.kafka.brokers()
        );
        reason.extend(topics.into_iter().find_map(|topic| self.other_way_to_continue(topic)));
        self.refuse(reason)
    }

    /// Returns a sentence with the command that may help with a topic that has no offsets to move.
    fn other_way_to_continue(&self, topic: &str) -> Option<String> {
        if !self.stored.has_topic(topic) {
            let start = start_command(&self.sink.name, topic);
            return Some(format!(". If {topic} has only new records, run: {start}"));
        }

        // A reset without `--to copy` leaves the offsets of the old name behind.
        let original = self.possible_originals(topic).pop_first()?;
        Some(format!(
            ". If the sink has since read the records of {topic} from {original} in another cluster, run: {}",
            self.move_command(topic, &original)
        ))
    }

    fn refuse(&self, reason: String) -> CliError {
        refusal(self.sink, &reason)
    }
}
