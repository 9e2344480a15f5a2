//! The sink disconnects from a read-only server, and waits until it is writable.

use oncesink::sqlx::AssertSqlSafe;
use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::PostgresServer;

use super::metric;
use crate::harness::{TIMEOUT, TestPipeline};

/// Lets the test's own session write, whatever the server's default is.
const WRITABLE: &str = "SET default_transaction_read_only = off";

async fn execute_all(server: &PostgresServer, statements: &[&str]) {
    let mut connection = server.connection().await;
    for statement in std::iter::once(&WRITABLE).chain(statements) {
        oncesink::sqlx::Executor::execute(&mut connection, AssertSqlSafe(*statement))
            .await
            .expect("the statement should succeed");
    }
}

/// Makes the server read-only in two ways. `ALTER SYSTEM` affects the open sessions, whereas `ALTER DATABASE`
/// affects only new ones.
#[tokio::test(flavor = "multi_thread")]
async fn sink_waits_until_read_only_server_is_writable() {
    let server = PostgresServer::start().await;
    let mut pipeline = TestPipeline::on_postgres(&server, "readonly", 1).await;
    pipeline.produce(100).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;

    let wrong_server_retries =
        async || metric::sum(&address, "oncesink_retries_total", &["class=\"wrong_server\""]).await;
    let mut before = 0.0;
    let ways = [
        (
            &["ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()"][..],
            &["ALTER SYSTEM RESET default_transaction_read_only", "SELECT pg_reload_conf()"][..],
        ),
        (
            &[
                "ALTER DATABASE postgres SET default_transaction_read_only = on",
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'oncesink%'",
            ][..],
            &["ALTER DATABASE postgres RESET default_transaction_read_only"][..],
        ),
    ];

    for (make_read_only, make_writable) in ways {
        execute_all(&server, make_read_only).await;
        let rows = pipeline.schema.count(&pipeline.topic).await;
        pipeline.produce(100).await;
        // The sink must retry several times without writing anything.
        eventually_within(TIMEOUT, wrong_server_retries, |count| *count >= before + 3.0).await;
        assert_eq!(pipeline.schema.count(&pipeline.topic).await, rows, "{}", process.text());

        execute_all(&server, make_writable).await;
        pipeline.wait_for_all_rows().await;
        before = wrong_server_retries().await;
    }

    assert!(!process.text().contains("stopped"), "{}", process.text());
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}
