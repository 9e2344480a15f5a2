//! `status --url` reads the status page, and says what `status` says.

use oncesink_test_support::kafka::Record;
use serde_json::json;

use super::*;
use crate::harness::{CommandOutput, command_output};

/// Runs `status --url` in a directory without a configuration file.
async fn remote(url: &str, flags: &[&str]) -> CommandOutput {
    let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).args(["status", "--url", url]);
    command_output(launch.args(flags.iter().copied()).run(TIMEOUT).await)
}

/// Returns the members of a JSON status that do not depend on when it was read.
fn diagnoses(status: CommandOutput) -> Vec<Value> {
    let members = [
        "sink",
        "partition",
        "stored_offset",
        "lag_records",
        "effective_state",
        "effective_reason",
        "alternatives",
    ];
    let elements: Vec<Value> = serde_json::from_str(&status.assert_success()).unwrap();
    let diagnosis =
        |element: &Value| json!([members.map(|name| &element[name]), element["advice"]["command"]]);
    elements.iter().map(diagnosis).collect()
}

/// Waits until the page has this headline and agrees with `status`. Returns the JSON of the page.
async fn wait_for_matching_page(pipeline: &TestPipeline, http: &Http, summary: &str) -> Value {
    let found = status(http, |status| status["summary"] == summary).await;
    let both = async || {
        let local = command_output(pipeline.command(&["status", "--json"]).run(TIMEOUT).await);
        (diagnoses(local), diagnoses(remote(&http.url(), &["--json"]).await))
    };
    eventually_within(TIMEOUT, both, |(local, remote)| local == remote).await;
    found
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_page_and_status_agree_through_a_pause_and_bad_records() {
    let mut pipeline = TestPipeline::new("remote_status", 2).await;
    pipeline.produce(2).await;
    pipeline.run_until_end().await;
    let topic = pipeline.topic.clone();
    let succeeds =
        async |words: &[&str]| command_output(pipeline.command(words).run(TIMEOUT).await).assert_success();
    let monitor = pipeline.command(&["monitor", "--listen", "127.0.0.1:0", "--interval", "1"]);
    let monitor = monitor.env("RUST_LOG", "info").start();
    let http = Http::of(&monitor).await;

    succeeds(&["pause", &topic, "--reason", "migration"]).await;
    let found = wait_for_matching_page(&pipeline, &http, "2 partitions are paused").await;
    let resume = format!("oncesink resume {topic}");
    assert_eq!(found["problems"][0]["fixes"], json!([{ "purpose": "To continue", "command": resume }]));
    let paused =
        Vec::from_iter(found["events"].as_array().unwrap().iter().filter(|event| event["kind"] == "paused"));
    assert!(paused.len() == 1 && paused[0]["place"] == topic, "{paused:?}");
    remote(&http.url(), &["--check"]).await.assert_failure(1, "check failed: 2 of 2 partitions not running");

    succeeds(&["resume", &topic]).await;
    pipeline.kafka.produce(&topic, [0, 1].map(|partition| Record::to(partition).value("no JSON"))).await;
    let process = pipeline.run();
    let found = wait_for_matching_page(&pipeline, &http, "2 partitions are stopped").await;
    let fix = found["problems"][0]["fixes"][1]["command"].as_str().unwrap();
    assert_eq!(fix, format!("oncesink resume ledger {topic} --dead-letter"));
    succeeds(&Vec::from_iter(fix.split(' ').skip(1))).await;
    status(&http, |status| status["dead_letters"][0]["count"] == 2).await;
    wait_for_matching_page(&pipeline, &http, "Everything is flowing").await;
    assert!(http.get("/").await.1.contains("dead letter range"));
    remote(&Http::of(&process).await.url(), &["--check"]).await.assert_success();

    process.kill9();
    pipeline.schema.execute("DELETE FROM kafka_offsets WHERE partition_id = 1").await;
    let found = status(&http, |status| status["summary"] == "1 partition is stopped").await;
    let reset = found["problems"][0]["fixes"][0]["command"].as_str().unwrap();
    assert!(reset.contains("--to OFFSET") && succeeds(&["status"]).await.contains(reset), "{found}");

    remote(&format!("{}/elsewhere", http.url()), &[])
        .await
        .assert_failure(3, "the server answers with HTTP 404");
    monitor.terminate();
    assert_eq!(monitor.wait_exit(TIMEOUT).await, 0);
    remote(&http.url(), &[]).await.assert_failure(3, "no answer");
    remote(&http.url(), &["--check"]).await.assert_failure(1, "no answer");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_and_the_lag_are_shown_before_the_first_run() {
    let mut pipeline = TestPipeline::new("remote_first", 1).await;
    pipeline.sink_lines = "start = '2001-01-01T00:00:00Z'".to_owned();
    pipeline.produce(3).await;
    command_output(pipeline.command(&["pause", "--reason", "not yet"]).run(TIMEOUT).await).assert_success();
    let monitor = pipeline.command(&["monitor", "--listen", "127.0.0.1:0"]).env("RUST_LOG", "info").start();
    let found = wait_for_matching_page(&pipeline, &Http::of(&monitor).await, "1 partition is paused").await;
    assert_eq!(found["flow"]["lag_records"], 3);
    assert_eq!(found["problems"][0]["fixes"][0]["command"], "oncesink resume");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_that_the_sink_need_not_read_any_more_is_no_problem() {
    let mut pipeline = TestPipeline::new("remote_retired", 1).await;
    let topic = pipeline.topic.clone();
    let [deleted, removed] = ["deleted", "removed"].map(|suffix| format!("{topic}_{suffix}"));
    for other in [&deleted, &removed] {
        pipeline.kafka.create_topic(other, 1, &[]).await;
    }
    pipeline.sink_lines = format!("table.table = '{topic}'");
    pipeline.more_topics = format!(", '^{topic}_.*'");
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("kafka_offsets").await, 3);

    pipeline.kafka.delete_topic(&deleted).await;
    pipeline.more_topics = format!(", '^{topic}_del.*'");
    let _sink = pipeline.run();
    let monitor = pipeline.command(&["monitor", "--listen", "127.0.0.1:0", "--interval", "1"]);
    let monitor = monitor.env("RUST_LOG", "info").start();
    let http = Http::of(&monitor).await;

    let found = status(&http, |status| status["summary"] == "Everything is flowing").await;
    assert_eq!(found["problems"], json!([]));
    remote(&http.url(), &["--check"]).await.assert_success();
}
