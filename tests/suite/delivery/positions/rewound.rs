//! A restore or failover loses the last rows together with their offsets, and the records are read again.

use oncesink_test_support::eventually_within;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::{end, events, metric, rows_reach, stands_at};
use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    a_restore_with_the_fence_of_an_earlier_owner_is_noticed_by_an_idle_owner,
    #[slow_on(mysql)]
    lost_commits_under_the_same_fence_are_noticed_by_an_idle_owner,
);

/// What a restore leaves behind: the rows and the offset of an earlier moment, and with `older` also the
/// fence of an earlier owner.
async fn restore<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, offset: i64, older: bool) {
    let token = P::SOME_TOKEN;
    let older = older.then(|| format!(", owner_epoch = owner_epoch - 1, owner_token = {token}"));
    let fence = older.unwrap_or_default();
    pipeline
        .schema
        .execute_unguarded(&format!(
            "UPDATE kafka_offsets SET last_offset = {offset}{fence} WHERE partition_id = 0;
             DELETE FROM \"{}\" WHERE partition_id = 0 AND seq >= {offset}",
            pipeline.topic
        ))
        .await;
}

async fn is_noticed<P: TestDatabaseServer>(stem: &str, older: bool) {
    let mut pipeline = TestPipeline::<P>::of(stem, 2).await;
    pipeline.produce(100).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    restore(&pipeline, 60, older).await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 160, "the restore has taken rows away");
    // Nothing is produced: the owner notices by itself.
    pipeline.all_once().await;
    stands_at(&pipeline, &pipeline.topic, 0, 100).await;
    eventually_within(PATIENCE, || events(&pipeline), |events| *events == ["rewound T/0 100->60"]).await;
    assert_eq!(metric(&process, &["oncesink_rewound_total{", &pipeline.topic]).await, Some(1.0));
    pipeline.produce(10).await;
    pipeline.all_once().await;
    end(process).await;
}

async fn a_restore_with_the_fence_of_an_earlier_owner_is_noticed_by_an_idle_owner<P: TestDatabaseServer>() {
    is_noticed::<P>("restored", true).await;
}

async fn lost_commits_under_the_same_fence_are_noticed_by_an_idle_owner<P: TestDatabaseServer>() {
    is_noticed::<P>("lost_commits", false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_busy_owner_reads_again_what_a_restore_took() {
    let mut pipeline = TestPipeline::new("busy_restore", 1).await;
    pipeline.sink_lines = "batch = { rows = 100 }".to_owned();
    let process = pipeline.run();
    stands_at(&pipeline, &pipeline.topic, 0, 0).await;
    let records = pipeline.records(0, 20_000);
    let (bootstrap, topic) = (pipeline.kafka.bootstrap().to_owned(), pipeline.topic.clone());
    let producing = tokio::spawn(async move {
        let kafka = oncesink_test_support::kafka::Kafka::connect(&bootstrap);
        for some in records.chunks(500) {
            kafka.produce(&topic, some.to_vec()).await;
        }
    });
    rows_reach(&pipeline, &pipeline.topic, 2_000).await;
    restore(&pipeline, 700, false).await;
    assert!(pipeline.stored(0).await < 20_000, "the restore came while the owner was busy");
    producing.await.expect("producing");
    stands_at(&pipeline, &pipeline.topic, 0, 20_000).await;
    pipeline.all_once().await;
    let rewound: i64 = pipeline
        .schema
        .value("SELECT count(*) FROM oncesink_events WHERE kind = 'rewound' AND new_offset = 700")
        .await;
    assert_eq!(rewound, 1);
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rewind_that_is_seen_while_a_commit_is_being_settled_is_told() {
    let mut pipeline = TestPipeline::new("settled_restore", 1).await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    pipeline.produce(100).await;
    let process = pipeline.run();
    pipeline.all_once().await;

    proxy.arm(Point::CommitOf(pipeline.writing()), Action::CutBefore);
    proxy.arm(Point::Statement("FOR UPDATE OF o".into()), Action::Hold);
    pipeline.produce(10).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    restore(&pipeline, 60, false).await;
    // The settle raises the row, but the look around is first to see where it stands.
    proxy.arm(Point::CommitOf("SET owner_epoch = w.epoch + 1".into()), Action::Hold);
    proxy.release();
    process.wait_for_line(|line| line.text.contains("changed from outside"), PATIENCE).await;
    proxy.release();

    pipeline.all_once().await;
    eventually_within(PATIENCE, || events(&pipeline), |events| *events == ["rewound T/0 100->60"]).await;
    end(process).await;
}
