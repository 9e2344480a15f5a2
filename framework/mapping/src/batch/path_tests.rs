//! Tests that send records through the whole record path, into a table whose cells are their JSON.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use oncesink_engine::schemas::{Language, RegisteredSchema, RegistrySettings, SchemaId, Schemas};
use oncesink_engine::{Batch, Part, Reason, SinkError, SliceBuilder, TopicPartition};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use crate::batch::encode::SinkMappings;
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::row::records::RecordReader;
use crate::table::column::{AcceptedValueKind, Cell, Column, Table};
use crate::table::typed::TypedValue;
use crate::value::{self, ColumnReadOptions, ConversionError};

#[derive(Debug)]
struct EchoTable {
    columns: Vec<Column>,
    typed: AtomicUsize,
}

impl Table for EchoTable {
    fn display(&self) -> String {
        "t".to_owned()
    }

    fn columns(&self) -> &[Column] {
        &self.columns
    }

    fn encode(
        &self,
        _: usize,
        cell: Cell<'_>,
        _: &ColumnReadOptions,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        match cell {
            Cell::Json("13") => return Err(ConversionError::new(Reason::OutOfRange, "a number")),
            Cell::Json(raw) => out.extend(raw.bytes()),
            Cell::Bytes(bytes) => out.extend(hex::encode(bytes).bytes()),
        }
        Ok(())
    }

    /// Declines numbers from 2 on, and leaves bytes behind that the caller must remove.
    fn encode_typed(&self, _: usize, value: TypedValue<'_>, out: &mut Vec<u8>) -> bool {
        self.typed.fetch_add(1, Ordering::Relaxed);
        let TypedValue::Int(number) = value else { return false };
        out.extend(number.to_string().bytes());
        number < 2
    }

    fn check_key(&self, _: &[usize]) -> Result<(), String> {
        Ok(())
    }

    fn json_types(&self) -> &'static str {
        "none"
    }
}

/// Returns schemas with ids from 1: five records of optional numbers, and then a bare number.
fn schemas() -> Schemas {
    let record = |fields: &str| {
        let fields: Value =
            fields.split(' ').map(|name| json!({"name": name, "type": ["null", "int"]})).collect();
        json!({"type": "record", "name": "R", "fields": fields})
    };
    let all = ["id", "id a", "b a", "a x", "id b"].map(record).into_iter().chain([json!("int")]);
    Schemas::fixed(
        (1..)
            .map(SchemaId::Number)
            .zip(all.map(|schema| RegisteredSchema::new(Language::Avro, schema.to_string(), vec![]))),
    )
}

type KeyAndValue = (Option<Vec<u8>>, Option<Vec<u8>>);

fn avro(schema: u8, bytes: &[u8]) -> Option<Vec<u8>> {
    Some([&[0, 0, 0, 0, schema], bytes].concat())
}

