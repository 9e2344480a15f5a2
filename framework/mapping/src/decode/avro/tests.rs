//! Tests with the bytes of the Avro specification, and with malicious bytes and schemas.

use oncesink_engine::schemas::Language;
use serde_json::{Value as Json, json};

use super::*;
use crate::decode::arena::RecordArena;
use crate::decode::schema::LogicalType;

fn registered(schema: &Json, references: Vec<RegisteredSchema>) -> RegisteredSchema {
    let references = references.into_iter().map(|other| (String::new(), Arc::new(other))).collect();
    RegisteredSchema::new(Language::Avro, schema.to_string(), references)
}

fn record(name: &str, fields: &[(&str, Json)]) -> Json {
    let fields: Vec<Json> = fields.iter().map(|(name, of)| json!({"name": name, "type": of})).collect();
    json!({"type": "record", "name": name, "fields": fields})
}

fn array(items: Json) -> Json {
    json!({"type": "array", "items": items})
}

/// Returns the value as a JSON column would store it, and its schema.
fn decode(schema: &RegisteredSchema, digits: &str) -> Result<(String, Arc<Schema>), String> {
    let arena = RecordArena::default();
    let (compiled, bytes, mut out) =
        (compile(schema)?, hex::decode(digits).unwrap(), JsonWriter::new(&arena));
    let (decoder, bytes) =
        compiled.select(&bytes, None).map_err(|error| format!("{}: {error}", error.reason.code()))?;
    out.begin(bytes.len(), schema.text.len());
    let fields = decoder
        .schema()
        .fields()
        .map(|fields| decoder.fields(bytes, &mut vec![Value::Null; fields.len()], &mut out));
    out.begin(bytes.len(), schema.text.len());
    let json = decoder.json(bytes, &mut out);
    assert!(
        fields.is_none_or(|fields| fields.is_some() == json.is_ok()),
        "both ways take {digits}, or neither"
    );
    json.and_then(|()| out.rewrite_as_document(0, decoder.schema()))
        .map_err(|error| format!("{}: {error}", error.reason.code()))?;
    Ok((out.since(0).unwrap().to_owned(), Arc::clone(decoder.schema())))
}

