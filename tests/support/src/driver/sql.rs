//! The table of [orders](crate::control::Order), and the queries of the stored offsets.
//!
//! Invariant: a duplicate is always visible. A table for inserts has no unique key, and in a table for upserts,
//! a trigger counts the writes of each row.

use crate::database::Database;

/// The table options with which oncesink upserts orders.
pub const UPSERT_OPTIONS: &str =
    "mode = 'upsert'\nkey = ['partition_id', 'seq']\nkey_from = 'value'\ndelete = 'none'\n";

/// The column that says how often a row was written.
pub const TIMES_COLUMN: &str = "times bigint NOT NULL DEFAULT 1";

/// Creates a table of orders. A table for upserts also has [`TIMES_COLUMN`]. `extras` are further columns,
/// followed by further constraints.
pub async fn create_orders(database: &Database, table: &str, is_upsert: bool, extras: &[&str]) {
    let extras = String::from_iter(extras.iter().map(|extra| format!(", {extra}")));
    let values = "customer bigint, amount decimal(12,2), note text";
    let ddl = if is_upsert {
        format!(
            "CREATE TABLE {table} (partition_id int NOT NULL, seq bigint NOT NULL, {values},
                                   {TIMES_COLUMN}{extras}, PRIMARY KEY (partition_id, seq));
             {}",
            counting_trigger(database, table)
        )
    } else {
        format!("CREATE TABLE {table} (partition_id int, seq bigint, {values}{extras})")
    };
    database.execute(&ddl).await;
}

fn counting_trigger(database: &Database, table: &str) -> String {
    let name = format!("count_writes_{table}");
    match database {
        Database::Postgres(_) => format!(
            "CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql
                 AS 'BEGIN NEW.times := OLD.times + 1; RETURN NEW; END';
             CREATE TRIGGER {name} BEFORE UPDATE ON {table} FOR EACH ROW EXECUTE FUNCTION {name}()"
        ),
        Database::Mysql(_) => {
            format!(
                "CREATE TRIGGER {name} BEFORE UPDATE ON {table} FOR EACH ROW SET NEW.times = OLD.times + 1"
            )
        }
        Database::Sqlite(_) => format!(
            "CREATE TRIGGER {name} AFTER UPDATE OF note ON {table} FOR EACH ROW
             BEGIN UPDATE {table} SET times = OLD.times + 1 WHERE rowid = NEW.rowid; END"
        ),
    }
}

/// Selects each partition of a topic with its stored offset.
pub fn stored(topic: &str) -> String {
    format!(
        "SELECT partition_id, last_offset FROM kafka_offsets WHERE topic = '{topic}' ORDER BY partition_id"
    )
}

/// Selects the partitions of a topic that this process was the last to claim.
pub fn owned_by(topic: &str, pid: u32) -> String {
    format!(
        "SELECT partition_id FROM kafka_offsets WHERE topic = '{topic}' AND owner LIKE '%/{pid}'
         ORDER BY partition_id"
    )
}
