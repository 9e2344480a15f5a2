//! The sink keeps running if its log cannot be written or is not being read.

use crate::harness::{MockPipeline, Sqlite, TIMEOUT, command_output};

/// Shell commands that create a full pipe from which no process reads.
const FULL_PIPE: &str = "mkfifo full; exec 3<>full; dd if=/dev/zero of=full bs=65536 count=1 2>/dev/null;";

#[tokio::test(flavor = "multi_thread")]
async fn the_sink_keeps_running_if_its_log_cannot_be_written() {
    let pipeline = MockPipeline::<Sqlite>::new("log_full", 100).await;
    let full_disk = pipeline.shell("exec $oncesink run 2>/dev/full").start();
    pipeline.wait_for_rows(100).await;
    pipeline.produce(100..200);
    pipeline.wait_for_rows(200).await;
    full_disk.terminate();
    assert_eq!(full_disk.wait_exit(TIMEOUT).await, 0);

    // The reader exits after the first line, like a log collector that is restarted.
    pipeline.produce(200..300);
    let script = "{ { $oncesink run --until-end 2>&1 >&3; echo code $? >&3; } | head -n 1 >/dev/null; } 3>&1";
    let output = command_output(pipeline.shell(script).run(TIMEOUT).await).assert_success();
    assert_eq!(output, "code 0");
    pipeline.wait_for_rows(300).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_sink_keeps_running_if_its_log_is_not_read() {
    let pipeline = MockPipeline::<Sqlite>::new("log_unread", 100).await;
    let unread = pipeline.shell(&format!("{FULL_PIPE} exec $oncesink run 2>full")).start();
    pipeline.wait_for_rows(100).await;
    pipeline.produce(100..200);
    pipeline.wait_for_rows(200).await;
    unread.terminate();
    assert_eq!(unread.wait_exit(TIMEOUT).await, 0, "the process must exit on SIGTERM");

    let refused = pipeline.shell(&format!("{FULL_PIPE} exec $oncesink status --config nowhere.toml 2>full"));
    assert_eq!(refused.run(TIMEOUT).await.0, 2, "the process must exit even if its error is not read");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_log_lines_are_flushed_before_exit() {
    let pipeline = MockPipeline::<Sqlite>::new("log_last", 10).await;
    let output = pipeline.cli("run --until-end").await;
    assert!(output.err.contains("the end is reached"), "{}", output.err);
    let last: Vec<&str> = output.err.lines().rev().take(2).collect();
    assert!(last[1].contains("s: stopped; the offsets of all written records"), "{}", output.err);
    assert!(last[0].contains("10 records in total"), "{}", output.err);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_disk_on_stdout_is_an_error_but_a_closed_pipe_is_not() {
    let pipeline = MockPipeline::<Sqlite>::new("answer", 1).await;
    for subcommand in ["status", "config --resolved", "config --resolved --json"] {
        let full = command_output(
            pipeline.shell(&format!("exec $oncesink {subcommand} >/dev/full")).run(TIMEOUT).await,
        );
        full.assert_failure(3, "the result could not be written to standard output: No space left on device");

        let script = format!("{{ {{ sleep 0.2; $oncesink {subcommand}; echo code $? >&3; }} | true; }} 3>&1");
        assert_eq!(
            command_output(pipeline.shell(&script).run(TIMEOUT).await).assert_success(),
            "code 0",
            "{subcommand}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupt_logs_only_that_the_stop_begins_and_that_it_has_ended() {
    let pipeline = MockPipeline::<Sqlite>::new("log_interrupt", 10).await;
    let process = pipeline.shell("exec $oncesink run").start();
    pipeline.wait_for_rows(10).await;
    process.interrupt();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
    process.wait_for_line(|line| line.text.contains("s: stopped;"), TIMEOUT).await;

    let log = process.text();
    assert_eq!(log.matches(": stopping").count(), 1, "{log}");
}
