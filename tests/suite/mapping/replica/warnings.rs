//! `check`, `run` and `init` name what would make a copy wrong, and their fixes work.

use oncesink_test_support::postgres::Schema;
use serde_json::{Value, json};

use super::{REPLICA, event, event_from, pipeline, tombstone};
use crate::harness::{Folder, Mysql, Sqlite, TestDatabase, TestPipeline, on_all};

on_all!(
    #[ignore = "slow"]
    the_printed_fixes_end_all_warnings,
    #[ignore = "slow"]
    cascades_of_a_source_that_does_not_log_them_are_named,
    #[slow_on(mysql, sqlite)]
    init_proposes_replica_mode_for_a_table_that_needs_it,
);

/// Asserts that `check` gives exactly one warning with each of these texts, and runs their statements.
async fn fix_warnings<P: TestDatabase>(pipeline: &TestPipeline<P>, expected: &[&str]) {
    for warning in expect_warnings(pipeline, expected).await {
        pipeline.schema.execute(warning.split_once("Run: ").expect(&warning).1).await;
    }
}

async fn expect_warnings<P: TestDatabase>(pipeline: &TestPipeline<P>, expected: &[&str]) -> Vec<String> {
    let report: Value = serde_json::from_str(&pipeline.cli("check --json").await.assert_success()).unwrap();
    let warnings = report["checks"].as_array().unwrap().iter().filter(|finding| finding["warning"] == true);
    let warnings = Vec::from_iter(warnings.map(|finding| finding["says"].as_str().unwrap().to_owned()));
    assert_eq!(warnings.len(), expected.len(), "{warnings:#?}");
    assert!(warnings.iter().zip(expected).all(|(warning, text)| warning.contains(text)), "{warnings:#?}");
    warnings
}

async fn the_printed_fixes_end_all_warnings<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>().await;
    pipeline
        .schema
        .execute(
            r#"CREATE UNIQUE INDEX "by email" ON t (email); CREATE UNIQUE INDEX harmless ON t (email, id)"#,
        )
        .await;
    // The foreign key does no harm without deletes.
    pipeline.sink_lines += "table.delete = 'none'\n";
    let warnings = expect_warnings(&pipeline, &["foreign key ", "index by email ", "trigger logs "]).await;
    pipeline.cli("run --until-end").await.assert_failure(0, &warnings[0]);

    pipeline.target_options = REPLICA.into();
    let remaining = if P::KIND == "mysql" { 2 } else { 1 };
    fix_warnings(&pipeline, &["index by email ", "trigger logs "][..remaining]).await;
    pipeline
        .kafka
        .produce(&pipeline.topic, [1, 2].map(|id| event(&json!({ "id": id, "email": "same" }))))
        .await;
    expect_warnings(&pipeline, &[]).await;
    pipeline.run_until_end().await;
    assert_eq!((pipeline.schema.count("t").await, pipeline.schema.count("audit").await), (2, 0));
}

async fn cascades_of_a_source_that_does_not_log_them_are_named<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>().await;
    pipeline.target_options = REPLICA.into();
    pipeline.kafka.produce(&pipeline.topic, [event_from("mysql", &json!({ "id": 1 }))]).await;
    pipeline.cli("check").await.assert_failure(3, "misses the changes of cascading foreign keys");

    // A delete would not stop this sink.
    pipeline.sink_lines.insert_str(0, "on_bad_record = 'dead-letter'\n");
    pipeline.cli("check").await.assert_failure(0, "misses the changes of cascading foreign keys");
}

