//! A CA file may have many certificates, and the server must be signed by one of them.

use std::fs;

use oncesink::mysql::{Mysql, MysqlConfig};
use oncesink::postgres::{Postgres, PostgresConfig};
use oncesink::store::Store;
use oncesink_test_support::mysql::SecuredMysql;
use oncesink_test_support::postgres::SecuredPostgres;
use oncesink_test_support::process::Launch;
use oncesink_test_support::programs::{oracle_mysql_client, psql};
use oncesink_test_support::tls::{Authority, Identity};
use oncesink_test_support::{Secured, eventually};
use tokio::task::block_in_place;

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
#[ignore = "slow"]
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
#[ignore = "slow"]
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
    let server = block_in_place(|| SecuredPostgres::start_blocking(&old, &old.issue("db", &["localhost"])));
    let bundle = tempfile::NamedTempFile::new().unwrap();
    fs::write(&bundle, [&intermediate, &new, &old].map(Authority::certificate).concat()).unwrap();
    let (port, path) = (server.port(), bundle.path().display());
    let url = format!(
        "postgres://postgres@localhost:{port}/postgres?sslmode=verify-full&sslrootcert={path}&connect_timeout=60"
    );
    let store = Postgres::new(PostgresConfig::new(url), "g").unwrap();
    store.connect().await.unwrap();

    // The server does not send the intermediate, which is in the bundle.
    server.set_identity(&intermediate.issue("db", &["localhost"]));
    fs::write(&bundle, [&intermediate, &new].map(Authority::certificate).concat()).unwrap();
    eventually(TIMEOUT, || async { store.connect().await.ok() }).await;
}

