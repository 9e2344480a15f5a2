//! `pause`: stops all writing for partitions, topics, or a whole sink or relay, until `resume`.
//!
//! The command succeeds only when nothing more can be committed. The store guarantees that for the database.
//! A relay also writes to Kafka, so its producer is fenced afterwards.

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink::config::SinkSection;
use oncesink::internal::store::pauses::PauseScope;
use oncesink::store::operator_rules::OffsetMove;
use oncesink::{Failure, Topics};
use serde_json::json;

use super::shared::cluster;
use super::shared::pauses::{has_stray_commit, resume_command, scopes, stays_stopped, unsupported};
use super::{CommandContext, OffsetMoveJson, label, sink_error, store_result, with_sink};
use crate::arguments::explanation;
use crate::exit::{CliError, Exit};
use crate::output::counted;
use crate::partition_selector::{self, PartitionSelector};
use crate::registry::AnyStore;

#[derive(Debug, clap::Args)]
pub(crate) struct PauseArgs {
    /// The partitions to pause, as TOPIC/PARTITION or TOPIC. The default is the whole sink or relay. If there
    /// are several sinks or relays, put the name of the sink or relay first
    #[arg(value_name = "PLACE")]
    places: Vec<String>,

    /// An explanation. It appears in the output of `status`, and is recorded in the table oncesink_events
    #[arg(long, value_name = "TEXT", value_parser = explanation)]
    reason: String,
}

pub(crate) async fn run(context: &CommandContext, pause: &PauseArgs) -> Result<Exit, CliError> {
    let (sink, places) = partition_selector::parse_selectors(&pause.places, &context.config)?;
    let (store, scopes) = (context.store(sink)?, scopes(&places));
    if sink.target.cluster().is_some() {
        return Err(CliError::refused(format!(
            "{}: a sink that writes to Kafka cannot be paused, because only the members of a consumer \
             group can change its offsets; nothing was changed. Stop the sink's processes instead",
            label(sink)
        )));
    }
    let controls = store.controls().ok_or_else(|| unsupported(sink, "pause"))?;
    require_known(context, sink, &*store, &places).await?;
    let topics = Topics::parse(&sink.topics).map_err(CliError::configuration)?;
    let mut names = BTreeSet::from_iter(places.iter().map(|place| Arc::from(place.topic.as_str())));
    names.extend(topics.names().iter().filter(|_| places.is_empty()).cloned());

    let failed = |failure: Failure| incomplete(sink_error(sink, failure), "The pause may not be in effect");
    let mut paused = controls.pause(&scopes, &Vec::from_iter(names), &pause.reason).await.map_err(failed)?;
    if places.is_empty() && !topics.patterns().is_empty() {
        // A process may have been storing the first offsets of a new match. Such a topic is in Kafka by now.
        let kafka = &context.config.kafka;
        let names = cluster::topics(&cluster::monitor(kafka)?, sink).await.map_err(|error| {
            incomplete(
                cluster::kafka_error(kafka, &error),
                "The sink is paused, but a topic that has just appeared may not be",
            )
        })?;
        paused = controls.pause(&scopes, &names, &pause.reason).await.map_err(failed)?;
    }
    if sink.relay().is_some() {
        context.relay(sink)?.fence_producer().await.map_err(|failure| {
            let failed = CliError::preflight(format!("{}: {failure}", label(sink)));
            incomplete(failed, "The relay is paused, but it may still publish one transaction")
        })?;
    }

    let mut lines = Vec::from_iter(scopes.iter().map(|scope| describe(sink, scope, &paused)));
    lines.push(format!("To continue, run: {}", resume_command(&context.config, sink, &scopes)));
    // The pause is in effect even if the rows cannot be read.
    let stored = store.status(&sink.group).await.unwrap_or_default();
    let affected = stored.iter().filter(|row| scopes.iter().any(|scope| scope.contains(&row.place)));
    lines.extend(affected.filter(|row| has_stray_commit(row)).map(stays_stopped));

    let rows = Vec::from_iter(paused.iter().map(OffsetMoveJson::from));
    context.output.print(&json!({ "sink": sink.name, "paused": rows }), &lines.join("\n"))?;
    Ok(Exit::Done)
}

fn incomplete(failed: CliError, outcome: &str) -> CliError {
    CliError { message: format!("{}. {outcome}, so run the command again", failed.message), ..failed }
}

/// Refuses a misspelled topic or partition, which would leave the intended one running.
async fn require_known(
    context: &CommandContext,
    sink: &SinkSection,
    store: &dyn AnyStore,
    places: &[PartitionSelector],
) -> Result<(), CliError> {
    if places.is_empty() {
        return Ok(());
    }

    let (rows, kafka) = (store_result(sink, store.status(&sink.group).await)?, &context.config.kafka);
    let refused = |why: String| CliError::refused(format!("{}: {why}; nothing was changed", label(sink)));
    for place in places {
        let PartitionSelector { topic, partition, .. } = place;
        let has_row = rows.iter().any(|row| {
            *row.place.topic == **topic && partition.is_none_or(|partition| partition == row.place.partition)
        });
        if has_row
            || partition.is_none() && sink.topics.contains(topic) && partition_selector::reads(sink, topic)
        {
            continue;
        }

        if !partition_selector::reads(sink, topic) {
            return Err(refused(format!(
                "it does not read topic {topic:?}; it reads {}",
                sink.topics.join(", ")
            )));
        }

        let facts = cluster::monitor(kafka)?.topics(&[topic.as_str().into()]).await;
        for facts in facts.map_err(|error| cluster::kafka_error(kafka, &error))? {
            let (_, count) = cluster::id_and_partition_count(facts).map_err(refused)?;
            if partition.is_some_and(|partition| partition >= count) {
                return Err(refused(format!("{place}: the topic has {}", counted(count, "partition"))));
            }
        }
    }
    Ok(())
}

fn describe(sink: &SinkSection, scope: &PauseScope, paused: &[OffsetMove]) -> String {
    let rows = Vec::from_iter(paused.iter().filter(|moved| scope.contains(&moved.place)));
    let detail = match (scope, rows.first().and_then(|moved| moved.new)) {
        _ if sink.relay().is_some() => return format!("{} is paused", label(sink)),
        (_, None) => "before its first run".to_owned(),
        (PauseScope::Partition(_), Some(offset)) => format!("at offset {offset}"),
        (_, Some(_)) => format!("({})", counted(rows.len(), "partition")),
    };
    match scope {
        PauseScope::Sink => format!("{} is paused {detail}", label(sink)),
        _ => with_sink(&sink.name, &scope.stored().topic, &format!("{scope} is paused {detail}")),
    }
}
