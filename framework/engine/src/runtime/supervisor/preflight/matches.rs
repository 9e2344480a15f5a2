//! Decides which of the topics that a pattern matches are read from the start.
//!
//! Anyone who may create a topic can make it match a pattern. Such a topic must not keep the sink from
//! starting. If it cannot be written, it is reported and left out, and the running sink reads it once it can
//! be written. A topic that the configuration names is never left out, and neither is the last topic.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use super::{
    MoveCheck, OpenMembers, OpenedTargets, open_targets, refuse_filled_targets, retry_own_table_error,
};
use crate::config::SinkConfig;
use crate::model::decision::Explanation;
use crate::model::error::{Class, Failure};
use crate::model::position::StartPolicy;
use crate::model::store::Store;
use crate::model::topics::Topics;
use crate::runtime::erased::{ErasedConfig, ErasedStore};
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::new_topics::warn_not_read;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};

/// A topic and its number of partitions.
pub(super) type MatchedTopic = (Arc<str>, i32);
/// The reason for each topic that is left out.
type LeftOutTopics = BTreeMap<Arc<str>, Explanation>;

pub(super) struct PatternMatches<'a> {
    pub(super) settings: &'a SinkConfig,
    pub(super) store: &'a Arc<ErasedStore>,
    pub(super) config: &'a ErasedConfig,
    pub(super) topics: &'a Topics,
    pub(super) members: OpenMembers,
}

/// A sink that is open for the topics that can be written.
pub(super) struct WritableTopics {
    pub(super) opened: OpenedTargets,
    /// All topics that only a pattern matches, including those that are left out.
    pub(super) matching: Vec<MatchedTopic>,
    pub(super) left_out: LeftOutTopics,
}

impl WritableTopics {
    pub(super) fn leave_out(&mut self, topics: LeftOutTopics) {
        self.opened.topic_targets.retain(|(topic, _)| !topics.contains_key(topic));
        self.left_out.extend(topics);
    }
}

/// Returns whether the failure may concern a single topic, as opposed to the connection or the server.
fn may_concern_one_topic(failure: &Failure) -> bool {
    matches!(failure.class, Class::Fatal | Class::SickObject | Class::StaleCatalog)
}

