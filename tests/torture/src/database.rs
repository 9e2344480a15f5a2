//! The tables and the queries of a run.

use oncesink_test_support::database::Database;
use oncesink_test_support::driver::sql;

use crate::run::{Mode, Target};

/// The SQL of one kind of database.
pub(crate) struct Dialect {
    /// The definition of the column `order`, unless it is built in.
    order_column: &'static [&'static str],
    /// Creates a trigger that records each rewind of a stored offset in `rewinds`. It does not reject the
    /// rewind, so that the consequences show in the rows.
    pub(crate) rewind_trigger: &'static str,
    /// The column that sorts the rows in the order of their insertion.
    pub(crate) order: &'static str,
    /// A text that occurs only in the statements that write rows.
    pub(crate) writing: &'static str,
    /// A text that occurs only in the paths of the files that hold the rows.
    pub(crate) files: &'static str,
}

impl Dialect {
    /// Creates the table of a topic. The column `place` holds the offset of a row's record.
    pub(crate) async fn create_table(&self, database: &Database, topic: &str, mode: Mode) {
        let mut extras = vec!["place bigint"];
        if mode == Mode::Insert {
            // With this column, both modes can use the same queries.
            extras.push(sql::TIMES_COLUMN);
        }
        extras.extend(self.order_column);
        sql::create_orders(database, topic, mode == Mode::Upsert, &extras).await;
    }
}

const POSTGRES: Dialect = Dialect {
    order_column: &["id bigserial"],
    rewind_trigger: "
        CREATE TABLE rewinds (topic varchar(249), partition_id bigint, was bigint, became bigint);
        CREATE FUNCTION witness() RETURNS trigger LANGUAGE plpgsql AS
            'BEGIN INSERT INTO rewinds VALUES (NEW.topic, NEW.partition_id, OLD.last_offset, NEW.last_offset); RETURN NULL; END';
        CREATE TRIGGER witness AFTER UPDATE ON kafka_offsets FOR EACH ROW
            WHEN (NEW.last_offset < OLD.last_offset) EXECUTE FUNCTION witness();",
    order: "id",
    writing: "orders",
    files: "/data/base/",
};

const MYSQL: Dialect = Dialect {
    order_column: &["id bigint NOT NULL AUTO_INCREMENT", "KEY (id)"],
    rewind_trigger: "
        CREATE TABLE rewinds (topic varchar(249), partition_id bigint, was bigint, became bigint);
        CREATE TRIGGER witness AFTER UPDATE ON kafka_offsets FOR EACH ROW
        BEGIN
            IF NEW.last_offset < OLD.last_offset THEN
                INSERT INTO rewinds VALUES (NEW.topic, NEW.partition_id, OLD.last_offset, NEW.last_offset);
            END IF;
        END;",
    order: "id",
    writing: "`.`orders` (`",
    files: "/orders.ibd",
};

const SQLITE: Dialect = Dialect {
    order_column: &[],
    rewind_trigger: "
        CREATE TABLE rewinds (topic TEXT, partition_id INTEGER, was INTEGER, became INTEGER);
        CREATE TRIGGER witness AFTER UPDATE ON kafka_offsets WHEN NEW.last_offset < OLD.last_offset
        BEGIN INSERT INTO rewinds VALUES (NEW.topic, NEW.partition_id, OLD.last_offset, NEW.last_offset); END;",
    order: "rowid",
    // SQLite has no proxy.
    writing: "",
    files: "/torture.db",
};

pub(crate) fn dialect(target: Target) -> Option<&'static Dialect> {
    match target {
        Target::Postgres => Some(&POSTGRES),
        Target::Mysql => Some(&MYSQL),
        Target::Sqlite => Some(&SQLITE),
        Target::Kafka => None,
    }
}

/// Selects the offset, sequence number and write count of a partition's rows, in the order of their
/// insertion.
pub(crate) fn rows(dialect: &Dialect, topic: &str, partition: i32) -> String {
    format!(
        "SELECT place, seq, times FROM {topic} WHERE partition_id = {partition} ORDER BY {}",
        dialect.order
    )
}

/// Selects the partition, the old offset and the new offset of each rewind that the trigger has recorded.
pub(crate) fn rewinds(topic: &str) -> String {
    format!("SELECT partition_id, was, became FROM rewinds WHERE topic = '{topic}'")
}

/// Like [`rewinds`], from the command's event log.
pub(crate) fn logged_rewinds(topic: &str) -> String {
    format!(
        "SELECT partition_id, old_offset, new_offset FROM oncesink_events WHERE topic = '{topic}' AND new_offset < old_offset"
    )
}

/// These queries count the rows of a control, with and without duplicates.
pub(crate) const CONTROL: [&str; 2] = [
    "SELECT count(*) FROM orders",
    "SELECT count(*) FROM (SELECT partition_id, seq FROM orders WHERE times = 1 GROUP BY partition_id, seq) AS once",
];
