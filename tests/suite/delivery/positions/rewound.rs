//! A restore or failover loses the last rows together with their offsets, and the records are read again.

use oncesink_test_support::eventually_within;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::{events, metric, shut_down, wait_for_offset, wait_for_rows};
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    idle_owner_detects_restore_with_older_fence,
    #[slow_on(mysql)]
    idle_owner_detects_lost_commits_with_same_fence,
);

/// Simulates a restore by resetting the rows and the stored offset of partition 0 to `offset`. With
/// `older_fence`, the offset row also gets the epoch and token of an earlier owner.
async fn restore<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, offset: i64, older_fence: bool) {
    let token = P::SOME_TOKEN;
    let assignments = older_fence.then(|| format!(", owner_epoch = owner_epoch - 1, owner_token = {token}"));
    let fence = assignments.unwrap_or_default();
    pipeline
        .schema
        .execute_unguarded(&format!(
            "UPDATE kafka_offsets SET last_offset = {offset}{fence} WHERE partition_id = 0;
             DELETE FROM \"{}\" WHERE partition_id = 0 AND seq >= {offset}",
            pipeline.topic
        ))
        .await;
}

/// Restores an earlier state while the sink is idle, and asserts that the lost rows are written again.
async fn assert_idle_owner_detects_restore<P: TestDatabaseServer>(name: &str, older_fence: bool) {
    let mut pipeline = TestPipeline::<P>::create(name, 2).await;
    pipeline.produce(100).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    restore(&pipeline, 60, older_fence).await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 160, "the restore must have removed rows");

    // No record is produced, so the owner must detect the restore without a write.
    pipeline.wait_for_all_rows().await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 100).await;
    eventually_within(TIMEOUT, || events(&pipeline), |events| *events == ["rewound T/0 100->60"]).await;
    assert_eq!(metric(&process, &["oncesink_rewound_total{", &pipeline.topic]).await, Some(1.0));

    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;
    shut_down(process).await;
}

async fn idle_owner_detects_restore_with_older_fence<P: TestDatabaseServer>() {
    assert_idle_owner_detects_restore::<P>("restored", true).await;
}

async fn idle_owner_detects_lost_commits_with_same_fence<P: TestDatabaseServer>() {
    assert_idle_owner_detects_restore::<P>("lost_commits", false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn busy_owner_rewrites_rows_lost_in_restore() {
    let mut pipeline = TestPipeline::new("busy_restore", 1).await;
    pipeline.sink_lines = "batch = { rows = 100 }".to_owned();
    let process = pipeline.run();
    wait_for_offset(&pipeline, &pipeline.topic, 0, 0).await;

    let records = pipeline.records(0, 20_000);
    let bootstrap = pipeline.kafka.bootstrap().to_owned();
    let topic = pipeline.topic.clone();
    let producing = tokio::spawn(async move {
        let kafka = oncesink_test_support::kafka::Kafka::connect(&bootstrap);
        for chunk in records.chunks(500) {
            kafka.produce(&topic, chunk.to_vec()).await;
        }
    });

    wait_for_rows(&pipeline, &pipeline.topic, 2_000).await;
    restore(&pipeline, 700, false).await;
    assert!(pipeline.stored_offset(0).await < 20_000, "the restore must happen while the owner is busy");

    producing.await.expect("producing");
    wait_for_offset(&pipeline, &pipeline.topic, 0, 20_000).await;
    pipeline.wait_for_all_rows().await;
    let rewound: i64 = pipeline
        .schema
        .value("SELECT count(*) FROM oncesink_events WHERE kind = 'rewound' AND new_offset = 700")
        .await;
    assert_eq!(rewound, 1);
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rewind_during_in_doubt_commit_is_recorded_as_event() {
    let mut pipeline = TestPipeline::new("settled_restore", 1).await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    pipeline.produce(100).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    // The connection is cut at COMMIT. The restore happens before the sink can look up the outcome.
    proxy.arm(Point::CommitOf(pipeline.write_statement_text()), Action::CutBefore);
    proxy.arm(Point::Statement("FOR UPDATE OF o".into()), Action::Hold);
    pipeline.produce(10).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    restore(&pipeline, 60, false).await;

    // The transaction that resolves the commit raises the owner epoch. Its COMMIT is held, so that the
    // periodic check of the offset rows sees the rewind first.
    proxy.arm(Point::CommitOf("SET owner_epoch = w.epoch + 1".into()), Action::Hold);
    proxy.release();
    process.wait_for_line(|line| line.text.contains("changed from outside"), TIMEOUT).await;
    proxy.release();

    pipeline.wait_for_all_rows().await;
    eventually_within(TIMEOUT, || events(&pipeline), |events| *events == ["rewound T/0 100->60"]).await;
    shut_down(process).await;
}
