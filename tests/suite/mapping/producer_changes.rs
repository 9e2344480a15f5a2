//! A producer declares a unit, renames a field or changes its type, and no value is lost in silence.

use oncesink_test_support::kafka::Record;
use serde_json::{Value, json};

use crate::harness::{CommandOutput, Sqlite, TIMEOUT, TestDatabase, TestPipeline, command_output, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    a_declared_unit_that_as_would_move_beyond_the_year_9999_makes_the_record_bad,
    #[slow_on(mysql, sqlite)]
    a_unit_is_ignored_for_a_protobuf_timestamp,
    #[ignore = "slow"]
    coalesce_decides_whether_a_null_hides_a_later_field,
);

/// 2026-11-30T12:00:00Z.
const SECONDS: i64 = 1_796_040_000;
const MILLIS: &str = "org.apache.kafka.connect.data.Timestamp";
const MICROS: &str = "io.debezium.time.MicroTimestamp";
const AT_NOON: &str = "SELECT concat(id) FROM t WHERE at BETWEEN '2026-11-30' AND '2026-12-01' ORDER BY id";

async fn pipeline<P: TestDatabase>(columns: &str, options: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("producer", 1).await;
    pipeline.schema.execute(&format!("CREATE TABLE t (id integer PRIMARY KEY, {columns})")).await;
    configure(&mut pipeline, options);
    pipeline
}

fn configure<P>(pipeline: &mut TestPipeline<P>, options: &str) {
    pipeline.sink_lines =
        format!("table = {{ table = 't', mode = 'upsert', key_from = 'value', delete = 'none', {options} }}");
}

async fn produce<P: TestDatabase>(pipeline: &TestPipeline<P>, values: impl IntoIterator<Item = Value>) {
    let records = Vec::from_iter(values.into_iter().map(|value| Record::to(0).value(value.to_string())));
    pipeline.kafka.produce(&pipeline.topic, records).await;
}

/// Returns a Kafka Connect envelope with an ID and one other field.
fn envelope(id: i64, field: Value, value: Value) -> Value {
    let name = field["field"].as_str().unwrap().to_owned();
    let fields = json!([{ "field": "id", "type": "int64" }, field]);
    json!({ "schema": { "type": "struct", "fields": fields }, "payload": { "id": id, name: value } })
}

fn declared_time(id: i64, name: &str, count: i64) -> Value {
    envelope(id, json!({ "field": "at", "type": "int64", "name": name }), json!(count))
}

/// Runs a command that must succeed, and returns all its output on one line.
async fn output<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str) -> String {
    one_line(pipeline.cli(line).await)
}

