//! Finds the topics that match a pattern and are created while the sink runs. Each is checked as at startup
//! before it is read.
//!
//! Invariant: a topic is subscribed to only once its target exists and may be filled. The other topics
//! continue in the meantime. This module must not write anything, because a topic's first claim creates its
//! offset rows.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use crate::config::SinkConfig;
use crate::model::decision::Explanation;
use crate::model::error::{Class, Failure};
use crate::model::topics::Topics;
use crate::runtime::erased::{ErasedConfig, ErasedStore};
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::preflight::{StartupCheckReport, check_new_targets};
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::watch::BackgroundTaskResult;

/// The maximum delay that a failed check adds before new topics are checked again.
const AGAIN_AFTER: Duration = Duration::from_secs(10);

/// A new topic that has passed its checks and may be read.
#[derive(Clone, Debug)]
pub(crate) struct NewTopic {
    pub(crate) topic: Arc<str>,
    /// The sink's name and the topic's target, as in [`crate::store::TopicIdentity`].
    pub(crate) target: Arc<str>,
}

/// Logs why a topic that matches a pattern is not read.
pub(super) fn warn_not_read(sink: &str, topic: &str, reason: &str) {
    tracing::warn!("{sink}: topic {topic} matches but is not read yet: {reason}");
}

/// The background task that looks for new topics that match the sink's patterns.
pub(crate) struct NewTopicWatcher {
    pub(crate) settings: SinkConfig,
    pub(crate) topics: Topics,
    pub(crate) store: Arc<ErasedStore>,
    pub(crate) config: ErasedConfig,
    pub(crate) checked: Arc<StartupCheckReport>,
    pub(crate) live: Arc<LiveSink>,
    pub(crate) to_supervisor: UnboundedSender<BackgroundTaskResult>,
}

impl NewTopicWatcher {
    /// Checks for new topics periodically, until the supervisor has ended.
    pub(crate) async fn watch(self) {
        let every = self.settings.metadata_every();
        // The last logged problem of each topic whose target cannot be written, so that it is logged only
        // once.
        let mut logged = self.checked.left_out.clone();
        let mut rest = every;
        while !self.to_supervisor.is_closed() {
            tokio::time::sleep(rest).await;
            rest = every;

            let Ok(matching) = self.checked.monitor.matching(&self.topics).await else { continue };
            let new: Vec<(Arc<str>, i32)> = matching
                .into_iter()
                .filter(|(topic, _)| !self.checked.subscription.contains(topic))
                // A topic whose offsets are refused has its own watcher.
                .filter(|(topic, _)| !self.checked.targets.contains_key(topic))
                .collect();

            // A topic that is being read by now, or that was deleted, is not waiting any more.
            logged.retain(|topic, _| {
                let is_waiting = new.iter().any(|(other, _)| other == topic);
                if !is_waiting {
                    self.live.stall_table().clear_stall(
                        &StallScope::Topic(Arc::clone(topic)),
                        StallCause::Table,
                        Instant::now(),
                    );
                }
                is_waiting
            });
            if new.is_empty() {
                continue;
            }

            let (arrived, troubled) = self.admit(&new).await;
            for (topic, failure) in troubled {
                rest = rest.max(AGAIN_AFTER.min(every.saturating_mul(10)));
                let reason = Explanation::from(&failure);
                if logged.get(&topic) != Some(&reason) {
                    warn_not_read(&self.settings.name, &topic, &reason.text);
                    logged.insert(topic, reason);
                }
            }

            for arrival in &arrived {
                logged.remove(&arrival.topic);
                self.live.clear_stall(&StallScope::Topic(Arc::clone(&arrival.topic)), StallCause::Table);
                let pattern =
                    self.topics.pattern_of(&arrival.topic).map(|pattern| Arc::clone(pattern.text()));
                tracing::info!(
                    "{}: topic {} matches {}: now reading it into {}",
                    self.settings.name,
                    arrival.topic,
                    pattern.as_deref().unwrap_or_default(),
                    self.settings.displayed_target_name(&arrival.target)
                );
            }
            if !arrived.is_empty() {
                let _ = self.to_supervisor.send(BackgroundTaskResult::NewTopics(arrived));
            }
        }
    }

    /// Checks all new topics at once, which opens the sink only once. If that fails, it checks them one by
    /// one, so that one topic does not hold back the others.
    async fn admit(&self, new: &[(Arc<str>, i32)]) -> (Vec<NewTopic>, Vec<(Arc<str>, Failure)>) {
        let several = match self.look(new).await {
            Ok(arrived) => return (arrived, Vec::new()),
            Err(failure) if new.len() == 1 => {
                return (Vec::new(), new.iter().map(|(topic, _)| Arc::clone(topic)).zip([failure]).collect());
            }
            Err(_) => new,
        };
        let (mut arrived, mut troubled) = (Vec::new(), Vec::new());
        for one in several {
            match self.look(std::slice::from_ref(one)).await {
                Ok(mut one) => arrived.append(&mut one),
                Err(failure) => troubled.push((Arc::clone(&one.0), failure)),
            }
        }
        (arrived, troubled)
    }

    async fn look(&self, new: &[(Arc<str>, i32)]) -> Result<Vec<NewTopic>, Failure> {
        let partitions: BTreeMap<Arc<str>, i32> = new.iter().cloned().collect();
        let looking =
            check_new_targets(&self.settings, &self.store, &self.config, &partitions, &self.checked);
        let patience = self.settings.call_max() * 2;
        let targets = match tokio::time::timeout(patience, looking).await {
            Ok(answer) => answer?,
            Err(_) => return Err(Failure::new(Class::Timeout, "no answer in time")),
        };
        Ok(targets
            .into_iter()
            .map(|(topic, target)| NewTopic { topic, target: self.settings.stored_target_name(&target) })
            .collect())
    }
}
