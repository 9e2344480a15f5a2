//! Tests slow tables, and batches that exceed the statement timeout.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;

use crate::harness::{TIMEOUT, TestPipeline, row};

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

/// The 100 rows of the second record take 2 s, and cannot be split.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn record_that_exceeds_timeout_alone_is_named_and_written_once_that_is_raised() {
    let mut pipeline = TestPipeline::new("slow_record", 1).await;
    pipeline.sink_lines = "timeout = '1 s'\non_bad_record = 'dead-letter'\ntable.rows = 'value.rows'".into();
    slow_down(&pipeline, 0.02).await;

    let records = [0..1, 1..101].map(|seqs| {
        let rows = Vec::from_iter(seqs.map(|seq| row(0, seq))).join(",");
        Record::to(0).value(format!("{{\"rows\":[{rows}]}}"))
    });
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.add_produced(101);

    let process = pipeline.run();
    let record = format!("the record at offset 1 of {}/0, which has 100 rows,", pipeline.topic);
    let is_named = |text: &String| text.contains(&record) && text.contains("option timeout, which is 1 s");
    eventually_within(TIMEOUT, async || process.text(), is_named).await;
    let status = eventually_within(TIMEOUT, async || pipeline.cli("status").await.out, is_named).await;
    assert!(status.contains("blocked"), "{status}");

    process.terminate();
    process.wait_exit(TIMEOUT).await;
    assert_eq!((pipeline.count().await, pipeline.stored_offset(0).await), (1, 1));

    pipeline.sink_lines = pipeline.sink_lines.replace("1 s", "30 s");
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 0);
}
