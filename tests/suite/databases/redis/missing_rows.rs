//! A record that lacks the rows of an operation is bad, and one whose rows are null causes a warning.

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
    let findings = [
        "is missing, so nothing reads \"calls\"",
        "is null in a sampled record, so that record writes nothing",
    ];
    pipeline.expect("check", false, &findings).await;

    pipeline.expect("run --until-end", false, &["stopped"]).await;
    assert_eq!(pipeline.views("home"), 1);

    pipeline.operation = "key = 'views:${row.page}'\nrows = 'value.visits'\n\
                          when.\"value.visits\" = { exists = true }\n[[sinks.views.operations]]\ncommand = 'skip'";
    let text = pipeline.expect("check", true, &[]).await;
    assert!(!findings.iter().any(|finding| text.contains(finding)), "{text}");
}
