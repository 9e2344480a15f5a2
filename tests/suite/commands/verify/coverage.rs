//! `verify` accounts for every topic that `run` selects, and compares all tables that it can.

use oncesink_test_support::postgres::Schema;

use super::*;
use crate::harness::{Mysql, TestDatabaseServer, on_all};

on_all!(
    #[ignore = "slow"]
    each_topic_that_cannot_be_compared_is_named
);

async fn each_topic_that_cannot_be_compared_is_named<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("verify", 1).await;
    let first = pipeline.topic.clone();
    let second = format!("{first}_links");
    let create = |name: &str| format!("DROP TABLE {name}; CREATE TABLE {name} (id integer PRIMARY KEY)");
    pipeline.sink_lines = "table.format = 'debezium'".to_owned();
    pipeline.more_topics = format!(", '^{first}_.*'");
    pipeline.schema.execute(&create(&first)).await;
    load(&pipeline, [change_event(json!({ "id": 1 }))]).await;

    pipeline.schema.execute(&format!("CREATE TABLE {second} (id integer)")).await;
    pipeline.kafka.create_topic(&second, 1, &[]).await;
    pipeline.kafka.produce(&second, [change_event(json!({ "id": 1 }))]).await;
    pipeline
        .cli("verify --allow-unverified")
        .await
        .assert_failure(4, &format!("topic {second} was not compared"));
    pipeline.schema.execute(&create(&second)).await;
    pipeline
        .cli("verify --allow-unverified")
        .await
        .assert_failure(4, &format!("any of the records in {second}"));
    pipeline.run_until_end().await;

    pipeline.schema.execute(&format!("DROP TABLE {second}; DELETE FROM {first}")).await;
    verify(&pipeline, "exit 1, missing 1, unusable_table").await;
    repair(&pipeline, &[], "exit 4, repaired 1").await;
    pipeline.kafka.delete_topic(&second).await;
    verify(&pipeline, EQUAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_that_cannot_be_read_does_not_hide_the_others() {
    let tables = format!("{KEYED}; CREATE TABLE a (id integer, n integer)");
    let mut pipeline = pipeline::<Schema>(1, &tables, "table = [{ table = 'a' }, { table = 't' }]").await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    pipeline.url = pipeline.schema.account("secret").await;
    let role =
        Session::open(&pipeline.url).await.unwrap().texts("SELECT current_user").await[0][0].clone().unwrap();
    pipeline.schema.execute(&format!("REVOKE SELECT ON a FROM {role}; DELETE FROM t")).await;
    verify(&pipeline, "exit 1, missing 1, unusable_table").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mysql_table_with_a_zero_date_as_a_default_is_compared() {
    let pipeline = pipeline::<Mysql>(1, KEYED, UPSERT).await;
    let mut session = Session::open(&pipeline.url).await.unwrap();
    session
        .execute("SET sql_mode = ''; ALTER TABLE t ADD at datetime NOT NULL DEFAULT '0000-00-00 00:00:00'")
        .await
        .unwrap();
    load(&pipeline, [keyed(json!({ "id": 1, "at": "2020-01-02T03:04:05" }))]).await;
    verify(&pipeline, EQUAL).await;
    session.execute("UPDATE t SET at = DEFAULT").await.unwrap();
    super::scripts::repair_and_reverse(&pipeline).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_column_for_unknown_fields_is_mentioned_only_if_it_has_data() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer, other_fields jsonb)";
    let mapping = "table = { table = 't', unknown_fields = 'column:other_fields' }";
    let pipeline = pipeline::<Schema>(1, table, mapping).await;
    load(&pipeline, (0..3).map(|id| numbered(0, id, id))).await;

    assert!(!pipeline.cli("verify").await.assert_success().contains("other_fields"));
    assert_eq!(verify(&pipeline, EQUAL).await["tables"][0]["unwritten_columns"], json!(["other_fields"]));

    pipeline.schema.execute(r#"UPDATE t SET other_fields = '{"a": 1}' WHERE id = 1"#).await;
    assert!(pipeline.cli("verify").await.assert_success().contains("writes them: other_fields"));
}
