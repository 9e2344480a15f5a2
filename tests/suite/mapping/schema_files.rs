//! Avro and Protobuf without a registry, decoded by the schemas in local files.

use oncesink_test_support::kafka::Record;

use crate::harness::{Folder, Sqlite, TestDatabase, TestPipeline};

const ORDER_AVSC: &str = r#"{"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "long"}, {"name": "state", "type": "shop.State"}, {"name": "note", "type": "string"}]}"#;
const STATE_AVSC: &str = r#"{"type": "enum", "name": "shop.State", "symbols": ["NEW", "PAID"]}"#;
const ORDER_PROTO: &str = r#"syntax = "proto3"; package shop;
    import "common/state.proto"; import "google/protobuf/timestamp.proto";
    message OrderKey { int64 id = 1; }
    message Order { int64 id = 1; State state = 2; string note = 3; }"#;
const STATE_PROTO: &str = r#"syntax = "proto3"; package shop; enum State { NEW = 0; PAID = 1; }"#;
const AVRO: &str = "value_schema = { file = 'order.avsc', imports = ['state.avsc'] }";
const COMMAND: &str = "oncesink --config conf/oncesink.toml";
const ROWS: &str = "SELECT concat(id, ' ', state, ' ', note) FROM orders ORDER BY id";
const DEAD_LETTERS: &str =
    "SELECT concat(record_offset, ' ', reason) FROM oncesink_dead_letters ORDER BY record_offset";

/// Returns a folder that has the configuration and the schemas below it, so that their paths are not relative
/// to the working directory.
async fn folder(config: &str) -> Folder {
    let folder = Folder::new();
    folder.assert_output("mkdir -p conf/common", 0, "").await;
    folder.write("conf/order.avsc", ORDER_AVSC).write("conf/state.avsc", STATE_AVSC);
    folder.write("conf/order.proto", ORDER_PROTO).write("conf/common/state.proto", STATE_PROTO);
    folder.write("conf/oncesink.toml", config);
    folder
}

async fn pipeline(lines: &str, records: Vec<Record>) -> (TestPipeline<Sqlite>, Folder) {
    let mut pipeline = TestPipeline::<Sqlite>::create("schema_file", 1).await;
    pipeline.sink_lines = format!("on_bad_record = 'dead-letter'\n{lines}");
    pipeline.kafka.produce(&pipeline.topic, records).await;
    let folder = folder(&pipeline.config()).await;
    folder.assert_output(&format!("{COMMAND} migrate"), 0, "").await;
    (pipeline, folder)
}

