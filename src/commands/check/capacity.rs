//! The check of `check` that compares the event IDs of `dedupe` with the room in the target.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use oncesink::config::SinkSection;
use oncesink::internal::entries::EventIdCapacity;

use super::report::CheckFinding;
use crate::commands::shared::cluster;
use crate::commands::{CommandContext, store_result};
use crate::exit::CliError;
use crate::output::now_ms;
use crate::start_positions;

/// Warns if the IDs of the unread records, or those of one `dedupe_for`, would not fit.
pub(super) async fn event_id_capacity(
    context: &CommandContext,
    sink: &SinkSection,
    topics: &[Arc<str>],
) -> Option<CheckFinding> {
    let window = sink.dedupe.as_ref()?.retention();
    // The check of the target reports why it cannot be reached.
    let store = context.store(sink).ok()?;
    let EventIdCapacity { limit, total, free, .. } = store.controls()?.event_id_capacity().await.ok()??;
    let warning = match count_records(context, sink, topics, window).await {
        Ok((unread, _)) if unread > free => format!(
            "up to {unread} records are unread, but {limit} leaves room for only about {free} more event IDs. IDs \
             expire only after the sink has caught up, so it would fill the server and stop; raise {limit}"
        ),
        Ok((_, recent)) if recent > total => format!(
            "up to {recent} records arrived within dedupe_for, but {limit} has room for only about {total} event \
             IDs; raise {limit}, or shorten dedupe_for"
        ),
        Ok(_) => return None,
        Err(failed) => format!("the number of event IDs cannot be compared with {limit}: {failed}"),
    };
    Some(CheckFinding::warning("dedupe", &sink.name, warning))
}

/// Returns the number of unread records, and the number of records that are younger than `window`.
async fn count_records(
    context: &CommandContext,
    sink: &SinkSection,
    topics: &[Arc<str>],
    window: Duration,
) -> Result<(u64, u64), CliError> {
    let kafka = &context.config.kafka;
    let (monitor, failed) = (cluster::monitor(kafka)?, |error| cluster::kafka_error(kafka, &error));

    let mut places = Vec::new();
    for facts in monitor.topics(topics).await.map_err(failed)? {
        let name = Arc::clone(&facts.name);
        places.extend(cluster::partitions(
            &name,
            cluster::id_and_partition_count(facts).map_or(0, |(_, count)| count),
        ));
    }
    if places.is_empty() {
        return Ok((0, 0));
    }

    let rows = store_result(sink, context.store(sink)?.status(&sink.group).await)?;
    let recorded = BTreeSet::from_iter(rows.iter().map(|row| row.place.topic.to_string()));
    let stored: HashMap<_, _> = rows.into_iter().map(|row| (row.place, row.offset)).collect();
    let new = places.iter().filter(|place| !stored.contains_key(place)).cloned().collect();
    let starts = start_positions::predict(&monitor, sink, &recorded, new).await.map_err(failed)?;

    let since = now_ms().saturating_sub(i64::try_from(window.as_millis()).unwrap_or(i64::MAX)).max(0);
    let first_recent = monitor.at_time(&places, since).await.map_err(failed)?;

    let (mut unread, mut recent) = (0, 0);
    for ((place, ends), first_recent) in
        places.iter().zip(cluster::ends(&monitor, kafka, &places).await?).zip(first_recent)
    {
        let records_from =
            |offset: i64| u64::try_from(ends.high_watermark - offset.max(ends.log_start)).unwrap_or(0);
        let next = stored.get(place).copied().or_else(|| Some(starts.get(place)?.offset(&ends)));
        unread += records_from(next.unwrap_or(0));
        recent += first_recent.map_or(0, records_from);
    }
    Ok((unread, recent))
}
