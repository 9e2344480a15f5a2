//! The commands with a Redis target. The tests of the script and of the operations are in the connector's crate.

mod guards;
mod memory;
mod restarts;
mod sentinel;

use std::ops::Range;

use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::redis::RedisServer;
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{Servers, eventually_within};

use crate::harness::PATIENCE;

/// A topic of two partitions, and a sink that counts its records by page.
struct RedisRig {
    kafka: &'static Kafka,
    redis: RedisServer,
    topic: String,
    sink_lines: &'static str,
    url: String,
    topics: Vec<String>,
    group: String,
    /// The options of the `incrby` operation.
    operation: &'static str,
}

impl RedisRig {
    async fn new(stem: &str, sink_lines: &'static str) -> Self {
        Self::with_settings(stem, sink_lines, &[]).await
    }

    async fn with_settings(stem: &str, sink_lines: &'static str, settings: &[(&str, &str)]) -> Self {
        let kafka = Servers::shared().await.kafka();
        let (redis, topic) = (RedisServer::start_with(settings), kafka.topic(stem, 2).await);
        let (url, topics, group) = (redis.url(), vec![topic.clone()], topic.clone());
        Self { kafka, redis, topic, sink_lines, url, topics, group, operation: "key = 'views:${value.page}'" }
    }

    fn command(&self, line: &str) -> Launch {
        let (brokers, Self { url, topics, group, sink_lines, operation, .. }) =
            (self.kafka.bootstrap(), self);
        let config = format!(
            "kafka.brokers = '{brokers}'\nhttp.listen = '127.0.0.1:0'\n[sinks.views]\ntopics = {topics:?}\n\
             group = '{group}'\ntarget = {{ kind = 'redis', url = '{url}' }}\n{sink_lines}\n\
             [[sinks.views.operations]]\ncommand = 'incrby'\n{operation}\n"
        );
        let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &config);
        launch.env("RUST_LOG", "info").file("records.jsonl", "{\"value\":{}}\n").args(line.split(' '))
    }

    /// Runs a command, and checks whether it succeeds and what it prints. Returns the output.
    async fn expect(&self, line: &str, succeeds: bool, expected: &[&str]) -> String {
        let (code, lines) = self.command(line).run(PATIENCE).await;
        let text = String::from_iter(lines.iter().map(|line| format!("{}\n", line.text)));
        let has_all = expected.iter().all(|part| text.contains(part));
        assert!(
            (code == 0) == succeeds && has_all,
            "{line}: exit code {code}, expected {expected:?}:\n{text}"
        );
        text
    }

    async fn produce(&self, page: &str, ids: Range<i32>) {
        let record = |id| Record::to(id % 2).value(format!(r#"{{"id":{id},"page":"{page}"}}"#));
        self.kafka.produce(&self.topic, ids.map(record)).await;
    }

    fn views(&self, page: &str) -> i64 {
        self.redis.query::<Option<i64>>(&["GET", &format!("views:{page}")]).unwrap_or(0)
    }

    async fn wait_for_views(&self, page: &str, count: i64) {
        let seen = eventually_within(PATIENCE, || async { self.views(page) }, |seen| *seen >= count).await;
        assert_eq!(seen, count);
    }

    async fn wait_until_ready(&self, process: &Process) {
        let endpoint = Http::of(process).await;
        eventually_within(PATIENCE, || endpoint.get("/readyz"), |(code, _)| *code == 200).await;
    }
}

async fn wait_for_log(process: &Process, text: &'static str) -> String {
    process.wait_for_line(move |line| line.text.contains(text), PATIENCE).await.text
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_is_checked_run_watched_and_paused() {
    let rig = RedisRig::new("redis_run", "").await;
    rig.produce("home", 0..5_000).await;
    rig.expect(
        "check",
        true,
        &["appendfsync everysec", "incrby views:${value.page}", "1 of 2 fields are used"],
    )
    .await;
    rig.expect("preview", true, &["key = \"views:home\"", "value += 1"]).await;
    assert_eq!(rig.redis.query::<i64>(&["DBSIZE"]), 0);

    let process = rig.command("run").start();
    rig.wait_for_views("home", 5_000).await;
    let endpoint = Http::of(&process).await;
    let written = || async { endpoint.scrape().await.sum("oncesink_records_written_total", &[]) };
    eventually_within(PATIENCE, written, |written| *written == 5_000.0).await;
    let shows_topic = |(code, page): &(u16, String)| *code == 200 && page.contains(&rig.topic);
    eventually_within(PATIENCE, || endpoint.get("/"), shows_topic).await;
    rig.expect("status", true, &[&rig.topic, "2500"]).await;

    rig.expect("pause views --reason maintenance", true, &[]).await;
    rig.produce("home", 0..10).await;
    rig.expect("status --json", true, &["paused", "maintenance"]).await;
    assert_eq!(rig.views("home"), 5_000);
    rig.expect("resume views", true, &[]).await;
    rig.wait_for_views("home", 5_010).await;

    rig.redis.kill9();
    rig.produce("home", 0..10).await;
    rig.redis.restart();
    rig.wait_for_views("home", 5_020).await;
    assert!(!process.text().contains("lost the pause"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn duplicates_are_dropped_and_dead_letters_are_replayed() {
    let lines = "on_bad_record = 'dead-letter'\ndedupe = 'value.id'\ninto_rows = 'accept'";
    let rig = RedisRig::new("redis_letters", lines).await;
    rig.redis.execute(&["RPUSH", "views:list", "x"]);
    rig.produce("home", 0..20).await;
    rig.produce("list", 100..103).await;
    rig.produce("home", 10..30).await;
    rig.expect("run --until-end", true, &[]).await;
    assert_eq!(rig.views("home"), 30);
    rig.expect("dead-letters list", true, &["wrong_type"]).await;
    rig.redis.execute(&["DEL", "views:list"]);
    for _ in 0..2 {
        rig.expect("dead-letters replay --code wrong_type", true, &[]).await;
        assert_eq!((rig.views("home"), rig.views("list")), (30, 3));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_counted_twice_by_a_first_start_or_a_reset() {
    let rig = RedisRig::new("redis_twice", "").await;
    rig.produce("home", 0..10).await;
    rig.redis.execute(&["SET", "views:home", "10"]);
    rig.expect("run --until-end", false, &["holds rows already", "into_rows"]).await;
    rig.redis.execute(&["DEL", "views:home"]);
    rig.expect("run --until-end", true, &[]).await;
    let reset = format!("reset views {} --to earliest --reason again", rig.topic);
    rig.expect(&reset, false, &["a second time"]).await;
    rig.redis.execute(&["DEL", "views:home"]);
    rig.expect(&reset, true, &[]).await;
    rig.expect("run --until-end", true, &[]).await;
    assert_eq!(rig.views("home"), 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_does_not_apply_is_refused_with_the_reason() {
    let rig = RedisRig::new("redis_refused", "").await;
    rig.expect("verify", false, &["compares only the tables"]).await;
    rig.expect("test --records records.jsonl --print", false, &["supports only sinks that write to"]).await;
    let init = format!("--config new.toml init --target {} t", rig.redis.url());
    rig.expect(&init, false, &["supports only these databases"]).await;
    rig.redis.execute(&["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]);
    for command in ["check", "run"] {
        rig.expect(command, false, &["could evict the offsets"]).await;
    }
}
