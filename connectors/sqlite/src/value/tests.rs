//! Tests how values are bound.

use super::*;
use crate::types::DecimalBounds;

/// Returns the bound value as a SQL literal, or the reason code of its error.
fn bound(kind: ColumnType, raw: &str, form: &ColumnReadOptions) -> String {
    let mut out = Vec::new();
    match encode(kind, Cell::Json(raw), form, &mut out) {
        Ok(()) => written(&out),
        Err(fault) => fault.reason.code().to_owned(),
    }
}

fn written(cell: &[u8]) -> String {
    match (cell[0], &cell[1..]) {
        (INTEGER, bytes) => (i64::from_be_bytes(bytes.try_into().unwrap()) ^ i64::MIN).to_string(),
        (REAL, bytes) => format!("{:?}", f64::from_be_bytes(bytes.try_into().unwrap())),
        (TEXT, bytes) => format!("'{}'", std::str::from_utf8(bytes).unwrap()),
        (_, bytes) => format!("x'{bytes:02x?}'"),
    }
}

fn check(kind: ColumnType, cases: &[(&str, &str)]) {
    for (raw, expected) in cases {
        assert_eq!(bound(kind, raw, &ColumnReadOptions::default()), *expected, "{kind:?} {raw}");
    }
}

#[test]
fn integers_must_fit_their_declared_width() {
    check(
        ColumnType::Integer(64),
        &[
            ("1.0", "1"),
            ("\"12\"", "12"),
            ("9223372036854775807", "9223372036854775807"),
            ("-9223372036854775808", "-9223372036854775808"),
            ("9223372036854775808", "out_of_range"),
            ("18446744073709551615", "out_of_range"),
            ("1e300", "out_of_range"),
            ("1.5", "inexact"),
            ("\"abc\"", "not_a_number"),
            ("true", "wrong_type"),
            ("{}", "wrong_type"),
        ],
    );
    check(
        ColumnType::Integer(8),
        &[("127", "127"), ("-128", "-128"), ("128", "out_of_range"), ("-129", "out_of_range")],
    );
    check(ColumnType::Integer(16), &[("-32768", "-32768"), ("32768", "out_of_range")]);
    check(ColumnType::Integer(24), &[("8388607", "8388607"), ("8388608", "out_of_range")]);
    check(ColumnType::Integer(32), &[("2147483647", "2147483647"), ("2147483648", "out_of_range")]);
}

#[test]
fn decimals_are_accepted_only_if_they_round_trip() {
    check(
        ColumnType::Numeric(None),
        &[
            ("1.10", "1.1"),
            ("\"1.10\"", "1.1"),
            ("1.0", "1"),
            ("-0", "0"),
            ("-0.0", "0"),
            ("12345.6789012345", "12345.6789012345"),
            ("12345.67890123456", "inexact"),
            ("0.1000000000000000055511151231257827", "inexact"),
            ("9007199254740993", "9007199254740993"),
            ("9223372036854775808", "out_of_range"),
            ("1e20", "out_of_range"),
            ("1e-7", "1e-7"),
            ("1e-400", "out_of_range"),
            ("2.5e-310", "out_of_range"),
            ("\"NaN\"", "not_a_number"),
        ],
    );
    let bounds = ColumnType::Numeric(Some(DecimalBounds { precision: 5, scale: 2 }));
    check(
        bounds,
        &[("999.99", "999.99"), ("1000", "out_of_range"), ("1.234", "inexact"), ("1.2300", "1.23")],
    );
}

#[test]
fn reals_are_rounded_to_the_nearest_float() {
    check(
        ColumnType::Real,
        &[
            ("1", "1.0"),
            ("0.1", "0.1"),
            ("-0.0", "0.0"),
            ("18446744073709551615", "1.8446744073709552e19"),
            ("1e400", "out_of_range"),
            ("1e-400", "out_of_range"),
            ("\"x\"", "not_a_number"),
        ],
    );
}

#[test]
fn text_is_never_truncated() {
    check(
        ColumnType::Text(Some(3)),
        &[
            ("\"äöü\"", "'äöü'"),
            ("\"äöü \"", "too_long"),
            ("\"a\\u0000b\"", "'a\0b'"),
            ("\"\\ud83d\\ude00\"", "'😀'"),
            ("\"\\ud83d\"", "invalid_json"),
            ("1.0", "'1.0'"),
            ("[1]", "wrong_type"),
        ],
    );
    let form = ColumnReadOptions { reading: Some(ValueInterpretation::JsonText), zone: None };
    assert_eq!(bound(ColumnType::Text(None), "{\"a\": 1}", &form), "'{\"a\": 1}'");
    assert_eq!(bound(ColumnType::Any, "12", &form), "'12'");
}

