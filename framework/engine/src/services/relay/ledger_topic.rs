//! Creates the topic of a relay's ledger.

use super::ledger::LEDGER_SETTINGS;
use crate::clients::kafka::{Monitor, TopicState, topics};
use crate::config::KafkaSection;

/// Creates the topic, and returns whether it was missing. The error is a message with the fix.
pub async fn create_ledger(kafka: &KafkaSection, ledger: &str) -> Result<bool, String> {
    // Look for the topic first. Without the permission to create topics, the request fails even if the topic
    // exists.
    let properties = kafka.current()?;
    let monitor = Monitor::new(&properties).map_err(|error| format!("kafka: {error}"))?;
    let facts = monitor.topics(&[ledger.into()]).await;
    let facts = facts.map_err(|error| monitor.explain(&error, kafka.brokers()))?;
    if facts.iter().any(|facts| matches!(facts.state, TopicState::Exists { .. })) {
        return Ok(false);
    }
    topics::create(&properties, ledger, &LEDGER_SETTINGS).await.map_err(|trouble| {
        let command = create_ledger_command(kafka, ledger);
        format!("could not create topic {ledger}: {trouble}. An administrator can create it with: {command}")
    })
}

/// Returns the command with which an administrator creates the topic.
pub fn create_ledger_command(kafka: &KafkaSection, ledger: &str) -> String {
    let settings = LEDGER_SETTINGS.map(|(key, value)| format!("--config {key}={value}")).join(" ");
    let brokers = kafka.brokers();
    format!(
        "kafka-topics.sh --bootstrap-server {brokers} --create --topic {ledger} --partitions 1 {settings}"
    )
}
