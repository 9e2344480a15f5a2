//! Detectors for problems that show only over time: something lasts too long, recurs, or was done by another
//! process. The supervisor passes in the facts.
//!
//! None of them does I/O or reads a clock. They share no trait, because each needs different facts at
//! different moments.

pub(crate) mod credentials;
pub(crate) mod foreign_key_wait;
pub(crate) mod open_transactions;
pub(crate) mod outside_changes;
pub(crate) mod rebalance_stalls;
pub(crate) mod streaks;
