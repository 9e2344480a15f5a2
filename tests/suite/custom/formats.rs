//! The types that a handler can receive.

use std::sync::{Arc, Mutex};

use oncesink::decode::Change;
use oncesink::handler::{Consumer, Csv, Event, FromRecord, HandlerResult, Raw, Text};
use oncesink::schemas::{Language, RegisteredSchema, SchemaId, Schemas};
use oncesink::sqlx::SqliteConnection;
use oncesink::testing::{HandlerOutcome, TestRecord};

#[derive(Debug, PartialEq, serde::Deserialize)]
struct Guest {
    name: String,
    nights: i32,
}

fn oda() -> Guest {
    Guest { name: "Oda".to_owned(), nights: 2 }
}

/// Returns what a handler receives for a record, or the code with which the record is rejected.
async fn received<T: FromRecord<F>, F: 'static>(record: impl Into<TestRecord>) -> Result<T, &'static str> {
    async fn keep<T>(_: &mut SqliteConnection, input: T, kept: &Arc<Mutex<Option<T>>>) -> HandlerResult {
        *kept.lock().unwrap() = Some(input);
        Ok(())
    }
    let avro = r#"{"type":"record","name":"Guest","fields":[
        {"name":"name","type":"string"},{"name":"nights","type":"int"}]}"#;
    let protobuf = r#"syntax = "proto3"; message Guest { string name = 1; int32 nights = 2; }"#;
    let schemas = Schemas::fixed([
        (SchemaId::Number(1), RegisteredSchema::new(Language::Avro, avro, Vec::new())),
        (SchemaId::Number(2), RegisteredSchema::new(Language::Protobuf, protobuf, Vec::new())),
    ]);
    let (folder, kept) = (tempfile::tempdir().unwrap(), Arc::new(Mutex::new(None)));
    let url = format!("sqlite:{}/test.db", folder.path().display());
    let consumer =
        Consumer::sqlite("guests", "unused:9092", &url).state(Arc::clone(&kept)).on("t", keep::<T>);
    match consumer.test().await.unwrap().schemas(schemas).send("t", record).await.unwrap() {
        HandlerOutcome::Rejected(code) => Err(code),
        _ => Ok(kept.lock().unwrap().take().unwrap()),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn json_avro_and_protobuf_decode_into_the_same_type() {
    let values: [&[u8]; 3] =
        [br#"{"name":"Oda","nights":2}"#, b"\0\0\0\0\x01\x06Oda\x04", b"\0\0\0\0\x02\0\x0a\x03Oda\x10\x02"];
    for value in values {
        assert_eq!(received::<Guest, _>(value.to_vec()).await, Ok(oda()));
    }
    assert_eq!(received::<Guest, _>(TestRecord::tombstone("k")).await, Err("tombstone"));
    assert_eq!(received::<Option<Guest>, _>(TestRecord::tombstone("k")).await, Ok(None));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_event_has_the_key_the_headers_and_the_position_of_a_change() {
    let change = TestRecord::value(r#"{"op":"c","before":null,"after":{"name":"Oda","nights":2}}"#);
    let record = change.key("7").header("trace", "abc").timestamp(5);
    let event: Event<Change<i64, Guest>> = received(record).await.unwrap();
    assert!(matches!(&event.value, Change::Upsert { key: 7, after, .. } if *after == oda()));
    assert_eq!((event.key::<i64>().unwrap(), event.headers().last("trace")), (7, Some(&b"abc"[..])));
    assert_eq!((event.topic(), event.partition(), event.offset(), event.timestamp()), ("t", 0, 0, Some(5)));
}

#[tokio::test(flavor = "multi_thread")]
async fn csv_text_and_bytes_have_types_of_their_own() {
    #[derive(Debug, PartialEq, serde::Deserialize)]
    struct Stay {
        note: Option<String>,
        paid: bool,
        price: f64,
    }
    let csv = async |line: &str| received::<Csv<Guest>, _>(line).await.map(|csv| csv.row);
    assert_eq!(csv("\"Oda\",2\r\n").await, Ok(oda()));
    for line in ["Oda", "Oda,2,3", "Oda,2\nIda,3", "name,nights", "\"Oda,2"] {
        assert_eq!(csv(line).await, Err("invalid_record"), "{line}");
    }
    assert_eq!(csv("Oda,two").await, Err("not_a_number"));
    let stay = received::<Csv<Stay, ';'>, _>(";true;1.5").await.unwrap().row;
    assert_eq!(stay, Stay { note: None, paid: true, price: 1.5 });
    assert_eq!(received::<Text, _>("a \"b\"").await.unwrap().text, "a \"b\"");
    assert_eq!(received::<Text, _>(vec![0xff]).await.err(), Some("invalid_utf8"));
    assert_eq!(received::<Raw, _>(vec![0xff]).await.unwrap().bytes, Some(vec![0xff]));
}
