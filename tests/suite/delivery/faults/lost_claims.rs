//! Tests claims that get no response, and internal tables that are emptied while the sink runs.

use oncesink_test_support::proxy::{Action, Point, Proxy};

use crate::harness::{TIMEOUT, TestPipeline};

/// Stalls one statement of a claim, as when a firewall drops the state of a single connection. The sink must
/// time out and claim again.
async fn assert_stalled_claim_is_retried(name: &str, point: Point, action: Action) {
    let mut pipeline = TestPipeline::new(name, 1).await;
    pipeline.sink_lines = "timeout = \"1 s\"".into();
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    pipeline.produce(10).await;
    let _process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    proxy.arm(point, action);
    // A change of the owner makes the sink claim the partition again.
    let change_owner =
        "UPDATE kafka_offsets SET owner_epoch = owner_epoch + 1, owner_token = gen_random_uuid()";
    pipeline.schema.execute_unguarded(change_owner).await;
    proxy.wait_for(|seen| seen.stalls == 1).await;

    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn unanswered_query_for_recorded_topics_is_retried() {
    assert_stalled_claim_is_retried(
        "recorded",
        Point::Statement("t.partition_count".into()),
        Action::StallBefore,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn unanswered_claim_is_retried() {
    assert_stalled_claim_is_retried("locking", Point::Statement("SKIP LOCKED".into()), Action::StallBefore)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn committed_claim_without_a_response_is_retried() {
    assert_stalled_claim_is_retried("done", Point::CommitOf("SET owner_epoch".into()), Action::StallAfter)
        .await;
}

/// Without its offsets and its recorded topics, the consumer group looks new. Starting again from the
/// beginning would duplicate the rows that are already in the table.
#[tokio::test(flavor = "multi_thread")]
async fn truncating_internal_tables_stops_the_partition() {
    let mut pipeline = TestPipeline::new("emptied", 1).await;
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    pipeline.schema.execute_unguarded("TRUNCATE kafka_offsets, oncesink_topics").await;
    pipeline.produce(10).await;
    process.wait_for_line(|line| line.text.contains("stopped: its offset row is missing"), TIMEOUT).await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 10, "{}", process.text());
}

/// An idle partition must not be reported as running after its offset row has been deleted.
#[tokio::test(flavor = "multi_thread")]
async fn idle_partition_stops_when_its_offset_row_is_deleted() {
    let mut pipeline = TestPipeline::new("deleted", 1).await;
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    pipeline.schema.execute_unguarded("DELETE FROM kafka_offsets").await;
    process.wait_for_line(|line| line.text.contains("stopped: its offset row is missing"), TIMEOUT).await;
}
