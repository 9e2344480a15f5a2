//! The messages for connections that a secured database refuses.

use super::fixture::{Row, SecuredPipeline, refused};
use crate::harness::TestDatabaseServer;

/// The words that the databases have for the same things.
struct Words {
    name: &'static str,
    port: u16,
    ca: &'static str,
    certificate: &'static str,
    key: &'static str,
    /// The demand of TLS in the url, and its renunciation.
    modes: (&'static str, &'static str),
    /// What is told where the server's own rule refuses: whoever comes without TLS, without a certificate, and a name that it does not know.
    plain: &'static str,
    no_certificate: &'static str,
    unknown: &'static str,
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn what_postgres_refuses_is_said_in_one_line() {
    let fixture = SecuredPipeline::new("database_refuses", 1).await;
    let words = Words {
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
    let rows = rows(&fixture, &words);
    fixture.all(rows).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn what_mysql_refuses_is_said_in_one_line() {
    let fixture = SecuredPipeline::mysql("database_refuses", 1).await;
    let words = Words {
        name: "MySQL",
        port: fixture.secured.mysql().await.port(),
        ca: "ssl-ca",
        certificate: "ssl-cert",
        key: "ssl-key",
        modes: ("ssl-mode=VERIFY_IDENTITY", "ssl-mode=DISABLED"),
        // This server says of each of them that the access is denied, and no more.
        plain: "require TLS",
        no_certificate: "require TLS or a certificate",
        unknown: "the user",
    };
    let rows = rows(&fixture, &words);
    fixture.all(rows).await;
}

fn rows<P: TestDatabaseServer>(fixture: &SecuredPipeline<P>, words: &Words) -> Vec<Row> {
    let Words { name, ca: ca_key, certificate: certificate_key, key: key_key, .. } = *words;
    let secured = &fixture.secured;
    let place = format!("localhost:{}", words.port);
    let address = format!("127.0.0.1:{}", words.port);
    let ca = format!("{ca_key}={}", secured.ca().display());
    let strange = format!("{ca_key}={}", secured.untrusted_ca().display());
    let nowhere = secured.path("nowhere.pem");
    let (certificate, key) =
        (secured.path(&format!("{}.pem", fixture.name)), secured.path(&format!("{}.key", fixture.name)));
    let certificate = format!("{certificate_key}={}", certificate.display());
    let key = format!("{key_key}={}", key.display());
    let (other_certificate, other_key) = secured.client("database-other");
    let strange_identity = oncesink_test_support::tls::Authority::new("nobody").issue(&fixture.name, &[]);
    let (strange_certificate, strange_key) = secured.client_files("database-stranger", &strange_identity);
    let old = secured.authority.issue_expired(&fixture.name, &[]);
    let (old_certificate, old_key) = secured.client_files("database-old", &old);
    let pair = |c: &std::path::Path, k: &std::path::Path| {
        [
            (certificate.clone(), format!("{certificate_key}={}", c.display())),
            (key.clone(), format!("{key_key}={}", k.display())),
        ]
    };
    fn as_str(pair: &[(String, String); 2]) -> [(&str, &str); 2] {
        [(&pair[0].0, &pair[0].1), (&pair[1].0, &pair[1].1)]
    }
    let user = format!("{}:", fixture.name);
    let with_certificate = format!("&{certificate}&{key}");
    vec![
        refused("wrong CA", &[(&ca, &strange)], &[&place, name, ca_key]),
        refused("system CAs", &[(&format!("&{ca}"), "")], &[&place, name, ca_key]),
        refused("wrong host name", &[(&place, &address)], &[&address, name, "url"]),
        refused("wrong password", &[("hunter2-s3cret@", "wrong@")], &[&place, "password"]),
        refused("unknown role", &[(&user, "nobody_here:")], &[&place, words.unknown]),
        refused("plaintext where TLS is demanded", &[words.modes], &[&place, words.plain]),
        refused("no client certificate", &[(&with_certificate, "")], &[&place, words.no_certificate]),
        refused(
            "certificate of another name",
            &as_str(&pair(&other_certificate, &other_key)),
            &[&place, certificate_key],
        ),
        refused(
            "certificate of another authority",
            &as_str(&pair(&strange_certificate, &strange_key)),
            &[&place, certificate_key],
        ),
        refused(
            "expired client certificate",
            &as_str(&pair(&old_certificate, &old_key)),
            &[&place, certificate_key],
        ),
        refused("no CA file", &[(&ca, &format!("{ca_key}={}", nowhere.display()))], &[&place, ca_key]),
        refused(
            "no certificate file",
            &[(&certificate, &format!("{certificate_key}={}", nowhere.display()))],
            &[&place, certificate_key],
        ),
        refused("no key file", &[(&key, &format!("{key_key}={}", nowhere.display()))], &[&place, key_key]),
        refused(
            "a key of another certificate",
            &[(&key, &format!("{key_key}={}", other_key.display()))],
            &[&place, key_key],
        ),
        refused("a certificate without its key", &[(&format!("&{key}"), "")], &[&place, key_key]),
        refused("no PEM", &[(&key, &format!("{key_key}={}", secured.ca().display()))], &[&place, key_key]),
    ]
}
