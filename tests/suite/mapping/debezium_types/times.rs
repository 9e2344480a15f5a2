//! Tests the time values that depend on options or on a target column unlike the source's.

use super::cells::{batch, open, write};
use crate::mapping::behaviour::CaseDatabase;
use crate::mapping::behaviour::mysql::Mysql;
use crate::mapping::behaviour::postgres::Postgres;
use crate::mapping::behaviour::sqlite::Sqlite;

macro_rules! on_each {
    ($($name:ident),+) => { $(
        #[tokio::test]
        async fn $name() {
            tokio::join!(checks::$name::<Postgres>(), checks::$name::<Mysql>(), checks::$name::<Sqlite>());
        }
    )+ };
}

on_each!(
    a_zone_applies_to_the_first_and_the_last_day,
    as_date_keeps_the_day_of_a_time,
    plain_json_can_hold_the_end_of_a_day,
    a_text_column_holds_the_times_that_other_columns_cannot
);

async fn create_table<W: CaseDatabase>(columns: &str) -> W {
    W::new("times", &[&W::dialect(&format!("CREATE TABLE t (id integer PRIMARY KEY, {columns})"))]).await
}

/// Writes one record with the key 1, and returns its columns. It then deletes the row.
async fn put<W: CaseDatabase>(db: &W, mapping: &str, value: &str, columns: &str) -> Result<String, String> {
    write(db, &open(db, mapping).await?, batch([(1, value)])).await?;
    let row = db.rows(&format!("SELECT {columns} FROM t")).await.concat();
    db.execute("DELETE FROM t").await;
    Ok(row)
}

mod checks {
    use super::*;

