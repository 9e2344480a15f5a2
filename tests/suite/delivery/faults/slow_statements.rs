//! Tests slow tables, and batches that exceed the statement timeout.

use crate::harness::TestPipeline;

async fn slow_down(pipeline: &TestPipeline, seconds_per_row: f64) {
    let trigger = format!(
        "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN PERFORM pg_sleep({seconds_per_row}); RETURN NEW; END $$;
         CREATE TRIGGER slow BEFORE INSERT ON \"{}\" FOR EACH ROW EXECUTE FUNCTION slow()",
        pipeline.topic
    );
    pipeline.schema.execute(&trigger).await;
}

/// Transactions must be short at startup, and also when a burst follows batches of a single record.
#[tokio::test(flavor = "multi_thread")]
async fn slow_table_gets_short_transactions() {
    let mut pipeline = TestPipeline::new("short", 1).await;
    slow_down(&pipeline, 0.008).await;
    pipeline.produce(300).await;

    let _process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    for records in [1, 1, 300] {
        pipeline.produce(records).await;
        pipeline.wait_for_all_rows().await;
    }

    let largest =
        format!("SELECT count(*) FROM \"{}\" GROUP BY xmin::text ORDER BY 1 DESC LIMIT 1", pipeline.topic);
    let largest: i64 = pipeline.schema.value(&largest).await;
    assert!(largest <= 200, "{largest} rows in one transaction");
}

/// The 100 rows take 2 s, which exceeds the timeout of 1 s. Smaller parts of the batch finish in time.
#[tokio::test(flavor = "multi_thread")]
async fn batch_that_exceeds_statement_timeout_is_split() {
    let mut pipeline = TestPipeline::new("slow", 1).await;
    pipeline.sink_lines = "timeout = \"1 s\"".into();
    slow_down(&pipeline, 0.02).await;
    pipeline.produce(100).await;

    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    assert!(process.text().contains("57014"), "a statement must have timed out: {}", process.text());
}
