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

/// The fenced blocks of a language, each without its fence.
fn blocks(language: &str) -> Vec<&'static str> {
    let fence = format!("```{language}\n");
    let blocks = DOCS.split(&*fence).skip(1);
    blocks.map(|rest| rest.split("```").next().unwrap_or_default()).collect()
}

/// The block that begins with this line, without it.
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

/// Those of this page, and of all others.
#[test]
fn every_block_of_rust_is_a_part_of_an_example() {
    let mut examples = Vec::new();
    sources(Path::new("examples"), &mut examples);
    let pages = pages();
    let blocks: Vec<&str> = pages.iter().flat_map(|page| page.blocks("rust")).collect();
    assert!(blocks.len() >= 6, "{}", blocks.len());
    for block in blocks {
        let (name, text) = match block.split_once('\n') {
            Some((first, rest)) if first.starts_with("// ") => (Some(&first[3..]), rest),
            _ => (None, block),
        };
        let there = match name.and_then(|name| name.strip_prefix("src/")) {
            // A file of the crate is a whole file of the example; the test at the end of one runs among ours, on a server of ours.
            Some(file) => examples.iter().any(|(path, source)| {
                let rest = text.strip_prefix(source.as_str()).unwrap_or("none");
                path == &Path::new("examples/ledger").join(file)
                    && (rest.is_empty() || squeezed(rest) == shown_test())
            }),
            None => examples.iter().any(|(_, source)| source.contains(text)),
        };
        assert!(there, "no example has this block:\n{block}");
    }
}

/// The test of the ledger as the docs show it, without blanks: ours is one call longer, so that its lines are cut elsewhere.
fn shown_test() -> String {
    let (_, test) = include_str!("ledger.rs").rsplit_once("#[tokio::test").expect("a test");
    let test = test.replace("#[ignore = \"slow\"]", "");
    squeezed(&format!("#[tokio::test{test}")).replace(".url(Servers::shared().await.postgres().url())", "")
}

fn squeezed(text: &str) -> String {
    text.split_whitespace().collect()
}

/// The manifest, with the clone where this repository is, names crates and features that are there.
#[tokio::test]
async fn the_manifest_resolves_against_this_repository() {
    let root = env!("CARGO_MANIFEST_DIR");
    let manifest = file("toml", "# Cargo.toml").replace("../oncesink", root);
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::create_dir(folder.path().join("src")).expect("a folder");
    std::fs::write(folder.path().join("Cargo.toml"), manifest).expect("a manifest");
    std::fs::write(folder.path().join("src/main.rs"), "fn main() {}").expect("a source");
    std::fs::copy(Path::new(root).join("Cargo.lock"), folder.path().join("Cargo.lock")).expect("the lock");
    let path = folder.path().join("Cargo.toml");
    let manifest = path.display().to_string();
    let arguments = ["tree", "--offline", "--edges", "normal,dev,features", "--manifest-path", &manifest];
    let (code, lines) = Launch::new(env!("CARGO")).args(arguments).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    for wanted in ["oncesink-cli v", "oncesink feature \"testing\"", "serde feature \"derive\""] {
        assert!(text.contains(wanted), "{wanted}: {text}");
    }
}

/// Lines with single blanks.
fn plain(line: &str) -> String {
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[tokio::test(flavor = "multi_thread")]
async fn the_commands_say_what_is_written() {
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
    let mut verbs = Vec::new();
    for step in session.split("$ ").skip(1) {
        let (command, expected) = step.split_once('\n').expect("a line");
        let line = command.strip_prefix("cargo run -- ").expect("a run of the program");
        let launch = Launch::new(example("ledger")).file("oncesink.toml", &config);
        let launch = launch.env("ONCESINK_HTTP__LISTEN", "127.0.0.1:0").args(line.split(' '));
        let (code, lines) = launch.run(TIMEOUT).await;
        let said: Vec<String> = lines.iter().map(|line| plain(&line.text)).collect();
        assert_eq!(code, if expected.contains("FIX") { 3 } else { 0 }, "{line}: {said:?}");
        for wanted in expected.lines() {
            let wanted = plain(wanted).replace("public.", &format!("{}.", schema.name()));
            assert!(said.iter().any(|line| line.contains(&wanted)), "{line}: {wanted}: {said:?}");
        }
        verbs.push(line);
    }
    assert_eq!(verbs, ["check", "migrate", "check", "run --until-end", "status"]);
    assert_eq!(schema.count("movements").await, 1_000);
    let sum: i64 = schema.value("SELECT sum(cents)::bigint FROM balances").await;
    assert_eq!(sum, (1..=1_000).sum::<i64>());
}

fn movement(n: i32) -> String {
    format!("{{\"account\":7,\"cents\":{n}}}")
}
