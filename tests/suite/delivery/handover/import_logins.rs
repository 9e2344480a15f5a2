//! The logins of Connect workers are imported, and the sink reads from a secured broker with them.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;
use std::sync::Arc;

use oncesink_test_support::kafka::{IamKafka, Kafka};
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::tokens::{AUDIENCE, Issuer, token};
use oncesink_test_support::{Secured, Servers, eventually_within, programs, unique, web};

use super::RUN_UNTIL_END;
use crate::harness::{TIMEOUT, TestPipeline};

const SECRET: &str = "first-s3cret";
const CONNECTOR: &str = "name=a\nconnector.class=io.debezium.connector.jdbc.JdbcSinkConnector\ntopics=a\n\
                         connection.url=jdbc:sqlite:a.db";

/// Imports the worker. Returns the finished command and the lines of `[kafka]` after the brokers.
async fn import(worker: &str) -> (Process, String) {
    let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("sink", CONNECTOR).file("worker", worker);
    let process = launch.args(["import", "sink", "--worker", "worker", "--brokers", "k:1"]).start();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    assert!(!process.text().contains("s3cret"), "{}", process.text());

    let file = fs::read_to_string(process.folder().join("oncesink.toml")).unwrap();
    let (_, rest) = file.split_once("brokers = \"k:1\"\n").unwrap();
    let (lines, _) = rest.split_once("[sinks.").unwrap();
    (process, lines.to_owned())
}

async fn pipeline_on(kafka: &Kafka) -> TestPipeline {
    let kafka = Box::leak(Box::new(Kafka::connect(kafka.bootstrap())));
    TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "imported_login", 1).await
}

/// A pipeline on the secured broker, and a directory that stands for a mounted secret named `login`.
struct LoginTrial {
    secured: Arc<Secured>,
    pipeline: TestPipeline,
    directory: String,
}

impl LoginTrial {
    async fn new() -> Self {
        let secured = Secured::shared().await;
        let pipeline = pipeline_on(&secured.kafka).await;
        let directory = secured.path(&unique("login")).display().to_string();
        let identity = secured.authority.issue("imported", &[]);

        fs::create_dir(&directory).unwrap();
        for (name, text) in [
            ("ca.crt", secured.authority.certificate()),
            ("other.crt", fs::read_to_string(secured.untrusted_ca()).unwrap()),
            ("both.pem", format!("{}{}", identity.key, identity.certificate)),
            ("user.crt", identity.certificate),
            ("user.key", identity.key),
            ("password", SECRET.to_owned()),
            ("token", token(AUDIENCE, 3600)),
        ] {
            fs::write(format!("{directory}/{name}"), text).unwrap();
        }
        Self { secured, pipeline, directory }
    }

    fn shell(&self, line: &str) {
        // `keytool` is beside `java`, which need not be on the PATH.
        let tools = programs::java().parent().unwrap().display();
        let line = format!("PATH='{tools}':$PATH; {line}");

        let output = Command::new("sh").args(["-c", &line]).current_dir(&self.directory).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }

    /// Imports the worker, runs the commands that the import prints, and writes a record with the login. `~`
    /// stands for the directory.
    async fn assert_logs_in(&mut self, port: u16, worker: &str) {
        let (process, lines) = import(&worker.replace('~', &self.directory)).await;
        for command in process.text().lines().filter_map(|line| line.strip_prefix("first: ")) {
            // A user would type the passwords.
            let passwords = match command.split(' ').nth(1) {
                Some("-list") => format!("-storepass {SECRET}"),
                Some("-importkeystore") => format!("-srcstorepass {SECRET} -deststorepass {SECRET}"),
                _ => format!("-passin pass:{SECRET}"),
            };
            self.shell(&format!("{command} {passwords}"));
        }

        self.pipeline.brokers = format!("localhost:{port}");
        self.pipeline.kafka_lines = lines.replace("/run/secrets/login", &self.directory);
        self.pipeline.produce(1).await;

        // A new password takes effect after a short delay.
        let run = async || self.pipeline.command(RUN_UNTIL_END).run(TIMEOUT).await;
        eventually_within(TIMEOUT, run, |(code, _)| *code == 0).await;
        self.pipeline.assert_exactly_once().await;
    }
}

