//! When a partition is revoked, the others continue. Its transaction is committed, rolled back or awaited,
//! and is never applied in part.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use crate::delivery::rebalance::flow::Flow;
use crate::delivery::rebalance::group::{PROTOCOLS, SESSION, said};
use crate::delivery::rebalance::load::Load;
use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    c147_a_revoke_waits_for_a_commit_or_leaves_it_to_the_next_claim,
    #[slow_on(mysql)]
    c129_a_long_transaction_gives_way_to_the_next_owner,
);

/// The answer to a revoke may take a second; the rest is for the load and a busy machine.
const STALL_MAX: Duration = Duration::from_secs(3);

async fn with_protocol<P: TestDatabaseServer>(
    stem: &str,
    partitions: i32,
    protocol: &str,
) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::of(stem, partitions).await;
    pipeline.kafka_lines = protocol.to_owned();
    pipeline
}

impl<P: TestDatabaseServer> TestPipeline<P> {
    /// The epochs of all rows, by partition.
    async fn epochs(&self) -> Vec<i64> {
        let sql = "SELECT concat(owner_epoch) FROM kafka_offsets ORDER BY partition_id";
        self.schema.texts(sql).await.iter().map(|text| text.parse().expect("an epoch")).collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn c133_a_partition_that_stays_is_neither_claimed_again_nor_held_up() {
    for protocol in PROTOCOLS {
        let mut pipeline = with_protocol::<Schema>("c133", 2, protocol).await;
        let load = Load::start(&pipeline, 20, Duration::from_millis(5));
        let first = pipeline.run();
        pipeline.flows(&[0, 1], 200).await;
        let (epochs, flow) = (pipeline.epochs().await, Flow::watch(&pipeline.schema));
        let second = pipeline.run();
        pipeline.shared_by(&[&first, &second]).await;
        pipeline.flows(&[0, 1], 200).await;
        let (after, longest) = (pipeline.epochs().await, flow.longest().await);
        let kept = pipeline.partitions_of(&first).await[0] as usize;
        let moved = 1 - kept;
        println!("{protocol}: stood still: kept {:?}, moved {:?}", longest[kept], longest[moved]);
        assert_eq!(after[kept], epochs[kept], "{protocol}: the partition that stayed was claimed again");
        assert!(after[moved] > epochs[moved]);
        assert!(longest[kept] < STALL_MAX, "{protocol}: {longest:?}");
        load.stop(&mut pipeline).await;
        pipeline.all_once().await;
    }
}

async fn c147_a_revoke_waits_for_a_commit_or_leaves_it_to_the_next_claim<P: TestDatabaseServer>() {
    for delay in [Duration::from_millis(500), Duration::from_secs(2)] {
        let mut pipeline = with_protocol::<P>("c147", 3, PROTOCOLS[0]).await;
        // A transaction of its own for each partition.
        pipeline.sink_lines = "writers = 3".to_owned();
        let proxy = Proxy::start(pipeline.schema.url());
        let load = Load::start(&pipeline, 50, Duration::from_millis(20));
        let first = pipeline.run_through(proxy.url());
        pipeline.flows(&[0, 1, 2], 50).await;
        let epochs = pipeline.epochs().await;
        // From now on each COMMIT of rows takes so long, so that one is on its way whenever the revoke comes.
        proxy.arm_times(u32::MAX, Point::CommitOf(pipeline.writing()), Action::Delay(delay));
        proxy.wait_for(|seen| seen.held >= 2).await;
        let second = pipeline.run();
        pipeline.shared_by(&[&first, &second]).await;
        proxy.disarm();
        let moved = pipeline.partitions_of(&second).await;
        let after = pipeline.epochs().await;
        for kept in pipeline.partitions_of(&first).await {
            let kept = kept as usize;
            assert_eq!(after[kept], epochs[kept], "{delay:?}: {}", first.text());
        }
        assert!(!moved.is_empty());
        pipeline.flows(&[0, 1, 2], 100).await;
        load.stop(&mut pipeline).await;
        pipeline.all_once().await;
        assert_eq!(said(&first, "in doubt: "), 0, "{}", first.text());
    }
}

async fn c129_a_long_transaction_gives_way_to_the_next_owner<P: TestDatabaseServer>() {
    let mut pipeline = with_protocol::<P>("c129", 2, PROTOCOLS[0]).await;
    pipeline.sink_lines = "writers = 1".to_owned();
    let hold_up = format!("IF EXISTS (SELECT 1 FROM slow) THEN {} END IF;", P::wait(28));
    let trigger = P::after_insert("hold_up", &pipeline.topic, "NEW.seq = 100", &hold_up);
    pipeline.schema.execute(&format!("CREATE TABLE slow (yes boolean); {trigger}")).await;
    pipeline.produce(100).await;
    let first = pipeline.run();
    pipeline.all_once().await;
    pipeline.schema.execute("INSERT INTO slow VALUES (true)").await;
    pipeline.produce(1_000).await;
    eventually_within(PATIENCE, || pipeline.schema.waiting(&pipeline.topic), |waiting| *waiting > 0).await;
    pipeline.schema.execute("DELETE FROM slow").await;
    let begin = Instant::now();
    let second = pipeline.run();
    pipeline.shared_by(&[&first, &second]).await;
    let took = begin.elapsed();
    println!("the next owner waited {took:?}");
    // Far less than the transaction had still to go.
    assert!(took < Duration::from_secs(15), "the claim took {took:?}: {}", second.text());
    pipeline.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_owners_open_transaction_does_not_hold_up_the_next_one() {
    let mut pipeline = with_protocol::<Schema>("killed_open", 2, PROTOCOLS[0]).await;
    pipeline.kafka_lines = format!("session.timeout.ms = {}", SESSION.as_millis());
    pipeline.produce(2_000).await;
    let proxy = Proxy::start(pipeline.schema.url());
    // The server does not learn of the kill: the proxy stands between.
    proxy.arm(Point::CommitOf("SET last_offset".into()), Action::StallBefore);
    let first = pipeline.run_through(proxy.url());
    proxy.wait_for(|seen| seen.stalls == 1).await;
    first.kill9();
    let (begin, second) = (Instant::now(), pipeline.run());
    pipeline.owns(&second, |owned| owned == 2).await;
    println!("taken over after {:?}", begin.elapsed());
    pipeline.all_once().await;
}
