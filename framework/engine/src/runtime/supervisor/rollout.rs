//! Decides whether a new process could take over from the old ones, which `/startedz` reports.
//!
//! Neither condition needs a partition, because a standby has none. A condition that was met once stays met
//! until the sink fails, so an outage or a stopped partition does not block the rollout that fixes it.

use std::sync::Arc;
use std::time::Duration;

use crate::model::record::TopicPartition;
use crate::model::store::{Refusal, Store};
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::preflight::StartupCheckReport;
use crate::util::command_hints;

const RETRY_AFTER: Duration = Duration::from_secs(2);
const READ_MAX: Duration = Duration::from_secs(30);

/// What a sink has shown since it last started, apart from its startup checks.
#[derive(Clone, Debug, Default)]
pub(crate) struct RolloutProgress {
    /// Whether the stored offsets belong to this sink. It is `None` until they have been read.
    pub(crate) offsets: Option<Result<(), String>>,
    /// Whether the consumer group has accepted this process, or only another member keeps it out.
    pub(crate) is_admitted: bool,
    /// Whether the sink is new and waits for Kafka Connect to stop. It then has nothing to take over from us.
    pub(crate) waits_for_connect: bool,
}

impl RolloutProgress {
    /// Returns the first condition that is not met.
    pub(crate) fn obstacle(&self, group: &str) -> Option<String> {
        match &self.offsets {
            None => Some("reading the stored offsets".to_owned()),
            Some(Err(reason)) => Some(reason.clone()),
            Some(Ok(())) => (!self.is_admitted).then(|| format!("has not joined group {group} yet")),
        }
    }
}

/// Reads the stored offsets until they belong to this sink, as they do after an operator's `reset`.
pub(super) async fn watch_offsets<S: Store>(
    store: Arc<S>,
    checked: Arc<StartupCheckReport>,
    live: Arc<LiveSink>,
) {
    while live.rollout().offsets != Some(Ok(())) {
        let result = check_offsets(&*store, &checked).await;
        live.rollout().offsets = Some(result);
        tokio::time::sleep(RETRY_AFTER).await;
    }
}

async fn check_offsets<S: Store>(store: &S, checked: &StartupCheckReport) -> Result<(), String> {
    let places = Vec::from_iter(checked.partitions.iter().flat_map(|(topic, count)| {
        (0..*count).map(|partition| TopicPartition::new(Arc::clone(topic), partition))
    }));
    if places.is_empty() {
        return Ok(());
    }

    let identities = tokio::time::timeout(READ_MAX, store.stored_identities(&places))
        .await
        .map_err(|_| "reading the stored offsets has timed out".to_owned())?
        .map_err(|failure| format!("cannot read the stored offsets: {failure}"))?;

    let refused = identities.iter().find_map(|stored| {
        let target = checked.targets.get(&stored.place.topic)?;
        Some((&stored.place, stored.refusal(&checked.identity.cluster_id, target)?))
    });
    match refused {
        None => Ok(()),
        Some((place, refusal)) if refusal.what == Refusal::SINK => {
            let reset =
                format!("reset {} {} --to stored --reason \"...\"", checked.identity.sink, place.topic);
            let reset = command_hints::command(reset);
            Err(format!("{place}: {refusal}. If you renamed the sink or its table, run: {reset}"))
        }
        Some((place, refusal)) => Err(format!("{place}: {refusal}")),
    }
}
