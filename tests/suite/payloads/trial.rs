//! One case on one database. Each way is a sink with a place of its own; all read the same topics.
//!
//! A first process has the way `killed` alone, and dies behind half of the records. A second one has all three, and finds the topics full. Cases share
//! no process, since a key that is refused ends it.

use std::collections::BTreeMap;

use oncesink_test_support::database::Session;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::process::Launch;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Scrape;
use oncesink_test_support::watched::Watched;
use oncesink_test_support::{Servers, unique};

use super::case::{Case, Sent};
use super::{keys, verdict};
use crate::harness::{Home, PATIENCE};

const WHOLE: &str = "whole";
const ONE_BY_ONE: &str = "one_by_one";
const KILLED: &str = "killed";

/// Each record of a committed transaction is counted as one of these.
const FATES: [&str; 5] = ["written", "collapsed", "deleted", "skipped", "dead_lettered"];

struct Trial<'a> {
    case: &'a Case,
    database: &'static str,
    kafka: &'static Kafka,
    /// Behind the names of topics and groups.
    suffix: String,
}

/// The error tells all that is not as the case has it.
pub(super) async fn run<H: Home>(case: &Case) -> Result<(), String> {
    let kafka = Servers::shared().await.kafka();
    let trial = Trial { case, database: H::KIND, kafka, suffix: unique(".payload") };
    let (whole, one_by_one, killed) = tokio::join!(H::make(WHOLE), H::make(ONE_BY_ONE), H::make(KILLED));
    let ways = [(WHOLE, whole.url()), (ONE_BY_ONE, one_by_one.url()), (KILLED, killed.url())];
    let sessions = trial.prepare(&ways).await?;

    let before = trial.kill_in_the_middle(killed.url()).await?;
    let count = |now: &Scrape, way, fates| trial.count(&before, way, fates) + trial.count(now, way, fates);
    let sinks = Watched::start(trial.command("run", &ways));
    let through = |now: &Scrape| ways.iter().all(|(way, _)| count(now, way, &FATES) >= case.records.len());
    let after = sinks.until(async |now| through(now)).await?;
    sinks.kill9();

    // Ways that fail alike are told once.
    let mut failed = BTreeMap::<String, Vec<&str>>::new();
    for ((way, _), mut session) in ways.into_iter().zip(sessions) {
        let mut wrong = verdict::differences(case, H::KIND, &trial.suffix, &mut session).await;
        session.close().await.expect("closing a session");
        let (counted, skipped) = (count(&after, way, &FATES), count(&after, way, &["skipped"]));
        if counted != case.records.len() {
            wrong.push(format!("counted {counted} records, not {}", case.records.len()));
        }
        if let Some(expected) = case.skipped.filter(|expected| *expected as usize != skipped) {
            wrong.push(format!("skipped {skipped}, not {expected}"));
        }
        if !wrong.is_empty() {
            failed.entry(wrong.join("\n  ")).or_default().push(way);
        }
    }
    let told: String =
        failed.iter().map(|(wrong, ways)| format!("{}:\n  {wrong}\n", ways.join(", "))).collect();
    if told.is_empty() { Ok(()) } else { Err(told + &sinks.complaints()) }
}

impl Trial<'_> {
    /// Makes tables and topics; gives a session in the place of each way.
    async fn prepare(&self, ways: &[(&str, &str)]) -> Result<Vec<Session>, String> {
        let migrate = self.command("migrate", ways).start();
        if migrate.wait_exit(PATIENCE).await != 0 {
            return Err(format!("migrate: {}", migrate.text()));
        }
        let mut sessions = Vec::new();
        for (_, url) in ways {
            let mut session = Session::open(url).await.expect("a session");
            for sql in &self.case.ddl[self.database] {
                session.execute(sql).await.map_err(|error| format!("{sql}: {error}"))?;
            }
            sessions.push(session);
        }
        for (topic, partitions) in self.topics() {
            // Or the broker would delete records for their old timestamps.
            self.kafka.create_topic(&topic, partitions, &[("retention.ms", "-1")]).await;
        }
        Ok(sessions)
    }

    /// Sends all records, of which the first half is committed; gives the metrics of that. On a server the kill comes when more is written and only its
    /// COMMIT is missing. Nothing can stand in front of a file: there it comes between two transactions.
    async fn kill_in_the_middle(&self, url: &str) -> Result<Scrape, String> {
        let (first, rest) = self.case.records.split_at(self.case.records.len() / 2);
        let proxy = (self.database != "sqlite").then(|| Proxy::start(url));
        self.send(first).await;
        let sink = Watched::start(self.command("run", &[(KILLED, proxy.as_ref().map_or(url, Proxy::url))]));
        let claimed = |now: &Scrape| {
            self.topics().keys().all(|topic| now.state(topic, 0).is_some_and(|state| state == "running"))
        };
        let half =
            sink.until(async |now| claimed(now) && self.count(now, KILLED, &FATES) >= first.len()).await?;
        if let Some(proxy) = proxy {
            proxy.arm(Point::CommitOf("SET last_offset".into()), Action::StallBefore);
            self.send(rest).await;
            sink.until(async |_| proxy.seen().stalls > 0).await?;
            sink.kill9();
        } else {
            sink.kill9();
            self.send(rest).await;
        }
        Ok(half)
    }

    /// With their numbers of partitions.
    fn topics(&self) -> BTreeMap<String, i32> {
        let mut topics = BTreeMap::new();
        for record in &self.case.records {
            let partitions = topics.entry(self.own(&record.topic)).or_insert(1);
            *partitions = (record.partition + 1).max(*partitions);
        }
        topics
    }

    fn own(&self, name: &str) -> String {
        format!("{name}{}", self.suffix)
    }

    async fn send(&self, records: &[Sent]) {
        for run in records.chunk_by(|one, next| one.topic == next.topic) {
            self.kafka.produce(&self.own(&run[0].topic), run.iter().map(Sent::record)).await;
        }
    }

    fn count(&self, scrape: &Scrape, way: &str, fates: &[&str]) -> usize {
        let of = |fate| scrape.sum(&format!("oncesink_records_{fate}_total"), &[("group", &self.own(way))]);
        fates.iter().map(of).sum::<f64>() as usize
    }

    fn command(&self, verb: &str, ways: &[(&str, &str)]) -> Launch {
        // By its instance's name the second process has the partitions of the first at once.
        let mut file = format!(
            "[kafka]\nbrokers = {:?}\ngroup.instance.id = \"only\"\n[http]\nlisten = \"127.0.0.1:0\"\n",
            self.kafka.bootstrap()
        );
        let topics: Vec<String> = self.topics().into_keys().collect();
        let keys = keys::lines(self.case.keys.on(self.database), &self.suffix);
        for &(way, url) in ways {
            let batch = match way {
                // Full with the last record, and not written before.
                WHOLE => format!("rows = {}, linger = \"1 s\"", self.case.records.len()),
                ONE_BY_ONE => "rows = 1".to_owned(),
                _ => String::new(),
            };
            file += &format!(
                "[sinks.{way}]\ntopics = {topics:?}\ngroup = {:?}\nwriters = 1\nbatch = {{ {batch} }}\n\
                 on_bad_record = \"dead-letter\"\ninto_rows = \"accept\"\n\
                 target = {{ kind = {:?}, url = {url:?} }}\n{keys}",
                self.own(way),
                self.database,
            );
        }
        Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &file).arg(verb)
    }
}
