//! The command accepts every configuration in the documentation, and prints its effective settings.

use oncesink_test_support::documents::pages;
use oncesink_test_support::process::Launch;

use crate::harness::TIMEOUT;

/// The blocks of these pages are for custom connectors. The tests in `example::` run them.
const APART: [&str; 3] =
    ["docs/guides/sink-trait.md", "docs/guides/adding-a-target.md", "docs/guides/decoding-records.md"];

#[tokio::test(flavor = "multi_thread")]
async fn every_documented_configuration_is_valid() {
    let folder = tempfile::tempdir().expect("a folder");
    for file in ["kafka", "db", "registry", "ca.pem", "app.pem", "app.key"] {
        std::fs::write(folder.path().join(file), "x").expect("a file");
    }
    let here = folder.path().display().to_string();

    let mut read = 0;
    for page in pages().into_iter().filter(|page| !APART.contains(&page.name.as_str())) {
        // A configuration can name the schemas that its page shows.
        let first_block = |language: &str| page.blocks(language).first().copied().unwrap_or_default();
        // This build lacks Kerberos, so scripts/kerberos checks that example.
        let applies = |block: &&str| !block.starts_with("# Cargo.toml") && !block.contains("\"GSSAPI\"");
        for block in page.blocks("toml").into_iter().filter(applies) {
            // The connectors' pages omit the section `[kafka]`.
            let kafka =
                if block.contains("[kafka]") { "" } else { "[kafka]\nbrokers = \"localhost:9092\"\n" };
            // An example of a mapping omits the rest of its sink.
            let sink = if block.contains("topics") {
                ""
            } else {
                "[sinks.shop]\ntopics = ['t']\ntarget = { kind = 'sqlite', url = 'sqlite:shop.db' }\n"
            };
            let file = block.replace("/run/secrets", &here).replace("/etc/oncesink", &here);

            // Only a whole sink has the topics and the database that its mappings are meant for.
            let commands = [&["config", "--resolved"][..], &["test"]];
            for command in &commands[..if sink.is_empty() { 2 } else { 1 }] {
                let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink"))
                    .file("oncesink.toml", &format!("{kafka}{sink}{file}"))
                    .file("order.avsc", first_block("json"))
                    .file("order.proto", first_block("protobuf"))
                    .args(command.iter().copied());
                let (code, lines) = launch.run(TIMEOUT).await;
                assert_eq!(code, 0, "{}: {block}: {lines:?}", page.name);
            }
            read += 1;
        }
    }

    assert!(read >= 7, "{read}");
}
