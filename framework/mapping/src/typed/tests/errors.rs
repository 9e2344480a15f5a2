//! An error names the field and the cause, and never a value.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::num::NonZeroU8;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::*;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[allow(dead_code, reason = "only deserialized")]
struct Strict {
    id: u8,
    kind: Option<Kind>,
    letter: Option<char>,
    address: Option<IpAddr>,
    count: Option<NonZeroU8>,
    parts: Option<Vec<Strict>>,
    by_name: Option<BTreeMap<String, u8>>,
    unit: Option<()>,
}

#[derive(Debug, Deserialize)]
enum Kind {
    Plain,
}

#[test]
fn an_error_names_the_field_and_never_a_value() {
    for (fields, code, message) in [
        (r#""id":777"#, "out_of_range", r#""id": expected u8, but found a number out of range"#),
        (r#""id":null"#, "wrong_type", r#""id": expected u8, but found null"#),
        (r#""id":"secret""#, "not_a_number", r#""id": expected u8, but found a string that is not a number"#),
        (r#""kind":"secret""#, "wrong_type", r#""kind": expected one of Plain, but found another name"#),
        (r#""kind":{"secret":1}"#, "wrong_type", r#""kind": expected one of Plain, but found another name"#),
        (r#""letter":"secret""#, "wrong_type", r#""letter": expected a character, but found another value"#),
        (r#""address":"secret""#, "rejected", r#""address": the connector's type does not accept the value"#),
        (r#""count":0"#, "wrong_type", r#""count": expected a nonzero u8, but found another value"#),
        (r#""unit":"secret""#, "wrong_type", r#""unit": expected unit, but found a string"#),
        (r#""parts":"secret""#, "wrong_type", r#""parts": expected a sequence, but found a string"#),
        (r#""by_name":{"secret":[]}"#, "wrong_type", r#""by_name.*": expected u8, but found an array"#),
        (r#""other":"secret""#, "unknown_field", r#""other": the connector's type has no such field"#),
        (
            r#""parts":[{"id":1},{}]"#,
            "missing_field",
            r#""parts[1].id": the connector needs it, but the record lacks it"#,
        ),
        (
            r#""by_name":{"secret":1,"secret":2}"#,
            "invalid_json",
            r#""by_name": expected a map, but found an object in which a name occurs twice"#,
        ),
    ] {
        let result = Sample::json(&format!("{{{fields}}}")).record().decode::<Strict>();
        assert_eq!(refusal(result), (code, format!("field {message}")), "{fields}");
    }
}

#[test]
fn a_damaged_record_is_bad_even_if_the_type_ignores_its_content() {
    for value in ["", "secret", "[1,", r#"{"a":1}{"a":2}"#, r#"{"a":[tru]}"#, r#"{"a":1,"a":2}"#] {
        assert_eq!(Sample::json(value).code::<IgnoredAny>(), "invalid_json", "{value}");
    }
    assert_eq!(Sample::avro(r#""long""#, b"\x02\x02").code::<IgnoredAny>(), "invalid_record");
}

#[test]
fn a_missing_schema_or_registry_is_named() {
    let value = Some(&b"\0\0\0\0\x02\x02"[..]);
    assert_eq!(Sample::new(None, value, &[(Language::Avro, r#""long""#)]).code::<i64>(), "unknown_schema");
    let (_, message) = refusal(Sample::new(None, value, &[]).record().decode::<i64>());
    assert!(message.contains("set url in [schema_registry]"), "{message}");
}

#[test]
fn deep_nesting_is_refused_before_the_stack_overflows() {
    for (open, close) in [("[", "]"), (r#"{"a":"#, "}")] {
        let nested = |depth| Sample::json(&format!("{}1{}", open.repeat(depth), close.repeat(depth)));
        assert!(nested(128).record().decode::<Value>().is_ok());
        assert_eq!(nested(129).code::<Value>(), "invalid_json");
        assert_eq!(nested(10_000).code::<Value>(), "invalid_json");
    }
}
