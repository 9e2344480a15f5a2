//! The relay-specific parts of the commands. Otherwise, a relay is handled as the sink of its ledger topic.

mod backlog;
mod migrate;
mod skip_and_reset;

pub(crate) use backlog::{OutboxBacklog, RelayPreview, preview, waiting};
pub(crate) use migrate::{migrate, migration_text};
pub(crate) use skip_and_reset::{refuse_reset, refuse_skip, skip};

pub(crate) fn ledger_topic(relay: &oncesink::config::SinkSection) -> String {
    format!("{}{}", oncesink::relay::LEDGER_PREFIX, relay.name)
}
