//! The relay-specific parts of the commands. Otherwise, a relay is handled as the sink of its ledger topic.

mod check;
mod migrate;
mod orders;
mod show;

pub(super) use check::{check, ledger};
pub(super) use migrate::{migrate, migration_text};
pub(super) use orders::{refuse_reset, refuse_skip, skip};
pub(super) use show::{Previewed, Waiting, preview, waiting};

fn ledger_of(relay: &oncesink::config::SinkSection) -> String {
    format!("{}{}", oncesink::relay::LEDGER_PREFIX, relay.name)
}
