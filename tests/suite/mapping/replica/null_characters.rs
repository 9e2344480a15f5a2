//! The option `null_characters`.

use oncesink_test_support::kafka::Record;
use serde_json::json;

use super::event;
use crate::harness::{TestDatabase, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn null_characters_are_removed_except_from_keys_and_bytes_on_postgres() {
    let mut pipeline = TestPipeline::new("nul", 1).await;
    let ddl = "CREATE TABLE t (id text PRIMARY KEY, name varchar(2), tags text[], doc jsonb, data bytea,
                               origin text, rest jsonb)";
    pipeline.schema.execute(ddl).await;
    pipeline.sink_lines = "on_bad_record = 'dead-letter'
        table.table = 't'
        table.format = 'debezium'
        table.null_characters = 'remove'
        table.unknown_fields = 'column:rest'
        table.by_name = true
        table.columns = { data = { as = 'utf8' }, origin = 'header.origin' }"
        .into();
    let document = json!({ "k\0": "\\u0000\\\0" }).to_string();
    let rows = [
        json!({ "id": "a", "name": "\0x\0y", "tags": ["\0t"], "doc": document, "data": "\0", "other": "o\0" }),
        json!({ "id": "a\0", "name": "no" }),
    ];
    let records: [Record; 2] = rows.map(|row| event(&row).header("origin", Some(b"h\0")));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    let stored = "SELECT concat_ws(' ', id, name, tags, doc->>'k', data, origin, rest->>'other') FROM t";
    assert_eq!(pipeline.schema.texts(stored).await, [r"a xy {t} \u0000\ \x00 h o"]);
    assert_eq!(pipeline.schema.texts("SELECT reason FROM oncesink_dead_letters").await, ["null_character"]);
    pipeline.cli("verify").await.assert_success();
}

/// The key has a single source here, so no comparison of the record's key with its value can reject it.
#[tokio::test(flavor = "multi_thread")]
async fn a_key_with_a_null_character_does_not_overwrite_another_row_on_postgres() {
    let mut pipeline = TestPipeline::new("nul_key", 1).await;
    pipeline.schema.execute("CREATE TABLE t (id text PRIMARY KEY, name text)").await;
    pipeline.sink_lines = "on_bad_record = 'dead-letter'
        table = { table = 't', mode = 'upsert', key_from = 'value', delete = 'none', null_characters = 'remove' }"
        .into();
    let rows = [json!({ "id": "a", "name": "first\0" }), json!({ "id": "a\0", "name": "second" })];
    pipeline.kafka.produce(&pipeline.topic, rows.map(|row| Record::to(0).value(row.to_string()))).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT concat_ws(' ', id, name) FROM t").await, ["a first"]);
    assert_eq!(pipeline.schema.texts("SELECT reason FROM oncesink_dead_letters").await, ["null_character"]);
}
