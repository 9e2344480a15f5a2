//! Tests that `check` and the start of `run` warn about columns that a sample shows to be misread.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use crate::harness::{Sqlite, TIMEOUT, TestDatabase, TestPipeline};

const HEX: &str = r#"add the line columns.hash = { as = "hex" }"#;
const MILLISECONDS: &str = r#"add the line columns.at = { as = "epoch-ms" }"#;

async fn output<P: TestDatabase>(pipeline: &TestPipeline<P>, command: &[&str]) -> String {
    let (code, lines) = pipeline.command(command).run(TIMEOUT).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    assert_eq!(code, 0, "{text}");
    text
}

#[tokio::test(flavor = "multi_thread")]
async fn check_and_run_name_the_line_for_a_misread_column() {
    let mut pipeline = TestPipeline::<Sqlite>::create("misread", 1).await;
    let columns = "id INTEGER PRIMARY KEY, hash BLOB, photo BLOB, at TIMESTAMP, born TIMESTAMP";
    pipeline.schema.execute(&format!("CREATE TABLE t ({columns})")).await;
    // The columns photo and born are read correctly, although one value of each suggests otherwise. A time in
    // 1970 is only warned about if it is a whole minute.
    let rows =
        [("AAAA", 1_796_040_000_000_i64), ("3q2+7w==", 631_152_000_000_000), ("AAAA", -631_152_000_000_000)];
    let events = rows.iter().enumerate().map(|(id, (photo, born))| {
        let row =
            format!(r#""id":{id},"hash":"deadbeef","photo":"{photo}","at":1796040000000,"born":{born}"#);
        Record::to(0).key(format!(r#"{{"id":{id}}}"#)).value(format!(r#"{{"op":"c","after":{{{row}}}}}"#))
    });
    pipeline.kafka.produce(&pipeline.topic, events.collect::<Vec<_>>()).await;

    let mapping = |more| format!("table = {{ table = 't', format = 'debezium', times = 'adaptive'{more} }}");
    pipeline.sink_lines = mapping(", columns.hash = { as = 'base64' }, columns.at = { as = 'epoch-ms' }");
    let text = output(&pipeline, &["check"]).await;
    assert!(!text.contains("ends this warning"), "{text}");

    pipeline.sink_lines = mapping("");
    for command in [&["check"][..], &["run", "--until-end"]] {
        let text = output(&pipeline, command).await.replace("\\\"", "\"");
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains(HEX) && text.contains(MILLISECONDS), "{text}");
        assert!(
            ["columns.photo", "columns.born", "deadbeef"].iter().all(|word| !text.contains(word)),
            "{text}"
        );
    }
    let photos = pipeline.schema.texts("SELECT hex(photo) FROM t ORDER BY id").await;
    assert_eq!(photos, ["000000", "DEADBEEF", "000000"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_and_run_name_the_likely_unit_of_a_number_in_plain_json() {
    let mut pipeline = TestPipeline::<Schema>::create("unit", 1).await;
    pipeline
        .schema
        .execute("CREATE TABLE t (late timestamptz, in_early timestamp, day date, good timestamp)")
        .await;
    let value =
        r#"{"late":"1796040000900","in":{"early":1796040000.5},"day":1796040000,"good":1796040000900}"#;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(value)]).await;
    pipeline.sink_lines = "table = { table = 't', times = 'epoch-ms', flatten = '_', \
        columns.late = { as = 'epoch-s' }, columns.day = { as = 'epoch-days' } }"
        .to_owned();
    for command in [&["check"][..], &["run", "--until-end"]] {
        let text = output(&pipeline, command).await.replace("\\\"", "\"");
        for fix in [
            r#"set as = "epoch-ms" in columns.late"#,
            r#"add the line columns.in_early = { as = "epoch-s" }"#,
            r#"set as = "epoch-s" in columns.day"#,
        ] {
            assert!(text.contains(fix), "{fix}: {text}");
        }
        assert!(!text.contains("columns.good") && !text.contains("1796040000"), "{text}");
    }
}