    pub(super) async fn a_zone_applies_to_the_first_and_the_last_day<W: CaseDatabase>() {
        let db: W = create_table("at timestamp, day date").await;
        for (zone, at, day, expected) in [
            ("UTC", r#""9999-12-31T00:00:00Z""#, 253_402_214_400_000_i64, "9999-12-31 00:00:00|9999-12-31"),
            ("UTC", "253402214400000", -62_135_596_800_000, "9999-12-31 00:00:00|0001-01-01"),
            (
                "Europe/Berlin",
                r#""9999-12-31T22:59:59Z""#,
                253_402_210_800_000,
                "9999-12-31 23:59:59|9999-12-31",
            ),
            ("+01:00", r#""0001-01-01T00:00:00Z""#, -62_135_600_400_000, "0001-01-01 01:00:00|0001-01-01"),
        ] {
            let mapping = format!("zone = {zone:?}\ntimes = 'epoch-ms'");
            let row = put(&db, &mapping, &format!(r#"{{"id":1,"at":{at},"day":{day}}}"#), "at, day").await;
            assert_eq!(row.unwrap().replace('T', " ").replace(".000000", ""), expected, "{zone} {at}");
        }
    }

    pub(super) async fn as_date_keeps_the_day_of_a_time<W: CaseDatabase>() {
        let db: W = create_table("day date").await;
        let error = put(&db, "columns.day = 'timestamp'", r#"{"id":1}"#, "day").await.unwrap_err();
        assert!(error.contains(r#"as = "date""#), "{error}");
        let error = put(&db, "columns.day.as = 'date'", r#"{"id":1,"day":5}"#, "day").await.unwrap_err();
        assert!(error.contains("set the option times"), "{error}");
        let oracle = r#"{"op":"c","source":{"connector":"oracle"},"after":{"id":1,"day":1796081400000}}"#;
        for (options, value, expected) in [
            ("columns.day.from = 'timestamp'", r#"{"id":1}"#, "2026-11-30"),
            ("columns.day.from = 'timestamp'\nzone = 'Europe/Berlin'", r#"{"id":1}"#, "2026-12-01"),
            ("zone = 'Europe/Berlin'", r#"{"id":1,"day":"2026-11-30T23:30:00"}"#, "2026-11-30"),
            ("", r#"{"id":1,"day":"2026-11-30T23:30:00-02:00"}"#, "2026-12-01"),
            ("", r#"{"id":1,"day":"2026-11-30"}"#, "2026-11-30"),
            ("times = 'epoch-s'", r#"{"id":1,"day":-1}"#, "1969-12-31"),
            ("format = 'debezium'\ntimes = 'adaptive'\nzone = 'Europe/Berlin'", oracle, "2026-11-30"),
        ] {
            let row = put(&db, &format!("columns.day.as = 'date'\n{options}"), value, "day").await;
            assert_eq!(row.as_deref(), Ok(expected), "{options} {value}");
        }
    }

    pub(super) async fn plain_json_can_hold_the_end_of_a_day<W: CaseDatabase>() {
        let db: W = create_table("at time(0)").await;
        assert_eq!(put(&db, "", r#"{"id":1,"at":"24:00:00"}"#, "at").await.as_deref(), Ok("24:00:00"));
    }

    pub(super) async fn a_text_column_holds_the_times_that_other_columns_cannot<W: CaseDatabase>() {
        let db: W = create_table("at text").await;
        for (name, value, expected) in [
            ("Date", "2932897", "+10000-01-01"),
            ("Date", "2146033979", "infinity"),
            ("MicroTimestamp", "-63517780800000000", "-0043-03-15T12:00:00.000000"),
            ("Timestamp", "-9223372036832400", "-infinity"),
            ("MicroTime", "86400000000", "24:00:00.000000"),
            ("MicroTime", "-3020399000000", "-838:59:59.000000"),
        ] {
            let field = format!(r#"{{"field":"at","type":"int64","name":"io.debezium.time.{name}"}}"#);
            let event =
                format!(r#"{{"schema":{{"type":"struct","fields":[{field}]}},"payload":{{"at":{value}}}}}"#);
            assert_eq!(put(&db, "format = 'debezium'", &event, "at").await.as_deref(), Ok(expected));
        }
    }
}

/// `create = true` makes such a column for a JSON Schema with `"format": "time"`.
#[tokio::test]
async fn a_time_without_an_offset_needs_a_fixed_zone() {
    let db: Postgres = create_table("at timetz").await;
    let value = r#"{"id":1,"at":"08:30:00"}"#;
    assert_eq!(put(&db, "zone = '+01:00'", value, "at").await.as_deref(), Ok("08:30:00+01"));
    let error = put(&db, "zone = 'Europe/Berlin'", value, "at").await.unwrap_err();
    assert!(error.contains("a fixed offset") && !error.contains("ALTER"), "{error}");
}

#[tokio::test]
async fn an_interval_column_holds_any_mysql_time() {
    let db: Postgres = create_table("at interval").await;
    let structured = r#"{"years":0,"months":0,"days":0,"hours":-838,"minutes":-59,"seconds":-59,"nanos":0}"#;
    for (times, value) in
        [("adaptive", "-3020399000000"), ("epoch-ns", "-3020399000000000"), ("adaptive", structured)]
    {
        let event = format!(r#"{{"op":"c","source":{{"connector":"mysql"}},"after":{{"at":{value}}}}}"#);
        let row = put(&db, &format!("format = 'debezium'\ntimes = {times:?}"), &event, "at").await;
        assert_eq!(row.as_deref(), Ok("-838:59:59"), "{value}");
    }
}

#[tokio::test]
async fn mysql_holds_the_year_0_and_long_times() {
    let db: Mysql = create_table("born year, at time(1)").await;
    let row = put(&db, "", r#"{"id":1,"born":0,"at":"-100:00:00.25"}"#, "born, at").await;
    assert_eq!(row.as_deref(), Ok("0000|-100:00:00.3"));
}

#[tokio::test]
async fn a_nanosecond_count_from_an_integer_column_is_not_taken_for_an_overflow() {
    let db: Sqlite = create_table("at timestamp").await;
    let event = r#"{"op":"c","source":{"connector":"mysql"},"after":{"id":1,"at":1796026500123456784}}"#;
    let row = put(&db, "format = 'debezium'\ntimes = 'epoch-ns'", event, "at").await;
    assert_eq!(row.as_deref(), Ok("2026-11-30T08:15:00.123456"));
}
