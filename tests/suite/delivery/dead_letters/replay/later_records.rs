//! Tests that a later record is not taken for a change of another row just because its row is hard to tell.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use serde_json::{Value, json};

use super::{
    UPSERT, good_record, key_only_record, pipeline_with_records, record_with_extra, replay, table_contents,
};
use crate::harness::{Mysql, TestDatabase, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    later_record_with_a_field_whose_column_was_dropped_supersedes_a_dead_letter
);

const KEY_FROM_VALUE: &str = "table = { mode = 'upsert', key_from = 'value', delete = 'none' }";
const COLUMNS: &str = "id bigint PRIMARY KEY, v bigint";

fn keyless(value: Value) -> Record {
    Record::to(0).value(value.to_string())
}

async fn alter<P: TestDatabase>(pipeline: &TestPipeline<P>, change: &str) {
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" {change}", pipeline.topic)).await;
}

async fn widen_note<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    let change = if P::KIND == "mysql" { "MODIFY note varchar(50)" } else { "ALTER note TYPE varchar(50)" };
    alter(pipeline, change).await;
}

async fn later_record_with_a_field_whose_column_was_dropped_supersedes_a_dead_letter<
    P: TestDatabaseServer,
>() {
    let records = [
        keyless(json!({ "id": 1, "v": 1, "note": "too long" })),
        keyless(json!({ "id": 2, "v": 1, "note": "too long" })),
        keyless(json!({ "id": 3, "v": 1, "note": "too long" })).key("3"),
        keyless(json!({ "id": 1, "v": 2, "dropped": 1 })),
        keyless(json!({ "id": 3, "v": 2, "dropped": 1 })).key("3"),
    ];
    let columns = format!("{COLUMNS}, note varchar(3), dropped bigint");
    let pipeline = pipeline_with_records::<P>(&columns, KEY_FROM_VALUE, records).await;
    widen_note(&pipeline).await;
    alter(&pipeline, "DROP COLUMN dropped").await;

    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 0 superseded, 2 superseded");
    assert_eq!(table_contents(&pipeline).await, "1=2 2=1 3=2");
}

#[tokio::test(flavor = "multi_thread")]
async fn dead_letter_of_an_earlier_topic_does_not_hide_the_record_at_its_offset() {
    let records = [good_record(8, 1), record_with_extra(9, 1)];
    let pipeline = pipeline_with_records::<Schema>(COLUMNS, UPSERT, records).await;
    alter(&pipeline, "ADD extra bigint").await;
    assert_eq!(replay(&pipeline, "", 0).await.split(", ").next(), Some("1 replayed"));
    alter(&pipeline, "DROP extra").await;

    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 1, &[]).await;
    pipeline.kafka.produce(&pipeline.topic, [record_with_extra(1, 5), good_record(1, 6)]).await;
    pipeline.cli("reset @ --to earliest --reason recreated").await.assert_success();
    pipeline.run_until_end().await;
    alter(&pipeline, "ADD extra bigint").await;

    assert_eq!(replay(&pipeline, "", 1).await, "0 replayed, 0 superseded");
    assert_eq!(table_contents(&pipeline).await, "1=6 8=1 9=1");
}

/// Replays a dead letter for the first key of each pair, after a later record with the second one. Returns the
/// summary of the replay, and the values of the rows. Pair 3 has the value 30 in its dead letter, and then 31.
async fn replay_with_text_keys(key_type: &str, pairs: &[(&str, &str)]) -> (String, String) {
    let record = |id: &str, value: Value| keyless(value).key(json!({ "id": id }).to_string());
    let letters =
        (1..).zip(pairs).map(|(nth, (id, _))| record(id, json!({ "v": nth * 10, "note": "too long" })));
    let later = (1..).zip(pairs).map(|(nth, (_, id))| record(id, json!({ "v": nth * 10 + 1 })));
    let columns = format!("id {key_type} PRIMARY KEY, v bigint, note varchar(3)");
    let pipeline = pipeline_with_records::<Mysql>(&columns, UPSERT, letters.chain(later)).await;
    widen_note(&pipeline).await;

    let summary = replay(&pipeline, "", 4).await;
    let values = pipeline.schema.texts(&format!("SELECT v FROM \"{}\" ORDER BY v", pipeline.topic)).await;
    (summary, values.join(" "))
}

