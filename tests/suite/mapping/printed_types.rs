//! The decisions about a column's type print a statement that lets the record in.

use oncesink_test_support::kafka::Record;

use crate::harness::{TestDatabase, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    the_printed_statement_keeps_the_value
);

async fn the_printed_statement_keeps_the_value<P: TestDatabase>() {
    const UPSERT: &str = "mode = 'upsert', key_from = 'value', delete = 'none'";

    for (column, options, value, stored) in [
        ("timestamp(0) PRIMARY KEY", UPSERT, r#""2026-11-30T12:00:00.25Z""#, "2026-11-30 12:00:00.25"),
        ("double precision PRIMARY KEY", UPSERT, "9007199254740993", "9007199254740993"),
        ("bigint", "guessed_numbers = ['k']", r#""0042""#, "0042"),
    ] {
        let mut pipeline = TestPipeline::<P>::create("printed_types", 1).await;
        pipeline.schema.execute(&format!("CREATE TABLE t (k {column})")).await;
        pipeline.sink_lines = format!("table = {{ table = 't', {options} }}");
        pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(format!(r#"{{"k":{value}}}"#))]).await;

        let report = pipeline.cli("check").await.out;
        let statement = report.split_once("ALTER TABLE").and_then(|(_, rest)| rest.split_once(';'));
        pipeline.schema.execute(&format!("ALTER TABLE{}", statement.expect(&report).0)).await;

        pipeline.run_until_end().await;
        assert_eq!(
            pipeline.schema.count(&format!("t WHERE concat(k) LIKE '{stored}%'")).await,
            1,
            "{column}"
        );
    }
}
