//! Each row is written once with TLS to both Kafka and the database, even if the sink is killed.

use oncesink_test_support::eventually;

use super::fixture::SecuredPipeline;
use crate::harness::{TIMEOUT, TestDatabaseServer};

#[tokio::test(flavor = "multi_thread")]
async fn rows_are_written_once_from_sasl_ssl_to_postgres_with_tls() {
    assert_rows_are_written_once(SecuredPipeline::new("secured", 3).await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_are_written_once_from_sasl_ssl_to_mysql_with_tls() {
    assert_rows_are_written_once(SecuredPipeline::mysql("secured", 3).await).await;
}

async fn assert_rows_are_written_once<P: TestDatabaseServer>(mut fixture: SecuredPipeline<P>) {
    fixture.pipeline.produce(200).await;
    let (code, lines) = fixture.pipeline.command(&["check"]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
    let encrypted = |prefix: &str, expected: &str| {
        lines.iter().any(|line| line.text.starts_with(prefix) && line.text.contains(expected))
    };
    assert!(encrypted("kafka ", "; TLS") && encrypted("target ", "; TLSv1."), "{lines:#?}");

    fixture.pipeline.run_until_end().await;
    fixture.pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_are_written_once_despite_sigkill_with_tls_on_postgres() {
    // Check that the sink's own sessions are encrypted.
    let encrypted = async |fixture: &SecuredPipeline| {
        let sessions = "pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE ssl AND usename";
        fixture.pipeline.schema.count(&format!("{sessions} = '{}'", fixture.name)).await > 0
    };
    assert_rows_survive_kills(SecuredPipeline::new("secured_kill", 3).await, encrypted).await;
}

/// The account requires TLS, so the test does not need to check the sessions.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_are_written_once_despite_sigkill_with_tls_on_mysql() {
    assert_rows_survive_kills(SecuredPipeline::mysql("secured_kill", 3).await, async |_: &_| true).await;
}

async fn assert_rows_survive_kills<P: TestDatabaseServer>(
    mut fixture: SecuredPipeline<P>,
    encrypted: impl AsyncFn(&SecuredPipeline<P>) -> bool,
) {
    // Small batches make it likely that the process is killed while rows remain to be written.
    fixture.pipeline.sink_lines = "batch = { rows = 50 }\n".to_owned();
    for _ in 0..3 {
        fixture.pipeline.produce(500).await;
        let before = fixture.pipeline.schema.count(&fixture.pipeline.topic).await;
        let process = fixture.pipeline.run();
        eventually(TIMEOUT, || async {
            let has_more_rows = fixture.pipeline.schema.count(&fixture.pipeline.topic).await > before;
            (encrypted(&fixture).await && has_more_rows).then_some(())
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
