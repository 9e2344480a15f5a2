//! Each row is written once with TLS to both Kafka and the database, even if the sink is killed.

use oncesink_test_support::eventually;

use super::fixture::SecuredPipeline;
use crate::harness::{TIMEOUT, TestDatabaseServer};

#[tokio::test(flavor = "multi_thread")]
async fn rows_flow_once_from_sasl_ssl_into_tls_postgres() {
    flow(SecuredPipeline::new("secured", 3).await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_flow_once_from_sasl_ssl_into_tls_mysql() {
    flow(SecuredPipeline::mysql("secured", 3).await).await;
}

async fn flow<P: TestDatabaseServer>(mut fixture: SecuredPipeline<P>) {
    fixture.pipeline.produce(200).await;
    let (code, lines) = fixture.pipeline.command(&["check"]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
    let encrypted = |what: &str, says: &str| {
        lines.iter().any(|line| line.text.starts_with(what) && line.text.contains(says))
    };
    assert!(encrypted("kafka ", "; TLS") && encrypted("target ", "; TLSv1."), "{lines:#?}");
    fixture.pipeline.run_until_end().await;
    fixture.pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_flow_once_through_kill_9_with_tls_on_both_sides() {
    // Our own sessions are encrypted, which is what this test is about.
    let encrypted = async |fixture: &SecuredPipeline| {
        let sessions = "pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE ssl AND usename";
        fixture.pipeline.schema.count(&format!("{sessions} = '{}'", fixture.name)).await > 0
    };
    kills(SecuredPipeline::new("secured_kill", 3).await, encrypted).await;
}

/// Its account is let in with TLS only.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_flow_once_through_kill_9_with_tls_on_both_sides_on_mysql() {
    kills(SecuredPipeline::mysql("secured_kill", 3).await, async |_: &_| true).await;
}

async fn kills<P: TestDatabaseServer>(
    mut fixture: SecuredPipeline<P>,
    encrypted: impl AsyncFn(&SecuredPipeline<P>) -> bool,
) {
    // So that a kill falls between the rows.
    fixture.pipeline.sink_lines = "batch = { rows = 50 }\n".to_owned();
    for _ in 0..3 {
        fixture.pipeline.produce(500).await;
        let before = fixture.pipeline.schema.count(&fixture.pipeline.topic).await;
        let process = fixture.pipeline.run();
        eventually(TIMEOUT, || async {
            let more = fixture.pipeline.schema.count(&fixture.pipeline.topic).await > before;
            (encrypted(&fixture).await && more).then_some(())
        })
        .await;
        process.kill9();
    }
    let process = fixture.pipeline.run();
    fixture.pipeline.wait_for_all_rows().await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
    fixture.pipeline.assert_exactly_once().await;
}
