//! Commits that do not wait for the disk, on a file: a machine that crashes takes the end of the log, and the next process reads it again.

use std::fs::File;

use super::harness::Rig;

#[tokio::test(flavor = "multi_thread")]
async fn what_a_crash_takes_from_the_log_is_read_again_on_sqlite() {
    let mut rig = Rig::new("async", 2).await;
    rig.kafka_lines = "group.instance.id = \"one\"".to_owned();
    rig.sink_lines = "batch = { rows = 50 }".to_owned();
    rig.target_keys = ", durability = \"asynchronous\"".to_owned();
    for crash in 1..=3 {
        rig.produce(1_000).await;
        let process = rig.run();
        rig.rows_reach(crash * 1_500).await;
        let before = rig.count().await;
        // Nobody else has the file open: whoever closes it as the last one would write the log into it.
        process.kill9();
        // As after a loss of power: a log without its end, at no border of anything.
        let [log, index] = ["-wal", "-shm"].map(|end| format!("{}{end}", rig.file.path().display()));
        let log = File::options().write(true).open(log).unwrap();
        log.set_len(log.metadata().unwrap().len() * 3 / 4 + 5).unwrap();
        std::fs::remove_file(index).unwrap();
        let left = rig.count().await;
        assert!(left < before, "{left} of {before} rows are left: nothing was lost");
    }
    rig.verb("run --until-end").await.done();
    rig.each_once().await;
}
