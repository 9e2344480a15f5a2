//! Encodes a [`Datum`] as a producer of each format would, without the code that is being tested.

use std::sync::Arc;

use oncesink::schemas::{Language, RegisteredSchema, SchemaId, Schemas};
use oncesink::{Batch, Part, SliceBuilder, TopicPartition};
use openssl::base64::encode_block as base64;
use serde_json::{Value, json};

use super::datum::Datum;

pub(crate) const TOPIC: &str = "t";

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Format {
    Json,
    /// JSON in which the fields that are not set are omitted.
    JsonWithoutNulls,
    /// JSON in the envelope of Kafka Connect.
    Connect,
    JsonSchema,
    Avro,
    Protobuf,
}

impl Format {
    pub(crate) const ALL: [Self; 6] =
        [Self::Json, Self::JsonWithoutNulls, Self::Connect, Self::JsonSchema, Self::Avro, Self::Protobuf];

    /// Returns a batch of [`TOPIC`] with these values and no keys. It knows the schema of each value.
    pub(crate) fn batch(self, values: &[Datum]) -> Batch {
        Batch::new(vec![self.part(TOPIC, 0, values.iter().map(|value| (None, Some(value.clone()))))])
    }

    /// Returns records with these keys and values, which begin at an offset of a topic's partition 0.
    pub(crate) fn part(
        self,
        topic: &str,
        first_offset: i64,
        records: impl Iterator<Item = (Option<String>, Option<Datum>)>,
    ) -> Part {
        let mut schemas = Vec::new();
        let mut framed = |value: Datum| {
            let (schema, bytes) = self.encode(&value);
            let Some(schema) = schema else { return bytes };

            let index = schemas.iter().position(|known| *known == schema).unwrap_or_else(|| {
                schemas.push(schema);
                schemas.len() - 1
            });
            [&[0][..], &(index as u32 + 1).to_be_bytes(), &bytes].concat()
        };

        let mut slice = SliceBuilder::new(TopicPartition::new(topic, 0), first_offset);
        for (offset, (key, value)) in (first_offset..).zip(records) {
            let bytes = value.map(&mut framed);
            slice.push(offset, Some(0), None, key.as_deref().map(str::as_bytes), bytes.as_deref(), []);
        }

        let part = Part::whole(Arc::new(slice.build()));
        let registered = (1..).zip(schemas).map(|(id, (language, text))| {
            (SchemaId::Number(id), RegisteredSchema::new(language, text.as_str(), Vec::new()))
        });
        Schemas::fixed(registered).serve(std::slice::from_ref(&part));
        part
    }

