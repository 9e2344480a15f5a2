//! Writes the values of Debezium's and Avro's types into many types of columns, with many options.

use std::fmt::Write;

use oncesink_engine::schemas::{Language, RegisteredSchema, SchemaId, Schemas};
use serde_json::{Value, json};

use crate::mutate::Random;
use crate::transcript::{CONNECTORS, TestRecord, TestSink};
use crate::{Transcripts, repository, rounds};

/// Returns the column types that are tried at random.
pub(crate) fn column_types(dialect: &str) -> Vec<&'static str> {
    let types = match dialect {
        "postgres" => {
            "bigint;integer;numeric;numeric(12,2);real;float8;boolean;text;varchar(3);bytea;jsonb;uuid;date;\
             time(3);timetz;timestamp;timestamp(3);timestamptz;interval;bit(3);money;int4range;bigint[];text[];\
             timestamptz[];numeric[]"
        }
        "mysql" => {
            "bigint;bigint unsigned;decimal(20,4);float;double;boolean;text;blob;json;date;time(6);datetime(3);\
             timestamp(6);year;bit(3)"
        }
        _ => "BIGINT;DECIMAL(12,2);REAL;BOOLEAN;TEXT;BLOB;JSON;DATE;TIME;TIMESTAMP;TIMESTAMPTZ;UUID;any",
    };
    types.split(';').collect()
}

/// Adds random options that change how the column `v` is converted.
pub(crate) fn with_random_options(mut section: Value, random: &mut Random) -> Value {
    let conversions = "epoch-ms epoch-us epoch-days date time number unsigned decimal:2 base64 hex json-text";
    match random.below(8) {
        0 | 1 => section["times"] = json!(random.pick(&["epoch-s", "epoch-ms", "epoch-us", "epoch-ns"])),
        2 => section["non_finite"] = json!("null"),
        3 | 4 => section["columns"]["v"]["as"] = json!(random.pick(&Vec::from_iter(conversions.split(' ')))),
        5 if section["format"] == "debezium" => section["times"] = json!("adaptive"),
        _ => {}
    }
    if random.below(3) == 0 {
        section["zone"] = json!(random.pick(&["UTC", "Europe/Berlin"]));
    }
    section
}

/// Appends the outcome of writing records into a table whose only column is `v`.
fn encode(
    nth: usize,
    column: &str,
    section: &Value,
    schemas: &Schemas,
    records: &[TestRecord],
    out: &mut String,
) {
    writeln!(out, "connector {nth}, {column}, {section}").unwrap();
    let ddl = format!("CREATE TABLE t (v {column})");
    let sink = TestSink::new(CONNECTORS[nth].1, &json!({"table": section}), &ddl, "t", schemas);
    sink.encode(records, out);
    sink.inspect(&records[..records.len().min(2)], out);
}

