//! What the benchmark needs from each database, and how the cost of a run is measured.

use std::fmt;
use std::time::Duration;

use oncesink_test_support::database::Session;
use oncesink_test_support::production::cpu_time;

use super::Table;
use super::changes::Changes;

/// The secondary indexes of each table. Even a partial record changes two of them.
pub(super) const INDEXES: [&str; 3] = ["status, created_at", "amount", "note"];

/// The server's work for each record.
pub(super) struct Cost {
    pub(super) cpu_micros: f64,
    pub(super) rows_read: f64,
    pub(super) log_bytes: f64,
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.1} µs, {:.1} rows, {:.0} bytes", self.cpu_micros, self.rows_read, self.log_bytes)
    }
}

/// The server's totals so far.
pub(super) struct Counters {
    pub(super) rows_read: u64,
    pub(super) log_bytes: u64,
}

/// A dedicated server with small buffers and large tables.
pub(super) trait Server {
    /// The value of the option `kind`.
    const KIND: &str;
    const ROWS_PER_DAY: u64;
    /// The number of records in each run, for which the server needs a second or two.
    const RECORDS: u64;

    fn url(&self) -> &str;

    fn pid(&self) -> u32;

    /// Returns the only session that stays open between runs.
    fn observer(&mut self) -> &mut Session;

    /// Waits until the server has finished the work that earlier sessions have left, and has counted it.
    async fn wait_until_idle(&mut self);

    async fn counters(&mut self, table: Table) -> Counters;

    /// Writes the changes with hand-written SQL, on a new connection.
    async fn upsert(&self, table: Table, changes: &Changes);

    async fn session(&self) -> Session {
        Session::open(self.url()).await.expect("connecting to the database")
    }
}

/// The state of a server at the start of a run.
pub(super) struct Measurement {
    table: Table,
    counters: Counters,
    cpu: Duration,
}

impl Measurement {
    pub(super) async fn start(server: &mut impl Server, table: Table) -> Self {
        let counters = server.counters(table).await;
        Self { table, counters, cpu: cpu_time(server.pid()) }
    }

    /// Returns the cost of a run that has written these records and closed its connections.
    pub(super) async fn finish(self, server: &mut impl Server, records: u64) -> Cost {
        server.wait_until_idle().await;
        let cpu = cpu_time(server.pid()) - self.cpu;
        let counters = server.counters(self.table).await;

        let records = records as f64;
        Cost {
            cpu_micros: cpu.as_secs_f64() * 1e6 / records,
            rows_read: (counters.rows_read - self.counters.rows_read) as f64 / records,
            log_bytes: (counters.log_bytes - self.counters.log_bytes) as f64 / records,
        }
    }
}

pub(super) async fn execute(session: &mut Session, sql: &str) {
    session.execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error}"));
}

/// Returns the number in the last column of a query's first row.
pub(super) async fn number(session: &mut Session, sql: &str) -> u64 {
    let text = session.texts(sql).await.remove(0).pop().flatten();
    text.and_then(|text| text.parse().ok()).unwrap_or_else(|| panic!("{sql}: expected a number"))
}
