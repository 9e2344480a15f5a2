//! The table of event ids is required only with `dedupe`. Problems are reported before any record is read.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::{DEDUPE, KEYLESS_COLUMNS, assert_command_output, event, pipeline, rows_after, run_command};
use crate::harness::{Mysql, Sqlite, TestDatabase, TestPipeline, on_all, row};

on_all!(
    #[ignore = "slow"]
    table_of_ids_is_required_only_once_dedupe_is_configured
);

async fn table_of_ids_is_required_only_once_dedupe_is_configured<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("upgrade", 1).await;
    pipeline.produce(3).await;
    pipeline.run_until_end().await;
    assert!(!run_command(&pipeline, "migrate --print", 0).await.contains("oncesink_seen"));

    pipeline.sink_lines = "dedupe = \"value.seq\"".to_owned();
    for line in ["check", "run --until-end"] {
        assert_command_output(&pipeline, line, 3, "oncesink_seen: no such table").await;
    }

    assert_command_output(&pipeline, "migrate", 0, "oncesink_seen").await;
    assert_command_output(&pipeline, "migrate", 0, "nothing to do").await;
    assert_command_output(
        &pipeline,
        "check",
        0,
        "value.seq within 7 days; 3 of 3 sampled records have an id",
    )
    .await;

    pipeline.produce(1).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(row(0, 3))]).await;
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;

    let copy = "ALTER TABLE oncesink_seen RENAME TO kept; CREATE TABLE oncesink_seen AS SELECT * FROM kept";
    pipeline.schema.execute(copy).await;
    assert_command_output(&pipeline, "run --until-end", 3, "lacks PRIMARY KEY (seen)").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn printed_migration_is_sufficient_on_postgres() {
    let mut pipeline = pipeline::<Schema>("dba", KEYLESS_COLUMNS, "").await;
    pipeline.schema.execute("DROP TABLE oncesink_seen").await;
    pipeline.url = crate::harness::TestDatabaseServer::account(&pipeline.schema, "password").await;

    pipeline.schema.execute(&run_command(&pipeline, "migrate --print", 0).await).await;
    assert_eq!(rows_after(&pipeline, [event(0, 1, 1), event(0, 1, 2)]).await, "1=1");

    pipeline
        .schema
        .execute(&format!("REVOKE DELETE ON oncesink_seen FROM s_{}", pipeline.schema.name()))
        .await;
    assert_command_output(&pipeline, "run --until-end", 3, "GRANT DELETE ON").await;

    pipeline.schema.execute("ALTER TABLE oncesink_seen SET UNLOGGED").await;
    assert_command_output(&pipeline, "run --until-end", 3, "oncesink_seen is UNLOGGED").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn printed_migration_is_sufficient_on_mysql() {
    let mut pipeline = pipeline::<Mysql>("dba", KEYLESS_COLUMNS, "").await;
    let database = &pipeline.schema.database;
    let (url, account) = database.unprivileged_account().await;
    pipeline.url = url;
    database
        .execute_as_root(&format!("DROP TABLE oncesink_seen; GRANT ALL ON {} TO {account}", pipeline.topic))
        .await;

    database.execute_as_root(&run_command(&pipeline, "migrate --print", 0).await).await;
    assert_eq!(rows_after(&pipeline, [event(0, 1, 1), event(0, 1, 2)]).await, "1=1");

    database.execute_as_root(&format!("REVOKE DELETE ON oncesink_seen FROM {account}")).await;
    assert_command_output(&pipeline, "run --until-end", 3, "GRANT DELETE ON").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_dedupe_options_are_reported() {
    let mut pipeline = pipeline::<Sqlite>("mistakes", KEYLESS_COLUMNS, "").await;
    assert_command_output(&pipeline, "config --resolved", 0, "dedupe_for = \"7 days\"").await;

    for (lines, expected) in [
        ("dedupe = \"id\"", "sinks.ledger.dedupe: \"id\" is not a valid location for an event id"),
        ("dedupe_for = \"1 h\"", "sinks.ledger.dedupe_for: has no effect without dedupe"),
        (&format!("{DEDUPE}dedupe_for = \"0 s\""), "1 s to 3650 days"),
    ] {
        pipeline.sink_lines = lines.to_owned();
        assert_command_output(&pipeline, "check", 2, expected).await;
    }

    pipeline.sink_lines = "dedupe = \"header:ID\"\non_bad_record = \"skip\"".to_owned();
    pipeline.kafka.produce(&pipeline.topic, (0..20).map(|id| event(0, id, 1))).await;
    assert_command_output(&pipeline, "check", 3, "0 of 20 sampled records have an id").await;
    assert_command_output(&pipeline, "preview", 0, "no_id").await;
    assert_command_output(&pipeline, "run --until-end", 3, "would reject the whole topic").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn check_warns_if_different_events_share_an_id() {
    let pipeline = pipeline::<Sqlite>("shared_id", KEYLESS_COLUMNS, "").await;
    pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 1), event(0, 1, 1), event(0, 1, 2)]).await;
    assert_command_output(&pipeline, "check", 0, "; 1 would be dropped as duplicates").await;
}
