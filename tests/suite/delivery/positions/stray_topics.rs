//! A topic that only a pattern matches and that cannot be written does not keep a sink from starting.

use oncesink_test_support::scrape::Http;

use super::{command_with, end, ledger, numbered, rows_reach, says};
use crate::harness::{PATIENCE, TestPipeline};

const NOT_READ: &str = "matches but is not read yet";

/// The pipeline's configuration, with a pattern for its topic and every topic that starts with its name.
fn with_pattern(pipeline: &TestPipeline) -> String {
    pipeline
        .config()
        .replace("topics = [\"", "topics = [\"^")
        .replace("[http]", "topic.metadata.refresh.interval.ms = 100\n[http]")
}

/// Creates a matching topic with ten records.
async fn matching_topic(pipeline: &TestPipeline, suffix: &str) -> String {
    let topic = format!("{}_{suffix}", pipeline.topic);
    pipeline.kafka.create_topic(&topic, 1, &[]).await;
    pipeline.kafka.produce(&topic, numbered(0, 0..10)).await;
    topic
}

async fn outcome(config: &str, args: &[&str]) -> (i32, String) {
    let (code, lines) = command_with(config, args).run(PATIENCE).await;
    (code, lines.into_iter().map(|line| line.text + "\n").collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn they_are_reported_and_wait_while_the_others_are_read() {
    let mut pipeline = TestPipeline::new("stray", 1).await;
    let config = with_pattern(&pipeline);
    pipeline.produce(10).await;
    assert_eq!(outcome(&config, &["run", "--until-end"]).await.0, 0);
    let (no_table, has_rows) =
        (matching_topic(&pipeline, "retry").await, matching_topic(&pipeline, "other").await);
    ledger(&pipeline, &has_rows).await;
    pipeline.schema.execute(&format!("INSERT INTO {has_rows} (seq) VALUES (-1)")).await;

    let (code, text) = outcome(&config, &["check"]).await;
    let warns_of = |topic: &str| text.lines().any(|line| line.contains("WARN") && line.contains(topic));
    assert!(code == 0 && warns_of(&no_table) && warns_of(&has_rows), "{code}: {text}");

    // A run to the end reads the others, but does not claim to have read everything.
    pipeline.produce(10).await;
    let (code, text) = outcome(&config, &["run", "--until-end"]).await;
    assert!(code == 4 && text.contains(&format!("{has_rows}, {no_table}")), "{code}: {text}");
    pipeline.each_once().await;

    let process = command_with(&config, &["run"]).start();
    says(&process, &[&no_table, NOT_READ]).await;
    pipeline.produce(10).await;
    pipeline.all_once().await;
    ledger(&pipeline, &no_table).await;
    rows_reach(&pipeline, &no_table, 10).await;
    // A table that is created between two catalog queries is reported once more, as one with a similar name.
    let is_report = |line: &&str| line.contains(NOT_READ) && !line.contains("; there is ");
    assert_eq!(process.text().lines().filter(is_report).count(), 2, "{}", process.text());
    end(process).await;
    assert_eq!((pipeline.schema.count(&no_table).await, pipeline.schema.count(&has_rows).await), (10, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn one_that_was_being_read_counts_as_a_stall_and_continues_from_its_offset() {
    let mut pipeline = TestPipeline::new("stray_stall", 1).await;
    pipeline.sink_lines =
        "table = { mode = 'upsert', key = ['seq'], key_from = 'value', delete = 'none' }".to_owned();
    let (config, topic) = (with_pattern(&pipeline), matching_topic(&pipeline, "b").await);
    ledger(&pipeline, &topic).await;
    let add_index = format!("CREATE UNIQUE INDEX by_seq ON {topic} (seq)");
    pipeline.schema.execute(&format!("{add_index}; CREATE UNIQUE INDEX ON {} (seq)", pipeline.topic)).await;
    assert_eq!(outcome(&config, &["run", "--until-end"]).await.0, 0);
    pipeline.schema.execute(&format!("DROP INDEX by_seq; TRUNCATE {topic}")).await;
    pipeline.kafka.produce(&topic, numbered(0, 10..15)).await;

    let process = command_with(&config, &["run"]).start();
    says(&process, &[&topic, NOT_READ, "unique index"]).await;
    pipeline.produce(10).await;
    pipeline.all_once().await;
    let http = Http::of(&process).await;
    let stalls = || async { http.scrape().await.value("oncesink_standstills", &[("cause", "table")]) };
    oncesink_test_support::eventually_within(PATIENCE, stalls, |stalls| *stalls == Some(1.0)).await;
    pipeline.schema.execute(&add_index).await;
    rows_reach(&pipeline, &topic, 5).await;
    assert_eq!((stalls().await, pipeline.schema.count(&topic).await), (Some(0.0), 5));
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_named_topic_and_a_first_start_position_are_never_left_out() {
    let mut pipeline = TestPipeline::new("stray_first", 1).await;
    let topic = matching_topic(&pipeline, "retry").await;
    let named = with_pattern(&pipeline).replace("topics = [", &format!("topics = ['{topic}', "));
    let (code, text) = outcome(&named, &["run", "--until-end"]).await;
    assert!(code == 3 && text.contains(&topic), "{code}: {text}");

    pipeline.sink_lines = "start = 'latest'".to_owned();
    let (code, text) = outcome(&with_pattern(&pipeline), &["run", "--until-end"]).await;
    assert!(code == 3 && text.contains("its start position cannot be stored"), "{code}: {text}");
    assert_eq!(pipeline.schema.count("oncesink_topics").await, 0);
}
