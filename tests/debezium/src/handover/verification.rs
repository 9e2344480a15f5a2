//! Runs `verify --before-takeover` beside a real Kafka Connect, and after that has been killed.

use std::pin::pin;
use std::time::Duration;

use futures_util::future::join_all;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{Connect, Kafka};
use oncesink_test_support::process::{Launch, Stream};
use serde_json::Value;

use super::pipeline::{Pipeline, TIMEOUT};
use super::{connectors, create_pipelines, request};
use crate::place::Servers;

const VERIFY: [&str; 3] = ["verify", "--before-takeover", "--json"];
/// The steady stream has this many records in each interval.
const STREAM_RECORDS: i64 = 10;
const STREAM_INTERVAL: Duration = Duration::from_millis(50);

/// Panics if a difference is invented or overlooked.
pub(crate) async fn run(kafka: &Kafka, servers: &Servers) {
    let mut pipelines = create_pipelines(kafka, servers, "verified").await;

    let connect = Connect::with_committing_sinks(kafka, &connectors(&pipelines));
    join_all(pipelines.iter_mut().map(|pipeline| verify_beside_connect(pipeline, &connect))).await;
    drop(connect);

    // This worker does not commit before it is killed.
    let connect = Connect::with_jdbc_sinks(kafka, &connectors(&pipelines));
    for pipeline in &mut pipelines {
        pipeline.produce().await;
        pipeline.wait_for_connector(&connect).await;
    }
    drop(connect);

    join_all(pipelines.iter_mut().map(|pipeline| verify_after_kill(pipeline, kafka))).await;
}

async fn verify_beside_connect(pipeline: &mut Pipeline<'_>, connect: &Connect) {
    let table = pipeline.name.clone();
    pipeline.import().await;
    pipeline.produce().await;
    wait_for_commit(pipeline, connect).await;

    for _ in 0..5 {
        assert_eq!(verify_under_stream(pipeline, "correct mapping").await, [0, 0, 0]);
    }

    let correct = pipeline.file.clone();
    pipeline.file = with_zone(&correct, "UTC");
    assert_eq!(verify_under_stream(pipeline, "right time zone").await, [0, 0, 0]);
    pipeline.file = with_zone(&correct, "Asia/Bangkok");
    let [missing, _, different] = verify_under_stream(pipeline, "wrong time zone").await;
    assert!(if pipeline.has_key { different } else { missing } >= 1_000);
    pipeline.file = correct;

    pipeline.database.execute(&format!("CREATE TABLE saved AS SELECT * FROM {table} WHERE id = 1")).await;
    pipeline.database.execute(&format!("DELETE FROM {table} WHERE id = 1")).await;
    assert_eq!(verify_under_stream(pipeline, "deleted row").await, [1, 0, 0]);
    pipeline.database.execute(&format!("INSERT INTO {table} SELECT * FROM saved")).await;

    wait_for_commit(pipeline, connect).await;
    request(connect, &table, "stop").await;
    let report = verify_when_stopped(pipeline).await;
    assert_eq!(report["result"], "equal", "{report}");
}

async fn verify_after_kill(pipeline: &mut Pipeline<'_>, kafka: &Kafka) {
    pipeline.produce().await;
    let uncommitted = pipeline.uncommitted_rows().await as u64;
    assert!(uncommitted > 0);

    let report = verify_when_stopped(pipeline).await;
    let duplicates = if pipeline.has_key { 0 } else { uncommitted };
    assert_eq!(differences(&report, "kill -9"), [0, duplicates, 0], "{report}");

    let group = format!("connect-{}", pipeline.name);
    for ahead in report["tables"][0]["uncommitted"].as_array().into_iter().flatten() {
        let partition = ahead["partition"].as_i64().expect("a partition") as i32;
        let offset = ahead["written_until"].as_i64().expect("an offset");
        kafka.commit_offsets(&group, &pipeline.name, &[(partition, offset)]).await;
    }

    pipeline.assert_command_output(&["migrate"], 0, "created").await;
    pipeline.assert_command_output(&["run", "--until-end"], 0, "").await;
    pipeline.assert_exactly_once("taken over as advised").await;
}

/// Returns a configuration that stores times in this zone. Only the conversions of Confluent's sink have one.
fn with_zone(file: &str, zone: &str) -> String {
    file.replace("\"debezium-jdbc\"", &format!("\"confluent-jdbc\"\nconnector_zone = \"{zone}\""))
}

async fn wait_for_commit(pipeline: &Pipeline<'_>, connect: &Connect) {
    pipeline.wait_for_connector(connect).await;
    eventually_within(TIMEOUT, || pipeline.uncommitted_rows(), |rows| *rows == 0).await;
}

/// Produces records for as long as the verification runs, and returns its [`differences`].
async fn verify_under_stream(pipeline: &mut Pipeline<'_>, case: &str) -> [u64; 3] {
    let mut verification = pin!(report_of(pipeline.command(&VERIFY)));
    loop {
        pipeline.send(STREAM_RECORDS).await;
        if let Ok(report) = tokio::time::timeout(STREAM_INTERVAL, &mut verification).await {
            assert_eq!(report["predecessor"]["active"], true);
            return differences(&report, case);
        }
    }
}

async fn verify_when_stopped(pipeline: &Pipeline<'_>) -> Value {
    let verify = || report_of(pipeline.command(&VERIFY));
    eventually_within(TIMEOUT, verify, |report| report["predecessor"]["active"] == false).await
}

async fn report_of(command: Launch) -> Value {
    let (_, lines) = command.run(TIMEOUT).await;
    let text =
        |stream| String::from_iter(lines.iter().filter(|line| line.stream == stream).map(|line| &*line.text));

    let all: Value =
        serde_json::from_str(&text(Stream::Out)).unwrap_or_else(|_| panic!("{}", text(Stream::Err)));
    all["sinks"][0].clone()
}

/// Prints and returns the numbers of missing, extra and different rows.
fn differences(report: &Value, case: &str) -> [u64; 3] {
    let [missing, extra, different, unverified] =
        ["missing", "extra", "different", "unverified"].map(|count| report[count].as_u64().expect("a count"));
    println!(
        "{}: {case}: {} rows, {missing} missing, {extra} extra, {different} different, {unverified} unverified",
        report["sink"].as_str().expect("a name"),
        report["tables"][0]["rows"]
    );
    [missing, extra, different]
}
