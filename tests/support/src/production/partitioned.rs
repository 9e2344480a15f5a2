//! A large Postgres table with one partition for each day.
//!
//! Its rows are the same in every run. The IDs begin at 1 and ascend with the days.

use std::ops::RangeInclusive;

use super::{TableStatistics, analyze_catalogue, execute, open};
use crate::database::Session;

/// A table with the primary key `(id, created_at)`, which is partitioned by the range of `created_at`.
///
/// The columns are `id bigint`, `created_at timestamptz`, `status varchar(20)`, `amount int`,
/// `note varchar(100)` and `updated_at timestamptz`. All but the key can be NULL.
#[derive(Debug, Clone)]
pub struct PartitionedTable {
    /// The name, which may include a schema and must not need quotes. The partitions are named `NAME_1`,
    /// which is the oldest, `NAME_2` and so on.
    pub name: String,
    /// The number of partitions.
    pub partitions: u64,
    /// The number of rows in each partition.
    pub rows_per_partition: u64,
}

impl PartitionedTable {
    /// The value of `created_at` in all rows of the newest partition.
    pub const NEWEST: &str = "2026-12-31T00:00:00Z";

    /// Describes a table with 365 partitions of 200 rows. Nothing is created yet.
    pub fn new(name: &str) -> Self {
        Self { name: name.to_owned(), partitions: 365, rows_per_partition: 200 }
    }

    /// Returns the number of rows that the table starts with, which is also the highest ID.
    pub fn rows(&self) -> u64 {
        self.partitions * self.rows_per_partition
    }

    /// Returns the IDs of the rows in the newest partition.
    pub fn newest_ids(&self) -> RangeInclusive<u64> {
        self.rows() - self.rows_per_partition + 1..=self.rows()
    }

    /// Creates and fills the table, and analyses it and the catalogue. Afterwards, its [`TableStatistics`]
    /// show no rows read, and [`Self::rows`] rows written.
    pub async fn create(&self, url: &str) {
        let mut session = open(url).await;
        execute(&mut session, &self.definition()).await;
        execute(&mut session, &self.contents()).await;

        execute(&mut session, &format!("ANALYZE {}", self.name)).await;
        analyze_catalogue(&mut session).await;

        session.close().await.expect("closing a session");
        TableStatistics::after_writes(url, &self.name, self.rows()).await;
    }

    /// Takes the lock that `CLUSTER` and `VACUUM FULL` hold on the oldest partition.
    pub async fn lock_oldest_partition(&self, url: &str) -> PartitionLock {
        let mut session = open(url).await;
        execute(&mut session, &format!("BEGIN; LOCK TABLE {}_1 IN ACCESS EXCLUSIVE MODE", self.name)).await;

        PartitionLock { session }
    }

    /// Returns an expression for the first moment of a partition, whose number is an expression too.
    fn start_of(&self, partition: &str) -> String {
        format!("timestamptz '{}' + ({partition} - {}) * interval '24 hours'", Self::NEWEST, self.partitions)
    }

    fn definition(&self) -> String {
        let name = &self.name;
        let mut sql = format!(
            "CREATE TABLE {name} (
                 id bigint, created_at timestamptz, status varchar(20), amount int, note varchar(100),
                 updated_at timestamptz, PRIMARY KEY (id, created_at)
             ) PARTITION BY RANGE (created_at);"
        );

        for number in 1..=self.partitions {
            let from = self.start_of(&number.to_string());
            let to = self.start_of(&(number + 1).to_string());
            sql += &format!(
                "CREATE TABLE {name}_{number} PARTITION OF {name} FOR VALUES FROM ({from}) TO ({to});"
            );
        }
        sql
    }

    fn contents(&self) -> String {
        let created_at = self.start_of(&format!("(id - 1) / {} + 1", self.rows_per_partition.max(1)));
        format!(
            "INSERT INTO {} (id, created_at, status, amount, note)
             SELECT id, {created_at}, 'new', id % 1000, md5(id::text) FROM generate_series(1, {}) AS id",
            self.name,
            self.rows()
        )
    }
}

/// An open transaction that has locked a partition. Dropping it releases the lock too.
#[derive(Debug)]
pub struct PartitionLock {
    session: Session,
}

impl PartitionLock {
    /// Ends the transaction.
    pub async fn release(mut self) {
        execute(&mut self.session, "COMMIT").await;
    }
}
