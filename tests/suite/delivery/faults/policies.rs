//! Tests rows that a row-level security policy of Postgres does not allow.

use oncesink_test_support::kafka::Record;

use super::unexplained::{dead_letters, skip, wait_for_state};
use crate::harness::{Account, TestDatabase, TestPipeline};

/// Produces the records 1, 2 and 3 for a table whose policy allows only the tenant `a`.
async fn pipeline(options: &str, second_tenant: &str) -> TestPipeline {
    let mut pipeline = TestPipeline::new("policy", 1).await;
    let Account { url, name } = Account::on_postgres(&pipeline.schema).await;
    pipeline.url = url;
    pipeline.sink_lines = format!("table.table = 't'\n{options}");
    let setup = format!(
        "CREATE TABLE t (id integer PRIMARY KEY, tenant text); GRANT SELECT, INSERT, UPDATE ON t TO {name};
         ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY tenants ON t USING (tenant = 'a')"
    );
    pipeline.schema.execute(&setup).await;

    let records = [("1", "a"), ("2", second_tenant), ("3", "a")]
        .map(|(id, tenant)| Record::to(0).key(id).value(format!(r#"{{"id":{id},"tenant":"{tenant}"}}"#)));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline
}

async fn rows(pipeline: &TestPipeline) -> Vec<String> {
    pipeline.schema.texts("SELECT concat(id, tenant) FROM t ORDER BY id").await
}

async fn assert_violation_can_be_skipped(batch_rows: usize) {
    let pipeline =
        pipeline(&format!("on_bad_record = 'dead-letter'\nbatch.rows = {batch_rows}"), "SECRET").await;

    let _process = pipeline.run();
    let reason = wait_for_state(&pipeline, "blocked", 1).await;
    assert!(reason.contains("violates row-level security policy") && reason.contains("skip"), "{reason}");
    assert_eq!(rows(&pipeline).await, ["1a"]);

    let (code, output) = skip(&pipeline, 1).await;
    assert_eq!(code, 0, "{output}");
    pipeline.wait_for_rows_in("t", 2).await;
    assert_eq!(rows(&pipeline).await, ["1a", "3a"]);
    assert!(dead_letters(&pipeline).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_that_violates_a_policy_is_named_and_can_be_skipped() {
    tokio::join!(assert_violation_can_be_skipped(1), assert_violation_can_be_skipped(1000));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_upsert_of_a_hidden_row_waits_until_a_policy_allows_it() {
    let pipeline =
        pipeline("on_bad_record = 'skip'\ntable.mode = 'upsert'\ntable.delete = 'none'", "a").await;
    pipeline.schema.execute("INSERT INTO t VALUES (2, 'b')").await;

    let _process = pipeline.run();
    let reason = wait_for_state(&pipeline, "blocked", 1).await;
    assert!(reason.contains("row-level security"), "{reason}");
    assert_eq!(rows(&pipeline).await, ["1a", "2b"]);

    pipeline.schema.execute("ALTER POLICY tenants ON t USING (true)").await;
    pipeline.wait_for_rows_in("t", 3).await;
    assert_eq!(rows(&pipeline).await, ["1a", "2a", "3a"]);
}
