//! Reads the numeric options of a sink, and checks their ranges.

use std::time::Duration;

use super::section;
use super::tree::ConfigNode;
use crate::model::store::budget::CONNECTIONS_MIN;

const HOUR: Duration = Duration::from_secs(3600);

pub(super) fn writers(node: &ConfigNode) -> Result<i64, String> {
    section::integer(node, 1, 64)
}

pub(super) fn connections(node: &ConfigNode) -> Result<usize, String> {
    section::integer(node, CONNECTIONS_MIN as i64, 10_000).map(|connections| connections as usize)
}

pub(super) fn batch_rows(node: &ConfigNode) -> Result<i64, String> {
    section::integer(node, 1, 1_000_000)
}

pub(super) fn batch_bytes(node: &ConfigNode) -> Result<u64, String> {
    section::bytes(node, 1 << 10, 1 << 29)
}

pub(super) fn linger(node: &ConfigNode) -> Result<Duration, String> {
    section::duration(node, Duration::ZERO, Duration::from_secs(10))
}

pub(super) fn memory(node: &ConfigNode) -> Result<u64, String> {
    section::bytes(node, 1 << 20, 1 << 40)
}

pub(super) fn wait(node: &ConfigNode) -> Result<Duration, String> {
    section::duration(node, Duration::ZERO, HOUR)
}

pub(super) fn timeout(node: &ConfigNode) -> Result<Duration, String> {
    section::duration(node, Duration::from_secs(1), HOUR)
}
