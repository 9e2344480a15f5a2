//! A value that does not fit its column is rejected before the server can truncate, round, fold or pad it.

use oncesink::Reason;

use crate::fixture::Fixture;

/// Each entry has a column type, a JSON value, and the reason for which the sink itself rejects it.
const BAD: &[(&str, &str, Reason)] = &[
    ("tinyint", "128", Reason::OutOfRange),
    ("tinyint unsigned", "-1", Reason::OutOfRange),
    ("tinyint unsigned", "256", Reason::OutOfRange),
    ("smallint", "true", Reason::WrongType),
    ("mediumint", "8388608", Reason::OutOfRange),
    ("int", "1.5", Reason::Inexact),
    ("int", "\"abc\"", Reason::NotANumber),
    ("int unsigned", "4294967296", Reason::OutOfRange),
    ("bigint", "9223372036854775808", Reason::OutOfRange),
    ("bigint unsigned", "18446744073709551616", Reason::OutOfRange),
    ("bigint unsigned", "-1", Reason::OutOfRange),
    ("tinyint(1)", "128", Reason::OutOfRange),
    ("tinyint(1)", "\"maybe\"", Reason::NotANumber),
    ("bit", "2", Reason::OutOfRange),
    ("bit(5)", "32", Reason::OutOfRange),
    ("bit(5)", "\"101\"", Reason::TooLong),
    ("bit(5)", "\"1012a\"", Reason::WrongType),
    ("bit(5)", "true", Reason::WrongType),
    ("decimal(5,2)", "1.005", Reason::Inexact),
    ("decimal(5,2)", "1000", Reason::OutOfRange),
    ("decimal(5,2) unsigned", "-0.01", Reason::OutOfRange),
    ("float", "0.12345678901", Reason::Inexact),
    ("float", "1e39", Reason::OutOfRange),
    ("float(7,3)", "1.0005", Reason::Inexact),
    ("float(7,3)", "12345", Reason::OutOfRange),
    ("float unsigned", "-1", Reason::OutOfRange),
    ("double", "1e309", Reason::OutOfRange),
    ("double(6,1)", "0.25", Reason::Inexact),
    ("double unsigned", "-0.5", Reason::OutOfRange),
    ("char(2)", "\"abc\"", Reason::TooLong),
    ("char(2)", "\"ab \"", Reason::TooLong),
    ("varchar(2)", "\"ab \"", Reason::TooLong),
    ("varchar(2)", "[1]", Reason::WrongType),
    ("varchar(9) character set latin1", "\"я\"", Reason::WrongType),
    ("varchar(9) character set latin1", "\"😀\"", Reason::WrongType),
    ("varchar(9) character set ascii", "\"é\"", Reason::WrongType),
    ("varchar(9) character set utf8mb3", "\"ok 😀\"", Reason::WrongType),
    ("varchar(9)", "\"\\ud800\"", Reason::InvalidJson),
    ("binary(3)", "\"00ff\"", Reason::WrongType),
    ("binary(1)", "\"00ff\"", Reason::TooLong),
    ("varbinary(1)", "\"00ff\"", Reason::TooLong),
    ("date", "\"2024-02-30\"", Reason::NotATime),
    ("date", "\"0000-00-00\"", Reason::NotATime),
    ("date", "\"2024-01-01T10:00:00\"", Reason::NotATime),
    ("time", "\"839:00:00\"", Reason::OutOfRange),
    ("time", "\"-01:60:00\"", Reason::NotATime),
    ("datetime", "\"2024-01-00 10:00:00\"", Reason::NotATime),
    ("datetime", "\"2024-13-01 10:00:00\"", Reason::NotATime),
    ("datetime", "20240101100000", Reason::WrongType),
    ("timestamp null", "\"1970-01-01T00:00:00Z\"", Reason::OutOfRange),
    ("timestamp null", "\"1969-12-31T23:59:59Z\"", Reason::OutOfRange),
    ("timestamp null", "\"2038-01-19T03:14:08Z\"", Reason::OutOfRange),
    ("timestamp null", "\"2024-01-01T00:00:00\"", Reason::NotATime),
    ("year", "70", Reason::OutOfRange),
    ("year", "1900", Reason::OutOfRange),
    ("year", "2156", Reason::OutOfRange),
    ("enum('a','b')", "\"A\"", Reason::WrongType),
    ("enum('a','b')", "\"a \"", Reason::WrongType),
    ("enum('a','b')", "\"1\"", Reason::WrongType),
    ("enum('a','b')", "1", Reason::WrongType),
    ("enum('a','b')", "\"\"", Reason::WrongType),
    ("set('x','y')", "\"x,z\"", Reason::WrongType),
    ("set('x','y')", "\"x,x\"", Reason::WrongType),
    ("set('x','y')", "\"X\"", Reason::WrongType),
    ("set('x','y')", "[1]", Reason::WrongType),
    ("set('x','y')", "3", Reason::WrongType),
    ("point", "[1,2]", Reason::WrongType),
];

#[tokio::test]
async fn values_that_do_not_fit_are_rejected_with_their_column() {
    let fixture = Fixture::new("bad", "").await;
    let columns: Vec<_> =
        BAD.iter().enumerate().map(|(nth, (sql_type, ..))| format!("c{nth} {sql_type}")).collect();
    fixture.database.execute(&format!("CREATE TABLE t (id int, {})", columns.join(", "))).await;

    let readings: Vec<_> = BAD
        .iter()
        .enumerate()
        .filter(|(_, (sql_type, ..))| sql_type.contains("binary"))
        .map(|(nth, _)| format!(r#""c{nth}":{{"as":"hex"}}"#))
        .collect();
    let values: Vec<_> =
        BAD.iter().enumerate().map(|(nth, (_, value, _))| format!(r#"{{"c{nth}":{value}}}"#)).collect();
    let config = format!(r#"{{"table":{{"columns":{{{}}}}}}}"#, readings.join(","));

    let bad = fixture.bad(&config, &values).await;
    for (nth, (sql_type, value, reason)) in BAD.iter().enumerate() {
        let found = bad.iter().find(|bad| bad.offset == nth as i64);
        let found = found.unwrap_or_else(|| panic!("{sql_type} {value} was taken"));
        assert_eq!(found.reason, *reason, "{sql_type} {value}: {found}");
        assert_eq!(found.column.as_deref(), Some(format!("c{nth}").as_str()));
        // The name of the test's database may happen to contain the value's digits.
        let message = found.message.replace(fixture.database.name(), "");
        assert!(value.len() < 5 || !message.contains(value.trim_matches('"')), "{found}");
    }
    assert_eq!(fixture.database.count("t").await, 0);
}
