//! The rows of several shards stay apart if Debezium's router sends them to one topic.

use super::*;
use crate::harness::Sqlite;

const SHARD: &str = "__dbz__physicalTableIdentifier";

fn change(schema: &str, op: &str, id: i32) -> Record {
    let key = [("id", json!("int32")), (SHARD, json!("string"))];
    let key = envelope(&key, json!({ "id": id, SHARD: format!("shop.{schema}.customer") }));

    let mut row = structure(&[("id", json!("int32")), ("note", optional_text())]);
    row["optional"] = json!(true);
    let source = structure(&["connector", "schema", "table"].map(|name| (name, json!("string"))));
    let fields = [("before", row.clone()), ("after", row), ("source", source), ("op", json!("string"))];

    let source = json!({ "connector": "postgresql", "schema": schema, "table": "customer" });
    let mut event = json!({ "before": null, "after": null, "source": source, "op": op });
    event[if op == "d" { "before" } else { "after" }] = json!({ "id": id, "note": schema });
    Record::to(0).key(key).value(envelope(&fields, event))
}

async fn with_two_shards(options: &str, tables: &[&str]) -> TestPipeline<Sqlite> {
    let lines = format!("on_bad_record = 'skip'\ntable = {{ format = 'debezium', {options} }}");
    let pipeline = with_tables::<Sqlite>(1, &lines, tables).await;

    let created = [("eu", 1), ("eu", 2), ("usa", 1), ("usa", 2)].map(|(schema, id)| change(schema, "c", id));
    send(&pipeline, created.into_iter().chain([change("usa", "d", 1)])).await;
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn a_created_key_has_the_shard() {
    let shard_column = format!(", columns.shard = 'key.{SHARD}'");
    for (name, column, expected) in [
        ("copy_${value.source.table}", "", format!("id {SHARD} note")),
        ("copy_${value.source.table}", &shard_column, "id shard note".to_owned()),
        ("copy_customer", &shard_column, "id shard note".to_owned()),
    ] {
        let pipeline = with_two_shards(&format!("table = '{name}', create = true{column}"), &[]).await;
        pipeline.run_until_end().await;

        assert_eq!(columns(&pipeline, "copy_customer").await, expected);
        assert_eq!(rows(&pipeline, "copy_customer", "id, note").await, "1|eu 2|eu 2|usa");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_advised_key_from_the_value_has_the_shard() {
    let options = "table = 'copy_${value.source.table}', create = true, key_from = 'value'";
    let (key, column) = (r#"key = ["shard", "id"]"#, format!(r#"columns.shard = "key.{SHARD}""#));
    let advice = with_two_shards(options, &[]).await.cli("check --ddl").await.out;
    let advice = advice.replace("\n--", "");
    let ignored = r#"ignore_key_fields = ["id"]"#;
    assert!(advice.contains(&format!("{key} with {column} and {ignored}")), "{advice}");

    let pipeline = with_two_shards(&format!("{options}, {key}, {column}, {ignored}"), &[]).await;
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline, "copy_customer", "id, note").await, "1|eu 2|eu 2|usa");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_without_the_shard_stops_under_every_policy() {
    let pipeline = with_two_shards("table = 'copy_${value.source.table}'", &["copy_customer"]).await;

    pipeline.cli("run --until-end").await.assert_failure(4, SHARD);
    assert_eq!(ids(&pipeline, "copy_customer").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_name_with_the_schema_needs_no_shard() {
    let tables = ["eu_customer", "usa_customer"];
    let pipeline = with_two_shards("table = '${value.source.schema}_${value.source.table}'", &tables).await;

    pipeline.run_until_end().await;
    assert_eq!(
        (ids(&pipeline, tables[0]).await, ids(&pipeline, tables[1]).await),
        ("1 2".into(), "2".into())
    );
}
