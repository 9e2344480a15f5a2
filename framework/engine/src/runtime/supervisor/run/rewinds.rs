//! Reports the offsets and pauses that the target has lost or changed, as in a failover or a restore.

use crate::config::SinkConfig;
use crate::model::record::TopicPartition;
use crate::model::store::EventRow;
use crate::model::store::events::EventKind;
use crate::runtime::metrics::emit;
use crate::util::command_hints;
use crate::util::manual::BACKUPS;
use crate::util::partition_log::log_partition;

/// Logs a stored offset that changed although we did not write it, and returns the event to store.
pub(super) fn report_changed_offset(
    settings: &SinkConfig,
    place: &TopicPartition,
    expected: Option<i64>,
    found: i64,
) -> EventRow {
    let shown = expected.map_or_else(|| "unknown".to_owned(), |offset| offset.to_string());
    let verify = command_hints::command(format_args!("verify {}", settings.name));
    log_partition!(
        warn,
        place,
        "{place}: the stored offset was {shown} and is now {found}; reading again from there. That is exact if \
         the rows changed together with the offset, as in a failover. If a dump is being loaded, stop the sink \
         and load it again. To compare the tables with the topic, run: {verify}. See {BACKUPS}"
    );

    let (kind, reason) = if expected.is_none_or(|expected| found < expected) {
        emit::rewound(&settings.group, &place.topic);
        (
            EventKind::Rewound,
            "the stored offset was lower than expected: a failover, a restore or lost commits",
        )
    } else {
        (
            EventKind::Moved,
            "the stored offset was higher than expected, although no other process had claimed the partition",
        )
    };

    EventRow {
        place: place.clone(),
        kind: kind.name(),
        old_offset: expected,
        new_offset: Some(found),
        reason: reason.into(),
    }
}

/// Logs a pause that the target has lost, and returns the event to store.
pub(super) fn report_lost_pause(settings: &SinkConfig, place: &TopicPartition, offset: i64) -> EventRow {
    let reason = "the target has lost the pause in a failover, a restore or a crash";
    let pause = command_hints::command(format_args!("pause {} {place} --reason \"...\"", settings.name));
    log_partition!(
        warn,
        place,
        "{place}: {reason}, so the partition is running. To pause it again, run: {pause}"
    );

    EventRow {
        place: place.clone(),
        kind: EventKind::PauseLost.name(),
        old_offset: Some(offset),
        new_offset: Some(offset),
        reason: reason.into(),
    }
}
