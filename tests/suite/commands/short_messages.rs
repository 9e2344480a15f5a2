//! `status` names the real cause in short lines, even for a sink with many tables.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;

use crate::harness::{Sqlite, TIMEOUT, TestDatabase, TestPipeline};

/// Returns the mappings that route records to the first tables by their type.
fn routes(count: usize) -> String {
    let route = |nth| format!("{{ table = 'events_of_type_{nth:02}', when.'value.type' = {nth} }}");
    format!("table = [{}]", Vec::from_iter((0..count).map(route)).join(", "))
}

/// Waits until `status` shows a text, and checks the length of its lines. SQL to run stays on one line.
async fn status_with(pipeline: &TestPipeline<Sqlite>, expected: &str) -> String {
    let status = async || pipeline.cli("status").await.out;
    let text = eventually_within(TIMEOUT, status, |text| text.contains(expected)).await;
    assert!(text.lines().all(|line| line.chars().count() <= 400 || line.contains("ALTER TABLE")), "{text}");
    text
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn status_names_only_what_has_changed_among_thirty_tables() {
    let mut pipeline = TestPipeline::<Sqlite>::create("thirty", 1).await;
    let table = |nth| format!("CREATE TABLE events_of_type_{nth:02} (a integer, b integer);");
    pipeline.schema.execute(&String::from_iter((0..31).map(table))).await;
    pipeline.sink_lines = routes(30);
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(r#"{"type":1,"a":"x","b":"y"}"#)]).await;

    assert_eq!(pipeline.cli("run --until-end").await.code, 4);
    let text = status_with(&pipeline, "If such values are valid, convert the column to text").await;
    assert!(!text.contains("or, to"), "{text}");

    pipeline.sink_lines = routes(31);
    let _process = pipeline.run();
    let text = status_with(&pipeline, "the configuration adds events_of_type_30").await;
    assert!(!text.contains("events_of_type_29") && text.contains("or a table was added"), "{text}");

    let reset = pipeline.cli("reset @ --to stored --reason added").await.assert_success();
    assert!(reset.contains("adds events_of_type_30") && !reset.contains("events_of_type_29"), "{reset}");
}

#[tokio::test(flavor = "multi_thread")]
async fn status_names_the_missing_table_of_a_new_topic() {
    let mut pipeline = TestPipeline::<Sqlite>::create("new_source", 1).await;
    pipeline.more_topics = format!(", '^{}_.+'", pipeline.topic);
    pipeline.produce(1).await;
    let _process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    let later = format!("{}_later", pipeline.topic);
    pipeline.kafka.create_topic(&later, 1, &[]).await;
    let text = status_with(&pipeline, &format!("no table {later}")).await;
    assert!(!text.contains("not assigned"), "{text}");
}
