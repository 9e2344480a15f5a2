//! An overview of sinks and relays, seen from the database and the brokers.
//!
//! One [`SnapshotCollector`] in the background builds a [`snapshot::StatusSnapshot`] at a fixed interval, and
//! publishes it on the [`LatestSnapshot`]. The status page, `/status` and the metrics of `oncesink monitor`
//! only render that snapshot. The command `status` takes [a single one](once) in the same way.
//!
//! Invariants: nothing is written and no consumer group is joined. Every value in a snapshot was read for
//! that snapshot, so a side that does not answer makes the lag unknown and never leaves it stale.

pub(crate) mod assess;
mod brokers;
mod collector;
mod databases;
mod events;
pub(crate) mod history;
mod latest_snapshot;
pub(crate) mod once;
mod problems;
pub(crate) mod snapshot;
mod trend;
pub(crate) mod wording;

pub(crate) use self::collector::{MonitorScope, SnapshotCollector};
pub(crate) use self::latest_snapshot::LatestSnapshot;
