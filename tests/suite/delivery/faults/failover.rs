//! A standby that lacks the last commits is promoted. The sink writes those records again, and never returns
//! to the old primary.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::{PostgresServer, with_address};

use crate::harness::{PATIENCE, TestPipeline};

/// Rows that a failover took, by what the sink itself recorded.
const REWOUND: &str =
    "SELECT COALESCE(sum(old_offset - new_offset), 0)::bigint FROM oncesink_events WHERE kind = 'rewound'";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_lagging_standby_is_promoted_under_load_and_what_it_lacks_is_read_again() {
    let (mut primary, mut standby) = {
        let first = PostgresServer::start().await;
        let second = first.standby().await;
        (first, second)
    };
    let mut pipeline = TestPipeline::on(&primary, "failover", 2).await;
    pipeline.url = with_address(&pipeline.url, &format!("{},{}", primary.address(), standby.address()));
    pipeline.sink_lines = "batch = { rows = 100 }".into();
    let mut process = pipeline.run();
    // There and back again: the former primary is a standby in between.
    for failover in 1..=2 {
        pipeline.produce(500).await;
        pipeline.all_once().await;
        let copied = pipeline.schema.on(&standby);
        eventually_within(PATIENCE, || copied.count(&pipeline.topic), |count| *count == pipeline.expected())
            .await;
        standby.fall_behind().await;
        pipeline.produce(2_000).await;
        pipeline.rows_reach(pipeline.expected() - 2_000).await;
        let before = pipeline.schema.count(&pipeline.topic).await;
        primary.kill9();
        // Nobody writes before the rows were counted.
        process.freeze();
        standby.promote().await;
        pipeline.schema = copied;
        let left = pipeline.schema.count(&pipeline.topic).await;
        assert!(
            left < before,
            "failover {failover}: {left} of {before} rows were there, and nothing was lost"
        );
        process.thaw();
        pipeline.all_once().await;
        let rewound = || pipeline.schema.value::<i64>(REWOUND);
        eventually_within(PATIENCE, rewound, |rewound| *rewound >= before - left).await;

        primary.follow(&standby).await;
        std::mem::swap(&mut primary, &mut standby);
        pipeline.produce(500).await;
        pipeline.all_once().await;
        // One that comes new meets the read-only server first, or second.
        process.kill9();
        process = pipeline.run();
        pipeline.produce(500).await;
        pipeline.all_once().await;
    }
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}
