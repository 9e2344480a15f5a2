//! What Postgres is asked.

use super::Dialect;
use crate::accounts;
use crate::orders::Mode;

pub(crate) const DIALECT: Dialect = Dialect {
    kind: "postgres",
    tables,
    throttle: "
        CREATE TABLE throttle (ms int);
        INSERT INTO throttle VALUES (60);
        CREATE FUNCTION hold_up() RETURNS trigger LANGUAGE plpgsql AS
            'BEGIN PERFORM pg_sleep((SELECT ms FROM throttle) / 1000.0); RETURN NULL; END';
        CREATE TRIGGER hold_up AFTER INSERT ON orders FOR EACH STATEMENT EXECUTE FUNCTION hold_up();",
    hold_up: |ms| format!("UPDATE throttle SET ms = {ms} WHERE ms <> {ms}"),
    sequences: "
        SELECT partition_id::bigint, sum(times)::bigint, count(*), min(seq), max(seq), (sum(amount) * 100)::bigint
        FROM written
        GROUP BY partition_id ORDER BY partition_id",
    written: "
        SELECT COALESCE(max(seq) + 1, 0) FROM generate_series(0, 5) AS p (id)
        LEFT JOIN orders ON partition_id = p.id GROUP BY p.id ORDER BY p.id",
    doubled: "SELECT (sum(times) - count(*))::bigint FROM written",
    owned_by,
    writing,
    waiting: "
        SELECT count(*) FROM pg_stat_activity
        WHERE wait_event = 'transactionid' AND state = 'active' AND query LIKE 'INSERT INTO orders%'",
    letters: "
        SELECT count(*), sum(attempts)::bigint, count(DISTINCT (partition_id, seq)) FILTER (WHERE @bad),
               count(*) FILTER (WHERE NOT (@bad)), count(*) FILTER (WHERE reason = 'not_a_number'),
               count(*) FILTER (WHERE reason = 'check' AND sql_state = '23514')
        FROM (SELECT (value ->> 'partition_id')::int AS partition_id, (value ->> 'seq')::bigint AS seq, attempts, reason, sql_state
              FROM (SELECT convert_from(record_value, 'UTF8')::json AS value, attempts, reason, sql_state FROM oncesink_dead_letters) AS read) AS each",
    picture: [
        "SELECT concat_ws(' ', partition_id, last_offset, owner) FROM kafka_offsets ORDER BY partition_id",
        "SELECT concat_ws(' ', pid, client_port, state, wait_event, clock_timestamp() - xact_start, left(query, 60))
         FROM pg_stat_activity WHERE client_port IS NOT NULL",
    ],
};

fn tables(mode: Mode) -> &'static str {
    match mode {
Mode::Add => accounts::TABLE,
        Mode::Insert => {
            "CREATE TABLE orders (partition_id int, seq bigint, customer bigint CONSTRAINT known CHECK (customer >= 0), amount numeric(12,2), note text);
             CREATE VIEW written AS SELECT partition_id, seq, count(*) AS times, sum(amount) AS amount FROM orders GROUP BY partition_id, seq;"
        }
        Mode::Upsert => {
            "CREATE TABLE orders (partition_id int, seq bigint, customer bigint CONSTRAINT known CHECK (customer >= 0), amount numeric(12,2), note text, times bigint NOT NULL DEFAULT 1,
                                  PRIMARY KEY (partition_id, seq));
             CREATE FUNCTION again() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.times := OLD.times + 1; RETURN NEW; END';
             CREATE TRIGGER again BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION again();
             CREATE VIEW written AS SELECT partition_id, seq, times, amount FROM orders;"
        }
    }
}

fn owned_by(pid: u32) -> String {
    format!("SELECT partition_id::bigint FROM kafka_offsets WHERE owner LIKE '%/{pid}' ORDER BY partition_id")
}

fn writing(ports: &[u16]) -> String {
    let ports: Vec<String> = ports.iter().map(u16::to_string).collect();
    format!(
        "SELECT pid::bigint FROM pg_stat_activity
         WHERE state IN ('active', 'idle in transaction') AND xact_start IS NOT NULL AND query LIKE '%orders%'
           AND client_port = ANY ('{{{}}}'::int[])",
        ports.join(",")
    )
}
