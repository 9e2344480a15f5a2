//! A primary that dies, and a standby that takes its place without the last commits: read again there, and the old primary is never gone back to.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::{PostgresServer, with_address};

use crate::harness::{PATIENCE, Rig};

/// Rows that a failover took, by what the sink itself recorded.
const REWOUND: &str =
    "SELECT COALESCE(sum(old_offset - new_offset), 0)::bigint FROM oncesink_events WHERE kind = 'rewound'";

#[tokio::test(flavor = "multi_thread")]
async fn a_lagging_standby_is_promoted_under_load_and_what_it_lacks_is_read_again() {
    let (mut primary, mut standby) = {
        let first = PostgresServer::start().await;
        let second = first.standby().await;
        (first, second)
    };
    let mut rig = Rig::on(&primary, "failover", 2).await;
    rig.url = with_address(&rig.url, &format!("{},{}", primary.address(), standby.address()));
    rig.sink_lines = "batch = { rows = 100 }".into();
    let mut process = rig.run();
    // There and back again: the former primary is a standby in between.
    for failover in 1..=2 {
        rig.produce(500).await;
        rig.all_once().await;
        let copied = rig.schema.on(&standby);
        eventually_within(PATIENCE, || copied.count(&rig.topic), |count| *count == rig.expected()).await;
        standby.fall_behind().await;
        rig.produce(2_000).await;
        rig.rows_reach(rig.expected() - 2_000).await;
        let before = rig.schema.count(&rig.topic).await;
        primary.kill9();
        // Nobody writes before the rows were counted.
        process.freeze();
        standby.promote().await;
        rig.schema = copied;
        let left = rig.schema.count(&rig.topic).await;
        assert!(
            left < before,
            "failover {failover}: {left} of {before} rows were there, and nothing was lost"
        );
        process.thaw();
        rig.all_once().await;
        let rewound = || rig.schema.value::<i64>(REWOUND);
        eventually_within(PATIENCE, rewound, |rewound| *rewound >= before - left).await;

        primary.follow(&standby).await;
        std::mem::swap(&mut primary, &mut standby);
        rig.produce(500).await;
        rig.all_once().await;
        // One that comes new meets the read-only server first, or second.
        process.kill9();
        process = rig.run();
        rig.produce(500).await;
        rig.all_once().await;
    }
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}
