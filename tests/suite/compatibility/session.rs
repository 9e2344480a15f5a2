//! A session with two sinks that write to one database. It has bad records, and partitions that stop and are
//! paused, skipped, resumed and reset. The exit codes and JSON members of the commands are noted.

use std::collections::BTreeSet;

use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::{Launch, program};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{Servers, eventually_within};
use serde_json::Value;

use super::answers::{ask, members, output};
use super::place::Place;
use crate::harness::TIMEOUT;

/// Partitions of each topic.
const KEPT: i32 = 2;
const STRICT: i32 = 4;
/// Records of each partition that are there when the session begins, and when it ends.
pub(super) const BEFORE: i64 = 10;
pub(super) const AFTER: i64 = 20;
/// Bad records. Of `kept` they are set aside; of `strict` the one in partition 2 is left out by a person, the one in partition 1 is still waited for.
const BAD: [(&str, i32, i64); 4] = [("kept", 0, 5), ("kept", 1, 6), ("strict", 1, 7), ("strict", 2, 3)];
const NO_JSON: &str = "no json";
/// 2026-11-30, for whoever compares records by their times.
const BEGAN: i64 = 1_795_996_800_000;

/// One database, and the topics that go there.
pub(super) struct Session {
    pub(super) kafka: &'static Kafka,
    pub(super) place: Place,
    kept: String,
    strict: String,
    /// What the command said for machines: verbs with their exit codes, and the members of their answers.
    pub(super) said: BTreeSet<String>,
}

impl Session {
    /// Topics with the records that were there when a session began, and an empty database.
    pub(super) async fn new(kind: &'static str) -> Self {
        let place = Place::new(kind).await;
        let kafka = Servers::shared().await.kafka();
        let [kept, strict] =
            ["kept", "strict"].map(|stem| oncesink_test_support::topic(&format!("released-{stem}")));
        for (topic, partitions) in [(&kept, KEPT), (&strict, STRICT)] {
            // The times are old.
            kafka.create_topic(topic, partitions, &[("retention.ms", "-1")]).await;
        }
        let session = Self { kafka, place, kept, strict, said: BTreeSet::new() };
        session.produce(0, BEFORE).await;
        session
    }

    /// Records with these offsets in every partition.
    pub(super) async fn produce(&self, from: i64, to: i64) {
        for (name, topic, partitions) in [("kept", &self.kept, KEPT), ("strict", &self.strict, STRICT)] {
            let record = |partition, offset| {
                let id = id(partition, offset);
                let value = if BAD.contains(&(name, partition, offset)) {
                    NO_JSON.to_owned()
                } else {
                    format!("{{\"id\":{id},\"note\":\"n-{id}\"}}")
                };
                let record = Record::to(partition).timestamp(BEGAN + id).key(format!("k-{id}"));
                record.header("trace", Some(b"t")).value(value)
            };
            let records =
                (0..partitions).flat_map(|partition| (from..to).map(move |offset| record(partition, offset)));
            self.kafka.produce(topic, records).await;
        }
    }

    fn config(&self) -> String {
        let Self { kept, strict, place, .. } = self;
        let target = format!("target = {{ kind = {:?}, url = {:?} }}", place.kind, place.url);
        format!(
            "[kafka]\nbrokers = {:?}\n[http]\nlisten = \"127.0.0.1:0\"\n\
             [sinks.kept]\ntopics = [{kept:?}]\ngroup = {kept:?}\non_bad_record = \"dead-letter\"\ntable.table = \"kept\"\n{target}\n\
             [sinks.strict]\ntopics = [{strict:?}]\ngroup = {strict:?}\ntable.table = \"strict\"\n{target}\n",
            self.kafka.bootstrap()
        )
    }

    pub(super) fn launch(&self, line: &str) -> Launch {
        let words = line.replace("@kept@", &self.kept).replace("@strict@", &self.strict);
        let launch = Launch::new(program()).file("oncesink.toml", &self.config());
        launch.args(words.split(' ')).env("RUST_LOG", "info").env("USER", "somebody")
    }

    /// Runs a command and returns its standard output.
    pub(super) async fn run(&self, line: &str, code: i32) -> String {
        output(self.launch(line), line, code).await
    }

    /// Runs a command with `--json` and notes the members of the answer.
    async fn ask(&mut self, line: &str, code: i32) -> Value {
        let launch = self.launch(line);
        ask(&mut self.said, launch, line, code).await
    }