#[tokio::test(flavor = "multi_thread")]
async fn avro_without_a_schema_id_works_in_every_command() {
    // The first record begins like one with a schema id, and so does the key, which is not Avro.
    let record = |value: &[u8]| Record::to(0).key(b"\0\0\0\0\x07".to_vec()).value(value.to_vec());
    let records = vec![record(b"\0\0\x08zero"), record(b"\x02\x02\x06one")];
    let (pipeline, folder) =
        pipeline(&format!("{AVRO}\ntable = {{ table = 'orders', create = true }}"), records).await;
    folder.assert_output(&format!("{COMMAND} preview --ddl"), 0, "CREATE TABLE").await;
    folder.assert_output(&format!("{COMMAND} run --until-end"), 0, "").await;
    assert_eq!(pipeline.schema.texts(ROWS).await, ["0 NEW zero", "1 PAID one"]);
    folder.assert_output(&format!("{COMMAND} check"), 0, "file of value_schema (Avro)").await;
    folder.assert_output(&format!("{COMMAND} preview"), 0, "PAID").await;

    folder.write("conf/oncesink.sql", "CREATE TABLE orders (id bigint, state text, note text)");
    folder.write("records.json", r#"{"value_hex":"0202066f6e65"}"#);
    folder.assert_output(&format!("{COMMAND} test --print --whole --records records.json"), 0, "PAID").await;

    folder.assert_output(&format!("{COMMAND} verify"), 0, "2 records replayed").await;
    pipeline.schema.execute("DELETE FROM orders WHERE id = 1").await;
    folder.assert_output(&format!("{COMMAND} verify"), 1, "1 missing").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn avro_that_does_not_fit_is_bad_and_never_guessed() {
    let lines = "value_schema = 'wide.avsc'\ntable = { table = 'orders', unknown_fields = 'ignore' }";
    let mut pipeline = TestPipeline::<Sqlite>::create("schema_file", 1).await;
    pipeline.schema.execute("CREATE TABLE orders (a bigint, e text)").await;
    pipeline.sink_lines = format!("on_bad_record = 'dead-letter'\n{lines}");
    let good: &[u8] = b"\x02\x02\x02\x02\x02x";
    let values: [&[u8]; 7] = [
        good,
        b"\x02\x02\x02\x02\x02xy",
        b"\x02\x02\x02\x02\x04x",
        b"\0\0\0\0\x07\x02\x02\x02\x02\x02x",
        // With the schema id 12, the whole record is also a value: four zeros and a string of six bytes.
        b"\0\0\0\0\x0c\x02\x02\x02\x02\x02x",
        br#"{"a":1,"e":"x"}"#,
        // As Avro, this is four numbers and a string of 17 bytes, whose length is the second quote.
        br#"{"ab":"0123456789abc"}"#,
    ];
    let mut records = Vec::from(values.map(|value| Record::to(0).value(value.to_vec())));
    records.push(Record::to(0).value(good.to_vec()).header("__value_schema_id", Some(&b"\0\0\0\0\x07"[..])));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let fields = ["a", "b", "c", "d"].map(|name| format!(r#"{{"name":"{name}","type":"long"}}"#)).join(",");
    let schema =
        format!(r#"{{"type":"record","name":"R","fields":[{fields},{{"name":"e","type":"string"}}]}}"#);
    let folder = folder(&pipeline.config()).await;
    folder.write("conf/wide.avsc", schema).assert_output(&format!("{COMMAND} run --until-end"), 0, "").await;
    assert_eq!(pipeline.schema.texts("SELECT concat(a, e) FROM orders").await, ["1x"]);
    let bad: Vec<String> = (1..=7).map(|offset| format!("{offset} invalid_record")).collect();
    assert_eq!(pipeline.schema.texts(DEAD_LETTERS).await, bad);
}

#[tokio::test(flavor = "multi_thread")]
async fn protobuf_keys_and_values_are_read_by_their_named_messages() {
    let lines = "key_schema = { file = 'order.proto', message = 'shop.OrderKey' }
        value_schema = { file = 'order.proto', message = 'Order' }
        table = { table = 'orders', create = true, mode = 'upsert', delete = 'tombstone' }";
    let keyed = |id: u8| Record::to(0).key(vec![8, id]);
    let records = vec![
        keyed(1).value(b"\x08\x01\x1a\x03one".to_vec()),
        keyed(2).value(b"\x08\x02\x1a\x03two".to_vec()),
        keyed(1).value(b"\x08\x01\x10\x01\x1a\x03uno".to_vec()),
        keyed(2),
        keyed(3).value(b"\0\0\0\0\x07\0\x08\x03".to_vec()),
        keyed(4).value(b"\x08\x04\x1a".to_vec()),
    ];
    let (pipeline, folder) = pipeline(lines, records).await;
    folder.assert_output(&format!("{COMMAND} run --until-end"), 0, "").await;
    assert_eq!(pipeline.schema.texts(ROWS).await, ["1 PAID uno"]);
    assert_eq!(pipeline.schema.texts(DEAD_LETTERS).await, ["4 invalid_record", "5 invalid_record"]);
    folder.assert_output(&format!("{COMMAND} verify"), 0, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_schema_that_cannot_be_used_is_a_configuration_error() {
    for (lines, expected) in [
        ("value_schema = 'none.avsc'", "cannot read conf/none.avsc"),
        ("value_schema = 'order.json'", "must end in .avsc"),
        ("value_schema = 'order.avsc'", "the schema in conf/order.avsc"),
        ("value_schema = 'order.proto'", "set message to one of"),
        ("key_schema = { file = 'order.proto', message = 'Other' }", "has no message \"Other\""),
        ("value_schema = { file = 'order.proto', message = 'Order', import_paths = [] }", "was not found"),
        ("value_schema = 'cycle.proto'", "form a cycle"),
        ("value_schema = 'state.avsc'\ndedupe = 'value.id'", "dedupe cannot read"),
    ] {
        let config = format!(
            "kafka.brokers = 'localhost:9092'\n[sinks.orders]\ntopics = ['orders']\n{lines}\n\
             target = {{ kind = 'sqlite', url = 'sqlite:shop.db' }}"
        );
        let folder = folder(&config).await;
        folder.write("conf/cycle.proto", "syntax = \"proto3\"; import \"cycle.proto\";");
        let output = folder.assert_output(&format!("{COMMAND} config"), 2, expected).await;
        assert!(output.contains("conf/oncesink.toml:4: sinks.orders."), "{output}");
    }
}

#[tokio::test]
async fn a_protobuf_enum_gives_a_numeric_column_its_number() {
    let folder = Folder::new();
    let proto = "syntax = 'proto3'; enum Kind { NONE = 0; DAY = 1; WEEK = 7; } \
                 message Order { Kind kind = 1; repeated Kind earlier = 2; }";
    let config = "kafka.brokers = 'localhost:9092'
        [sinks.t]
        topics = ['t']
        target = { kind = 'postgres', url = 'postgres://app@localhost/shop' }
        value_schema = { file = 'o.proto', message = 'Order' }
        table.columns.label = 'value.kind'";
    folder.write("o.proto", proto).write("oncesink.toml", config);
    folder.write("oncesink.sql", "CREATE TABLE t (kind smallint, label text, earlier integer[]);");
    folder.write(
        "records",
        ["080712020109", "0809", "120100"].map(|hex| format!("{{\"value_hex\":\"{hex}\"}}\n")).concat(),
    );

    let expected = [
        r#"{"table":"t","insert":{"kind":7,"label":"WEEK","earlier":[1,9]}}"#,
        r#"{"table":"t","insert":{"kind":9,"label":"9","earlier":[]}}"#,
        r#"{"table":"t","insert":{"kind":0,"label":"NONE","earlier":[0]}}"#,
    ];
    folder
        .assert_output("oncesink test --records records --whole --topic t --print", 0, &expected.join("\n"))
        .await;
}
