//! Errors name the option that converts a value, and `import` writes the options for zones and epoch times.

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use serde_json::json;

use super::test::configuration;
use crate::harness::{Folder, TestDatabase, TestPipeline};

pub(super) const PRINT: &str = "oncesink test --records records.jsonl --print";

pub(super) fn folder_with(columns: &str, options: &str, record: &str) -> Folder {
    let folder = Folder::new();
    folder.write(
        "oncesink.toml",
        configuration("postgres", "['t']", &format!("[sinks.shop.table]\n{options}")),
    );
    folder.write("oncesink.sql", format!("CREATE TABLE t ({columns});")).write("records.jsonl", record);
    folder
}

#[tokio::test]
async fn the_option_that_an_error_names_converts_the_value() {
    for (column_type, value, option, stored) in [
        ("date", r#""30/11/2026""#, r#"time_format = "...""#, "2026-11-30"),
        ("date", r#""2026-11-30T12:00:00Z""#, r#"as = "date""#, "2026-11-30"),
        ("text", "[1,2]", r#"as = "json-text""#, "[1,2]"),
        ("bigint", "19.5", "round = true", "20"),
    ] {
        let column = format!("c {column_type}");
        let record = format!(r#"{{"c":{value}}}"#);
        let folder = folder_with(&column, "", &record);
        folder.write("rows.jsonl", r#"{"table":"t","insert":{}}"#);
        let error =
            folder.assert_output("oncesink test --records records.jsonl --rows rows.jsonl", 1, option).await;
        let is_statement_first = error.find("ALTER TABLE").is_some_and(|at| Some(at) < error.find(option));
        assert_eq!(is_statement_first, column_type == "bigint", "{error}");
        let options = format!("columns.c = {{ {} }}", option.replace("...", "dd/MM/yyyy"));
        folder_with(&column, &options, &record).assert_output(PRINT, 0, stored).await;
    }
}

#[tokio::test]
async fn spaces_in_csv_are_ignored_unless_they_are_text_or_part_of_a_pattern() {
    let columns = "n numeric, day date, ok boolean, absent int, epoch timestamp, padded date, words text";
    let options = "format = 'csv'\nfields = ['n', 'day', 'ok', 'absent', 'epoch', 'padded', 'words']\n\
                   columns = { epoch = { as = 'epoch-s' }, padded = { time_format = ' d/M/yyyy' } }";
    let record = r#"{"value":" 1.5 , 2026-11-30, true, , 1796040000, 1/12/2026, a b "}"#;

    let printed =
        folder_with(columns, options, record).assert_output(&format!("{PRINT} --whole"), 0, "").await;
    let printed: serde_json::Value = serde_json::from_str(&printed).expect(&printed);
    let expected = json!({
        "n": 1.5, "day": "2026-11-30", "ok": true, "absent": null, "epoch": "2026-11-30T12:00:00",
        "padded": "2026-12-01", "words": " a b ",
    });
    assert_eq!(printed["insert"], expected);
}

#[tokio::test]
async fn as_json_parses_a_string_for_one_column() {
    const OPTION: &str = "columns.c = { as = \"json\" }";
    let record = r#"{"c":"{\"a\":1}","d":"[2]"}"#;
    folder_with("c jsonb, d jsonb", OPTION, record)
        .assert_output(PRINT, 0, r#"{"c":{"a":1},"d":"[2]"}"#)
        .await;
    folder_with("c jsonb", OPTION, r#"{"c":"{"}"#).assert_output(PRINT, 0, "invalid_json").await;
    folder_with("c text", OPTION, record).assert_output(PRINT, 2, "cannot be used for column").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_text_column_keeps_its_strings_when_it_is_converted_to_json() {
    let mut pipeline = TestPipeline::<Schema>::create("json", 1).await;
    pipeline.sink_lines = "table.table = 'notes'".to_owned();
    TestDatabase::execute(&pipeline.schema, "CREATE TABLE notes (c text)").await;
    let kafka = Servers::shared().await.kafka();
    kafka.produce(&pipeline.topic, [Record::to(0).value(r#"{"c":"12"}"#)]).await;
    pipeline.run_until_end().await;
    kafka.produce(&pipeline.topic, [Record::to(0).value(r#"{"c":[1]}"#)]).await;
    let folder = Folder::new();
    let output = folder
        .write("oncesink.toml", pipeline.config())
        .assert_output("oncesink check 2> log", 3, "-- Sink")
        .await;
    TestDatabase::execute(&pipeline.schema, &output[output.find("ALTER TABLE").unwrap()..]).await;
    pipeline.run_until_end().await;
    assert_eq!(
        TestDatabase::texts(&pipeline.schema, "SELECT concat(c) FROM notes ORDER BY c").await,
        ["\"12\"", "[1]"]
    );
}

/// A record in which every field is noon in UTC on 2026-11-30.
fn noon() -> String {
    let timestamp =
        |name| json!({ "field": name, "type": "int64", "name": "org.apache.kafka.connect.data.Timestamp" });
    let fields = json!([
        timestamp("wall"), timestamp("instant"), timestamp("words"),
        { "field": "clock", "type": "int32", "name": "org.apache.kafka.connect.data.Time" },
        { "field": "micros", "type": "int64" },
    ]);
    let millis = 1_796_040_000_000_i64;
    let payload = json!({ "wall": millis, "instant": millis, "words": millis, "clock": 43_200_000, "micros": millis * 1000 });
    json!({ "schema": { "type": "struct", "fields": fields }, "payload": payload }).to_string()
}

/// The expected values are those that Debezium's sink 3.5 stored, and those that the JDBC drivers stored when they
/// were given a calendar of the zone, as by Confluent's sink.
#[tokio::test]
async fn a_time_zone_is_imported_by_the_rule_of_each_connector() {
    const POSTGRES: &str = "wall timestamp, instant timestamptz, words text, clock time, micros";
    const MYSQL: &str = "wall datetime, instant timestamp, words text, clock time, micros";
    const CONFLUENT: &str =
        "io.confluent.connect.jdbc.JdbcSinkConnector\ntimestamp.fields.list=micros\ndb.timezone";
    const DEBEZIUM: &str = "io.debezium.connector.jdbc.JdbcSinkConnector\nuse.time.zone";
    let row = |hour: &str, offset: &str| {
        let wall = format!("2026-11-30T{hour}:00:00");
        json!({
            "wall": wall, "instant": "2026-11-30T12:00:00Z", "words": format!("2026-11-30 {hour}:00:00{offset}"),
            "clock": format!("{hour}:00:00"), "micros": wall,
        })
    };
    let mut unshifted = row("12", "");
    unshifted["micros"] = json!(1_796_040_000_000_000_i64);
    for (connector, zone, scheme, columns, expected) in [
        (CONFLUENT, "Asia/Bangkok", "postgresql", format!("{POSTGRES} timestamp"), row("19", "+07")),
        (CONFLUENT, "GMT-5", "postgresql", format!("{POSTGRES} timestamp"), row("07", "-05")),
        (CONFLUENT, "Asia/Bangkok", "mysql", format!("{MYSQL} datetime"), row("19", "")),
        (DEBEZIUM, "Asia/Bangkok", "postgresql", format!("{POSTGRES} bigint"), unshifted),
    ] {
        let folder = folder_with(&columns, "", &noon());
        let properties = format!(
            "name=t\ntopics=t\nconnection.url=jdbc:{scheme}://app@db/shop\nconnector.class={connector}={zone}"
        );
        folder.write("sink.properties", properties);
        folder
            .assert_output(
                "rm oncesink.toml && oncesink import sink.properties --brokers kafka:9092",
                0,
                "zone",
            )
            .await;
        let printed = folder.assert_output(&format!("{PRINT} 2> log"), 0, "").await;
        let printed: serde_json::Value = serde_json::from_str(&printed).expect(&printed);
        assert_eq!(printed["insert"], expected, "{connector} {zone} {scheme}");
    }
}

#[tokio::test]
async fn check_warns_if_convert_like_does_not_apply_the_zone() {
    let mut pipeline = TestPipeline::<Schema>::create("zone", 1).await;
    TestDatabase::execute(&pipeline.schema, "CREATE TABLE t (wall timestamp)").await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(noon())]).await;
    for (more, warns) in [("", true), (", connector_zone = 'UTC'", false)] {
        pipeline.sink_lines = format!(
            "table = {{ table = 't', unknown_fields = 'ignore', convert_like = 'confluent-jdbc', zone = '+07:00'{more} }}"
        );
        let output = Folder::new()
            .write("oncesink.toml", pipeline.config())
            .assert_output("oncesink check", 0, "")
            .await;
        assert_eq!(output.contains("Set connector_zone"), warns, "{output}");
    }
}
