//! Binds lists of partitions as arrays, and indexes result rows by partition.

use std::collections::HashMap;

use oncesink_engine::{Failure, TopicPartition};
use sqlx::postgres::PgRow;

/// Topics and partition numbers as two parallel arrays for `UNNEST`.
pub(super) struct PartitionArrays<'a> {
    pub(super) topics: Vec<&'a str>,
    pub(super) partitions: Vec<i32>,
}

impl<'a> PartitionArrays<'a> {
    pub(super) fn new(places: impl Iterator<Item = &'a TopicPartition>) -> Self {
        let (topics, partitions) = places.map(|place| (&*place.topic, place.partition)).unzip();
        Self { topics, partitions }
    }
}

/// Collects result rows into a map by partition.
pub(super) fn by_partition<T>(
    rows: &[PgRow],
    read: impl Fn(&PgRow) -> Result<(String, i32, T), sqlx::Error>,
) -> Result<HashMap<TopicPartition, T>, Failure> {
    rows.iter()
        .map(|row| {
            let (topic, partition, rest) = read(row)?;
            Ok((TopicPartition::new(topic, partition), rest))
        })
        .collect()
}