    /// Everything from the first `check` on.
    pub(super) async fn whole(&mut self) {
        self.place.database.execute("CREATE TABLE kept (id bigint NOT NULL, note varchar(20))").await;
        self.place.database.execute("CREATE TABLE strict (id bigint NOT NULL, note varchar(20))").await;
        self.ask("check", 3).await;
        self.ask("migrate --print", 0).await;
        self.ask("migrate", 0).await;
        self.ask("check", 0).await;
        self.ask("config --resolved", 0).await;
        self.ask("preview --limit 6", 0).await;

        // Of `strict`, two partitions stop.
        self.served(20 + 10 + 7 + 3 + 10, 2).await;
        self.ask("skip strict @strict@/2 --expect 3 --reason known", 0).await;
        self.ask("skip strict @strict@/2 --expect 3 --reason known", 1).await;
        self.ask("resume strict @strict@/1 --reason mended", 0).await;
        let paused = format!(
            "UPDATE kafka_offsets SET state = 'paused', state_reason = 'repairs' WHERE partition_id = 3 AND last_offset = {BEFORE}"
        );
        self.place.database.execute(&paused).await;
        self.produce(BEFORE, AFTER).await;
        // Partitions that stand are no end.
        self.run("run --until-end", 4).await;
        self.served(40 + 20 + 7 + 20 + 10, 1).await;
        self.ask("reset kept @kept@/1 --to latest --reason tidy", 0).await;
    }

    /// Runs the sinks until the stored offsets have this sum and so many partitions have stopped, looked at as monitoring does.
    async fn served(&mut self, offsets: i64, stopped: i64) {
        let process = self.launch("run --json").start();
        let http = Http::of(&process).await;
        for route in ["/metrics", "/healthz", "/readyz", "/startedz"] {
            let status = || async { http.get(route).await.0 };
            eventually_within(TIMEOUT, status, |status| *status == 200).await;
            self.said.insert(format!("GET {route}: 200"));
        }
        let integer = if self.place.kind == "mysql" { "SIGNED" } else { "bigint" };
        let sums = format!(
            "SELECT CAST(sum(last_offset) AS {integer}), CAST(sum(CASE state WHEN 'stopped' THEN 1 ELSE 0 END) AS {integer}) FROM kafka_offsets"
        );
        let stand = || self.place.database.table(&sums);
        eventually_within(TIMEOUT, stand, |found| *found == [[offsets, stopped]]).await;
        process.terminate();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
        self.said.insert("run: exit 0 after SIGTERM".to_owned());
        let lines = process.lines().into_iter().map(|line| {
            let line: Value = serde_json::from_str(&line.text).expect("a line of the log");
            let mut found = Vec::new();
            members(&line, "", &mut found);
            BTreeSet::from_iter(found)
        });
        let common = lines.reduce(|one, other| one.intersection(&other).cloned().collect()).expect("a log");
        self.said.extend(common.iter().map(|member| format!("run, each line of the log: {member}")));
    }

    /// What `status` tells of every partition.
    pub(super) async fn status(&mut self) -> Value {
        self.ask("status", 0).await
    }

    /// What a text has in place of the names and identities of this session.
    pub(super) async fn words(&self) -> Vec<(String, String)> {
        let mut words = self.place.words();
        words.push(("@cluster@".to_owned(), self.kafka.cluster_id().await));
        for (name, topic) in [("kept", &self.kept), ("strict", &self.strict)] {
            words.push((format!("@id of {name}@"), self.kafka.topic_id(topic).await));
            words.push((format!("@{name}@"), topic.clone()));
        }
        words
    }

    /// The records of a sink that must be rows when every partition was read up to these offsets: `id`s, each once.
    pub(super) fn expected(&self, sink: &str, up_to: &[i64]) -> Vec<i64> {
        let places = up_to
            .iter()
            .zip(0..)
            .flat_map(|(end, partition)| (0..*end).map(move |offset| (partition, offset)));
        let good = places.filter(|(partition, offset)| !BAD.contains(&(sink, *partition, *offset)));
        good.map(|(partition, offset)| id(partition, offset)).collect()
    }

    /// The rows of a sink.
    pub(super) async fn rows(&self, sink: &str) -> Vec<i64> {
        self.place.database.integers(&format!("SELECT id FROM {sink} ORDER BY id")).await
    }

    /// Where the dead letters stand that still have the bytes of their record.
    pub(super) async fn dead_letters(&self) -> Vec<[i64; 2]> {
        let sql = format!(
            "SELECT partition_id, record_offset FROM oncesink_dead_letters WHERE record_value = {} ORDER BY partition_id",
            self.place.bytes(NO_JSON)
        );
        self.place.database.table(&sql).await
    }
}

const fn id(partition: i32, offset: i64) -> i64 {
    partition as i64 * 1000 + offset
}
