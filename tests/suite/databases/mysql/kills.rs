//! `kill -9` of the sink and the end of its sessions, again and again, with triggers that count what reaches the table.

use std::time::Duration;

use oncesink::sqlx::Executor;
use oncesink_test_support::eventually_within;

use crate::delivery::rebalance::load::Load;
use crate::harness::{Home, Mysql, PATIENCE, Place, Rig};

/// A rig with a line of the audit for each row that was ever written and committed: idempotent upserts alone do not pass this.
async fn audited(stem: &str, partitions: i32) -> Rig<Mysql> {
    let rig = Rig::<Mysql>::of(stem, partitions).await;
    let note = "INSERT INTO audit VALUES (NEW.partition_id, NEW.seq);";
    let trigger = Mysql::after_insert("note", &rig.topic, "NEW.seq >= 0", note);
    rig.schema.execute(&format!("CREATE TABLE audit (partition_id int, seq bigint); {trigger}")).await;
    rig
}

async fn fired_once(rig: &Rig<Mysql>) {
    rig.each_once().await;
    let distinct = rig.schema.number("SELECT count(DISTINCT partition_id, seq) FROM audit").await;
    assert_eq!((rig.schema.count("audit").await, distinct), (rig.expected(), rig.expected()));
}

#[tokio::test(flavor = "multi_thread")]
async fn c003_a_trigger_fires_once_for_each_record_through_kills() {
    let mut rig = audited("kill9", 3).await;
    // A bearer of the same name has its partitions back at once, so that there is time for many kills.
    rig.kafka_lines = "group.instance.id = \"one\"".to_owned();
    rig.sink_lines = "batch = { rows = 300 }".to_owned();
    rig.produce(2_000).await;
    let load = Load::start(&rig, 100, Duration::from_millis(20));
    for _ in 0..10 {
        let process = rig.run();
        rig.flows(&[0, 1, 2], 300).await;
        eventually_within(PATIENCE, || rig.group_transactions(), |open| !open.is_empty()).await;
        process.kill9();
    }
    load.stop(&mut rig).await;
    let _last = rig.run();
    rig.all_once().await;
    fired_once(&rig).await;
}

/// Ends one session of the sink that holds a transaction now; answers how many were ended.
async fn end_one(rig: &Rig<Mysql>) -> usize {
    let open = rig.schema.database.transactions().await;
    let Some(one) = open.first() else { return 0 };
    // Gone meanwhile, perhaps.
    let kill = format!("KILL {}", one.session);
    usize::from(rig.schema.database.root().await.execute(&*kill).await.is_ok())
}

#[tokio::test(flavor = "multi_thread")]
async fn sessions_ended_again_and_again_cost_no_row() {
    let mut rig = audited("ended", 3).await;
    rig.sink_lines = "batch = { rows = 100 }".into();
    rig.produce(3_000).await;
    let process = rig.run();
    rig.rows_reach(1).await;
    let mut ended = 0;
    while ended < 15 && rig.schema.count(&rig.topic).await < rig.expected() - 500 {
        ended += end_one(&rig).await;
    }
    assert!(ended > 0, "a transaction was ended");
    rig.all_once().await;
    fired_once(&rig).await;
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}
