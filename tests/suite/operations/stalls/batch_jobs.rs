//! A batch job waits for a problem that can end by itself, and for no other.

use oncesink::sqlx::{AssertSqlSafe, Executor};
use oncesink_test_support::kafka::Record;
use oncesink_test_support::scrape::Http;
use serde_json::json;

use super::RECORDS_PER_PARTITION;
use crate::harness::{TIMEOUT, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn a_mistake_in_the_mapping_ends_the_job_after_the_other_topics_are_read() {
    let mut pipeline = TestPipeline::new("job_mapping", 2).await;
    pipeline.produce(RECORDS_PER_PARTITION).await;
    let changes = pipeline.kafka.topic("job_changes", 1).await;
    let fields =
        ["before", "after", "op"].map(|name| json!({"field": name, "type": "string", "optional": true}));
    let event = json!({
        "schema": {"type": "struct", "fields": fields},
        "payload": {"before": null, "after": "{}", "op": "c"},
    });
    pipeline.kafka.produce(&changes, [Record::to(0).value(event.to_string())]).await;
    pipeline.more_topics = format!(", '{changes}'");
    pipeline.sink_lines = format!("tables.'{changes}'.create = true");
    let job = pipeline.cli("run --until-end").await;
    assert!(job.err.contains("this is a Debezium change event"), "{}", job.err);
    job.assert_failure(4, &format!("are blocked, stopped or paused: {changes}/0"));
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_job_waits_for_a_locked_table() {
    let mut pipeline = TestPipeline::new("job_locked", 1).await;
    pipeline.produce(RECORDS_PER_PARTITION).await;
    let mut lock = pipeline.schema.connection().await;
    lock.execute(AssertSqlSafe(format!("BEGIN; LOCK TABLE \"{}\" IN SHARE MODE", pipeline.topic)))
        .await
        .unwrap();
    let job = pipeline.command(&["run", "--until-end"]).start();
    let http = Http::of(&job).await;
    http.scrape_until(TIMEOUT, |scrape| scrape.sum("oncesink_lag_seconds", &[]) > 25.0).await;
    drop(lock);
    assert_eq!(job.wait_exit(TIMEOUT).await, 0, "{}", job.text());
    pipeline.assert_exactly_once().await;
}
