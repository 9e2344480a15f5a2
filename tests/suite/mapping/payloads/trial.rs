//! Runs cases on one kind of database. Each variant has its own sink and test database, and reads the same
//! topics.
//!
//! The first process runs only the variant `killed`, and is killed after half of the records. The second runs
//! all three variants, and starts when the topics contain all records.
//!
//! On Postgres and MySQL, the kill comes when further rows have been written but not committed.

use std::collections::BTreeMap;

use oncesink_test_support::database::Session;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::{Launch, Stream};
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::{Sample, Scrape};
use oncesink_test_support::watched::Watched;
use oncesink_test_support::{Servers, unique};
use serde_json::Value;

use super::case::Case;
use super::names::Named;
use super::{schemas, verdict};
use crate::harness::{Sqlite, TIMEOUT, TestDatabase};

const WHOLE: &str = "whole";
const ONE_BY_ONE: &str = "one_by_one";
const KILLED: &str = "killed";

/// Each record of a committed transaction is counted as one of these.
const FATES: [&str; 5] = ["written", "collapsed", "deleted", "skipped", "dead_lettered"];

/// The connector that writes the rows.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Connector {
    Bundled,
    /// The example `table_connector`, which writes to SQLite.
    Outside,
}

struct Trial<'a> {
    connector: Connector,
    cases: Vec<Named<'a>>,
    database: &'static str,
    kafka: &'static Kafka,
    /// The topics with their numbers of partitions.
    topics: BTreeMap<String, i32>,
    /// The first and the second half of each case's records, with their topics.
    halves: [Vec<(String, Record)>; 2],
    /// The suffix of the consumer groups, each of which starts with the name of a way to write the records.
    group: String,
    /// The section `[schema_registry]`, if a case needs it.
    registry: String,
}

/// Returns a message for each case with an unexpected result. Fails if the records cannot all be processed.
pub(super) async fn run<H: TestDatabase>(
    connector: Connector,
    cases: &[&Case],
) -> Result<Vec<String>, String> {
    let trial = Trial::new(connector, cases, H::KIND, Servers::shared().await.kafka()).await;
    let (whole, one_by_one, killed) = tokio::join!(H::make(WHOLE), H::make(ONE_BY_ONE), H::make(KILLED));
    let ways = [(WHOLE, whole.url()), (ONE_BY_ONE, one_by_one.url()), (KILLED, killed.url())];
    let mut sessions = trial.prepare(&ways).await?;

    let before = Counts::of(&trial.kill_in_the_middle(killed.url()).await?);
    let sinks = Watched::start(trial.command("run", &ways));
    let left = ways.len() * trial.records() - before.all();
    let after = Counts::of(&sinks.until(async |now| Counts::of(now).all() >= left).await?);
    sinks.kill9();

    let mut failed = Vec::new();
    for named in &trial.cases {
        let Case { name, idea, records, skipped, .. } = named.case;
        // A failure that several ways share is reported once.
        let mut faults = BTreeMap::<String, Vec<&str>>::new();
        for ((way, _), session) in ways.iter().zip(&mut sessions) {
            let mut wrong = verdict::differences(named, session).await;
            for (fate, expected) in [("read", Some(records.len())), ("skipped", *skipped)] {
                let counted = before.some(fate, way, named) + after.some(fate, way, named);
                let expected = expected.filter(|expected| *expected != counted);
                wrong.extend(expected.map(|expected| format!("{fate} {counted} records, not {expected}")));
            }
            if !wrong.is_empty() {
                faults.entry(wrong.join("\n  ")).or_default().push(way);
            }
        }
        if !faults.is_empty() {
            let description: String =
                faults.iter().map(|(wrong, ways)| format!("{}:\n  {wrong}\n", ways.join(", "))).collect();
            let log = sinks.warnings_and_errors(&named.suffix);
            failed.push(format!("== {name}: {idea}\n{description}{log}").replace(&named.suffix, ""));
        }
    }
    if connector == Connector::Bundled {
        failed.extend(trial.verify_and_repair(&ways[1], &mut sessions[1]).await.err());
    }
    Ok(failed)
}

