//! The outbox relay, which publishes the events of an outbox table to Kafka exactly once.

pub use crate::services::relay::{
    Backlog, Columns, Event, EventDestination, EventPage, LEDGER_PREFIX, LedgerEntry, LedgerRecord, OUTBOX,
    Outbox, OutboxSnapshot, OutboxTableConfig, Relay, TopicTemplate,
};
