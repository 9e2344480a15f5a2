//! Postgres.

use super::Dialect;
use crate::run::Mode;

pub(crate) const DIALECT: Dialect = Dialect {
    table,
    witness: "
        CREATE TABLE rewinds (topic varchar(249), partition_id bigint, was bigint, became bigint);
        CREATE FUNCTION witness() RETURNS trigger LANGUAGE plpgsql AS
            'BEGIN INSERT INTO rewinds VALUES (NEW.topic, NEW.partition_id, OLD.last_offset, NEW.last_offset); RETURN NULL; END';
        CREATE TRIGGER witness AFTER UPDATE ON kafka_offsets FOR EACH ROW
            WHEN (NEW.last_offset < OLD.last_offset) EXECUTE FUNCTION witness();",
    order: "id",
    writing: "orders",
    files: "/data/base/",
};

fn table(mode: Mode) -> &'static str {
    match mode {
        Mode::Insert => {
            "CREATE TABLE @topic@ (id bigserial, partition_id bigint, seq bigint, customer bigint, amount numeric(12,2), note text,
                                  place bigint, times bigint NOT NULL DEFAULT 1);"
        }
        Mode::Upsert => {
            "CREATE TABLE @topic@ (id bigserial, partition_id bigint, seq bigint, customer bigint, amount numeric(12,2), note text,
                                  place bigint, times bigint NOT NULL DEFAULT 1, PRIMARY KEY (partition_id, seq));
             CREATE FUNCTION again_@topic@() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.times := OLD.times + 1; RETURN NEW; END';
             CREATE TRIGGER again_@topic@ BEFORE UPDATE ON @topic@ FOR EACH ROW EXECUTE FUNCTION again_@topic@();"
        }
    }
}
