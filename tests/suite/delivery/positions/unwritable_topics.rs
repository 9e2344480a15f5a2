//! Tests that a sink still starts if a topic that only a pattern matches cannot be written.

use oncesink_test_support::scrape::Http;

use super::{command_with_config, create_table, numbered_records, shut_down, wait_for_log, wait_for_rows};
use crate::harness::{TIMEOUT, TestPipeline};

const NOT_READ: &str = "matches but is not read yet";

/// Returns the pipeline's configuration with a pattern for every topic that starts with its topic's name.
fn config_with_pattern(pipeline: &TestPipeline) -> String {
    pipeline
        .config()
        .replace("topics = [\"", "topics = [\"^")
        .replace("[http]", "topic.metadata.refresh.interval.ms = 100\n[http]")
}

/// Creates a matching topic with ten records.
async fn create_matching_topic(pipeline: &TestPipeline, suffix: &str) -> String {
    let topic = format!("{}_{suffix}", pipeline.topic);
    pipeline.kafka.create_topic(&topic, 1, &[]).await;
    pipeline.kafka.produce(&topic, numbered_records(0, 0..10)).await;
    topic
}

/// Runs the command with this configuration file, and returns its exit code and its output.
async fn run_with_config(config: &str, args: &[&str]) -> (i32, String) {
    let (code, lines) = command_with_config(config, args).run(TIMEOUT).await;
    (code, lines.into_iter().map(|line| line.text + "\n").collect())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn unwritable_topics_are_reported_while_others_are_read() {
    let mut pipeline = TestPipeline::new("stray", 1).await;
    let config = config_with_pattern(&pipeline);
    pipeline.produce(10).await;
    assert_eq!(run_with_config(&config, &["run", "--until-end"]).await.0, 0);

    // One new topic has no table, and the table of the other already has a row.
    let no_table = create_matching_topic(&pipeline, "retry").await;
    let has_rows = create_matching_topic(&pipeline, "other").await;
    create_table(&pipeline, &has_rows).await;
    pipeline.schema.execute(&format!("INSERT INTO {has_rows} (seq) VALUES (-1)")).await;

    let (code, text) = run_with_config(&config, &["check"]).await;
    let warns_of = |topic: &str| text.lines().any(|line| line.contains("WARN") && line.contains(topic));
    assert!(code == 0 && warns_of(&no_table) && warns_of(&has_rows), "{code}: {text}");

    // `run --until-end` reads the writable topic, but its exit code reports that the others were not read.
    pipeline.produce(10).await;
    let (code, text) = run_with_config(&config, &["run", "--until-end"]).await;
    assert!(code == 4 && text.contains(&format!("{has_rows}, {no_table}")), "{code}: {text}");
    pipeline.assert_exactly_once().await;

    let process = command_with_config(&config, &["run"]).start();
    wait_for_log(&process, &[&no_table, NOT_READ]).await;
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;

    create_table(&pipeline, &no_table).await;
    wait_for_rows(&pipeline, &no_table, 10).await;
    // A table that is created between two catalog queries is reported once more, as one with a similar name.
    let is_report = |line: &&str| line.contains(NOT_READ) && !line.contains("; there is ");
    assert_eq!(process.text().lines().filter(is_report).count(), 2, "{}", process.text());
    shut_down(process).await;
    assert_eq!((pipeline.schema.count(&no_table).await, pipeline.schema.count(&has_rows).await), (10, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn topic_that_becomes_unwritable_stalls_and_resumes_from_its_offset() {
    let mut pipeline = TestPipeline::new("stray_stall", 1).await;
    pipeline.sink_lines =
        "table = { mode = 'upsert', key = ['seq'], key_from = 'value', delete = 'none' }".to_owned();
    let config = config_with_pattern(&pipeline);
    let topic = create_matching_topic(&pipeline, "b").await;
    create_table(&pipeline, &topic).await;
    let add_index = format!("CREATE UNIQUE INDEX by_seq ON {topic} (seq)");
    pipeline.schema.execute(&format!("{add_index}; CREATE UNIQUE INDEX ON {} (seq)", pipeline.topic)).await;
    assert_eq!(run_with_config(&config, &["run", "--until-end"]).await.0, 0);

    // Without its unique index, the table cannot take upserts.
    pipeline.schema.execute(&format!("DROP INDEX by_seq; TRUNCATE {topic}")).await;
    pipeline.kafka.produce(&topic, numbered_records(0, 10..15)).await;

    let process = command_with_config(&config, &["run"]).start();
    wait_for_log(&process, &[&topic, NOT_READ, "unique index"]).await;
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;
    let http = Http::of(&process).await;
    let stalls = || async { http.scrape().await.value("oncesink_standstills", &[("cause", "table")]) };
    oncesink_test_support::eventually_within(TIMEOUT, stalls, |stalls| *stalls == Some(1.0)).await;

    pipeline.schema.execute(&add_index).await;
    wait_for_rows(&pipeline, &topic, 5).await;
    assert_eq!((stalls().await, pipeline.schema.count(&topic).await), (Some(0.0), 5));
    shut_down(process).await;
}

/// An unwritable topic cannot be postponed if the configuration names it. Nor can it be postponed on a first
/// start with `start = 'latest'`, because its start position would be lost.
#[tokio::test(flavor = "multi_thread")]
async fn unwritable_topic_fails_startup_if_named_or_starting_at_latest() {
    let mut pipeline = TestPipeline::new("stray_first", 1).await;
    let topic = create_matching_topic(&pipeline, "retry").await;
    let named = config_with_pattern(&pipeline).replace("topics = [", &format!("topics = ['{topic}', "));
    let (code, text) = run_with_config(&named, &["run", "--until-end"]).await;
    assert!(code == 3 && text.contains(&topic), "{code}: {text}");

    pipeline.sink_lines = "start = 'latest'".to_owned();
    let (code, text) = run_with_config(&config_with_pattern(&pipeline), &["run", "--until-end"]).await;
    assert!(code == 3 && text.contains("its start position cannot be stored"), "{code}: {text}");
    assert_eq!(pipeline.schema.count("oncesink_topics").await, 0);
}
