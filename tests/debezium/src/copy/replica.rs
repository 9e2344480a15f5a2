//! One copy of the database, and its sink.

use std::collections::BTreeSet;

use oncesink_test_support::database::{Database, Session};
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::process::{Launch, Stream, program};
use oncesink_test_support::watched::Watched;
use serde_json::Value;

use super::{TABLES, TIMEOUT, guide};

pub(super) struct Replica {
    kind: &'static str,
    url: String,
    configuration: String,
    pub(super) database: Database,
}

impl Replica {
    pub(super) async fn new(kafka: &Kafka, kind: &'static str, url: &str) -> Self {
        // A static member gets the partitions of a killed process at once.
        let brokers =
            format!("{:?}\ngroup.instance.id = 'only'\n[http]\nlisten = '127.0.0.1:0'", kafka.bootstrap());
        let file = guide::replace(&guide::block("toml", "replica = true"), "\"localhost:9092\"", &brokers);
        let example = r#"target = { kind = "postgres", url = "postgres://app@localhost/replica""#;
        let target = format!("group = {kind:?}\ntarget = {{ kind = {kind:?}, url = {url:?}");
        let mut configuration = guide::replace(&file, example, &target);
        if kind == "mysql" {
            configuration = guide::replace(&configuration, "${topic[1]}.", "");
        }
        Self { kind, url: url.to_owned(), configuration, database: Database::connect(url).await }
    }

    fn command(&self, line: &str) -> Launch {
        Launch::new(program()).file("oncesink.toml", &self.configuration).args(line.split(' '))
    }

    /// Runs a command that must succeed, and returns its output.
    pub(super) async fn run(&self, line: &str) -> Result<String, String> {
        match self.command(line).run(TIMEOUT).await {
            (0, lines) => Ok(lines
                .into_iter()
                .filter(|line| line.stream == Stream::Out)
                .map(|line| line.text)
                .collect()),
            (code, lines) => Err(format!("{}: {line} ended with {code}: {lines:#?}", self.kind)),
        }
    }

    /// Creates the internal tables and runs the statements that `check` prints. No warning may remain.
    pub(super) async fn prepare(&self) -> Result<(), String> {
        self.run("migrate").await?;
        for (_, statements) in self.warnings().await?.iter().filter_map(|text| text.split_once("Run: ")) {
            println!("{}: check asks for {statements}", self.kind);
            self.database.execute(statements).await;
        }
        match &self.warnings().await?[..] {
            [] => Ok(()),
            remaining => Err(format!("{}: check still warns: {remaining:#?}", self.kind)),
        }
    }

    /// Returns the warnings and the failures of `check`.
    async fn warnings(&self) -> Result<Vec<String>, String> {
        let (code, lines) = self.command("check --json").run(TIMEOUT).await;
        let output =
            String::from_iter(lines.iter().filter(|line| line.stream == Stream::Out).map(|line| &*line.text));
        let report: Value = serde_json::from_str(&output)
            .map_err(|_| format!("{}: check ended with {code}: {lines:#?}", self.kind))?;

        let findings = report["checks"].as_array().expect("a list").iter();
        let problems = findings.filter(|one| one["warning"] == true || one["ok"] == false);
        Ok(problems.map(|one| one["says"].as_str().expect("a text").to_owned()).collect())
    }

    pub(super) fn start(&self) -> Watched {
        Watched::start(self.command("run"))
    }

    /// Returns the name that a table of the source has in this copy.
    fn table<'n>(&self, name: &'n str) -> &'n str {
        if self.kind == "mysql" { name.trim_start_matches("sales.") } else { name }
    }

    /// Empties the table that the guide copies again.
    pub(super) async fn empty_table(&self) {
        let statements = match self.kind {
            "mysql" => {
                "SET foreign_key_checks = 0; DELETE FROM voucher; SET foreign_key_checks = 1".to_owned()
            }
            _ => guide::block("sql", "DELETE FROM sales.voucher"),
        };
        self.database.execute(&statements).await;
    }

    /// Waits until a table of the copy has this many rows. No partition may have stopped.
    pub(super) async fn wait_for_rows(
        &self,
        process: &Watched,
        table: &str,
        rows: i64,
    ) -> Result<(), String> {
        let count = format!("SELECT count(*) FROM {}", self.table(table));
        let arrived = process.until(async |_| self.database.integers(&count).await == [rows]);
        arrived.await.map_err(|why| format!("{}: {why}", self.kind))?;
        match self.database.integers("SELECT count(*) FROM kafka_offsets WHERE state = 'stopped'").await[..] {
            [0] => Ok(()),
            _ => Err(format!("{}: a partition has stopped:\n{}", self.kind, process.warnings_and_errors(""))),
        }
    }

    /// Returns a line for each table that differs from its source.
    pub(super) async fn differences(&self, source: &str) -> Vec<String> {
        let mut differences = Vec::new();
        let mut equal = 0;
        for table in TABLES {
            let expected = rows(source, table).await;
            let found = rows(&self.url, self.table(table)).await;
            equal += expected.intersection(&found).count();
            for (what, one, other) in [("lacks", &expected, &found), ("has the extra", &found, &expected)] {
                differences.extend(
                    one.difference(other)
                        .next()
                        .map(|row| format!("{}: {table} {what} row {row:.200}", self.kind)),
                );
            }
        }
        println!("{}: {equal} rows in {} tables equal the source", self.kind, TABLES.len());
        differences
    }
}

async fn rows(url: &str, table: &str) -> BTreeSet<String> {
    // Only MySQL prints the trailing zeros of a fraction of a second.
    let cell = |cell: Option<String>| match cell {
        Some(text) if text.contains('.') => text.trim_end_matches('0').trim_end_matches('.').to_owned(),
        other => other.unwrap_or_else(|| "NULL".to_owned()),
    };
    let rows = Session::open(url).await.expect("a session").texts(&format!("SELECT * FROM {table}")).await;
    rows.into_iter().map(|row| Vec::from_iter(row.into_iter().map(cell)).join("|")).collect()
}
