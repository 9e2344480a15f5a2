//! Tests that the commands for dead letters cope with many partitions and many dead letters.

use std::cell::Cell;
use std::ops::Range;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::{UPSERT, pipeline_with_columns, run_json, start_command};
use crate::harness::{Account, TIMEOUT, TestPipeline};

/// Returns a pipeline with an upsert that is still bad for each of the `ids`.
async fn with_dead_letters(partitions: i32, ids: Range<i32>) -> TestPipeline<Schema> {
    let options = format!("bad_records_max = 'none'\n{UPSERT}");
    let pipeline =
        pipeline_with_columns("sizes", partitions, "id bigint PRIMARY KEY, v bigint", &options).await;
    let record = |id| Record::to(id % partitions).key(format!("{id}")).value(r#"{"v":"many"}"#);
    pipeline.kafka.produce(&pipeline.topic, Vec::from_iter(ids.map(record))).await;
    assert_eq!(start_command(&pipeline, "run --until-end").wait_exit(TIMEOUT * 16).await, 0);
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn four_connections_suffice_for_the_dead_letters_of_300_partitions() {
    let mut pipeline = with_dead_letters(300, 0..300).await;
    let Account { url, name } = Account::on_postgres(&pipeline.schema).await;
    let schema = pipeline.schema.name();
    let limit =
        format!("GRANT ALL ON ALL TABLES IN SCHEMA {schema} TO {name}; ALTER ROLE {name} CONNECTION LIMIT 4");
    pipeline.schema.execute(&limit).await;
    pipeline.url = url;

    let replayed = run_json(&pipeline, "dead-letters replay", 1).await;
    assert_eq!(replayed["left"].as_array().map(Vec::len), Some(300));

    run_json(&pipeline, "dead-letters discard --reason test", 0).await;
    assert_eq!(run_json(&pipeline, "dead-letters delete --reason test", 0).await["deleted"], 300);
    pipeline.kafka.delete_topic(&pipeline.topic).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_replay_of_200_000_dead_letters_that_fail_again_peaks_below_300_mb() {
    let pipeline = with_dead_letters(1, 0..200_000).await;
    let process = start_command(&pipeline, "dead-letters replay");

    // The peak can be read only while the process runs.
    let peak = Cell::new(0.0);
    let is_running = async || process.peak_mb().inspect(|so_far| peak.set(*so_far)).is_some();
    eventually_within(TIMEOUT * 8, is_running, |is_running| !is_running).await;

    assert_eq!(process.wait_exit(TIMEOUT).await, 1, "{}", process.text());
    assert!(process.text().contains("0 replayed, 200000 left (still_bad)"), "{}", process.text());
    println!("the replay peaked at {:.0} MiB", peak.get());
    assert!((1.0..300e6).contains(&(peak.get() * 1024.0 * 1024.0)), "{} MiB", peak.get());
    pipeline.kafka.delete_topic(&pipeline.topic).await;
}
