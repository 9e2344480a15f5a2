//! For each topic, read = written + collapsed + deleted + skipped + dead-lettered, even if topics share
//! batches.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;
use oncesink_test_support::scrape::{Http, Scrape};

use super::scrape_until;
use crate::harness::{TIMEOUT, TestPipeline, row};

/// Returns the numbers of read, written, collapsed, deleted and skipped records of a topic.
fn record_counts(scrape: &Scrape, topic: &str) -> [f64; 5] {
    ["read", "written", "collapsed", "deleted", "skipped"]
        .map(|outcome| scrape.sum(&format!("oncesink_records_{outcome}_total"), &[("topic", topic)]))
}

#[tokio::test(flavor = "multi_thread")]
async fn record_counts_add_up_per_topic_in_mixed_batches() {
    let mut pipeline = TestPipeline::new("accounting", 2).await;
    let other = pipeline.kafka.topic("books_other", 1).await;
    pipeline.schema.execute(&format!("CREATE TABLE \"{other}\" (LIKE \"{}\")", pipeline.topic)).await;
    // With a single writer, both topics share its batches.
    pipeline.sink_lines =
        "writers = 1\ntable = { delete = \"none\" }\nbatch = { linger = \"200 ms\" }".to_owned();
    let topics = format!("[\"{}\", \"{other}\"]", pipeline.topic);
    let config = pipeline.config().replace(&format!("[\"{}\"]", pipeline.topic), &topics);

    let start = || {
        let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &config);
        launch.args(["run"]).env("RUST_LOG", "info").start()
    };
    let process = start();
    let http = Http::of(&process).await;

    let mut expected = [[0.0; 5]; 2];
    for round in 0..4_u8 {
        let mut records = pipeline.records(0, 30);
        records.extend(pipeline.records(1, 20));
        records.extend((0..round).map(|n| Record::to(i32::from(n % 2)).key("gone")));
        let other_rows = f64::from(7 * round);
        let tombstones = 3.0;
        let mut others: Vec<Record> =
            (0..7 * i64::from(round)).map(|n| Record::to(0).value(row(0, n))).collect();
        others.extend((0..3).map(|_| Record::to(0).key("gone")));
        tokio::join!(
            pipeline.kafka.produce(&pipeline.topic, records),
            pipeline.kafka.produce(&other, others)
        );

        let skipped = f64::from(round);
        for (total, add) in expected[0].iter_mut().zip([50.0 + skipped, 50.0, 0.0, 0.0, skipped]) {
            *total += add;
        }
        for (total, add) in
            expected[1].iter_mut().zip([other_rows + tombstones, other_rows, 0.0, 0.0, tombstones])
        {
            *total += add;
        }
        scrape_until(&http, |scrape| {
            [record_counts(scrape, &pipeline.topic), record_counts(scrape, &other)] == expected
        })
        .await;
    }

    let scrape = http.scrape().await;
    assert_eq!(
        scrape.sum("oncesink_records_read_total", &[]),
        expected[0][0] + expected[1][0],
        "every record must be counted under one of the two topics"
    );
    let rows = scrape.sum("oncesink_batch_rows_sum", &[]);
    assert_eq!(rows, expected[0][0] + expected[1][0]);
    let committed = scrape.value("oncesink_transactions_total", &[("outcome", "committed")]).unwrap();
    assert_eq!(scrape.sum("oncesink_batch_rows_count", &[]), committed);
    for phase in ["advance", "write", "guard", "commit"] {
        assert_eq!(scrape.sum("oncesink_transaction_seconds_count", &[("phase", phase)]), committed);
    }
    assert!(scrape.sum("oncesink_commit_latency_seconds_count", &[]) >= 8.0);
    // Check that some transactions did contain both topics.
    assert!(committed < scrape.sum("oncesink_commit_latency_seconds_count", &[]));

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
    pipeline.assert_exactly_once().await;
    assert_eq!(pipeline.schema.count(&format!("\"{other}\"")).await as f64, expected[1][1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn skipped_bad_records_are_counted_apart_from_filtered_ones() {
    let mut pipeline = TestPipeline::new("skipped_bad", 1).await;
    pipeline.sink_lines = "on_bad_record = 'skip'\ntable.delete = 'none'".to_owned();
    pipeline.produce(1).await;
    let bad = Record::to(0).value("no JSON");
    pipeline.kafka.produce(&pipeline.topic, [bad.clone(), Record::to(0).key("tombstone"), bad]).await;

    let (_process, http) = super::start_sink(&pipeline).await;
    scrape_until(&http, |scrape| {
        record_counts(scrape, &pipeline.topic) == [4.0, 1.0, 0.0, 0.0, 3.0]
            && scrape.sum("oncesink_bad_records_skipped_total", &[]) == 2.0
    })
    .await;
}
