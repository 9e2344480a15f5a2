//! Tests that a replay does not overlook a later record that compaction has removed.

use oncesink_test_support::kafka::Record;
use serde_json::json;

use super::{DEAD_LETTER_POLICY, replay, table_contents};
use crate::commands::verify::compaction::CompactedTopic;
use crate::harness::{Sqlite, TestDatabase, TestPipeline};

/// Returns a pipeline that takes the keys of its rows from the values.
async fn pipeline(is_compacted: bool) -> (TestPipeline<Sqlite>, Option<CompactedTopic>) {
    let mut pipeline = TestPipeline::<Sqlite>::create("gaps", 1).await;
    let topic = if is_compacted { Some(CompactedTopic::replace(&mut pipeline).await) } else { None };
    pipeline.sink_lines =
        format!("{DEAD_LETTER_POLICY}table = {{ mode = 'upsert', key_from = 'value', delete = 'none' }}");

    let table = &pipeline.topic;
    let create = format!(
        "DROP TABLE IF EXISTS \"{table}\"; CREATE TABLE \"{table}\" (id bigint PRIMARY KEY, v bigint)"
    );
    pipeline.schema.execute(&create).await;
    (pipeline, topic)
}

fn letter(key: impl Into<Vec<u8>>, id: i64) -> Record {
    Record::to(0).key(key).value(json!({ "id": id, "v": 5, "extra": 1 }).to_string())
}

fn record(key: &str, id: i64, v: i64) -> Record {
    Record::to(0).key(key).value(json!({ "id": id, "v": v }).to_string())
}

async fn run_and_add_column<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    pipeline.run_until_end().await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN extra bigint", pipeline.topic)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn removed_record_with_another_kafka_key_is_not_overwritten() {
    let (pipeline, Some(mut topic)) = pipeline(true).await else { unreachable!() };
    topic.produce(&pipeline, [letter("a", 1), record("b", 1, 6)]).await;
    pipeline.run_until_end().await;
    topic.produce(&pipeline, [record("b", 2, 7)]).await;
    topic.produce(&pipeline, [record("c", 3, 8)]).await;
    run_and_add_column(&pipeline).await;

    assert_eq!(replay(&pipeline, "", 1).await, "0 replayed, 0 maybe_superseded");
    pipeline.cli("dead-letters replay").await.assert_failure(1, "no record at the later offset 1");
    assert_eq!(table_contents(&pipeline).await, "1=6 2=7 3=8");
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_offset_matters_only_in_a_compacted_topic_whose_keys_do_not_hold_the_rows() {
    for is_compacted in [true, false] {
        let (pipeline, _) = pipeline(is_compacted).await;
        let (kafka, topic) = (pipeline.kafka, &pipeline.topic);
        let holding = [letter("2", 2), letter(r#"{"boat":"3","n":0}"#, 3), letter(4_i64.to_be_bytes(), 4)];
        kafka.produce(topic, [letter("a", 1)].into_iter().chain(holding)).await;

        // To a reader, the offsets of an aborted transaction look like those of removed records.
        kafka.produce_aborted(topic, [record("b", 1, 6)]).await;
        kafka.wait_decided(topic).await;
        kafka.produce(topic, [letter("c", 5), record("d", 6, 6)]).await;
        run_and_add_column(&pipeline).await;

        if is_compacted {
            assert_eq!(replay(&pipeline, "", 4).await, "4 replayed, 0 maybe_superseded");
            pipeline.cli("dead-letters replay").await.assert_failure(1, "--force --except-superseded");
            assert_eq!(replay(&pipeline, "--force --except-superseded", 0).await, "1 replayed");
        } else {
            assert_eq!(replay(&pipeline, "", 0).await, "5 replayed");
        }
        assert_eq!(table_contents(&pipeline).await, "1=5 2=5 3=5 4=5 5=5 6=6");
    }
}