#[test]
fn times_are_normalized() {
    check(
        ColumnType::Date,
        &[
            ("\"2024-12-31\"", "'2024-12-31'"),
            ("\"0001-01-01\"", "'0001-01-01'"),
            ("\"31/12/2024\"", "not_a_time"),
            ("\"2024-12-31T10:00:00\"", "not_a_time"),
            ("1", "wrong_type"),
        ],
    );
    check(ColumnType::Time(6), &[("\"23:59:59.5\"", "'23:59:59.500000'"), ("\"24:00:01\"", "not_a_time")]);
    check(ColumnType::Time(2), &[("\"01:02:03.456\"", "'01:02:03.45'")]);
    check(ColumnType::Time(0), &[("\"01:02:03.456\"", "'01:02:03'")]);
    check(
        ColumnType::Timestamp(6),
        &[
            ("\"2026-11-30 23:59:59\"", "'2026-11-30T23:59:59.000000'"),
            ("\"2026-11-30T23:59:59+01:00\"", "'2026-11-30T22:59:59.000000'"),
            ("\"2026-02-30T00:00:00\"", "not_a_time"),
        ],
    );
    check(
        ColumnType::TimestampTz(3),
        &[
            ("\"2026-11-30T23:59:59.1239+01:00\"", "'2026-11-30T22:59:59.123Z'"),
            ("\"2026-11-30T23:59:59\"", "not_a_time"),
            ("\"0001-01-01T00:00:00+01:00\"", "out_of_range"),
        ],
    );
    let days =
        ColumnReadOptions { reading: Some(ValueInterpretation::Epoch(value::EpochUnit::Days)), zone: None };
    assert_eq!(bound(ColumnType::Date, "-1", &days), "'1969-12-31'");
    assert_eq!(bound(ColumnType::Date, "99999999999999", &days), "out_of_range");
}

#[test]
fn booleans_uuids_json_and_untyped_values_are_encoded() {
    check(
        ColumnType::Boolean,
        &[
            ("true", "1"),
            ("false", "0"),
            ("1", "1"),
            ("\"0\"", "0"),
            ("2", "wrong_type"),
            ("\"true\"", "wrong_type"),
        ],
    );
    check(
        ColumnType::Uuid,
        &[
            ("\"{0E37DF36-F698-11E6-8DD4-CB9CED3DF976}\"", "'0e37df36-f698-11e6-8dd4-cb9ced3df976'"),
            ("\"x\"", "wrong_type"),
        ],
    );
    check(
        ColumnType::Json,
        &[
            ("{\"a\": 1.10}", "'{\"a\": 1.10}'"),
            ("\"12\"", "'\"12\"'"),
            ("12", "12"),
            ("1.10", "1.1"),
            ("12345678901234567890", "out_of_range"),
            ("0.12345678901234567", "inexact"),
            ("true", "'true'"),
        ],
    );
    check(
        ColumnType::Any,
        &[
            ("12", "12"),
            ("\"12\"", "'12'"),
            ("1.5", "1.5"),
            ("true", "1"),
            ("18446744073709551615", "out_of_range"),
            ("{}", "wrong_type"),
        ],
    );
    let hex = ColumnReadOptions { reading: Some(ValueInterpretation::Hex), zone: None };
    assert_eq!(bound(ColumnType::Blob(Some(2)), "\"00ff\"", &hex), "x'[00, ff]'");
    assert_eq!(bound(ColumnType::Blob(Some(1)), "\"00ff\"", &hex), "too_long");
}

#[test]
fn encoded_integers_sort_numerically() {
    let mut cells: Vec<Vec<u8>> = [3, -1, i64::MAX, 0, i64::MIN]
        .iter()
        .map(|value| {
            let mut out = Vec::new();
            integer(*value, &mut out);
            out
        })
        .collect();
    cells.sort();
    let values: Vec<_> = cells.iter().map(|cell| written(cell)).collect();
    assert_eq!(values, ["-9223372036854775808", "-1", "0", "3", "9223372036854775807"]);
}

mod json_text {
    use super::*;

    #[test]
    fn unpaired_surrogate_in_json_is_rejected() {
        check(
            ColumnType::Json,
            &[
                (r#"{"emoji":"\ud83c"}"#, "invalid_json"),
                (r#"["\udf89"]"#, "invalid_json"),
                (r#"{"\ud83c":1}"#, "invalid_json"),
                (r#""\ud83c\u0041""#, "invalid_json"),
                (r#"{"a":"\ud83c\udf89"}"#, r#"'{"a":"\ud83c\udf89"}'"#),
                (r#"{"a":"\\ud83c"}"#, r#"'{"a":"\\ud83c"}'"#),
            ],
        );
    }
}
