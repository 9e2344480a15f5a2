//! Ends a run with `oncesink verify`. It must call the table equal, and must then find exactly the rows that
//! are deleted, duplicated and edited here. The table is restored afterwards.

use std::time::{Duration, Instant};

use oncesink_test_support::database::Database;
use oncesink_test_support::driver::oncesink;
use oncesink_test_support::process::{Launch, Stream};
use serde_json::{Value, json};

use crate::orders::{Mode, Orders};

/// This is far longer than a million rows need, even on a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(900);

/// The topic and the mapping of a run.
pub(crate) struct Verification<'v> {
    pub(crate) brokers: &'v str,
    /// The `kind` of the target.
    pub(crate) kind: &'v str,
    pub(crate) orders: Orders,
    pub(crate) mode: Mode,
}

/// A command that has ended.
pub(crate) struct Measured {
    pub(crate) code: i32,
    pub(crate) output: String,
    pub(crate) seconds: f64,
    pub(crate) peak_mb: f64,
}

impl Verification<'_> {
    /// Verifies the table at `url`, and returns what is wrong. The load of the run was slowed down on purpose,
    /// so the time is compared with an undisturbed load into the empty table at `empty_url`.
    pub(crate) async fn run(&self, url: &str, empty_url: &str) -> Vec<String> {
        let mut faults = Vec::new();
        let mut load = self.measure(empty_url, &["migrate"]).await;
        if load.code == 0 {
            load = self.measure(empty_url, &["run", "--until-end"]).await;
        }
        if load.code != 0 {
            faults.push(format!("the undisturbed load ended with {}", load.code));
        }
        let intact = self.measure(url, &["verify", "--json"]).await;
        println!(
            "verify: {:.1} s and {:.0} MB, which is {:.1} times an undisturbed load of {:.1} s and {:.0} MB",
            intact.seconds,
            intact.peak_mb,
            intact.seconds / load.seconds,
            load.seconds,
            load.peak_mb
        );
        let report: Value = serde_json::from_str(&intact.output).unwrap_or_default();
        if intact.code != 0 || report["sinks"][0]["records"]["replayed"] != self.orders.total_good() {
            faults.push(format!("the table is not equal: exit {}, {}", intact.code, intact.output));
        }

        let database = Database::connect(url).await;
        let (changes, expected) = self.changes();
        let rows = "partition_id < 3 AND (seq = 7 OR customer < 9)";
        database
            .execute(&format!("CREATE TABLE saved AS SELECT * FROM orders WHERE {rows}; {changes}"))
            .await;
        let changed = self.measure(url, &["verify", "--json"]).await;
        let restore = "INSERT INTO orders SELECT * FROM saved; DROP TABLE saved";
        database.execute(&format!("DELETE FROM orders WHERE {rows}; {restore}")).await;
        let report: Value = serde_json::from_str(&changed.output).unwrap_or_default();
        let [missing, extra, different] = ["missing", "extra", "different"].map(|count| &report[count]);
        println!(
            "verify after changes: missing {missing}, extra {extra}, different {different}, {:.1} s and {:.0} MB",
            changed.seconds, changed.peak_mb
        );
        if changed.code != 1 || report["unverified"] != 0 || rows_of(&report) != expected {
            faults.push(format!("expected {expected}, but got exit {}, {}", changed.code, changed.output));
        }
        faults
    }

    /// Returns statements that change one row in each of three partitions, and the rows that must be reported.
    fn changes(&self) -> (&'static str, Value) {
        match self.mode {
            // Without a key, an edited row is a missing row and an extra row.
            Mode::Insert => (
                "DELETE FROM orders WHERE partition_id = 0 AND seq = 7;
                 INSERT INTO orders SELECT * FROM saved WHERE partition_id = 1 AND seq = 7;
                 UPDATE orders SET amount = amount + 0.01 WHERE partition_id = 2 AND seq = 7",
                json!([
                    ["extra", "orders/1@7"],
                    ["extra", null],
                    ["missing", "orders/0@7"],
                    ["missing", "orders/2@7"]
                ]),
            ),
            // The key forbids an exact duplicate, so the copy gets another key.
            Mode::Upsert => (
                "DELETE FROM orders WHERE partition_id = 0 AND seq = 7;
                 INSERT INTO orders SELECT partition_id, -seq, customer, amount, note, times FROM saved
                  WHERE partition_id = 1 AND seq = 7;
                 UPDATE orders SET amount = amount + 0.01 WHERE partition_id = 2 AND seq = 7",
                json!([
                    ["different", { "partition_id": "2", "seq": "7" }],
                    ["extra", { "partition_id": "1", "seq": "-7" }],
                    ["missing", { "partition_id": "0", "seq": "7" }]
                ]),
            ),
            // Account 0 belongs to partition 0, so partition 1 has none of that number.
            Mode::Add => (
                "DELETE FROM orders WHERE partition_id = 0 AND customer = 6;
                 INSERT INTO orders SELECT partition_id, 0, seq, total, times FROM saved
                  WHERE partition_id = 1 AND customer = 7;
                 UPDATE orders SET total = total + 0.01 WHERE partition_id = 2 AND customer = 8",
                json!([
                    ["different", { "partition_id": "2", "customer": "8" }],
                    ["extra", { "partition_id": "1", "customer": "0" }],
                    ["missing", { "partition_id": "0", "customer": "6" }]
                ]),
            ),
        }
    }

    /// Runs the command with its default settings.
    async fn measure(&self, url: &str, arguments: &[&str]) -> Measured {
        let policy = if self.orders.with_bad() { "dead-letter" } else { "stop" };
        // The members that were killed may still be in the group of the run.
        let group = if arguments[0] == "run" { "undisturbed" } else { "million" };
        let sink = self.mode.sink(self.kind, url, &format!("group = {group:?}\non_bad_record = {policy:?}"));
        measure(oncesink(self.brokers, "", "", &sink).args(arguments.iter().copied())).await
    }
}

/// Runs a command to its end.
pub(crate) async fn measure(launch: Launch) -> Measured {
    let began = Instant::now();
    let process = launch.start();
    let mut peak_mb = 0.0;
    while process.is_running() && began.elapsed() < TIMEOUT {
        peak_mb = process.peak_mb().unwrap_or(peak_mb);
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let seconds = began.elapsed().as_secs_f64();
    let code = process.wait_exit(Duration::from_secs(10)).await;
    if code > 1 {
        eprintln!("{}", process.text());
    }
    let output = process.lines().into_iter().filter(|line| line.stream == Stream::Out);
    Measured { code, output: output.map(|line| line.text).collect(), seconds, peak_mb }
}

/// Returns the kind of each reported row with its key, or with its record if it has no key, sorted.
fn rows_of(report: &Value) -> Value {
    let mut rows = Vec::new();
    for example in report["sinks"][0]["tables"][0]["examples"].as_array().into_iter().flatten() {
        let name = if example["key"] == json!({}) { &example["record"] } else { &example["key"] };
        rows.extend((0..example["rows"].as_u64().unwrap_or(0)).map(|_| json!([example["kind"], name])));
    }
    rows.sort_by_key(ToString::to_string);
    rows.into()
}
