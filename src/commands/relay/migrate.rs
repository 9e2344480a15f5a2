//! `migrate` for a relay: creates its tables and its ledger topic.

use oncesink::config::{RelaySection, SinkSection};
use oncesink::kafka::{TopicState, topics};
use oncesink::relay::LEDGER_SETTINGS;

use super::ledger_topic;
use crate::commands::{CommandContext, cluster, sink_error, with_completed_steps};
use crate::exit::CliError;

/// Creates the relay's tables and ledger topic. Returns one line of text for each change.
pub(crate) async fn migrate(
    context: &CommandContext,
    sink: &SinkSection,
    relay: &RelaySection,
) -> Result<Vec<String>, CliError> {
    let mut done =
        context.relay(sink)?.migrate(&relay.outbox).await.map_err(|failure| sink_error(sink, failure))?;
    if create_ledger_topic(context, sink).await.map_err(|failed| with_completed_steps(&done, failed))? {
        done.push(format!("created topic {}", ledger_topic(sink)));
    }
    Ok(done)
}

pub(crate) async fn migration_text(
    context: &CommandContext,
    sink: &SinkSection,
    relay: &RelaySection,
) -> Result<String, CliError> {
    let text = context
        .relay(sink)?
        .migration_text(&relay.outbox)
        .await
        .map_err(|failure| sink_error(sink, failure))?;
    Ok(format!("{text}\n-- And in Kafka: {}", create_ledger_command(context, sink)))
}

async fn create_ledger_topic(context: &CommandContext, sink: &SinkSection) -> Result<bool, CliError> {
    let (kafka, ledger) = (&context.config.kafka, ledger_topic(sink));
    // Look for the topic first. Without the permission to create topics, the request fails even if the topic
    // exists.
    let monitor = cluster::monitor(kafka)?;
    let facts = monitor.topics(&[ledger.as_str().into()]).await;
    let facts = facts.map_err(|error| CliError::preflight(monitor.explain(&error, kafka.brokers())))?;
    if facts.iter().any(|facts| matches!(facts.state, TopicState::Exists { .. })) {
        return Ok(false);
    }
    let made =
        topics::create(&kafka.current().map_err(CliError::configuration)?, &ledger, &LEDGER_SETTINGS).await;
    made.map_err(|trouble| {
        CliError::preflight(format!(
            "could not create topic {ledger}: {trouble}. An administrator can create it with: {}",
            create_ledger_command(context, sink)
        ))
    })
}

fn create_ledger_command(context: &CommandContext, sink: &SinkSection) -> String {
    let settings = LEDGER_SETTINGS.map(|(key, value)| format!("--config {key}={value}")).join(" ");
    let (brokers, ledger) = (context.config.kafka.brokers(), ledger_topic(sink));
    format!(
        "kafka-topics.sh --bootstrap-server {brokers} --create --topic {ledger} --partitions 1 {settings}"
    )
}
