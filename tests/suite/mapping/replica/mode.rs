//! Replica mode applies to every way in which a sink's rows are changed, and to no other client.

use oncesink_test_support::Servers;
use oncesink_test_support::postgres::{Pooler, Schema};
use serde_json::json;

use super::{REPLICA, event, pipeline, tombstone};
use crate::harness::{Sqlite, TestDatabase, TestDatabaseServer, on_all, on_pooler};

on_all!(
    #[ignore = "slow"]
    writes_and_replays_ignore_foreign_keys,
    #[slow_on(mysql, sqlite)]
    a_reset_deletes_rows_without_cascading,
);
on_pooler!(
    #[ignore = "slow"]
    writes_and_replays_ignore_foreign_keys,
    #[ignore = "slow"]
    a_reset_deletes_rows_without_cascading
);

const IDS: &str = "SELECT concat(id) FROM t ORDER BY id";

async fn writes_and_replays_ignore_foreign_keys<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>().await;
    pipeline.target_options = REPLICA.into();
    pipeline.sink_lines += "on_bad_record = 'dead-letter'\n";
    pipeline.schema.execute("INSERT INTO t (id, parent) VALUES (1, NULL), (2, 1); DELETE FROM audit").await;
    let records = [
        tombstone(&json!(1)),
        event(&json!({ "id": 3, "parent": 9 })),
        event(&json!({ "id": 4, "parent": 9, "unknown": 1 })),
    ];
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts(IDS).await, ["2", "3"]);

    pipeline.sink_lines += "table.unknown_fields = 'ignore'";
    pipeline.cli("dead-letters replay --code unknown_field").await.assert_success();
    assert_eq!(pipeline.schema.texts(IDS).await, ["2", "3", "4"]);
    assert_eq!(pipeline.schema.count("audit").await, if P::KIND == "mysql" { 2 } else { 0 });

    let checked = pipeline.cli("check").await.out;
    assert_eq!(checked.contains("each record is written"), P::KIND == "mysql", "{checked}");
}

async fn a_reset_deletes_rows_without_cascading<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>().await;
    pipeline.target_options = REPLICA.into();
    pipeline.sink_lines += "table.mode = 'insert'\ntable.columns = { p = 'partition', o = 'offset' }";
    pipeline.schema.execute("ALTER TABLE t ADD p integer; ALTER TABLE t ADD o bigint").await;
    pipeline
        .kafka
        .produce(&pipeline.topic, [event(&json!({ "id": 2, "parent": 1 })), event(&json!({ "id": 1 }))])
        .await;
    pipeline.run_until_end().await;
    pipeline.cli("reset @/0 --to 1 --delete-rows --reason r").await.assert_success();
    assert_eq!(pipeline.schema.texts(IDS).await, ["2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_next_client_of_a_pooler_has_its_foreign_keys_checked() {
    let (mut pipeline, pooler) =
        (pipeline::<Schema>().await, Pooler::start(Servers::shared().await.postgres(), 1).await);
    (pipeline.url, pipeline.target_options) = (pooler.url(&pipeline.url), REPLICA.into());
    pipeline.kafka.produce(&pipeline.topic, [event(&json!({ "id": 3, "parent": 9 }))]).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts(IDS).await, ["3"]);

    pipeline.target_options.clear();
    pipeline.sink_lines += "foreign_key_wait = '0 s'\ntable.accept_in_copy = ['t_parent_fkey']";
    pipeline.kafka.produce(&pipeline.topic, [event(&json!({ "id": 4, "parent": 9 }))]).await;
    let ended = pipeline.cli("run --until-end").await;
    assert!(ended.err.contains("foreign key refers to a row that does not exist"), "{}", ended.err);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_names_the_missing_privilege_on_postgres() {
    let mut pipeline = pipeline::<Schema>().await;
    (pipeline.url, pipeline.target_options) = (pipeline.schema.account("secret").await, REPLICA.into());
    let role = format!("\"s_{}\"", pipeline.schema.name());
    let grant = format!("GRANT SET ON PARAMETER session_replication_role TO {role}");
    let default = format!("ALTER ROLE {role} SET session_replication_role = replica");
    pipeline.cli("check").await.assert_failure(3, &format!("{grant}, or before Postgres 15, {default}"));
    pipeline.schema.execute(&default).await;
    pipeline.cli("check").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blocked_delete_is_explained_on_postgres() {
    let mut pipeline = pipeline::<Schema>().await;
    pipeline.sink_lines += "foreign_key_wait = '0 s'\ntable.accept_in_copy = ['t_parent_fkey']";
    pipeline.schema.execute("CREATE TABLE child (id integer REFERENCES t); INSERT INTO t VALUES (1); INSERT INTO child VALUES (1)").await;
    pipeline.kafka.produce(&pipeline.topic, [tombstone(&json!(1))]).await;
    let log = pipeline.cli("run --until-end").await.err;
    assert!(log.contains("other rows still refer to the row"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_placeholder_for_a_missing_row_is_explained() {
    let mut pipeline = pipeline::<Sqlite>().await;
    pipeline.target_options = REPLICA.into();
    let resent = event(&json!({ "id": 2, "email": "__debezium_unavailable_value" }));
    pipeline.kafka.produce(&pipeline.topic, [resent]).await;
    let log = pipeline.cli("run --until-end").await.err;
    for text in ["placeholder", "resends", "REPLICA IDENTITY FULL"] {
        assert!(log.contains(text), "{text}: {log}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_option_must_be_a_boolean() {
    let mut pipeline = pipeline::<Sqlite>().await;
    pipeline.target_options = ", replica = 'yes'".into();
    pipeline.cli("check").await.assert_failure(2, "target.replica");
}
