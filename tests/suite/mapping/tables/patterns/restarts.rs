//! What a start and `status` read of the members of a pattern.

use oncesink_test_support::proxy::DelayProxy;

use super::*;
use crate::harness::on_both;

on_both!(
    #[slow_on(mysql)]
    restart_and_status_read_no_member,
    #[ignore = "slow"]
    restart_reads_the_members_if_another_group_has_offsets,
);

/// The fewest round trips in which a table can be read.
const TRIPS_FOR_A_TABLE: u64 = 5;
const FURTHER_TABLES: u64 = 30;

/// Creates these tables, and makes them members with a record for each.
async fn add_members<H: TestDatabase>(pipeline: &TestPipeline<H>, kinds: std::ops::Range<u64>) {
    for kind in kinds.clone() {
        create_table(pipeline, &format!("ev_{kind}")).await;
    }
    send(pipeline, kinds.map(|kind| event(0, &kind.to_string(), 0))).await;
    pipeline.run_until_end().await;
}

async fn restart_and_status_read_no_member<H: TestDatabase>() {
    let mut pipeline = with_tables::<H>(1, BY_TYPE, &[]).await;
    let proxy = DelayProxy::start(&pipeline.url, std::time::Duration::ZERO);
    pipeline.url = proxy.url().to_owned();

    let mut round_trips = Vec::new();
    for (id, kinds) in [(1, 0..2), (2, 2..2 + FURTHER_TABLES)] {
        add_members(&pipeline, kinds).await;
        send(&pipeline, [event(0, "0", id)]).await;

        let before = proxy.round_trips();
        pipeline.run_until_end().await;
        let after_run = proxy.round_trips();
        pipeline.cli("status").await;
        round_trips.push([after_run - before, proxy.round_trips() - after_run]);
    }

    // The timers of a sink add some round trips if the machine is slow.
    let grows =
        |nth: usize| round_trips[1][nth] > round_trips[0][nth] + FURTHER_TABLES * TRIPS_FOR_A_TABLE / 2;
    assert!(!grows(0) && !grows(1), "{round_trips:?}");
    assert_eq!(ids(&pipeline, "ev_0").await, "0 1 2");
}

/// A start that reads the members warns about one that is gone.
async fn restart_reads_the_members_if_another_group_has_offsets<H: TestDatabase>() {
    let pipeline = with_tables::<H>(1, BY_TYPE, &["other"]).await;
    add_members(&pipeline, 0..2).await;
    pipeline.schema.execute("DROP TABLE ev_1").await;

    let output_of = async |config: &str| {
        let run = pipeline.command(&["run", "--until-end"]).file("oncesink.toml", config).start();
        assert_eq!(run.wait_exit(TIMEOUT).await, 0, "{}", run.text());
        run.text()
    };
    let is_noticed = async || output_of(&pipeline.config()).await.contains("ev_1 was in use and is gone");
    assert!(!is_noticed().await);

    let other = pipeline.config().replace(BY_TYPE, "start = 'latest'\ntable.table = 'other'");
    output_of(&other.replace("group = \"", "group = \"other-")).await;
    assert!(is_noticed().await);
}
