//! An owner is suspended with SIGSTOP while its statement is still running, or while no process takes over.

use oncesink_test_support::eventually_within;
use oncesink_test_support::proxy::{Action, Point};

use crate::delivery::rebalance::frozen::{
    PARTITIONS, resume_and_check_recovery, start_owner_with_fault, start_successor, wait_for_transaction,
};
use crate::delivery::rebalance::group::{count_log_lines, pipeline_with_short_session};
use crate::harness::{Mysql, TIMEOUT, TestDatabase, TestDatabaseServer};

/// A running statement continues after its client has frozen, here for a minute. Only KILL ends it.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn successor_takes_over_from_a_process_frozen_during_a_statement() {
    let mut pipeline = pipeline_with_short_session::<Mysql>("runs", PARTITIONS).await;
    let topic = pipeline.topic.clone();
    // The trigger is slow while the test holds this named lock, for which no transaction waits.
    let wait = Mysql::wait(60);
    let trigger = Mysql::after_insert(
        "slow_down",
        &topic,
        &format!("NEW.seq = 700 AND IS_USED_LOCK('{topic}')"),
        &wait,
    );
    pipeline.schema.execute(&trigger).await;
    let mut slow = pipeline.schema.foreign().await;
    Mysql::run(&mut slow, &format!("DO GET_LOCK('{topic}', 0)")).await;
    pipeline.sink_lines = "writers = 1\nbatch = { rows = 2000 }".to_owned();
    pipeline.produce(5_000).await;
    let frozen = pipeline.run();
    wait_for_transaction(&pipeline, "active", "SLEEP").await;
    frozen.freeze();
    Mysql::run(&mut slow, &format!("DO RELEASE_LOCK('{topic}')")).await;
    let successor = start_successor(&pipeline).await;
    assert!(count_log_lines(&successor, "terminated a frozen session") > 0, "{}", successor.text());
    resume_and_check_recovery(pipeline, frozen, successor).await;
}

/// With its default settings, the server would keep the locks for hours.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn server_ends_the_transaction_of_a_frozen_owner_without_a_successor() {
    for action in [Action::Hold, Action::StallMidway] {
        let fault = |topic: &str| (Point::Statement(Mysql::writing(topic)), action);
        let (pipeline, proxy, frozen) = start_owner_with_fault::<Mysql>("freed", fault).await;
        proxy.wait_for(|seen| seen.held + seen.stalls == 1).await;
        frozen.freeze();
        wait_for_transaction(&pipeline, "idle in transaction", "").await;
        eventually_within(TIMEOUT, || pipeline.group_transactions(), Vec::is_empty).await;
        assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);
        proxy.cut_sessions();
        frozen.thaw();
        pipeline.wait_for_all_rows().await;
    }
}
