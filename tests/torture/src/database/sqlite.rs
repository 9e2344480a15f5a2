//! SQLite.

use super::Dialect;
use crate::run::Mode;

pub(crate) const DIALECT: Dialect = Dialect {
    table,
    witness: "
        CREATE TABLE rewinds (topic TEXT, partition_id INTEGER, was INTEGER, became INTEGER);
        CREATE TRIGGER witness AFTER UPDATE ON kafka_offsets WHEN NEW.last_offset < OLD.last_offset
        BEGIN INSERT INTO rewinds VALUES (NEW.topic, NEW.partition_id, OLD.last_offset, NEW.last_offset); END;",
    order: "rowid",
    // No proxy stands before a file.
    writing: "",
    files: "/torture.db",
};

fn table(mode: Mode) -> &'static str {
    match mode {
        Mode::Insert => {
            "CREATE TABLE @topic@ (partition_id INTEGER, seq INTEGER, customer INTEGER, amount DECIMAL(12, 2), note TEXT,
                                  place INTEGER, times INTEGER NOT NULL DEFAULT 1);"
        }
        Mode::Upsert => {
            "CREATE TABLE @topic@ (partition_id INTEGER NOT NULL, seq INTEGER NOT NULL, customer INTEGER, amount DECIMAL(12, 2), note TEXT,
                                  place INTEGER, times INTEGER NOT NULL DEFAULT 1, PRIMARY KEY (partition_id, seq));
             CREATE TRIGGER again_@topic@ AFTER UPDATE OF note ON @topic@ FOR EACH ROW
             BEGIN UPDATE @topic@ SET times = OLD.times + 1 WHERE rowid = NEW.rowid; END;"
        }
    }
}
