//! The MySQL target. Its baseline is `LOAD DATA LOCAL` in chunks of the command's batch size, each in a
//! transaction that also updates an offset.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use oncesink::sqlx::{self, AssertSqlSafe, Executor, MySqlConnection, Row};
use oncesink_test_support::mysql::MysqlServer;

use super::{Mode, Target};

/// The command's default for `batch.rows`.
const CHUNK_ROWS: u64 = 10_000;
/// This database is recreated for every run.
const DATABASE: &str = "bench";

/// These settings are closer to a production server's than those of the tests. Both sides use them.
pub(crate) const SETTINGS: [(&str, &str); 4] = [
    ("innodb_buffer_pool_size", "1G"),
    ("innodb_log_file_size", "512M"),
    ("innodb_flush_log_at_trx_commit", "1"),
    ("local_infile", "1"),
];

pub(crate) struct Mysql {
    server: MysqlServer,
    observer: MySqlConnection,
    script: PathBuf,
}

impl Mysql {
    pub(crate) async fn new() -> Self {
        let server = MysqlServer::start_with(&SETTINGS).await;
        let observer = server.connection().await;
        Self { server, observer, script: PathBuf::new() }
    }

    fn url(&self) -> String {
        self.server.within(DATABASE)
    }
}

impl Target for Mysql {
    async fn reset(&mut self, mode: Mode) {
        let key = if mode == Mode::Upsert { ", PRIMARY KEY (order_id)" } else { "" };
        let sql = format!(
            "DROP DATABASE IF EXISTS {DATABASE};
             CREATE DATABASE {DATABASE} CHARACTER SET utf8mb4;
             CREATE TABLE {DATABASE}.orders (order_id varchar(32) NOT NULL, customer_id bigint, amount decimal(12,2), status varchar(16), payload json,
                                             created_at datetime(6){key});
             CREATE TABLE {DATABASE}.progress (last_offset bigint NOT NULL);
             INSERT INTO {DATABASE}.progress VALUES (0)"
        );
        self.observer.execute(sqlx::raw_sql(AssertSqlSafe(sql))).await.expect("making the tables");
    }

    fn section(&self) -> String {
        // The baseline's client does not use TLS either.
        format!("kind = \"mysql\", url = \"{}?ssl-mode=DISABLED\"", self.url())
    }

    fn write_files(&mut self, folder: &Path, rows: u64) {
        let mut script = String::new();
        for first in (0..rows).step_by(CHUNK_ROWS as usize) {
            let last = rows.min(first + CHUNK_ROWS);
            let text: String = (first..last).map(|n| super::csv(n, datetime)).collect();
            let piece = folder.join(format!("{first}.csv"));
            std::fs::write(&piece, text).expect("writing the rows");
            let _ = writeln!(
                script,
                "BEGIN; UPDATE progress SET last_offset = {last} WHERE last_offset = {first};
                 LOAD DATA LOCAL INFILE '{}' INTO TABLE orders CHARACTER SET utf8mb4 FIELDS TERMINATED BY ',' OPTIONALLY ENCLOSED BY '\"' ESCAPED BY '';
                 COMMIT;",
                piece.display()
            );
        }

        self.script = folder.join("load.sql");
        std::fs::write(&self.script, script).expect("writing the script");
    }

    async fn load(&mut self) -> f64 {
        let address = self.server.address().to_owned();
        let (host, port) = address.split_once(':').expect("host and port");
        let mut client = Command::new("mariadb");
        client
            .args(["--no-defaults", "--protocol=tcp", "--skip-ssl", "--local-infile=1", "--user=root"])
            .args([format!("--host={host}"), format!("--port={port}"), DATABASE.to_owned()])
            .stdin(Stdio::from(std::fs::File::open(&self.script).expect("opening the script")));

        let begun = Instant::now();
        let output = tokio::task::spawn_blocking(move || client.output().expect("running mariadb"));
        let output = output.await.expect("mariadb");
        assert!(output.status.success(), "mariadb: {}", String::from_utf8_lossy(&output.stderr));
        begun.elapsed().as_secs_f64()
    }

    async fn stored(&mut self, group: &str) -> i64 {
        let sql = format!(
            "SELECT CAST(COALESCE(sum(last_offset), 0) AS SIGNED) FROM {DATABASE}.kafka_offsets WHERE consumer_group = ?"
        );
        sqlx::query_scalar(AssertSqlSafe(sql))
            .bind(group)
            .fetch_one(&mut self.observer)
            .await
            .expect("the stored offsets")
    }

    async fn counted(&mut self) -> (i64, i64) {
        let sql = format!("SELECT count(DISTINCT order_id), count(*) FROM {DATABASE}.orders");
        let row = self.observer.fetch_one(AssertSqlSafe(sql)).await.expect("counting");
        (row.get(0), row.get(1))
    }
}

/// Converts a time such as `2026-11-30T12:00:00.000000Z` to the format of `datetime(6)`.
fn datetime(time: &str) -> String {
    time.trim_end_matches('Z').replace('T', " ")
}
