//! The rules for `start = "group:NAME"` and `mirror_offsets`.

/// Returns the option that cannot be used in this configuration, and the reason.
pub(crate) fn handover_conflict(
    start_group: Option<&str>,
    mirrors: bool,
    group: &str,
    to_kafka: bool,
) -> Option<(&'static str, &'static str)> {
    if to_kafka && start_group.is_some() {
        Some((
            "start",
            "a sink that writes to Kafka keeps its offsets in its consumer group. To continue where another \
             program stopped, remove start and set group to that program's group",
        ))
    } else if to_kafka && mirrors {
        Some((
            "mirror_offsets",
            "a sink that writes to Kafka always commits its offsets to its consumer group; remove this \
             option",
        ))
    } else if start_group == Some(group) {
        Some((
            "start",
            "this is the sink's own consumer group, in which the old program could not be distinguished \
             from the sink; set group to another name",
        ))
    } else {
        None
    }
}
