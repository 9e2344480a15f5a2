//! A former owner whose advance meets the commit of the new one: nothing of what both have read is written twice.
//!
//! An owner that is frozen and wakes up hears from Kafka at once that it lost its partitions, most often before it gets to its next COMMIT; so a test that
//! freezes it does not tell whether the fence holds. Here the advance is known to be under way.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;

use crate::delivery::rebalance::group::{rig, said};
use crate::harness::{Mysql, Open, PATIENCE, Place};

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_that_is_overtaken_at_its_advance_writes_nothing() {
    overtaken::<Schema>().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn c001_an_owner_that_is_overtaken_at_its_advance_writes_nothing_on_mysql() {
    overtaken::<Mysql>().await;
}

async fn overtaken<P: Place>() {
    let mut rig = rig::<P>("overtaken", 1).await;
    let process = rig.run();
    let waits = |all: &Vec<Open>| {
        all.iter().any(|open| open.state == "waiting" && open.statement.contains("SET last_offset = "))
    };
    // On a busy machine the advance's lock timeout of a second may be over too soon: then once more.
    for _ in 0..10 {
        rig.produce(12).await;
        rig.all_once().await;
        let next = rig.stored(0).await;
        // The new owner writes the next two records and has not yet committed.
        let mut other = rig.schema.foreign().await;
        let overtake = format!(
            "BEGIN;
             INSERT INTO {} (partition_id, seq) VALUES (0, {next}), (0, {next} + 1);
             UPDATE kafka_offsets SET last_offset = {next} + 2, owner_epoch = owner_epoch + 1, owner_token = {}",
            rig.topic,
            P::SOME_TOKEN
        );
        P::run(&mut other, &overtake).await;
        rig.produce(4).await;
        eventually_within(PATIENCE, || rig.group_transactions(), waits).await;
        P::run(&mut other, "COMMIT").await;
        rig.all_once().await;
        if said(&process, "another process claimed it") > 0 {
            return;
        }
    }
    panic!("no advance met the other owner's commit: {}", process.text());
}
