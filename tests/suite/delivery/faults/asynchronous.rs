//! With asynchronous commits, a server crash loses rows and offsets together, and the records are read again.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::PostgresServer;

use super::metric;
use crate::harness::{TIMEOUT, TestPipeline};

const CRASHES: i64 = 4;
const PARTITIONS: i32 = 2;

/// Returns the number of records that crashes lost, according to the events that the sink recorded.
const REWOUND: &str =
    "SELECT COALESCE(sum(old_offset - new_offset), 0)::bigint FROM oncesink_events WHERE kind = 'rewound'";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn commits_lost_in_crashes_of_the_server_are_read_again() {
    let server = PostgresServer::start_with_volatile_async_commits().await;
    let mut pipeline = TestPipeline::on_postgres(&server, "async", PARTITIONS).await;
    pipeline.target_options = ", durability = \"asynchronous\"".into();
    pipeline.sink_lines = "batch = { rows = 100 }".into();
    pipeline.produce(500).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;

    let mut lost = 0;
    for crash in 1..=CRASHES {
        let wal_writer = server.stop_log_writer().await;
        pipeline.produce(2_000).await;
        // All crashes but the last happen while the sink is writing. At the last one the partitions are idle,
        // so the sink must notice the loss without a new record.
        let enough =
            if crash == CRASHES { pipeline.expected_rows() } else { pipeline.expected_rows() - 2_500 };
        pipeline.wait_for_rows(enough).await;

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
        pipeline.wait_for_all_rows().await;
        let rewound = || pipeline.schema.value::<i64>(REWOUND);
        eventually_within(TIMEOUT, rewound, |rewound| *rewound >= lost).await;
    }

    assert!(metric::sum(&address, "oncesink_rewound_total", &[]).await >= 1.0, "{}", process.text());
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}
