//! The messages for connections that a secured database refuses.

use super::fixture::{RefusalCase, SecuredPipeline, refused};
use crate::harness::TestDatabaseServer;

/// The names and messages that differ between the databases.
struct Terms {
    name: &'static str,
    port: u16,
    ca: &'static str,
    certificate: &'static str,
    key: &'static str,
    /// The URL parameters that require TLS and that disable it.
    modes: (&'static str, &'static str),
    /// The expected message when the server rejects a connection without TLS.
    plain: &'static str,
    /// The expected message when the server rejects a client without a certificate.
    no_certificate: &'static str,
    /// The expected message when the server rejects an unknown user.
    unknown: &'static str,
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn each_connection_that_postgres_refuses_is_explained_in_one_line() {
    let fixture = SecuredPipeline::new("database_refuses", 1).await;
    let terms = Terms {
        name: "Postgres",
        port: fixture.secured.postgres.port(),
        ca: "sslrootcert",
        certificate: "sslcert",
        key: "sslkey",
        modes: ("sslmode=verify-full", "sslmode=disable"),
        plain: "sslmode",
        no_certificate: "sslcert",
        unknown: "nobody_here",
    };
    let cases = cases(&fixture, &terms);
    fixture.assert_all_refused(cases).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn each_connection_that_mysql_refuses_is_explained_in_one_line() {
    let fixture = SecuredPipeline::mysql("database_refuses", 1).await;
    let terms = Terms {
        name: "MySQL",
        port: fixture.secured.mysql().await.port(),
        ca: "ssl-ca",
        certificate: "ssl-cert",
        key: "ssl-key",
        modes: ("ssl-mode=VERIFY_IDENTITY", "ssl-mode=DISABLED"),
        // MySQL reports only "access denied" in all three cases.
        plain: "require TLS",
        no_certificate: "require TLS or a certificate",
        unknown: "the user",
    };
    let cases = cases(&fixture, &terms);
    fixture.assert_all_refused(cases).await;
}

fn cases<P: TestDatabaseServer>(fixture: &SecuredPipeline<P>, terms: &Terms) -> Vec<RefusalCase> {
    let Terms { name, ca: ca_parameter, certificate: certificate_parameter, key: key_parameter, .. } = *terms;
    let secured = &fixture.secured;
    let host = format!("localhost:{}", terms.port);
    let address = format!("127.0.0.1:{}", terms.port);
    let ca = format!("{ca_parameter}={}", secured.ca().display());
    let untrusted_ca = format!("{ca_parameter}={}", secured.untrusted_ca().display());
    let missing_file = secured.path("nowhere.pem");
    let certificate = secured.path(&format!("{}.pem", fixture.name));
    let key = secured.path(&format!("{}.key", fixture.name));
    let certificate = format!("{certificate_parameter}={}", certificate.display());
    let key = format!("{key_parameter}={}", key.display());

    let (other_certificate, other_key) = secured.client("database-other");
    let untrusted_identity = oncesink_test_support::tls::Authority::new("nobody").issue(&fixture.name, &[]);
    let (untrusted_certificate, untrusted_key) =
        secured.client_files("database-untrusted", &untrusted_identity);
    let expired = secured.authority.issue_expired(&fixture.name, &[]);
    let (expired_certificate, expired_key) = secured.client_files("database-old", &expired);

    let pair = |certificate_path: &std::path::Path, key_path: &std::path::Path| {
        [
            (certificate.clone(), format!("{certificate_parameter}={}", certificate_path.display())),
            (key.clone(), format!("{key_parameter}={}", key_path.display())),
        ]
    };
    fn as_str(pair: &[(String, String); 2]) -> [(&str, &str); 2] {
        [(&pair[0].0, &pair[0].1), (&pair[1].0, &pair[1].1)]
    }

    let user = format!("{}:", fixture.name);
    let with_certificate = format!("&{certificate}&{key}");
    vec![
        refused("wrong CA", &[(&ca, &untrusted_ca)], &[&host, name, ca_parameter]),
        refused("system CAs", &[(&format!("&{ca}"), "")], &[&host, name, ca_parameter]),
        refused("wrong host name", &[(&host, &address)], &[&address, name, "url"]),
        refused("wrong password", &[("hunter2-s3cret@", "wrong@")], &[&host, "password"]),
        refused("unknown role", &[(&user, "nobody_here:")], &[&host, terms.unknown]),
        refused("plaintext where TLS is required", &[terms.modes], &[&host, terms.plain]),
        refused("no client certificate", &[(&with_certificate, "")], &[&host, terms.no_certificate]),
        refused(
            "certificate of another name",
            &as_str(&pair(&other_certificate, &other_key)),
            &[&host, certificate_parameter],
        ),
        refused(
            "certificate of another authority",
            &as_str(&pair(&untrusted_certificate, &untrusted_key)),
            &[&host, certificate_parameter],
        ),
        refused(
            "expired client certificate",
            &as_str(&pair(&expired_certificate, &expired_key)),
            &[&host, certificate_parameter],
        ),
        refused(
            "no CA file",
            &[(&ca, &format!("{ca_parameter}={}", missing_file.display()))],
            &[&host, ca_parameter],
        ),
        refused(
            "no certificate file",
            &[(&certificate, &format!("{certificate_parameter}={}", missing_file.display()))],
            &[&host, certificate_parameter],
        ),
        refused(
            "no key file",
            &[(&key, &format!("{key_parameter}={}", missing_file.display()))],
            &[&host, key_parameter],
        ),
        refused(
            "a key of another certificate",
            &[(&key, &format!("{key_parameter}={}", other_key.display()))],
            &[&host, key_parameter],
        ),
        refused("a certificate without its key", &[(&format!("&{key}"), "")], &[&host, key_parameter]),
        refused(
            "no PEM",
            &[(&key, &format!("{key_parameter}={}", secured.ca().display()))],
            &[&host, key_parameter],
        ),
    ]
}
