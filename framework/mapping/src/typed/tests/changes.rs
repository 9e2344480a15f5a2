//! Debezium events, whole and flattened.

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::*;
use crate::{Change, MaybeUnchanged, Operation};

#[derive(Debug, PartialEq, Deserialize)]
struct Key {
    id: i32,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
struct Boat {
    name: String,
}

const KEY: Key = Key { id: 1 };

fn change<R: DeserializeOwned, B: DeserializeOwned>(value: &str) -> Result<Change<Key, R, B>, SinkError> {
    Sample::new(Some(br#"{"id":1}"#), Some(value.as_bytes()), &[]).record().decode_change()
}

#[track_caller]
fn after<R: DeserializeOwned + Debug>(value: &str) -> R {
    match change::<R, IgnoredAny>(value).unwrap() {
        Change::Upsert { after, .. } => after,
        other => panic!("{other:?}"),
    }
}

#[test]
fn every_kind_of_event_is_recognized() {
    let boat = |name: &str| Boat { name: name.into() };
    let upsert = |operation, before| Change::Upsert { operation, key: KEY, before, after: boat("B") };
    for (value, expected) in [
        (r#"{"op":"c","before":null,"after":{"name":"B"}}"#, upsert(Operation::Create, None)),
        (r#"{"op":"r","after":{"name":"B"}}"#, upsert(Operation::Read, None)),
        (
            r#"{"op":"u","before":{"name":"A"},"after":{"name":"B"}}"#,
            upsert(Operation::Update, Some(boat("A"))),
        ),
        (
            r#"{"op":"d","before":{"name":"A"},"after":null}"#,
            Change::Delete { key: KEY, before: Some(boat("A")) },
        ),
        (r#"{"op":"d","before":null,"after":null}"#, Change::Delete { key: KEY, before: None }),
        ("null", Change::Tombstone { key: KEY }),
        (r#"{"name":"B"}"#, upsert(Operation::Unknown, None)),
        (r#"{"name":"B","__op":"u","__deleted":"false"}"#, upsert(Operation::Update, None)),
        (r#"{"name":"A","__deleted":"true"}"#, Change::Delete { key: KEY, before: Some(boat("A")) }),
    ] {
        assert_eq!(change(value).unwrap(), expected, "{value}");
    }
    assert_eq!(refusal(change::<Boat, Boat>(r#"{"op":"x","source":{}}"#)).0, "invalid_json");
}

#[test]
fn only_an_event_about_a_row_needs_a_key() {
    let read = |key: Option<&str>, value: Option<&str>| {
        Sample::new(key.map(str::as_bytes), value.map(str::as_bytes), &[])
            .record()
            .decode_change::<Key, Boat, Boat>()
    };
    assert_eq!(read(None, Some(r#"{"op":"t","source":{}}"#)).unwrap(), Change::Truncate);
    assert_eq!(read(None, Some(r#"{"op":"m","source":{}}"#)).unwrap(), Change::Metadata);
    assert_eq!(read(Some(r#"{"serverName":"s"}"#), Some(r#"{"ts_ms":1}"#)).unwrap(), Change::Metadata);
    assert_eq!(read(Some(r#"{"id":1}"#), None).unwrap(), Change::Tombstone { key: KEY });
    let insert = r#"{"op":"c","after":{"name":"B"}}"#;
    assert_eq!(refusal(read(None, Some(insert))).0, "no_key");
    let keyless: Change<Option<Key>, Boat> = Sample::json(insert).record().decode_change().unwrap();
    assert!(matches!(keyless, Change::Upsert { key: None, .. }));
}

#[test]
fn an_incomplete_old_row_matters_only_if_it_is_asked_for() {
    let delete = r#"{"op":"d","before":{"name":null},"after":null}"#;
    assert!(matches!(change::<Boat, IgnoredAny>(delete), Ok(Change::Delete { key: KEY, .. })));
    let message = r#"field "before.name": expected a string, but found null"#;
    assert_eq!(refusal(change::<Boat, Boat>(delete)), ("wrong_type", message.into()));
}

#[test]
fn a_flattened_row_with_the_columns_of_an_event_is_a_row() {
    #[derive(Debug, Deserialize)]
    struct Audit {
        #[serde(rename = "id")]
        _id: i32,
        op: String,
    }
    assert_eq!(after::<Audit>(r#"{"id":1,"op":"d","before":"x","after":null}"#).op, "d");
}

#[derive(Debug, Deserialize)]
struct Row<T> {
    body: T,
}

#[test]
fn the_placeholder_for_an_unchanged_value_is_never_taken_for_data() {
    #[derive(Debug, Deserialize)]
    struct Flattened {
        #[serde(flatten)]
        _row: Row<MaybeUnchanged<Value>>,
    }
    for placeholder in [
        r#""__debezium_unavailable_value""#,
        r#""X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==""#,
        r#"["__debezium_unavailable_value"]"#,
        r#"{"__debezium_unavailable_value":"__debezium_unavailable_value"}"#,
    ] {
        let row = format!(r#"{{"body":{placeholder}}}"#);
        for event in [format!(r#"{{"op":"u","after":{row}}}"#), row] {
            assert_eq!(after::<Row<MaybeUnchanged<Option<String>>>>(&event).body.value, None);
            assert_eq!(after::<Row<Option<MaybeUnchanged<String>>>>(&event).body.unwrap().value, None);
            after::<Row<IgnoredAny>>(&event);
            for (_, message) in [
                refusal(change::<Row<Option<String>>, IgnoredAny>(&event)),
                refusal(change::<Row<Vec<u8>>, IgnoredAny>(&event)),
                refusal(change::<Value, IgnoredAny>(&event)),
                refusal(change::<Box<RawValue>, IgnoredAny>(&event)),
                refusal(change::<Flattened, IgnoredAny>(&event)),
            ] {
                assert!(message.contains("body\": found Debezium's placeholder"), "{event}: {message}");
            }
        }
    }
    let body =
        |json| after::<Row<MaybeUnchanged<Option<String>>>>(&format!(r#"{{"body":{json}}}"#)).body.value;
    assert_eq!((body("null"), body(r#""a""#)), (Some(None), Some(Some("a".into()))));
}

#[test]
fn an_event_in_avro_has_typed_keys_and_rows() {
    let key = r#"{"type":"record","name":"Key","fields":[{"name":"id","type":"int"}]}"#;
    let envelope = format!(
        r#"{{"type":"record","name":"Envelope","fields":[
        {{"name":"before","type":["null",{{"type":"record","name":"Value","fields":[
            {{"name":"body","type":{AVRO_DECIMAL}}}]}}]}},
        {{"name":"after","type":["null","Value"]}},{{"name":"op","type":"string"}}]}}"#
    );
    let sample = Sample::new(
        Some(b"\0\0\0\0\x01\x02"),
        Some(b"\0\0\0\0\x02\x02\x02\x01\x02\x04\x10\x9a\x02u"),
        &[(Language::Avro, key), (Language::Avro, &envelope)],
    );
    let (before, after) = (Some(json!({"body": "0.01"})), json!({"body": "42.50"}));
    let expected = Change::Upsert { operation: Operation::Update, key: KEY, before, after };
    assert_eq!(sample.record().decode_change().unwrap(), expected);
}

#[test]
fn debezium_values_follow_the_rules_of_the_table_sinks() {
    let with_schema = |schema: &str, json: &str| {
        let schema = connect_struct(&[("body", schema)]);
        after::<Row<String>>(&format!(r#"{{"schema":{schema},"payload":{{"body":{json}}}}}"#)).body
    };
    let micros = r#""type":"int64","name":"io.debezium.time.MicroTimestamp""#;
    assert_eq!(with_schema(micros, "1796026500000000"), "2026-11-30T08:15:00.000000");
    assert_eq!(with_schema(micros, "9223372036825200000"), "infinity");
    let connect = r#""type":"int64","name":"org.apache.kafka.connect.data.Timestamp""#;
    assert_eq!(with_schema(connect, "1796026500000"), "2026-11-30T08:15:00.000000");

    assert!(after::<Row<bool>>(r#"{"body":1}"#).body);
    assert_eq!(after::<Row<Vec<u8>>>(r#"{"body":"AP8="}"#).body, [0, 255]);
    assert_eq!(after::<Row<Key>>(r#"{"body":"{\"id\":1}"}"#).body, KEY);
    assert_eq!(after::<Row<String>>(r#"{"body":{"scale":2,"value":"EJo="}}"#).body, "42.50");
    let message = r#"field "body": expected i64, but found a string that could be a number or base64"#;
    assert_eq!(refusal(change::<Row<i64>, IgnoredAny>(r#"{"body":"1234"}"#)).1, message);
}

#[test]
fn a_string_without_a_schema_fills_only_bytes_or_the_elements_of_its_document() {
    // The text of this JSON document is also valid Base64.
    let document = r#"{"body":"null"}"#;
    let message = r#"field "body": expected an array, but found a string"#;
    assert_eq!(
        refusal(change::<Row<Option<Vec<i64>>>, IgnoredAny>(document)),
        ("wrong_type", message.into())
    );
    assert_eq!(refusal(change::<Row<Vec<Value>>, IgnoredAny>(document)).0, "wrong_type");

    assert_eq!(after::<Row<Vec<i64>>>(r#"{"body":"[1, 300]"}"#).body, [1, 300]);
    assert_eq!(after::<Row<[u8; 2]>>(r#"{"body":"AP8="}"#).body, [0, 255]);
    assert_eq!(after::<Row<Box<RawValue>>>(r#"{"body":"{\"size\":1}"}"#).body.get(), r#"{"size":1}"#);

    let schema = connect_struct(&[("body", r#""type":"bytes""#)]);
    let declared = format!(r#"{{"schema":{schema},"payload":{{"body":"AP8="}}}}"#);
    assert_eq!(after::<Row<Vec<i64>>>(&declared).body, [0, 255]);
}
