//! A standby that lacks the last commits is promoted. The sink writes those records again, and never returns
//! to the old primary.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::{PostgresServer, with_address};

use crate::harness::{TIMEOUT, TestPipeline};

/// Returns the number of records that failovers lost, according to the events that the sink recorded.
const REWOUND: &str =
    "SELECT COALESCE(sum(old_offset - new_offset), 0)::bigint FROM oncesink_events WHERE kind = 'rewound'";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_missing_from_promoted_standby_are_written_again() {
    let (mut primary, mut standby) = {
        let first = PostgresServer::start().await;
        let second = first.standby().await;
        (first, second)
    };
    let mut pipeline = TestPipeline::on_postgres(&primary, "failover", 2).await;
    pipeline.url = with_address(&pipeline.url, &format!("{},{}", primary.address(), standby.address()));
    pipeline.sink_lines = "batch = { rows = 100 }".into();
    let mut process = pipeline.run();

    // The test fails over twice. Between the two failovers, the former primary is the standby.
    for failover in 1..=2 {
        pipeline.produce(500).await;
        pipeline.wait_for_all_rows().await;
        let standby_schema = pipeline.schema.on(&standby);
        eventually_within(
            TIMEOUT,
            || standby_schema.count(&pipeline.topic),
            |count| *count == pipeline.expected_rows(),
        )
        .await;

        standby.fall_behind().await;
        pipeline.produce(2_000).await;
        pipeline.wait_for_rows(pipeline.expected_rows() - 2_000).await;
        let before = pipeline.schema.count(&pipeline.topic).await;

        primary.kill9();
        // The sink must not write until the remaining rows have been counted.
        process.freeze();
        standby.promote().await;
        pipeline.schema = standby_schema;
        let remaining = pipeline.schema.count(&pipeline.topic).await;
        assert!(
            remaining < before,
            "failover {failover}: {remaining} of {before} rows remain, but some should be lost"
        );

        process.thaw();
        pipeline.wait_for_all_rows().await;
        let rewound = || pipeline.schema.value::<i64>(REWOUND);
        eventually_within(TIMEOUT, rewound, |rewound| *rewound >= before - remaining).await;

        primary.follow(&standby).await;
        std::mem::swap(&mut primary, &mut standby);
        pipeline.produce(500).await;
        pipeline.wait_for_all_rows().await;

        // A new process must also find the primary, whether the URL lists the read-only server first or
        // second.
        process.kill9();
        process = pipeline.run();
        pipeline.produce(500).await;
        pipeline.wait_for_all_rows().await;
    }

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}
