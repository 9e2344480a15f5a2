//! Tests of [`Decode`] on records that are built in memory.

mod changes;
mod errors;
mod flattened;
mod formats;
mod types;

use std::fmt::Debug;
use std::sync::Arc;

use oncesink_engine::schemas::{Language, RegisteredSchema, SchemaId, Schemas};
use oncesink_engine::{Part, Record, SinkError, SliceBuilder, TopicPartition};
use serde::de::DeserializeOwned;

use super::Decode;

/// One record, and the schemas that it may refer to.
struct Sample(Part);

impl Sample {
    /// The schemas get the ids 1, 2 and so on.
    fn new(key: Option<&[u8]>, value: Option<&[u8]>, schemas: &[(Language, &str)]) -> Self {
        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        slice.push(0, None, None, key, value, []);
        let part = Part::whole(Arc::new(slice.build()));
        let schemas = (1..).zip(schemas);
        Schemas::fixed(schemas.map(|(id, (language, text))| {
            (SchemaId::Number(id), RegisteredSchema::new(*language, *text, vec![]))
        }))
        .serve(std::slice::from_ref(&part));
        Self(part)
    }

    fn json(value: &str) -> Self {
        Self::new(None, Some(value.as_bytes()), &[])
    }

    fn connect(schema: &str, payload: &str) -> Self {
        Self::json(&format!(r#"{{"schema":{schema},"payload":{payload}}}"#))
    }

    fn registered(language: Language, schema: &str, bytes: &[u8]) -> Self {
        let message_index: &[u8] = if language == Language::Protobuf { &[0] } else { &[] };
        Self::new(None, Some(&[b"\0\0\0\0\x01", message_index, bytes].concat()), &[(language, schema)])
    }

    fn avro(schema: &str, bytes: &[u8]) -> Self {
        Self::registered(Language::Avro, schema, bytes)
    }

    fn record(&self) -> Record<'_> {
        self.0.records().next().unwrap()
    }

    #[track_caller]
    fn value<T: DeserializeOwned>(&self) -> T {
        self.record().decode().unwrap()
    }

    #[track_caller]
    fn code<T: DeserializeOwned + Debug>(&self) -> &'static str {
        refusal(self.record().decode::<T>()).0
    }
}

/// Returns the code and the message of a bad record.
#[track_caller]
fn refusal<T: Debug>(result: Result<T, SinkError>) -> (&'static str, String) {
    match result {
        Err(SinkError::Bad(records)) => (records[0].code(), records[0].message.clone()),
        other => panic!("expected a bad record, but got {other:?}"),
    }
}

/// Encodes an unsigned number as Protobuf does.
fn varint(mut number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}

/// Encodes a number as Avro does.
fn long(number: i64) -> Vec<u8> {
    varint((number << 1 ^ number >> 63).cast_unsigned())
}

/// Encodes a Protobuf field that has a length.
fn delimited(number: u8, bytes: &[u8]) -> Vec<u8> {
    [&[number << 3 | 2][..], &varint(bytes.len() as u64), bytes].concat()
}

/// Returns the Kafka Connect schema of a struct, given the name and the other members of each field.
fn connect_struct(fields: &[(&str, &str)]) -> String {
    let fields = Vec::from_iter(fields.iter().map(|(name, rest)| format!(r#"{{"field":"{name}",{rest}}}"#)));
    format!(r#"{{"type":"struct","fields":[{}]}}"#, fields.join(","))
}

const CONNECT_DECIMAL: &str =
    r#""type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}"#;
const AVRO_DECIMAL: &str = r#"{"type":"bytes","logicalType":"decimal","scale":2}"#;
