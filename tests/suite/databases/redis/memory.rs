//! A server whose memory is limited or full.

use super::{RedisPipeline, wait_for_log};
use crate::harness::TIMEOUT;

#[tokio::test(flavor = "multi_thread")]
async fn counters_stop_once_the_server_has_evicted_a_key() {
    let mut pipeline =
        RedisPipeline::with_settings("redis_evicted", "", &[("maxmemory-policy", "volatile-lru")]).await;
    pipeline.operation = "key = 'views:${value.page}'\nexpire = '30 days'";
    pipeline.produce("home", 0..10).await;
    let process = pipeline.command("run").start();
    wait_for_log(&process, "a full server evicts the keys of incrby views:").await;
    wait_for_log(&process, "with an earlier expiry").await;
    pipeline.wait_for_views("home", 10).await;
    pipeline.redis.execute(&["CONFIG", "SET", "maxmemory", "1"]);
    wait_for_log(&process, "Redis has evicted 1 of its keys").await;

    // Neither free memory nor a new process ends the stop.
    pipeline.redis.execute(&["CONFIG", "SET", "maxmemory", "0"]);
    pipeline.produce("home", 0..1).await;
    process.terminate();
    process.wait_exit(TIMEOUT).await;
    for command in ["check", "run --until-end"] {
        pipeline.expect(command, false, &["maxmemory-policy noeviction"]).await;
    }
    assert_eq!(pipeline.views("home"), 0);

    // Counters without an expiry cannot have been evicted.
    let expiring = std::mem::replace(&mut pipeline.operation, "key = 'views:${value.page}'");
    pipeline.expect("check", true, &[]).await;
    pipeline.operation = expiring;

    pipeline.redis.execute(&["CONFIG", "SET", "maxmemory-policy", "noeviction"]);
    pipeline
        .expect(&format!("reset views {} --to earliest --reason evicted", pipeline.topic), true, &[])
        .await;
    pipeline.expect("run --until-end", true, &[]).await;
    assert_eq!(pipeline.views("home"), 11);
}

#[tokio::test(flavor = "multi_thread")]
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
