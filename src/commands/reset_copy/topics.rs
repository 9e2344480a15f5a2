//! Pairs each topic that is to be moved with the stored offsets of its original.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink::config::SinkSection;
use oncesink::internal::store::copies::{OriginalOffsets, is_mirrored_name};
use oncesink::internal::store::halts::{HaltKind, NeededReset};
use oncesink::store::TopicIdentity;
use oncesink::store::operator_rules::StatusRow;

use super::logs::Cluster;
use super::refusal;
use crate::commands::other_log::StoredOffsets;
use crate::commands::reset::{identity, require_topic};
use crate::commands::{CommandContext, cluster, duplicates};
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
    /// The value of `--old-topic`.
    pub(super) old_topic: Option<&'p str>,
}

impl Pairing<'_> {
    /// Pairs the named topics. Without names, it pairs all topics of the sink that have not been moved yet.
    pub(super) async fn pairs(&self, named: &[Arc<str>]) -> Result<Vec<TopicPair>, CliError> {
        let Cluster { kafka, monitor, .. } = self.cluster;
        let topics = match named {
            [] => cluster::topics(monitor, self.sink)
                .await
                .map_err(|error| cluster::kafka_error(kafka, &error))?,
            named => named.to_vec(),
        };

        let mut copies = BTreeMap::new();
        for topic in BTreeSet::from_iter(topics) {
            let (id, partitions) =
                require_topic(monitor, kafka, self.sink, &topic).await.map_err(|mut failed| {
                    if failed.exit == Exit::Refused {
                        failed.message +=
                            ". If a mirror has added a prefix, put the name of the copy in topics";
                    }
                    failed
                })?;
            match self.original_of(&topic, &id)? {
                Some(original) => {
                    if let Some((rival, ..)) =
                        copies.insert(original.clone(), (topic.clone(), id, partitions))
                    {
                        return Err(self.refuse(format!(
                            "both {rival} and {topic} could be the copy of {original}. Name the copy after the sink"
                        )));
                    }
                }
                None if named.is_empty() => {}
                None => return Err(self.nothing_to_move(&format!("topic {topic}"))),
            }
        }
        if copies.is_empty() {
            return Err(self.nothing_to_move("any of its topics"));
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
    fn original_of(&self, copy: &Arc<str>, id: &str) -> Result<Option<Arc<str>>, CliError> {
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
        if !own.is_empty() {
            let is_selected = self.old_topic.is_none_or(|name| name == &**copy);
            return Ok((unmoved > 0 && is_selected).then(|| copy.clone()));
        }

        let candidates = self.stored.rows.iter().filter(|row| match self.old_topic {
            Some(name) => name == &*row.place.topic,
            None => self.stored.is_foreign(&row.place) && is_mirrored_name(&row.place.topic, copy),
        });
        let mut names = BTreeSet::from_iter(candidates.map(|row| row.place.topic.clone()));
        if names.len() > 1 {
            return Err(self.refuse(format!(
                "{copy} could be the copy of {}. Move it alone, and name its original with --old-topic",
                Vec::from_iter(names).join(" or ")
            )));
        }
        Ok(names.pop_first())
    }

    /// Refuses unless the offset rows of the original say what is in the copy's target.
    fn pair(&self, original: Arc<str>, copy: TopicIdentity, partitions: i32) -> Result<TopicPair, CliError> {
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
            if let Some(stored) = row.sink.as_deref().filter(|stored| **stored != *copy.target) {
                return Err(self.refuse(format!(
                    "the offsets of {original} belong to {stored:?}, but this configuration writes {} to {:?}. \
                     Keep the sink's name, and set the option table so that the copy fills the same table",
                    copy.name, copy.target
                )));
            }
        }

        let offsets = rows.iter().map(|row| (row.place.partition, row.offset)).collect();
        Ok(TopicPair { copy, partitions, original: OriginalOffsets::new(original, offsets), rows })
    }

    fn nothing_to_move(&self, what: &str) -> CliError {
        self.refuse(format!(
            "there are no offsets to move for {what}. Either they already belong to the cluster at {}, or the \
             original has another name, which you can give with --old-topic",
            self.cluster.kafka.brokers()
        ))
    }

    fn refuse(&self, reason: String) -> CliError {
        refusal(self.sink, &reason)
    }
}