    /// Returns the schema for the registry, if the format uses one, and the bytes that follow its ID.
    fn encode(self, value: &Datum) -> (Option<(Language, String)>, Vec<u8>) {
        let registered = |language, text: String| Some((language, text));
        match self {
            Self::Json | Self::JsonWithoutNulls => (None, self.json(value).into_bytes()),
            Self::Connect => {
                let envelope =
                    format!(r#"{{"schema":{},"payload":{}}}"#, connect_type(value), self.json(value));
                (None, envelope.into_bytes())
            }
            Self::JsonSchema => {
                (registered(Language::Json, json_schema(value).to_string()), self.json(value).into_bytes())
            }
            Self::Avro => (registered(Language::Avro, avro_type(value, "Top").to_string()), avro(value)),
            Self::Protobuf => {
                let imports = r#"import "google/protobuf/timestamp.proto"; import "google/type/date.proto";
                    import "confluent/type/decimal.proto";"#;
                let schema = format!(r#"syntax = "proto3"; {imports} {}"#, protobuf_message(value, "Top"));
                // The byte 0 selects the first message of the schema.
                (registered(Language::Protobuf, schema), [vec![0], protobuf_fields(value)].concat())
            }
        }
    }

    /// Returns the JSON of a value, without the envelope of Kafka Connect.
    pub(crate) fn json(self, value: &Datum) -> String {
        match value {
            Datum::Utf8Bytes(text) if self == Self::Connect => json!(base64(text.as_bytes())).to_string(),
            Datum::Decimal(unscaled, _) if self == Self::Connect => {
                json!(base64(&twos_complement(*unscaled))).to_string()
            }
            Datum::Instant(millis) if self == Self::Connect => millis.to_string(),
            Datum::Day(days) if self == Self::Connect => days.to_string(),

            Datum::Boolean(flag) => flag.to_string(),
            Datum::Integer(number) | Datum::Decimal(number, 0) => number.to_string(),
            Datum::Double(number) => json!(number).to_string(),
            Datum::Text(text) | Datum::Utf8Bytes(text) => json!(text).to_string(),
            Datum::Decimal(unscaled, scale) => {
                let sign = if *unscaled < 0 { "-" } else { "" };
                let unit = 10_i64.pow(*scale);
                let width = *scale as usize;
                format!("{sign}{}.{:0width$}", unscaled.abs() / unit, unscaled.abs() % unit)
            }
            Datum::Day(days) => format!("\"{}\"", date(*days)),
            Datum::Instant(millis) => format!("\"{}\"", jiff::Timestamp::from_millisecond(*millis).unwrap()),
            Datum::Record(fields) => {
                let is_sent =
                    |value: &Datum| self != Self::JsonWithoutNulls || !matches!(value, Datum::Unset(_));
                let sent = fields.iter().filter(|(_, value)| is_sent(value));
                let members =
                    Vec::from_iter(sent.map(|(name, value)| format!("\"{name}\":{}", self.json(value))));
                format!("{{{}}}", members.join(","))
            }
            Datum::List(elements) => {
                format!("[{}]", Vec::from_iter(elements.iter().map(|element| self.json(element))).join(","))
            }
            Datum::EmptyList(_) => "[]".to_owned(),
            Datum::Unset(_) => "null".to_owned(),
        }
    }
}

fn date(days: i32) -> jiff::civil::Date {
    jiff::civil::date(1970, 1, 1) + jiff::Span::new().days(days)
}

fn connect_type(value: &Datum) -> Value {
    let mut schema = match value {
        Datum::Boolean(_) => json!({ "type": "boolean" }),
        Datum::Integer(_) => json!({ "type": "int64" }),
        Datum::Double(_) => json!({ "type": "double" }),
        Datum::Text(_) => json!({ "type": "string" }),
        Datum::Utf8Bytes(_) => json!({ "type": "bytes" }),
        Datum::Decimal(_, scale) => json!({
            "type": "bytes",
            "name": "org.apache.kafka.connect.data.Decimal",
            "parameters": { "scale": scale.to_string() },
        }),
        Datum::Day(_) => json!({ "type": "int32", "name": "org.apache.kafka.connect.data.Date" }),
        Datum::Instant(_) => json!({ "type": "int64", "name": "org.apache.kafka.connect.data.Timestamp" }),
        Datum::Record(fields) => {
            let field = |(name, value): &(String, Datum)| {
                let mut schema = connect_type(value);
                schema["field"] = json!(name);
                schema
            };
            json!({ "type": "struct", "fields": Vec::from_iter(fields.iter().map(field)) })
        }
        Datum::List(elements) => json!({ "type": "array", "items": connect_type(&elements[0]) }),
        Datum::EmptyList(example) => json!({ "type": "array", "items": connect_type(example) }),
        Datum::Unset(example) => connect_type(example),
    };
    schema["optional"] = json!(true);
    schema
}

fn json_schema(value: &Datum) -> Value {
    match value {
        Datum::Boolean(_) => json!({ "type": "boolean" }),
        Datum::Integer(_) => json!({ "type": "integer" }),
        Datum::Double(_) | Datum::Decimal(..) => json!({ "type": "number" }),
        Datum::Text(_) | Datum::Utf8Bytes(_) => json!({ "type": "string" }),
        Datum::Day(_) => json!({ "type": "string", "format": "date" }),
        Datum::Instant(_) => json!({ "type": "string", "format": "date-time" }),
        Datum::Record(fields) => {
            let property = |(name, value): &(String, Datum)| {
                (name.clone(), json!({ "oneOf": [{ "type": "null" }, json_schema(value)] }))
            };
            json!({ "type": "object", "properties": Value::Object(fields.iter().map(property).collect()) })
        }
        Datum::List(elements) => json!({ "type": "array", "items": json_schema(&elements[0]) }),
        Datum::EmptyList(example) => json!({ "type": "array", "items": json_schema(example) }),
        Datum::Unset(example) => json_schema(example),
    }
}

/// `name` is the name of the type, if it is a record.
fn avro_type(value: &Datum, name: &str) -> Value {
    match value {
        Datum::Boolean(_) => json!("boolean"),
        Datum::Integer(_) => json!("long"),
        Datum::Double(_) => json!("double"),
        Datum::Text(_) => json!("string"),
        Datum::Utf8Bytes(_) => json!("bytes"),
        Datum::Decimal(_, scale) => {
            json!({ "type": "bytes", "logicalType": "decimal", "precision": 19, "scale": scale })
        }
        Datum::Day(_) => json!({ "type": "int", "logicalType": "date" }),
        Datum::Instant(_) => json!({ "type": "long", "logicalType": "timestamp-micros" }),
        Datum::Record(fields) => {
            let field = |(field, value): &(String, Datum)| json!({ "name": field, "type": ["null", avro_type(value, &format!("{name}_{field}"))] });
            json!({ "type": "record", "name": name, "fields": Vec::from_iter(fields.iter().map(field)) })
        }
        Datum::List(elements) => json!({ "type": "array", "items": avro_type(&elements[0], name) }),
        Datum::EmptyList(example) => json!({ "type": "array", "items": avro_type(example, name) }),
        Datum::Unset(example) => avro_type(example, name),
    }
}

fn avro(value: &Datum) -> Vec<u8> {
    let long = |number: i64| varint(((number << 1) ^ (number >> 63)) as u64);
    let bytes = |bytes: &[u8]| [&long(bytes.len() as i64)[..], bytes].concat();

    match value {
        Datum::Boolean(flag) => vec![u8::from(*flag)],
        Datum::Integer(number) => long(*number),
        Datum::Double(number) => number.to_le_bytes().into(),
        Datum::Text(text) | Datum::Utf8Bytes(text) => bytes(text.as_bytes()),
        Datum::Decimal(unscaled, _) => bytes(&twos_complement(*unscaled)),
        Datum::Day(days) => long((*days).into()),
        Datum::EmptyList(_) => long(0),
        Datum::Instant(millis) => long(millis * 1000),
        Datum::Record(fields) => {
            let branch = |value: &Datum| long(i64::from(!matches!(value, Datum::Unset(_))));
            fields.iter().flat_map(|(_, value)| [branch(value), avro(value)].concat()).collect()
        }
        Datum::List(elements) => {
            [long(elements.len() as i64), elements.iter().flat_map(avro).collect(), long(0)].concat()
        }
        Datum::Unset(_) => Vec::new(),
    }
}

/// Declares the message of a record, with its nested messages.
fn protobuf_message(record: &Datum, name: &str) -> String {
    let Datum::Record(fields) = record else { panic!("{record:?} is not a record") };

    let mut body = String::new();
    for (number, (field, value)) in (1..).zip(fields) {
        let example = if let Datum::Unset(example) = value { &**example } else { value };
        let (label, element) = match example {
            Datum::List(elements) => ("repeated", &elements[0]),
            Datum::EmptyList(example) => ("repeated", &**example),
            one => ("optional", one),
        };

        let nested = format!("{name}_{field}");
        let type_name = match element {
            Datum::Boolean(_) => "bool",
            Datum::Integer(_) => "int64",
            Datum::Double(_) => "double",
            Datum::Text(_) => "string",
            Datum::Utf8Bytes(_) => "bytes",
            Datum::Decimal(..) => "confluent.type.Decimal",
            Datum::Day(_) => "google.type.Date",
            Datum::Instant(_) => "google.protobuf.Timestamp",
            record => {
                body += &protobuf_message(record, &nested);
                &nested
            }
        };
        body += &format!("{label} {type_name} {field} = {number}; ");
    }
    format!("message {name} {{ {body}}} ")
}

fn protobuf_fields(record: &Datum) -> Vec<u8> {
    let Datum::Record(fields) = record else { panic!("{record:?} is not a record") };
    (1..).zip(fields).flat_map(|(number, (_, value))| protobuf_field(number, value)).collect()
}

fn protobuf_field(number: u64, value: &Datum) -> Vec<u8> {
    let integer = |number: u64, value: i64| [varint(number << 3), varint(value as u64)].concat();
    let bytes = |number: u64, bytes: &[u8]| {
        [varint((number << 3) | 2), varint(bytes.len() as u64), bytes.to_vec()].concat()
    };

    match value {
        Datum::Boolean(flag) => integer(number, i64::from(*flag)),
        Datum::Integer(value) => integer(number, *value),
        Datum::Double(value) => [varint((number << 3) | 1), value.to_le_bytes().into()].concat(),
        Datum::Text(text) | Datum::Utf8Bytes(text) => bytes(number, text.as_bytes()),
        Datum::Decimal(unscaled, scale) => {
            bytes(number, &[bytes(1, &twos_complement(*unscaled)), integer(3, i64::from(*scale))].concat())
        }
        Datum::Day(days) => {
            let date = date(*days);
            let fields = [
                integer(1, date.year().into()),
                integer(2, date.month().into()),
                integer(3, date.day().into()),
            ];
            bytes(number, &fields.concat())
        }
        Datum::Instant(millis) => {
            let seconds = integer(1, millis.div_euclid(1000));
            let nanos = integer(2, millis.rem_euclid(1000) * 1_000_000);
            bytes(number, &[seconds, nanos].concat())
        }
        Datum::Record(_) => bytes(number, &protobuf_fields(value)),
        Datum::List(elements) => {
            elements.iter().flat_map(|element| protobuf_field(number, element)).collect()
        }
        Datum::EmptyList(_) | Datum::Unset(_) => Vec::new(),
    }
}

fn varint(mut number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}

/// Returns the fewest big-endian bytes that hold a number with its sign.
fn twos_complement(number: i64) -> Vec<u8> {
    let magnitude = if number < 0 { !number } else { number };
    let unused_bytes = (magnitude.leading_zeros() as usize - 1) / 8;
    number.to_be_bytes()[unused_bytes..].to_vec()
}
