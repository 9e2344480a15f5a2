//! TLS: verification of the server's certificate, client certificates, and the messages for failures.

use std::path::PathBuf;
use std::time::Duration;

use oncesink::Class;
use oncesink::mysql::{Mysql, MysqlConfig};
use oncesink::store::Store;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::tls::{Authority, Identity};

/// Files that go with the test.
struct Files(PathBuf);

impl Files {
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

    fn identity(&self, name: &str, identity: &Identity) -> (String, String) {
        let certificate = self.write(&format!("{name}.pem"), &identity.certificate);
        (certificate, self.write(&format!("{name}.key"), &identity.key))
    }
}

impl Drop for Files {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

#[tokio::test]
async fn certificates_are_verified_shown_and_their_faults_told_by_key() {
    let files = Files::new();
    let (authority, strange) = (Authority::new("oncesink tests"), Authority::new("somebody else"));
    let ca = files.write("ca.pem", &authority.certificate());
    let strange_ca = files.write("stranger.pem", &strange.certificate());
    let (certificate, key) = files.identity("server", &authority.issue("database", &["localhost"]));
    let server =
        MysqlServer::start_with(&[("ssl-ca", &ca), ("ssl-cert", &certificate), ("ssl-key", &key)]).await;
    let schema = server.database("secured").await;
    let at_localhost = schema.url().replacen("127.0.0.1", "localhost", 1);
    let connect = async |url: &str, parameters: &str| {
        let mut config = MysqlConfig::new(format!("{url}?{parameters}"));
        // Nothing here waits for it to pass, and TLS is what a busy machine is slowest at.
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

    let (own, own_key) = files.identity("client", &authority.issue("client", &[]));
    let (_, other_key) = files.identity("other", &authority.issue("other", &[]));
    schema.execute_as_root(&format!("ALTER USER '{}'@'%' REQUIRE X509", schema.account())).await;
    let shown = format!("ssl-mode=VERIFY_IDENTITY&ssl-ca={ca}&ssl-cert={own}&ssl-key={own_key}");
    assert!(connect(&at_localhost, &shown).await.unwrap().starts_with("TLSv1."));
    for (url, parameters, says) in [
        (
            &at_localhost,
            format!("ssl-mode=VERIFY_IDENTITY&ssl-ca={strange_ca}"),
            "not in the file named by ssl-ca",
        ),
        (
            &schema.url().to_owned(),
            format!("ssl-mode=VERIFY_IDENTITY&ssl-ca={ca}"),
            "is not valid for the name \"127.0.0.1\"",
        ),
        (&at_localhost, "ssl-mode=VERIFY_CA&ssl-ca=/nowhere.pem".to_owned(), "ssl-ca = /nowhere.pem"),
        (&at_localhost, format!("ssl-mode=VERIFY_CA&ssl-ca={ca}&ssl-cert={own}"), "without ssl-key"),
        (
            &at_localhost,
            format!("ssl-mode=VERIFY_CA&ssl-ca={ca}&ssl-cert={own}&ssl-key={other_key}"),
            "does not match the certificate",
        ),
        (&at_localhost, format!("ssl-mode=VERIFY_IDENTITY&ssl-ca={ca}"), "require TLS or a certificate"),
    ] {
        let failure = connect(url, &parameters).await.unwrap_err();
        assert_eq!(failure.class, Class::Fatal, "{parameters}: {failure}");
        assert!(failure.message.contains(says), "{parameters}: {failure}");
        assert!(!format!("{failure} {failure:?}").contains("ordinary"), "a password is told: {failure:?}");
    }
}
