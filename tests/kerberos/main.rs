//! Logins with Kerberos, against a real KDC and a real broker. `scripts/kerberos` runs these tests, and names
//! a command with the feature `kerberos` in `ONCESINK_TEST_COMMAND`.

// A test's helper functions may panic, like the test itself.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod deployment;

use std::time::{Duration, Instant};

use oncesink_test_support::documents::Page;
use oncesink_test_support::eventually_within;
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::scrape::{Http, Scrape};

use self::deployment::{Deployment, TICKET_LIFETIME};

const TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::test(flavor = "multi_thread")]
async fn every_record_arrives_once_through_renewals_a_kill_and_an_outage_of_the_kdc() {
    let mut deployment = Deployment::start().await;

    let first = deployment.command("run").start();
    deployment.send_and_verify().await;
    let started = Instant::now();
    while started.elapsed() < 3 * TICKET_LIFETIME {
        deployment.send_and_verify().await;
    }
    assert!(!first.text().contains("login failed"), "{}", first.text());

    // The second process starts while the KDC is down.
    deployment.send().await;
    first.kill9();
    deployment.kdc.kill9();
    let second = deployment.command("run").start();
    wait_for_readiness(&second, 503, "Cannot contact any KDC").await;
    deployment.kdc.restart().await;
    deployment.send_and_verify().await;

    // This outage lasts until the ticket has expired.
    deployment.kdc.kill9();
    wait_for_readiness(&second, 503, "the Kerberos login failed: Ticket expired").await;
    deployment.send().await;
    deployment.kdc.restart().await;
    deployment.send_and_verify().await;
    wait_for_readiness(&second, 200, "ok").await;

    second.terminate();
    assert_eq!(second.wait_exit(TIMEOUT).await, 0, "{}", second.text());
    deployment.verify().await;
    assert!(!deployment.has_run_kinit());
}