fn one_line(output: CommandOutput) -> String {
    let text = format!("{} {}", output.out, output.err).replace("\\\"", "\"");
    assert_eq!(output.code, 0, "{text}");
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// Asserts whether both `check` and the log have a warning, and writes the records.
async fn check_and_run<P: TestDatabase>(pipeline: &TestPipeline<P>, warning: &str, is_expected: bool) {
    for line in ["check", "run --until-end"] {
        let text = output(pipeline, line).await;
        assert_eq!(text.contains(warning), is_expected, "{line}: {text}");
    }
}

async fn a_declared_unit_that_as_would_move_beyond_the_year_9999_makes_the_record_bad<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>("at timestamp(6) NULL", "columns.at = { as = 'epoch-ms' }").await;
    let plain = |id: i64| json!({ "id": id, "at": SECONDS * 1000 });
    produce(&pipeline, [plain(1), declared_time(2, MICROS, SECONDS * 1_000_000), plain(3)]).await;

    pipeline.cli("run --until-end").await.assert_failure(4, "its schema declares");
    assert_eq!(pipeline.schema.count("t").await, 1);

    configure(&mut pipeline, "columns.at = { as = 'time' }, times = 'epoch-ms', zone = 'UTC'");
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts(AT_NOON).await, ["1", "2", "3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_declared_unit_that_as_would_move_to_january_1970_needs_a_decision() {
    let mut pipeline = pipeline::<Sqlite>("at timestamp", "columns.at = { as = 'epoch-us' }").await;
    pipeline.sink_lines.push_str("\non_bad_record = 'skip'");
    produce(&pipeline, [declared_time(1, MILLIS, SECONDS * 1000 + 1)]).await;
    pipeline.cli("run --until-end").await.assert_failure(4, "decision early_time: ");

    configure(&mut pipeline, "columns.at = { as = 'time' }, zone = 'UTC'");
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT substr(at, 1, 4) FROM t").await, ["2026"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_more_plausible_declared_unit_is_reported_even_if_few_records_have_it() {
    let pipeline = pipeline::<Sqlite>("at timestamp", "columns.at = { as = 'epoch-us' }").await;
    let plain = (1..=30).map(|id| json!({ "id": id, "at": SECONDS * 1_000_000 }));
    // As a whole minute in 1970, this time does not make its record bad.
    let whole_minute = SECONDS / 60_000 * 60_000_000;
    produce(&pipeline, plain.chain([declared_time(31, MILLIS, whole_minute)])).await;

    check_and_run(&pipeline, "overrides the unit \"epoch-ms\"", true).await;
    assert_eq!(pipeline.schema.texts("SELECT substr(at, 1, 10) FROM t WHERE id = 31").await, ["1970-01-21"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn as_corrects_a_wrongly_declared_unit_without_a_warning() {
    for (unit, count) in [("epoch-s", SECONDS), ("epoch-us", SECONDS * 1_000_000)] {
        let pipeline = pipeline::<Sqlite>("at timestamp", &format!("columns.at = {{ as = '{unit}' }}")).await;
        produce(&pipeline, [declared_time(1, MILLIS, count)]).await;

        check_and_run(&pipeline, "plausible", false).await;
        assert_eq!(pipeline.schema.texts(AT_NOON).await, ["1"]);
    }
}

async fn a_unit_is_ignored_for_a_protobuf_timestamp<P: TestDatabase>() {
    const SCHEMA: &str = r#"syntax = "proto3"; import "google/protobuf/timestamp.proto";
        message Event { int32 id = 1; google.protobuf.Timestamp at = 2; }"#;
    let seconds = (0..5).map(|nth| (SECONDS >> (7 * nth)) as u8 & 0x7f | u8::from(nth < 4) << 7);
    let message = Vec::from_iter(b"\x08\x01\x12\x06\x08".iter().copied().chain(seconds));

    for unit in ["epoch-ms", "epoch-ns"] {
        let options = format!("columns.at = {{ as = '{unit}' }}");
        let mut pipeline = pipeline::<P>("at timestamp(6) NULL", &options).await;
        pipeline.sink_lines.push_str("\nvalue_schema = 'event.proto'");
        pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(message.clone())]).await;

        let run = pipeline.command(&["run", "--until-end"]).file("event.proto", SCHEMA);
        let log = one_line(command_output(run.run(TIMEOUT).await));
        assert!(!log.contains("plausible"), "{log}");
        assert_eq!(pipeline.schema.texts(AT_NOON).await, ["1"], "{unit}");
    }
}

async fn coalesce_decides_whether_a_null_hides_a_later_field<P: TestDatabase>() {
    const FROM: &str = "from = ['value.email', 'value.mail']";
    let values = [
        json!({ "id": 1, "email": null, "mail": "old" }),
        json!({ "id": 2, "email": "new", "mail": "old" }),
        json!({ "id": 3, "mail": "old" }),
        json!({ "id": 4, "email": null, "mail": null }),
        json!({ "id": 5, "email": null }),
        json!({ "id": 6 }),
    ];

    for (option, first) in [(", coalesce = false", "NULL"), (", coalesce = true", "old")] {
        let pipeline = pipeline::<P>("email text", &format!("columns.email = {{ {FROM}{option} }}")).await;
        produce(&pipeline, (1..=6).map(|id| json!({ "id": id, "email": "stored" }))).await;
        produce(&pipeline, values.clone()).await;

        pipeline.run_until_end().await;
        let rows = pipeline.schema.texts("SELECT coalesce(email, 'NULL') FROM t ORDER BY id").await;
        assert_eq!(rows, [first, "new", "old", "NULL", "NULL", "stored"], "{option}");
        pipeline.cli("verify").await.assert_success();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn coalesce_adds_a_renamed_amount_and_needs_a_list() {
    let options = "columns.total = { from = ['value.amount', 'value.sum'], coalesce = true, add = true }";
    let mut pipeline = pipeline::<Sqlite>("total integer NOT NULL", options).await;
    produce(&pipeline, [json!({ "id": 1, "sum": 5 }), json!({ "id": 1, "amount": null, "sum": 7 })]).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.number("SELECT total FROM t").await, 12);

    configure(&mut pipeline, "columns.total = { from = 'value.amount', coalesce = true }");
    pipeline.cli("check").await.assert_failure(2, "coalesce needs a list");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_condition_compares_decimals_and_bytes_after_decoding_them() {
    let decimal = json!({ "field": "x", "type": "bytes", "name": "org.apache.kafka.connect.data.Decimal",
        "parameters": { "scale": "2" } });
    let variable = json!({ "field": "x", "type": "struct", "name": "io.debezium.data.VariableScaleDecimal" });
    let bytes = json!({ "field": "x", "type": "bytes" });
    let text = json!({ "field": "x", "type": "string" });

    // The first value of each case meets the condition, and the second does not.
    let cases = [
        ("0", &decimal, [json!("AA=="), json!("AQ==")]),
        ("[7, 42.5]", &decimal, [json!("EJo="), json!("EJs=")]),
        ("1.5", &variable, [json!({ "scale": 1, "value": "Dw==" }), json!({ "scale": 2, "value": "Dw==" })]),
        ("'D'", &bytes, [json!("RA=="), json!("/w==")]),
        ("{ matches = '^del' }", &bytes, [json!("ZGVsZXRl"), json!("a2VlcA==")]),
        ("{ at_most = 0 }", &bytes, [json!("MA=="), json!("MQ==")]),
        ("'RA=='", &bytes, [json!("RA=="), json!("RQ==")]),
        ("'D'", &text, [json!("D"), json!("RA==")]),
    ];
    for (condition, field, [deleting, keeping]) in cases {
        let options = format!("exclude = ['x'], delete_when = {{ 'value.x' = {condition} }}");
        let pipeline = pipeline::<Sqlite>("note text", &options).await;
        pipeline.schema.execute("INSERT INTO t (id) VALUES (1), (2)").await;
        produce(&pipeline, [envelope(1, field.clone(), deleting), envelope(2, field.clone(), keeping)]).await;

        pipeline.run_until_end().await;
        assert_eq!(pipeline.schema.texts("SELECT concat(id) FROM t").await, ["2"], "{condition}");
    }
}
