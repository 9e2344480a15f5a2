//! Records whose schemas are in the AWS Glue Schema Registry. Glue is simulated on the loopback interface.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use oncesink_test_support::aws::{self, Moto, REGION, glue_answer, glue_frame, serve_glue};
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;
use oncesink_test_support::web;

use crate::harness::{CommandOutput, TIMEOUT, TestDatabase, TestPipeline, command_output};

const AVRO: &str = r#"{"type":"record","name":"Boat","fields":[{"name":"id","type":"long"},
    {"name":"name","type":"string"},{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}}]}"#;
/// The decimal is described as Amazon's converter for Kafka Connect does it.
const JSON: &str = r#"{"$schema":"http://json-schema.org/draft-07/schema#","type":"object","properties":{
    "id":{"type":"integer"},"name":{"type":"string"},"price":{"type":"string","connect.type":"bytes",
    "connect.name":"org.apache.kafka.connect.data.Decimal","connect.parameters":{"scale":"2"}}}}"#;
const SCHEMAS: [(u8, &str, &str); 4] = [
    (1, "AVRO", AVRO),
    (2, "JSON", JSON),
    (3, "PROTOBUF", "syntax = \"proto3\"; message Boat { int64 id = 1; }"),
    (4, "AVRO", r#""long""#),
];
const ROWS: &str = "SELECT concat_ws(' ', id, name, price) FROM boats ORDER BY id";

struct GluePipeline(TestPipeline);

impl GluePipeline {
    async fn new(url: &str, sink_options: &str) -> Self {
        let mut pipeline = TestPipeline::new("glue", 1).await;
        pipeline
            .schema
            .execute("CREATE TABLE boats (id bigint PRIMARY KEY, name text, price numeric(6,2))")
            .await;
        pipeline.kafka_lines = format!(
            "[schema_registry]\nurl = {url:?}\nglue_region = {REGION:?}\nunknown_schema_wait = \"0 s\""
        );
        pipeline.sink_lines = format!("table.table = \"boats\"\n{sink_options}");
        Self(pipeline)
    }

    async fn send(&self, values: impl IntoIterator<Item = Vec<u8>>) {
        self.0.kafka.produce(&self.0.topic, values.into_iter().map(|value| Record::to(0).value(value))).await;
    }

    fn command(&self, line: &str) -> Launch {
        aws::with_credentials(self.0.command(&Vec::from_iter(line.split(' '))))
    }

    async fn run(&self, line: &str) -> CommandOutput {
        command_output(self.command(line).run(TIMEOUT).await)
    }
}

/// Returns an Avro record with the name `Ada` and the price 3.05.
fn avro_boat(id: u8) -> Vec<u8> {
    glue_frame(1, &[id * 2, 6, b'A', b'd', b'a', 4, 1, 49])
}

/// Compresses the payload of a frame as one stored block of zlib.
fn compressed(frame: &[u8]) -> Vec<u8> {
    let (header, payload) = frame.split_at(18);
    let length = u16::try_from(payload.len()).unwrap();
    let (low, high) = payload.iter().fold((1, 0), |(low, high): (u32, u32), byte| {
        let low = (low + u32::from(*byte)) % 65_521;
        (low, (high + low) % 65_521)
    });

    let block = [&[0x78, 1, 1][..], &length.to_le_bytes(), &(!length).to_le_bytes(), payload].concat();
    [&[3, 5][..], &header[2..], &block, &(high << 16 | low).to_be_bytes()].concat()
}

#[tokio::test(flavor = "multi_thread")]
async fn avro_and_json_are_written_and_invalid_frames_are_bad_records() {
    let glue = GluePipeline::new(&serve_glue(SCHEMAS.into()), "on_bad_record = \"dead-letter\"").await;
    let json = |id| glue_frame(2, format!(r#"{{"id":{id},"name":"Bo","price":"ATE="}}"#).as_bytes());
    glue.send([
        avro_boat(1),
        compressed(&avro_boat(2)),
        json(3),
        compressed(&json(4)),
        br#"{"id":5}"#.to_vec(),
    ])
    .await;
    glue.send([
        avro_boat(6)[..10].to_vec(),
        compressed(&avro_boat(7))[..30].to_vec(),
        glue_frame(3, &[0, 8, 8]),
        glue_frame(9, &[2]),
    ])
    .await;

    let output = glue.run("run --until-end").await;

    assert!(output.err.contains("Protobuf schema in AWS Glue"), "{}", output.err);
    assert_eq!(glue.0.schema.texts(ROWS).await, ["1 Ada 3.05", "2 Ada 3.05", "3 Bo 3.05", "4 Bo 3.05", "5"]);
    assert_eq!(
        glue.0.schema.texts("SELECT reason FROM oncesink_dead_letters ORDER BY record_offset").await,
        ["invalid_record", "invalid_record", "invalid_record", "unknown_schema"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_are_decoded_and_the_commands_read_the_records() {
    let options = "table.mode = \"upsert\"\ntable.delete = \"tombstone\"";
    let glue = GluePipeline::new(&serve_glue(SCHEMAS.into()), options).await;
    let keyed = |id: u8| Record::to(0).key(compressed(&glue_frame(4, &[id * 2])));
    let records = [keyed(1).value(compressed(&avro_boat(1))), keyed(2).value(avro_boat(2)), keyed(1)];
    glue.0.kafka.produce(&glue.0.topic, records).await;

    let check = glue.run("check").await.assert_success();
    assert!(check.contains("reachable") && check.contains("(Avro)"), "{check}");
    assert!(glue.run("preview").await.assert_success().contains("Ada"));

    glue.run("run --until-end").await.assert_success();
    assert_eq!(glue.0.schema.texts(ROWS).await, ["2 Ada 3.05"]);
    assert!(glue.run("verify").await.assert_success().contains("equal"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_declared_field_that_a_change_event_omits_is_null() {
    const EVENT: &str = r#"{"type":"object","properties":{"op":{"type":"string"},"after":{"oneOf":[{"type":"null"},
        {"type":"object","properties":{"id":{"type":"integer"},"name":{"oneOf":[{"type":"null"},{"type":"string"}]},
        "homePort":{"oneOf":[{"type":"null"},{"type":"string"}]},
        "state":{"oneOf":[{"type":"null"},{"type":"string"}]}}}]}}}"#;
    let options = "table.format = \"debezium\"\ntable.names = \"snake-case\"";
    let glue = GluePipeline::new(&serve_glue(vec![(1, "JSON", EVENT)]), options).await;
    let added = "ALTER TABLE boats ADD home_port text, ADD state text NOT NULL DEFAULT 'new'";
    glue.0.schema.execute(added).await;

    let event = |id: u8, op: &str, fields: &str| {
        let json = format!(r#"{{"op":"{op}","after":{{"id":{id}{fields}}}}}"#);
        Record::to(0).key(format!(r#"{{"id":{id}}}"#)).value(glue_frame(1, json.as_bytes()))
    };
    let whole = r#","name":"Ada","homePort":"Oslo","price":3"#;
    let records =
        [event(1, "c", whole), event(2, "c", whole), event(1, "u", ""), event(2, "u", r#","name":"Bo""#)];
    glue.0.kafka.produce(&glue.0.topic, records).await;
    glue.run("run --until-end").await.assert_success();

    // The price is not declared and the state is NOT NULL, so both are unchanged.
    let rows = "SELECT concat_ws(' ', id, name, home_port, price, state) FROM boats ORDER BY id";
    assert_eq!(glue.0.schema.texts(rows).await, ["1 3.00 new", "2 Bo 3.00 new"]);
    assert!(glue.run("verify").await.assert_success().contains("equal"));
}

#[tokio::test(flavor = "multi_thread")]
async fn dedupe_reads_its_id_from_compressed_json() {
    let glue = GluePipeline::new(&serve_glue(SCHEMAS.into()), "dedupe = \"value.id\"").await;
    let json = glue_frame(2, br#"{"id":1,"name":"Bo"}"#);
    glue.send([compressed(&json), json]).await;

    glue.run("migrate").await.assert_success();
    glue.run("run --until-end").await.assert_success();

    assert_eq!(glue.0.schema.texts(ROWS).await, ["1 Bo"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sink_waits_while_glue_is_unavailable_or_denies_access() {
    let stage = Arc::new(AtomicUsize::new(0));
    let current = Arc::clone(&stage);
    let url = web::serve(None, move |request| match current.load(Ordering::SeqCst) {
        0 => None,
        1 => Some((400, r#"{"__type":"com.amazon#AccessDeniedException","Message":"secret"}"#.to_owned())),
        _ => glue_answer(&SCHEMAS, request),
    });
    let glue = GluePipeline::new(&url, "on_bad_record = \"dead-letter\"").await;

    glue.run("check").await.assert_failure(3, "does not answer");
    stage.store(1, Ordering::SeqCst);
    let without_keys = aws::without_credentials(glue.0.command(&["check"]));
    command_output(without_keys.run(TIMEOUT).await).assert_failure(3, "there are no AWS credentials");

    glue.send([avro_boat(1)]).await;
    let process = glue.command("run").start();
    process.wait_for_line(|line| line.text.contains("glue:GetSchemaVersion"), TIMEOUT).await;
    stage.store(2, Ordering::SeqCst);
    glue.0.wait_for_rows_in("boats", 1).await;

    assert_eq!(glue.0.schema.count("oncesink_dead_letters").await, 0);
    assert!(!process.text().contains("secret"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn records_of_amazons_serializer_are_read_with_the_schemas_in_moto() {
    let moto = Moto::start().await;
    let glue = GluePipeline::new(moto.url(), "").await;
    for (format, compression, schema, record) in [
        ("AVRO", "NONE", AVRO, r#"{"id":1,"name":"Ada","price":"\u00011"}"#),
        ("AVRO", "ZLIB", AVRO, r#"{"id":2,"name":"Ada","price":"\u00011"}"#),
        ("JSON", "NONE", JSON, r#"{"id":3,"name":"Bo","price":"ATE="}"#),
        ("JSON", "ZLIB", JSON, r#"{"id":4,"name":"Bo","price":"ATE="}"#),
    ] {
        let frames = moto.serialize(format, compression, schema, &[record]).await;
        assert_eq!(frames[0][..2], [3, if compression == "ZLIB" { 5 } else { 0 }]);
        glue.send(frames).await;
    }

    glue.run("check").await.assert_success();
    glue.run("run --until-end").await.assert_success();

    assert_eq!(glue.0.schema.texts(ROWS).await, ["1 Ada 3.05", "2 Ada 3.05", "3 Bo 3.05", "4 Bo 3.05"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn request_has_the_signature_that_botocore_computes() {
    let seen = Arc::new(Mutex::new(Vec::new()));
    let noted = Arc::clone(&seen);
    let url = web::serve(None, move |request| {
        let signed = [request.get("x-amz-date"), &request.body, request.get("authorization")];
        noted.lock().unwrap().push(signed.map(str::to_owned));
        glue_answer(&SCHEMAS, request)
    });

    GluePipeline::new(&url, "").await.run("check").await.assert_success();

    let [time, body, signature] = seen.lock().unwrap()[0].clone();
    assert_eq!(signature, aws::signed_by_botocore(&[&time, REGION, "glue", &url, &body]).await);
}
