//! Tests that a replay does not supersede an earlier dead letter that is still bad.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use serde_json::json;

use super::{
    UPSERT, good_record, key_only_record, pipeline_with_records, ready_for_replay, record_with_extra, replay,
    run_json, set_content, table_contents,
};
use crate::harness::{TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    dead_letter_waits_for_an_earlier_one_that_the_server_rejects
);

async fn dead_letter_waits_for_an_earlier_one_that_the_server_rejects<P: TestDatabase>() {
    // The constraint rejects the first record. Each dead letter gets a transaction of its own.
    let records = [good_record(1, -1), record_with_extra(1, 2), record_with_extra(2, 2)];
    let mut pipeline = ready_for_replay::<P>("earlier", UPSERT, records).await;
    pipeline.sink_lines += "\nbatch.rows = 1";

    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 0 still_bad, 1 earlier_letter");
    assert_eq!(
        replay(&pipeline, "T/0@1 --force --except-superseded", 1).await,
        "0 replayed, 1 earlier_letter"
    );
    pipeline.cli("dead-letters replay").await.assert_failure(1, "the earlier dead letter at offset 0");

    run_json(&pipeline, "dead-letters discard T/0@0 --reason test", 0).await;
    assert_eq!(replay(&pipeline, "", 0).await, "1 replayed");
    assert_eq!(table_contents(&pipeline).await, "1=2 2=2");
}

#[tokio::test(flavor = "multi_thread")]
async fn partial_records_give_the_right_row_once_the_earlier_one_is_fixed() {
    let partial = |value: serde_json::Value| key_only_record(1).value(value.to_string());
    let records =
        [good_record(1, 4), partial(json!({ "name": "Almandine", "v": 5 })), record_with_extra(1, 6)];
    let pipeline =
        pipeline_with_records::<Schema>("id bigint PRIMARY KEY, v bigint, name varchar(5)", UPSERT, records)
            .await;
    let table = &pipeline.topic;
    pipeline.schema.execute(&format!("ALTER TABLE \"{table}\" ADD extra bigint")).await;

    assert_eq!(replay(&pipeline, "", 1).await, "0 replayed, 1 still_bad, 2 earlier_letter");
    assert_eq!(replay(&pipeline, "--code unknown_field", 1).await, "0 replayed, 2 earlier_letter");

    pipeline.schema.execute(&format!("ALTER TABLE \"{table}\" ALTER name TYPE text")).await;
    assert_eq!(replay(&pipeline, "", 0).await, "2 replayed");
    let rows = pipeline.schema.texts(&format!("SELECT concat(name, ' ', v) FROM \"{table}\"")).await;
    assert_eq!(rows, ["Almandine 6"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn keyless_dead_letter_holds_back_only_the_row_that_its_value_names() {
    let values = [r#"{"id":1,"v":null}"#, "{", r#"{"id":1,"v":2,"extra":1}"#, r#"{"id":2,"v":2,"extra":1}"#];
    let mapping = "table = { mode = 'upsert', key_from = 'value', delete = 'none' }";
    let records = values.map(|value| Record::to(0).value(value));
    let pipeline =
        pipeline_with_records::<Schema>("id bigint PRIMARY KEY, v bigint NOT NULL", mapping, records).await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD extra bigint", pipeline.topic)).await;

    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 0 still_bad, 1 still_bad, 2 earlier_letter");

    set_content(&pipeline, 0, "record_value", r#"{"id":1,"v":1}"#).await;
    assert_eq!(replay(&pipeline, "", 4).await, "2 replayed, 1 still_bad");
    assert_eq!(table_contents(&pipeline).await, "1=2 2=2");
}
