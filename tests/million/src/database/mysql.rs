//! What MariaDB is asked.

use oncesink_test_support::mysql::MysqlServer;
use sqlx::Executor;

use super::Dialect;
use crate::accounts;
use crate::orders::Mode;

/// Rows are held up one in so many: there are no triggers of statements.
pub(crate) const DIALECT: Dialect = Dialect {
    kind: "mysql",
    tables,
    // A row would be locked by whoever is held up by it.
    throttle: "
        CREATE TABLE throttle (n int) COMMENT '60';
        CREATE TRIGGER hold_up BEFORE INSERT ON orders FOR EACH ROW
        BEGIN
            IF NEW.seq % 50 = 0 THEN
                DO SLEEP((SELECT CAST(table_comment AS DECIMAL) / 5000 FROM information_schema.tables
                          WHERE table_schema = DATABASE() AND table_name = 'throttle'));
            END IF;
        END;",
    hold_up: |ms| format!("ALTER TABLE throttle COMMENT = '{ms}'"),
    sequences: "
        SELECT CAST(partition_id AS SIGNED), CAST(sum(times) AS SIGNED), count(*), min(seq), max(seq), CAST(sum(amount) * 100 AS SIGNED)
        FROM written
        GROUP BY partition_id ORDER BY partition_id",
    // As many looks at the key as there are partitions.
    written: "
        SELECT CAST(COALESCE((SELECT max(seq) + 1 FROM orders WHERE partition_id = p.id), 0) AS SIGNED)
        FROM (SELECT 0 AS id UNION ALL SELECT 1 UNION ALL SELECT 2 UNION ALL SELECT 3 UNION ALL SELECT 4 UNION ALL SELECT 5) AS p
        ORDER BY p.id",
    doubled: "SELECT CAST(sum(times) - count(*) AS SIGNED) FROM written",
    owned_by,
    writing,
    waiting: "
        SELECT count(*) FROM information_schema.innodb_trx
        WHERE trx_state = 'LOCK WAIT' AND trx_query LIKE 'INSERT INTO orders%'",
    letters: "
        SELECT count(*), CAST(sum(attempts) AS SIGNED), count(DISTINCT CASE WHEN @bad THEN concat(partition_id, '/', seq) END),
               count(CASE WHEN NOT (@bad) THEN 1 END), count(CASE WHEN reason = 'not_a_number' THEN 1 END),
               count(CASE WHEN reason = 'check' THEN 1 END)
        FROM (SELECT CAST(JSON_VALUE(value, '$.partition_id') AS SIGNED) AS partition_id, CAST(JSON_VALUE(value, '$.seq') AS SIGNED) AS seq, attempts, reason
              FROM (SELECT CONVERT(record_value USING utf8mb4) AS value, attempts, reason FROM oncesink_dead_letters) AS bytes) AS letters",
    picture: [
        "SELECT concat_ws(' ', partition_id, last_offset, owner) FROM kafka_offsets ORDER BY partition_id",
        "SELECT concat_ws(' ', p.id, p.host, p.command, p.time, p.state, t.trx_state, t.trx_rows_modified, left(p.info, 60))
         FROM information_schema.processlist AS p LEFT JOIN information_schema.innodb_trx AS t ON t.trx_mysql_thread_id = p.id",
    ],
};

fn tables(mode: Mode) -> &'static str {
    match mode {
Mode::Add => accounts::TABLE,
        Mode::Insert => {
            "CREATE TABLE orders (partition_id int, seq bigint, customer bigint, amount decimal(12,2), note text, KEY place (partition_id, seq), CONSTRAINT known CHECK (customer >= 0));
             CREATE VIEW written AS SELECT partition_id, seq, count(*) AS times, sum(amount) AS amount FROM orders GROUP BY partition_id, seq;"
        }
        Mode::Upsert => {
            "CREATE TABLE orders (partition_id int, seq bigint, customer bigint, amount decimal(12,2), note text, times bigint NOT NULL DEFAULT 1,
                                  PRIMARY KEY (partition_id, seq), CONSTRAINT known CHECK (customer >= 0));
             CREATE TRIGGER again BEFORE UPDATE ON orders FOR EACH ROW SET NEW.times = OLD.times + 1;
             CREATE VIEW written AS SELECT partition_id, seq, times, amount FROM orders;"
        }
    }
}

fn owned_by(pid: u32) -> String {
    format!(
        "SELECT CAST(partition_id AS SIGNED) FROM kafka_offsets WHERE owner LIKE '%/{pid}' ORDER BY partition_id"
    )
}

/// Sessions whose statement runs now, of which the trigger's own is shown while that holds it up. InnoDB's own list of transactions is renewed only when nobody has asked for it for a tenth of a second.
fn writing(ports: &[u16]) -> String {
    let ports: Vec<String> = ports.iter().map(u16::to_string).collect();
    format!(
        "SELECT CAST(id AS SIGNED) FROM information_schema.processlist
         WHERE (info LIKE 'DO SLEEP%' OR info REGEXP '^INSERT INTO [^ (]*orders') AND FIND_IN_SET(SUBSTRING_INDEX(host, ':', -1), '{}')",
        ports.join(",")
    )
}

/// A database for each contender, the command's too.
pub(super) async fn place(server: &MysqlServer, name: &str) -> String {
    let name = format!("million_{name}");
    let mut connection = server.connection().await;
    connection.execute(&*format!("CREATE DATABASE {name}")).await.expect("making a database");
    server.within(&name)
}
