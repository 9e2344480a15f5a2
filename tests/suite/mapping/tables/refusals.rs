//! DDL that cannot be applied stops the partition and is reported, regardless of `on_bad_record`.

use super::*;
use crate::harness::{TestDatabaseServer, on_both};

on_both!(
    #[slow_on(mysql)]
    overlong_column_name_is_refused_instead_of_truncated,
    #[ignore = "slow"]
    sink_without_ddl_privileges_waits_for_the_owner_to_run_the_statement,
    #[ignore = "slow"]
    view_is_refused_and_a_locked_table_is_altered_later
);

trait Grants: TestDatabaseServer {
    /// Returns the URL of an account that may write to all current and future tables, but not create or alter
    /// them.
    async fn writer(&self) -> String;
}

impl Grants for oncesink_test_support::postgres::Schema {
    async fn writer(&self) -> String {
        let (url, schema) = (self.account("writer").await, self.name());
        self.execute(&format!(
            "ALTER DEFAULT PRIVILEGES IN SCHEMA {schema} GRANT ALL ON TABLES TO s_{schema}"
        ))
        .await;
        url
    }
}

impl Grants for crate::harness::Mysql {
    async fn writer(&self) -> String {
        let (url, account) = self.database.unprivileged_account().await;
        self.database
            .execute_as_root(&format!(
                "GRANT SELECT, INSERT, UPDATE ON {}.* TO {account}",
                self.database.name()
            ))
            .await;
        url
    }
}

async fn skipping<P: TestDatabaseServer>() -> TestPipeline<P> {
    let mut pipeline = pipeline::<P>(BOTH).await;
    pipeline.sink_lines += "\non_bad_record = 'skip'";
    pipeline
}

/// Waits until the partition's stored reason suggests a statement with this beginning, and returns that
/// statement.
async fn statement<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, begins: &str) -> String {
    let query =
        format!("SELECT state_reason FROM kafka_offsets WHERE state_reason LIKE '%The statement: {begins}%'");
    let reasons = || pipeline.schema.texts(&query);
    let reason = oncesink_test_support::eventually_within(TIMEOUT, reasons, |reasons| !reasons.is_empty())
        .await
        .remove(0);
    reason.split("The statement: ").nth(1).and_then(|rest| rest.split(';').next()).expect(&reason).to_owned()
}

async fn overlong_column_name_is_refused_instead_of_truncated<P: TestDatabaseServer>() {
    let pipeline = skipping::<P>().await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &[&"n".repeat(65)])]).await;
    assert_command_output(&pipeline, "check", 3, "The statement: CREATE TABLE").await;
    wait_for_log(&pipeline.run(), "is longer than 6").await;
    assert_eq!((&*columns(&pipeline, "made").await, pipeline.stored_offset(0).await), ("", 0));
}

async fn sink_without_ddl_privileges_waits_for_the_owner_to_run_the_statement<P: Grants>() {
    let mut pipeline = skipping::<P>().await;
    pipeline.url = pipeline.schema.writer().await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &[])]).await;
    assert_command_output(&pipeline, "check", 3, "GRANT").await;

    let _sink = pipeline.run();
    pipeline.schema.execute(&statement(&pipeline, "CREATE").await).await;
    wait_until_consumed(&pipeline, 1).await;

    pipeline.kafka.produce(&pipeline.topic, [typed(2, &["more"])]).await;
    let add = statement(&pipeline, "ALTER").await;
    if P::KIND == "postgres" {
        assert_command_output(&pipeline, "check", 3, "only its owner").await;
    }

    pipeline.schema.execute(&add).await;
    wait_until_consumed(&pipeline, 2).await;
    assert_eq!(rows(&pipeline, "made", "id, more").await, "1 2|x");
}

async fn view_is_refused_and_a_locked_table_is_altered_later<P: TestDatabaseServer>() {
    let pipeline = skipping::<P>().await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &["more"])]).await;
    pipeline.schema.execute("CREATE VIEW made AS SELECT 1 AS id").await;
    assert_command_output(&pipeline, "run --until-end", 3, "is a view").await;

    pipeline.schema.execute("DROP VIEW made; CREATE TABLE made (id integer)").await;
    let mut reader = pipeline.schema.foreign().await;
    P::run(&mut reader, "BEGIN; SELECT * FROM made").await;
    let sink = pipeline.run();
    wait_for_log(&sink, "cannot be altered").await;
    assert_eq!((pipeline.schema.count("made").await, pipeline.stored_offset(0).await), (0, 0));

    P::run(&mut reader, "COMMIT").await;
    wait_until_consumed(&pipeline, 1).await;
    assert_eq!(rows(&pipeline, "made", "id, more").await, "1|x");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_from_the_value_is_never_taken_from_the_record_key() {
    const OPTIONS: &str = "mode = 'upsert', key_from = 'value', delete = 'none'";
    let mut pipeline = pipeline::<crate::harness::Sqlite>(OPTIONS).await;
    let order = |id: i32| {
        let fields = [("customer", json!("int32")), ("id", json!("int32"))];
        let key = envelope(&fields[..1], json!({ "customer": 7 }));
        Record::to(0).key(key).value(envelope(&fields, json!({ "customer": 7, "id": id })))
    };
    pipeline.kafka.produce(&pipeline.topic, [order(1), order(2)]).await;

    let script = assert_command_output(&pipeline, "check --ddl", 0, "list the key columns").await;
    assert!(!script.contains("CREATE TABLE"), "{script}");

    pipeline.sink_lines = section(&format!("{OPTIONS}, create = true"));
    assert_command_output(&pipeline, "check", 3, "list the key columns").await;

    pipeline.sink_lines = section(&format!("{OPTIONS}, create = true, key = ['id']"));
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline, "made", "id").await, "1 2");
}
