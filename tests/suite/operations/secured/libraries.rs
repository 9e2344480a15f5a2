//! The system libraries that the command needs, and how it reports unencrypted connections.

use std::process::Command;

use oncesink_test_support::documents::Page;

use crate::harness::{TIMEOUT, TestPipeline};

/// What every system has, then the libraries that the installation guide names: zlib and OpenSSL.
const NAMED: [&str; 11] = [
    "linux-vdso",
    "ld-linux",
    "libc.",
    "libm.",
    "libgcc_s.",
    "libpthread.",
    "libdl.",
    "librt.",
    "libz.",
    "libssl.",
    "libcrypto.",
];

#[test]
fn only_documented_libraries_are_linked() {
    let output = Command::new("ldd").arg(env!("CARGO_BIN_EXE_oncesink")).output().expect("running ldd");
    let listed = String::from_utf8_lossy(&output.stdout).into_owned();
    let libraries: Vec<&str> = listed.lines().filter_map(|line| line.split_whitespace().next()).collect();
    // These two are always linked, which shows that the output was parsed correctly.
    assert!(libraries.iter().any(|library| library.starts_with("libssl.")), "{listed}");
    assert!(libraries.iter().any(|library| library.starts_with("libc.")), "{listed}");
    for library in libraries {
        let name = library.rsplit('/').next().unwrap_or(library);
        assert!(
            NAMED.iter().any(|named| name.starts_with(named)),
            "{name} is linked and the installation guide does not name it"
        );
    }

    let guide = Page::read("docs/start/install.md").text;
    for library in ["zlib", "OpenSSL"] {
        assert!(guide.contains(library), "the installation guide does not name {library}");
    }
}

/// This is the positive control for the tests that expect `check` to report TLS.
#[tokio::test(flavor = "multi_thread")]
async fn check_reports_connections_without_tls_as_not_encrypted() {
    let pipeline = TestPipeline::new("open", 1).await;
    let (code, lines) = pipeline.command(&["check"]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
    for prefix in ["kafka ", "target "] {
        let is_unencrypted = |text: &str| text.starts_with(prefix) && text.contains("; not encrypted");
        assert!(lines.iter().any(|line| is_unencrypted(&line.text)), "{prefix}: {lines:#?}");
    }
}
