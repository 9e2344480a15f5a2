//! Tests that every record is written exactly once, despite failures, rebalances and changes to the Kafka
//! log.

mod basics;
mod brokers;
mod dead_letters;
pub(crate) mod faults;
pub(crate) mod handover;
mod pacing;
mod positions;
pub(crate) mod rebalance;
