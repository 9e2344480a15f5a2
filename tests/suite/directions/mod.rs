//! The outbox relay, Kafka to Kafka and the inbox.

mod inbox;
mod kafka;
mod relay;
