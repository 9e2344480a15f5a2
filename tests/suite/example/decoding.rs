//! Custom sinks that decode their records.

#[path = "../../custom_sinks/decoding/payments.rs"]
mod payments;

use std::sync::Arc;

use oncesink::config::{Config, Environment, LibrdkafkaValidator, SinkKind, SupportedKindsAndProperties};
use oncesink::postgres::{Postgres, PostgresConfig};
use oncesink::schemas::{RegistrySettings, Schemas};
use oncesink::{SinkOutcome, SinkSettings, SinkTask};
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;
use oncesink_test_support::registry::{Registry, RegistryMode, RegistryProxy, framed};
use oncesink_test_support::{eventually, unique};

use self::payments::Payments;
use super::example;
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline};

const AVRO: &str = r#"{"type": "record", "name": "Payment", "fields": [
    {"name": "id", "type": "long"},
    {"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 10, "scale": 2}},
    {"name": "paid_at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    {"name": "note", "type": ["null", "string"]}]}"#;
const PROTOBUF: &str = r#"syntax = "proto3"; import "google/protobuf/timestamp.proto";
    message Payment { int64 id = 1; string amount = 2; google.protobuf.Timestamp paid_at = 3; optional string note = 4; }"#;
const JSON_SCHEMA: &str = r#"{"$schema": "http://json-schema.org/draft-07/schema#", "type": "object",
    "properties": {"id": {"type": "integer"}, "amount": {"type": "number"}}}"#;
const CONNECT: &str = r#"{"type": "struct", "fields": [
    {"field": "id", "type": "int64"},
    {"field": "amount", "type": "bytes", "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": "2"}},
    {"field": "paid_at", "type": "int64", "name": "org.apache.kafka.connect.data.Timestamp"},
    {"field": "note", "type": "string", "optional": true}]}"#;

/// Every payment has an id that a float cannot hold, and this time.
const ID: u64 = (1 << 53) + 1;
const SECONDS: u64 = 1_796_026_500;
const ROW: &str = "9007199254740993 42.50 2026-11-30 08:15:00 tip";
const ROWS: &str = "SELECT concat_ws(' ', id, amount, paid_at AT TIME ZONE 'UTC', note) FROM payments";
const DEAD_LETTERS: &str =
    "SELECT concat(record_offset, ' ', reason) FROM oncesink_dead_letters ORDER BY record_offset";

fn varint(number: u64) -> Vec<u8> {
    match number {
        ..0x80 => vec![number as u8],
        _ => [vec![number as u8 | 0x80], varint(number >> 7)].concat(),
    }
}

