//! A server that comes back empty, with older data, or with damaged data.

use oncesink_test_support::eventually_within;

use super::{RedisPipeline, wait_for_log};
use crate::harness::TIMEOUT;

const NO_PERSISTENCE: &[(&str, &str)] = &[("appendonly", "no")];

#[tokio::test(flavor = "multi_thread")]
async fn a_running_sink_rebuilds_an_emptied_server() {
    let lines = "dedupe = 'value.id'";
    let pipeline = RedisPipeline::with_settings("redis_emptied", lines, NO_PERSISTENCE).await;
    pipeline.produce("home", 0..100).await;
    let process = pipeline.command("run").start();
    pipeline.wait_for_views("home", 100).await;
    pipeline.redis.restart();
    wait_for_log(&process, "Starting over from earliest").await;
    pipeline.wait_for_views("home", 100).await;
    pipeline.redis.execute(&["FLUSHDB"]);
    pipeline.produce("home", 90..110).await;
    pipeline.wait_for_views("home", 110).await;
    let paths = format!("id-paths/{}", pipeline.group);
    assert!(pipeline.redis.query::<bool>(&["HEXISTS", "oncesink:kafka_offsets:entries", &paths]));
    pipeline.wait_until_ready(&process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_process_rebuilds_totals_only_if_they_will_be_complete() {
    let mut pipeline = RedisPipeline::with_settings("redis_incomplete", "", NO_PERSISTENCE).await;
    pipeline.produce("home", 0..10).await;
    for _ in 0..2 {
        pipeline.expect("run --until-end", true, &[]).await;
        assert_eq!(pipeline.views("home"), 10);
        pipeline.redis.execute(&["FLUSHDB"]);
    }

    pipeline.sink_lines = "start = '2020-01-01T00:00:00Z'";
    pipeline.expect("check", false, &["because start is not"]).await;

    pipeline.sink_lines = "";
    pipeline.kafka.delete_records(&pipeline.topic, 1, 3).await;
    for command in ["check", "run --until-end"] {
        pipeline.expect(command, false, &["Kafka has deleted the oldest records", "set on_expired"]).await;
    }
    pipeline.expect(&format!("reset views {} --to earliest --dry-run", pipeline.topic), true, &[]).await;

    pipeline.sink_lines = "on_expired = 'earliest'";
    pipeline.expect("run --until-end", true, &["Starting over from earliest"]).await;
    assert_eq!(pipeline.views("home"), 7);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_sink_notices_incomplete_totals_without_the_mirror() {
    for (lines, expected) in [
        ("mirror_offsets = false", "cannot be rebuilt"),
        ("mirror_offsets = false\non_expired = 'latest'", "Starting over from latest"),
    ] {
        let pipeline = RedisPipeline::with_settings("redis_expired", lines, NO_PERSISTENCE).await;
        pipeline.produce("home", 0..10).await;
        let process = pipeline.command("run").start();
        pipeline.wait_for_views("home", 10).await;

        pipeline.kafka.delete_records(&pipeline.topic, 0, 3).await;
        pipeline.redis.execute(&["FLUSHDB"]);
        wait_for_log(&process, expected).await;
        assert_eq!(pipeline.views("home"), 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_that_are_only_set_are_refilled_and_do_not_count_as_filled() {
    let mut pipeline = RedisPipeline::with_settings("redis_cache", "", NO_PERSISTENCE).await;
    (pipeline.verb, pipeline.operation) = ("set", "key = 'views:${value.id}'\nvalue = 'value.id'");
    pipeline.produce("home", 0..10).await;
    pipeline.expect("run --until-end", true, &[]).await;

    pipeline.kafka.delete_records(&pipeline.topic, 1, 3).await;
    pipeline.redis.execute(&["FLUSHDB"]);
    pipeline.redis.execute(&["SET", "views:2", "2"]);
    pipeline.expect("run --until-end", true, &[]).await;
    assert_eq!([pipeline.views("1"), pipeline.views("9")], [0, 9]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_that_starts_over_waits_for_an_unreadable_secret() {
    let pipeline = RedisPipeline::new("redis_secret", "").await;
    pipeline.produce("home", 0..10).await;
    let launch = pipeline.command("run").env("ONCESINK_KAFKA__CLIENT__ID", "${file:secret}");
    let process = launch.file("secret", "views").start();
    pipeline.wait_for_views("home", 10).await;

    let secret = process.folder().join("secret");
    std::fs::remove_file(&secret).unwrap();
    pipeline.redis.execute(&["FLUSHDB"]);
    let is_retry = |text: &str| text.contains("client.id") && text.contains("waiting for Kafka");
    process.wait_for_line(move |line| is_retry(&line.text), TIMEOUT).await;

    std::fs::write(&secret, "views").unwrap();
    pipeline.wait_for_views("home", 10).await;
    pipeline.wait_until_ready(&process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_does_not_start_over_on_its_remaining_data() {
    let pipeline = RedisPipeline::new("redis_no_offsets", "into_rows = 'accept'").await;
    pipeline.produce("home", 0..10).await;
    let process = pipeline.command("run").start();
    pipeline.wait_for_views("home", 10).await;
    pipeline.redis.execute(&["DEL", "oncesink:kafka_offsets:entries", "oncesink:kafka_offsets:index"]);
    wait_for_log(&process, "stopped: its offset row is missing").await;
    assert_eq!(pipeline.views("home"), 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_that_starts_at_the_end_stops_until_it_gets_a_position() {
    let pipeline = RedisPipeline::with_settings("redis_latest", "start = 'latest'", NO_PERSISTENCE).await;
    pipeline.produce("home", 0..10).await;
    let process = pipeline.command("run").start();
    wait_for_log(&process, "skips its existing records").await;
    pipeline.produce("home", 0..4).await;
    pipeline.wait_for_views("home", 4).await;
    pipeline.redis.restart();
    wait_for_log(&process, "To give it a position").await;
    let reset = format!("reset views {} --to earliest --reason emptied", pipeline.topic);
    pipeline.expect(&reset, true, &[]).await;
    pipeline.wait_for_views("home", 14).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_with_start_none_fills_an_emptied_server_only_after_a_reset() {
    let pipeline = RedisPipeline::with_settings("redis_none", "start = 'none'", NO_PERSISTENCE).await;
    let reset = format!("reset views {} --to earliest --reason empty", pipeline.topic);
    pipeline.produce("home", 0..10).await;
    let process = pipeline.command("run").start();
    wait_for_log(&process, "and start is").await;
    pipeline.expect(&reset, true, &[]).await;
    pipeline.wait_for_views("home", 10).await;

    pipeline.redis.execute(&["FLUSHDB"]);
    wait_for_log(&process, "stopped: its offset row is missing").await;
    pipeline.expect("check", false, &["and start is"]).await;
    assert_eq!(pipeline.views("home"), 0);

    pipeline.expect(&reset, true, &[]).await;
    pipeline.wait_for_views("home", 10).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_that_is_lost_in_a_crash_is_reported() {
    let pipeline = RedisPipeline::with_settings("redis_lost_pause", "", NO_PERSISTENCE).await;
    pipeline.produce("home", 0..10).await;
    let process = pipeline.command("run").start();
    pipeline.wait_for_views("home", 10).await;
    pipeline.redis.execute(&["SAVE"]);
    pipeline.expect("pause views --reason maintenance", true, &[]).await;
    wait_for_log(&process, "@5 paused").await;
    pipeline.redis.kill9();
    pipeline.redis.restart();
    wait_for_log(&process, "has lost the pause").await;
    let events = || pipeline.command("events").run(TIMEOUT);
    eventually_within(TIMEOUT, events, |(_, lines)| {
        lines.iter().any(|line| line.text.contains("pause_lost"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_waits_until_an_operator_accepts_damage() {
    let pipeline = RedisPipeline::new("redis_damage", "").await;
    let accept = "resume views --accept-damage --reason compared";
    pipeline.produce("home", 0..10).await;
    let process = pipeline.command("run").start();
    pipeline.wait_for_views("home", 10).await;
    pipeline.expect(accept, false, &["reports no damage"]).await;
    pipeline.redis.execute(&["ZINCRBY", "oncesink:kafka_offsets:scripts", "1", "begun"]);
    pipeline.redis.restart();
    pipeline.produce("home", 0..10).await;
    wait_for_log(&process, "resume views --accept-damage").await;
    for command in ["check", "status", "run"] {
        pipeline.expect(command, false, &["in part or twice"]).await;
    }
    assert_eq!(pipeline.views("home"), 10);
    pipeline.expect(accept, true, &[]).await;
    pipeline.wait_for_views("home", 20).await;
    pipeline.expect("events", true, &["damage_accepted", "compared"]).await;
}
