//! The examples, built by `cargo test` and run on real servers.

mod decoding;
mod diagnostics;
mod docs;
mod event_types;
mod file_store;
mod handlers;
mod hook;
mod kits;
mod ledger;
mod shop;
mod table_connector;

use std::path::{Path, PathBuf};

use oncesink_test_support::process::Launch;

use crate::harness::TIMEOUT;

/// Returns the path of an example's binary.
pub(crate) fn example(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_BIN_EXE_oncesink")).parent().expect("the folder of the command");
    let path = folder.join("examples").join(name);
    assert!(path.exists(), "{} is not built: cargo build --examples", path.display());
    path
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn custom_connector_example_resumes_after_an_interruption() {
    let source = std::fs::read_to_string("examples/custom_connector.rs").expect("the example");
    assert!(source.lines().count() < 100, "it should stay short: {} lines", source.lines().count());

    let (code, lines) = Launch::new(example("custom_connector")).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");
    let output: Vec<&str> = lines.iter().map(|line| line.text.as_str()).collect();
    let whole = "60000 movements of Some(1799970000) cents, balances of Some(1799970000)";
    assert!(output.iter().any(|line| line.starts_with("ledger: Stopped: ")), "{output:?}");
    assert!(output.contains(&&*format!("ledger: Reached: {whole}")), "{output:?}");
}
