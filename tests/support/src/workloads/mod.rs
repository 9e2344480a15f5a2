//! Ordinary workloads for Postgres and MySQL. Tests count their round trips, and benchmarks time them.
//!
//! A workload is a backlog of small JSON records, together with the rows that it must produce. These rows
//! depend neither on the batch boundaries nor on the order in which the partitions are read.

mod catalog;
mod observed;

use std::collections::BTreeMap;

pub use self::catalog::{ALL, PLAIN_UPSERTS};
use crate::SeededRandom;
use crate::database::Session;
use crate::kafka::{self, Kafka};

/// The number of partitions of each topic.
pub const PARTITIONS: i32 = 4;

/// A kind of backlog.
#[derive(Clone, Copy)]
pub struct Workload {
    /// The name, which is also that of its tests.
    pub name: &'static str,
    fill: fn(&mut Backlog),
}

impl Workload {
    /// Returns a backlog of `size` records. It is the same on every call.
    pub fn backlog(&self, size: usize) -> Backlog {
        let mut backlog = Backlog {
            mapping: String::new(),
            records: Vec::with_capacity(size),
            dead_letters: 0,
            size,
            random: SeededRandom::new(1),
            setup: Vec::new(),
            postgres_setup: Vec::new(),
            mysql_setup: Vec::new(),
            compared_columns: "*",
            tables: Vec::new(),
        };
        (self.fill)(&mut backlog);
        backlog
    }
}

/// A record of a backlog.
pub struct Record {
    table: usize,
    /// The partition, which depends only on the key.
    pub partition: i32,
    /// The key as JSON.
    pub key: String,
    /// The value as JSON, or `None` for a tombstone.
    pub value: Option<String>,
}

impl Record {
    /// Returns the topic, whose name consists of `prefix` and the name of a table.
    pub fn topic(&self, prefix: &str) -> String {
        format!("{prefix}.t{}", self.table)
    }
}

/// The values of a row as the database prints them, with `None` for NULL.
type Row = Vec<Option<String>>;

/// The tables, the records and the expected result of a workload.
pub struct Backlog {
    /// The sink's option `table`, as TOML.
    pub mapping: String,
    /// The records in the order in which they are produced.
    pub records: Vec<Record>,
    /// The number of records that the database rejects.
    pub dead_letters: usize,
    size: usize,
    random: SeededRandom,
    setup: Vec<String>,
    /// The statements that follow `setup` on only one kind of server.
    postgres_setup: Vec<String>,
    mysql_setup: Vec<String>,
    /// The select list for the columns whose values are predictable.
    compared_columns: &'static str,
    /// The expected rows of the tables `t0`, `t1` and so on, in the order of their primary keys.
    tables: Vec<BTreeMap<u64, Row>>,
}

impl Backlog {
    /// Creates the tables and their earlier rows.
    pub async fn create_tables(&self, session: &mut Session) {
        let own = if matches!(session, Session::Mysql(_)) { &self.mysql_setup } else { &self.postgres_setup };
        session.execute(&[&self.setup[..], own].concat().join(";")).await.expect("creating the tables");
    }

    /// Creates the topics and moves the records there. Returns the topics, whose names begin with `prefix`.
    pub async fn produce(&mut self, kafka: &Kafka, prefix: &str) -> Vec<String> {
        let records = Vec::from_iter(std::mem::take(&mut self.records).into_iter().map(|record| {
            let topic = record.topic(prefix);
            let tombstone = kafka::Record::to(record.partition).key(record.key);
            (topic, record.value.into_iter().fold(tombstone, kafka::Record::value))
        }));

        let topics = BTreeMap::from_iter(records.iter().map(|(topic, _)| (topic.clone(), PARTITIONS)));
        kafka.create_topics(&topics, &[]).await;
        for chunk in records.chunks(50_000) {
            kafka.produce_to_each(chunk).await;
        }
        topics.into_keys().collect()
    }

    /// Panics unless the database has exactly the expected rows and the expected number of dead letters.
    pub async fn assert_written(&self, session: &mut Session) {
        for (table, expected) in self.tables.iter().enumerate() {
            let found =
                session.texts(&format!("SELECT {} FROM t{table} ORDER BY 1, 2", self.compared_columns)).await;
            for (found, expected) in found.iter().zip(expected.values()) {
                assert_eq!(found, expected, "a row of t{table}");
            }
            assert_eq!(found.len(), expected.len(), "the number of rows in t{table}");
        }

        let found = session.texts("SELECT count(*) FROM oncesink_dead_letters").await;
        assert_eq!(found, [[Some(self.dead_letters.to_string())]], "the number of dead letters");
    }

    /// Drops the tables, so that they cause no background work during a later measurement.
    pub async fn drop_tables(&self, session: &mut Session) {
        let names = Vec::from_iter((0..self.tables.len()).rev().map(|table| format!("t{table}")));
        session
            .execute(&format!("DROP TABLE IF EXISTS audit, {}", names.join(", ")))
            .await
            .expect("dropping the tables");
    }

    fn add_table(&mut self, columns: &str) {
        self.setup.push(format!("CREATE TABLE t{} ({columns})", self.tables.len()));
        self.tables.push(BTreeMap::new());
    }

    /// Gives `t0` rows that exist before the first record.
    fn add_earlier_rows(&mut self, rows: impl IntoIterator<Item = (u64, Row)>) {
        self.tables[0].extend(rows);
        let literal =
            |cell: &Option<String>| cell.as_ref().map_or("NULL".to_owned(), |text| format!("'{text}'"));
        let rows = self.tables[0].values().map(|row| Vec::from_iter(row.iter().map(literal)).join(","));
        self.setup.push(format!("INSERT INTO t0 VALUES ({})", Vec::from_iter(rows).join("),(")));
    }

    /// Maps each topic to its table with these options.
    fn map_with(&mut self, options: &str) {
        self.mapping = format!(r#"table = {{ table = "${{topic[-1]}}", {options} }}"#);
    }

    /// Returns the number of the next record, or `None` if the backlog is complete.
    fn next_number(&self) -> Option<u64> {
        (self.records.len() < self.size).then_some(self.records.len() as u64)
    }

    fn push(&mut self, table: usize, id: u64, value: Option<String>) {
        let partition = (id % PARTITIONS as u64) as i32;
        self.records.push(Record { table, partition, key: format!(r#"{{"id":{id}}}"#), value });
    }
}
