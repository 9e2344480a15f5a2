//! Records that AWS Glue has compressed stay within the memory budget.

use miniz_oxide::deflate::compress_to_vec_zlib;
use oncesink_test_support::aws::{self, REGION, glue_frame, serve_glue};
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;

use crate::harness::{Sqlite, TIMEOUT, TestPipeline};

/// Loads this many copies of a document, and checks the peak memory of the process. The limits are about a tenth
/// above the results of an unoptimized build.
async fn load(copies: i64, document: &str, peak_max_mb: f64) {
    let url = serve_glue(vec![(1, "JSON", r#"{"type":"object"}"#)]);
    let mut pipeline = TestPipeline::<Sqlite>::create("compressed", 1).await;
    pipeline.kafka_lines = format!("[schema_registry]\nurl = {url:?}\nglue_region = {REGION:?}");
    // This policy also has the first records sampled at startup.
    pipeline.sink_lines = "on_bad_record = 'dead-letter'".to_owned();

    let mut frame = glue_frame(1, &compress_to_vec_zlib(document.as_bytes(), 6));
    frame[1] = 5;
    pipeline.kafka.produce(&pipeline.topic, (0..copies).map(|_| Record::to(0).value(frame.clone()))).await;

    // Otherwise, glibc keeps a freed document for each thread that happened to decompress one.
    let command = pipeline.command(&["run"]).env("MALLOC_MMAP_THRESHOLD_", "131072");
    let process = aws::with_credentials(command).start();
    eventually_within(5 * TIMEOUT, || pipeline.count(), |rows| *rows == copies).await;

    let peak = process.peak_mb().expect("a running process");
    println!("{copies} documents of {} bytes: {peak:.0} MB", document.len());
    assert!(peak < peak_max_mb, "{peak} MB");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_backlog_of_repetitive_documents_is_read_in_small_batches() {
    load(1500, &format!(r#"{{"seq":1,"note":"{}"}}"#, "abcdefgh".repeat(14_750)), 180.0).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn frames_that_grow_a_thousandfold_are_read_one_at_a_time() {
    load(12, &format!(r#"{{"seq":1{}}}"#, " ".repeat(15_000_000)), 150.0).await;
}
