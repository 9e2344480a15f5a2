//! A 32-bit column accepts a float as Java 17 prints it, and no longer number that it would change.

use crate::mapping::fixture::{Fixture, UPSERT};

/// The results of `Float.toString` in OpenJDK 17, with the values of their floats.
const PRINTED: [(&str, f64); 11] = [
    ("6.7414128E7", 67_414_128.0),
    ("1.23456792E8", 123_456_792.0),
    ("-1.23456792E8", -123_456_792.0),
    ("2.14748365E9", 2_147_483_648.0),
    ("\"2.14748365E9\"", 2_147_483_648.0),
    ("1.23456782E12", 1_234_567_823_360.0),
    ("7.6543211E15", 7_654_321_063_723_008.0),
    ("9.6714065E24", 9.671_406_556_917_033e24),
    ("3.6379788E-12", 3.637_978_807_091_713e-12),
    ("1.17549435E-38", 1.175_494_350_822_287_5e-38),
    ("1.4E-45", 1.401_298_464_324_817e-45),
];

/// Java prints no float like this.
const CHANGED: [&str; 8] = [
    "1.23456789E8",
    "1.6777217E7",
    "2.14748366E9",
    "2147483650",
    "2.14748365E+9",
    "1.23456783E12",
    "1234567.12",
    "1.00000001E-1",
];

#[tokio::test]
async fn floats_from_java_17_are_stored_exactly() {
    let table = "CREATE TABLE t (ext int PRIMARY KEY, f float(24))";
    let texts = PRINTED.iter().map(|(text, _)| text).chain(&CHANGED);
    let members = Vec::from_iter(texts.map(|text| format!(r#""f":{text}"#)));

    for (mut fixture, as_double) in [
        (Fixture::on_postgres(table, UPSERT).await, "f::float8"),
        (Fixture::on_mysql(table, UPSERT).await, "f + 0e0"),
    ] {
        let rejected = fixture.write((0..).zip(members.iter().map(String::as_str))).await;
        assert_eq!(rejected, Vec::from_iter(PRINTED.len() as i64..members.len() as i64));

        let stored = fixture.query(&format!("SELECT {as_double} FROM t ORDER BY ext")).await;
        let stored = Vec::from_iter(stored.split(' ').map(|text| text.parse::<f64>().unwrap()));
        assert_eq!(stored, PRINTED.map(|(_, value)| value));
    }
}