fn field(of: &Json, digits: &str) -> Result<(String, LogicalType), String> {
    let (text, schema) = decode(&registered(&record("Top", &[("f", of.clone())]), vec![]), digits)?;
    Ok((text[r#"{"f":"#.len()..text.len() - 1].to_owned(), schema.field("f").unwrap().logical_type))
}

#[test]
fn logical_types_of_avro_and_connect_are_recognized() {
    let logical = |of, word| json!({"type": of, "logicalType": word});
    let fixed = |size, word| json!({"type": "fixed", "name": "F", "size": size, "logicalType": word, "precision": 4, "scale": 2});
    let named = |of, name| json!({"type": of, "connect.name": format!("io.debezium.{name}")});
    let variable = record(
        "io.debezium.data.VariableScaleDecimal",
        &[("scale", json!("int")), ("value", json!("bytes"))],
    );
    let pairs = array(record(
        "io.confluent.connect.avro.MapEntry",
        &[("key", json!("int")), ("value", logical("int", "date"))],
    ));
    for (of, digits, text, kind) in [
        (json!("long"), "ffffffffffffffffff01", "-9223372036854775808", LogicalType::Int64),
        (
            json!({ "type": "long", "connect.parameters": { "__debezium.source.column.type": "BIGINT UNSIGNED" } }),
            "04",
            "2",
            LogicalType::Uint64,
        ),
        (json!({"type": "int", "connect.type": "int8"}), "03", "-2", LogicalType::Int16),
        (json!("float"), "cdcccc3d", "0.1", LogicalType::Float32),
        (json!("string"), "042200", r#""\"\u0000""#, LogicalType::Text),
        (fixed(2, "decimal"), "ff85", "-1.23", LogicalType::Decimal { precision: Some(4), scale: 2 }),
        (fixed(12, "duration"), "0100000002000000bc0b0000", r#""P1M2DT3.004S""#, LogicalType::Interval),
        (
            fixed(16, "uuid"),
            "000102030405060708090a0b0c0d0e0f",
            r#""00010203-0405-0607-0809-0a0b0c0d0e0f""#,
            LogicalType::Uuid,
        ),
        (logical("bytes", "big-decimal"), "06027b02", "12.3", LogicalType::VariableDecimal),
        (logical("long", "timestamp-nanos"), "01", r#""1969-12-31T23:59:59.999999Z""#, LogicalType::Instant),
        (logical("int", "time-millis"), "02", r#""00:00:00.001000""#, LogicalType::TimeOfDay),
        (logical("int", "timestamp-millis"), "02", "1", LogicalType::Int32),
        (
            named("long", "time.MicroTimestamp"),
            "02",
            r#""1970-01-01T00:00:00.000001""#,
            LogicalType::LocalTimestamp,
        ),
        (named("string", "data.Json"), "045b5d", "[]", LogicalType::Document),
        (variable, "02027b", "12.3", LogicalType::VariableDecimal),
        (pairs, "020e0200", r#"{"7":"1970-01-02"}"#, LogicalType::Document),
        (array(json!("int")), "03040204020600", "[1,2,3]", LogicalType::Array),
    ] {
        assert_eq!(field(&of, digits), Ok((text.to_owned(), kind)), "{of}");
        assert_eq!(field(&json!([of, "null"]), &format!("00{digits}")), Ok((text.to_owned(), kind)), "{of}");
        assert_eq!(
            field(&json!(["boolean", of]), &format!("02{digits}")),
            Ok((text.to_owned(), LogicalType::Document)),
            "{of}"
        );
    }
}

#[test]
fn map_from_amazons_converter_is_an_object_if_its_keys_allow_that() {
    const ENTRY: &str = "com.amazonaws.services.schemaregistry.kafkaconnect.avrodata.MapEntry";

    for (key, digits, text) in [
        (json!("int"), "020e0200", r#"{"7":1}"#),
        (json!(["null", {"type": "int", "connect.type": "int16"}]), "02020e0200", r#"{"7":1}"#),
        (record("a.Id", &[("id", json!("int"))]), "020e0200", r#"[{"key":{"id":7},"value":1}]"#),
    ] {
        let map = array(record(ENTRY, &[("key", key), ("value", json!("int"))]));
        assert_eq!(field(&map, digits).unwrap(), (text.to_owned(), LogicalType::Array));
    }
}

#[test]
fn recursive_record_keeps_its_logical_types() {
    let list = record(
        "a.List",
        &[("day", json!({"type": "int", "logicalType": "date"})), ("next", json!(["null", "List"]))],
    );
    assert_eq!(
        field(&list, "00020200").unwrap().0,
        r#"{"day":"1970-01-01","next":{"day":"1970-01-02","next":null}}"#
    );
}

#[test]
fn top_level_union_resolves_each_branch_with_its_own_references() {
    let event = |name, of| {
        let version = registered(&record("a.Id", &[("id", json!(of))]), vec![]);
        registered(&record(name, &[("of", json!("Id"))]), vec![version])
    };
    let events =
        registered(&json!(["a.Paid", "a.Sent"]), vec![event("a.Paid", "int"), event("a.Sent", "string")]);
    for (digits, text, name) in
        [("0002", r#"{"of":{"id":1}}"#, "a.Paid"), ("020278", r#"{"of":{"id":"x"}}"#, "a.Sent")]
    {
        let (found, schema) = decode(&events, digits).unwrap();
        assert_eq!((&*found, schema.name.as_deref()), (text, Some(name)));
    }
    assert_eq!(decode(&registered(&json!("bytes"), vec![]), "ff").unwrap().0, r#""/w==""#);
}

#[test]
fn records_of_a_union_have_their_names_only_if_their_fields_do_not_tell_them_apart() {
    let (a, b) = (("a", json!("int")), ("b", json!("int")));
    let union = json!([
        "null",
        record("x.In", &[a.clone(), b.clone()]),
        record("x.Out", &[b, a.clone()]),
        record("Other", &[a]),
        record("Opened", &[]),
        record("Closed", &[]),
        record("Inner", &[("f", json!("int"))]),
        "Top",
    ]);
    for (digits, expected) in [
        ("00", "null"),
        ("020204", r##"{"#type":"x.In","a":1,"b":2}"##),
        ("040402", r##"{"#type":"x.Out","b":2,"a":1}"##),
        ("0602", r#"{"a":1}"#),
        ("0a", r##"{"#type":"Closed"}"##),
        ("0e0c02", r##"{"#type":"Top","f":{"#type":"Inner","f":1}}"##),
    ] {
        assert_eq!(field(&union, digits).unwrap().0, expected);
    }

    let both = json!([record("Opened", &[]), record("Closed", &[])]);
    let top = record("Top", &[("all", array(both)), ("one", json!(["null", "Closed"]))]);
    assert_eq!(
        decode(&registered(&top, vec![]), "0400020002").unwrap().0,
        r##"{"all":[{"#type":"Opened"},{"#type":"Closed"}],"one":{}}"##
    );
}

#[test]
fn invalid_bytes_are_reported_with_their_position() {
    for (of, digits, expected) in [
        (json!("int"), "0200", "extra bytes after its end at byte 1"),
        (json!("int"), "80", r#"too few bytes at byte 1, in field "f""#),
        (json!("int"), "8080808010", "a number too large"),
        (json!("long"), "ffffffffffffffffff02", "a number too large"),
        (json!("boolean"), "02", "a boolean"),
        (json!("string"), "02ff", "a string that is not UTF-8"),
        (json!("bytes"), "01", "an invalid length"),
        (json!("bytes"), "feffffffffffffffff01", "too few bytes"),
        (json!(["null", "int"]), "0402", "a union branch"),
        (json!({"type": "enum", "name": "E", "symbols": ["A"]}), "01", "a union branch or enum symbol"),
        (array(json!("int")), "01040200", "an invalid length"),
    ] {
        let message = field(&of, digits).unwrap_err();
        assert!(message.starts_with(&format!("invalid_record: Avro with {expected}")), "{message}");
    }
    for (of, digits) in [(json!("float"), "0000c07f"), (json!(["int", "double"]), "02000000000000f07f")] {
        assert!(field(&of, digits).unwrap_err().contains("infinity or NaN"));
    }
}

#[test]
fn small_record_cannot_cause_excessive_time_or_memory() {
    let doubling = (1..16).fold(record("T0", &[]), |inner, nth| {
        record(&format!("T{nth}"), &[("a", inner), ("b", json!(format!("T{}", nth - 1)))])
    });
    let long_symbol = json!({"type": "enum", "name": "E", "symbols": ["A".repeat(5000)]});
    for (of, digits, expected) in [
        (doubling, String::new(), "it expands"),
        (array(long_symbol), format!("7e{}", "00".repeat(64)), "it expands"),
        (array(json!("null")), "feffffffffffffffff0100".to_owned(), "far more items"),
        (array(record("Empty", &[])), "7e".repeat(100) + "00", "far more items"),
        (json!(["null", "Top"]), "02".repeat(64) + "00", "more than 64 levels"),
        (json!("Top"), String::new(), "more than 64 levels"),
    ] {
        let message = field(&of, &digits).err().unwrap_or_default();
        assert!(message.starts_with("invalid_record: ") && message.contains(expected), "{message}");
    }
    field(&json!(["null", "Top"]), &("02".repeat(63) + "00")).unwrap();
}

#[test]
fn invalid_schema_is_reported_with_its_cause() {
    let tower = (1..100).map(|nth| record(&format!("T{nth}"), &[("a", json!(format!("T{}", nth - 1)))]));
    for (of, expected) in [
        (json!("Nobody"), r#"uses the type "Nobody""#),
        (json!([["int"]]), "has a union directly within"),
        (json!({"type": "array"}), "lacks a type"),
        (record("Top", &[]), r#"defines the type "Top" twice"#),
        (record("R", &[("a", json!("int")), ("a", json!("int"))]), r#"has the field "a" twice"#),
        (
            json!({"type": "bytes", "connect.name": "org.apache.kafka.connect.data.Decimal"}),
            "has a decimal without a scale",
        ),
        (std::iter::once(record("T0", &[])).chain(tower).collect(), "is nested more than 64"),
    ] {
        let message = field(&of, "").unwrap_err();
        assert!(message.starts_with(expected), "{message}");
    }
}

#[test]
fn comments_in_a_schema_are_ignored() {
    let text = "// A boat.\n{\"type\": \"record\", \"name\": \"Boat\", \"doc\": \"See https://example.com\", \
                \"fields\": [/* The key. */ {\"name\": \"id\", \"type\": \"int\"}]}";
    assert_eq!(decode(&RegisteredSchema::new(Language::Avro, text, vec![]), "0e").unwrap().0, r#"{"id":7}"#);
}

#[test]
fn typed_objects_count_towards_the_size_limit_exactly_as_their_json_does() {
    let names = Vec::from_iter((0..50).map(|nth| format!("f{nth}")));
    let nulls = record("Nulls", &Vec::from_iter(names.iter().map(|name| (name.as_str(), json!("null")))));
    let schema = registered(&record("Top", &[("a", nulls), ("b", json!("Nulls"))]), vec![]);
    let compiled = compile(&schema).unwrap();
    let (decoder, bytes) = compiled.select(&[0; 0], None).unwrap();

    // Some text comes first, so that the objects reach the limit at one of these sizes.
    let fits = |keeps_objects, size| {
        let arena = RecordArena::default();
        let mut out = JsonWriter::new(&arena);
        out.keeps_objects = keeps_objects;
        out.begin(0, 0);
        out.raw(&" ".repeat(size));
        decoder.fields(bytes, &mut [Value::Null; 2], &mut out).is_some()
    };
    let sizes = Vec::from_iter(0..2048);
    let [typed, printed] = [true, false].map(|keeps| sizes.partition_point(|size| fits(keeps, *size)));
    assert!(typed == printed && (1..2048).contains(&typed), "{typed} and {printed}");
}
