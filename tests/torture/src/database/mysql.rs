//! MySQL and MariaDB.

use super::Dialect;
use crate::run::Mode;

pub(crate) const DIALECT: Dialect = Dialect {
    table,
    witness: "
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

/// An automatic number wants a key, which need not be unique.
fn table(mode: Mode) -> &'static str {
    match mode {
        Mode::Insert => {
            "CREATE TABLE @topic@ (id bigint NOT NULL AUTO_INCREMENT, partition_id bigint, seq bigint, customer bigint, amount decimal(12,2), note text,
                                  place bigint, times bigint NOT NULL DEFAULT 1, KEY (id));"
        }
        Mode::Upsert => {
            "CREATE TABLE @topic@ (id bigint NOT NULL AUTO_INCREMENT, partition_id bigint, seq bigint, customer bigint, amount decimal(12,2), note text,
                                  place bigint, times bigint NOT NULL DEFAULT 1, KEY (id), PRIMARY KEY (partition_id, seq));
             CREATE TRIGGER again_@topic@ BEFORE UPDATE ON @topic@ FOR EACH ROW SET NEW.times = OLD.times + 1;"
        }
    }
}
