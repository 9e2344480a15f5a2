//! Tests that a steady stream of records is written in few transactions.

use std::time::Instant;

use crate::harness::{TestDatabase, TestPipeline, row};

#[tokio::test(flavor = "multi_thread")]
async fn a_writer_commits_a_steady_stream_at_most_once_per_interval() {
    let mut pipeline = TestPipeline::new("paced", 1).await;
    pipeline.produce(1).await;
    let _process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    let began = Instant::now();
    pipeline.kafka.produce_steadily(&pipeline.topic, 1, 1000, 500, |nth| row(0, nth as i64 + 1)).await;
    pipeline.add_produced(1000);
    pipeline.wait_for_all_rows().await;

    // The interval between commits is 100 ms. Rows of the same transaction have the same `xmin`.
    let limit = began.elapsed().as_millis() as i64 / 100 + 2;
    let sql = format!("SELECT count(DISTINCT xmin::text) FROM {}", pipeline.topic);
    let transactions = pipeline.schema.number(&sql).await;
    assert!(transactions <= limit, "{transactions} transactions, but at most {limit} are allowed");
}