fn json() -> Vec<u8> {
    format!(r#"{{"id":{ID},"amount":42.50,"paid_at":"2026-11-30T08:15:00Z","note":"tip"}}"#).into()
}

/// Avro doubles a positive number.
fn avro() -> Vec<u8> {
    [&varint(2 * ID)[..], b"\x04\x10\x9a", &varint(2000 * SECONDS), b"\x02\x06tip"].concat()
}

fn protobuf() -> Vec<u8> {
    [b"\x08", &varint(ID)[..], b"\x12\x0542.50\x1a\x06\x08", &varint(SECONDS), b"\x22\x03tip"].concat()
}

async fn register(language: &str, schema: &str) -> u32 {
    Registry::shared().await.register(&unique("payments"), language, schema, &[]).await
}

/// Returns a topic with these values, and a database with the tables of the sinks.
async fn pipeline(values: impl IntoIterator<Item = Vec<u8>>) -> TestPipeline {
    let pipeline = TestPipeline::new("decoding", 1).await;
    pipeline.schema.execute(super::shop::TABLES).await;
    send(&pipeline, values).await;
    pipeline
}

async fn send(pipeline: &TestPipeline, values: impl IntoIterator<Item = Vec<u8>>) {
    let records = Vec::from_iter(values.into_iter().map(|value| Record::to(0).value(value)));
    pipeline.kafka.produce(&pipeline.topic, records).await;
}

/// Returns the command with a sink of this kind.
fn program(pipeline: &TestPipeline, kind: &str, registry: Option<&str>, sink_lines: &str) -> Launch {
    let TestPipeline { topic, brokers, url, .. } = pipeline;
    let section = registry.map(|url| format!("[schema_registry]\nurl = {url:?}\n")).unwrap_or_default();
    let config = format!(
        "[kafka]\nbrokers = {brokers:?}\n{section}[sinks.shop]\ntopics = [{topic:?}]\ngroup = {topic:?}\n\
         on_bad_record = 'dead-letter'\n{sink_lines}\ntarget = {{ kind = {kind:?}, url = {url:?} }}"
    );
    Launch::new(example("custom_sinks"))
        .file("oncesink.toml", &config)
        .env("ONCESINK_HTTP__LISTEN", "127.0.0.1:0")
}

/// Runs the program to the end of its topic, and returns what it printed.
async fn run_until_end(program: Launch) -> String {
    let (code, lines) = program.args(["run", "--until-end"]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
    lines.iter().map(|line| format!("{}\n", line.text)).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_custom_sink_reads_the_same_row_from_every_format() {
    let payload = format!(r#"{{"id":{ID},"amount":"EJo=","paid_at":{SECONDS}000,"note":"tip"}}"#);
    let pipeline = pipeline([
        json(),
        format!(r#"{{"schema":{CONNECT},"payload":{payload}}}"#).into(),
        framed(register("AVRO", AVRO).await, &avro()),
        framed(register("PROTOBUF", PROTOBUF).await, &[vec![0], protobuf()].concat()),
        framed(register("JSON", JSON_SCHEMA).await, &json()),
        br#"{"id":"secret"}"#.to_vec(),
    ])
    .await;
    let log = run_until_end(program(&pipeline, "payments", Some(Registry::shared().await.url()), "")).await;
    assert_eq!(pipeline.schema.texts(ROWS).await, [ROW; 5]);
    assert_eq!(pipeline.schema.texts(DEAD_LETTERS).await, ["5 not_a_number"]);
    assert!(log.contains("expected i64, but found a string") && !log.contains("secret"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_custom_sink_reads_records_with_a_schema_file() {
    for (file, schema, value) in [("payment.avsc", AVRO, avro()), ("payment.proto", PROTOBUF, protobuf())] {
        let pipeline = pipeline([value]).await;
        run_until_end(
            program(&pipeline, "payments", None, &format!("value_schema = {file:?}")).file(file, schema),
        )
        .await;
        assert_eq!(pipeline.schema.texts(ROWS).await, [ROW], "{file}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_registry_outage_makes_no_bad_record_and_no_duplicate_in_a_custom_sink() {
    let front = RegistryProxy::in_front_of(Registry::shared().await);
    front.set_mode(RegistryMode::Unavailable);
    // The sink has inserted the first record when it finds that the second one needs a schema.
    let pipeline = pipeline([json(), framed(register("AVRO", AVRO).await, &avro()), json()]).await;
    let process =
        program(&pipeline, "payments", Some(front.url()), "").env("RUST_LOG", "info").arg("run").start();
    eventually(TIMEOUT, || async { process.text().contains("HTTP 503").then_some(()) }).await;
    assert!(pipeline.schema.count("payments").await < 2);
    front.set_mode(RegistryMode::Healthy);
    pipeline.wait_for_rows_in("payments", 3).await;
    assert_eq!(pipeline.schema.texts(ROWS).await, [ROW; 3]);
    assert_eq!(
        (pipeline.stored_offset(0).await, pipeline.schema.count("oncesink_dead_letters").await),
        (3, 0)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_embedded_task_is_given_its_registry() {
    let pipeline = pipeline([framed(register("AVRO", AVRO).await, &avro())]).await;
    let settings = SinkSettings::of(&pipeline.topic, &pipeline.brokers, &[&pipeline.topic]);
    let store = Postgres::new(PostgresConfig::new(pipeline.url.clone()), &settings.group).unwrap();
    let schemas = Schemas::registry(RegistrySettings::new(Registry::shared().await.url()).unwrap()).unwrap();
    let task = SinkTask::new::<Postgres, Payments>(settings, Arc::new(store), Arc::new(|| Ok(Payments {})));
    let ended = oncesink::run(vec![task.schemas(schemas).until_end(true)], tokio::time::sleep(TIMEOUT)).await;
    assert!(matches!(ended[..], [(_, SinkOutcome::Reached)]), "{ended:?}");
    assert_eq!(pipeline.schema.texts(ROWS).await, [ROW]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_custom_sink_applies_change_events() {
    let key_schema = r#"{"type": "record", "name": "Key", "fields": [{"name": "id", "type": "long"}]}"#;
    let envelope = r#"{"type": "record", "name": "Envelope", "fields": [
        {"name": "after", "type": {"type": "record", "name": "Value", "fields": [
            {"name": "title", "type": "string"}, {"name": "body", "type": "string"}]}},
        {"name": "op", "type": "string"}]}"#;
    let event = |id: u8, value: &str| Record::to(0).key(format!(r#"{{"id":{id}}}"#)).value(value);
    let records = vec![
        Record::to(0)
            .key(framed(register("AVRO", key_schema).await, b"\x02"))
            .value(framed(register("AVRO", envelope).await, b"\x06old\x08long\x02r")),
        event(1, r#"{"op":"u","before":null,"after":{"title":"new","body":"__debezium_unavailable_value"}}"#),
        event(2, r#"{"op":"c","before":null,"after":{"title":"gone","body":""}}"#),
        event(2, r#"{"op":"d","before":{"id":2,"title":null,"body":null},"after":null}"#),
        Record::to(0).key(r#"{"id":2}"#),
        Record::to(0).key(r#"{"serverName":"shop"}"#).value(r#"{"ts_ms":1}"#),
        Record::to(0).value(r#"{"op":"t","before":null,"after":null}"#),
    ];
    let pipeline = pipeline([]).await;
    pipeline.kafka.produce(&pipeline.topic, records).await;
    run_until_end(program(&pipeline, "articles", Some(Registry::shared().await.url()), "")).await;
    assert_eq!(
        pipeline.schema.texts("SELECT concat_ws(' ', id, title, body) FROM articles").await,
        ["1 new long"]
    );
    assert_eq!(pipeline.schema.texts(DEAD_LETTERS).await, ["6 rejected"]);
}

#[test]
fn a_custom_sink_that_writes_to_kafka_may_have_a_schema_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("payment.avsc");
    std::fs::write(&path, AVRO).unwrap();
    let parse = |name| {
        let kinds = [SinkKind {
            name,
            schemes: &[],
            example: "",
            check_url: |_| Ok(()),
            one_writer: true,
            refuses: |_| None,
        }];
        let text = format!(
            "[kafka]\nbrokers = 'localhost:9092'\n[sinks.s]\ntopics = ['t']\nvalue_schema = {path:?}\n\
             target = {{ kind = {name:?} }}"
        );
        Config::parse(
            &text,
            "oncesink.toml",
            &Environment::default(),
            &SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &kinds },
        )
    };
    assert_eq!(parse("totals").unwrap().sinks[0].schemas.files().count(), 1);
    assert!(parse("kafka").unwrap_err().to_string().contains("does not decode records"));
}