#[tokio::test(flavor = "multi_thread")]
async fn every_command_logs_in() {
    let mut deployment = Deployment::start().await;
    deployment.send().await;

    for line in ["check", "preview orders", "run --until-end", "verify orders", "status"] {
        assert_output(deployment.command(line), 0, "").await;
    }
    deployment.verify().await;

    let brokers = deployment.kafka.kerberos_address();
    assert_output(deployment.without_file(&format!("init orders --brokers {brokers}")), 0, "orders").await;

    let monitor = deployment.command("monitor --listen 127.0.0.1:0").start();
    let labels = [("group", "oncesink-orders"), ("topic", "orders")];
    let has_lag = |scrape: &Scrape| scrape.value("oncesink_group_lag_records", &labels).is_some();
    Http::of(&monitor).await.scrape_until(TIMEOUT, has_lag).await;
    assert!(!deployment.has_run_kinit());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ticket_cache_needs_no_keytab() {
    let mut deployment = Deployment::start().await;
    deployment.send().await;

    let cache = deployment.kdc.fill_ticket_cache("person", &deployment.kdc.add_principal("person"));
    let with_cache =
        |line| deployment.with_one_sink(line).env("KRB5_CLIENT_KTNAME", "none").env("KRB5CCNAME", &cache);
    assert_output(with_cache("preview orders"), 0, "").await;

    let check = async || format!("{:?}", with_cache("check").run(TIMEOUT).await);
    eventually_within(TIMEOUT, check, |output| output.contains("Ticket expired. Renew the ticket cache"))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_mistake_gives_one_error_with_its_remedy() {
    const SERVICE: &str = "ONCESINK_KAFKA__SASL__KERBEROS__SERVICE__NAME";

    let mut deployment = Deployment::start().await;
    let outdated = deployment.kdc.add_principal("outdated");
    deployment.kdc.change_key("outdated");
    deployment.kdc.add_principal("web/localhost");

    for (variable, value, expected) in [
        ("KRB5_CLIENT_KTNAME", &*outdated, "Preauthentication failed. Check that the keytab"),
        ("KRB5_CLIENT_KTNAME", "none", "Set KRB5_CLIENT_KTNAME to a keytab"),
        (SERVICE, "other", "Server other/localhost@EXAMPLE.TEST not found in Kerberos database. Check that"),
        (SERVICE, "web", "the broker rejects the ticket. Check that sasl.kerberos.service.name"),
        ("SASL_PATH", ".", "Cyrus SASL lacks its GSSAPI module. Install libsasl2-modules-gssapi-mit"),
        ("ONCESINK_KAFKA__SECURITY__PROTOCOL", "SSL", "this listener requires Kerberos"),
    ] {
        for line in ["check", "run"] {
            let output =
                assert_output(deployment.with_one_sink(line).env(variable, value), 3, expected).await;
            assert_eq!(output.matches(expected).count(), 1, "{output}");
            assert!(!output.contains("GSSAPI Error"), "{output}");
        }
    }

    deployment.kdc.freeze();
    assert_output(deployment.with_one_sink("check"), 3, "Also check that the Kerberos KDC answers").await;

    // At the KDC's usual address, the socket that reserves its port swallows the client's UDP requests.
    deployment.kdc.kill9();
    let realm = std::fs::read_to_string(deployment.kdc.client_config()).unwrap();
    let check = deployment.with_one_sink("check").file("krb5.conf", &realm.replace("127.0.0.1", "127.0.0.2"));
    let output =
        assert_output(check.env("KRB5_CONFIG", "krb5.conf"), 3, "Check that the KDC is running").await;
    assert!(!output.contains("Check brokers"), "{output}");
}

#[tokio::test(flavor = "multi_thread")]
async fn options_for_kinit_are_refused() {
    const ADVICE: &str = "set the environment variable KRB5_CLIENT_KTNAME";

    for (lines, exit_code, expected) in [
        ("sasl.mechanism = 'GSSAPI'\nsasl.kerberos.keytab = 'a.keytab'", 2, ADVICE),
        ("sasl.mechanism = 'GSSAPI'\nsasl.kerberos.principal = 'a'", 2, ADVICE),
        ("sasl.mechanisms = 'GSSAPI'\nsasl.kerberos.kinit.cmd = 'kinit'", 2, ADVICE),
        ("sasl.mechanism = 'GSSAPI'\nsasl.kerberos.min.time.before.relogin = 60000", 2, ADVICE),
        ("sasl.mechanism = 'GSSAPI'\nsasl.kerberos.min.time.before.relogin = 0", 0, ""),
        ("sasl.mechanism = 'PLAIN'\nsasl.kerberos.keytab = 'a.keytab'", 0, ""),
        ("sasl.mechanism = 'kerberos'", 2, "write exactly GSSAPI"),
        ("", 2, "sasl.mechanism is not set"),
    ] {
        let file = format!(
            "[kafka]\nbrokers = 'localhost'\nsecurity.protocol = 'SASL_SSL'\n{lines}\n\
             [sinks.a]\ntopics = ['t']\ntarget = {{ kind = 'sqlite', url = 'sqlite:a.db' }}"
        );
        assert_output(deployment::launch("config").file("oncesink.toml", &file), exit_code, expected).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_example_in_the_manual_is_valid() {
    let page = Page::read("docs/operations/security.md");
    let example = page.blocks("toml").into_iter().find(|block| block.contains("GSSAPI")).unwrap();

    let file =
        format!("{example}[sinks.a]\ntopics = ['t']\ntarget = {{ kind = 'sqlite', url = 'sqlite:a.db' }}");
    assert_output(deployment::launch("config").file("oncesink.toml", &file), 0, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn import_carries_over_the_login_of_a_worker() {
    let connector = "name=orders\nconnector.class=io.confluent.connect.jdbc.JdbcSinkConnector\ntopics=orders\n\
                     connection.url=jdbc:postgresql://localhost/shop\nconnection.user=app";
    let worker = "bootstrap.servers=localhost:9093\nvalue.converter=org.apache.kafka.connect.json.JsonConverter\n\
                  consumer.security.protocol=SASL_SSL\nconsumer.sasl.kerberos.kinit.cmd=/usr/bin/kinit\n\
                  consumer.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required \
                  useKeyTab=true keyTab=\"/etc/connect.keytab\" serviceName=\"broker\";";

    let import = deployment::launch("import connector --worker worker");
    let import = import.file("connector", connector).file("worker", worker).start();
    assert_eq!(import.wait_exit(TIMEOUT).await, 0, "{}", import.text());
    assert!(import.text().contains("KRB5_CLIENT_KTNAME"), "{}", import.text());

    let file = std::fs::read_to_string(import.folder().join("oncesink.toml")).unwrap();
    assert!(
        file.contains("sasl.mechanism = \"GSSAPI\"\nsasl.kerberos.service.name = \"broker\"\n"),
        "{file}"
    );
}

/// Runs a command to its end, checks its exit code and its output, and returns the output.
async fn assert_output(launch: Launch, exit_code: i32, expected: &str) -> String {
    let process = launch.start();
    let code = process.wait_exit(TIMEOUT).await;

    let output = process.text();
    assert!(
        code == exit_code && output.contains(expected),
        "expected {exit_code} and {expected:?}:\n{output}"
    );
    output
}

async fn wait_for_readiness(process: &Process, status: u16, expected: &str) {
    let http = Http::of(process).await;
    let is_expected = |response: &(u16, String)| response.0 == status && response.1.contains(expected);
    eventually_within(TIMEOUT, || http.get("/readyz"), is_expected).await;
}
