//! The messages for connections that a secured broker refuses.

use std::path::Path;

use oncesink_test_support::Secured;

use super::fixture::{RefusalCase, SecuredPipeline, refused};
use crate::harness::TIMEOUT;

/// The parts of the fixture's configuration that the cases replace.
struct ConfigParts {
    password_listener: String,
    certificate_listener: String,
    ca: String,
}

impl ConfigParts {
    fn of(secured: &Secured) -> Self {
        Self {
            password_listener: format!("localhost:{}", secured.kafka.password_port()),
            certificate_listener: format!("localhost:{}", secured.kafka.certificate_port()),
            ca: format!("ssl.ca.location = \"{}\"", secured.ca().display()),
        }
    }

    fn with_ca(&self, path: &Path) -> Vec<(&str, String)> {
        vec![(&self.ca, format!("ssl.ca.location = \"{}\"", path.display()))]
    }

    fn with_pair(&self, certificate: &Path, key: &Path) -> (&str, String) {
        let certificate = certificate.display();
        let key = key.display();
        let lines = format!("ssl.certificate.location = \"{certificate}\"\nssl.key.location = \"{key}\"");
        (&self.ca, format!("{}\n{lines}", self.ca))
    }
}

/// Like [`refused`], but takes the replacements as owned strings.
fn case(description: &'static str, changes: &[(&str, String)], expected: &[&str]) -> RefusalCase {
    let changes: Vec<(&str, &str)> = changes.iter().map(|(from, to)| (*from, to.as_str())).collect();
    refused(description, &changes, expected)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn certificate_errors_name_their_cause_and_option() {
    let fixture = SecuredPipeline::new("kafka_tls", 1).await;
    let secured = &fixture.secured;
    let config = ConfigParts::of(secured);
    let address = format!("127.0.0.1:{}", secured.kafka.password_port());
    let expired = format!("localhost:{}", secured.kafka.expired_port());
    let password_listener = &*config.password_listener;
    let certificate_listener = &*config.certificate_listener;
    let ca = &*config.ca;

    let untrusted = oncesink_test_support::tls::Authority::new("nobody").issue("untrusted", &[]);
    let (certificate, key) = secured.client_files("kafka-untrusted", &untrusted);
    let expired_identity = secured.authority.issue_expired("old", &[]);
    let (expired_certificate, expired_key) = secured.client_files("kafka-old", &expired_identity);
    let use_certificate_listener =
        [(password_listener, certificate_listener.to_owned()), ("\"SASL_SSL\"", "\"SSL\"".to_owned())];
    let with_certificate = |certificate: &Path, key: &Path| {
        [&use_certificate_listener[..], &[config.with_pair(certificate, key)]].concat()
    };

    let cases = vec![
        case(
            "wrong CA",
            &config.with_ca(&secured.untrusted_ca()),
            &[password_listener, "Kafka", "a CA that is not in the file", "ssl.ca.location"],
        ),
        case(
            "system CAs",
            &[(ca, String::new())],
            &[password_listener, "Kafka", "this system does not trust", "ssl.ca.location"],
        ),
        case(
            "wrong host name",
            &[(password_listener, address.clone())],
            &[&address, "Kafka", "is not valid for the name", "brokers"],
        ),
        case("expired", &[(password_listener, expired.clone())], &[&expired, "Kafka", "has expired"]),
        case(
            "no client certificate",
            &use_certificate_listener,
            &[certificate_listener, "Kafka", "requires a client certificate", "ssl.certificate.location"],
        ),
        case(
            "untrusted client certificate",
            &with_certificate(&certificate, &key),
            &[certificate_listener, "Kafka", "refuses", "ssl.certificate.location"],
        ),
        case(
            "expired client certificate",
            &with_certificate(&expired_certificate, &expired_key),
            &["Kafka", "has expired", "ssl.certificate.location"],
        ),
    ];
    fixture.assert_all_refused(cases).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_wrong_security_protocol_is_reported_with_the_correct_one() {
    let fixture = SecuredPipeline::new("kafka_protocol", 1).await;
    let config = ConfigParts::of(&fixture.secured);
    let password_listener = &*config.password_listener;
    let plain = fixture.secured.kafka.bootstrap();
    let protocol = |to: &str| [("\"SASL_SSL\"", format!("\"{to}\""))];

    let cases = vec![
        case(
            "plaintext where TLS is required",
            &protocol("PLAINTEXT"),
            &[password_listener, "Kafka", "requires TLS", "security.protocol"],
        ),
        case(
            "a password without TLS",
            &protocol("SASL_PLAINTEXT"),
            &[password_listener, "Kafka", "requires TLS", "security.protocol = \"SASL_SSL\""],
        ),
        case(
            "TLS where there is none",
            &[(password_listener, plain.to_owned())],
            &[plain, "Kafka", "does not use TLS", "security.protocol"],
        ),
        case(
            "TLS without a password",
            &protocol("SSL"),
            &[
                password_listener,
                "Kafka",
                "requires a user",
                "SCRAM-SHA-512",
                "security.protocol = \"SASL_SSL\"",
            ],
        ),
    ];
    fixture.assert_all_refused(cases).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn login_and_file_errors_name_their_option() {
    let fixture = SecuredPipeline::new("kafka_login", 1).await;
    let secured = &fixture.secured;
    let config = ConfigParts::of(secured);
    let password_listener = &*config.password_listener;
    let user = format!("sasl.username = \"{}\"", fixture.name);
    let (certificate, key) = secured.client("kafka-client");
    let (_, other_key) = secured.client("kafka-other");
    let missing = secured.path("nowhere.pem");
    let missing_path = missing.display().to_string();
    let pair = |certificate: &Path, key: &Path| [config.with_pair(certificate, key)];
    let login = [password_listener, "Kafka", "sasl.username", "sasl.password"];

    let cases = vec![
        case("wrong password", &[("hunter2-s3cret\"\nssl", "wrong\"\nssl".to_owned())], &login),
        case("unknown user", &[(&user, "sasl.username = \"nobody\"".to_owned())], &login),
        case(
            "another mechanism",
            &[("SCRAM-SHA-512", "PLAIN".to_owned())],
            &[password_listener, "Kafka", "SCRAM-SHA-512", "sasl.mechanism"],
        ),
        case("no CA file", &config.with_ca(&missing), &["Kafka", "ssl.ca.location", &missing_path]),
        case(
            "no certificate file",
            &pair(&missing, &key),
            &["Kafka", "ssl.certificate.location", &missing_path],
        ),
        case("no key file", &pair(&certificate, &missing), &["Kafka", "ssl.key.location", &missing_path]),
        case(
            "a key of another certificate",
            &pair(&certificate, &other_key),
            &["Kafka", "ssl.key.location", "does not match"],
        ),
        case("no PEM", &pair(&key, &key), &["Kafka", "ssl.certificate.location", "no certificate"]),
    ];
    fixture.assert_all_refused(cases).await;
}

/// This is the positive control for the client certificate cases. The same listener accepts a valid
/// certificate.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_client_certificate_from_a_trusted_ca_is_accepted() {
    let mut fixture = SecuredPipeline::new("kafka_certificate", 1).await;
    let (certificate, key) = fixture.secured.client("kafka-welcome");
    fixture.pipeline.brokers = format!("localhost:{}", fixture.secured.kafka.certificate_port());
    fixture.pipeline.kafka_lines = format!(
        "security.protocol = \"SSL\"\nssl.ca.location = \"{}\"\nssl.certificate.location = \"{}\"\nssl.key.location = \"{}\"\n",
        fixture.secured.ca().display(),
        certificate.display(),
        key.display()
    );

    let (code, lines) = fixture.pipeline.command(&["check"]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
}
