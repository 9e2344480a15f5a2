//! A time in another format is stored like its ISO 8601 form.

use super::case::{Case, v};

cases!(a_local_time_follows_the_zone_and_keeps_its_fraction, dates_and_times_of_day_are_read_from_csv);

fn a_local_time_follows_the_zone_and_keeps_its_fraction() -> Case {
    let column = r#"{"from":"value.at","time_format":"dd/MM/yyyy HH:mm:ss[.SSSSSS][X]"}"#;
    let row = |id, at| v(&format!(r#"{{"id":{id},"at":"{at}"}}"#));
    Case::new("CREATE TABLE t (id integer, wall timestamp, utc timestamptz)", &format!(r#""zone":"Asia/Bangkok","columns":{{"wall":{column},"utc":{column}}}"#))
        .records([row(1, "30/11/2026 12:00:00"), row(2, "30/11/2026 12:00:00.844195"), row(3, "30/11/2026 06:00:00+01:00"), row(4, "30/11/2026 12:00:00 PM")])
        .rows("SELECT id FROM t WHERE concat(wall) LIKE '2026-11-30_12:00:00%' AND concat(utc) LIKE '2026-11-30_05:00:00%' ORDER BY id", ["1", "2", "3"])
        .rows("SELECT id FROM t WHERE concat(wall) LIKE '%.844195'", ["2"])
        .bad([("t", 0, 3, "not_a_time", Some("wall"))])
}

fn dates_and_times_of_day_are_read_from_csv() -> Case {
    Case::new(
        "CREATE TABLE t (a date, b time(0), c date)",
        r#""format":"csv","fields":["a","b","c"],"columns":{"a":{"time_format":"yyyyMMdd"},
            "b":{"time_format":"HHmm"},"c":{"time_format":"M/d/yyyy h:mm a","as":"date"}}"#,
    )
    .records([v("20261130,0905,12/1/2026 8:26 PM")])
    .rows("SELECT a, b, c FROM t", ["2026-11-30|09:05:00|2026-12-01"])
}
