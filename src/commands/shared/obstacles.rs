//! Finds the problems that block a whole sink, as far as another process can detect them. It checks the
//! topics, the consumer group, the target and the internal tables. It joins no group and writes nothing.
//!
//! A running sink reports the same problems at `/readyz`, but it may be running elsewhere or not at all.

use std::sync::Arc;

use oncesink::config::{KafkaSection, SinkSection};
use oncesink::internal::Explanation;
use oncesink::internal::kafka::{Monitor, TopicState};
use oncesink::{Class, SinkError, Topics};

use super::{cluster, group_conflict};
use crate::commands::{CommandContext, operator_name};
use crate::exit::CliError;

/// Returns one sentence for each problem, including its fix. `kafka_error` is an earlier error from Kafka. If
/// it is set, it is reported and Kafka is not asked again.
pub(crate) async fn find(
    context: &CommandContext,
    sink: &SinkSection,
    kafka_error: Option<String>,
) -> Vec<Explanation> {
    let names = Topics::parse(&sink.topics).map(|topics| topics.names().to_vec()).unwrap_or_default();
    let of_kafka = match kafka_error {
        Some(kafka_error) => vec![kafka_error],
        None if sink.relay().is_some() => ledger(context, sink).await.err().into_iter().collect(),
        None => in_kafka(context, sink, &names).await.unwrap_or_else(|failed| vec![failed.message]),
    };

    let mut found = Vec::from_iter(of_kafka.into_iter().map(Explanation::from));
    found.extend(target(context, sink, &names).await);
    if let Ok(store) = context.store(sink) {
        let problems = store.preflight().await.map(|found| found.problems).unwrap_or_default();
        found.extend(problems.into_iter().map(Explanation::from));
    }
    found
}

async fn in_kafka(
    context: &CommandContext,
    sink: &SinkSection,
    names: &[Arc<str>],
) -> Result<Vec<String>, CliError> {
    let kafka = &context.config.kafka;
    let monitor = cluster::monitor(kafka)?;
    let mut found = Vec::new();
    for facts in monitor.topics(names).await.map_err(|error| cluster::kafka_error(kafka, &error))? {
        match facts.state {
            TopicState::Exists { .. } => {}
            TopicState::Unknown => found.push(absent(&monitor, sink, &facts.name).await),
            TopicState::Error(reason) => found.push(format!("topic {}: {reason}", facts.name)),
        }
    }
    match group(&monitor, kafka, sink).await {
        Some(refusal) => found.push(refusal),
        None => found.extend(group_conflict::find(context, &monitor, sink).await),
    }
    Ok(found)
}

/// Returns the message for a configured topic that does not exist, and suggests a similar name.
pub(crate) async fn absent(monitor: &Monitor, sink: &SinkSection, topic: &str) -> String {
    let meant = match monitor.meant(topic).await {
        Ok(Some(near)) => format!(". Did you mean {near}?"),
        _ => String::new(),
    };
    let outlook =
        if sink.requires_offsets() { "and for its reset" } else { "and then reads it from the beginning" };
    format!("topic {topic} does not exist; run waits for it {outlook}{meant}")
}

/// Returns why the group would refuse the sink, or why that could not be checked.
pub(crate) async fn group(monitor: &Monitor, kafka: &KafkaSection, sink: &SinkSection) -> Option<String> {
    let refusal = monitor.refusal(&sink.group, kafka.protocol).await;
    refusal.unwrap_or_else(|error| Some(format!("group {} could not be checked: {error}", sink.group)))
}

/// Returns why the sink cannot write these topics.
pub(crate) async fn target(
    context: &CommandContext,
    sink: &SinkSection,
    topics: &[Arc<str>],
) -> Option<Explanation> {
    let kind = context.registry.connector(sink).ok()?;
    match kind.targets(sink, topics, &operator_name()).await {
        Ok(_) => None,
        Err(SinkError::Failed(failure)) => Some(Explanation::from(&failure.of_sink(&sink.name))),
        Err(bad) => Some(Explanation::from(&bad)),
    }
}

/// Checks that the relay can use its ledger topic and its consumer group.
pub(crate) async fn ledger(context: &CommandContext, sink: &SinkSection) -> Result<(), String> {
    let (kafka, relay) = (&context.config.kafka, context.relay(sink).map_err(|failed| failed.message)?);
    let head = relay.ledger_head().await.map_err(|failure| failure.to_string())?;
    // If the outbox cannot be read, the outbox check reports that, and ownership is not checked.
    if relay.inspect(1).await.is_ok()
        && let Err(failure) = relay.owns(&head).await
        && failure.class == Class::Fatal
    {
        return Err(failure.to_string());
    }
    let monitor = cluster::monitor(kafka).map_err(|failed| failed.message)?;
    group(&monitor, kafka, sink).await.map_or(Ok(()), Err)
}
