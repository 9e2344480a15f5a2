//! An operation warns about the records that lack its rows.

use oncesink_test_support::kafka::Record;

use super::RedisPipeline;

#[tokio::test(flavor = "multi_thread")]
async fn records_without_rows_are_reported_until_they_are_skipped() {
    let mut pipeline = RedisPipeline::new("redis_rows", "").await;
    let values = [
        r#"{"visits":[{"page":"home"}]}"#,
        r#"{"calls":[{"page":"home"}]}"#,
        r#"{"visits":null,"clicks":1}"#,
        r#"{"visits":[],"user":1}"#,
    ];
    pipeline.kafka.produce(&pipeline.topic, values.map(|value| Record::to(0).value(value))).await;

    pipeline.operation = "key = 'views:${row.page}'\nrows = 'value.visits'";
    let warnings = [
        "is missing in a sampled record, so the whole record is dropped, with its data in calls",
        "is null in a sampled record, so the whole record is dropped, with its data in clicks",
        "See \"Records without rows\"",
    ];
    let text = pipeline.expect("check", true, &warnings).await;
    assert!(!text.contains("is empty in"), "{text}");

    pipeline.expect("run --until-end", true, &warnings[..2]).await;
    assert_eq!(pipeline.views("home"), 1);

    pipeline.operation = "key = 'views:${row.page}'\nrows = 'value.visits'\n\
                          when.\"value.visits\" = { exists = true }\n[[sinks.views.operations]]\ncommand = 'skip'";
    let text = pipeline.expect("check", true, &[]).await;
    assert!(!text.contains("is dropped"), "{text}");
}
