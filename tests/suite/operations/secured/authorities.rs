//! The system's certificate authorities, in a bundle file and in a directory.

use std::fs;
use std::path::Path;

use nix::sys::stat::Mode;
use oncesink_test_support::process::Launch;
use openssl::x509::X509;

use super::fixture::SecuredPipeline;
use crate::harness::TIMEOUT;

/// Installs `authority` in `folder` as the system's only CA, and removes the test CA from the configuration.
fn use_as_system_ca(fixture: &mut SecuredPipeline, folder: &Path, authority: &Path) {
    let pem = fs::read(authority).unwrap();
    let hash = X509::from_pem(&pem).unwrap().subject_name_hash();
    for name in [format!("{hash:08x}.0"), "list.crt".to_owned()] {
        fs::write(folder.join(name), &pem).unwrap();
    }

    let test_ca = fixture.secured.ca().display().to_string();
    fixture.pipeline.url = fixture.pipeline.url.replace(&format!("&sslrootcert={test_ca}"), "");
    fixture.pipeline.kafka_lines =
        fixture.pipeline.kafka_lines.replace(&format!("ssl.ca.location = \"{test_ca}\"\n"), "");
    assert!(!fixture.pipeline.config().contains(&test_ca));
}

fn command(fixture: &SecuredPipeline, folder: &Path, subcommand: &str) -> Launch {
    let command = fixture.pipeline.command(&[subcommand]).env("SSL_CERT_DIR", folder.to_str().unwrap());
    command.env("SSL_CERT_FILE", folder.join("list.crt").to_str().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_configuration_sees_the_original_value_of_ssl_cert_file() {
    let mut fixture = SecuredPipeline::new("authorities", 1).await;
    let folder = tempfile::tempdir().unwrap();
    let test_ca = fixture.secured.ca();
    use_as_system_ca(&mut fixture, folder.path(), &test_ca);
    fixture.pipeline.kafka_lines.push_str("ssl.ca.location = \"${env:SSL_CERT_FILE}\"\n");

    let (code, lines) = command(&fixture, folder.path(), "check").run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
}

mod system_bundle {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn reconnecting_trusts_the_system_cas_without_reading_their_bundle() {
        let mut fixture = SecuredPipeline::new("authorities", 1).await;
        let folder = tempfile::tempdir().unwrap();
        let bundle = folder.path().join("list.crt");
        let untrusted_ca = fixture.secured.untrusted_ca();
        let test_ca = fixture.secured.ca();
        use_as_system_ca(&mut fixture, folder.path(), &untrusted_ca);
        let (code, lines) = command(&fixture, folder.path(), "check").run(TIMEOUT).await;
        assert!(code == 3 && lines.iter().any(|line| line.text.contains("sslrootcert")), "{lines:#?}");

        use_as_system_ca(&mut fixture, folder.path(), &test_ca);
        fixture.pipeline.produce(1).await;
        let _process = command(&fixture, folder.path(), "run").start();
        fixture.pipeline.wait_for_all_rows().await;

        // Replace the bundle with a FIFO, so that any attempt to open it blocks forever.
        fs::remove_file(&bundle).unwrap();
        nix::unistd::mkfifo(&bundle, Mode::S_IRWXU).unwrap();
        let terminate_sessions = format!(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{}'",
            fixture.name
        );
        fixture.pipeline.schema.execute(&terminate_sessions).await;
        fixture.pipeline.produce(1).await;
        fixture.pipeline.wait_for_all_rows().await;
    }
}
