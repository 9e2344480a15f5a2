//! Repeats the startup checks of the targets for topics that appear while the sink runs.

use super::*;

/// Opens the sink for new topics, checks that their targets may be filled, and records facts about them.
/// Returns the target of each. New topics are read from their beginning, whatever the start policy is.
pub(crate) async fn check_new_targets(
    settings: &SinkConfig,
    store: &Arc<ErasedStore>,
    target_config: &ErasedConfig,
    partitions: &BTreeMap<Arc<str>, i32>,
    checked: &StartupCheckReport,
) -> Result<Vec<TopicAndTarget>, Failure> {
    let StartupCheckReport { subscription, monitor, identity, .. } = checked;
    let names: BTreeSet<String> = partitions.keys().map(|name| name.to_string()).collect();
    let opened = open_targets(settings, store, target_config, &names, OpenMembers::Always).await?;
    checked.hazards.check(settings, store, target_config, &opened).await?;

    // A topic that is a copy from another cluster may have records that are in the target already.
    let copy_check =
        CopyCheck { sink: &settings.name, store: &**store, monitor, cluster_id: &identity.cluster_id };
    let mut copies = copy_check.possible_copies(&opened.topic_targets, partitions).await?;
    if let Some((_topic, reason)) = copies.pop_first() {
        return Err(Failure::fatal(reason));
    }

    // A table that another topic of this sink already fills is allowed to have rows.
    let known_targets = subscription.topics().into_iter().filter_map(|topic| {
        let target = subscription.target(&topic)?;
        Some((topic, settings.displayed_target_name(&target).to_owned()))
    });
    let all_targets: Vec<TopicAndTarget> =
        known_targets.chain(opened.topic_targets.iter().cloned()).collect();
    let read_from_start = partitions.keys().cloned().collect();
    refuse_filled_targets(
        settings,
        store,
        opened.sink.as_deref(),
        partitions,
        &all_targets,
        &read_from_start,
    )
    .await?;
    let moves = MoveCheck { settings, store, monitor, cluster_id: &identity.cluster_id };
    moves.find(opened.sink.as_deref(), &read_from_start).await?.refuse()?;

    record_table_facts(settings, store, opened.sink.as_deref(), &all_targets).await?;
    record_origin_columns(subscription, opened.sink.as_deref(), partitions.keys());
    warn_about_tables(opened.sink.as_deref(), &all_targets);
    Ok(opened.topic_targets)
}
