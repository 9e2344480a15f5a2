//! DDL that cannot be applied stops the partition and is reported, regardless of `on_bad_record`.

use super::*;
use crate::harness::{TestDatabaseServer, on_both};

on_both!(
    #[slow_on(mysql)]
    a_long_name_is_not_cut,
    #[ignore = "slow"]
    without_rights_the_statement_waits_for_the_owner,
    #[ignore = "slow"]
    a_lock_is_not_waited_for_long_and_a_view_is_left_alone
);

trait Grants: TestDatabaseServer {
    /// The URL of an account that may write all tables, later ones too, and neither make nor alter any.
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

/// The statement in the reason of the partition's row, once there is one that begins so.
async fn statement<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, begins: &str) -> String {
    let question =
        format!("SELECT state_reason FROM kafka_offsets WHERE state_reason LIKE '%The statement: {begins}%'");
    let reasons = || pipeline.schema.texts(&question);
    let reason = oncesink_test_support::eventually_within(TIMEOUT, reasons, |reasons| !reasons.is_empty())
        .await
        .remove(0);
    reason.split("The statement: ").nth(1).and_then(|rest| rest.split(';').next()).expect(&reason).to_owned()
}

async fn a_long_name_is_not_cut<P: TestDatabaseServer>() {
    let pipeline = skipping::<P>().await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &[&"n".repeat(65)])]).await;
    says(&pipeline, "check", 3, "The statement: CREATE TABLE").await;
    logs(&pipeline.run(), "is longer than 6").await;
    assert_eq!((&*columns(&pipeline, "made").await, pipeline.stored_offset(0).await), ("", 0));
}

async fn without_rights_the_statement_waits_for_the_owner<P: Grants>() {
    let mut pipeline = skipping::<P>().await;
    pipeline.url = pipeline.schema.writer().await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &[])]).await;
    says(&pipeline, "check", 3, "GRANT").await;
    let _sink = pipeline.run();
    pipeline.schema.execute(&statement(&pipeline, "CREATE").await).await;
    passed(&pipeline, 1).await;
    pipeline.kafka.produce(&pipeline.topic, [typed(2, &["more"])]).await;
    let add = statement(&pipeline, "ALTER").await;
    if P::KIND == "postgres" {
        says(&pipeline, "check", 3, "only its owner").await;
    }
    pipeline.schema.execute(&add).await;
    passed(&pipeline, 2).await;
    assert_eq!(rows(&pipeline, "made", "id, more").await, "1 2|x");
}

async fn a_lock_is_not_waited_for_long_and_a_view_is_left_alone<P: TestDatabaseServer>() {
    let pipeline = skipping::<P>().await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &["more"])]).await;
    pipeline.schema.execute("CREATE VIEW made AS SELECT 1 AS id").await;
    says(&pipeline, "run --until-end", 3, "is a view").await;
    pipeline.schema.execute("DROP VIEW made; CREATE TABLE made (id integer)").await;
    let mut reader = pipeline.schema.foreign().await;
    P::run(&mut reader, "BEGIN; SELECT * FROM made").await;
    let sink = pipeline.run();
    logs(&sink, "cannot be altered").await;
    assert_eq!((pipeline.schema.count("made").await, pipeline.stored_offset(0).await), (0, 0));
    P::run(&mut reader, "COMMIT").await;
    passed(&pipeline, 1).await;
    assert_eq!(rows(&pipeline, "made", "id, more").await, "1|x");
}
