//! More than 100,000 headers cannot be read. They stop a sink that reads, forwards or saves them, and no
//! other.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Process;

use super::{command_with_config, sequence_numbers, shut_down, wait_for_log, wait_for_offset, wait_for_stop};
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, command_output, row};

const HEADERS_MAX: usize = 100_000;
const CAUSE: &str = "more than 100,000";

/// Produces three records, whose header `tenant` has the value `t0`, `t1` or `t2`. The first has the most
/// headers that can be read, and the second has one more and the given value.
async fn pipeline_with(name: &str, sink_lines: &str, second_value: &str) -> TestPipeline {
    let mut pipeline = TestPipeline::new(name, 1).await;
    sink_lines.clone_into(&mut pipeline.sink_lines);
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD tenant text", pipeline.topic)).await;

    let contents = [(row(0, 0), HEADERS_MAX), (second_value.to_owned(), HEADERS_MAX + 1), (row(0, 2), 1)];
    let records = contents.into_iter().enumerate().map(|(offset, (value, headers))| {
        let record =
            Record::to(0).key("k").value(value).header("tenant", Some(format!("t{offset}").as_bytes()));
        (1..headers).fold(record, |record, _| record.header("h", None))
    });
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline
}

/// Asserts that the sink stops at the second record, and skips that record as the log advises. Returns the
/// reason of the stop.
async fn skip_after_stop(pipeline: &TestPipeline, process: Process) -> String {
    let reason = wait_for_stop(pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains(CAUSE), "{reason}");
    wait_for_log(&process, &[&format!("{}/0@1 stopped", pipeline.topic), CAUSE]).await;
    wait_for_log(&process, &[&format!("skip ledger {}/0 --expect 1", pipeline.topic)]).await;
    assert_eq!(sequence_numbers(pipeline, &pipeline.topic, 0).await, [0]);
    pipeline.cli("check").await.assert_failure(3, CAUSE);

    pipeline.cli("skip ledger @/0 --expect 1 --reason headers").await.assert_success();
    wait_for_offset(pipeline, &pipeline.topic, 0, 3).await;
    shut_down(process).await;

    assert_eq!(sequence_numbers(pipeline, &pipeline.topic, 0).await, [0, 2]);
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 0);
    reason
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn column_from_a_header_stops_under_every_policy() {
    for policy in ["stop", "skip", "dead-letter"] {
        let lines = format!("on_bad_record = '{policy}'\ntable.columns.tenant = 'header.tenant'");
        let pipeline = pipeline_with("header_column", &lines, &row(0, 1)).await;
        skip_after_stop(&pipeline, pipeline.run()).await;

        let tenants = format!("SELECT tenant FROM \"{}\" ORDER BY seq", pipeline.topic);
        assert_eq!(pipeline.schema.texts(&tenants).await, ["t0", "t2"], "{policy}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn event_id_in_a_header_is_not_taken_for_a_missing_one() {
    let lines = "on_bad_record = 'skip'\ndedupe = 'header:tenant'";
    let pipeline = pipeline_with("header_id", lines, &row(0, 1)).await;
    pipeline.cli("migrate").await.assert_success();
    skip_after_stop(&pipeline, pipeline.run()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_record_is_not_saved_without_its_headers() {
    let pipeline = pipeline_with("header_letter", "on_bad_record = 'dead-letter'", r#"{"seq":"one"}"#).await;
    let reason = skip_after_stop(&pipeline, pipeline.run()).await;
    assert!(reason.contains("seq") && reason.contains("cannot be kept as a dead letter"), "{reason}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sink_that_needs_no_headers_writes_the_record() {
    let lines = "on_bad_record = 'dead-letter'\ntable.columns.note = 'key'\ntable.unknown_fields = 'ignore'";
    let mut pipeline = pipeline_with("header_unused", lines, &row(0, 1)).await;
    pipeline.cli("check").await.assert_success();
    let preview = pipeline.cli("preview").await.assert_success();
    assert!(preview.contains("headers unreadable") && !preview.contains("bad record"));

    pipeline.run_until_end().await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, [0, 1, 2]);
    pipeline.cli("verify ledger").await.assert_success();

    // With a mapping that reads a header, the expected row is unknown.
    pipeline.sink_lines += "\ntable.columns.tenant = 'header.tenant'";
    let verified = pipeline.cli("verify ledger").await;
    assert!(verified.out.contains("@1 (unreadable_headers)"), "{}\n{}", verified.out, verified.err);
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_record_is_skipped_if_its_headers_are_not_needed() {
    let pipeline = pipeline_with("header_skipped", "on_bad_record = 'skip'", r#"{"seq":"one"}"#).await;
    pipeline.run_until_end().await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, [0, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn record_is_not_forwarded_without_its_headers() {
    let TestPipeline { kafka, topic, brokers, .. } = &pipeline_with("header_copy", "", &row(0, 1)).await;
    let copy = kafka.topic("header_copied", 1).await;
    let config = format!(
        "[kafka]\nbrokers = '{brokers}'\n[http]\nlisten = '127.0.0.1:0'\n[sinks.copy]\ntopics = ['{topic}']\n\
         group = '{copy}'\ntarget = {{ kind = 'kafka', topic = '{copy}' }}\n"
    );

    let process = command_with_config(&config, &["run"]).start();
    wait_for_log(&process, &[&format!("{topic}/0@1 stopped"), CAUSE]).await;
    shut_down(process).await;

    let place = format!("{topic}/0");
    for arguments in
        [&["skip", "copy", &place, "--expect", "1", "--reason", "headers"][..], &["run", "--until-end"]]
    {
        command_output(command_with_config(&config, arguments).run(TIMEOUT).await).assert_success();
    }

    kafka.wait_decided(&copy).await;
    let copied = kafka.read_committed(&copy).await;
    let headers = Vec::from_iter(copied.iter().map(|record| (record.header("tenant"), record.headers.len())));
    assert_eq!(headers, [(Some("t0"), HEADERS_MAX), (Some("t2"), 1)]);
}