/// Returns change events with and without a schema for each form in which the value of a case is sent.
fn change_events(case: &Value, schemas: &Value) -> Vec<TestRecord> {
    let source = case["types"].as_object().and_then(|types| types.keys().next()).map_or("", String::as_str);
    let connector = source.replace("postgres", "postgresql");
    let mut records = Vec::new();
    for form in case["sends"].as_array().into_iter().flatten() {
        let (Some(name), Some(value)) = (form["schema"].as_str(), form["json"].as_str()) else { continue };
        let mut schema: Value =
            serde_json::from_str(schemas[name.trim_end_matches("[]")].as_str().unwrap()).unwrap();
        if name.ends_with("[]") {
            schema = json!({"type": "array", "items": schema});
        }
        schema["field"] = json!("v");
        let row = json!({"field": "after", "type": "struct", "fields": [schema]});
        let event = format!(r#"{{"op":"c","after":{{"v":{value}}},"source":{{"connector":"{connector}"}}}}"#);
        let envelope =
            format!(r#"{{"schema":{},"payload":{event}}}"#, json!({"type": "struct", "fields": [row]}));
        records.extend([envelope, event].map(TestRecord::with_value));
    }
    records
}

pub(crate) fn debezium() -> Transcripts {
    let table =
        std::fs::read_to_string(repository().join("tests/suite/mapping/debezium_types/types.toml")).unwrap();
    let (table, no_registry) = (toml::from_str::<Value>(&table).unwrap(), Schemas::default());
    let mut transcripts = Transcripts::new();
    for case in table["cases"].as_array().unwrap() {
        let records = change_events(case, &table["schemas"]);
        let first_type = case["types"].as_object().and_then(|types| types.values().next()?[0].as_str());
        let name = first_type.unwrap_or("").split(|c: char| !c.is_ascii_alphanumeric()).next().unwrap();
        let mut random = Random::from_name(&format!("{name} {}", case["value"]));
        let out = transcripts.entry(format!("type-{name}")).or_default();
        for (nth, (dialect, _)) in CONNECTORS.into_iter().enumerate() {
            let events = json!({"format": "debezium", "mode": "insert"});
            if let Some(column) = case[dialect].as_str().or(case[dialect]["column"].as_str()) {
                let mut adaptive = events.clone();
                adaptive["times"] = json!("adaptive");
                encode(nth, column, &adaptive, &no_registry, &records, out);
                for _ in 0..rounds() {
                    let section = with_random_options(events.clone(), &mut random);
                    encode(nth, column, &section, &no_registry, &records, out);
                }
            }
            for _ in 0..rounds() {
                let rows = json!({"rows": "value.after", "unknown_fields": "ignore"});
                let section = with_random_options(
                    if random.below(3) == 0 { rows } else { events.clone() },
                    &mut random,
                );
                encode(
                    nth,
                    random.pick::<&str>(&column_types(dialect)),
                    &section,
                    &no_registry,
                    &records,
                    out,
                );
            }
        }
    }
    transcripts
}

pub(crate) fn avro_long(number: i64) -> Vec<u8> {
    let (mut rest, mut bytes) = ((number << 1 ^ number >> 63).cast_unsigned(), Vec::new());
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    [bytes, vec![rest as u8]].concat()
}

pub(crate) fn avro_bytes(bytes: &[u8]) -> Vec<u8> {
    [&avro_long(bytes.len() as i64), bytes].concat()
}

/// Returns Avro types by name, each with encoded values at the edges of column types.
pub(crate) fn avro_types() -> Vec<(String, Value, Vec<Vec<u8>>)> {
    let numbers = [0, 1, -1, 1900, 20_787, 86_400_000, -2_147_472_692, 1_796_026_500_123_456, i64::MAX];
    let longs = Vec::from(numbers.map(avro_long));
    let floats = [0.0, -0.0, 0.1, 1e-45, 33_554_450.0, 7.038_531e-26, f64::MAX, f64::NAN, f64::NEG_INFINITY];
    let texts =
        ["", "äöü", "a\0\"", "12", "NaN", "null", "2026-11-30", "12:00:00", "__debezium_unavailable_value"];
    let texts = Vec::from(texts.map(|text| avro_bytes(text.as_bytes())));
    let unscaled =
        [0, -5, 1234, i128::from(i64::MIN), 1 << 63].map(|number: i128| avro_bytes(&number.to_be_bytes()));
    let unscaled = [&unscaled[..], &[avro_bytes(&[]), avro_bytes(&[0x80])]].concat();
    let day = json!({"type": "int", "logicalType": "date"});
    let nested = json!({"type": "record", "name": "N", "fields": [{"name": "day", "type": day}]});
    let mut types = vec![
        ("long", json!("long"), longs.clone()),
        ("boolean", json!(["null", "boolean"]), vec![vec![0], vec![2, 0], vec![2, 1]]),
        ("float", json!("float"), floats.map(|number| (number as f32).to_le_bytes().to_vec()).into()),
        ("double", json!("double"), floats.map(|number| number.to_le_bytes().to_vec()).into()),
        ("string", json!("string"), texts.clone()),
        ("bytes", json!("bytes"), texts),
        ("date", day.clone(), longs.clone()),
        ("time-millis", json!({"type": "int", "logicalType": "time-millis"}), longs.clone()),
        ("record", nested, longs.clone()),
        ("array", json!({"type": "array", "items": day}), vec![vec![0], vec![4, 2, 4, 0]]),
        ("union", json!(["null", "string", day]), vec![vec![0], vec![2, 2, b'1'], vec![4, 2]]),
    ];
    for (name, scale) in [("decimal-0", 0), ("decimal-2", 2), ("decimal-200", 200)] {
        types.push((
            name,
            json!({"type": "bytes", "logicalType": "decimal", "scale": scale}),
            unscaled.clone(),
        ));
    }
    for name in ["time-micros", "timestamp-millis", "timestamp-nanos", "local-timestamp-micros"] {
        types.push((name, json!({"type": "long", "logicalType": name}), longs.clone()));
    }
    types.into_iter().map(|(name, schema, values)| (name.to_owned(), schema, values)).collect()
}

pub(crate) fn avro() -> Transcripts {
    let sections = [
        json!({}),
        json!({"when": {"topic": "t"}}),
        json!({"format": "debezium", "mode": "insert"}),
        json!({"columns": {"v": {"from": "value"}}, "unknown_fields": "ignore"}),
    ];
    let mut transcripts = Transcripts::new();
    for (name, field, values) in avro_types() {
        let schema = json!({"type": "record", "name": "R", "fields": [{"name": "v", "type": field}]});
        let schemas = Schemas::fixed([(
            SchemaId::Number(1),
            RegisteredSchema::new(Language::Avro, schema.to_string(), vec![]),
        )]);
        let records =
            values.iter().map(|value| TestRecord::with_value([&[0, 0, 0, 0, 1], &value[..]].concat()));
        let (records, mut random, mut out) =
            (Vec::from_iter(records), Random::from_name(&name), String::new());
        for (nth, (dialect, _)) in CONNECTORS.into_iter().enumerate() {
            for column in column_types(dialect).repeat(rounds()) {
                let section = with_random_options(random.pick(&sections).clone(), &mut random);
                encode(nth, column, &section, &schemas, &records, &mut out);
            }
        }
        transcripts.insert(name, out);
    }
    transcripts
}
