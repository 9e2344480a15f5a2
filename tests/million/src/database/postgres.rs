//! The SQL for Postgres.

use super::Dialect;

pub(crate) const DIALECT: Dialect = Dialect {
    kind: "postgres",
    throttle: "
        CREATE TABLE throttle (ms int);
        INSERT INTO throttle VALUES (60);
        CREATE FUNCTION hold_up() RETURNS trigger LANGUAGE plpgsql AS
            'BEGIN PERFORM pg_sleep((SELECT ms FROM throttle) / 1000.0); RETURN NULL; END';
        CREATE TRIGGER hold_up AFTER INSERT ON orders FOR EACH STATEMENT EXECUTE FUNCTION hold_up();",
    set_delay: |ms| format!("UPDATE throttle SET ms = {ms} WHERE ms <> {ms}"),
    written: "
        SELECT COALESCE(max(seq) + 1, 0) FROM generate_series(0, 5) AS p (id)
        LEFT JOIN orders ON partition_id = p.id GROUP BY p.id ORDER BY p.id",
    writing,
    waiting: "
        SELECT count(*) FROM pg_stat_activity
        WHERE wait_event = 'transactionid' AND state = 'active' AND query LIKE 'INSERT INTO orders%'",
    dead_letters: "
        SELECT count(*), sum(attempts)::bigint, count(DISTINCT (partition_id, seq)) FILTER (WHERE @bad),
               count(*) FILTER (WHERE NOT (@bad)), count(*) FILTER (WHERE reason = 'not_a_number'),
               count(*) FILTER (WHERE reason = 'check' AND sql_state = '23514')
        FROM (SELECT (value ->> 'partition_id')::int AS partition_id, (value ->> 'seq')::bigint AS seq, attempts, reason, sql_state
              FROM (SELECT convert_from(record_value, 'UTF8')::json AS value, attempts, reason, sql_state FROM oncesink_dead_letters) AS read) AS each",
    diagnostics: [
        "SELECT concat_ws(' ', partition_id, last_offset, owner) FROM kafka_offsets ORDER BY partition_id",
        "SELECT concat_ws(' ', pid, client_port, state, wait_event, clock_timestamp() - xact_start, left(query, 60))
         FROM pg_stat_activity WHERE client_port IS NOT NULL",
    ],
};

fn writing(ports: &[u16]) -> String {
    let ports: Vec<String> = ports.iter().map(u16::to_string).collect();
    format!(
        "SELECT pid::bigint FROM pg_stat_activity
         WHERE state IN ('active', 'idle in transaction') AND xact_start IS NOT NULL AND query LIKE '%orders%'
           AND client_port = ANY ('{{{}}}'::int[])",
        ports.join(",")
    )
}
