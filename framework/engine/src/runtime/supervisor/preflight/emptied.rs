//! Decides whether a running sink may start over after its target has lost the stored offsets.
//!
//! Invariant: it does so only if no record can be written twice, whatever `into_rows` says, and only if its
//! start policy leads to the same position as the first time.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;

use super::{open_targets, refuse_filled_targets};
use crate::config::SinkConfig;
use crate::model::error::{Class, Failure};
use crate::model::position::StartPolicy;
use crate::model::sink::Sink;
use crate::model::store::Store;
use crate::runtime::supervisor::subscription::Subscription;
use crate::runtime::writer::ConfigSource;

/// Returns whether the data of the topics without offsets is gone too.
pub(crate) type EmptyTargetCheck =
    Box<dyn Fn() -> Pin<Box<dyn Future<Output = Result<bool, Failure>> + Send>> + Send + Sync>;

/// Returns `None` for a sink that never starts over by itself.
pub(crate) fn empty_target_check<S: Store, K: Sink<S>>(
    settings: &SinkConfig,
    store: &Arc<S>,
    config: &ConfigSource<K::Config>,
    subscription: &Subscription,
) -> Option<EmptyTargetCheck> {
    let is_start_repeatable = settings.start != StartPolicy::Latest && settings.start_group.is_none();
    if !store.is_volatile() || !is_start_repeatable || settings.options.requires_offsets {
        return None;
    }

    let mut settings = settings.clone();
    settings.base.into_rows = false;
    let shared = (settings, Arc::clone(store), Arc::clone(config), subscription.clone());

    Some(Box::new(move || {
        let (settings, store, config, subscription) = shared.clone();
        Box::pin(async move {
            let topics = BTreeSet::from_iter(subscription.topics());
            let names = topics.iter().map(ToString::to_string).collect();
            let opened = open_targets::<S, K>(&settings, &store, &config, &names).await?;
            match refuse_filled_targets(
                &settings,
                &store,
                opened.sink.as_ref(),
                &BTreeMap::new(),
                &opened.topic_targets,
                &topics,
            )
            .await
            {
                Err(failure) if failure.class == Class::Fatal && !failure.refused => Ok(false),
                checked => checked.map(|()| true),
            }
        })
    }))
}
