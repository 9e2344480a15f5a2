//! Tests that the log contains no record content at any level, and that it consists of JSON lines unless it
//! goes to a terminal.

use oncesink_test_support::eventually;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::{Line, Stream};

use crate::harness::{TIMEOUT, TestPipeline};

const MARKER: &str = "TOP-SECRET-4711";

/// Runs the sink with trace logging until a partition stops, then terminates it and returns its output.
async fn lines_until_stopped(pipeline: &TestPipeline) -> Vec<Line> {
    let process = pipeline
        .command(&["run"])
        .env("RUST_LOG", "oncesink=trace,oncesink_postgres=trace,oncesink_cli=trace,librdkafka=debug,info")
        .start();
    process.wait_for_line(|line| line.text.contains(" stopped: "), TIMEOUT).await;
    eventually(TIMEOUT, || async {
        let stopped =
            pipeline.schema.count("kafka_offsets WHERE state = 'stopped' AND state_reason IS NOT NULL").await;
        (stopped == 1).then_some(())
    })
    .await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);

    process.lines()
}

fn assert_no_marker(label: &str, lines: &[Line]) {
    assert!(
        lines.iter().any(|line| line.text.contains("\"level\":\"DEBUG\"")),
        "all log levels must be enabled"
    );

    for line in lines {
        assert!(!line.text.contains(MARKER), "{label}: {}", line.text);
    }
}

/// Alters the table, produces a good and a bad record, and asserts that the partition stops without revealing
/// them. Their keys, values and headers contain the marker, for which `$` stands in `value`.
async fn assert_stops_without_revealing_content(label: &str, value: &str, alteration: &str) {
    let pipeline = TestPipeline::new("marker", 1).await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" {alteration}", pipeline.topic)).await;
    let good = "{\"note\":\"TOP-SECRET-4711 good\",\"seq\":1}";
    let record = |value: &str| {
        Record::to(0).key(format!("{MARKER} key")).value(value).header("h", Some(MARKER.as_bytes()))
    };
    pipeline.kafka.produce(&pipeline.topic, [record(good), record(&value.replace('$', MARKER))]).await;
    let lines = lines_until_stopped(&pipeline).await;
    assert_no_marker(label, &lines);
    assert_eq!(
        pipeline.schema.count(&format!("\"{}\"", pipeline.topic)).await,
        1,
        "{label}: the good record must be stored"
    );

    // The stored reason and the output of `status` must not contain the marker either.
    let reason: String = pipeline.schema.value("SELECT state_reason FROM kafka_offsets").await;
    assert!(!reason.is_empty() && !reason.contains(MARKER), "{label}: {reason}");

    let status = pipeline.command(&["status"]).run(TIMEOUT).await.1;
    assert!(!status.iter().any(|line| line.text.contains(MARKER)), "{label}: {status:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn conversion_errors_reveal_no_record_content() {
    let cases = [
        ("no JSON", "{\"note\": $", "ALTER seq TYPE bigint"),
        ("no object", "\"$\"", "ALTER seq TYPE bigint"),
        ("no number", "{\"seq\":\"$\"}", "ALTER seq TYPE bigint"),
        ("an unknown field", "{\"other\":\"$\"}", "ALTER seq TYPE bigint"),
        ("too long", "{\"note\":\"$ $ $ $\"}", "ALTER note TYPE varchar(40)"),
        ("no time", "{\"at\":\"$\"}", "ADD at timestamptz"),
        ("no uuid", "{\"id\":\"$\"}", "ADD id uuid"),
    ];

    for (label, value, alteration) in cases {
        assert_stops_without_revealing_content(label, value, alteration).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn database_errors_reveal_no_record_content() {
    let cases = [
        ("23514", "{\"note\":\"$ bad\"}", "ADD CHECK (note NOT LIKE '%bad')"),
        ("23505", "{\"note\":\"TOP-SECRET-4711 good\"}", "ADD UNIQUE (note)"),
        (
            "22012",
            "{\"note\":\"$ divides\"}",
            "ADD CHECK (note NOT LIKE '%divides' OR 1 / (length(note) - length(note)) > 0)",
        ),
    ];

    for (label, value, alteration) in cases {
        assert_stops_without_revealing_content(label, value, alteration).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn trigger_exceptions_reveal_no_record_content() {
    let pipeline = TestPipeline::new("raised", 1).await;
    let (schema, topic) = (pipeline.schema.name(), &pipeline.topic);
    pipeline.schema
        .execute(&format!(
            "CREATE FUNCTION {schema}.refuse() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN RAISE EXCEPTION 'no % here', NEW.note USING DETAIL = NEW.note, HINT = NEW.note; END $$;
             CREATE TRIGGER refuse BEFORE INSERT ON \"{topic}\" FOR EACH ROW EXECUTE FUNCTION {schema}.refuse()"
        ))
        .await;
    let value = format!("{{\"note\":\"{MARKER}\"}}");
    pipeline.kafka.produce(topic, [Record::to(0).key(MARKER).value(value)]).await;
    assert_no_marker("a trigger", &lines_until_stopped(&pipeline).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn log_is_json_when_stderr_is_not_a_terminal() {
    let mut pipeline = TestPipeline::new("json", 1).await;
    pipeline.produce(3).await;
    let (code, lines) = pipeline.command(&["run", "--until-end"]).env("RUST_LOG", "debug").run(TIMEOUT).await;
    assert_eq!(code, 0);

    let logged: Vec<&Line> = lines.iter().filter(|line| line.stream == Stream::Err).collect();
    assert!(logged.len() > 5, "{lines:?}");

    for line in logged {
        let object: serde_json::Value =
            serde_json::from_str(&line.text).unwrap_or_else(|e| panic!("{e}: {}", line.text));
        for key in ["timestamp", "level", "target", "message"] {
            assert!(object[key].is_string(), "{key} in {}", line.text);
        }
    }
}
