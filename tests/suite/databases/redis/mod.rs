//! The commands with a Redis target. The tests of the script and of the operations are in the connector's
//! crate.

mod guards;
mod kept_expiry;
mod memory;
mod missing_rows;
mod overtaken;
mod purged_tombstones;
mod restarts;
mod sentinel;

use std::ops::Range;

use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::redis::RedisServer;
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{Servers, eventually_within};

use crate::harness::TIMEOUT;

/// A topic of two partitions, and a sink that counts its records by page.
struct RedisPipeline {
    kafka: &'static Kafka,
    redis: RedisServer,
    topic: String,
    sink_lines: &'static str,
    url: String,
    topics: Vec<String>,
    group: String,
    /// The command of the first operation, and its other options.
    verb: &'static str,
    operation: &'static str,
}

impl RedisPipeline {
    async fn new(stem: &str, sink_lines: &'static str) -> Self {
        Self::with_settings(stem, sink_lines, &[]).await
    }

    async fn with_settings(stem: &str, sink_lines: &'static str, settings: &[(&str, &str)]) -> Self {
        let kafka = Servers::shared().await.kafka();
        let (redis, topic) = (RedisServer::start_with(settings), kafka.topic(stem, 2).await);
        let (url, topics, group) = (redis.url(), vec![topic.clone()], topic.clone());
        Self {
            kafka,
            redis,
            topic,
            sink_lines,
            url,
            topics,
            group,
            verb: "incrby",
            operation: "key = 'views:${value.page}'",
        }
    }

    fn command(&self, line: &str) -> Launch {
        let (brokers, Self { url, topics, group, sink_lines, verb, operation, .. }) =
            (self.kafka.bootstrap(), self);
        let config = format!(
            "kafka.brokers = '{brokers}'\nhttp.listen = '127.0.0.1:0'\n[sinks.views]\ntopics = {topics:?}\n\
             group = '{group}'\ntarget = {{ kind = 'redis', url = '{url}' }}\n{sink_lines}\n\
             [[sinks.views.operations]]\ncommand = '{verb}'\n{operation}\n"
        );
        let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &config);
        launch.env("RUST_LOG", "info").file("records.jsonl", "{\"value\":{}}\n").args(line.split(' '))
    }

    /// Runs a command, and checks whether it succeeds and what it prints. Returns the output.
    async fn expect(&self, line: &str, succeeds: bool, expected: &[&str]) -> String {
        let (code, lines) = self.command(line).run(TIMEOUT).await;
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
        let seen = eventually_within(TIMEOUT, || async { self.views(page) }, |seen| *seen >= count).await;
        assert_eq!(seen, count);
    }

    async fn wait_until_ready(&self, process: &Process) {
        let endpoint = Http::of(process).await;
        eventually_within(TIMEOUT, || endpoint.get("/readyz"), |(code, _)| *code == 200).await;
    }
}

