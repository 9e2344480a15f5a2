//! No value is silently changed on its way into a Rust type.

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::*;

#[test]
fn integers_are_exact_or_refused() {
    assert_eq!(Sample::json("18446744073709551615").value::<u64>(), u64::MAX);
    assert_eq!(Sample::json("-9223372036854775808").value::<i64>(), i64::MIN);
    assert_eq!(Sample::json(&u128::MAX.to_string()).value::<u128>(), u128::MAX);
    assert_eq!(Sample::json("1.0e2").value::<u8>(), 100);
    assert_eq!(Sample::json(r#""9007199254740993""#).value::<i64>(), 9_007_199_254_740_993);
    assert_eq!(Sample::json("9007199254740993").value::<Value>(), json!(9_007_199_254_740_993_i64));
    assert_eq!(Sample::json("9223372036854775808").code::<i64>(), "out_of_range");
    assert_eq!(Sample::json("-1").code::<u64>(), "out_of_range");
    assert_eq!(Sample::json("1.5").code::<i64>(), "inexact");
    assert_eq!(Sample::json("true").code::<i64>(), "wrong_type");
}

#[test]
fn a_float_never_takes_digits_from_an_integer_or_a_decimal() {
    assert_eq!(Sample::json("9007199254740992").value::<f64>(), 9_007_199_254_740_992.0);
    assert_eq!(Sample::json("9007199254740993").code::<f64>(), "inexact");
    assert_eq!(Sample::json("16777217").code::<f32>(), "inexact");
    assert_eq!(Sample::json("1e39").code::<f32>(), "out_of_range");
    assert_eq!(Sample::json("1e999").code::<f64>(), "out_of_range");
    assert_eq!(Sample::json("0.1").value::<f32>(), 0.1);
    assert_eq!(Sample::json("0.10000000000000001").value::<Value>(), json!(0.1));
    assert_eq!(Sample::json("0.1234567890123456789").value::<f64>(), 0.123_456_789_012_345_68);
    assert_eq!(Sample::json("0.1234567890123456789").code::<Value>(), "inexact");
    assert_eq!(Sample::json("18446744073709551617").code::<Value>(), "inexact");
    assert_eq!(Sample::avro(AVRO_DECIMAL, b"\x10\x9a").value::<f64>(), 42.5);
    let long = Sample::avro(AVRO_DECIMAL, b"\x7f\xff\xff\xff\xff\xff\xff\xff\xff");
    assert_eq!(long.value::<String>(), "23611832414348226068.47");
    assert_eq!(long.value::<Value>(), json!("23611832414348226068.47"));
    assert_eq!(long.value::<Box<RawValue>>().get(), "23611832414348226068.47");
    assert_eq!((long.code::<f64>(), long.code::<i128>()), ("inexact", "inexact"));
    assert_eq!(long.code::<Vec<u8>>(), "wrong_type");
}

#[test]
fn floats_keep_their_value_even_if_it_is_not_finite() {
    let double = |number: f64| Sample::avro(r#""double""#, &number.to_le_bytes());
    assert_eq!(double(0.1 + 0.2).value::<f64>(), 0.1 + 0.2);
    assert_eq!(double(f64::NEG_INFINITY).value::<f32>(), f32::NEG_INFINITY);
    assert!(double(f64::NAN).value::<f64>().is_nan());
    assert_eq!(double(f64::NAN).value::<Value>(), json!("NaN"));
    assert_eq!(double(f64::NAN).code::<i64>(), "out_of_range");
    assert_eq!(double(0.1 + 0.2).code::<f32>(), "inexact");
    assert_eq!(Sample::avro(r#""float""#, &0.1_f32.to_le_bytes()).value::<f32>(), 0.1);
}

#[test]
fn times_are_iso_8601_with_all_their_digits() {
    for (logical_type, count, expected) in [
        ("date", 20787, "2026-11-30"),
        ("time-millis", 1, "00:00:00.001000"),
        ("timestamp-micros", -1, "1969-12-31T23:59:59.999999Z"),
        ("timestamp-nanos", 1_796_026_500_000_000_001, "2026-11-30T08:15:00.000000001Z"),
        ("timestamp-nanos", -1, "1969-12-31T23:59:59.999999999Z"),
        ("local-timestamp-nanos", 1_796_026_500_123_456_789, "2026-11-30T08:15:00.123456789"),
    ] {
        let base = if matches!(logical_type, "date" | "time-millis") { "int" } else { "long" };
        let schema = format!(r#"{{"type":"{base}","logicalType":"{logical_type}"}}"#);
        let sample = Sample::avro(&schema, &long(count));
        assert_eq!(sample.value::<String>(), expected);
        assert_eq!(sample.value::<Value>(), json!(expected));
        assert_eq!(sample.value::<i64>(), count);
        let in_union = Sample::avro(&format!(r#"["string",{schema}]"#), &[long(1), long(count)].concat());
        assert_eq!(in_union.value::<String>(), expected);
    }
}

#[test]
fn protobuf_times_keep_their_nanoseconds() {
    #[derive(Debug, Deserialize)]
    struct Times<T> {
        at: T,
        time: Option<T>,
    }
    let schema = r#"syntax = "proto3";
        import "google/protobuf/timestamp.proto"; import "google/type/timeofday.proto";
        message M { google.protobuf.Timestamp at = 1; google.type.TimeOfDay time = 2; }"#;
    let sample = |seconds: i64, nanos| {
        let at = delimited(1, &[&[8][..], &varint(seconds.cast_unsigned()), &[16], &varint(nanos)].concat());
        let time = delimited(2, &[&[8, 23, 32][..], &varint(nanos)].concat());
        Sample::registered(Language::Protobuf, schema, &[at, time].concat())
    };
    let times: Times<String> = sample(253_402_300_799, 999_999_999).value();
    assert_eq!(times.at, "9999-12-31T23:59:59.999999999Z");
    assert_eq!(times.time.unwrap(), "23:00:00.999999999");
    assert_eq!(sample(-1, 1).value::<Times<String>>().at, "1969-12-31T23:59:59.000000001Z");
    assert_eq!(sample(1, 1000).value::<Times<i64>>().at, 1_000_001);
    assert_eq!(sample(1, 1001).code::<Times<i64>>(), "inexact");
}

#[test]
fn bytes_and_text_are_never_taken_for_each_other() {
    let bytes = Sample::connect(r#"{"type":"bytes"}"#, r#""AP8=""#);
    assert_eq!(bytes.value::<[u8; 2]>(), [0, 255]);
    assert_eq!(bytes.value::<Value>(), json!([0, 255]));
    assert_eq!(bytes.code::<[u8; 1]>(), "wrong_type");
    assert_eq!(bytes.code::<String>(), "wrong_type");
    assert_eq!(Sample::json(r#""AP8=""#).code::<Vec<u8>>(), "wrong_type");
    assert_eq!(Sample::json("[1,2,3]").code::<(u8, u8)>(), "wrong_type");
    // This type asks for bytes instead of a sequence.
    let c_string = Sample::connect(r#"{"type":"bytes"}"#, r#""YWI=""#).value::<std::ffi::CString>();
    assert_eq!(c_string.as_bytes(), b"ab");
}

#[test]
fn json_in_a_string_is_text_or_a_document() {
    let sample = Sample::connect(r#"{"type":"string","name":"io.debezium.data.Json"}"#, r#""[1, 2]""#);
    assert_eq!(sample.value::<String>(), "[1, 2]");
    assert_eq!(sample.value::<Vec<u8>>(), [1, 2]);
    assert_eq!(sample.value::<Value>(), json!([1, 2]));
    assert_eq!(sample.value::<Box<RawValue>>().get(), "[1, 2]");
}

#[test]
fn logical_types_survive_the_buffering_of_flatten_and_tagged_enums() {
    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(tag = "kind")]
    enum Tagged {
        Sale { price: String, day: String, token: Vec<u8>, id: i64 },
    }
    let schema = connect_struct(&[
        ("kind", r#""type":"string""#),
        ("price", r#""type":"struct","name":"io.debezium.data.VariableScaleDecimal","fields":[]"#),
        ("day", r#""type":"int32","name":"io.debezium.time.Date""#),
        ("token", r#""type":"bytes""#),
        ("id", r#""type":"int64""#),
    ]);
    let payload = r#"{"kind":"Sale","price":{"scale":2,"value":"EJo="},"day":20787,"token":"AP8=","id":-9007199254740993}"#;
    let (price, day) = ("42.50".into(), "2026-11-30".into());
    let expected = Tagged::Sale { price, day, token: vec![0, 255], id: -9_007_199_254_740_993 };
    let sample = Sample::connect(&schema, payload);
    assert_eq!(sample.value::<Tagged>(), expected);
    let document =
        r#"{"kind":"Sale","price":42.50,"day":"2026-11-30","token":"AP8=","id":-9007199254740993}"#;
    assert_eq!(sample.value::<Box<RawValue>>().get(), document);
}