/// Starts the outside connector with a case, and returns its exit code and its log.
pub(super) async fn start_outside(case: &Case) -> (i32, String) {
    let trial = Trial::new(Connector::Outside, &[case], Sqlite::KIND, Servers::shared().await.kafka()).await;
    let database = Sqlite::make(WHOLE).await;
    let ways = [(WHOLE, database.url())];
    trial.prepare(&ways).await.unwrap();

    let process = trial.command("run", &ways).arg("--until-end").start();
    (process.wait_exit(TIMEOUT).await, process.text())
}

/// The record counters of one process, each with the outcome that it counts.
struct Counts(Vec<(&'static str, Sample)>);

impl Counts {
    fn of(scrape: &Scrape) -> Self {
        let mut counts = Vec::new();
        for fate in FATES {
            let name = format!("oncesink_records_{fate}_total");
            counts.extend(scrape.of(&name, &[]).map(|sample| (fate, sample.clone())));
        }
        Self(counts)
    }

    fn all(&self) -> usize {
        self.0.iter().map(|(_, sample)| sample.value as usize).sum()
    }

    /// Counts the records of a case that have this outcome. `read` includes all outcomes.
    fn some(&self, fate: &str, way: &str, case: &Named<'_>) -> usize {
        let chosen = self.0.iter().filter(|(its, Sample { labels, .. })| {
            ["read", its].contains(&fate)
                && labels["group"].starts_with(way)
                && labels["topic"].ends_with(&case.suffix)
        });
        chosen.map(|(_, sample)| sample.value as usize).sum()
    }
}

impl<'a> Trial<'a> {
    async fn new(
        connector: Connector,
        cases: &[&'a Case],
        database: &'static str,
        kafka: &'static Kafka,
    ) -> Self {
        let registry = schemas::section(cases).await;
        let named = cases
            .iter()
            .enumerate()
            .map(|(at, case)| Named::new(case, database, (cases.len() > 1).then_some(at)));
        let cases: Vec<Named<'_>> = named.collect();
        let mut halves = [Vec::new(), Vec::new()];
        for named in &cases {
            for (at, (sent, record)) in named.case.records.iter().zip(named.case.produced().await).enumerate()
            {
                halves[usize::from(at >= named.case.records.len() / 2)]
                    .push((named.topic(&sent.topic), record));
            }
        }
        let topics = cases.iter().flat_map(Named::topics).collect();
        Self { connector, cases, database, kafka, topics, halves, group: unique(""), registry }
    }

    /// Creates the tables and topics, and returns a session on the database of each way.
    async fn prepare(&self, ways: &[(&str, &str)]) -> Result<Vec<Session>, String> {
        let migrate = self.command("migrate", ways).start();
        if migrate.wait_exit(TIMEOUT).await != 0 {
            return Err(format!("migrate: {}", migrate.text()));
        }
        let mut sessions = Vec::new();
        for (_, url) in ways {
            let mut session = Session::open(url).await.expect("a session");
            for named in &self.cases {
                for sql in &named.case.ddl[self.database] {
                    session.execute(&named.sql(sql)).await.map_err(|error| format!("{sql}: {error}"))?;
                }
            }
            sessions.push(session);
        }
        // Without this setting, the broker would delete the records that have old timestamps.
        self.kafka.create_topics(&self.topics, &[("retention.ms", "-1")]).await;
        Ok(sessions)
    }

    /// Sends all records, and kills the sink after it has committed the first half. Returns its metrics. On a
    /// server, the kill comes just before the next COMMIT. SQLite has no proxy, so there it comes between two
    /// transactions.
    async fn kill_in_the_middle(&self, url: &str) -> Result<Scrape, String> {
        let [first, rest] = &self.halves;
        let proxy = (self.database != "sqlite").then(|| Proxy::start(url));
        self.kafka.produce_to_each(first).await;
        let sink = Watched::start(self.command("run", &[(KILLED, proxy.as_ref().map_or(url, Proxy::url))]));
        let claimed = |now: &Scrape| {
            self.topics.keys().all(|topic| now.state(topic, 0).is_some_and(|state| state == "running"))
        };
        let half = sink.until(async |now| Counts::of(now).all() >= first.len() && claimed(now)).await?;
        if let Some(proxy) = proxy {
            proxy.arm(Point::CommitOf("SET last_offset".into()), Action::StallBefore);
            self.kafka.produce_to_each(rest).await;
            sink.until(async |_| proxy.seen().stalls > 0).await?;
            sink.kill9();
        } else {
            sink.kill9();
            self.kafka.produce_to_each(rest).await;
        }
        Ok(half)
    }

    /// Checks that no table is different, and that a repair writes every value of the equal ones again.
    async fn verify_and_repair(&self, way: &(&str, &str), session: &mut Session) -> Result<(), String> {
        let quote = if self.database == "mysql" { '`' } else { '"' };
        for table in self.verify(way, &[]).await?.iter().filter(|table| table["result"] == "equal") {
            let name = table["table"].as_str().unwrap();
            let name =
                name.split_once('.').filter(|_| self.database != "sqlite").map_or(name, |(_, name)| name);
            // The rows that a case inserts itself do not come from its records.
            let mut ddl = self
                .cases
                .iter()
                .flat_map(|named| named.case.ddl[self.database].iter().map(|sql| named.sql(sql)));
            if ddl.any(|sql| sql.starts_with("INSERT INTO") && sql.split([' ', '(']).nth(2) == Some(name)) {
                continue;
            }
            if let Err(error) = session.execute(&format!("DELETE FROM {quote}{name}{quote}")).await {
                assert!(error.to_string().to_lowercase().contains("foreign key"), "{error}");
            }
        }
        self.verify(way, &["--repair", "--yes", "--allow-triggers"]).await.map(drop)
    }

    /// Returns the results of the tables, or an error if one of them is different.
    async fn verify(&self, way: &(&str, &str), flags: &[&str]) -> Result<Vec<Value>, String> {
        let verify =
            self.command("verify", &[*way]).args(["--json", "--values"]).args(flags.iter().copied()).start();
        let code = verify.wait_exit(4 * TIMEOUT).await;
        let output = verify.lines().into_iter().find(|line| line.stream == Stream::Out);
        let report: Value = output.and_then(|line| serde_json::from_str(&line.text).ok()).unwrap_or_default();
        let tables = report["sinks"][0]["tables"]
            .as_array()
            .ok_or_else(|| format!("== verify exits with {code}: {report}"))?;
        let different = tables.iter().filter(|table| table["result"] == "different");
        let errors =
            String::from_iter(different.map(|table| format!("== verify {flags:?} reports {table}\n")));
        if errors.is_empty() { Ok(tables.clone()) } else { Err(errors) }
    }

    fn records(&self) -> usize {
        self.halves.iter().map(Vec::len).sum()
    }

    fn command(&self, subcommand: &str, ways: &[(&str, &str)]) -> Launch {
        // As a static member, the second process gets the partitions of the first immediately.
        let mut file = format!(
            "[kafka]\nbrokers = {:?}\ngroup.instance.id = \"only\"\nfetch.wait.max.ms = 200\n[http]\nlisten = \"127.0.0.1:0\"\n",
            self.kafka.bootstrap()
        );
        file += &self.registry;
        let (program, kind) = match self.connector {
            Connector::Bundled => (env!("CARGO_BIN_EXE_oncesink").into(), self.database),
            Connector::Outside => (crate::example::example("table_connector"), "tables"),
        };
        let topics: Vec<&String> = self.topics.keys().collect();
        let keys: String = self.cases.iter().map(Named::keys).collect();
        for &(way, url) in ways {
            // The batch lingers until its last record fills it.
            let rows = match way {
                WHOLE => self.records(),
                ONE_BY_ONE => 1,
                _ => self.halves[1].len(),
            };
            file += &format!(
                "[sinks.{way}]\ntopics = {topics:?}\ngroup = \"{way}{}\"\nwriters = 1\nbatch = {{ rows = {rows}, linger = \"500 ms\" }}\n\
                 on_bad_record = \"dead-letter\"\ninto_rows = \"accept\"\n\
                 target = {{ kind = {:?}, url = {url:?} }}\n{keys}",
                self.group, kind,
            );
        }
        Launch::new(program).file("oncesink.toml", &file).arg(subcommand)
    }
}
