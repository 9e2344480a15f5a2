//! With asynchronous commits, a server crash loses rows and offsets together, and the records are read again.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::PostgresServer;

use super::metric;
use crate::harness::{PATIENCE, TestPipeline};

const CRASHES: i64 = 4;
const PARTITIONS: i32 = 2;

/// Returns the number of records that crashes lost, according to the events that the sink recorded.
const REWOUND: &str =
    "SELECT COALESCE(sum(old_offset - new_offset), 0)::bigint FROM oncesink_events WHERE kind = 'rewound'";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn commits_lost_in_crashes_of_the_server_are_read_again() {
    let server = PostgresServer::start_forgetful().await;
    let mut pipeline = TestPipeline::on(&server, "async", PARTITIONS).await;
    pipeline.target_keys = ", durability = \"asynchronous\"".into();
    pipeline.sink_lines = "batch = { rows = 100 }".into();
    pipeline.produce(500).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.all_once().await;

    let mut lost = 0;
    for crash in 1..=CRASHES {
        let wal_writer = server.stop_log_writer().await;
        pipeline.produce(2_000).await;
        // All crashes but the last happen while the sink is writing. At the last one the partitions are idle,
        // so the sink must notice the loss without a new record.
        let enough = if crash == CRASHES { pipeline.expected() } else { pipeline.expected() - 2_500 };
        pipeline.rows_reach(enough).await;

        server.kill9();
        // The sink must not write until the remaining rows have been counted.
        process.freeze();
        drop(wal_writer);
        server.restart().await;
        let remaining = pipeline.schema.count(&pipeline.topic).await;
        assert!(
            remaining < enough,
            "crash {crash}: {remaining} of {enough} rows remain, but some should be lost"
        );
        lost += enough - remaining;

        process.thaw();
        pipeline.all_once().await;
        let rewound = || pipeline.schema.value::<i64>(REWOUND);
        eventually_within(PATIENCE, rewound, |rewound| *rewound >= lost).await;
    }

    assert!(metric::sum(&address, "oncesink_rewound_total", &[]).await >= 1.0, "{}", process.text());
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}
