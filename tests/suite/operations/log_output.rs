//! The sink keeps running if its log cannot be written or is not being read.

use crate::harness::{MockPipeline, Sqlite, TIMEOUT, command_output};

/// A pipe that is full, and of which nobody reads.
const FULL: &str = "mkfifo full; exec 3<>full; dd if=/dev/zero of=full bs=65536 count=1 2>/dev/null;";

#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_cannot_be_written_ends_nothing() {
    let pipeline = MockPipeline::<Sqlite>::new("log_full", 100).await;
    let full_disk = pipeline.shell("exec $oncesink run 2>/dev/full").start();
    pipeline.wait_for_rows(100).await;
    pipeline.produce(100..200);
    pipeline.wait_for_rows(200).await;
    full_disk.terminate();
    assert_eq!(full_disk.wait_exit(TIMEOUT).await, 0);

    // Whoever reads ends after the first line, as a collector that is restarted.
    pipeline.produce(200..300);
    let script = "{ { $oncesink run --until-end 2>&1 >&3; echo code $? >&3; } | head -n 1 >/dev/null; } 3>&1";
    let said = command_output(pipeline.shell(script).run(TIMEOUT).await).assert_success();
    assert_eq!(said, "code 0");
    pipeline.wait_for_rows(300).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_nobody_reads_stops_nothing() {
    let pipeline = MockPipeline::<Sqlite>::new("log_unread", 100).await;
    let unread = pipeline.shell(&format!("{FULL} exec $oncesink run 2>full")).start();
    pipeline.wait_for_rows(100).await;
    pipeline.produce(100..200);
    pipeline.wait_for_rows(200).await;
    unread.terminate();
    assert_eq!(unread.wait_exit(TIMEOUT).await, 0, "SIGTERM is obeyed");

    let refused = pipeline.shell(&format!("{FULL} exec $oncesink status --config nowhere.toml 2>full"));
    assert_eq!(refused.run(TIMEOUT).await.0, 2, "an error that nobody reads ends the process as well");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_lines_are_written() {
    let pipeline = MockPipeline::<Sqlite>::new("log_last", 10).await;
    let ended = pipeline.cli("run --until-end").await;
    assert!(ended.err.contains("the end is reached"), "{}", ended.err);
    let last: Vec<&str> = ended.err.lines().rev().take(2).collect();
    assert!(last[1].contains("s: stopped; the offsets of all written records"), "{}", ended.err);
    assert!(last[0].contains("10 records in total"), "{}", ended.err);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_that_cannot_be_written_is_an_error_and_one_that_nobody_wants_is_none() {
    let pipeline = MockPipeline::<Sqlite>::new("answer", 1).await;
    for verb in ["status", "config --resolved", "config --resolved --json"] {
        let full =
            command_output(pipeline.shell(&format!("exec $oncesink {verb} >/dev/full")).run(TIMEOUT).await);
        full.assert_failure(3, "the result could not be written to standard output: No space left on device");
        let script = format!("{{ {{ sleep 0.2; $oncesink {verb}; echo code $? >&3; }} | true; }} 3>&1");
        assert_eq!(
            command_output(pipeline.shell(&script).run(TIMEOUT).await).assert_success(),
            "code 0",
            "{verb}"
        );
    }
}