/// The system trusts `public`. A server that changes to a certificate from it must not get another login.
async fn a_reconnect_does_not_trust_the_system<P: TestDatabaseServer>(
    mut fixture: SecuredPipeline<P>,
    public: &Authority,
    set_identity: impl AsyncFn(&Identity),
) {
    let system_bundle = fixture.secured.path(&format!("{}.system", fixture.name));
    fs::write(&system_bundle, public.certificate()).unwrap();
    let pipeline = &mut fixture.pipeline;
    pipeline.produce(5).await;
    let sink = pipeline.command(&["run"]).env("SSL_CERT_FILE", system_bundle.to_str().unwrap()).start();
    pipeline.wait_for_all_rows().await;

    set_identity(&public.issue("db", &["localhost"])).await;
    eventually(TIMEOUT, || async { (pipeline.command(&["check"]).run(TIMEOUT).await.0 == 3).then_some(()) })
        .await;
    pipeline.schema.end_sessions(&fixture.name).await;
    pipeline.produce(5).await;
    sink.wait_for_line(|line| line.text.contains("not in the file named by"), TIMEOUT).await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 5);

    set_identity(&fixture.secured.authority.issue("db", &["localhost"])).await;
    pipeline.wait_for_all_rows().await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_reconnect_to_postgres_trusts_only_the_file() {
    let secured = Secured::shared().await;
    let identity = secured.authority.issue("db", &["localhost"]);
    let server = block_in_place(|| SecuredPostgres::start_blocking(&secured.authority, &identity));

    let fixture = SecuredPipeline::on(&secured, &server, "reconnect", 1).await;
    let public = Authority::new("public");
    a_reconnect_does_not_trust_the_system(fixture, &public, async |identity| server.set_identity(identity))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_reconnect_to_mysql_trusts_only_the_file() {
    let secured = Secured::shared().await;
    let identity = secured.authority.issue("db", &["localhost"]);
    let server = block_in_place(|| SecuredMysql::start_blocking(&secured.authority, &identity));

    let public = Authority::new("public");
    server.trust(&public);

    let fixture = SecuredPipeline::mysql_on(&secured, &server, "reconnect", 1).await;
    a_reconnect_does_not_trust_the_system(fixture, &public, async |identity| {
        server.set_identity(identity).await
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn mysql_logs_in_with_an_empty_cache_and_with_each_plugin() {
    let authority = Authority::new("ca");
    let server =
        block_in_place(|| SecuredMysql::start_blocking(&authority, &authority.issue("db", &["localhost"])));
    let ca = tempfile::NamedTempFile::new().unwrap();
    fs::write(&ca, authority.certificate()).unwrap();
    let database = server.database("plugins").await;
    let plugins = if server.is_mariadb().await {
        &["BY"][..]
    } else {
        &["WITH caching_sha2_password BY", "WITH sha256_password BY"]
    };

    for (nth, plugin) in plugins.iter().enumerate() {
        let name = database.name();
        let account = format!(
            "CREATE USER u{nth} IDENTIFIED {plugin} 'p%ä/ss' REQUIRE SSL; GRANT ALL ON {name}.* TO u{nth}"
        );
        database.execute_as_root(&format!("{account}; FLUSH PRIVILEGES")).await;
        let connect = async |password: &str| {
            let (port, ca) = (server.port(), ca.path().display());
            let url =
                format!("mysql://u{nth}:{password}@localhost:{port}/{name}?ssl-ca={ca}&connect-timeout=60");
            Mysql::new(MysqlConfig::new(url), "g").unwrap().connect().await.map(drop)
        };

        let failure = connect("wrong").await.unwrap_err();
        assert!(failure.message.contains("Check the user"), "{plugin}: {failure}");

        // The first login fills the server's cache, and the second uses it.
        connect("p%25%C3%A4%2Fss").await.expect(plugin);
        connect("p%25%C3%A4%2Fss").await.expect(plugin);
    }
}

/// Returns our root, an intermediate below it, and another root.
fn authorities() -> [Authority; 3] {
    let ours = Authority::new("ours");
    let intermediate = ours.intermediate("intermediate");
    [ours, intermediate, Authority::new("other")]
}

/// Returns certificates for a server, each with the contents of the client's CA file.
fn certificates([ours, intermediate, other]: &[Authority; 3]) -> [(Identity, String); 9] {
    [
        (ours.issue("db", &["localhost"]), ours),
        (ours.issue("db", &["127.0.0.1"]), ours),
        (ours.issue("localhost", &[]), ours),
        (ours.issue("127.0.0.1", &[]), ours),
        (ours.issue("localhost", &["elsewhere"]), ours),
        (other.issue("db", &["localhost"]), ours),
        (intermediate.issue("db", &["localhost"]), ours),
        (intermediate.issue("db", &["localhost"]), intermediate),
        (ours.issue_expired("db", &["localhost"]), ours),
    ]
    .map(|(identity, trusted)| (identity, trusted.certificate()))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn postgres_is_accepted_exactly_if_psql_accepts_it() {
    let authorities @ [ours, ..] = &authorities();
    let server = block_in_place(|| SecuredPostgres::start_blocking(ours, &ours.issue("db", &[])));
    let ca = tempfile::NamedTempFile::new().unwrap();
    let mut accepted = 0;

    for (nth, (identity, trusted)) in certificates(authorities).into_iter().enumerate() {
        fs::write(&ca, trusted).unwrap();
        server.change_identity(&identity).await;

        for (host, rest) in [
            ("localhost", "sslmode=verify-ca"),
            ("localhost", "sslmode=verify-full"),
            ("127.0.0.1", "sslmode=verify-full"),
            ("elsewhere", "sslmode=verify-full&hostaddr=127.0.0.1"),
        ] {
            let (port, ca) = (server.port(), ca.path().display());
            let url = format!(
                "postgres://postgres@{host}:{port}/postgres?{rest}&sslrootcert={ca}&connect_timeout=60"
            );
            let (code, lines) =
                Launch::new(psql()).args(["--no-psqlrc", "--command=SELECT", &url]).run(TIMEOUT).await;
            let ours = Postgres::new(PostgresConfig::new(url), "g").unwrap().connect().await.map(drop);

            assert_eq!(ours.is_ok(), code == 0, "certificate {nth}, {host}, {rest}: {ours:?}, {lines:?}");
            accepted += usize::from(ours.is_ok());
        }
    }
    assert_eq!(accepted, 10);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn mysql_is_accepted_exactly_if_its_client_accepts_it() {
    let authorities @ [ours, intermediate, other] = &authorities();
    let server = block_in_place(|| SecuredMysql::start_blocking(ours, &ours.issue("db", &[])));
    server.trust(intermediate);
    server.trust(other);
    let database = server.database("client").await;
    let ca = tempfile::NamedTempFile::new().unwrap();
    let mut accepted = 0;

    // MySQL does not load the expired certificate, which is the last one.
    for (nth, (identity, trusted)) in certificates(authorities).into_iter().enumerate().take(8) {
        fs::write(&ca, trusted).unwrap();
        server.set_identity(&identity).await;

        for (host, mode) in
            [("localhost", "VERIFY_CA"), ("localhost", "VERIFY_IDENTITY"), ("127.0.0.1", "VERIFY_IDENTITY")]
        {
            let (port, ca, name) = (server.port(), ca.path().display(), database.name());
            let options = format!(
                "--no-defaults --protocol=TCP -uroot -h{host} -P{port} --ssl-mode={mode} --ssl-ca={ca}"
            );
            let client = Launch::new(oracle_mysql_client()).args(options.split(' ')).arg("--execute=DO 1");
            let (code, lines) = client.run(TIMEOUT).await;
            let url =
                format!("mysql://root@{host}:{port}/{name}?ssl-mode={mode}&ssl-ca={ca}&connect-timeout=60");
            let ours = Mysql::new(MysqlConfig::new(url), "g").unwrap().connect().await.map(drop);

            // Like psql, and unlike MySQL's client, we accept an address as the common name.
            let is_accepted = code == 0 || (nth, host) == (3, "127.0.0.1");
            assert_eq!(ours.is_ok(), is_accepted, "certificate {nth}, {host}, {mode}: {ours:?}, {lines:?}");
            accepted += usize::from(ours.is_ok());
        }
    }
    assert_eq!(accepted, 11);
}
