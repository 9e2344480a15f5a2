//! Commits that do not wait for the disk: what a crash of the server takes, it takes as rows and offset together, and it is read again.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::PostgresServer;

use super::metric;
use crate::harness::{PATIENCE, Rig};

const CRASHES: i64 = 4;
const PARTITIONS: i32 = 2;

/// What the product itself says that it lost.
const REWOUND: &str =
    "SELECT COALESCE(sum(old_offset - new_offset), 0)::bigint FROM oncesink_events WHERE kind = 'rewound'";

#[tokio::test(flavor = "multi_thread")]
async fn commits_lost_in_crashes_of_the_server_are_read_again() {
    let server = PostgresServer::start_forgetful().await;
    let mut rig = Rig::on(&server, "async", PARTITIONS).await;
    rig.target_keys = ", durability = \"asynchronous\"".into();
    rig.sink_lines = "batch = { rows = 100 }".into();
    rig.produce(500).await;
    let process = rig.run();
    let address = metric::address(&process).await;
    rig.all_once().await;
    let mut lost = 0;
    for crash in 1..=CRASHES {
        let log = server.stop_log_writer().await;
        rig.produce(2_000).await;
        // In the middle of the work, but for the last one: then the partitions are at rest, and nothing that comes would show the loss.
        let enough = if crash == CRASHES { rig.expected() } else { rig.expected() - 2_500 };
        rig.rows_reach(enough).await;
        server.kill9();
        // Nobody writes before the rows were counted.
        process.freeze();
        drop(log);
        server.restart().await;
        let left = rig.schema.count(&rig.topic).await;
        assert!(left < enough, "crash {crash}: {left} of {enough} rows were there, and nothing was lost");
        lost += enough - left;
        process.thaw();
        rig.all_once().await;
        let rewound = || rig.schema.value::<i64>(REWOUND);
        eventually_within(PATIENCE, rewound, |rewound| *rewound >= lost).await;
    }
    assert!(metric::sum(&address, "oncesink_rewound_total", &[]).await >= 1.0, "{}", process.text());
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}
