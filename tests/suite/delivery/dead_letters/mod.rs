//! Under the policies that continue after a bad record, it is stored or skipped once and affects no other
//! record.

mod mysql;
mod postgres;
mod postgres_faults;
mod postgres_orphans;
mod postgres_refused;
mod replay;
mod sqlite;

use std::collections::BTreeSet;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::scrape::{Http, Scrape};

use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline, row};

/// A pipeline whose sink keeps bad records; further lines for the sink.
async fn pipeline<P: TestDatabaseServer>(stem: &str, partitions: i32, lines: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::of(stem, partitions).await;
    pipeline.sink_lines = format!("on_bad_record = \"dead-letter\"\n{lines}");
    pipeline
}

/// A record of the ledger that the encoder refuses: its amount is a word.
fn spoilt(partition: i32, seq: i64) -> Record {
    let value = row(partition, seq);
    let (before, _) = value.split_once("\"amount\"").expect("an amount");
    Record::to(partition).value(format!("{before}\"amount\":\"much\"}}"))
}

/// The next `count` records of a partition, of which those in these places of its sequence are spoilt.
fn with_spoilt<P: TestDatabaseServer>(
    pipeline: &mut TestPipeline<P>,
    partition: i32,
    count: i64,
    places: &[i64],
) -> Vec<Record> {
    let first = pipeline.produced_each()[partition as usize];
    let good = pipeline.records(partition, count);
    let spoil = |(seq, good)| if places.contains(&seq) { spoilt(partition, seq) } else { good };
    (first..).zip(good).map(spoil).collect()
}

/// Partition and place of every row in the ledger; each is there once.
async fn rows<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> BTreeSet<(i32, i64)> {
    let sql = format!("SELECT concat(partition_id, ' ', seq) FROM \"{}\"", pipeline.topic);
    distinct(pipeline.schema.texts(&sql).await)
}

/// Partition and offset of every dead letter.
async fn dead<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> BTreeSet<(i32, i64)> {
    let sql =
        "SELECT concat(partition_id, ' ', record_offset) FROM oncesink_dead_letters WHERE status = 'new'";
    distinct(pipeline.schema.texts(sql).await)
}

fn distinct(places: Vec<String>) -> BTreeSet<(i32, i64)> {
    let count = places.len();
    let read = |place: String| {
        let (partition, seq) = place.split_once(' ').expect("two numbers");
        (partition.parse().expect("a partition"), seq.parse().expect("an offset"))
    };
    let set: BTreeSet<(i32, i64)> = places.into_iter().map(read).collect();
    assert_eq!(set.len(), count, "each is there once");
    set
}

/// Waits until every record of the pipeline is passed over, then: these are dead letters, seen once, and all
/// others are rows.
async fn each_once_with<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, bad: &[(i32, i64)]) {
    eventually_within(PATIENCE, || pipeline.stored_all(), |stored| *stored == pipeline.produced_each()).await;
    let bad: BTreeSet<(i32, i64)> = bad.iter().copied().collect();
    let all = pipeline.produced_each().into_iter().zip(0..);
    let all = all.flat_map(|(count, partition)| (0..count).map(move |seq| (partition, seq)));
    assert_eq!(dead(pipeline).await, bad);
    assert_eq!(rows(pipeline).await, all.filter(|place| !bad.contains(place)).collect());
    let again =
        pipeline.schema.number("SELECT count(*) FROM oncesink_dead_letters WHERE attempts <> 1").await;
    assert_eq!(again, 0, "a dead letter was committed twice");
    assert_eq!(pipeline.schema.silent_rewinds().await, 0);
}

/// read, and written + collapsed + deleted + skipped + dead-lettered.
fn books(scrape: &Scrape, topic: &str) -> (f64, f64) {
    let of = |what: &str| scrape.sum(&format!("oncesink_records_{what}_total"), &[("topic", topic)]);
    (of("read"), ["written", "collapsed", "deleted", "skipped", "dead_lettered"].map(of).iter().sum())
}

/// Waits until this many records were read, and as many are counted by their outcome.
async fn read<P: TestDatabaseServer>(http: &Http, pipeline: &TestPipeline<P>, wanted: i64) -> Scrape {
    http.scrape_until(PATIENCE, |scrape| books(scrape, &pipeline.topic) == (wanted as f64, wanted as f64))
        .await
}
