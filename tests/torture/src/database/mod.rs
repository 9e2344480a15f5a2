//! What each kind of database is asked: its own SQL where it must be, the same text where it can be.

mod mysql;
mod postgres;
mod sqlite;

use crate::run::{Mode, Target};

/// The SQL of one kind of database.
pub(crate) struct Dialect {
    /// A topic's table, for which `@topic@` stands: no key protects it in insert mode; `times` tells how often a row was written, `place` the offset of its record.
    table: fn(Mode) -> &'static str,
    /// Notes in `rewinds` each stored offset that goes back. It refuses nothing: what comes of it must show in the rows.
    pub(crate) witness: &'static str,
    /// By this column rows stand in the order in which they were written.
    pub(crate) order: &'static str,
    /// A text that stands in the statements that carry rows, and in no others.
    pub(crate) writing: &'static str,
    /// A text that stands in the paths of the files that hold the rows, and in no others.
    pub(crate) files: &'static str,
}

impl Dialect {
    /// Makes a topic's table.
    pub(crate) fn table(&self, topic: &str, mode: Mode) -> String {
        (self.table)(mode).replace("@topic@", topic)
    }
}

pub(crate) fn dialect(target: Target) -> Option<&'static Dialect> {
    match target {
        Target::Postgres => Some(&postgres::DIALECT),
        Target::Mysql => Some(&mysql::DIALECT),
        Target::Sqlite => Some(&sqlite::DIALECT),
        Target::Kafka => None,
    }
}

/// Offset, number, and times written, of all rows of a partition, in the order in which they were written.
pub(crate) fn rows(dialect: &Dialect, topic: &str, partition: i32) -> String {
    format!(
        "SELECT place, seq, times FROM {topic} WHERE partition_id = {partition} ORDER BY {}",
        dialect.order
    )
}

/// Partition and stored offset.
pub(crate) fn stored(topic: &str) -> String {
    format!(
        "SELECT partition_id, last_offset FROM kafka_offsets WHERE topic = '{topic}' ORDER BY partition_id"
    )
}

/// Partition, from where, and to where a stored offset went back.
pub(crate) fn rewinds(topic: &str) -> String {
    format!("SELECT partition_id, was, became FROM rewinds WHERE topic = '{topic}'")
}

/// The same as the command tells it.
pub(crate) fn told(topic: &str) -> String {
    format!(
        "SELECT partition_id, old_offset, new_offset FROM oncesink_events WHERE topic = '{topic}' AND new_offset < old_offset"
    )
}

/// Partitions of a topic whose row names this process.
pub(crate) fn owned_by(topic: &str, pid: u32) -> String {
    format!(
        "SELECT partition_id FROM kafka_offsets WHERE topic = '{topic}' AND owner LIKE '%/{pid}' ORDER BY partition_id"
    )
}

/// Rows of a control, and how many of them are there for the first time.
pub(crate) const CONTROL: [&str; 2] = [
    "SELECT count(*) FROM orders",
    "SELECT count(*) FROM (SELECT partition_id, seq FROM orders WHERE times = 1 GROUP BY partition_id, seq) AS once",
];
