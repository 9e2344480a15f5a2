//! Certificates that are replaced: the server's, and the client's while the sink runs.

use oncesink_test_support::mysql::SecuredMysql;
use oncesink_test_support::postgres::SecuredPostgres;
use oncesink_test_support::{Secured, eventually};

use super::fixture::SecuredPipeline;
use crate::harness::{TIMEOUT, TestDatabaseServer};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_certificate_of_postgres_expires_and_is_renewed() {
    let secured = Secured::shared().await;
    let shared = std::sync::Arc::clone(&secured);
    let starting = tokio::task::spawn_blocking(move || {
        let expired = shared.authority.issue_expired("database", &["localhost"]);
        SecuredPostgres::start_blocking(&shared.authority, &expired)
    });
    let postgres = starting.await.unwrap();

    let fixture = SecuredPipeline::on(&secured, &postgres, "server_renewed", 1).await;
    let renewed = secured.authority.issue("database", &["localhost"]);
    assert_server_certificate_is_renewed(fixture, "Postgres", async || postgres.set_identity(&renewed)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_certificate_of_mysql_expires_and_is_renewed() {
    let secured = Secured::shared().await;
    let shared = std::sync::Arc::clone(&secured);
    let starting = tokio::task::spawn_blocking(move || {
        let expired = shared.authority.issue_expired("database", &["localhost"]);
        SecuredMysql::start_blocking(&shared.authority, &expired)
    });
    let mysql = starting.await.unwrap();

    let fixture = SecuredPipeline::mysql_on(&secured, &mysql, "server_renewed", 1).await;
    let renewed = secured.authority.issue("database", &["localhost"]);
    assert_server_certificate_is_renewed(fixture, "MySQL", async || mysql.set_identity(&renewed).await).await;
}

async fn assert_server_certificate_is_renewed<P: TestDatabaseServer>(
    mut fixture: SecuredPipeline<P>,
    name: &str,
    renew: impl AsyncFn(),
) {
    fixture.pipeline.produce(20).await;
    let (code, lines) = fixture.pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    assert_eq!(code, 3, "{lines:#?}");
    let expected = [&*format!("connecting to {name} at localhost:"), "its certificate has expired"];
    assert!(lines.iter().any(|line| expected.iter().all(|part| line.text.contains(part))), "{lines:#?}");

    renew().await;
    // The server needs a moment to load the new certificate.
    eventually(TIMEOUT, || async {
        let (code, _) = fixture.pipeline.command(&["check"]).run(TIMEOUT).await;
        (code == 0).then_some(())
    })
    .await;
    fixture.pipeline.run_until_end().await;
    fixture.pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_replaced_client_certificate_is_used_for_the_next_connection_to_postgres() {
    let fixture = SecuredPipeline::new("client_renewed", 1).await;
    assert_client_certificate_is_renewed(fixture, "sslcert").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_replaced_client_certificate_is_used_for_the_next_connection_to_mysql() {
    let fixture = SecuredPipeline::mysql("client_renewed", 1).await;
    assert_client_certificate_is_renewed(fixture, "ssl-cert").await;
}

async fn assert_client_certificate_is_renewed<P: TestDatabaseServer>(
    mut fixture: SecuredPipeline<P>,
    key: &'static str,
) {
    fixture.pipeline.produce(20).await;
    let process = fixture.pipeline.run();
    fixture.pipeline.wait_for_all_rows().await;

    // Make new connections fail, and terminate the open ones.
    let authority = &fixture.secured.authority;
    fixture.secured.client_files(&fixture.name, &authority.issue_expired(&fixture.name, &[]));
    fixture.pipeline.schema.end_sessions(&fixture.name).await;
    fixture.pipeline.produce(20).await;
    process
        .wait_for_line(move |line| line.text.contains("has expired") && line.text.contains(key), TIMEOUT)
        .await;
    assert_eq!(
        fixture.pipeline.schema.count(&fixture.pipeline.topic).await,
        20,
        "no rows may be written with the expired certificate"
    );
    assert!(process.is_running(), "a running sink must keep retrying");

    fixture.secured.client_files(&fixture.name, &authority.issue(&fixture.name, &[]));
    fixture.pipeline.wait_for_all_rows().await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
    fixture.pipeline.assert_exactly_once().await;
}
