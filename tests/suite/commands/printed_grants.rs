//! The grants that `migrate --print` prints are sufficient for the internal tables.

use oncesink_test_support::documents::Page;
use oncesink_test_support::kafka::Record;

use crate::harness::{Mysql, TIMEOUT, TestDatabase, TestPipeline, command_output};

/// Returns only the GRANT statements of `migrate --print`, because the tables already exist.
async fn grants<P: TestDatabase>(pipeline: &TestPipeline<P>) -> String {
    let printed =
        command_output(pipeline.command(&["migrate", "--print"]).run(TIMEOUT).await).assert_success();
    printed.lines().filter(|line| line.starts_with("GRANT ")).collect()
}

/// With a missing privilege on the internal tables, `check` would fail or the dead letter would not be saved.
async fn assert_privileges_suffice<P: TestDatabase>(mut pipeline: TestPipeline<P>) {
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".into();
    pipeline.produce(5).await;
    command_output(pipeline.command(&["check"]).run(TIMEOUT).await).assert_success();

    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("no JSON")]).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 5);
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_printed_grants_are_enough_on_postgres() {
    let mut pipeline = TestPipeline::new("printed_grants", 1).await;
    let (role, table) = (format!("g_{}", pipeline.schema.name()), pipeline.topic.clone());
    pipeline
        .schema
        .execute(&format!("CREATE ROLE {role} LOGIN; GRANT SELECT, INSERT ON \"{table}\" TO {role}"))
        .await;
    pipeline.url = pipeline.url.replacen("postgres@", &format!("{role}@"), 1);
    pipeline.target_options = format!(", offsets = \"{}.kafka_offsets\"", pipeline.schema.name());

    pipeline.schema.execute(&grants(&pipeline).await).await;
    assert_privileges_suffice(pipeline).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_grants_in_the_manual_are_enough_on_postgres() {
    let mut pipeline = TestPipeline::new("manual_grants", 1).await;
    let role = format!("g_{}", pipeline.schema.name());
    let grants = Page::read("docs/operations/permissions.md").blocks("sql")[0]
        .replace("SCHEMA public", &format!("SCHEMA {}", pipeline.schema.name()))
        .replace("ON orders", &format!("ON \"{}\"", pipeline.topic))
        .replace("TO app", &format!("TO {role}"));
    pipeline.schema.execute(&format!("CREATE ROLE {role} LOGIN; {grants}")).await;
    pipeline.url = pipeline.url.replacen("postgres@", &format!("{role}@"), 1);
    assert_privileges_suffice(pipeline).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_printed_grants_are_enough_on_mysql() {
    let mut pipeline = TestPipeline::<Mysql>::create("printed_grants", 1).await;
    let (url, account) = pipeline.schema.database.unprivileged_account().await;
    let own = format!("GRANT SELECT, INSERT ON `{}` TO {account}", pipeline.topic);
    pipeline.schema.database.execute_as_root(&own).await;
    pipeline.url = url;

    pipeline.schema.database.execute_as_root(&grants(&pipeline).await).await;
    assert_privileges_suffice(pipeline).await;
}
