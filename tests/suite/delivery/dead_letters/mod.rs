//! Tests the policies that continue after a bad record. The record is stored as a dead letter or skipped
//! exactly once, and no other record is affected.

mod contents;
mod mysql;
mod postgres;
mod postgres_faults;
mod postgres_orphans;
mod postgres_rejected;
mod replay;
mod sqlite;

use std::collections::BTreeSet;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::scrape::{Http, Scrape};

use crate::harness::{TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, row};

/// Creates a pipeline whose sink stores bad records as dead letters. `lines` are further sink options.
async fn dead_letter_pipeline<P: TestDatabase>(name: &str, partitions: i32, lines: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create(name, partitions).await;
    pipeline.sink_lines = format!("on_bad_record = \"dead-letter\"\n{lines}");
    pipeline
}

/// Builds a record that the encoder rejects, because its amount is not a number.
fn bad_record(partition: i32, seq: i64) -> Record {
    let value = row(partition, seq);
    let (before, _) = value.split_once("\"amount\"").expect("an amount");
    Record::to(partition).value(format!("{before}\"amount\":\"much\"}}"))
}

/// Builds the next `count` records of a partition. Those at `bad_offsets` are bad records.
fn records_with_bad<P: TestDatabaseServer>(
    pipeline: &mut TestPipeline<P>,
    partition: i32,
    count: i64,
    bad_offsets: &[i64],
) -> Vec<Record> {
    let first = pipeline.produced_per_partition()[partition as usize];
    let good = pipeline.records(partition, count);
    let replace_if_bad =
        |(seq, good)| if bad_offsets.contains(&seq) { bad_record(partition, seq) } else { good };
    (first..).zip(good).map(replace_if_bad).collect()
}

/// Returns the partition and sequence number of every row in the target table, and asserts that none is
/// duplicated.
async fn written_rows<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> BTreeSet<(i32, i64)> {
    let sql = format!("SELECT concat(partition_id, ' ', seq) FROM \"{}\"", pipeline.topic);
    parse_distinct_pairs(pipeline.schema.texts(&sql).await)
}

/// Returns the partition and offset of every dead letter whose status is `new`.
async fn dead_letter_offsets<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> BTreeSet<(i32, i64)> {
    let sql =
        "SELECT concat(partition_id, ' ', record_offset) FROM oncesink_dead_letters WHERE status = 'new'";
    parse_distinct_pairs(pipeline.schema.texts(sql).await)
}

/// Parses texts that consist of two numbers, and asserts that no pair occurs twice.
fn parse_distinct_pairs(texts: Vec<String>) -> BTreeSet<(i32, i64)> {
    let count = texts.len();
    let parse = |text: String| {
        let (partition, seq) = text.split_once(' ').expect("two numbers");
        (partition.parse().expect("a partition"), seq.parse().expect("an offset"))
    };
    let set: BTreeSet<(i32, i64)> = texts.into_iter().map(parse).collect();

    assert_eq!(set.len(), count, "a record was stored more than once");
    set
}

/// Waits until the stored offsets have passed all produced records. Then asserts that each record in `bad`
/// became a dead letter exactly once, and that each other record became exactly one row.
async fn wait_for_rows_and_dead_letters<P: TestDatabaseServer>(
    pipeline: &TestPipeline<P>,
    bad: &[(i32, i64)],
) {
    eventually_within(
        TIMEOUT,
        || pipeline.stored_offsets(),
        |stored| *stored == pipeline.produced_per_partition(),
    )
    .await;

    let bad: BTreeSet<(i32, i64)> = bad.iter().copied().collect();
    let all = pipeline.produced_per_partition().into_iter().zip(0..);
    let all = all.flat_map(|(count, partition)| (0..count).map(move |seq| (partition, seq)));

    assert_eq!(dead_letter_offsets(pipeline).await, bad);
    assert_eq!(written_rows(pipeline).await, all.filter(|record| !bad.contains(record)).collect());

    let repeated =
        pipeline.schema.number("SELECT count(*) FROM oncesink_dead_letters WHERE attempts <> 1").await;
    assert_eq!(repeated, 0, "a dead letter was committed twice");
    assert_eq!(pipeline.schema.silent_rewinds().await, 0);
}

/// Returns two counts from the metrics: the records that were read, and the records that have an outcome
/// (written, collapsed, deleted, skipped or dead-lettered).
fn read_and_outcome_counts(scrape: &Scrape, topic: &str) -> (f64, f64) {
    let total = |counter: &str| scrape.sum(&format!("oncesink_records_{counter}_total"), &[("topic", topic)]);
    (total("read"), ["written", "collapsed", "deleted", "skipped", "dead_lettered"].map(total).iter().sum())
}

/// Waits until the metrics count `expected` records as read and the same number as having an outcome.
async fn wait_for_balanced_metrics<P: TestDatabaseServer>(
    http: &Http,
    pipeline: &TestPipeline<P>,
    expected: i64,
) -> Scrape {
    http.scrape_until(TIMEOUT, |scrape| {
        read_and_outcome_counts(scrape, &pipeline.topic) == (expected as f64, expected as f64)
    })
    .await
}
