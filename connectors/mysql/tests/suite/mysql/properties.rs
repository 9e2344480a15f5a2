//! Random values are stored exactly as the server would parse their text.

use oncesink_test_support::cases;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};

use crate::fixture::{Fixture, batch};

/// Writes records of the form `{"v": value, "s": text}`, and checks that `differs` is true for no row.
fn check(stem: &str, table: &str, differs: &str, values: impl Strategy<Value = (String, String)>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let (fixture, sink) = runtime.block_on(async {
        let fixture = Fixture::new(stem, table).await;
        let config = match table {
            _ if table.contains("varbinary") => r#"{"table":{"columns":{"v":{"as":"hex"}}}}"#,
            _ if table.contains("double") => r#"{"table":{"round":true}}"#,
            _ => "{}",
        };
        let sink = fixture.open(config, &["t"]).await.unwrap();
        (fixture, sink)
    });
    let mut runner =
        TestRunner::new(Config { cases: cases(20), failure_persistence: None, ..Config::default() });
    runner
        .run(&vec(values, 1..300), |values| {
            let records: Vec<_> =
                values.iter().map(|(value, text)| format!(r#"{{"v":{value},"s":"{text}"}}"#)).collect();
            let wrong: Vec<String> = runtime.block_on(async {
                fixture.database.execute("DELETE FROM t").await;
                fixture.write(&sink, &mut batch(&records)).await.unwrap();
                fixture.rows(&format!("SELECT s FROM t WHERE {differs}")).await
            });
            prop_assert!(wrong.is_empty(), "{wrong:?}");
            prop_assert_eq!(runtime.block_on(fixture.database.count("t")), records.len() as i64);
            Ok(())
        })
        .unwrap();
}

fn both_sides(text: String) -> (String, String) {
    (format!("\"{text}\""), text)
}

#[test]
fn decimals_match_the_servers_conversion_on_mysql() {
    let numbers = "-?(0|[1-9][0-9]{0,34})(\\.[0-9]{1,29})?".prop_flat_map(|number| {
        let quoted = format!("\"{number}\"");
        (prop_oneof![Just(number.clone()), Just(quoted)], Just(number))
    });
    check(
        "decimals",
        "CREATE TABLE t (v decimal(65,30), s text)",
        "v IS NULL OR v <> CAST(s AS decimal(65,30)) OR hex(CAST(v AS char)) <> hex(CAST(CAST(s AS decimal(65,30)) AS char))",
        numbers,
    );
}

#[test]
fn doubles_match_the_servers_conversion_on_mysql() {
    let numbers = "-?(0|[1-9][0-9]{0,30})(\\.[0-9]{1,30})?([eE][+-]?[0-9]{1,2})?"
        .prop_map(|number| (number.clone(), number));
    check("doubles", "CREATE TABLE t (v double, s text)", "v IS NULL OR v <> CAST(s AS double)", numbers);
}

#[test]
fn integers_match_the_servers_conversion_on_mysql() {
    let numbers = any::<u64>()
        .prop_map(|number| number >> (number % 64))
        .prop_map(|number| (number.to_string(), number.to_string()));
    check(
        "unsigned",
        "CREATE TABLE t (v bigint unsigned, s text)",
        "v IS NULL OR hex(CAST(v AS char)) <> hex(s)",
        numbers.clone(),
    );
    check(
        "bits",
        "CREATE TABLE t (v bit(64), s text)",
        "v IS NULL OR hex(CAST(v + 0 AS char)) <> hex(s)",
        numbers,
    );

    let numbers = any::<i64>().prop_map(|number| (number.to_string(), number.to_string()));
    check(
        "signed",
        "CREATE TABLE t (v bigint, s text)",
        "v IS NULL OR hex(CAST(v AS char)) <> hex(s)",
        numbers,
    );
}

#[test]
fn times_match_the_servers_conversion_on_mysql() {
    let times = (1_i32..=9999, 1_i32..=12, 1_i32..=28, 0_i32..24, 0_i32..60, 0_i32..60, "(\\.[0-9]{1,6})?");
    let texts = times.prop_map(|(year, month, day, hour, minute, second, fraction)| {
        both_sides(format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}{fraction}"))
    });
    check(
        "times",
        "CREATE TABLE t (v datetime(6), s text)",
        "v IS NULL OR v <> CAST(s AS datetime(6))",
        texts,
    );
}

#[test]
fn instants_match_the_servers_conversion_on_mysql() {
    let times = (1_i64..=2_147_483_647, 0_i64..1_000_000).prop_map(|(second, micro)| {
        let text = oncesink::value::written(second * 1_000_000 + micro, 6).unwrap();
        (format!("\"{text}Z\""), format!("{second}.{micro:06}"))
    });
    check(
        "instants",
        "CREATE TABLE t (v timestamp(6) NULL, s text)",
        "v IS NULL OR unix_timestamp(v) <> CAST(s AS decimal(20,6))",
        times,
    );
}

#[test]
fn texts_and_bytes_are_kept_on_mysql() {
    let texts = "\\PC{0,40}".prop_map(|text| {
        let json = serde_json::Value::from(text.as_str()).to_string();
        (json, text.bytes().map(|byte| format!("{byte:02X}")).collect())
    });
    check(
        "texts",
        "CREATE TABLE t (v text, s text) CHARACTER SET utf8mb4",
        "v IS NULL OR hex(v) <> s",
        texts,
    );

    let bytes = vec(any::<u8>(), 0..40)
        .prop_map(|bytes| both_sides(bytes.iter().map(|byte| format!("{byte:02X}")).collect()));
    check("bytes", "CREATE TABLE t (v varbinary(40), s text)", "v IS NULL OR hex(v) <> s", bytes);
}

#[test]
fn latin1_characters_round_trip_and_others_are_rejected_on_mysql() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let fixture =
            Fixture::new("latin1", "CREATE TABLE t (v varchar(4) CHARACTER SET latin1, s varchar(16))").await;
        let sink = fixture.open("{}", &["t"]).await.unwrap();
        let all: Vec<_> = (1_u32..0x3000)
            .filter_map(char::from_u32)
            .map(|one| {
                let hex: String = one.to_string().bytes().map(|byte| format!("{byte:02X}")).collect();
                format!(r#"{{"v":{},"s":"{hex}"}}"#, serde_json::Value::from(one.to_string()))
            })
            .collect();
        let taken: Vec<_> = all.iter().filter(|record| sink.encode(&batch(&[record])).is_ok()).collect();
        assert_eq!(taken.len(), 255, "latin1 has 255 characters besides U+0000");
        fixture.write(&sink, &mut batch(&taken)).await.unwrap();
        let wrong = fixture.rows("SELECT s FROM t WHERE hex(convert(v USING utf8mb4)) <> s").await;
        assert!(wrong.is_empty(), "{wrong:?}");
    });
}
