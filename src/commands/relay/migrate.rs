//! `migrate` for a relay: creates its tables and its ledger topic.

use oncesink::config::{RelaySection, SinkSection};
use oncesink::kafka::{TopicState, topics};
use oncesink::relay::LEDGER_SETTINGS;

use super::ledger_topic;
use crate::commands::{Context, after, at, cluster};
use crate::exit::Failed;

/// Creates the relay's tables and ledger topic. Returns one line of text for each change.
pub(crate) async fn migrate(
    context: &Context,
    sink: &SinkSection,
    relay: &RelaySection,
) -> Result<Vec<String>, Failed> {
    let mut done = context.relay(sink)?.migrate(&relay.outbox).await.map_err(|failure| at(sink, failure))?;
    if create_ledger_topic(context, sink).await.map_err(|failed| after(&done, failed))? {
        done.push(format!("created topic {}", ledger_topic(sink)));
    }
    Ok(done)
}

pub(crate) async fn migration_text(
    context: &Context,
    sink: &SinkSection,
    relay: &RelaySection,
) -> Result<String, Failed> {
    let text =
        context.relay(sink)?.migration_text(&relay.outbox).await.map_err(|failure| at(sink, failure))?;
    Ok(format!("{text}\n-- And in Kafka: {}", create_ledger_command(context, sink)))
}

async fn create_ledger_topic(context: &Context, sink: &SinkSection) -> Result<bool, Failed> {
    let (kafka, ledger) = (&context.config.kafka, ledger_topic(sink));
    // Look for the topic first. Without the permission to create topics, the request fails even if the topic
    // exists.
    let monitor = cluster::monitor(kafka)?;
    let facts = monitor.topics(&[ledger.as_str().into()]).await;
    let facts = facts.map_err(|error| Failed::preflight(monitor.explain(&error, kafka.brokers())))?;
    if facts.iter().any(|facts| matches!(facts.state, TopicState::Exists { .. })) {
        return Ok(false);
    }
    let made =
        topics::create(&kafka.current().map_err(Failed::configuration)?, &ledger, &LEDGER_SETTINGS).await;
    made.map_err(|trouble| {
        Failed::preflight(format!(
            "could not create topic {ledger}: {trouble}. An administrator can create it with: {}",
            create_ledger_command(context, sink)
        ))
    })
}

fn create_ledger_command(context: &Context, sink: &SinkSection) -> String {
    let settings = LEDGER_SETTINGS.map(|(key, value)| format!("--config {key}={value}")).join(" ");
    let (brokers, ledger) = (context.config.kafka.brokers(), ledger_topic(sink));
    format!(
        "kafka-topics.sh --bootstrap-server {brokers} --create --topic {ledger} --partitions 1 {settings}"
    )
}
