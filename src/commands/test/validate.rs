//! `test` without records, which validates all sinks and relays of a configuration.

use oncesink::command_hints;
use oncesink::config::{Config, KafkaSection, SinkSection};
use oncesink::internal::config::warnings_about_copies;
use serde_json::json;

use super::secrets::PLACEHOLDER;
use crate::exit::{CliError, Exit};
use crate::output::{ResultPrinter, counted};
use crate::partition_selector;
use crate::registry::ConnectorRegistry;

const MECHANISMS: [&str; 5] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI"];
const UNKNOWN: &str = "secrets, connections, permissions, topics, tables and records";

/// `name` limits the validation to one sink or relay, but the whole configuration must still be readable.
pub(super) fn run(
    config: &Config,
    name: Option<&str>,
    registry: &ConnectorRegistry,
    output: ResultPrinter,
) -> Result<Exit, CliError> {
    registry.check(config)?;
    let sinks = match name {
        Some(_) => vec![
            partition_selector::sink(name, config)
                .map_err(|failed| CliError::configuration(failed.message))?,
        ],
        None => Vec::from_iter(&config.sinks),
    };

    let (mut mistakes, mut warnings) = (Vec::new(), warnings_about_copies(&config.sinks));
    mistakes.extend(unknown_mechanism(&config.kafka));
    for sink in &sinks {
        let found = registry.validate(sink)?;
        mistakes.extend(found.mistakes);
        warnings.extend(found.warnings);
    }
    if !mistakes.is_empty() {
        return Err(CliError::configuration(mistakes.join("\n")));
    }

    let (relays, sinks): (Vec<&SinkSection>, Vec<_>) = sinks.iter().partition(|sink| sink.relay().is_some());
    let counts = [(sinks.len(), "sink"), (relays.len(), "relay")].into_iter().filter(|(count, _)| *count > 0);
    let counts = Vec::from_iter(counts.map(|(count, noun)| counted(count, noun))).join(" and ");

    let mut lines = Vec::from_iter(warnings.iter().map(|warning| format!("warning: {warning}")));
    lines.push(format!("ok: the options of {counts} are valid"));
    lines.push(format!("not checked: {UNKNOWN}. For those, run: {}", command_hints::command("check")));

    let result = json!({
        "ok": true, "sinks": sinks.len(), "relays": relays.len(), "warnings": warnings, "not_checked": [UNKNOWN],
    });
    output.print(&result, &lines.join("\n"))?;
    Ok(Exit::Done)
}

/// librdkafka checks the SASL mechanism only when it creates a client, which would contact the brokers.
fn unknown_mechanism(kafka: &KafkaSection) -> Option<String> {
    let properties = kafka.current().ok()?;
    properties
        .get("security.protocol")
        .filter(|protocol| protocol.to_ascii_lowercase().starts_with("sasl"))?;

    let mechanism = properties.get("sasl.mechanisms").or(properties.get("sasl.mechanism"))?;
    let is_known = mechanism == PLACEHOLDER || MECHANISMS.contains(&mechanism.as_str());
    (!is_known)
        .then(|| format!("kafka.sasl.mechanism: unknown value; write one of {}", MECHANISMS.join(", ")))
}
