//! Tests of the types that are derived from JSON Schemas.

use oncesink_engine::schemas::Language;

use super::*;
use crate::decode::schema::Encoding;

fn read(text: &str) -> Result<Arc<Schema>, String> {
    let other = r##"{"$id":"https://example.com/v1/day","$ref":"#/$defs/a~1b c","$defs":{"a/b c":{"type":"string","format":"date"}}}"##;
    let other = Arc::new(RegisteredSchema::new(Language::Json, other, Vec::new()));
    let compiled =
        compile(&RegisteredSchema::new(Language::Json, text, vec![("common/day.json".to_owned(), other)]))?;
    Ok(Arc::clone(compiled.select(&[], None).unwrap().0.schema()))
}

fn shown(schema: &Schema) -> String {
    match (&schema.encoding, schema.fields()) {
        (_, Some(fields)) => format!(
            "({})",
            Vec::from_iter(fields.iter().map(|(name, of)| format!("{name} {}", shown(of)))).join(", ")
        ),
        (Encoding::Array(element), _) => format!("[{}]", shown(element)),
        (Encoding::Map(key, value), _) => format!("{} to {}", shown(key), shown(value)),
        (Encoding::Plain, _) => format!("{:?}", schema.logical_type),
        (kind, _) => format!("{kind:?}"),
    }
}

#[test]
fn types_hints_and_references_are_followed() {
    for (text, expected) in [
        ("true", "Document"),
        (r#"{"type":["string","integer"]}"#, "Document"),
        (r#"{"anyOf":[{"type":"string"},{}]}"#, "Document"),
        (r#"{"type":"array","items":{"enum":["a",null]}}"#, "[Text]"),
        (r#"{"type":"array","items":[{"type":"string"}]}"#, "[Document]"),
        (r#"{"type":"object","additionalProperties":{"type":"number"}}"#, "Text to Float64"),
        (
            r#"{"properties":{"z":{"type":["null","integer"]},"a":{"type":"boolean"}}}"#,
            "(z Int64, a Boolean)",
        ),
        (
            r#"{"properties":{"a":{"connect.index":1},"z":{"connect.index":0,"connect.type":"int8"}}}"#,
            "(z Int16, a Document)",
        ),
        (
            r#"{"oneOf":[{"type":"null"},{"type":"integer","title":"io.debezium.time.MicroTime"}]}"#,
            "TimeOfDay(Microseconds)",
        ),
        (
            r#"{"oneOf":[{"title":"io.debezium.time.Time"},{"title":"io.debezium.time.MicroTime"}]}"#,
            "Document",
        ),
        (
            r#"{"allOf":[{"properties":{"a":{"const":1}}}],"properties":{"b":{},"a":{}}}"#,
            "(a Int64, b Document)",
        ),
        (
            r#"{"oneOf":[{"properties":{"a":{"const":1}}},{"properties":{"a":{"const":""},"b":{"const":1}}}]}"#,
            "(a Document, b Int64)",
        ),
        (
            r##"{"properties":{"a":{"$ref":"#x"},"b":{"$id":"#x","const":1},"c":{"$ref":"#"}}}"##,
            "(a Int64, b Int64, c Document)",
        ),
        (r#"{"$ref":"common/day.json"}"#, "Day"),
        (
            r#"{"properties":{"a":{"$ref":"https://example.com/point.json"},"b":{"const":1}}}"#,
            "(a Document, b Int64)",
        ),
        (r#"{"$ref":"https://example.com/v1/day#"}"#, "Day"),
        (r#"{"type":"string","$ref":"./day.json#/$defs/a~1b%20c"}"#, "Day"),
    ] {
        assert_eq!(shown(&read(text).unwrap()), expected, "{text}");
    }
}

#[test]
fn invalid_or_unresolvable_schema_is_rejected() {
    for (text, expected) in [
        (r#"{"$ref":"night.json"}"#, "has a $ref to \"night.json\""),
        (r##"{"properties":{"a":{"$ref":"#/night"}}}"##, "has a $ref to \"#/night\""),
        (r#"{"title":"org.apache.kafka.connect.data.Decimal"}"#, "without a scale"),
        (&"[".repeat(10_000), "is not valid JSON"),
    ] {
        assert!(read(text).unwrap_err().contains(expected), "{expected}");
    }
}

#[test]
fn nested_definitions_are_read_once_up_to_a_depth_limit() {
    let level =
        |nth| format!(r##"{{"properties":{{"a":{{"$ref":"#/d/{nth}"}},"b":{{"$ref":"#/d/{nth}"}}}}}},"##);
    let top = read(&format!(r##"{{"$ref":"#/d/0","d":[{}{{}}]}}"##, String::from_iter((1..200).map(level))))
        .unwrap();
    assert_eq!(std::iter::successors(Some(&*top), |schema| schema.field("b")).count(), 49);
}
