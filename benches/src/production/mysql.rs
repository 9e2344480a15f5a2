//! The large table on MySQL. The baseline is prepared upserts of 1,000 rows, with one transaction for each
//! batch.

use std::time::{Duration, Instant};

use oncesink::sqlx::{self, AssertSqlSafe, Connection, MySqlConnection};
use oncesink_test_support::database::Session;
use oncesink_test_support::mysql::MysqlServer;

use super::Table;
use super::changes::{Changes, DAYS};
use super::server::{Counters, INDEXES, Server, execute, number};
use crate::process::TIMEOUT;

const SETTINGS: [(&str, &str); 5] = [
    ("innodb_buffer_pool_size", "16M"),
    // Other pages then come from the operating system's cache, as they do on Postgres.
    ("innodb_flush_method", "fsync"),
    ("loose-innodb_redo_log_capacity", "512M"),
    // The pages of a new index are equally full, so they would all split in the same few runs.
    ("innodb_fill_factor", "75"),
    // The length of the history list then shows at once when a purge has finished.
    ("loose-innodb_purge_rseg_truncate_frequency", "1"),
];

const DATABASE: &str = "bench";
const TABLE: &str = "CREATE TABLE plain (
    id bigint PRIMARY KEY, created_at datetime(6), status varchar(20), amount int, note varchar(100),
    updated_at datetime(6))";

const STATEMENT_ROWS: usize = 1000;

// Each of these queries has the name in MySQL and the name in MariaDB.
const ROWS_READ: &str = "SHOW GLOBAL STATUS WHERE variable_name IN ('Innodb_rows_read', 'Rows_read')";
const LOG_BYTES: &str =
    "SHOW GLOBAL STATUS WHERE variable_name IN ('Innodb_redo_log_current_lsn', 'Innodb_lsn_current')";

const HISTORY_LENGTH: &str =
    "SELECT count FROM information_schema.innodb_metrics WHERE name = 'trx_rseg_history_len'";
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(super) struct Mysql {
    server: MysqlServer,
    url: String,
    observer: Session,
}

impl Mysql {
    /// Starts a server with the plain table.
    pub(super) async fn load() -> Self {
        eprintln!("loading {} rows into MySQL ...", DAYS * Self::ROWS_PER_DAY);
        let server = MysqlServer::start_with(&SETTINGS).await;
        let mut observer = Session::open(server.url()).await.expect("connecting to the database");
        execute(&mut observer, &format!("CREATE DATABASE {DATABASE} CHARACTER SET utf8mb4")).await;
        execute(&mut observer, &format!("USE {DATABASE}")).await;

        execute(&mut observer, TABLE).await;
        execute(&mut observer, &contents()).await;
        let indexes = INDEXES.map(|columns| format!("ADD INDEX ({columns})")).join(", ");
        execute(&mut observer, &format!("ALTER TABLE plain {indexes}; ANALYZE TABLE plain")).await;

        // TLS would add to the server's time on one side only.
        let url = format!("{}?ssl-mode=DISABLED", server.within(DATABASE));
        Self { server, url, observer }
    }
}

impl Server for Mysql {
    const KIND: &str = "mysql";
    const ROWS_PER_DAY: u64 = 1000;
    const RECORDS: u64 = 5000;

    fn url(&self) -> &str {
        &self.url
    }

    fn pid(&self) -> u32 {
        self.server.pid()
    }

    fn observer(&mut self) -> &mut Session {
        &mut self.observer
    }

    /// InnoDB removes the old index entries after the commit, which belongs to the cost of an update.
    async fn wait_until_idle(&mut self) {
        let began = Instant::now();
        while number(&mut self.observer, HISTORY_LENGTH).await > 0 {
            assert!(began.elapsed() < TIMEOUT, "the purge does not finish");
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    async fn counters(&mut self, _: Table) -> Counters {
        Counters {
            rows_read: number(&mut self.observer, ROWS_READ).await,
            log_bytes: number(&mut self.observer, LOG_BYTES).await,
        }
    }

    async fn upsert(&self, _: Table, changes: &Changes) {
        let mut connection = MySqlConnection::connect(&self.url).await.expect("connecting to the database");

        for batch in changes.sorted_batches() {
            let mut transaction = connection.begin().await.expect("beginning a transaction");
            for rows in batch.chunks(STATEMENT_ROWS) {
                let statement = upsert_statement(rows.len());
                let query = rows.iter().fold(sqlx::query(AssertSqlSafe(statement.as_str())), |query, row| {
                    let query = query.bind(row.id).bind(row.date()).bind(row.status);
                    query.bind(row.amount).bind(&row.note).bind(row.date())
                });
                query.execute(&mut *transaction).await.expect("the upsert");
            }
            transaction.commit().await.expect("committing");
        }

        connection.close().await.expect("closing a connection");
    }
}

/// Returns a statement that fills the table with rows like those on Postgres. No value is NULL, because
/// rows that grow would split their pages.
fn contents() -> String {
    let rows_per_day = Mysql::ROWS_PER_DAY;
    format!(
        "INSERT INTO plain (id, created_at, status, amount, note, updated_at)
         WITH RECURSIVE numbers (n) AS
             (SELECT 0 UNION ALL SELECT n + 1 FROM numbers WHERE n + 1 < {rows_per_day})
         SELECT id, DATE '2026-01-01' + INTERVAL day DAY, 'new', id % 1000, md5(id), DATE '2026-01-01'
         FROM (SELECT days.n AS day, days.n * {rows_per_day} + numbers.n + 1 AS id
               FROM numbers AS days, numbers WHERE days.n < {DAYS}) AS ids
         ORDER BY id"
    )
}

fn upsert_statement(rows: usize) -> String {
    format!(
        "INSERT INTO plain VALUES {} ON DUPLICATE KEY UPDATE created_at = VALUES(created_at),
         status = VALUES(status), amount = VALUES(amount), note = VALUES(note),
         updated_at = VALUES(updated_at)",
        vec!["(?, ?, ?, ?, ?, ?)"; rows].join(", ")
    )
}
