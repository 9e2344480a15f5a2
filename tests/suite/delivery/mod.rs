//! Every record is written exactly once, through failures, rebalances and changes to the log.

mod basics;
mod brokers;
mod dead_letters;
pub(crate) mod faults;
pub(crate) mod handover;
mod pacing;
mod positions;
pub(crate) mod rebalance;
