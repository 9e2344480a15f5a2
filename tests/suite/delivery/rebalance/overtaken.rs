//! Tests that no record is written twice when a former owner's offset update races with the new owner's
//! commit.
//!
//! A suspended owner usually learns from Kafka that it lost its partitions before its next COMMIT, so
//! suspending it does not test fencing. These tests make sure that the update is already in progress.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;

use crate::delivery::rebalance::group::{count_log_lines, pipeline_with_short_session};
use crate::harness::{Mysql, OpenTransaction, TIMEOUT, TestDatabaseServer};

#[tokio::test(flavor = "multi_thread")]
async fn owner_fenced_during_its_offset_update_writes_nothing() {
    race_offset_update_with_new_owner::<Schema>().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn owner_fenced_during_its_offset_update_writes_nothing_on_mysql() {
    race_offset_update_with_new_owner::<Mysql>().await;
}

async fn race_offset_update_with_new_owner<P: TestDatabaseServer>() {
    let mut pipeline = pipeline_with_short_session::<P>("overtaken", 1).await;
    let process = pipeline.run();
    let offset_update_is_waiting = |all: &Vec<OpenTransaction>| {
        all.iter().any(|open| open.state == "waiting" && open.statement.contains("SET last_offset = "))
    };

    // On a busy machine, the one-second lock timeout of the offset update can expire before the other owner
    // commits. The scenario is then repeated.
    for _ in 0..10 {
        pipeline.produce(12).await;
        pipeline.wait_for_all_rows().await;
        let next = pipeline.stored_offset(0).await;

        // The new owner writes the next two records and has not yet committed.
        let mut other = pipeline.schema.foreign().await;
        let takeover_sql = format!(
            "BEGIN;
             INSERT INTO {} (partition_id, seq) VALUES (0, {next}), (0, {next} + 1);
             UPDATE kafka_offsets SET last_offset = {next} + 2, owner_epoch = owner_epoch + 1, owner_token = {}",
            pipeline.topic,
            P::SOME_TOKEN
        );
        P::run(&mut other, &takeover_sql).await;

        // The old owner reads the same records, and its offset update waits for the row lock.
        pipeline.produce(4).await;
        eventually_within(TIMEOUT, || pipeline.group_transactions(), offset_update_is_waiting).await;
        P::run(&mut other, "COMMIT").await;

        pipeline.wait_for_all_rows().await;
        if count_log_lines(&process, "another process claimed it") > 0 {
            return;
        }
    }
    panic!("no offset update was fenced by the other owner's commit: {}", process.text());
}
