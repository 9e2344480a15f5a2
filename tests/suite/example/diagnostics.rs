//! The diagnostics of a custom sink appear in `check` and in the log, according to their severity and their
//! rule.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;

use super::example;
use crate::harness::{TIMEOUT, TestPipeline};

const PROVEN: &str = "one record proves it. Fix it";
const LIKELY: &str = "many records suggest it";
const TAKEOVER: &str = "at a takeover";

/// Returns a topic whose records make the sink report diagnostics of this severity.
async fn pipeline(severity: &str, count: usize) -> TestPipeline {
    let pipeline: TestPipeline = TestPipeline::new("diagnostics", 1).await;
    let records = Vec::from_iter((0..count).map(|_| Record::to(0).value(severity.as_bytes().to_vec())));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline
}

/// Runs a command, and returns its exit code and its output.
async fn command(pipeline: &TestPipeline, policy: &str, command: &str) -> (i32, String) {
    let TestPipeline { topic, brokers, url, .. } = pipeline;
    let config = format!(
        "[kafka]\nbrokers = {brokers:?}\n[sinks.report]\ntopics = [{topic:?}]\ngroup = {topic:?}\n\
         on_bad_record = {policy:?}\ntarget = {{ kind = 'reporting', url = {url:?} }}"
    );
    let program = Launch::new(example("custom_sinks"))
        .file("oncesink.toml", &config)
        .env("ONCESINK_HTTP__LISTEN", "127.0.0.1:0");

    let (code, lines) = program.args(command.split(' ')).run(TIMEOUT).await;
    (code, Vec::from_iter(lines.iter().map(|line| line.text.as_str())).join("\n"))
}

fn line_with<'o>(output: &'o str, text: &str) -> &'o str {
    output.lines().find(|line| line.contains(text)).unwrap_or_else(|| panic!("no {text:?} in {output}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_severity_decides_the_verdict_of_check() {
    for (severity, expected, verdict) in
        [("note", 0, " ok "), ("warning", 0, " WARN "), ("failure", 3, " FIX ")]
    {
        let (code, output) = command(&pipeline(severity, 3).await, "stop", "check").await;

        assert_eq!(code, expected, "{output}");
        assert!(line_with(&output, PROVEN).contains(verdict), "{output}");
        assert!(!output.contains(TAKEOVER), "{output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_sink_logs_what_its_sample_is_large_enough_for() {
    for (severity, count, level) in [("note", 3, "INFO"), ("warning", 50, "WARN")] {
        let (code, output) = command(&pipeline(severity, count).await, "stop", "run --until-end").await;

        assert_eq!(code, 0, "{output}");
        assert!(line_with(&output, PROVEN).contains(level), "{output}");
        let counts = [PROVEN, LIKELY, TAKEOVER].map(|text| output.matches(text).count());
        assert_eq!(counts, [1, usize::from(count >= 10), 0], "{output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_in_the_sample_of_a_new_topic_refuses_the_start() {
    let pipeline = pipeline("failure", 3).await;

    let (code, output) = command(&pipeline, "dead-letter", "run --until-end").await;

    assert_eq!(code, 3, "{output}");
    assert!(output.contains(&format!("sinks.report: topic {}: {PROVEN}", pipeline.topic)), "{output}");
}
