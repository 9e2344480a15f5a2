//! The SQL for MySQL and MariaDB.

use super::Dialect;

/// The throttle delays every fiftieth row, because there are no statement triggers.
pub(crate) const DIALECT: Dialect = Dialect {
    kind: "mysql",
    // The delay is stored in a comment, because the trigger would lock a row that it reads.
    throttle: "
        CREATE TABLE throttle (n int) COMMENT '60';
        CREATE TRIGGER hold_up BEFORE INSERT ON orders FOR EACH ROW
        BEGIN
            IF NEW.seq % 50 = 0 THEN
                DO SLEEP((SELECT CAST(table_comment AS DECIMAL) / 5000 FROM information_schema.tables
                          WHERE table_schema = DATABASE() AND table_name = 'throttle'));
            END IF;
        END;",
    set_delay: |ms| format!("ALTER TABLE throttle COMMENT = '{ms}'"),
    // This takes one index lookup for each partition.
    written: "
        SELECT CAST(COALESCE((SELECT max(seq) + 1 FROM orders WHERE partition_id = p.id), 0) AS SIGNED)
        FROM (SELECT 0 AS id UNION ALL SELECT 1 UNION ALL SELECT 2 UNION ALL SELECT 3 UNION ALL SELECT 4 UNION ALL SELECT 5) AS p
        ORDER BY p.id",
    writing,
    waiting: "
        SELECT count(*) FROM information_schema.innodb_trx
        WHERE trx_state = 'LOCK WAIT' AND trx_query LIKE 'INSERT INTO orders%'",
    dead_letters: "
        SELECT count(*), CAST(sum(attempts) AS SIGNED), count(DISTINCT CASE WHEN @bad THEN concat(partition_id, '/', seq) END),
               count(CASE WHEN NOT (@bad) THEN 1 END), count(CASE WHEN reason = 'not_a_number' THEN 1 END),
               count(CASE WHEN reason = 'check' THEN 1 END)
        FROM (SELECT CAST(JSON_VALUE(value, '$.partition_id') AS SIGNED) AS partition_id, CAST(JSON_VALUE(value, '$.seq') AS SIGNED) AS seq, attempts, reason
              FROM (SELECT CONVERT(record_value USING utf8mb4) AS value, attempts, reason FROM oncesink_dead_letters) AS bytes) AS letters",
    diagnostics: [
        "SELECT concat_ws(' ', partition_id, last_offset, owner) FROM kafka_offsets ORDER BY partition_id",
        "SELECT concat_ws(' ', p.id, p.host, p.command, p.time, p.state, t.trx_state, t.trx_rows_modified, left(p.info, 60))
         FROM information_schema.processlist AS p LEFT JOIN information_schema.innodb_trx AS t ON t.trx_mysql_thread_id = p.id",
    ],
};

/// The process list shows the trigger's statement while the trigger runs. InnoDB's list of transactions is
/// not used, because frequent reads keep it from being refreshed.
fn writing(ports: &[u16]) -> String {
    let ports: Vec<String> = ports.iter().map(u16::to_string).collect();
    format!(
        "SELECT CAST(id AS SIGNED) FROM information_schema.processlist
         WHERE (info LIKE 'DO SLEEP%' OR info REGEXP '^INSERT INTO [^ (]*orders') AND FIND_IN_SET(SUBSTRING_INDEX(host, ':', -1), '{}')",
        ports.join(",")
    )
}
