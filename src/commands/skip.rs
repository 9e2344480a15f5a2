//! `skip`: skips the one record at a given offset, and records the operator's reason.

use oncesink::TopicPartition;
use oncesink::config::SinkSection;
use oncesink::internal::store::skipped_record;
use oncesink::store::operator_rules::{LockedRow, standing};
use serde_json::json;

use super::shared::{cluster, relay};
use super::{CommandContext, OffsetMoveJson, label, partition, place, store_result};
use crate::arguments::SkipArgs;
use crate::exit::{CliError, Exit};
use crate::terminal::escaped;

pub(crate) async fn run(context: &CommandContext, skip: &SkipArgs) -> Result<Exit, CliError> {
    let is_relay = |sink: &&SinkSection| sink.relay().is_some() && skip.at.place == [sink.name.as_str()];
    if let Some(relay) = context.config.sinks.iter().find(is_relay) {
        return relay::skip(context, relay, skip).await;
    }

    let place = place(&skip.at.place)?;
    let sink = place.sink(&context.config)?;
    let partition = partition(&place)?;
    relay::refuse_skip(context, sink).await?;
    if skip.dry_run {
        return dry_run(context, sink, &partition, skip.expect).await;
    }

    let store = context.store(sink)?;
    let moved = store_result(
        sink,
        store.skip(&partition, skip.expect, skip.reason.as_deref().unwrap_or_default()).await,
    )?;

    let next = match sink.target.cluster() {
        Some(_) => "start the sink again",
        None => "a running sink continues within two seconds",
    };
    let line = format!("{}: skipped {partition}@{}; {next}", sink.name, skip.expect);
    context.output.print(&json!({ "sink": sink.name, "skipped": OffsetMoveJson::from(&moved) }), &line)?;
    Ok(Exit::Done)
}

/// Applies the rules of the store to the partition's status, and shows the result.
async fn dry_run(
    context: &CommandContext,
    sink: &SinkSection,
    place: &TopicPartition,
    expect: i64,
) -> Result<Exit, CliError> {
    let rows = store_result(sink, context.store(sink)?.status(&sink.group).await)?;
    let row = rows.into_iter().find(|row| row.place == *place);
    let reason = row.as_ref().and_then(|row| row.state_reason.clone());
    let row = standing(row.map(|row| LockedRow { offset: row.offset, state: row.state }), &sink.group, place);
    let moved =
        store_result(sink, row.and_then(|row| skipped_record(place, expect, &row, reason.as_deref())))?;

    if let Some(kafka) = sink.target.cluster() {
        let group = cluster::monitor(kafka)?.group_members(&sink.group).await;
        if !group.map_err(|error| cluster::kafka_error(kafka, &error))?.members.is_empty() {
            let why = "has members, so its offsets cannot be changed. Stop every process of the sink first";
            return Err(CliError::refused(format!("{}: group {} {why}", label(sink), sink.group)));
        }
    }

    let cause = reason.as_deref().map(|reason| format!(" ({})", escaped(reason))).unwrap_or_default();
    let line = format!("{}: would skip {place}@{expect}{cause}; nothing was changed", sink.name);
    let moved = OffsetMoveJson::from(&moved);
    let result = json!({ "sink": sink.name, "skipped": moved, "state_reason": reason, "dry_run": true });
    context.output.print(&result, &line)?;
    Ok(Exit::Done)
}