async fn init_proposes_replica_mode_for_a_table_that_needs_it<P: TestDatabase>() {
    let TestPipeline { kafka, schema, topic, url, .. } = pipeline::<P>().await;
    schema.execute("CREATE TABLE plain (id integer PRIMARY KEY, parent integer)").await;
    for (table, text) in
        [("t", "has replica = true"), ("plain", "oncesink migrate"), ("absent", "could not be inspected")]
    {
        let (topic, folder) = (format!("{topic}.public.{table}"), Folder::with_password_of(&url));
        kafka.create_topic(&topic, 1, &[]).await;
        kafka.produce(&topic, [event(&json!({ "id": 1, "parent": 9 }))]).await;
        let init = format!("oncesink init {topic} --brokers {} --target '{url}'", kafka.bootstrap());
        let output = folder.assert_output(&init, 0, text).await;
        assert!(output.contains("publish.via.partition.root=true") && !output.contains("binlog"), "{output}");
        assert_eq!(output.contains("review oncesink.sql"), table == "absent", "{output}");
        assert_eq!(folder.read("oncesink.toml").contains("replica = true }"), table == "t");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn constraints_become_deferrable_on_postgres() {
    let mut pipeline = pipeline::<Schema>().await;
    pipeline.target_options = REPLICA.into();
    let ddl = "ALTER TABLE t ADD UNIQUE (email), ADD EXCLUDE (parent WITH =), ENABLE ALWAYS TRIGGER logs;
               CREATE TABLE child (email text REFERENCES t (email))";
    pipeline.schema.execute(ddl).await;
    fix_warnings(&pipeline, &["(email) DEFERRABLE", "WITH =) DEFERRABLE", "trigger logs fires even"]).await;
    expect_warnings(&pipeline, &[]).await;
    let events = [1, 2].map(|id| event(&json!({ "id": id, "parent": 1, "email": "same" })));
    pipeline.kafka.produce(&pipeline.topic, events).await;
    pipeline.run_until_end().await;
    assert_eq!((pipeline.schema.count("t").await, pipeline.schema.count("audit").await), (2, 0));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn partitions_with_their_own_topics_are_named_on_postgres() {
    let mut pipeline = TestPipeline::new("partitions", 1).await;
    let root = pipeline.topic.clone();
    pipeline.sink_lines = "table.format = 'debezium'".into();
    pipeline
        .schema
        .execute(&format!(
            "DROP TABLE {root}; CREATE TABLE {root} (id integer PRIMARY KEY) PARTITION BY LIST (id)"
        ))
        .await;
    for nth in 1..=2 {
        pipeline.schema.execute(&format!("CREATE TABLE {root}_{nth} (id integer PRIMARY KEY)")).await;
        pipeline.kafka.create_topic(&format!("{root}_{nth}"), 1, &[]).await;
        pipeline.more_topics += &format!(", '{root}_{nth}'");
    }
    expect_warnings(&pipeline, &["look like partitions"]).await;
    pipeline.kafka.produce(&root, [tombstone(&json!(1))]).await;
    pipeline.kafka.produce(&format!("{root}_1"), [event(&json!({ "id": 2 }))]).await;
    pipeline.run_until_end().await;
    pipeline.cli("verify").await.assert_failure(4, "look like partitions");
    pipeline.schema.execute(&format!("ALTER TABLE {root} ATTACH PARTITION {root}_1 DEFAULT")).await;
    expect_warnings(&pipeline, &["it is a partition of"]).await;
    pipeline.cli("verify").await.assert_failure(4, "and its partition");
    pipeline.schema.execute(&format!("DELETE FROM {root}")).await;
    (pipeline.topic, pipeline.more_topics) = (format!("{root}_1"), String::new());
    expect_warnings(&pipeline, &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_account_that_cannot_see_triggers_gets_a_warning_on_mysql() {
    let mut pipeline = pipeline::<Mysql>().await;
    let database = &pipeline.schema.database;
    let (url, account) = database.unprivileged_account().await;
    let grant = format!("GRANT SELECT, INSERT, UPDATE, DELETE ON {}.* TO {account}", database.name());
    database.execute("DROP TRIGGER logs").await;
    database.execute_as_root(&grant).await;
    (pipeline.url, pipeline.target_options) = (url, REPLICA.into());
    let warnings = expect_warnings(&pipeline, &["cannot see"]).await;
    database.execute_as_root(warnings[0].split_once("Run: ").unwrap().1).await;
    expect_warnings(&pipeline, &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn constraints_that_are_not_valid_are_named_on_postgres() {
    let mut pipeline = pipeline::<Schema>().await;
    pipeline.target_options = REPLICA.into();
    let ddl = "CREATE DOMAIN price AS integer;
               ALTER TABLE t ADD price price, ADD CHECK (id > 0), ADD CONSTRAINT a CHECK (email <> '') NOT VALID;
               ALTER DOMAIN price ADD CONSTRAINT b CHECK (VALUE > 0) NOT VALID";
    pipeline.schema.execute(ddl).await;
    fix_warnings(&pipeline, &["constraint a is NOT VALID", "constraint b is NOT VALID"]).await;
    pipeline.kafka.produce(&pipeline.topic, [event(&json!({ "id": 1, "email": "", "price": 0 }))]).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("t").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_starts_again_is_logged() {
    let mut pipeline = pipeline::<Sqlite>().await;
    pipeline.target_options = REPLICA.into();
    let whole = |mark: &str| json!({ "op": "r", "after": { "id": 1, "email": "first" }, "source": { "snapshot": mark } });
    let values = [
        whole("first"),
        whole("true"),
        whole("first"),
        whole("incremental"),
        whole("first_in_data_collection"),
        json!({ "id": 1, "__op": "r", "__source_snapshot": "first" }),
        whole("last"),
    ];
    pipeline
        .kafka
        .produce(&pipeline.topic, values.map(|value| tombstone(&json!(1)).value(value.to_string())))
        .await;
    let log = pipeline.cli("run --until-end").await.err;
    let offsets = log.split("a new snapshot starts at offset ").skip(1).map(|rest| &rest[..1]);
    assert_eq!(Vec::from_iter(offsets), ["2", "4", "5"], "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_snapshot_of_a_shared_topic_is_no_new_one() {
    let mut pipeline = pipeline::<Sqlite>().await;
    pipeline
        .schema
        .execute("CREATE TABLE c_a (id integer PRIMARY KEY); CREATE TABLE c_b (id integer PRIMARY KEY)")
        .await;
    pipeline.sink_lines = "table = { format = 'debezium', table = 'c_${value.source.table}' }".into();
    let read = |(table, mark): (&str, &str)| {
        let event =
            json!({ "op": "r", "after": { "id": 1 }, "source": { "table": table, "snapshot": mark } });
        tombstone(&json!(1)).value(event.to_string())
    };
    let snapshot = [("a", "first"), ("b", "first_in_data_collection")].map(read);
    pipeline.kafka.produce(&pipeline.topic, [snapshot.clone(), snapshot].concat()).await;

    let log = pipeline.cli("run --until-end").await.err;
    let offsets = log.split("a new snapshot starts at offset ").skip(1).map(|rest| &rest[..1]);
    assert_eq!(Vec::from_iter(offsets), ["2"], "{log}");
}
