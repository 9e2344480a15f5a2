//! Jumps of the wall clock affect neither which records are read nor who owns a partition.

use std::time::Instant;

use oncesink_test_support::scrape::Http;

use crate::harness::{TIMEOUT, TestPipeline};

/// Returns the sum of the commit latencies in seconds, as measured by the sink's own clock.
async fn total_latency(http: &Http) -> f64 {
    http.scrape().await.sum("oncesink_commit_latency_seconds_sum", &[])
}

#[tokio::test(flavor = "multi_thread")]
async fn delivery_continues_when_wall_clock_jumps_by_hours() {
    let mut pipeline = TestPipeline::new("clock", 2).await;
    let process = pipeline.command(&["run"]).with_clock().start();
    let http = Http::of(&process).await;
    pipeline.produce(100).await;
    pipeline.wait_for_all_rows().await;

    for hours in [20, -20] {
        process.set_clock(hours);
        // The process sees the new time within a second, and its latencies show when it has. Records appear
        // hours old after the jump forward, and have no age after the jump back.
        let began = Instant::now();
        loop {
            assert!(began.elapsed() < TIMEOUT, "the process has not noticed the jump of {hours} hours");
            let before = total_latency(&http).await;
            pipeline.produce(10).await;
            pipeline.wait_for_all_rows().await;
            let added_latency = total_latency(&http).await - before;
            let noticed = if hours > 0 { added_latency > 3_600.0 } else { added_latency == 0.0 };
            if noticed {
                break;
            }
        }

        pipeline.produce(200).await;
        pipeline.wait_for_all_rows().await;
    }

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}
