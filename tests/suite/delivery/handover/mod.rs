//! Tests the migration from another consumer to oncesink, and back. `scripts/debezium --move` tests this with
//! a real Kafka Connect.

mod import;
mod import_logins;
mod lost_offsets;
mod mirror;
mod other_programs;
mod start;
mod values;

use std::time::Duration;

use oncesink_test_support::eventually;
use oncesink_test_support::process::Launch;
use rdkafka::consumer::{BaseConsumer, Consumer};

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline};

/// Prepares the command with this configuration file.
fn command_with_config(config: &str, args: &[&str]) -> Launch {
    Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", config).args(args.iter().copied())
}

const RUN_UNTIL_END: &[&str] = &["run", "--until-end"];

/// Runs a command, and asserts its exit code and that its output contains all of the expected texts.
async fn assert_exit(launch: Launch, code: i32, expected: &[&str]) {
    let process = launch.start();
    let exit_code = process.wait_exit(TIMEOUT).await;
    // The log is in JSON.
    let text = process.text().replace("\\\"", "\"");
    assert!(
        exit_code == code && expected.iter().all(|part| text.contains(part)),
        "expected exit code {code} and {expected:?}, found exit code {exit_code}: {text}"
    );
}

/// Acts as another program: inserts the rows of these records, and commits the next offset for `group`.
pub(crate) async fn write_as_other_program<P: TestDatabase>(
    pipeline: &TestPipeline<P>,
    group: &str,
    partition: i32,
    seqs: std::ops::Range<i64>,
) {
    let rows: Vec<String> = seqs.clone().map(|seq| format!("({partition}, {seq})")).collect();
    pipeline
        .schema
        .execute(&format!("INSERT INTO \"{}\" (partition_id, seq) VALUES {}", pipeline.topic, rows.join(",")))
        .await;
    pipeline.kafka.commit_offsets(group, &pipeline.topic, &[(partition, seqs.end)]).await;
}

/// Joins a group with a client id like that of Kafka Connect, and waits for an assignment. The returned
/// consumer commits nothing.
pub(crate) async fn join_as_connect(pipeline: &TestPipeline, group: &str, protocol: &str) -> BaseConsumer {
    let mut config = pipeline.kafka.client_config();
    config.set("group.id", group).set("group.protocol", protocol);
    config.set("enable.auto.commit", "false").set("client.id", "connector-consumer-old-0");
    let consumer: BaseConsumer = config.create().unwrap();
    consumer.subscribe(&[&pipeline.topic]).unwrap();

    let joined = async || {
        consumer.poll(Duration::ZERO);
        (consumer.assignment().unwrap().count() > 0).then_some(())
    };
    eventually(TIMEOUT, joined).await;
    consumer
}
