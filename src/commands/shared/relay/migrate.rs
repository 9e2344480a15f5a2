//! `migrate` for a relay: creates its tables and its ledger topic.

use oncesink::config::{RelaySection, SinkSection};
use oncesink::internal::relay::{create_ledger, create_ledger_command};

use super::ledger_topic;
use crate::commands::{CommandContext, sink_error, with_completed_steps};
use crate::exit::CliError;

/// Creates the relay's tables and ledger topic. Returns one line of text for each change.
pub(crate) async fn migrate(
    context: &CommandContext,
    sink: &SinkSection,
    relay: &RelaySection,
) -> Result<Vec<String>, CliError> {
    let mut done =
        context.relay(sink)?.migrate(&relay.outbox).await.map_err(|failure| sink_error(sink, failure))?;
    let created = create_ledger(&context.config.kafka, &ledger_topic(sink)).await;
    if created.map_err(|why| with_completed_steps(&done, CliError::preflight(why)))? {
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
    Ok(format!(
        "{text}\n-- And in Kafka: {}",
        create_ledger_command(&context.config.kafka, &ledger_topic(sink))
    ))
}
