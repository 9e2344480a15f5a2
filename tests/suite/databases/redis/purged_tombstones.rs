//! A gap in a compacted topic stops a sink that was behind for longer than tombstones are kept.

use oncesink_test_support::kafka::Record;

use super::RedisPipeline;

const STOP: &str = "a tombstone may have been purged";

fn record(key: &str, value: &str) -> Record {
    Record::to(0).key(key).value(value)
}

/// Tombstones are kept so briefly that any time before the start of a process is too old.
async fn cache(stem: &str) -> RedisPipeline {
    let mut pipeline = RedisPipeline::new(stem, "").await;
    (pipeline.verb, pipeline.operation) =
        ("hset", "key = 'boat:${key}'\nall_fields = true\ndelete = 'tombstone'");
    let settings = [("cleanup.policy", "compact"), ("delete.retention.ms", "1")];
    pipeline.kafka.replace_topic_config(&pipeline.topic, &settings).await;
    pipeline
}

async fn assert_gap_stops_until_it_is_accepted(pipeline: &RedisPipeline) {
    pipeline.kafka.produce_aborted(&pipeline.topic, [record("9", "{}")]).await;
    pipeline.kafka.wait_decided(&pipeline.topic).await;
    pipeline.kafka.produce(&pipeline.topic, [record("2", r#"{"n":2}"#)]).await;
    let keys = || pipeline.redis.query::<i64>(&["EXISTS", "boat:1", "boat:2"]);

    pipeline.expect("run --until-end", false, &[STOP, "--accept-damage"]).await;
    assert_eq!(keys(), 1);

    pipeline.expect("resume views --accept-damage --reason compared", true, &["may hide deletes"]).await;
    pipeline.expect("run --until-end", true, &[]).await;
    assert_eq!(keys(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gap_stops_a_cache_that_was_complete() {
    let pipeline = cache("redis_purged").await;
    pipeline.kafka.produce(&pipeline.topic, [record("1", r#"{"n":1}"#)]).await;
    pipeline.expect("run --until-end", true, &[]).await;

    assert_gap_stops_until_it_is_accepted(&pipeline).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gap_stops_a_first_load() {
    let pipeline = cache("redis_purged_load").await;
    pipeline.kafka.produce(&pipeline.topic, [record("1", r#"{"n":1}"#), record("8", "no json")]).await;
    pipeline.expect("run --until-end", false, &[]).await;
    pipeline.expect(&format!("skip {}/0 --expect 1 --reason known", pipeline.topic), true, &[]).await;

    assert_gap_stops_until_it_is_accepted(&pipeline).await;
}
