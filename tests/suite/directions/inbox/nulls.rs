//! `check` and the log warn where a JSON `null` makes `dedupe` drop a record.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::{KEYLESS_COLUMNS, assert_command_output, event, pipeline, rows, run_command, with_id};

const NULL_ID: &str = "is the text null";
const NULL_VALUE: &str = "the null value at";
const DELETES: &str = "table = { mode = 'upsert', delete = 'tombstone' }";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn id_that_is_the_text_null_is_reported() {
    for key in ["null", r#"{"schema":{"type":"string","optional":true},"payload":null}"#] {
        let mut pipeline = pipeline::<Schema>("nulls", KEYLESS_COLUMNS, "").await;
        pipeline.sink_lines = "dedupe = 'key'".to_owned();
        pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 5).key(key)]).await;
        assert_command_output(&pipeline, "check", 0, NULL_ID).await;
        assert_command_output(&pipeline, "run --until-end", 0, NULL_ID).await;

        // This batch has nothing but a duplicate.
        pipeline.kafka.produce(&pipeline.topic, [event(0, 2, 7).key(key)]).await;
        assert_command_output(&pipeline, "run --until-end", 0, NULL_ID).await;
        assert_eq!(rows(&pipeline).await, "1=5");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn null_part_of_a_composite_id_is_reported_only_if_events_share_the_id() {
    let mut pipeline = pipeline::<Schema>("nulls", KEYLESS_COLUMNS, "").await;
    pipeline.sink_lines = "dedupe = ['key', 'header:id']".to_owned();
    let events = [event(0, 1, 5), event(0, 2, 6), event(0, 2, 6)];
    pipeline.kafka.produce(&pipeline.topic, events.map(|event| event.key("null"))).await;
    for command in ["check", "run --until-end"] {
        let output = run_command(&pipeline, command, 0).await;
        assert!(!output.contains(NULL_ID), "{output}");
    }

    let events = [event(0, 3, 7), event(0, 3, 8)];
    pipeline.kafka.produce(&pipeline.topic, events.map(|event| event.key("null"))).await;
    assert_command_output(&pipeline, "check", 0, NULL_ID).await;
    assert_command_output(&pipeline, "run --until-end", 0, NULL_ID).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn null_value_is_reported_only_if_it_is_dropped() {
    let pipeline = pipeline::<Schema>("nulls", "id bigint PRIMARY KEY, v bigint", DELETES).await;
    let write = |id: i64| event(0, id, 0).key(id.to_string());
    let null = |record: Record| record.value("null");

    // A tombstone without a value may repeat the id of its record.
    let records = [write(1), with_id(0, 1).key("1"), write(2), null(with_id(0, 9).key("2"))];
    pipeline.kafka.produce(&pipeline.topic, records).await;
    for command in ["check", "run --until-end"] {
        let output = run_command(&pipeline, command, 0).await;
        assert!(!output.contains(NULL_VALUE) && !output.contains(NULL_ID), "{output}");
    }

    pipeline.kafka.produce(&pipeline.topic, [write(3), null(write(3))]).await;
    assert_command_output(&pipeline, "check", 0, NULL_VALUE).await;
    assert_command_output(&pipeline, "run --until-end", 0, NULL_VALUE).await;
    assert_eq!(rows(&pipeline).await, "3=0");
}
