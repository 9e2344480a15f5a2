//! The relay-specific parts of the commands. Otherwise, a relay is handled as the sink of its ledger topic.

mod backlog;
mod check;
mod migrate;
mod skip_and_reset;

pub(super) use backlog::{OutboxBacklog, RelayPreview, preview, waiting};
pub(super) use check::{check, ledger};
pub(super) use migrate::{migrate, migration_text};
pub(super) use skip_and_reset::{refuse_reset, refuse_skip, skip};

fn ledger_topic(relay: &oncesink::config::SinkSection) -> String {
    format!("{}{}", oncesink::relay::LEDGER_PREFIX, relay.name)
}
