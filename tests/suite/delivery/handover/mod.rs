//! Migrating from another consumer and back. `scripts/debezium --move` tests this with a real Kafka Connect.

mod import;
mod mirror;
mod start;
mod values;

use std::time::Duration;

use oncesink_test_support::eventually;
use oncesink_test_support::process::Launch;
use rdkafka::consumer::{BaseConsumer, Consumer};

use crate::harness::{PATIENCE, TestDatabase, TestPipeline};

fn with_file(file: &str, args: &[&str]) -> Launch {
    Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", file).args(args.iter().copied())
}

const RUN: &[&str] = &["run", "--until-end"];

/// Expects this exit code, and all of these words.
async fn ends(launch: Launch, code: i32, says: &[&str]) {
    let process = launch.start();
    let ended = process.wait_exit(PATIENCE).await;
    // The log is in JSON.
    let text = process.text().replace("\\\"", "\"");
    assert!(
        ended == code && says.iter().all(|part| text.contains(part)),
        "{code} and {says:?}, not {ended}: {text}"
    );
}

/// Another program writes these records of a partition, and commits behind them.
pub(crate) async fn written_by<P: TestDatabase>(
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

/// A member with partitions that commits nothing, named as Connect names them.
pub(crate) async fn member(pipeline: &TestPipeline, group: &str, protocol: &str) -> BaseConsumer {
    let mut config = pipeline.kafka.client_config();
    config.set("group.id", group).set("group.protocol", protocol);
    config.set("enable.auto.commit", "false").set("client.id", "connector-consumer-old-0");
    let consumer: BaseConsumer = config.create().unwrap();
    consumer.subscribe(&[&pipeline.topic]).unwrap();
    let joined = async || {
        consumer.poll(Duration::ZERO);
        (consumer.assignment().unwrap().count() > 0).then_some(())
    };
    eventually(PATIENCE, joined).await;
    consumer
}
