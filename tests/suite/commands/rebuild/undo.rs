//! `reset --delete-rows` and `reset --dry-run`.

use oncesink_test_support::kafka::Record;
use serde_json::{Value, json};

use super::run_in;
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, on_all, row};

on_all!(
    #[ignore = "slow"]
    rows_are_deleted_and_written_again_once_beside_a_running_sink,
);

/// The names contain what our own statements use for placeholders.
const OFFSET_COLUMNS: &str = "table.columns.\"p@rt$1\" = \"partition\"\ntable.columns.off = \"offset\"\n";

async fn store_offsets<P: TestDatabase>(pipeline: &mut TestPipeline<P>) {
    for column in ["\"p@rt$1\" integer", "off bigint"] {
        pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN {column}", pipeline.topic)).await;
    }
    pipeline.sink_lines = OFFSET_COLUMNS.to_owned();
}

async fn rows_are_deleted_and_written_again_once_beside_a_running_sink<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("undo", 2).await;
    store_offsets(&mut pipeline).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    run_in(&pipeline, "reset %/1 --to 4 --reason r").await.assert_failure(1, "add --delete-rows");

    let dry = run_in(&pipeline, "reset %/1 --to 4 --delete-rows --dry-run").await.assert_success();
    assert!(dry.contains("/1: from offset 10 to 4") && dry.contains("would delete 6 rows"), "{dry}");
    assert_eq!((pipeline.stored_offset(1).await, pipeline.schema.count(&pipeline.topic).await), (10, 20));

    let done = run_in(&pipeline, "reset %/1 --to 4 --delete-rows --reason r --json").await.assert_success();
    assert_eq!(serde_json::from_str::<Value>(&done).unwrap()["deleted"][0]["rows"], json!(6));
    assert_eq!(
        (
            pipeline.stored_offset(0).await,
            pipeline.stored_offset(1).await,
            pipeline.schema.count(&pipeline.topic).await
        ),
        (10, 4, 14)
    );
    run_in(&pipeline, "reset %/1 --to 6 --delete-rows --reason r").await.assert_failure(1, "only moves back");
    assert_eq!(pipeline.stored_offset(1).await, 4);

    let process = pipeline.run();
    for _ in 0..3 {
        pipeline.produce(200).await;
        run_in(&pipeline, "reset % --to earliest --delete-rows --reason r").await.assert_success();
    }
    pipeline.wait_for_all_rows().await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_time_moves_each_partition_back_but_none_forward() {
    let mut pipeline = TestPipeline::new("undo_time", 2).await;
    store_offsets(&mut pipeline).await;
    // Partition 1 has only old records, and some of them are still waiting.
    let at = |partition, seq, time| Record::to(partition).value(row(partition, seq)).timestamp(time);
    let (old, new) = (1_790_000_000_000, 1_790_000_600_000);
    pipeline.kafka.produce(&pipeline.topic, [at(0, 0, old), at(0, 1, new), at(1, 0, old)]).await;
    pipeline.run_until_end().await;
    pipeline.kafka.produce(&pipeline.topic, [at(1, 1, old)]).await;
    pipeline.add_produced(2);
    let done = run_in(&pipeline, "reset % --to 2026-09-21T14:15:00Z --delete-rows --reason r")
        .await
        .assert_success();
    assert!(done.contains("/1: stays at offset 1") && done.contains("deleted 1 row"), "{done}");
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_that_cannot_be_identified_or_restored_are_not_deleted() {
    let mut pipeline = TestPipeline::new("undo_refused", 1).await;
    let undo = "reset % --to earliest --delete-rows --reason r";
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    run_in(&pipeline, undo).await.assert_failure(1, "does not store the partition and the offset");

    store_offsets(&mut pipeline).await;
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    run_in(&pipeline, undo).await.assert_failure(1, "has rows without a partition or an offset");
    let from_first_traced = "reset %/0 --to 5 --delete-rows --dry-run";
    assert!(run_in(&pipeline, from_first_traced).await.assert_success().contains("would delete 5 rows"));

    pipeline.schema.execute(&format!("CREATE UNIQUE INDEX ON \"{}\" (seq)", pipeline.topic)).await;
    for (lines, reason) in [
        (
            "table.mode = \"upsert\"\ntable.key = [\"seq\"]\ntable.delete = \"none\"",
            "not written in insert mode",
        ),
        ("dedupe = \"header:id\"", "the option dedupe"),
    ] {
        pipeline.sink_lines = format!("{OFFSET_COLUMNS}{lines}");
        run_in(&pipeline, from_first_traced).await.assert_failure(1, reason);
    }

    pipeline.sink_lines = OFFSET_COLUMNS.to_owned();
    pipeline
        .schema
        .execute(
            "INSERT INTO kafka_offsets (consumer_group, topic, partition_id, last_offset, sink)
             SELECT 'other', 'refunds', 0, 1, sink FROM kafka_offsets",
        )
        .await;
    run_in(&pipeline, "reset %/0 --to 5 --delete-rows --reason r")
        .await
        .assert_failure(1, "topic refunds is also written");
    assert_eq!(pipeline.stored_offset(0).await, 10);
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_refuses_what_the_reset_would_refuse() {
    let mut pipeline = TestPipeline::new("dry_reset", 1).await;
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    pipeline.produce(5).await;
    let dry = run_in(&pipeline, "reset % --to latest --dry-run").await.assert_success();
    assert!(dry.contains("from offset 5 to 10") && dry.ends_with("Nothing was changed."), "{dry}");
    run_in(&pipeline, "reset %/0 --to 7 --expect 4 --dry-run")
        .await
        .assert_failure(1, "is at offset 5, not at 4");
    run_in(&pipeline, "reset % --to earliest --dry-run").await.assert_failure(1, "a second time");
    run_in(&pipeline, "reset % --to latest").await.assert_failure(2, "--reason");
    assert_eq!((pipeline.stored_offset(0).await, pipeline.schema.count("oncesink_events").await), (5, 0));
}
