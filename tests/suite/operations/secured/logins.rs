//! Postgres logins whose settings are divided between the URL, the environment and the password file.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use oncesink_test_support::process::Launch;
use oncesink_test_support::programs::postgres_client;
use oncesink_test_support::tls::Authority;

use super::fixture::{PASSWORD, SecuredPipeline};
use crate::harness::{CommandOutput, TIMEOUT, command_output};

/// Returns a pipeline whose role logs in with a password alone.
async fn with_password_only(stem: &str) -> SecuredPipeline {
    let fixture = SecuredPipeline::new(stem, 1).await;
    let name = &fixture.name;
    let change = format!("REVOKE oncesink_by_both FROM {name}; GRANT oncesink_with_password TO {name}");
    fixture.pipeline.schema.execute(&change).await;
    fixture
}

/// Runs a command that needs only a login, with this URL and these environment variables.
async fn log_in(fixture: &mut SecuredPipeline, url: &str, variables: &[(&str, &str)]) -> CommandOutput {
    fixture.pipeline.url = format!("{url}&connect_timeout=60&search_path={}", fixture.name);
    let launch = fixture.pipeline.command(&["events"]);
    let launch = variables.iter().fold(launch, |launch, (name, value)| launch.env(name, value));
    command_output(launch.run(TIMEOUT).await)
}

