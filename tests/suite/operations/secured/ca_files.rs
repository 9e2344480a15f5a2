//! A CA file may have many certificates, and the server must be signed by one of them.

use std::fs;

use oncesink::postgres::{Postgres, PostgresConfig};
use oncesink::store::Store;
use oncesink_test_support::eventually;
use oncesink_test_support::postgres::SecuredPostgres;
use oncesink_test_support::tls::Authority;

use super::fixture::SecuredPipeline;
use crate::harness::{TIMEOUT, TestDatabaseServer, command_output};

/// `full` is the parameter that verifies the host name, and `authority_only` makes the client verify only the
/// CA.
async fn only_the_bundle_is_trusted<P: TestDatabaseServer>(
    mut fixture: SecuredPipeline<P>,
    full: &str,
    authority_only: &str,
) {
    let (ca, bundle) = (
        fixture.secured.ca().display().to_string(),
        fixture.secured.path(&format!("{}.bundle", fixture.name)),
    );
    let [first, last] = ["first", "last"].map(|name| Authority::new(name).certificate());
    fs::write(&bundle, format!("# Roots\n{first}{}{last}", fixture.secured.authority.certificate())).unwrap();
    let pipeline = &mut fixture.pipeline;
    pipeline.url = pipeline.url.replace(&ca, bundle.to_str().unwrap());
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;

    pipeline.url = pipeline.url.replace(full, authority_only);
    let checked = command_output(pipeline.command(&["check"]).run(TIMEOUT).await).assert_success();
    assert!(checked.lines().any(|line| line.contains("WARN") && line.contains(full)), "{checked}");

    // The system now trusts the server's CA, but the file does not.
    fs::write(&bundle, first + &last).unwrap();
    command_output(pipeline.command(&["run"]).env("SSL_CERT_FILE", &ca).run(TIMEOUT).await)
        .assert_failure(3, "not in the file named by");
}

#[tokio::test(flavor = "multi_thread")]
async fn postgres_trusts_the_whole_bundle_and_no_system_ca() {
    only_the_bundle_is_trusted(
        SecuredPipeline::new("bundle", 1).await,
        "sslmode=verify-full",
        "sslmode=require",
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn mysql_trusts_the_whole_bundle_and_no_system_ca() {
    only_the_bundle_is_trusted(SecuredPipeline::mysql("bundle", 1).await, "ssl-mode=VERIFY_IDENTITY", "")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sslrootcert_system_verifies_with_the_systems_cas() {
    let mut fixture = SecuredPipeline::new("system_cas", 1).await;
    let (ca, pipeline) = (fixture.secured.ca().display().to_string(), &mut fixture.pipeline);
    pipeline.url = pipeline.url.replace(&ca, "system").replace("sslmode=verify-full&", "");
    command_output(pipeline.command(&["check"]).run(TIMEOUT).await)
        .assert_failure(3, "this system does not trust");
    command_output(pipeline.command(&["check"]).env("SSL_CERT_FILE", &ca).run(TIMEOUT).await)
        .assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_can_move_to_another_ca_of_the_bundle() {
    let (old, new) = (Authority::new("old"), Authority::new("new"));
    let intermediate = new.intermediate("intermediate");
    let server = tokio::task::block_in_place(|| {
        SecuredPostgres::start_blocking(&old, &old.issue("db", &["localhost"]))
    });
    let bundle = tempfile::NamedTempFile::new().unwrap();
    fs::write(&bundle, [&intermediate, &new, &old].map(Authority::certificate).concat()).unwrap();
    let (port, path) = (server.port(), bundle.path().display());
    let url = format!(
        "postgres://postgres@localhost:{port}/postgres?sslmode=verify-full&sslrootcert={path}&connect_timeout=60"
    );
    let store = Postgres::new(PostgresConfig::new(url), "g").unwrap();
    store.connect().await.unwrap();

    let mut identity = intermediate.issue("db", &["localhost"]);
    server.set_identity(&identity);
    let failure = eventually(TIMEOUT, || async { store.connect().await.err() }).await;
    assert!(failure.message.contains("does not send its intermediate CA certificate"), "{failure}");

    identity.certificate += &intermediate.certificate();
    server.set_identity(&identity);
    eventually(TIMEOUT, || async { store.connect().await.ok() }).await;
}
