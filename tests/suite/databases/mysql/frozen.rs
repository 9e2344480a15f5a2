//! An owner is suspended with SIGSTOP while its statement is still running, or while no process takes over.

use oncesink_test_support::eventually_within;
use oncesink_test_support::proxy::{Action, Point};

use crate::delivery::rebalance::frozen::{PARTITIONS, owner, stands_at, take_over, thaw_and_work};
use crate::delivery::rebalance::group::{pipeline, said};
use crate::harness::{Mysql, PATIENCE, TestDatabase, TestDatabaseServer};

/// What runs on the server runs on whatever becomes of its client, here for a minute; only a KILL ends it.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn successor_takes_over_from_a_process_frozen_during_a_statement() {
    let mut pipeline = pipeline::<Mysql>("runs", PARTITIONS).await;
    let topic = pipeline.topic.clone();
    // Slow as long as a session of the test's holds a lock by this name, which no other transaction waits for.
    let wait = Mysql::wait(60);
    let trigger =
        Mysql::after_insert("dawdle", &topic, &format!("NEW.seq = 700 AND IS_USED_LOCK('{topic}')"), &wait);
    pipeline.schema.execute(&trigger).await;
    let mut slow = pipeline.schema.foreign().await;
    Mysql::run(&mut slow, &format!("DO GET_LOCK('{topic}', 0)")).await;
    pipeline.sink_lines = "writers = 1\nbatch = { rows = 2000 }".to_owned();
    pipeline.produce(5_000).await;
    let frozen = pipeline.run();
    stands_at(&pipeline, "active", "SLEEP").await;
    frozen.freeze();
    Mysql::run(&mut slow, &format!("DO RELEASE_LOCK('{topic}')")).await;
    let successor = take_over(&pipeline).await;
    assert!(said(&successor, "terminated a frozen session") > 0, "{}", successor.text());
    thaw_and_work(pipeline, frozen, successor).await;
}

/// By its own defaults the server would hold the rows for hours.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_server_frees_what_a_frozen_owner_holds_when_nobody_else_does() {
    for action in [Action::Hold, Action::StallMidway] {
        let fault = |topic: &str| (Point::Statement(Mysql::writing(topic)), action);
        let (pipeline, proxy, frozen) = owner::<Mysql>("freed", fault).await;
        proxy.wait_for(|seen| seen.held + seen.stalls == 1).await;
        frozen.freeze();
        stands_at(&pipeline, "idle in transaction", "").await;
        eventually_within(PATIENCE, || pipeline.group_transactions(), Vec::is_empty).await;
        assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);
        proxy.cut_sessions();
        frozen.thaw();
        pipeline.all_once().await;
    }
}
