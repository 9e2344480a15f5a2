//! `check` and the log warn about times that are shifted, compared as local times, or merged in a key.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use crate::harness::{Mysql, TestDatabase, TestPipeline, on_all};

on_all!(
    #[ignore = "slow"]
    instants_in_a_local_version_column_are_reported,
);

const BERLIN: &str = "table.zone = 'Europe/Berlin'\n";
const SHIFTED: &str = "zone turns this instant into a local time";
const REPEATED: &str = "newer compares instants as local times";
const MERGED: &str = "drop the digits after the sixth";

/// Creates the table `t`, and a topic with these values.
async fn pipeline<P: TestDatabase>(columns: &str, values: &[&str]) -> TestPipeline<P> {
    let pipeline = TestPipeline::<P>::create("times", 1).await;
    pipeline.schema.execute(&format!("CREATE TABLE t ({columns})")).await;
    pipeline.kafka.produce(&pipeline.topic, values.iter().map(|value| Record::to(0).value(*value))).await;
    pipeline
}

/// Returns whether `check` has this warning with these options. It must succeed.
async fn check_warns<P: TestDatabase>(pipeline: &mut TestPipeline<P>, options: &str, warning: &str) -> bool {
    pipeline.sink_lines = options.to_owned();
    pipeline.cli("check").await.assert_success().contains(warning)
}

/// Runs the sink with the options of the last check, and returns whether it logs this warning.
async fn run_warns<P: TestDatabase>(pipeline: &TestPipeline<P>, warning: &str) -> bool {
    let output = pipeline.cli("run --until-end").await;
    let has_warning = output.err.contains(warning);
    output.assert_success();
    has_warning
}

/// Returns the types of a local time and of an instant.
fn timestamp_types<P: TestDatabase>() -> (&'static str, &'static str) {
    if P::KIND == "mysql" { ("datetime", "timestamp") } else { ("timestamp", "timestamptz") }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn shifted_parameter_of_an_expression_is_reported_only_for_a_timestamp() {
    let value = r#"{"instant":"2026-11-30T12:00:00Z","local":"2026-11-30T12:00:00"}"#;
    let mut pipeline = pipeline::<Mysql>("a timestamp NULL, b datetime", &[value]).await;
    let computing = |column: &str, field: &str| {
        format!(
            "{BERLIN}table.table = 't'\ntable.unknown_fields = 'ignore'\n\
             table.columns.{column}.sql = ':{field}'\ntable.columns.{field}.as = 'time'"
        )
    };

    assert!(!check_warns(&mut pipeline, &computing("b", "instant"), SHIFTED).await);
    assert!(!check_warns(&mut pipeline, &computing("a", "local"), SHIFTED).await);
    pipeline.target_options = ", session_time_zone = 'UTC'".to_owned();
    assert!(check_warns(&mut pipeline, &computing("a", "instant"), SHIFTED).await);

    pipeline.target_options = ", session_time_zone = '+01:00'".to_owned();
    assert!(!run_warns(&pipeline, SHIFTED).await);
    assert_eq!(pipeline.schema.number("SELECT UNIX_TIMESTAMP(a) FROM t").await, 1_796_040_000);
}

async fn instants_in_a_local_version_column_are_reported<P: TestDatabase>() {
    let (local, instant) = timestamp_types::<P>();
    let columns = format!("id integer PRIMARY KEY, a {local} NULL, b {local} NULL, c {instant} NULL");
    let value = r#"{"id":1,"a":"2026-07-01T12:00:00Z","b":"2026-07-01T12:00:00","c":"2026-07-01T12:00:00Z"}"#;
    let mut pipeline = pipeline::<P>(&columns, &[value]).await;

    for (zone, column, warns) in [
        ("Europe/Berlin", "b", false),
        ("Europe/Berlin", "c", false),
        ("Asia/Bangkok", "a", false),
        ("Europe/Berlin", "a", true),
    ] {
        let options = format!(
            "table = {{ table = 't', mode = 'upsert', key_from = 'value', zone = '{zone}', newer = '{column}' }}"
        );
        assert_eq!(check_warns(&mut pipeline, &options, REPEATED).await, warns, "{zone} {column}");
    }
    assert!(run_warns(&pipeline, REPEATED).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_different_times_with_the_same_whole_key_are_reported() {
    const OPTIONS: &str =
        "table = { table = 't', mode = 'upsert', delete = 'none', key_from = 'value', times = 'epoch-ns' }";
    let values = [
        r#"{"id":1,"at":1796040000120000001}"#,
        r#"{"id":1,"at":"2026-11-30T13:00:00.120000001+01:00"}"#,
        r#"{"id":2,"at":1796040000120000002}"#,
    ];
    let mut pipeline = pipeline::<Schema>("id integer, at timestamptz, PRIMARY KEY (id, at)", &values).await;
    assert!(!check_warns(&mut pipeline, OPTIONS, MERGED).await);

    let merged = Record::to(0).value(r#"{"id":2,"at":1796040000120000003}"#);
    pipeline.kafka.produce(&pipeline.topic, [merged]).await;
    assert!(check_warns(&mut pipeline, OPTIONS, MERGED).await);
}