fn write_password_file(fixture: &SecuredPipeline, text: &str) -> String {
    let path = fixture.secured.path(&format!("{}.pgpass", fixture.name));
    fs::write(&path, text).unwrap();
    fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
    path.display().to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_password_file_is_searched_for_the_host_or_else_for_its_address() {
    let mut fixture = with_password_only("pgpass").await;
    let (name, port) = (fixture.name.clone(), fixture.secured.postgres.port());
    let plain = format!("postgres:///postgres?user={name}&port={port}");

    for (url, variables, host) in [
        (format!("{plain}&hostaddr=127.0.0.1"), &[][..], "127.0.0.1"),
        (format!("postgres://{name}@/postgres?port={port}&hostaddr=127.0.0.1"), &[], "127.0.0.1"),
        (format!("postgres://{name}@:{port}/postgres?hostaddr=127.0.0.1"), &[], "127.0.0.1"),
        (plain.clone(), &[("PGHOSTADDR", "127.0.0.1")], "127.0.0.1"),
        (format!("{plain}&hostaddr=127.0.0.1"), &[("PGHOSTADDR", "::1")], "127.0.0.1"),
        (format!("{plain}&hostaddr=127.0.0.1&host=db"), &[], "db"),
        (format!("{plain}&hostaddr=127.0.0.1"), &[("PGHOST", "db")], "db"),
    ] {
        let file = write_password_file(
            &fixture,
            &format!("{host}:{port}:postgres:{name}:{PASSWORD}\n*:*:*:*:wrong\n"),
        );
        let variables = [variables, &[("PGPASSFILE", &*file)]].concat();

        // The psql on Debian's PATH is a wrapper that sets PGHOST.
        let reference = Launch::new(postgres_client("psql")).args([
            "--no-psqlrc",
            "--no-password",
            "--command=SELECT",
            &url,
        ]);
        let reference = variables.iter().fold(reference, |launch, (name, value)| launch.env(name, value));
        command_output(reference.run(TIMEOUT).await).assert_success();

        let output = log_in(&mut fixture, &url, &variables).await;
        assert_eq!(output.code, 0, "{url} with {variables:?}: {}", output.err);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_systems_authorities_can_be_chosen_in_the_url_or_in_the_environment() {
    let mut fixture = with_password_only("system_variable").await;
    let (name, port) = (fixture.name.clone(), fixture.secured.postgres.port());
    let ours = &*fixture.secured.ca().display().to_string();
    let other = &*fixture.secured.path(&format!("{name}.other")).display().to_string();
    fs::write(other, Authority::new("other").certificate()).unwrap();
    let untrusted = Some("this system does not trust");

    // Each case has the host, the URL's parameter, PGSSLROOTCERT, the system's bundle, and the refusal.
    for (host, parameter, variable, system, refusal) in [
        ("localhost", "sslrootcert=system", other, ours, None),
        ("localhost", "sslrootcert=system", "/missing.pem", ours, None),
        ("localhost", "sslrootcert=system", ours, other, untrusted),
        ("localhost", "sslmode=verify-full", "system", ours, None),
        ("localhost", "keepalives=1", "system", ours, None),
        ("localhost", "keepalives=1", "system", other, untrusted),
        ("localhost", "sslmode=require", "system", other, untrusted),
        ("127.0.0.1", "sslmode=verify-ca", "system", ours, Some("certificate")),
        ("localhost", &format!("sslrootcert={ours}"), "system", other, None),
    ] {
        let url = format!("postgres://{name}:{PASSWORD}@{host}:{port}/postgres?{parameter}");
        let output =
            log_in(&mut fixture, &url, &[("PGSSLROOTCERT", variable), ("SSL_CERT_FILE", system)]).await;

        let is_expected =
            refusal.map_or(output.code == 0, |text| output.code != 0 && output.err.contains(text));
        assert!(is_expected, "{host}, {parameter}, {variable}, {system}: {}", output.err);
    }

    let url = format!("postgres://postgres@127.0.0.1:{port}/postgres?sslmode=disable");
    log_in(&mut fixture, &url, &[("PGSSLROOTCERT", "system")]).await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn no_character_of_a_password_is_shown() {
    let mut fixture = with_password_only("odd_password").await;
    let (name, port) = (fixture.name.clone(), fixture.secured.postgres.port());
    let url = format!("postgres://{name}@localhost:{port}/postgres?sslmode=require");

    for password in ["hunter₹", "hunter\t2", "שלום1"] {
        fixture.pipeline.schema.execute(&format!("ALTER ROLE {name} PASSWORD '{password}'")).await;
        let output = log_in(&mut fixture, &url, &[("PGPASSWORD", password)]).await;

        assert!(output.code != 0 && output.err.contains("printable ASCII"), "{}", output.err);
        assert!(output.err.is_ascii() && !output.err.contains("\\t"), "{}", output.err);
    }

    // The first line of the file lacks a field.
    fixture.pipeline.schema.execute(&format!("ALTER ROLE {name} PASSWORD '{PASSWORD}'")).await;
    let file = write_password_file(&fixture, &format!("*:*:*:{PASSWORD}\n*:*:*:*:{PASSWORD}\n"));
    let output = log_in(&mut fixture, &url, &[("PGPASSFILE", &file), ("RUST_LOG", "sqlx=debug")]).await;
    assert!(output.code == 0 && !output.err.contains(PASSWORD), "{}", output.err);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_login_for_the_time_zone_works_with_every_kind_of_tls() {
    let mut fixture = SecuredPipeline::new("zone_login", 1).await;
    let (ca, pipeline) = (fixture.secured.ca().display().to_string(), &mut fixture.pipeline);
    let default = format!("ALTER TABLE {} ADD made timestamp DEFAULT now()", pipeline.topic);
    pipeline.schema.execute(&default).await;

    // The server accepts the role only with TLS, its certificate and its password.
    let with_file = pipeline.url.clone();
    let without_file = with_file.replace(&format!("sslrootcert={ca}&"), "");
    for url in [
        with_file.replace(&ca, "system"),
        without_file.replace("verify-full", "prefer"),
        without_file.replace("verify-full", "require").replace("localhost", "127.0.0.1"),
        without_file.replace("verify-full", "verify-ca").replace("localhost", "127.0.0.1"),
        without_file,
        with_file,
    ] {
        pipeline.url = format!("{url}&connect_timeout=60");
        let system = if url.contains("verify") && !url.contains(&ca) { &ca } else { "/dev/null" };
        let check =
            pipeline.command(&["check"]).env("SSL_CERT_FILE", system).env("RUST_LOG", "oncesink=debug");

        let output = command_output(check.run(TIMEOUT).await);
        assert!(output.err.contains("the server announces the time zone"), "{url}: {}", output.err);
    }
}
