//! With several processes in a group, or several groups in a process, each series appears once and sums are
//! right.

use std::collections::BTreeSet;

use oncesink_test_support::process::Launch;
use oncesink_test_support::scrape::Http;

use super::{is_caught_up, scrape_until, start_sink};
use crate::harness::{TIMEOUT, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn the_metrics_of_a_revoked_partition_move_to_its_new_owner() {
    let mut pipeline = TestPipeline::new("revoked", 4).await;
    pipeline.produce(50).await;
    let (_first, a) = start_sink(&pipeline).await;
    scrape_until(&a, |scrape| is_caught_up(&pipeline, scrape)).await;
    let all: BTreeSet<i32> = (0..4).collect();
    assert_eq!(a.scrape().await.partitions(&pipeline.topic), all);

    let (second, b) = start_sink(&pipeline).await;
    let (shared_a, shared_b) = oncesink_test_support::eventually(TIMEOUT, || async {
        // Scrape the new member first. The old member must already have dropped any partition that the new
        // one reports.
        let b = b.scrape().await;
        let a = a.scrape().await;
        let new_partitions = b.partitions(&pipeline.topic);
        let old_partitions = a.partitions(&pipeline.topic);
        assert!(
            new_partitions.is_disjoint(&old_partitions),
            "the partitions {new_partitions:?} and {old_partitions:?} overlap"
        );
        (new_partitions.len() == 2 && old_partitions.len() == 2).then_some((a, b))
    })
    .await;
    assert_eq!(shared_a.sum("oncesink_rebalances_total", &[("kind", "revoke")]), 1.0);
    assert_eq!(shared_a.sum("oncesink_rebalance_stall_seconds_count", &[("kind", "revoke")]), 1.0);
    assert_eq!(shared_b.sum("oncesink_rebalances_total", &[("kind", "assign")]), 1.0);

    pipeline.produce(70).await;
    pipeline.wait_for_all_rows().await;
    let (a_end, b_end) = oncesink_test_support::eventually(TIMEOUT, || async {
        let a = a.scrape().await;
        let b = b.scrape().await;
        let stored = a.sum("oncesink_stored_offset", &[]) + b.sum("oncesink_stored_offset", &[]);
        let lag = a.sum("oncesink_lag_records", &[]) + b.sum("oncesink_lag_records", &[]);
        let high =
            a.sum("oncesink_high_watermark_offset", &[]) + b.sum("oncesink_high_watermark_offset", &[]);
        let written =
            a.sum("oncesink_records_written_total", &[]) + b.sum("oncesink_records_written_total", &[]);
        (stored == 480.0 && high == 480.0 && lag == 0.0 && written >= 480.0).then_some((a, b))
    })
    .await;
    let total = |name: &str| a_end.sum(name, &[]) + b_end.sum(name, &[]);
    assert_eq!(total("oncesink_records_read_total"), 480.0);
    assert_eq!(total("oncesink_records_written_total"), 480.0);
    assert_eq!(b_end.sum("oncesink_rebalance_stall_seconds_count", &[("kind", "assign")]), 1.0);

    second.terminate();
    assert_eq!(second.wait_exit(TIMEOUT).await, 0);
    scrape_until(&a, |scrape| scrape.partitions(&pipeline.topic) == all && is_caught_up(&pipeline, scrape))
        .await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_sinks_in_one_process_share_metric_families() {
    let mut pipeline = TestPipeline::new("sinks", 2).await;
    pipeline.produce(20).await;
    let other = format!("{}_copy", pipeline.topic);
    pipeline.schema.execute(&format!("CREATE TABLE \"{other}\" (LIKE \"{}\")", pipeline.topic)).await;
    let config = format!(
        "{}\n[sinks.copy]\ntopics = [\"{}\"]\ngroup = \"{other}\"\ntarget = {{ kind = \"postgres\", url = \"{}\" }}\ntable = {{ table = \"{other}\" }}\n",
        pipeline.config(),
        pipeline.topic,
        pipeline.url
    );

    let process = Launch::new(env!("CARGO_BIN_EXE_oncesink"))
        .file("oncesink.toml", &config)
        .args(["run"])
        .env("RUST_LOG", "info")
        .start();
    let http = Http::of(&process).await;
    let scrape = scrape_until(&http, |scrape| {
        [&pipeline.topic, &other].into_iter().all(|group| {
            (0..2).all(|partition| {
                let partition = partition.to_string();
                let labels = [("group", &**group), ("topic", &*pipeline.topic), ("partition", &*partition)];
                scrape.value("oncesink_lag_seconds", &labels) == Some(0.0)
                    && scrape.value("oncesink_stored_offset", &labels) == Some(20.0)
            }) && scrape.sum("oncesink_records_written_total", &[("group", group)]) >= 40.0
        })
    })
    .await;

    for group in [&pipeline.topic, &other] {
        let group_sum = |name| scrape.sum(name, &[("group", group)]);
        assert_eq!(group_sum("oncesink_records_written_total"), 40.0, "{group}");
        assert_eq!(group_sum("oncesink_info"), 1.0, "{group}");
    }
    assert_eq!(http.get("/readyz").await, (200, "ok\n".to_owned()));
    pipeline.assert_exactly_once().await;
    assert_eq!(pipeline.schema.count(&format!("\"{other}\"")).await, 40);
}
