//! Refuses a start on data that another consumer group has written, for stores without tables.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::OpenedTargets;
use crate::clients::kafka::Monitor;
use crate::config::SinkConfig;
use crate::model::error::Failure;
use crate::model::store::Store;
use crate::model::store::other_groups::{OtherGroup, OtherGroupProgress};
use crate::runtime::erased::ErasedStore;
use crate::runtime::supervisor::table_owners::would_duplicate;

/// `past` has the topics whose first claim would start before the end. Nothing is written unless `may_record`
/// is set.
pub(super) async fn refuse_other_groups(
    settings: &SinkConfig,
    store: &ErasedStore,
    monitor: &Monitor,
    opened: &OpenedTargets,
    past: &BTreeSet<Arc<str>>,
    may_record: bool,
) -> Result<(), Failure> {
    let groups = store.built_in().and_then(|store| store.other_groups());
    let Some((groups, sink)) = groups.zip(opened.sink.as_deref()) else { return Ok(()) };

    let others = groups.find(&opened.topic_targets).await?;
    for OtherGroup { group, topic, target, progress, .. } in &others {
        let has_written = match progress {
            OtherGroupProgress::Known => false,
            OtherGroupProgress::WroteSince => true,
            OtherGroupProgress::WroteFirst => past.contains(topic),
        };

        // Without permission to describe the other group, only its offsets can show that it is in use.
        let is_running = async { monitor.members(group).await.is_ok_and(|count| count > 0) };
        if !settings.into_rows
            && (has_written || is_running.await)
            && (!sink.connector().is_built_in() || would_duplicate(store, sink, topic).await?)
        {
            let name = &settings.name;
            return Err(Failure::configuration(format!(
                "sinks.{name}: consumer group {group:?} also writes topic {topic} into {target}, so group {:?} \
                 would repeat or miss records. Continue with group {group:?}. If the two groups write different \
                 data on purpose, set sinks.{name}.into_rows = \"accept\", which turns off this check \
                 against duplicates",
                settings.group
            )));
        }
    }

    if may_record { groups.accept(&others).await } else { Ok(()) }
}
