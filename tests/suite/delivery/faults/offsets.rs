//! While the offsets table or the role is unusable, no record is treated as bad. The sink recovers by itself.

use oncesink_test_support::{eventually_within, unique};

use super::metric;
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both};

on_both!(sink_waits_for_a_missing_offsets_table,);

/// Runs `fault_sql` while the sink is running, waits for two retries, and then runs `fix_sql`. The sink must
/// recover without treating any record as bad.
async fn assert_recovers<P: TestDatabaseServer>(
    pipeline: &mut TestPipeline<P>,
    fault_sql: &str,
    fix_sql: &str,
) -> String {
    pipeline.produce(100).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;

    pipeline.schema.execute(fault_sql).await;
    pipeline.produce(100).await;
    let retries = async || metric::sum(&address, "oncesink_retries_total", &[]).await;
    eventually_within(TIMEOUT, retries, |count| *count >= 2.0).await;
    assert!(pipeline.schema.count(&pipeline.topic).await < pipeline.expected_rows());

    pipeline.schema.execute(fix_sql).await;
    pipeline.wait_for_all_rows().await;
    let bad_record_retries = metric::sum(&address, "oncesink_retries_total", &["class=\"bad_record\""]).await;
    assert!(bad_record_retries == 0.0 && !process.text().contains("stopped"), "{}", process.text());

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
    process.text()
}

async fn sink_waits_for_a_missing_offsets_table<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("nowhere", 2).await;
    assert_recovers(
        &mut pipeline,
        "ALTER TABLE kafka_offsets RENAME TO elsewhere",
        "ALTER TABLE elsewhere RENAME TO kafka_offsets",
    )
    .await;
}

/// SQLSTATE class 23 and P0001 indicate a bad record only if they come from a statement that writes records.
#[tokio::test(flavor = "multi_thread")]
async fn error_from_offsets_table_blames_no_record() {
    let mut pipeline = TestPipeline::new("refusing", 2).await;
    let fault_sql = "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
                BEGIN RAISE EXCEPTION 'hands off'; END $$;
                CREATE TRIGGER refuse BEFORE UPDATE ON kafka_offsets FOR EACH ROW EXECUTE FUNCTION refuse()";
    let log = assert_recovers(&mut pipeline, fault_sql, "DROP TRIGGER refuse ON kafka_offsets").await;
    assert!(log.contains("storing the offsets: ") && !log.contains("advance:"), "{log}");
}

/// A rejected login is fatal at startup, but a running sink retries it.
#[tokio::test(flavor = "multi_thread")]
async fn sink_waits_while_its_role_cannot_log_in() {
    let mut pipeline = TestPipeline::new("nologin", 2).await;
    let schema = pipeline.schema.name().to_owned();
    let role = unique("nologin");
    pipeline
        .schema
        .execute(&format!(
            "CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA {schema} TO {role};
             GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA {schema} TO {role};
             GRANT USAGE ON ALL SEQUENCES IN SCHEMA {schema} TO {role}"
        ))
        .await;
    pipeline.url = pipeline.url.replace("//postgres@", &format!("//{role}@"));

    let fault_sql = format!(
        "ALTER ROLE {role} NOLOGIN; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{role}'"
    );
    assert_recovers(&mut pipeline, &fault_sql, &format!("ALTER ROLE {role} LOGIN")).await;
}
