//! A former owner's offset update races with the new owner's commit. No record is written twice.
//!
//! A suspended owner usually learns from Kafka that it lost its partitions before its next COMMIT, so
//! suspending it does not test fencing. These tests make sure that the update is already in progress.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;

use crate::delivery::rebalance::group::{pipeline, said};
use crate::harness::{Mysql, OpenTransaction, PATIENCE, TestDatabaseServer};

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_that_is_overtaken_at_its_advance_writes_nothing() {
    overtaken::<Schema>().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn c001_an_owner_that_is_overtaken_at_its_advance_writes_nothing_on_mysql() {
    overtaken::<Mysql>().await;
}

async fn overtaken<P: TestDatabaseServer>() {
    let mut pipeline = pipeline::<P>("overtaken", 1).await;
    let process = pipeline.run();
    let waits = |all: &Vec<OpenTransaction>| {
        all.iter().any(|open| open.state == "waiting" && open.statement.contains("SET last_offset = "))
    };
    // On a busy machine the advance's lock timeout of a second may be over too soon: then once more.
    for _ in 0..10 {
        pipeline.produce(12).await;
        pipeline.all_once().await;
        let next = pipeline.stored(0).await;
        // The new owner writes the next two records and has not yet committed.
        let mut other = pipeline.schema.foreign().await;
        let overtake = format!(
            "BEGIN;
             INSERT INTO {} (partition_id, seq) VALUES (0, {next}), (0, {next} + 1);
             UPDATE kafka_offsets SET last_offset = {next} + 2, owner_epoch = owner_epoch + 1, owner_token = {}",
            pipeline.topic,
            P::SOME_TOKEN
        );
        P::run(&mut other, &overtake).await;
        pipeline.produce(4).await;
        eventually_within(PATIENCE, || pipeline.group_transactions(), waits).await;
        P::run(&mut other, "COMMIT").await;
        pipeline.all_once().await;
        if said(&process, "another process claimed it") > 0 {
            return;
        }
    }
    panic!("no advance met the other owner's commit: {}", process.text());
}
