//! A server whose memory is limited or full.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

use super::{RedisPipeline, wait_for_log};
use crate::harness::TIMEOUT;

const ACCEPT: &str = "resume views --accept-damage --reason evicted";
const SCRIPTS: &str = "oncesink:kafka_offsets:scripts";

/// Creates a sink whose counters have an expiry, on a server that evicts such keys.
async fn expiring_pipeline(stem: &str) -> RedisPipeline {
    let mut pipeline = RedisPipeline::with_settings(stem, "", &[("maxmemory-policy", "volatile-lru")]).await;
    pipeline.operation = "key = 'views:${value.page}'\nexpire = '30 days'";
    pipeline
}

/// Makes the server evict every key that has an expiry, including one of another application.
fn evict(pipeline: &RedisPipeline) {
    pipeline.redis.execute(&["SET", "session", "1", "EX", "100000"]);
    pipeline.redis.execute(&["CONFIG", "SET", "maxmemory", "1"]);
    assert_eq!(pipeline.redis.query::<i64>(&["EXISTS", "session", "views:home"]), 0);
    pipeline.redis.execute(&["CONFIG", "SET", "maxmemory", "0"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_eviction_stops_counters_beyond_a_restart_until_they_are_rebuilt() {
    let mut pipeline = expiring_pipeline("redis_evicted").await;
    pipeline.produce("home", 0..10).await;
    let process = pipeline.command("run").start();
    wait_for_log(&process, "a full server evicts the keys of incrby views:").await;
    wait_for_log(&process, "with an earlier expiry").await;
    pipeline.wait_for_views("home", 10).await;
    pipeline.redis.execute(&["CONFIG", "SET", "maxmemory", "1"]);
    wait_for_log(&process, "Redis has evicted at least 1 of its keys").await;

    // The stop was stored on the full server. Free memory, new processes and another policy do not end it.
    process.terminate();
    process.wait_exit(TIMEOUT).await;
    pipeline.redis.restart();
    pipeline.produce("home", 0..1).await;
    pipeline.expect("run --until-end", false, &["resume views --accept-damage"]).await;
    pipeline.redis.execute(&["CONFIG", "SET", "maxmemory-policy", "noeviction"]);
    pipeline.expect("check", false, &["Redis has evicted at least 1 of its keys"]).await;
    assert_eq!(pipeline.views("home"), 0);

    // Counters without an expiry cannot have been evicted.
    let expiring = std::mem::replace(&mut pipeline.operation, "key = 'views:${value.page}'");
    pipeline.expect("check", true, &[]).await;
    pipeline.operation = expiring;

    pipeline.expect(ACCEPT, true, &["accepted that Redis has evicted keys"]).await;
    pipeline
        .expect(&format!("reset views {} --to earliest --reason evicted", pipeline.topic), true, &[])
        .await;
    pipeline.expect("run --until-end", true, &[]).await;
    assert_eq!(pipeline.views("home"), 11);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn only_evictions_after_the_first_start_of_a_sink_stop_it() {
    let pipeline = expiring_pipeline("redis_shared_cache").await;
    evict(&pipeline);
    pipeline.produce("home", 0..10).await;
    pipeline.expect("check", true, &[]).await;
    assert_eq!(pipeline.redis.query::<i64>(&["DBSIZE"]), 0);
    let process = pipeline.command("run").start();
    pipeline.wait_for_views("home", 10).await;

    // An emptied server makes the sink a new one again.
    pipeline.redis.execute(&["FLUSHDB"]);
    pipeline.wait_for_views("home", 10).await;
    pipeline.expect(ACCEPT, false, &["reports no damage"]).await;

    evict(&pipeline);
    let stop = wait_for_log(&process, "Redis has evicted").await;
    assert!(stop.contains("resume views --accept-damage"), "{stop}");
    pipeline.expect(ACCEPT, true, &[]).await;
    pipeline.produce("home", 0..2).await;
    pipeline.wait_for_views("home", 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_or_a_lower_count_sets_a_new_baseline() {
    let pipeline = expiring_pipeline("redis_baseline").await;
    (0..3).for_each(|_| evict(&pipeline));
    pipeline.expect("run --until-end", true, &[]).await;

    pipeline.redis.execute(&["CONFIG", "RESETSTAT"]);
    pipeline.expect("check", true, &[]).await;
    evict(&pipeline);
    pipeline.expect("check", false, &["Redis has evicted at least 1 of its keys"]).await;
    pipeline.expect(ACCEPT, true, &[]).await;

    pipeline.redis.restart();
    (0..2).for_each(|_| evict(&pipeline));
    pipeline.expect("run --until-end", true, &["it already counts 2 evicted keys"]).await;

    // A start that is refused stores the stop too.
    evict(&pipeline);
    pipeline.expect("run --until-end", false, &["Redis has evicted at least 1 of its keys"]).await;
    pipeline.redis.restart();
    pipeline.expect("run --until-end", false, &["Redis has evicted at least 1 of its keys"]).await;
}

/// Redis Cloud forbids that command in a script.
#[tokio::test(flavor = "multi_thread")]
async fn no_script_calls_info() {
    let pipeline = expiring_pipeline("redis_no_info").await;
    let mut monitor = TcpStream::connect(("127.0.0.1", pipeline.redis.port())).unwrap();
    monitor.write_all(b"MONITOR\r\n").unwrap();
    let mut lines = BufReader::new(monitor).lines().map(Result::unwrap);
    assert_eq!(lines.next().unwrap(), "+OK");

    pipeline.produce("home", 0..3).await;
    pipeline.expect("run --until-end", true, &[]).await;
    assert_eq!(pipeline.views("home"), 3);

    pipeline.redis.execute(&["ECHO", "the end"]);
    let lines = lines.take_while(|line| !line.ends_with(r#""ECHO" "the end""#));
    let commands = Vec::from_iter(lines.filter_map(|line| Some(line.split_once(" lua] ")?.1.to_uppercase())));
    assert!(commands.iter().any(|command| command.contains("EVICTED_KEYS")), "{commands:?}");
    assert!(!commands.iter().any(|command| command.starts_with(r#""INFO""#)), "{commands:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn offsets_without_a_baseline_count_from_zero_if_the_policy_evicts() {
    let pipeline = expiring_pipeline("redis_no_baseline").await;
    evict(&pipeline);
    pipeline.expect("run --until-end", true, &[]).await;

    for (policy, succeeds) in [("noeviction", true), ("volatile-lru", false)] {
        pipeline.redis.execute(&["DEL", SCRIPTS]);
        pipeline.redis.execute(&["CONFIG", "SET", "maxmemory-policy", policy]);
        pipeline.expect("run --until-end", succeeds, &[]).await;
    }
    pipeline.expect(ACCEPT, true, &[]).await;
    pipeline.expect("run --until-end", true, &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sinks_that_share_their_offset_keys_have_separate_stops() {
    let mut pipeline = expiring_pipeline("redis_two_stops").await;
    pipeline.expect("run --until-end", true, &[]).await;
    evict(&pipeline);
    pipeline.expect("check", false, &["Redis has evicted"]).await;

    let stopped = std::mem::replace(&mut pipeline.group, format!("{}-new", pipeline.topic));
    pipeline.expect("run --until-end", true, &[]).await;
    evict(&pipeline);
    pipeline.redis.execute(&["ZINCRBY", SCRIPTS, "1", "begun"]);
    pipeline.expect(ACCEPT, true, &["in part or twice, and that Redis has evicted keys"]).await;

    pipeline.redis.restart();
    pipeline.expect("check", true, &[]).await;
    pipeline.group = stopped;
    pipeline.expect("check", false, &["Redis has evicted"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_compares_the_event_ids_with_the_memory_limit() {
    let pipeline =
        RedisPipeline::with_settings("redis_id_room", "dedupe = 'value.id'", &[("maxmemory", "3mb")]).await;
    pipeline.produce("home", 0..12_000).await;
    pipeline.expect("check", true, &["up to 12000 records are unread"]).await;
    pipeline.expect(&format!("reset views {} --to latest --reason test", pipeline.topic), true, &[]).await;
    pipeline.expect("check", true, &["up to 12000 records arrived within dedupe_for"]).await;
    pipeline.redis.execute(&["CONFIG", "SET", "maxmemory", "30mb"]);
    assert!(!pipeline.expect("check", true, &[]).await.contains("raise maxmemory"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn dead_letters_are_read_directly_replayed_in_small_scripts_and_deleted_from_a_full_server() {
    let lines = "on_bad_record = 'dead-letter'\ninto_rows = 'accept'\nbad_records_max = 'none'";
    let mut pipeline = RedisPipeline::new("redis_delete", lines).await;
    // The expiry lowers the limit of a script to 666 records.
    pipeline.operation = "key = 'views:${value.page}'\nexpire = '1 h'";
    pipeline.redis.execute(&["RPUSH", "views:list", "x"]);
    pipeline.produce("list", 0..2_400).await;
    pipeline.expect("run --until-end", true, &[]).await;
    let topic = &pipeline.topic;
    pipeline.redis.execute(&["CONFIG", "RESETSTAT"]);
    pipeline.expect(&format!("dead-letters show {topic}/0@1100"), true, &["\"id\":2200"]).await;
    let stats: String = pipeline.redis.query(&["INFO", "stats"]);
    let sent = stats.lines().find_map(|line| line.strip_prefix("total_net_output_bytes:")).unwrap();
    assert!(sent.parse::<u32>().unwrap() < 50_000, "{sent}");

    pipeline.redis.execute(&["DEL", "views:list"]);
    pipeline.expect(&format!("dead-letters replay {topic}/0"), true, &["1200 replayed"]).await;
    pipeline.expect("events --kind replayed", true, &["666 ", "534 "]).await;
    pipeline.redis.execute(&["CONFIG", "SET", "maxmemory", "1"]);
    pipeline.expect("dead-letters delete --older-than 1h --reason full", true, &["views: 0 deleted"]).await;
    pipeline.expect("dead-letters delete --reason full", true, &["1200 deleted, 1200 kept"]).await;
    pipeline.expect("dead-letters discard --reason full", true, &["1200 discarded"]).await;
    pipeline.expect("dead-letters delete --reason full", true, &["1200 deleted"]).await;
    pipeline.expect("dead-letters list --status discarded", true, &["views: 0 discarded"]).await;
    assert!(pipeline.redis.query::<i64>(&["HLEN", "oncesink:kafka_offsets:entries"]) < 30);
    assert_eq!(pipeline.views("list"), 1_200);
}