fn strimzi(authentication: &str) -> String {
    format!(
        "apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaConnect\nspec:\n  tls:\n    trustedCertificates:\n\
         \x20   - {{secretName: login, certificate: other.crt}}\n    - {{secretName: login, certificate: ca.crt}}\n\
         \x20 authentication: {{{authentication}}}"
    )
}

/// Returns the variables of a worker with these consumer properties, which are separated by `|`.
fn variables(properties: &str) -> String {
    format!("CONNECT_CONSUMER_{}", properties.replace('|', "\nCONNECT_CONSUMER_"))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_strimzi_logins_are_accepted() {
    let mut trial = LoginTrial::new().await;
    let secured = Arc::clone(&trial.secured);
    let issuer = Issuer::start(&secured.authority, SECRET, 3600);
    tokio::task::block_in_place(|| secured.kafka.set_password("imported", SECRET));

    let certificate =
        "type: tls, certificateAndKey: {secretName: login, certificate: user.crt, key: user.key}";
    trial.assert_logs_in(secured.kafka.certificate_port(), &strimzi(certificate)).await;

    let password =
        "type: scram-sha-512, username: imported, passwordSecret: {secretName: login, password: password}";
    trial.assert_logs_in(secured.kafka.password_port(), &strimzi(password)).await;

    let oauth = format!(
        "type: oauth, tokenEndpointUri: '{}', clientId: sink, scope: '{AUDIENCE}', \
         clientSecret: {{secretName: login, key: password}}, \
         tlsTrustedCertificates: [{{secretName: login, certificate: ca.crt}}]",
        issuer.url
    );
    trial.assert_logs_in(secured.kafka.token_port(), &strimzi(&oauth)).await;

    let assertion = oauth.replace("clientSecret", "clientAssertion");
    trial.assert_logs_in(secured.kafka.token_port(), &strimzi(&assertion)).await;

    let token = "type: oauth, accessToken: {secretName: login, key: token}";
    trial.assert_logs_in(secured.kafka.token_port(), &strimzi(token)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_passwords_are_accepted_with_every_mechanism() {
    let mut trial = LoginTrial::new().await;
    let secured = Arc::clone(&trial.secured);
    tokio::task::block_in_place(|| secured.kafka.set_password("worker", SECRET));

    for (port, mechanism, module, user) in [
        (secured.kafka.other_password_port(), "PLAIN", "plain.PlainLoginModule", "plain"),
        (secured.kafka.other_password_port(), "SCRAM-SHA-256", "scram.ScramLoginModule", "worker"),
        (secured.kafka.password_port(), "SCRAM-SHA-512", "scram.ScramLoginModule", "worker"),
    ] {
        let jaas = format!(
            "org.apache.kafka.common.security.{module} required username='{user}' password='{SECRET}';"
        );
        let properties = format!(
            "SECURITY_PROTOCOL=SASL_SSL|SSL_TRUSTSTORE_TYPE=PEM|SSL_TRUSTSTORE_LOCATION=~/ca.crt|\
             SASL_MECHANISM={mechanism}|SASL_JAAS_CONFIG={jaas}"
        );
        let custom = format!(
            "type: custom, sasl: true, config: {{sasl.mechanism: {mechanism}, sasl.jaas.config: {jaas:?}}}"
        );
        let typed = format!(
            "type: {}, username: {user}, passwordSecret: {{secretName: login, password: password}}",
            mechanism.to_lowercase()
        );

        for worker in [variables(&properties), strimzi(&custom), strimzi(&typed)] {
            trial.assert_logs_in(port, &worker).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_imported_login_with_opaque_tokens_is_accepted() {
    let kafka = IamKafka::start().await;
    let mut pipeline = pipeline_on(&kafka.cluster).await;
    pipeline.brokers.clone_from(&kafka.address);
    let issuer =
        web::serve(None, |_| Some((200, r#"{"access_token":"opaque","expires_in":600}"#.to_owned())));

    for source in [
        format!(
            "tokenEndpointUri: '{issuer}', clientId: sink, clientSecret: {{secretName: login, key: secret}}"
        ),
        "accessToken: {secretName: login, key: token}".to_owned(),
    ] {
        let worker = format!(
            "apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaConnect\nspec:\n  authentication: \
             {{type: oauth, accessTokenIsJwt: false, saslExtensions: {{logicalCluster: lkc-1}}, {source}}}"
        );
        pipeline.kafka_lines = import(&worker).await.1.replace("/run/secrets/login/", "");
        pipeline.produce(1).await;

        let launch = pipeline.command(RUN_UNTIL_END).file("secret", SECRET).file("token", "opaque");
        super::assert_exit(launch, 0, &[]).await;
        pipeline.assert_exactly_once().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn import_advises_a_comparison_before_the_connector_is_stopped() {
    let (process, _) = import("bootstrap.servers=k:1").await;

    let steps = "next: oncesink verify --before-takeover --allow-unverified\n\
                 then: stop the connector, and repeat that command";
    assert!(process.text().contains(steps), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_token_logins_are_accepted() {
    let mut trial = LoginTrial::new().await;
    let port = trial.secured.kafka.token_port();
    let issuer = Issuer::start(&trial.secured.authority, SECRET, 3600);
    let shared = "SECURITY_PROTOCOL=SASL_SSL|SASL_MECHANISM=OAUTHBEARER|SSL_TRUSTSTORE_TYPE=PEM|\
                  SSL_TRUSTSTORE_LOCATION=~/ca.crt|SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL";

    let oidc = format!(
        "{shared}={}|SASL_JAAS_CONFIG=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
         clientId='sink' clientSecret='{SECRET}' scope='{AUDIENCE}' ssl.truststore.location='~/ca.crt' \
         ssl.truststore.type='PEM';",
        issuer.url
    );
    trial.assert_logs_in(port, &variables(&oidc)).await;
    trial.assert_logs_in(port, &variables(&format!("{shared}=file://~/token"))).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_stores_are_accepted_after_the_printed_commands() {
    let mut trial = LoginTrial::new().await;
    let port = trial.secured.kafka.certificate_port();
    trial.shell(&format!(
        "openssl pkcs12 -export -in both.pem -out user.p12 -passout pass:{SECRET} && \
         openssl pkey -in user.key -aes256 -passout pass:{SECRET} | cat - user.crt > encrypted.pem && \
         keytool -importkeystore -srckeystore user.p12 -srcstorepass {SECRET} -destkeystore user.jks \
         -deststoretype JKS -deststorepass {SECRET} && \
         keytool -importcert -noprompt -file ca.crt -keystore ca.jks -storetype JKS -storepass {SECRET}"
    ));

    let in_one_line = trial.secured.authority.certificate().replace('\n', " ");
    let inline = format!("SSL_TRUSTSTORE_TYPE=PEM|SSL_TRUSTSTORE_CERTIFICATES={in_one_line}");
    for stores in [
        format!("{inline}|SSL_KEYSTORE_TYPE=PEM|SSL_KEYSTORE_LOCATION=~/both.pem"),
        format!(
            "{inline}|SSL_KEYSTORE_TYPE=PEM|SSL_KEYSTORE_LOCATION=~/encrypted.pem|SSL_KEY_PASSWORD={SECRET}"
        ),
        format!(
            "{inline}|SSL_KEYSTORE_TYPE=PKCS12|SSL_KEYSTORE_LOCATION=~/user.p12|SSL_KEYSTORE_PASSWORD={SECRET}"
        ),
        format!(
            "SSL_TRUSTSTORE_LOCATION=~/ca.jks|SSL_KEYSTORE_LOCATION=~/user.jks|SSL_KEYSTORE_PASSWORD={SECRET}"
        ),
    ] {
        trial.assert_logs_in(port, &variables(&format!("SECURITY_PROTOCOL=SSL|{stores}"))).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_store_with_an_outdated_cipher_is_accepted_after_the_advice_of_check() {
    let mut trial = LoginTrial::new().await;
    let directory = trial.directory.clone();
    trial.shell(&format!("openssl pkcs12 -export -legacy -in both.pem -out old.p12 -passout pass:{SECRET}"));
    let worker = variables(&format!(
        "SECURITY_PROTOCOL=SSL|SSL_TRUSTSTORE_TYPE=PEM|SSL_TRUSTSTORE_LOCATION={directory}/ca.crt|\
         SSL_KEYSTORE_TYPE=PKCS12|SSL_KEYSTORE_LOCATION={directory}/old.p12|SSL_KEYSTORE_PASSWORD={SECRET}"
    ));
    let (_, lines) = import(&worker).await;
    trial.pipeline.brokers = format!("localhost:{}", trial.secured.kafka.certificate_port());
    trial.pipeline.kafka_lines.clone_from(&lines);

    let advice = trial.pipeline.cli("check").await.out;
    let command = advice.lines().find_map(|line| line.split_once("this command creates: ")).expect(&advice).1;
    trial.shell(&format!("{command} -passin pass:{SECRET}"));

    let kept = Vec::from_iter(lines.lines().filter(|line| !line.starts_with("ssl.keystore."))).join("\n");
    let pem = format!("{directory}/old.p12.pem");
    trial.pipeline.kafka_lines =
        format!("{kept}\nssl.certificate.location = '{pem}'\nssl.key.location = '{pem}'");
    trial.pipeline.produce(1).await;
    trial.pipeline.run_until_end().await;
    trial.pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_cipher_suites_are_accepted() {
    let mut trial = LoginTrial::new().await;
    let port = trial.secured.kafka.certificate_port();
    let shared = "SECURITY_PROTOCOL=SSL|SSL_TRUSTSTORE_TYPE=PEM|SSL_TRUSTSTORE_LOCATION=~/ca.crt|\
                  SSL_KEYSTORE_TYPE=PEM|SSL_KEYSTORE_LOCATION=~/both.pem|SSL_CIPHER_SUITES";

    for suites in ["TLS_AES_256_GCM_SHA384,TLS_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"] {
        trial.assert_logs_in(port, &variables(&format!("{shared}={suites}"))).await;
    }

    trial.pipeline.kafka_lines =
        "security.protocol = 'SSL'\nssl.cipher.suites = 'TLS_AES_256_GCM_SHA384'".into();
    trial.pipeline.cli("check").await.assert_failure(3, "Remove this option, or list ciphers of TLS 1.2");
}

#[tokio::test(flavor = "multi_thread")]
async fn comments_and_exports_of_a_worker_change_no_setting() {
    let expected = "sasl.username = \"u\"\nsasl.password = \"a//s3cret;#\"\nsasl.mechanism = \"PLAIN\"\n\
                    security.protocol = \"SASL_SSL\"\n\n";
    let login = "a.PlainLoginModule required username=\"u\" password=\"a//s3cret;#\"";

    for jaas in [
        format!("CONNECT_CONSUMER_SASL_JAAS_CONFIG={login}; // password=\"old\""),
        format!("CONNECT_CONSUMER_SASL_JAAS_CONFIG={login}; # password=old"),
        format!("CONNECT_CONSUMER_SASL_JAAS_CONFIG={login} /* password=\"old\"; */;"),
        format!("export CONNECT_CONSUMER_SASL_JAAS_CONFIG='{login};' # It's new."),
    ] {
        let worker = format!(
            "CONNECT_CONSUMER_SASL_MECHANISM=PLAIN\n  export CONNECT_CONSUMER_SECURITY_PROTOCOL=SASL_SSL\n{jaas}"
        );
        let (_, lines) = import(&worker).await;
        assert_eq!(BTreeSet::from_iter(lines.lines()), BTreeSet::from_iter(expected.lines()), "{jaas}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_imported_msk_login_is_accepted() {
    let kafka = IamKafka::start().await;
    let mut pipeline = pipeline_on(&kafka.cluster).await;
    let worker = variables(
        "SECURITY_PROTOCOL=SASL_PLAINTEXT|SASL_MECHANISM=AWS_MSK_IAM|\
         SASL_JAAS_CONFIG=software.amazon.msk.auth.iam.IAMLoginModule required;|\
         SASL_CLIENT_CALLBACK_HANDLER_CLASS=software.amazon.msk.auth.iam.IAMClientCallbackHandler",
    );
    pipeline.brokers.clone_from(&kafka.address);
    pipeline.kafka_lines = import(&worker).await.1;
    pipeline.produce(1).await;

    // Keys in the environment are the first source of credentials, so no service of AWS is asked.
    let launch = pipeline
        .command(RUN_UNTIL_END)
        .env("AWS_REGION", "eu-central-1")
        .env("AWS_ACCESS_KEY_ID", "lasting")
        .env("AWS_SECRET_ACCESS_KEY", "lasting-s3cret")
        .env("AWS_SESSION_TOKEN", "")
        .env("AWS_EC2_METADATA_DISABLED", "true");
    super::assert_exit(launch, 0, &[]).await;
    pipeline.assert_exactly_once().await;
}
