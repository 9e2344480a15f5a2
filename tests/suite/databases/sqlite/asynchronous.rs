//! With asynchronous commits, a machine crash loses the end of the WAL. The next process rewrites those
//! records.

use std::fs::File;

use crate::harness::{Sqlite, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn commits_lost_from_the_wal_are_written_again_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::create("async", 2).await;
    pipeline.kafka_lines = "group.instance.id = \"one\"".to_owned();
    pipeline.sink_lines = "batch = { rows = 50 }".to_owned();
    pipeline.target_options = ", durability = \"asynchronous\"".to_owned();

    for crash in 1..=3 {
        pipeline.produce(1_000).await;
        let process = pipeline.run();
        pipeline.wait_for_rows(crash * 1_500).await;
        let before = pipeline.count().await;
        // No other connection may be open, because the last one to close would checkpoint the WAL.
        process.kill9();

        // Cut the WAL off at an arbitrary byte, as a power failure could.
        let [log, index] =
            ["-wal", "-shm"].map(|end| format!("{}{end}", pipeline.schema.file.path().display()));
        let log = File::options().write(true).open(log).unwrap();
        log.set_len(log.metadata().unwrap().len() * 3 / 4 + 5).unwrap();
        std::fs::remove_file(index).unwrap();
        let left = pipeline.count().await;
        assert!(left < before, "{left} of {before} rows are left: nothing was lost");
    }

    pipeline.cli("run --until-end").await.assert_success();
    pipeline.assert_exactly_once().await;
}
