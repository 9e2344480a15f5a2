//! Jumps of the wall clock affect neither which records are read nor who owns a partition.

use oncesink_test_support::scrape::Http;

use crate::harness::{PATIENCE, TestPipeline};

/// By its own clock, in seconds and summed up, how old the records were that were written.
async fn ages(http: &Http) -> f64 {
    http.scrape().await.sum("oncesink_commit_latency_seconds_sum", &[])
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_flow_on_while_the_wall_clock_jumps_by_hours() {
    let mut pipeline = TestPipeline::new("clock", 2).await;
    let process = pipeline.command(&["run"]).with_clock().start();
    let http = Http::of(&process).await;
    pipeline.produce(100).await;
    pipeline.all_once().await;
    for hours in [20, -20] {
        process.set_clock(hours);
        // It notices within a second, and shows it by what it writes: records that are hours old, then such as are not old at all.
        loop {
            let before = ages(&http).await;
            pipeline.produce(10).await;
            pipeline.all_once().await;
            let older = ages(&http).await - before;
            let noticed = if hours > 0 { older > 3_600.0 } else { older == 0.0 };
            if noticed {
                break;
            }
        }
        pipeline.produce(200).await;
        pipeline.all_once().await;
    }
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
}