impl PatternMatches<'_> {
    /// Opens the sink for the named topics and for those of `matching` that can be written.
    pub(super) async fn open(&self, matching: &[MatchedTopic]) -> Result<WritableTopics, Failure> {
        let named = self.topics.names();
        let matched: Vec<Arc<str>> = matching.iter().map(|(topic, _)| Arc::clone(topic)).collect();
        let writable = |opened, left_out| WritableTopics { opened, matching: matching.to_vec(), left_out };
        let failure = match self.open_for(&[named, &matched[..]].concat()).await {
            Ok(opened) => return Ok(writable(opened, LeftOutTopics::new())),
            Err(failure) if matched.is_empty() || !may_concern_one_topic(&failure) => return Err(failure),
            Err(failure) => failure,
        };
        // Rule out the causes that no matched topic is to blame for.
        self.store.verify().await.map_err(retry_own_table_error)?;
        self.open_for(named).await?;
        let left_out = self.find_unwritable(&matched).await?;
        let mut rest = [named, &matched[..]].concat();
        rest.retain(|topic| !left_out.contains_key(topic));
        if rest.is_empty() {
            return Err(failure);
        }
        self.require_start_positions(&left_out).await?;
        Ok(writable(self.open_for(&rest).await?, left_out))
    }

    async fn open_for(&self, topics: &[Arc<str>]) -> Result<OpenedTargets, Failure> {
        let names = topics.iter().map(|topic| topic.to_string()).collect();
        open_targets(self.settings, self.store, self.config, &names, self.members).await
    }

    /// Bisects the list, so that one bad topic among hundreds costs only a few attempts.
    async fn find_unwritable(&self, topics: &[Arc<str>]) -> Result<LeftOutTopics, Failure> {
        let (mut left_out, mut pending) = (LeftOutTopics::new(), vec![topics]);
        while let Some(group) = pending.pop() {
            let Err(failure) = self.open_for(group).await else { continue };
            match group {
                _ if !may_concern_one_topic(&failure) => return Err(failure),
                [topic] => {
                    left_out.insert(Arc::clone(topic), Explanation::from(&failure));
                }
                _ => {
                    let (first, second) = group.split_at(group.len() / 2);
                    pending.extend([first, second]);
                }
            }
        }
        Ok(left_out)
    }

    /// A topic that is left out is later read from its beginning. At the first start of a pattern that would
    /// ignore any other `start`, so such a start has to wait until every match can be written.
    async fn require_start_positions(&self, left_out: &LeftOutTopics) -> Result<(), Failure> {
        if self.settings.start == StartPolicy::Earliest && self.settings.start_group.is_none() {
            return Ok(());
        }
        let new_patterns = self.new_patterns().await?;
        for (topic, reason) in self.without_offsets(left_out).await? {
            if self.matches_any(&new_patterns, topic) {
                let message = format!(
                    "topic {topic} matches a pattern that is used for the first time, and its start position cannot be \
                     stored until it can be written: {reason}"
                );
                return Err(Failure::new(Class::SickObject, message));
            }
        }
        Ok(())
    }

    /// Finds the topics that were created after the first start of their pattern and whose table already
    /// holds rows, or that another group has written to it.
    pub(super) async fn with_filled_tables(
        &self,
        writable: &WritableTopics,
        named: &BTreeMap<Arc<str>, i32>,
        moves: &MoveCheck<'_>,
    ) -> Result<LeftOutTopics, Failure> {
        let candidates: BTreeMap<Arc<str>, i32> = writable
            .matching
            .iter()
            .filter(|(topic, _)| !writable.left_out.contains_key(topic))
            .cloned()
            .collect();
        if candidates.is_empty() {
            return Ok(LeftOutTopics::new());
        }

        let new_patterns = self.new_patterns().await?;
        let partitions = named.clone().into_iter().chain(candidates.clone()).collect();
        let OpenedTargets { sink, topic_targets: tables } = &writable.opened;
        let unread = self.without_offsets(&candidates).await?;
        let mut later_matches = BTreeSet::from_iter(unread.into_iter().map(|(topic, _)| Arc::clone(topic)));
        later_matches.retain(|topic| !self.matches_any(&new_patterns, topic));

        let moved = moves.find(sink.as_deref(), &later_matches).await?.refused;
        let mut filled = LeftOutTopics::from_iter(moved.into_iter().map(|(topic, why)| (topic, why.into())));
        for topic in &later_matches {
            let only = BTreeSet::from([Arc::clone(topic)]);
            match refuse_filled_targets(
                self.settings,
                self.store,
                sink.as_deref(),
                &partitions,
                tables,
                &only,
            )
            .await
            {
                Ok(()) => {}
                Err(failure) if may_concern_one_topic(&failure) => {
                    filled.insert(Arc::clone(topic), Explanation::from(&failure));
                }
                Err(failure) => return Err(failure),
            }
        }

        // If no topic would be left, the caller's own check refuses the start.
        Ok(if filled.len() == tables.len() { LeftOutTopics::new() } else { filled })
    }

    /// Logs each topic that is left out. One that has stored offsets was being read, so it also counts as a
    /// stall.
    pub(super) async fn report(&self, left_out: &LeftOutTopics, live: &LiveSink) -> Result<(), Failure> {
        let never_read = self.without_offsets(left_out).await?;
        for (topic, Explanation { text: reason, .. }) in left_out {
            warn_not_read(&self.settings.name, topic, reason);
            if !never_read.iter().any(|(other, _)| *other == topic) {
                let scope = StallScope::Topic(Arc::clone(topic));
                live.stall_table().raise_stall(scope, StallCause::Table, "", reason, Instant::now());
            }
        }
        Ok(())
    }

    /// Returns the entries for the topics that the store has no record of.
    async fn without_offsets<'t, V: Sync>(
        &self,
        topics: &'t BTreeMap<Arc<str>, V>,
    ) -> Result<Vec<(&'t Arc<str>, &'t V)>, Failure> {
        if topics.is_empty() {
            return Ok(Vec::new());
        }
        let names: Vec<Arc<str>> = topics.keys().cloned().collect();
        let recorded = self.store.recorded(&names).await?;
        Ok(topics
            .iter()
            .zip(recorded)
            .filter(|(_, recorded)| recorded.is_none())
            .map(|(entry, _)| entry)
            .collect())
    }

    /// Returns the patterns that no earlier start has recorded.
    async fn new_patterns(&self) -> Result<Vec<Arc<str>>, Failure> {
        let patterns: Vec<Arc<str>> =
            self.topics.patterns().iter().map(|pattern| Arc::clone(pattern.text())).collect();
        let recorded = self.store.recorded(&patterns).await?;
        Ok(patterns
            .into_iter()
            .zip(recorded)
            .filter(|(_, recorded)| recorded.is_none())
            .map(|(text, _)| text)
            .collect())
    }

    fn matches_any(&self, patterns: &[Arc<str>], topic: &str) -> bool {
        self.topics
            .patterns()
            .iter()
            .any(|pattern| patterns.contains(pattern.text()) && pattern.matches(topic))
    }
}
