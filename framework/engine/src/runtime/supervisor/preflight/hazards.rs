//! Refuses the topics whose [hazards](crate::model::hazards) would spoil rows.
//!
//! A start is refused as a whole, unless only later topics are to blame. A *later* topic matches a pattern
//! and has no stored offsets, although other topics of the sink have some.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tokio::sync::Mutex;

use super::{OpenMembers, OpenedTargets, open_targets};
use crate::config::SinkConfig;
use crate::model::decision::Explanation;
use crate::model::error::{Class, Failure};
use crate::model::hazards::{Seniority, SinkHazards};
use crate::model::store::Store;
use crate::model::topics::Topics;
use crate::runtime::erased::{ErasedConfig, ErasedStore};

/// Returns the later topics that must be left out, each with the reason.
pub(super) async fn find_refused_topics(
    settings: &SinkConfig,
    store: &ErasedStore,
    selection: &Topics,
    opened: &OpenedTargets,
) -> Result<BTreeMap<Arc<str>, Explanation>, Failure> {
    let mut hazards = SinkHazards::default();
    opened.add_hazards(&mut hazards);
    if hazards.conflicts(|_| Seniority::New).is_empty() {
        return Ok(BTreeMap::new());
    }

    let stored = with_offsets(store, hazards.topics()).await?;
    let conflicts = hazards
        .conflicts(|topic| if stored.contains(topic) { Seniority::HasOffsets } else { Seniority::New });
    let refused = BTreeSet::from_iter(conflicts.iter().map(|conflict| conflict.refused));

    let is_later =
        |topic: &Arc<str>| !stored.is_empty() && !stored.contains(topic) && !selection.is_named(topic);
    if !refused.iter().copied().all(is_later) {
        return Err(hazards
            .describe(&conflicts)
            .context(format_args!("sinks.{}", settings.name))
            .into_failure(Class::Fatal));
    }

    let reason = |topic| hazards.describe(conflicts.iter().filter(|conflict| conflict.refused == topic));
    Ok(refused.into_iter().map(|topic| (Arc::clone(topic), reason(topic))).collect())
}

async fn with_offsets<S: Store>(store: &S, topics: Vec<Arc<str>>) -> Result<BTreeSet<Arc<str>>, Failure> {
    let counts = store.recorded(&topics).await?;
    Ok(topics.into_iter().zip(counts).filter(|(_, count)| *count > Some(0)).map(|(topic, _)| topic).collect())
}

impl OpenedTargets {
    fn add_hazards(&self, hazards: &mut SinkHazards) {
        if let Some(sink) = &self.sink {
            hazards.read(sink.facts(), self.topic_targets.iter().map(|(topic, _)| &**topic));
        }
    }
}

/// Checks the topics that appear while a sink runs, against each other and against the earlier ones.
pub(crate) struct HazardGuard(Mutex<KnownTopics>);

struct KnownTopics {
    /// The hazards of all topics that have been examined, including those that are still waiting.
    hazards: SinkHazards,
    /// The topics that have passed this check.
    accepted: BTreeSet<Arc<str>>,
}

impl HazardGuard {
    /// Begins with the topics of the start.
    pub(super) fn new(opened: &OpenedTargets) -> Self {
        let mut hazards = SinkHazards::default();
        opened.add_hazards(&mut hazards);
        Self(Mutex::new(KnownTopics { accepted: hazards.topics().into_iter().collect(), hazards }))
    }

    /// Fails if one of the topics in `new` must not be read.
    pub(super) async fn check(
        &self,
        settings: &SinkConfig,
        store: &Arc<ErasedStore>,
        config: &ErasedConfig,
        new: &OpenedTargets,
    ) -> Result<(), Failure> {
        let mut known = self.0.lock().await;
        let KnownTopics { hazards, accepted } = &mut *known;
        let topics = BTreeSet::from_iter(new.topic_targets.iter().map(|(topic, _)| Arc::clone(topic)));
        new.add_hazards(hazards);
        if hazards.conflicts(|_| Seniority::New).is_empty() {
            accepted.extend(topics);
            return Ok(());
        }

        // An earlier attempt may have passed this check, and then failed another.
        accepted.retain(|topic| !topics.contains(topic));
        let stored = with_offsets(&**store, hazards.topics()).await?;
        let seniority = |topic: &str| match (accepted.contains(topic), stored.contains(topic)) {
            (true, _) => Seniority::Running,
            (false, true) => Seniority::HasOffsets,
            (false, false) => Seniority::New,
        };

        // The tables of the other topics may have been corrected since they were read.
        let conflicts = hazards.conflicts(seniority);
        let others =
            conflicts.iter().filter(|one| topics.contains(one.refused) && !topics.contains(one.other));
        let others = BTreeSet::from_iter(others.map(|conflict| conflict.other.to_string()));
        let reopened = open_targets(settings, store, config, &others, OpenMembers::Always).await;
        reopened.map_err(|failure| failure.context("reading a related table"))?.add_hazards(hazards);

        let mut conflicts = hazards.conflicts(seniority);
        conflicts.retain(|conflict| topics.contains(conflict.refused));
        if !conflicts.is_empty() {
            return Err(hazards.describe(&conflicts).into_failure(Class::Fatal));
        }

        accepted.extend(topics);
        Ok(())
    }
}