#[tokio::test(flavor = "multi_thread")]
async fn key_that_the_default_collation_of_mysql_considers_equal_supersedes_a_dead_letter() {
    let pairs = [
        ("User@x.example", "user@x.example"),
        ("SKU-1", "sku-1"),
        ("jose", "JOSÉ"),
        ("Ωμέγας", "ωμεγασ"),
        ("one@x.example", "two@x.example"),
        ("東京", "京都"),
    ];
    let (summary, values) = replay_with_text_keys("varchar(50)", &pairs).await;

    assert_eq!(summary, "2 replayed, 0 superseded, 1 superseded, 2 superseded, 3 superseded");
    assert_eq!(values, "11 21 31 41 50 51 60 61");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn key_in_another_case_is_another_row_in_a_binary_collation_of_mysql() {
    let pairs = [("User@x.example", "user@x.example"), ("jose", "josé"), ("same", "same")];
    let (summary, values) = replay_with_text_keys("varchar(50) COLLATE utf8mb4_bin", &pairs).await;

    assert_eq!((&*summary, &*values), ("2 replayed, 2 superseded", "10 11 20 21 31"));
}

#[tokio::test(flavor = "multi_thread")]
async fn later_record_whose_row_is_unknown_holds_back_the_dead_letters_before_it() {
    let records = [
        keyless(json!({ "id": 1, "v": 1, "extra": 1 })),
        keyless(json!({ "old_id": 1, "v": 2 })),
        keyless(json!({ "id": 2, "v": 1, "extra": 1 })),
    ];
    let columns = "old_id bigint PRIMARY KEY, v bigint";
    let pipeline = pipeline_with_records::<Schema>(columns, KEY_FROM_VALUE, records).await;
    alter(&pipeline, "RENAME old_id TO id").await;
    alter(&pipeline, "ADD extra bigint").await;

    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 0 maybe_superseded");
    assert_eq!(table_contents(&pipeline).await, "1=2 2=1");

    pipeline.cli("dead-letters replay").await.assert_failure(1, "the newer record at offset 1");
}

/// Without its dead letter and an event about it, a record counts as written.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn unreadable_later_record_concerns_only_the_row_of_its_key() {
    let unreadable = Record::to(0).key(r#"{ "id": 1 }"#).value("{");
    let records = [record_with_extra(1, 1), record_with_extra(2, 1), unreadable, good_record(3, 1)];
    let pipeline = pipeline_with_records::<Schema>(COLUMNS, UPSERT, records).await;
    alter(&pipeline, "ADD extra bigint").await;
    pipeline.schema.execute("DELETE FROM oncesink_dead_letters WHERE record_offset = 2").await;

    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 0 superseded");
    assert_eq!(table_contents(&pipeline).await, "2=1 3=1");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn custom_sql_beside_a_table_mapping_does_not_hide_the_rows_of_that_mapping() {
    let mappings = "table = [
        { mode = 'upsert', key_from = 'value', delete = 'none' },
        { sql = 'SELECT CAST(:id AS bigint)', delete = 'none' },
    ]";
    let records = [
        keyless(json!({ "id": 1, "v": 1, "extra": 1 })),
        keyless(json!({ "id": 2, "v": 1, "extra": 1 })),
        keyless(json!({ "id": 1, "v": 2 })),
    ];
    let pipeline = pipeline_with_records::<Schema>(COLUMNS, mappings, records).await;
    alter(&pipeline, "ADD extra bigint").await;

    assert_eq!(replay(&pipeline, "", 1).await, "0 replayed, 0 superseded, 1 maybe_superseded");
    assert_eq!(replay(&pipeline, "--force --except-superseded", 4).await, "1 replayed, 0 superseded");
    assert_eq!(table_contents(&pipeline).await, "1=2 2=1");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn later_truncate_supersedes_an_insert() {
    let insert = |id: i64| {
        let event = json!({ "op": "c", "after": { "id": id, "v": 1, "extra": 1 }, "source": { "lsn": 1 } });
        key_only_record(id).value(event.to_string())
    };
    let records = [insert(1), keyless(json!({ "op": "t", "source": { "lsn": 1 } })), insert(2)];
    let mapping = "table = { format = 'debezium', mode = 'insert', truncate = 'apply' }";
    let pipeline = pipeline_with_records::<Schema>("id bigint, v bigint", mapping, records).await;
    alter(&pipeline, "ADD extra bigint").await;

    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 0 superseded");
    assert_eq!(table_contents(&pipeline).await, "2=1");
}

#[tokio::test(flavor = "multi_thread")]
async fn keyless_dead_letter_of_custom_sql_is_in_doubt_after_any_later_record_unless_it_only_inserts() {
    for (conflicts, expected, code, rows) in [
        ("ON CONFLICT (id) DO UPDATE SET v = :v", "1 replayed, 0 maybe_superseded", 4, "2=2 3=30"),
        ("", "2 replayed", 0, "1=10 2=2 3=30"),
    ] {
        let mut pipeline = super::pipeline_with_columns::<Schema>("keyless", 1, COLUMNS, "").await;
        let table = pipeline.topic.clone();
        pipeline.sink_lines += &format!("table.sql = 'INSERT INTO \"{table}\" VALUES (:id, :v) {conflicts}'");
        alter(&pipeline, "ADD CONSTRAINT small CHECK (v < 10)").await;
        let records = [(1, 10), (2, 2), (3, 30)].map(|(id, v)| keyless(json!({ "id": id, "v": v })));
        pipeline.kafka.produce(&table, records).await;
        pipeline.run_until_end().await;
        alter(&pipeline, "DROP CONSTRAINT small").await;

        assert_eq!(replay(&pipeline, "", code).await, expected);
        assert_eq!(table_contents(&pipeline).await, rows);
    }
}
