//! While the offsets table or the role is unusable, no record is treated as bad. The sink recovers by itself.

use oncesink_test_support::{eventually_within, unique};

use super::metric;
use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline, on_both};

on_both!(an_offsets_table_that_is_away_for_a_while_is_waited_for,);

/// Does `harm` while the sink runs, waits until it has been met several times, and mends it.
async fn survives<P: TestDatabaseServer>(pipeline: &mut TestPipeline<P>, harm: &str, mend: &str) {
    pipeline.produce(100).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.all_once().await;
    pipeline.schema.execute(harm).await;
    pipeline.produce(100).await;
    let retries = async || metric::sum(&address, "oncesink_retries_total", &[]).await;
    eventually_within(PATIENCE, retries, |count| *count >= 2.0).await;
    assert!(pipeline.schema.count(&pipeline.topic).await < pipeline.expected());
    pipeline.schema.execute(mend).await;
    pipeline.all_once().await;
    let blamed = metric::sum(&address, "oncesink_retries_total", &["class=\"bad_record\""]).await;
    assert!(blamed == 0.0 && !process.text().contains("stopped"), "{}", process.text());
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}

async fn an_offsets_table_that_is_away_for_a_while_is_waited_for<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("nowhere", 2).await;
    survives(
        &mut pipeline,
        "ALTER TABLE kafka_offsets RENAME TO elsewhere",
        "ALTER TABLE elsewhere RENAME TO kafka_offsets",
    )
    .await;
}

/// Class 23 and P0001 mean a bad record only where records are written.
#[tokio::test(flavor = "multi_thread")]
async fn an_offsets_table_that_refuses_blames_no_record() {
    let mut pipeline = TestPipeline::new("refusing", 2).await;
    let harm = "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
                BEGIN RAISE EXCEPTION 'hands off'; END $$;
                CREATE TRIGGER refuse BEFORE UPDATE ON kafka_offsets FOR EACH ROW EXECUTE FUNCTION refuse()";
    survives(&mut pipeline, harm, "DROP TRIGGER refuse ON kafka_offsets").await;
}

/// A server that refuses us at the start ends the start; one that refuses us later is waited for.
#[tokio::test(flavor = "multi_thread")]
async fn a_role_that_may_not_log_in_for_a_while_is_waited_for() {
    let mut pipeline = TestPipeline::new("nologin", 2).await;
    let (schema, role) = (pipeline.schema.name().to_owned(), unique("nologin"));
    pipeline
        .schema
        .execute(&format!(
            "CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA {schema} TO {role};
             GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA {schema} TO {role};
             GRANT USAGE ON ALL SEQUENCES IN SCHEMA {schema} TO {role}"
        ))
        .await;
    pipeline.url = pipeline.url.replace("//postgres@", &format!("//{role}@"));
    let harm = format!(
        "ALTER ROLE {role} NOLOGIN; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{role}'"
    );
    survives(&mut pipeline, &harm, &format!("ALTER ROLE {role} LOGIN")).await;
}
