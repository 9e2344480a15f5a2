//! What is noticed over time, each from facts that the supervisor hands in: what lasts too long, comes again, or was not us.
//!
//! All are pure and free of clocks. They have no common shape, since each sees other facts at other moments.

pub(crate) mod credentials;
pub(crate) mod fetch_stalls;
pub(crate) mod foreign_key_wait;
pub(crate) mod open_transactions;
pub(crate) mod outside_changes;
pub(crate) mod rebalance_stalls;
