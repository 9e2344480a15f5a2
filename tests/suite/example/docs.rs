//! The code in `docs/guides/sink-trait.md` comes from the examples, and its commands work as
//! described.

use std::path::{Path, PathBuf};

use oncesink_test_support::Servers;
use oncesink_test_support::documents::pages;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;

use super::example;
use crate::harness::TIMEOUT;

const DOCS: &str = include_str!("../../../docs/guides/sink-trait.md");

/// Returns the contents of the code blocks in this language.
fn blocks(language: &str) -> Vec<&'static str> {
    let fence = format!("```{language}\n");
    let blocks = DOCS.split(&*fence).skip(1);
    blocks.map(|rest| rest.split("```").next().unwrap_or_default()).collect()
}

/// Returns the rest of the code block that begins with this line.
fn file(language: &str, name: &str) -> &'static str {
    let found = blocks(language).into_iter().find_map(|block| block.strip_prefix(name)?.strip_prefix('\n'));
    found.unwrap_or_else(|| panic!("no block begins with {name}"))
}

fn sources(folder: &Path, found: &mut Vec<(PathBuf, String)>) {
    for entry in std::fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            sources(&path, found);
        } else {
            let text = std::fs::read_to_string(&path).expect("a source");
            found.push((path, text));
        }
    }
}

/// This test covers all pages of the manual.
#[test]
fn every_block_of_rust_is_a_part_of_an_example() {
    let mut examples = Vec::new();
    for folder in
        ["examples", "adapters/sea-orm/examples", "adapters/sqlx/examples", "adapters/tests/examples"]
    {
        sources(Path::new(folder), &mut examples);
    }

    let pages = pages();
    let blocks: Vec<&str> = pages.iter().flat_map(|page| page.blocks("rust")).collect();
    assert!(blocks.len() >= 6, "{}", blocks.len());

    for block in blocks {
        let (name, text) = match block.split_once('\n') {
            Some((first, rest)) if first.starts_with("// ") => (Some(&first[3..]), rest),
            _ => (None, block),
        };
        let is_in_example = match name.and_then(|name| name.strip_prefix("src/")) {
            // A block that names a file must contain that whole file of the example. It may end with the test
            // that this suite runs on its own server.
            Some(file) => examples.iter().any(|(path, source)| {
                let rest = text.strip_prefix(source.as_str()).unwrap_or("none");
                path == &Path::new("examples/ledger").join(file)
                    && (rest.is_empty() || squeezed(rest) == shown_test())
            }),
            None => examples.iter().any(|(_, source)| source.contains(text)),
        };
        assert!(is_in_example, "no example has this block:\n{block}");
    }
}

/// Returns the ledger's test as the manual shows it. Whitespace is removed, because our version has one more
/// call and is therefore wrapped differently.
fn shown_test() -> String {
    let (_, test) = include_str!("ledger.rs").rsplit_once("#[tokio::test").expect("a test");
    let test = test.replace("#[ignore = \"slow\"]", "");
    squeezed(&format!("#[tokio::test{test}")).replace(".url(Servers::shared().await.postgres().url())", "")
}

fn squeezed(text: &str) -> String {
    text.split_whitespace().collect()
}

/// The documented manifest must name only crates and features that exist. It may name them by path, or by a
/// version that is not published yet.
#[tokio::test]
async fn the_manifest_resolves_against_this_repository() {
    let root = env!("CARGO_MANIFEST_DIR");
    let documented = file("toml", "# Cargo.toml").replace("../oncesink", root);
    let manifest = format!(
        "{documented}\n[patch.crates-io]\n\
         oncesink = {{ path = '{root}/framework' }}\n\
         oncesink-cli = {{ path = '{root}' }}\n"
    );

    let folder = tempfile::tempdir().expect("a folder");
    std::fs::create_dir(folder.path().join("src")).expect("a folder");
    std::fs::write(folder.path().join("Cargo.toml"), manifest).expect("a manifest");
    std::fs::write(folder.path().join("src/main.rs"), "fn main() {}").expect("a source");
    std::fs::copy(Path::new(root).join("Cargo.lock"), folder.path().join("Cargo.lock")).expect("the lock");

    let path = folder.path().join("Cargo.toml");
    let manifest = path.display().to_string();
    let arguments = ["tree", "--edges", "normal,dev,features", "--manifest-path", &manifest];
    let (code, lines) = Launch::new(env!("CARGO")).args(arguments).arg("--offline").run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");

    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    for wanted in ["oncesink-cli v", "oncesink feature \"testing\"", "serde feature \"derive\""] {
        assert!(text.contains(wanted), "{wanted}: {text}");
    }
}

/// Collapses each run of whitespace in a line to one space.
fn plain(line: &str) -> String {
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_print_what_the_guide_shows() {
    let written = file("toml", "# oncesink.toml");
    let servers = Servers::shared().await;
    let schema = servers.postgres().schema("docledger").await;
    let (kafka, topic) = (servers.kafka(), servers.kafka().topic("docledger", 2).await);
    for statement in blocks("sql")[0].split(';') {
        schema.execute(statement).await;
        assert!(DOCS.contains(&format!("-c '{}'", statement.trim())) || statement.trim().is_empty());
    }
    kafka.produce(&topic, (1..=1_000).map(|n| Record::to(n % 2).value(movement(n)))).await;

    let config = written
        .replace("localhost:9092", kafka.bootstrap())
        .replace("\"movements\"", &format!("{:?}", topic))
        .replace("topics", &format!("group = {:?}\ntopics", topic))
        .replace("postgres://app@localhost/shop", schema.url());

    let session = blocks("console").into_iter().find(|block| block.contains("run -- check")).expect("it");
    let mut commands = Vec::new();
    for step in session.split("$ ").skip(1) {
        let (command, expected) = step.split_once('\n').expect("a line");
        let line = command.strip_prefix("cargo run -- ").expect("a run of the program");
        let launch = Launch::new(example("ledger")).file("oncesink.toml", &config);
        let launch = launch.env("ONCESINK_HTTP__LISTEN", "127.0.0.1:0").args(line.split(' '));
        let (code, lines) = launch.run(TIMEOUT).await;
        let output: Vec<String> = lines.iter().map(|line| plain(&line.text)).collect();
        assert_eq!(code, if expected.contains("FIX") { 3 } else { 0 }, "{line}: {output:?}");
        for wanted in expected.lines() {
            let wanted = plain(wanted).replace("public.", &format!("{}.", schema.name()));
            assert!(output.iter().any(|line| line.contains(&wanted)), "{line}: {wanted}: {output:?}");
        }
        commands.push(line);
    }

    assert_eq!(commands, ["check", "migrate", "check", "run --until-end", "status"]);
    assert_eq!(schema.count("movements").await, 1_000);
    let sum: i64 = schema.value("SELECT sum(cents)::bigint FROM balances").await;
    assert_eq!(sum, (1..=1_000).sum::<i64>());
}

fn movement(n: i32) -> String {
    format!("{{\"account\":7,\"cents\":{n}}}")
}
