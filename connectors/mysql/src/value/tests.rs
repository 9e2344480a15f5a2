//! Tests the encoded forms of values. The integration tests check how a real server reads them.

use super::*;
use crate::types::DecimalBounds;

/// Returns the text that is sent for a value, or the reason code of its error.
fn text(kind: &ColumnType, raw: &str) -> String {
    let mut out = Vec::new();
    match encode(kind, Cell::Json(raw), &ColumnReadOptions::default(), &mut out) {
        Ok(()) => String::from_utf8(out).unwrap(),
        Err(fault) => fault.reason.code().to_owned(),
    }
}

#[test]
fn decimals_are_normalized() {
    let bounds = DecimalBounds { precision: 10, scale: 3 };
    for (raw, unsigned, expected) in [
        ("1.50", false, "1.5"),
        ("\"+007\"", false, "7"),
        ("-0.000", true, "0"),
        ("0.05", false, "0.05"),
        ("-120e-1", false, "-12"),
        ("1e6", false, "1000000"),
        ("1e7", false, "out_of_range"),
        ("0.0005", false, "inexact"),
        ("-0.001", true, "out_of_range"),
        ("\"\"", false, "not_a_number"),
        ("true", false, "wrong_type"),
    ] {
        assert_eq!(text(&ColumnType::Decimal { bounds, unsigned }, raw), expected, "{raw}");
    }
}

#[test]
fn json_is_unchanged_and_numbers_that_mysql_would_alter_are_rejected() {
    for (raw, native) in [
        (r#"{"a":[1,-2.5,1e3],"b":"12345678901234567890123"}"#, None),
        ("18446744073709551615", None),
        ("-9223372036854775808", None),
        ("0.1", None),
        ("1.50", None),
        ("-0.0", None),
        ("18446744073709551616", Some("inexact")),
        ("[0.12345678901234567]", Some("inexact")),
        // These are doubles as programs print them: 0.1 + 0.2, a coordinate, a large number, and one with all
        // 17 digits.
        ("0.30000000000000004", None),
        ("[-52.520006599999995]", None),
        ("6.02214076e23", None),
        ("0.10000000000000001", None),
        ("123456789012345678.9", Some("inexact")),
        ("1e400", Some("out_of_range")),
        ("1e-320", Some("out_of_range")),
        (r#"{"12345678901234567890123":"\"12345678901234567890123"}"#, None),
    ] {
        assert_eq!(text(&ColumnType::Json { native: false }, raw), raw);
        assert_eq!(text(&ColumnType::Json { native: true }, raw), native.unwrap_or(raw), "{raw}");
    }
}

#[test]
fn encoded_integers_and_bits_sort_numerically() {
    let cell = |kind: &ColumnType, raw: &str| {
        let mut out = Vec::new();
        encode(kind, Cell::Json(raw), &ColumnReadOptions::default(), &mut out).map(|()| out)
    };
    for (kind, sorted) in [
        (ColumnType::Signed(64), ["-9223372036854775808", "-1", "0", "1", "9223372036854775807"]),
        (ColumnType::Unsigned(64), ["0", "1", "255", "256", "18446744073709551615"]),
        (ColumnType::Bits(64), ["0", "1", "255", "256", "18446744073709551615"]),
    ] {
        let cells: Vec<_> = sorted.iter().map(|raw| cell(&kind, raw).unwrap()).collect();
        assert!(cells.is_sorted(), "{kind:?}");
    }
    assert_eq!(cell(&ColumnType::Bits(3), "\"101\""), cell(&ColumnType::Bits(3), "5"));
    assert_eq!(cell(&ColumnType::Bits(1), "true"), cell(&ColumnType::Bits(1), "1"));
    assert_eq!(
        cell(&ColumnType::Bits(64), &format!("\"{}\"", "1".repeat(64))),
        cell(&ColumnType::Bits(64), "18446744073709551615")
    );
}

#[test]
fn positive_and_negative_zero_are_the_same_key() {
    for kind in [
        ColumnType::Double { bounds: None, unsigned: false },
        ColumnType::Float { bounds: None, unsigned: false },
    ] {
        let form = |raw: &str| {
            let (mut cell, mut form) = (Vec::new(), Vec::new());
            encode(&kind, Cell::Json(raw), &ColumnReadOptions::default(), &mut cell).unwrap();
            key_form(&kind, &cell, &mut form);
            form
        };
        assert_eq!(form("0"), form("-0.0"));
        assert_ne!(form("1"), form("-1"));
    }
}
