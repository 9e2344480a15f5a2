//! A dedicated server is killed or temporarily stopped.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually_within;
use oncesink_test_support::mysql::MysqlServer;

use crate::delivery::faults::outage;
use crate::harness::{Mysql, TIMEOUT, TestDatabase, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_are_written_once_despite_repeated_server_crashes() {
    let server = MysqlServer::start().await;
    let pipeline = TestPipeline::<Mysql>::on_server(&server, "killed", 2).await;
    outage::assert_survives_server_crashes(pipeline, || server.kill9(), async || server.restart().await)
        .await;
}

/// The server flushes its log only occasionally. The running process must notice the commits that a crash
/// loses.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn unflushed_commits_lost_in_a_crash_are_written_again() {
    let lazy = [
        ("innodb_flush_log_at_trx_commit", "0"),
        // The default is one second, which can pass between the last commit and the crash on a busy machine.
        ("innodb_flush_log_at_timeout", "2700"),
    ];
    let server = MysqlServer::start_with(&lazy).await;
    let mut pipeline = TestPipeline::<Mysql>::on_server(&server, "lazy_log", 2).await;
    // The process is suspended while the server restarts. If it lost its partitions in that time, it would
    // forget the offsets that it had committed, and could not notice that they were rewound.
    pipeline.kafka_lines = "session.timeout.ms = 120000".into();
    pipeline.sink_lines = "batch = { rows = 50 }".into();

    let process = pipeline.run();
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;

    // The offset rows themselves must survive, because a partition without its row stops. One durable commit
    // flushes all earlier ones, whereas FLUSH ENGINE LOGS does nothing with this setting.
    for sql in [
        "SET GLOBAL innodb_flush_log_at_trx_commit = 1",
        "CREATE TABLE kept (n integer)",
        "INSERT INTO kept VALUES (1)",
        "SET GLOBAL innodb_flush_log_at_trx_commit = 0",
    ] {
        pipeline.schema.database.execute_as_root(sql).await;
    }

    let rewound = "SELECT count(*) FROM oncesink_events WHERE kind = 'rewound'";
    let (mut lost, mut was_recorded) = (0, false);
    for _ in 0..5 {
        pipeline.produce(1_000).await;
        pipeline.wait_for_rows(pipeline.expected_rows() - 1_000).await;
        let before = pipeline.schema.count(&pipeline.topic).await;
        server.kill9();
        process.freeze();
        server.restart().await;
        lost += (before - pipeline.schema.count(&pipeline.topic).await).max(0);
        process.thaw();
        pipeline.wait_for_all_rows().await;
        // The next crash can lose this event too.
        was_recorded |= pipeline.schema.number(rewound).await > 0;
    }

    assert!(lost > 0, "nothing was lost in five crashes");
    eventually_within(TIMEOUT, || pipeline.schema.number(rewound), |events| was_recorded || *events > 0)
        .await;
}

/// The longest freeze exceeds both our statement timeout and the server's timeout for an idle session.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_are_written_once_despite_repeated_server_freezes() {
    let server = MysqlServer::start().await;
    let mut pipeline = TestPipeline::<Mysql>::on_server(&server, "server_frozen", 2).await;
    pipeline.sink_lines = "timeout = \"1 s\"\nbatch = { rows = 100 }".into();
    pipeline.produce(2_000).await;
    let process = pipeline.run();

    for silence in [1, 3, 12] {
        pipeline.wait_for_rows(1).await;
        server.freeze();
        let began = Instant::now();
        pipeline.produce(1_000).await;
        let silence = Duration::from_secs(silence);
        eventually_within(TIMEOUT, async || began.elapsed(), |passed| *passed >= silence).await;
        server.thaw();
        pipeline.wait_for_all_rows().await;
        pipeline.produce(1_000).await;
    }

    pipeline.wait_for_all_rows().await;
    assert!(process.text().contains("committing again after"), "{}", process.text());
}
