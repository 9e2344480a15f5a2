//! Tests the verification of the server's certificate, client certificates, and the messages for TLS
//! failures.

use std::path::PathBuf;
use std::time::Duration;

use oncesink::Class;
use oncesink::mysql::{Mysql, MysqlConfig};
use oncesink::store::Store;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::tls::{Authority, Identity};

/// A temporary directory that is deleted when the value is dropped.
struct TempFiles(PathBuf);

impl TempFiles {
    fn new() -> Self {
        let folder = std::env::temp_dir().join(oncesink_test_support::unique("oncesink-mysql-tls"));
        std::fs::create_dir(&folder).unwrap();
        Self(folder)
    }

    fn write(&self, name: &str, content: &str) -> String {
        let path = self.0.join(name);
        std::fs::write(&path, content).unwrap();
        path.display().to_string()
    }

    /// Writes a certificate and its key, and returns their paths.
    fn write_identity(&self, name: &str, identity: &Identity) -> (String, String) {
        let certificate = self.write(&format!("{name}.pem"), &identity.certificate);
        (certificate, self.write(&format!("{name}.key"), &identity.key))
    }
}

impl Drop for TempFiles {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

#[tokio::test]
async fn certificates_are_verified_and_tls_failures_name_their_cause() {
    let files = TempFiles::new();
    let authority = Authority::new("oncesink tests");
    let untrusted = Authority::new("somebody else");
    let ca = files.write("ca.pem", &authority.certificate());
    let untrusted_ca = files.write("untrusted.pem", &untrusted.certificate());
    let (certificate, key) = files.write_identity("server", &authority.issue("database", &["localhost"]));
    let server =
        MysqlServer::start_with(&[("ssl-ca", &ca), ("ssl-cert", &certificate), ("ssl-key", &key)]).await;
    let schema = server.database("secured").await;
    let at_localhost = schema.url().replacen("127.0.0.1", "localhost", 1);
    let connect = async |url: &str, parameters: &str| {
        let mut config = MysqlConfig::new(format!("{url}?{parameters}"));

        // No case is expected to time out, and TLS handshakes are slow on a busy machine.
        config.timeouts.connect = Duration::from_secs(120);
        let store = Mysql::new(config, "g").unwrap();
        store.connect().await.map(|session| session.server().encryption.clone())
    };

    for parameters in [
        format!("ssl-mode=VERIFY_IDENTITY&ssl-ca={ca}"),
        format!("ssl-mode=VERIFY_CA&ssl-ca={ca}"),
        "ssl-mode=REQUIRED".to_owned(),
        "ssl-mode=PREFERRED".to_owned(),
    ] {
        let encryption = connect(&at_localhost, &parameters).await.unwrap();
        assert!(encryption.starts_with("TLSv1."), "{parameters}: {encryption}");
    }

    assert_eq!(connect(&at_localhost, "ssl-mode=DISABLED").await.unwrap(), "not encrypted");

    let (client_cert, client_key) = files.write_identity("client", &authority.issue("client", &[]));
    let (_, other_key) = files.write_identity("other", &authority.issue("other", &[]));
    schema.execute_as_root(&format!("ALTER USER '{}'@'%' REQUIRE X509", schema.account())).await;
    let with_client_cert =
        format!("ssl-mode=VERIFY_IDENTITY&ssl-ca={ca}&ssl-cert={client_cert}&ssl-key={client_key}");
    assert!(connect(&at_localhost, &with_client_cert).await.unwrap().starts_with("TLSv1."));

    for (url, parameters, expected_text) in [
        (
            &at_localhost,
            format!("ssl-mode=VERIFY_IDENTITY&ssl-ca={untrusted_ca}"),
            "not in the file named by ssl-ca",
        ),
        (
            &schema.url().to_owned(),
            format!("ssl-mode=VERIFY_IDENTITY&ssl-ca={ca}"),
            "is not valid for the name \"127.0.0.1\"",
        ),
        (&at_localhost, "ssl-mode=VERIFY_CA&ssl-ca=/nowhere.pem".to_owned(), "ssl-ca = /nowhere.pem"),
        (&at_localhost, format!("ssl-mode=VERIFY_CA&ssl-ca={ca}&ssl-cert={client_cert}"), "without ssl-key"),
        (
            &at_localhost,
            format!("ssl-mode=VERIFY_CA&ssl-ca={ca}&ssl-cert={client_cert}&ssl-key={other_key}"),
            "does not match the certificate",
        ),
        (&at_localhost, format!("ssl-mode=VERIFY_IDENTITY&ssl-ca={ca}"), "require TLS or a certificate"),
    ] {
        let failure = connect(url, &parameters).await.unwrap_err();
        assert_eq!(failure.class, Class::Fatal, "{parameters}: {failure}");
        assert!(failure.message.contains(expected_text), "{parameters}: {failure}");
        assert!(
            !format!("{failure} {failure:?}").contains("ordinary"),
            "the error reveals the password: {failure:?}"
        );
    }
}
