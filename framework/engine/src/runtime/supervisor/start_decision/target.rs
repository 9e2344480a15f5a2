//! Asks a sink about its targets. The sink is opened for each question, which an ordinary start never asks.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::TargetFacts;
use crate::config::SinkConfig;
use crate::model::error::{Class, Failure, SinkError};
use crate::model::store::Store;
use crate::model::tables::needs_operator;
use crate::runtime::erased::{ErasedConfig, ErasedHandle, ErasedStore, OpenSink};
use crate::runtime::supervisor::preflight::{OpenMembers, open_targets};

/// Some topics, each with whether it matters that its targets are empty.
type AskedTopics = BTreeMap<Arc<str>, bool>;

/// The targets of a sink.
pub(super) struct TargetProbe {
    settings: SinkConfig,
    store: Arc<ErasedStore>,
    config: ErasedConfig,
}

impl TargetProbe {
    pub(super) fn new(settings: &SinkConfig, store: &Arc<ErasedStore>, config: &ErasedConfig) -> Self {
        Self { settings: settings.clone(), store: Arc::clone(store), config: config.clone() }
    }

    async fn open(&self, topics: &AskedTopics) -> Result<Option<Box<dyn OpenSink>>, Failure> {
        let names = topics.keys().map(ToString::to_string).collect();
        Ok(open_targets(&self.settings, &self.store, &self.config, &names, OpenMembers::Always).await?.sink)
    }

    /// Begins a transaction, which is rolled back when it is dropped.
    async fn begin(&self) -> Result<ErasedHandle, Failure> {
        self.store.begin(self.store.connect().await?, self.config.connector.statements).await
    }

    pub(super) async fn examine(
        &self,
        topics: &AskedTopics,
    ) -> Result<BTreeMap<Arc<str>, TargetFacts>, Failure> {
        let mut facts = BTreeMap::new();
        let Some(sink) = self.open(topics).await? else { return Ok(facts) };

        let mut open_tx = None;
        for (topic, must_be_empty) in topics {
            let mut is_known_empty = false;
            if *must_be_empty {
                let mut tx = match open_tx.take() {
                    Some(tx) => tx,
                    None => self.begin().await?,
                };

                // A failed statement can abort its transaction.
                let answer = sink.is_known_empty(&mut tx, topic).await;
                open_tx = answer.is_ok().then_some(tx);
                is_known_empty = is_proven(answer)?;
            }

            let is_repeat_harmful = !self.config.connector.is_built_in()
                || sink.facts().can_duplicate(topic)
                || sink.facts().target_tables(topic).iter().any(|table| table.repeats_triggers);
            let reload_need = sink.facts().reload_need(topic);
            facts.insert(Arc::clone(topic), TargetFacts { is_repeat_harmful, is_known_empty, reload_need });
        }
        Ok(facts)
    }

    /// Returns whether it is certain that reading these topics from their beginning applies no record twice.
    /// The answer only selects advice, so a table that cannot be read changes nothing else.
    pub(super) async fn can_start_over(&self, topics: AskedTopics) -> bool {
        self.try_can_start_over(&topics).await.unwrap_or(false)
    }

    async fn try_can_start_over(&self, topics: &AskedTopics) -> Result<bool, Failure> {
        let Some(sink) = self.open(topics).await? else { return Ok(false) };

        let mut tx = self.begin().await?;
        for (topic, must_be_empty) in topics {
            let answer = if *must_be_empty {
                sink.is_known_empty(&mut tx, topic).await
            } else {
                sink.can_start_over(&mut tx, topic).await
            };
            if !is_proven(answer)? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// A lock or an outage ends by itself, and is returned. A table that the role may not read proves nothing.
fn is_proven(answer: Result<bool, SinkError>) -> Result<bool, Failure> {
    match answer {
        Ok(answer) => Ok(answer),
        Err(SinkError::Failed(failure))
            if failure.class != Class::SickObject || !needs_operator(failure.sql_state.as_deref()) =>
        {
            Err(failure)
        }
        Err(_) => Ok(false),
    }
}