async fn wait_for_log(process: &Process, text: &'static str) -> String {
    process.wait_for_line(move |line| line.text.contains(text), TIMEOUT).await.text
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_is_checked_run_watched_and_paused() {
    let pipeline = RedisPipeline::new("redis_run", "").await;
    pipeline.produce("home", 0..5_000).await;
    pipeline
        .expect(
            "check",
            true,
            &["appendfsync everysec", "incrby views:${value.page}", "1 of 2 fields are used"],
        )
        .await;
    pipeline.expect("preview", true, &["key = \"views:home\"", "value += 1"]).await;
    assert_eq!(pipeline.redis.query::<i64>(&["DBSIZE"]), 0);

    let process = pipeline.command("run").start();
    pipeline.wait_for_views("home", 5_000).await;
    let endpoint = Http::of(&process).await;
    let written = || async { endpoint.scrape().await.sum("oncesink_records_written_total", &[]) };
    eventually_within(TIMEOUT, written, |written| *written == 5_000.0).await;
    let shows_topic = |(code, page): &(u16, String)| *code == 200 && page.contains(&pipeline.topic);
    eventually_within(TIMEOUT, || endpoint.get("/"), shows_topic).await;
    pipeline.expect("status", true, &[&pipeline.topic, "2500"]).await;

    pipeline.expect("pause views --reason maintenance", true, &[]).await;
    pipeline.produce("home", 0..10).await;
    pipeline.expect("status --json", true, &["paused", "maintenance"]).await;
    assert_eq!(pipeline.views("home"), 5_000);
    pipeline.expect("resume views", true, &[]).await;
    pipeline.wait_for_views("home", 5_010).await;

    pipeline.redis.kill9();
    pipeline.produce("home", 0..10).await;
    pipeline.redis.restart();
    pipeline.wait_for_views("home", 5_020).await;
    assert!(!process.text().contains("lost the pause"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn duplicates_are_dropped_and_dead_letters_are_replayed() {
    let lines = "on_bad_record = 'dead-letter'\ndedupe = 'value.id'\ninto_rows = 'accept'";
    let pipeline = RedisPipeline::new("redis_letters", lines).await;
    pipeline.redis.execute(&["RPUSH", "views:list", "x"]);
    pipeline.produce("home", 0..20).await;
    pipeline.produce("list", 100..103).await;
    pipeline.produce("home", 10..30).await;
    pipeline.expect("run --until-end", true, &[]).await;
    assert_eq!(pipeline.views("home"), 30);
    pipeline.expect("dead-letters list", true, &["wrong_type"]).await;
    pipeline.redis.execute(&["DEL", "views:list"]);
    for _ in 0..2 {
        pipeline.expect("dead-letters replay --code wrong_type", true, &[]).await;
        assert_eq!((pipeline.views("home"), pipeline.views("list")), (30, 3));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn neither_a_skipped_record_nor_another_increment_supersedes_a_dead_letter() {
    let mut pipeline = RedisPipeline::new("redis_order", "on_bad_record = 'dead-letter'").await;
    pipeline.operation = "key = 'views:${value.page}'\n\
                          [[sinks.views.operations]]\ncommand = 'set'\nkey = 'visit:${value.id}'\nvalue = 'value.page'";
    pipeline.expect("run --until-end", true, &[]).await;
    pipeline.redis.execute(&["RPUSH", "views:home", "item"]);
    pipeline.produce("home", 0..1).await;
    pipeline.expect("run --until-end", true, &[]).await;

    pipeline.redis.execute(&["DEL", "views:home"]);
    pipeline.sink_lines = "";
    pipeline.produce("home", 2..3).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("test")]).await;
    pipeline.expect("run --until-end", false, &["the end is not reached"]).await;
    pipeline.expect(&format!("skip {}/0 --expect 2 --reason test", pipeline.topic), true, &[]).await;

    pipeline.expect("dead-letters replay", true, &["1 replayed"]).await;
    assert_eq!(pipeline.views("home"), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_counted_twice_by_a_first_start_or_a_reset() {
    let pipeline = RedisPipeline::new("redis_twice", "").await;
    pipeline.produce("home", 0..10).await;
    pipeline.redis.execute(&["SET", "views:home", "10"]);
    pipeline.expect("run --until-end", false, &["holds rows already", "into_rows"]).await;
    pipeline.redis.execute(&["DEL", "views:home"]);
    pipeline.expect("run --until-end", true, &[]).await;
    let reset = format!("reset views {} --to earliest --reason again", pipeline.topic);
    pipeline.expect(&reset, false, &["a second time"]).await;
    pipeline.redis.execute(&["DEL", "views:home"]);
    pipeline.expect(&reset, true, &[]).await;
    pipeline.expect("run --until-end", true, &[]).await;
    assert_eq!(pipeline.views("home"), 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_does_not_apply_is_refused_with_the_reason() {
    let pipeline = RedisPipeline::new("redis_refused", "").await;
    pipeline.expect("verify", false, &["compares only the tables"]).await;
    pipeline
        .expect("test --records records.jsonl --print", false, &["supports only sinks that write to"])
        .await;
    let init = format!("--config new.toml init --target {} t", pipeline.redis.url());
    pipeline.expect(&init, false, &["supports only these databases"]).await;
    pipeline.redis.execute(&["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]);
    for command in ["check", "run"] {
        pipeline.expect(command, false, &["could evict the offsets"]).await;
    }
}
