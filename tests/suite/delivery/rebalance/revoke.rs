//! Tests that the other partitions continue when one is revoked. The transaction of the revoked partition is
//! committed, rolled back or awaited, and is never applied in part.

use std::time::Duration;

use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::{Stopwatch, eventually_within};

use crate::delivery::rebalance::group::{PROTOCOLS, SESSION_TIMEOUT, count_log_lines};
use crate::delivery::rebalance::load::Load;
use crate::delivery::rebalance::stall_monitor::StallMonitor;
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[ignore = "slow"]
    revocation_during_a_slow_commit_neither_loses_nor_duplicates_rows,
    #[slow_on(mysql)]
    long_transaction_does_not_delay_the_next_owner,
);

/// The longest time that a retained partition may stall. Handling a revocation can take a second, and the
/// rest allows for the load and a busy machine.
const MAX_STALL: Duration = Duration::from_secs(3);

async fn pipeline_with_protocol<P: TestDatabaseServer>(
    name: &str,
    partitions: i32,
    protocol: &str,
) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create(name, partitions).await;
    pipeline.kafka_lines = protocol.to_owned();
    pipeline
}

impl<P: TestDatabaseServer> TestPipeline<P> {
    /// Returns the owner epochs in partition order.
    async fn epochs(&self) -> Vec<i64> {
        let sql = "SELECT concat(owner_epoch) FROM kafka_offsets ORDER BY partition_id";
        self.schema.texts(sql).await.iter().map(|text| text.parse().expect("an epoch")).collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn retained_partition_is_neither_claimed_again_nor_stalled() {
    for protocol in PROTOCOLS {
        let mut pipeline = pipeline_with_protocol::<Schema>("revoke", 2, protocol).await;
        let load = Load::start(&pipeline, 20, Duration::from_millis(5));
        let first = pipeline.run();
        pipeline.wait_for_progress(&[0, 1], 200).await;
        let epochs_before = pipeline.epochs().await;
        let monitor = StallMonitor::start(&pipeline.schema);

        let second = pipeline.run();
        pipeline.wait_until_shared_by(&[&first, &second]).await;
        pipeline.wait_for_progress(&[0, 1], 200).await;

        let epochs_after = pipeline.epochs().await;
        let longest = monitor.longest_stalls().await;
        let kept = pipeline.partitions_of(&first).await[0] as usize;
        let moved = 1 - kept;
        println!("{protocol}: longest stall: kept {:?}, moved {:?}", longest[kept], longest[moved]);
        assert_eq!(
            epochs_after[kept], epochs_before[kept],
            "{protocol}: the partition that stayed was claimed again"
        );
        assert!(epochs_after[moved] > epochs_before[moved]);
        assert!(longest[kept] < MAX_STALL, "{protocol}: {longest:?}");

        load.stop(&mut pipeline).await;
        pipeline.wait_for_all_rows().await;
    }
}

/// The revocation waits for a COMMIT that is delayed briefly. After a longer delay, the claim of the next
/// owner determines the outcome instead.
async fn revocation_during_a_slow_commit_neither_loses_nor_duplicates_rows<P: TestDatabaseServer>() {
    for delay in [Duration::from_millis(500), Duration::from_secs(2)] {
        let mut pipeline = pipeline_with_protocol::<P>("revoked", 3, PROTOCOLS[0]).await;
        // With three writers, each partition has its own transaction.
        pipeline.sink_lines = "writers = 3".to_owned();
        let proxy = Proxy::start(pipeline.schema.url());
        let load = Load::start(&pipeline, 50, Duration::from_millis(20));
        let first = pipeline.run_through(proxy.url());
        pipeline.wait_for_progress(&[0, 1, 2], 50).await;
        let epochs_before = pipeline.epochs().await;

        // Each COMMIT of rows is delayed from now on, so that one is in flight when the revocation arrives.
        proxy.arm_times(u32::MAX, Point::CommitOf(pipeline.write_statement_text()), Action::Delay(delay));
        proxy.wait_for(|seen| seen.held >= 2).await;
        let second = pipeline.run();
        pipeline.wait_until_shared_by(&[&first, &second]).await;
        proxy.disarm();

        let moved = pipeline.partitions_of(&second).await;
        let epochs_after = pipeline.epochs().await;
        for kept in pipeline.partitions_of(&first).await {
            let kept = kept as usize;
            assert_eq!(epochs_after[kept], epochs_before[kept], "{delay:?}: {}", first.text());
        }
        assert!(!moved.is_empty());

        pipeline.wait_for_progress(&[0, 1, 2], 100).await;
        load.stop(&mut pipeline).await;
        pipeline.wait_for_all_rows().await;
        assert_eq!(count_log_lines(&first, "in doubt: "), 0, "{}", first.text());
    }
}

/// A trigger makes the transaction of the first owner sleep for longer than the test waits.
async fn long_transaction_does_not_delay_the_next_owner<P: TestDatabaseServer>() {
    let mut pipeline = pipeline_with_protocol::<P>("handover", 2, PROTOCOLS[0]).await;
    // The long transaction must include both partitions, so that the handover of either one ends it.
    pipeline.sink_lines = "writers = 1\ntimeout = \"10 min\"\nbatch.linger = \"1 s\"".to_owned();
    // The trigger reads an empty table, because MySQL would lock any row that it found until the sleep ends.
    let sleep = format!("IF NOT EXISTS (SELECT 1 FROM fast) THEN {} END IF;", P::wait(300));
    let trigger = P::after_insert("hold_up", &pipeline.topic, "NEW.seq = 100", &sleep);
    pipeline.schema.execute(&format!("CREATE TABLE fast (yes boolean); {trigger}")).await;
    pipeline.produce(100).await;
    let first = pipeline.run();
    pipeline.wait_for_all_rows().await;

    pipeline.produce(1_000).await;
    eventually_within(TIMEOUT, || pipeline.schema.waiting(&pipeline.topic), |waiting| *waiting > 0).await;
    pipeline.schema.execute("INSERT INTO fast VALUES (true)").await;

    let started = Stopwatch::start();
    let second = pipeline.run();
    pipeline.wait_until_shared_by(&[&first, &second]).await;
    let elapsed = started.elapsed();
    println!("the next owner waited {elapsed:?}");

    assert!(elapsed < Duration::from_secs(15), "the claim took {elapsed:?}: {}", second.text());
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn open_transaction_of_killed_owner_does_not_block_takeover() {
    let mut pipeline = pipeline_with_protocol::<Schema>("killed_open", 2, PROTOCOLS[0]).await;
    pipeline.kafka_lines = format!("session.timeout.ms = {}", SESSION_TIMEOUT.as_millis());
    pipeline.produce(2_000).await;
    let proxy = Proxy::start(pipeline.schema.url());
    // The proxy keeps the connection open, so the server does not notice the kill.
    proxy.arm(Point::CommitOf("SET last_offset".into()), Action::StallBefore);
    let first = pipeline.run_through(proxy.url());
    proxy.wait_for(|seen| seen.stalls == 1).await;
    first.kill9();

    let second = pipeline.run();
    pipeline.wait_until_owns(&second, |owned| owned == 2).await;
    pipeline.wait_for_all_rows().await;
}
