//! A server whose memory is limited or full.

use super::{RedisRig, wait_for_log};

#[tokio::test(flavor = "multi_thread")]
async fn counters_that_can_be_evicted_cause_warnings() {
    let mut rig = RedisRig::with_settings("redis_evicted", "", &[("maxmemory-policy", "volatile-lru")]).await;
    rig.operation = "key = 'views:${value.page}'\nexpire = '30 days'";
    rig.produce("home", 0..10).await;
    let process = rig.command("run").start();
    wait_for_log(&process, "a full server evicts the keys of incrby views:").await;
    wait_for_log(&process, "with an earlier expiry").await;
    rig.wait_for_views("home", 10).await;
    rig.redis.execute(&["CONFIG", "SET", "maxmemory", "1"]);
    wait_for_log(&process, "Redis has evicted 1 of its keys").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn check_compares_the_event_ids_with_the_memory_limit() {
    let rig = RedisRig::with_settings("redis_id_room", "dedupe = 'value.id'", &[("maxmemory", "3mb")]).await;
    rig.produce("home", 0..12_000).await;
    rig.expect("check", true, &["up to 12000 records are unread"]).await;
    rig.expect(&format!("reset views {} --to latest --reason test", rig.topic), true, &[]).await;
    rig.expect("check", true, &["up to 12000 records arrived within dedupe_for"]).await;
    rig.redis.execute(&["CONFIG", "SET", "maxmemory", "30mb"]);
    assert!(!rig.expect("check", true, &[]).await.contains("raise maxmemory"));
}

#[tokio::test(flavor = "multi_thread")]
async fn dead_letters_are_read_directly_replayed_in_small_scripts_and_deleted_from_a_full_server() {
    let lines = "on_bad_record = 'dead-letter'\ninto_rows = 'accept'\nbad_records_max = 'none'";
    let mut rig = RedisRig::new("redis_delete", lines).await;
    // The expiry lowers the limit of a script to 666 records.
    rig.operation = "key = 'views:${value.page}'\nexpire = '1 h'";
    rig.redis.execute(&["RPUSH", "views:list", "x"]);
    rig.produce("list", 0..2_400).await;
    rig.expect("run --until-end", true, &[]).await;
    let topic = &rig.topic;
    rig.redis.execute(&["CONFIG", "RESETSTAT"]);
    rig.expect(&format!("dead-letters show {topic}/0@1100"), true, &["\"id\":2200"]).await;
    let stats: String = rig.redis.query(&["INFO", "stats"]);
    let sent = stats.lines().find_map(|line| line.strip_prefix("total_net_output_bytes:")).unwrap();
    assert!(sent.parse::<u32>().unwrap() < 50_000, "{sent}");

    rig.redis.execute(&["DEL", "views:list"]);
    rig.expect(&format!("dead-letters replay {topic}/0"), true, &["1200 replayed"]).await;
    rig.expect("events --kind replayed", true, &["666 ", "534 "]).await;
    rig.redis.execute(&["CONFIG", "SET", "maxmemory", "1"]);
    rig.expect("dead-letters delete --older-than 1h --reason full", true, &["views: 0 deleted"]).await;
    rig.expect("dead-letters delete --reason full", true, &["1200 deleted, 1200 kept"]).await;
    rig.expect("dead-letters discard --reason full", true, &["1200 discarded"]).await;
    rig.expect("dead-letters delete --reason full", true, &["1200 deleted"]).await;
    rig.expect("dead-letters list --status discarded", true, &["views: 0 discarded"]).await;
    assert!(rig.redis.query::<i64>(&["HLEN", "oncesink:kafka_offsets:entries"]) < 30);
    assert_eq!(rig.views("list"), 1_200);
}
