//! The system's certificate authorities, in a bundle file and in a directory.

use std::fs;
use std::path::Path;

use nix::sys::stat::Mode;
use oncesink_test_support::process::Launch;
use openssl::x509::X509;

use super::fixture::SecuredPipeline;
use crate::harness::TIMEOUT;

/// Lays this authority out as a system does, and takes ours out of the file.
fn only_of_the_system(fixture: &mut SecuredPipeline, folder: &Path, authority: &Path) {
    let pem = fs::read(authority).unwrap();
    let hash = X509::from_pem(&pem).unwrap().subject_name_hash();
    for name in [format!("{hash:08x}.0"), "list.crt".to_owned()] {
        fs::write(folder.join(name), &pem).unwrap();
    }
    let ours = fixture.secured.ca().display().to_string();
    fixture.pipeline.url = fixture.pipeline.url.replace(&format!("&sslrootcert={ours}"), "");
    fixture.pipeline.kafka_lines =
        fixture.pipeline.kafka_lines.replace(&format!("ssl.ca.location = \"{ours}\"\n"), "");
    assert!(!fixture.pipeline.config().contains(&ours));
}

fn command(fixture: &SecuredPipeline, folder: &Path, subcommand: &str) -> Launch {
    let command = fixture.pipeline.command(&[subcommand]).env("SSL_CERT_DIR", folder.to_str().unwrap());
    command.env("SSL_CERT_FILE", folder.join("list.crt").to_str().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_file_reads_the_variable_of_the_list_as_it_was_given() {
    let (mut fixture, folder) = (SecuredPipeline::new("authorities", 1).await, tempfile::tempdir().unwrap());
    let ours = fixture.secured.ca();
    only_of_the_system(&mut fixture, folder.path(), &ours);
    fixture.pipeline.kafka_lines.push_str("ssl.ca.location = \"${env:SSL_CERT_FILE}\"\n");
    let (code, lines) = command(&fixture, folder.path(), "check").run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
}

mod reports {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_connection_reads_no_list_of_certificates_and_trusts_the_same() {
        let (mut fixture, folder) =
            (SecuredPipeline::new("authorities", 1).await, tempfile::tempdir().unwrap());
        let list = folder.path().join("list.crt");
        let (strange, ours) = (fixture.secured.untrusted_ca(), fixture.secured.ca());
        only_of_the_system(&mut fixture, folder.path(), &strange);
        let (code, lines) = command(&fixture, folder.path(), "check").run(TIMEOUT).await;
        assert!(code == 3 && lines.iter().any(|line| line.text.contains("sslrootcert")), "{lines:#?}");

        only_of_the_system(&mut fixture, folder.path(), &ours);
        fixture.pipeline.produce(1).await;
        let _process = command(&fixture, folder.path(), "run").start();
        fixture.pipeline.wait_for_all_rows().await;
        // Whoever opens it from now on waits for ever.
        fs::remove_file(&list).unwrap();
        nix::unistd::mkfifo(&list, Mode::S_IRWXU).unwrap();
        let end = format!(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{}'",
            fixture.name
        );
        fixture.pipeline.schema.execute(&end).await;
        fixture.pipeline.produce(1).await;
        fixture.pipeline.wait_for_all_rows().await;
    }
}