#[derive(Debug, Default, PartialEq)]
struct EncodeOutcome {
    rows: Vec<String>,
    /// Everything else that a connector receives.
    rest: String,
    bad: Vec<(i64, &'static str, String)>,
}

/// Returns the outcome, and the number of typed values that the table was offered.
fn encode(section: &Value, records: &[KeyAndValue], schemas: &Schemas) -> (EncodeOutcome, usize) {
    encode_with_headers(section, records, schemas, &[])
}

fn mappings_and_batch(
    section: &Value,
    records: &[KeyAndValue],
    headers: &[(&str, &[u8])],
) -> (Arc<EchoTable>, SinkMappings, Batch) {
    let columns = ["id", "a", "b", "raw"].map(|name| Column {
        name: name.to_owned(),
        type_name: "any".to_owned(),
        takes: if name == "raw" { AcceptedValueKind::Bytes } else { AcceptedValueKind::Plain },
        not_null: name == "a",
        required: name == "a",
        insert_only: false,
        insertable: true,
        updatable: true,
    });
    let table = Arc::new(EchoTable { columns: columns.into(), typed: AtomicUsize::new(0) });
    let mut mappings = SinkMappings::default();
    mappings
        .add("t", Mapping::compile(serde_json::from_value(section.clone()).unwrap(), table.clone()).unwrap());
    let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
    for (offset, (key, value)) in (0..).zip(records) {
        let headers = headers.iter().map(|(name, value)| (name.as_bytes(), Some(*value)));
        slice.push(offset, None, None, key.as_deref(), value.as_deref(), headers);
    }
    (table, mappings, Batch::new(vec![Part::whole(Arc::new(slice.build()))]))
}

fn encode_with_headers(
    section: &Value,
    records: &[KeyAndValue],
    schemas: &Schemas,
    headers: &[(&str, &[u8])],
) -> (EncodeOutcome, usize) {
    let (table, mappings, batch) = mappings_and_batch(section, records, headers);
    schemas.serve(batch.parts());
    let mut outcome = EncodeOutcome::default();
    match mappings.encode(&batch) {
        Ok(planned) => {
            outcome.rest = format!("{:?}", planned.written);
            for (_, changes) in &planned.targets {
                outcome.rest += &format!("{:?}{}", changes.all_rows, changes.updates().count());
                for chosen in changes.groups().chain(changes.updates()).chain([changes.deletes()]) {
                    let cells =
                        |nth| chosen.cells(nth).map(|cell| String::from_utf8_lossy(cell.unwrap_or(b"-")));
                    outcome
                        .rows
                        .extend((0..chosen.len()).map(|nth| cells(nth).collect::<Vec<_>>().join("|")));
                    outcome.rest += &format!("{:?}{:?}", chosen.group.columns, chosen.sources);
                }
            }
        }
        Err(SinkError::Bad(bad)) => {
            outcome.bad = bad.into_iter().map(|bad| (bad.offset, bad.code(), bad.message)).collect()
        }
        Err(other) => panic!("{other}"),
    }
    (outcome, table.typed.load(Ordering::Relaxed))
}

fn sections() -> Vec<Value> {
    vec![
        json!({}),
        json!({"unknown_fields": "ignore", "columns": {"id": "offset", "b": ["value.x", "value.b", "key"]}}),
        json!({"mode": "insert-ignore", "columns": {"b": {"from": "value.b", "optional": true}}}),
        json!({"mode": "upsert", "key": ["id"], "delete": "tombstone"}),
        json!({"unknown_fields": "ignore"}),
        json!({"names": "ignore-case", "mode": "upsert", "key": ["id"], "delete": "tombstone"}),
        json!({"names": "snake-case", "unknown_fields": "ignore", "columns": {"b": "value.A"}}),
        json!({"mode": "update", "key": ["id"], "delete": "tombstone"}),
        json!({"mode": "upsert", "key": ["id"], "key_from": "value", "delete": "none"}),
    ]
}

#[test]
fn no_part_of_a_change_event_in_avro_is_printed() {
    let record = |name: &str, fields: &[(&str, Value)]| {
        let fields = Vec::from_iter(fields.iter().map(|(name, of)| json!({"name": name, "type": of})));
        json!({"type": "record", "name": name, "fields": fields})
    };
    let row = record("Row", &[("id", json!("int")), ("a", json!("int"))]);
    let source = record("Source", &[("connector", json!("string")), ("lsn", json!("long"))]);
    let parts = [("before", json!(["null", row])), ("after", json!(["null", "Row"])), ("source", source)];
    let event = record("Envelope", &[&parts[..], &[("op", json!("string"))]].concat());
    let schema = RegisteredSchema::new(Language::Avro, event.to_string(), vec![]);
    let schemas = Schemas::fixed([(SchemaId::Number(1), schema)]);

    let update = avro(1, b"\x02\x02\x04\x02\x02\x06\x0aother\x08\x02u");
    let delete = avro(1, b"\x02\x02\x06\x00\x0aother\x0a\x02d");
    let records = [update, delete].map(|value| (Some(br#"{"id":1}"#.to_vec()), value));

    for section in [
        json!({"format": "debezium", "key": ["id"]}),
        json!({"format": "debezium", "mode": "insert"}),
        json!({"format": "debezium", "key": ["id"], "when": {"value.source.connector": "other"},
            "columns": {"b": "value.source.lsn"}}),
    ] {
        let (_, mappings, batch) = mappings_and_batch(&section, &records, &[]);
        schemas.serve(batch.parts());
        let arena = RecordArena::default();
        let mut reader = RecordReader::new(mappings.topic("t").unwrap(), &arena);

        let mut objects = Vec::new();
        for record in batch.records() {
            let outcome = reader.read(&record, |step, _| {
                let values = &step.input.value.unwrap().object().unwrap().values;
                objects.extend(values.iter().copied().filter(value::Value::is_object));
                Ok(())
            });
            outcome.unwrap();
        }

        let is_unprinted = |object| matches!(object, value::Value::Object(typed) if !typed.is_printed());
        assert_eq!(Vec::from_iter(objects.into_iter().map(is_unprinted)), [true; 5], "{section}");
    }
}

fn sent() -> impl Strategy<Value = KeyAndValue> {
    let key = select(vec![
        None,
        Some(b"1".to_vec()),
        avro(6, &[4]),
        avro(1, &[2, 2]),
        avro(1, &[0]),
        avro(2, &[2, 2, 0]),
        avro(9, &[]),
    ]);
    let field = || select(vec![&[0][..], &[2, 2], &[2, 2], &[2, 4], &[2, 26], &[2]]);
    let value =
        (1..8_u8, field(), field()).prop_map(|(schema, one, other)| avro(schema, &[one, other].concat()));
    (key, prop_oneof![8 => value, 1 => Just(None), 4 => plain().prop_map(Some)])
}

/// Generates JSON of only a few shapes, so that most records have a known one.
fn plain() -> impl Strategy<Value = Vec<u8>> {
    let usual = select(vec![r#"{"id":%,"a":%}"#, r#"{ "b": %, "\u0061": % } "#]);
    let odd = select(vec![
        r#"{"id":%,"b":%}"#,
        r#"{"id":%,"x":%}"#,
        r#"{"ID":%,"A":%}"#,
        r#"{"A":%,"a":%,"B":7}"#,
        r#"{"Id":%,"ID":%,"a":7}"#,
        r#"{"id":%,"a":%,"b":"__debezium_unavailable_value"}"#,
        r#"{"id":%,"a":%,"b":7}"#,
        r#"{"id":%,"a":%,"a":7}"#,
        r#"{"id":%,"a":%}{"id":1,"a":7}"#,
        r#"{"id":%,"a":%"#,
        r#"{"schema":null,"payload":{"id":%,"a":%}}"#,
    ]);
    let field =
        || select(vec!["1", "1", "1", "2", "13", "-0", "1.0", "null", r#""\u0031""#, "[1, {}]", "01"]);
    (prop_oneof![3 => usual, 1 => odd], field(), field())
        .prop_map(|(shape, one, other)| shape.replacen('%', one, 1).replacen('%', other, 1).into_bytes())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_record_is_accepted_or_rejected_whatever_records_came_before_it(section in select(sections()), records in prop::collection::vec(sent(), 12)) {
        let schemas = schemas();
        let (together, _) = encode(&section, &records, &schemas);
        let mut alone = Vec::new();
        for (offset, record) in (0..).zip(&records) {
            let (outcome, _) = encode(&section, std::slice::from_ref(record), &schemas);
            alone.extend(outcome.bad.into_iter().map(|(_, code, message)| (offset, code, message)));
        }
        // Only within a batch can an update find that its row has just been deleted.
        let bad = Vec::from_iter(together.bad.into_iter().filter(|(_, code, _)| *code != "missing_row"));
        prop_assert_eq!(bad, alone);
    }

    #[test]
    fn a_record_touches_the_same_rows_whatever_records_came_before_it(section in select(sections()), records in prop::collection::vec(sent(), 12)) {
        let (_, mappings, batch) = mappings_and_batch(&section, &records, &[]);
        schemas().serve(batch.parts());
        let records = Vec::from_iter(batch.records());

        for find in [SinkMappings::record_touches, SinkMappings::letter_touches] {
            let alone = Vec::from_iter(records.chunks(1).flat_map(|record| find(&mappings, record)));
            prop_assert_eq!(format!("{:?}", find(&mappings, &records)), format!("{alone:?}"));
        }
    }
}

#[test]
fn plain_rows_reach_the_connector_as_typed_values() {
    for section in sections() {
        for value in [avro(2, &[2, 2, 2, 4]), Some(br#"{"id":1,"a":2}"#.to_vec())] {
            let (outcome, typed) = encode(&section, &[(avro(1, &[2, 2]), value)], &schemas());
            assert!(outcome.rows.len() == 1 && typed > 0, "{section}: {outcome:?}");
        }
    }
}

#[test]
fn nested_rows_conditions_and_change_events_reach_the_connector_as_typed_values() {
    let event = br#"{"op":"c","source":{},"after":{"id":1,"a":1}}"#;
    for (section, value) in [
        (json!({"when": {"value.id": 1}}), avro(2, &[2, 2, 2, 2])),
        (json!({"format": "debezium", "mode": "insert"}), avro(2, &[2, 2, 2, 2])),
        (json!({"format": "debezium", "mode": "insert"}), Some(event.to_vec())),
        (json!({"rows": "value.after"}), Some(event.to_vec())),
    ] {
        let (outcome, typed) = encode(&section, &[(None, value)], &schemas());
        assert_eq!((outcome.rows, typed), (vec!["1|1".to_owned()], 2), "{section}");
    }
}

#[test]
fn a_field_without_a_column_or_in_conflict_with_the_key_is_rejected_in_every_format() {
    let upsert = json!({"mode": "upsert", "key": ["id"], "delete": "tombstone"});
    let json = |text: &str| Some(text.as_bytes().to_vec());
    for (value, code) in [
        (avro(4, &[2, 2, 2, 2]), "unknown_field"),
        (json(r#"{"a":1,"x":1}"#), "unknown_field"),
        (avro(2, &[2, 4, 2, 2]), "rejected"),
        (json(r#"{"id":2,"a":1}"#), "rejected"),
    ] {
        // The second record has a list of fields that is already known.
        let (outcome, _) = encode(&upsert, &vec![(json("1"), value); 2], &schemas());
        assert_eq!(Vec::from_iter(outcome.bad.iter().map(|(_, code, _)| *code)), [code; 2]);
    }
}

#[test]
fn no_record_is_lost_when_the_arena_is_released() {
    let schema = json!({"type": "record", "name": "R", "fields": [{"name": "a", "type": "string"}]});
    let schemas = Schemas::fixed([(
        SchemaId::Number(1),
        RegisteredSchema::new(Language::Avro, schema.to_string(), vec![]),
    )]);
    // The table declines typed text, so each value is printed into the arena.
    let records = vec![(None, avro(1, &[&[0x80, 0x80, 0x10][..], &[b'x'; 1 << 17]].concat())); 10];
    assert_eq!(encode(&json!({}), &records, &schemas).0.rows.len(), 10);
}

#[test]
fn key_that_is_read_as_bytes_is_not_checked_for_a_schema_id() {
    let records = [(avro(9, &[0, 0, 0xff]), avro(3, &[0, 2, 2]))];
    let number = json!({"id": {"from": "key", "as": "big-endian"}});
    for (section, row) in [
        (json!({"columns": {"raw": "key"}}), "1|-|00000000090000ff"),
        (json!({"columns": {"raw": "value"}}), "1|-|0000000003000202"),
        (json!({"columns": number}), "150995199|1|-"),
        (json!({"format": "debezium", "key": ["id"], "columns": number}), "150995199|1|-"),
    ] {
        assert_eq!(encode(&section, &records, &schemas()).0.rows, [row], "{section}");
    }
    assert_eq!(encode(&json!({"columns": {"id": "key"}}), &records, &schemas()).0.bad[0].1, "unknown_schema");
}

#[tokio::test]
async fn the_registry_is_not_asked_about_a_key_that_is_taken_as_bytes() {
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let settings = RegistrySettings::new(&format!("http://{}", silent.local_addr().unwrap())).unwrap();
    let schemas = Schemas::registry(settings).unwrap();
    let records = [(avro(9, &[0, 0, 0xff]), Some(br#"{"a":5}"#.to_vec()))];
    // The key of a change event is read even if no column needs its fields.
    let number = json!({"id": {"from": "key", "as": "big-endian"}});
    let section = json!({"format": "debezium", "key": ["id"], "columns": number});
    let (_, mappings, batch) = mappings_and_batch(&section, &records, &[]);
    let records = Vec::from_iter(batch.records());
    // The answer is ready at once unless a schema has to be fetched.
    let answer = schemas.answer(&records, || mappings.encode(&batch).is_ok());
    assert!(matches!(tokio::time::timeout(std::time::Duration::ZERO, answer).await, Ok(Ok(true))));
}

#[test]
fn leading_zero_byte_is_not_a_schema_id_without_a_registry() {
    let (section, none) = (json!({"columns": {"id": "key"}}), Schemas::default());
    let (outcome, _) = encode(&section, &[(avro(b'x', &[]), Some(br#"{"a":5}"#.to_vec()))], &none);
    assert_eq!(outcome.rows, [r#""\u0000\u0000\u0000\u0000x"|5"#]);
    let (outcome, _) = encode(&section, &[(None, avro(1, &[0]))], &none);
    assert!(
        matches!(&outcome.bad[..], [(0, "invalid_json", message)] if message.contains("[schema_registry]")),
        "{outcome:?}"
    );
}

#[test]
fn data_whose_id_is_in_a_header_of_apicurio_is_not_taken_for_a_frame_or_for_text() {
    let (section, object) = (json!({"columns": {"id": "key"}}), || Some(br#"{"a":5}"#.to_vec()));
    let (id, key) = (&7_u64.to_be_bytes()[..], |bytes: &[u8]| Some(bytes.to_vec()));
    for (record, headers) in [
        // Four nulls at the start of an Avro record look like the frame of schema 3.
        ((key(b"1"), avro(3, &[0, 2, 2])), &[("apicurio.value.globalId", id)][..]),
        ((key(b"1"), key(b"\x06Oda")), &[("apicurio.value.contentId", id)]),
        ((key(b"\x06Oda"), object()), &[("apicurio.key.globalId", id)]),
        // Avro writes the number 25 as the byte of the digit 2.
        ((key(b"2"), object()), &[("apicurio.key.globalId", id), ("apicurio.key.encoding", &b"BINARY"[..])]),
    ] {
        for schemas in [schemas(), Schemas::default()] {
            let (outcome, _) =
                encode_with_headers(&section, std::slice::from_ref(&record), &schemas, headers);
            let names_it =
                |message: &str| message.contains(headers[0].0) && message.contains("use-id=contentId");
            assert!(matches!(&outcome.bad[..], [(0, _, message)] if names_it(message)), "{outcome:?}");
        }
    }
    let headers = [("apicurio.key.globalId", id), ("apicurio.value.globalId", id)];
    let (outcome, _) = encode_with_headers(&section, &[(key(b"2"), object())], &schemas(), &headers);
    assert_eq!(outcome.rows, [r#""2"|5"#], "JSON is read without its schema");
}
