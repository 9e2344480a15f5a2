//! Checks that the commands reach the databases only through the registry.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use oncesink::plan::{TableMappingSection, TableSinkConfig};
use oncesink::postgres::Postgres;
use oncesink_postgres::{TableSink, Tables};
use regex::Regex;

use crate::Command;

/// Returns the identifiers and strings that select a database. Comments and sentences may mention one.
fn database_names(source: &str) -> Vec<&str> {
    static TOKEN: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r#"//.*|'\\?.'|"(?s:[^"\\]|\\.)*"|\w+"#).unwrap());
    static NAME: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"(?i)^"?\w*(postgres|mysql|mariadb|sqlite|redis|valkey)\w*[:/]*"?$"#).unwrap()
    });
    TOKEN.find_iter(source).map(|token| token.as_str()).filter(|token| NAME.is_match(token)).collect()
}

fn rust_files(path: &Path) -> Vec<PathBuf> {
    if path.is_dir() {
        return fs::read_dir(path).unwrap().flat_map(|entry| rust_files(&entry.unwrap().path())).collect();
    }
    Vec::from_iter(path.extension().filter(|extension| *extension == "rs").map(|_| path.to_owned()))
}

#[test]
fn only_bundled_import_and_demo_select_a_database_by_name() {
    let sample = r#"kind == "redis" || is(Target::Mysql, "needs SQLite") // Postgres"#;
    assert_eq!(database_names(sample), ["\"redis\"", "Mysql"]);

    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let exempt_file = Regex::new(r"^demo/|^commands/import/|tests\.rs$").unwrap();
    let exempt_code =
        Regex::new(r"(?s)pub fn bundled\(.*?\n    \}|#\[cfg\(test\)\]\nmod \w+(;| \{.*?\n\})").unwrap();
    for file in rust_files(&root) {
        let name = file.strip_prefix(&root).unwrap().to_str().unwrap();
        if !exempt_file.is_match(name) {
            let source = fs::read_to_string(&file).unwrap();
            let source = exempt_code.replace_all(&source, "");
            let found = database_names(&source);
            assert!(found.is_empty(), "src/{name} names {found:?}; add an ability to RegistryEntry instead");
        }
    }
}

fn abilities(command: &Command, kind: &str) -> Vec<&'static str> {
    let entry = command.registry.find(kind).unwrap();
    let all = [
        entry.offline.is_some().then_some("offline"),
        entry.table_creator.is_some().then_some("create"),
        entry.verifier.is_some().then_some("verify"),
        entry.row_deleter.is_some().then_some("delete"),
        entry.relay.is_some().then_some("relay"),
    ];
    all.into_iter().flatten().collect()
}

/// The options of a sink that has the same table mapping for all topics.
#[derive(serde::Deserialize)]
struct OneMapping(TableMappingSection);

impl TableSinkConfig for OneMapping {
    fn sections(&self, topic: &str) -> Vec<(String, TableMappingSection)> {
        vec![(topic.to_owned(), self.0.clone())]
    }
}

#[test]
fn a_sink_that_replaces_a_bundled_one_can_neither_verify_nor_delete_rows() {
    let bundled = Command::bundled();
    assert_eq!(abilities(&bundled, "postgres"), ["offline", "create", "verify", "delete", "relay"]);

    let replaced = bundled.with::<Postgres, TableSink<OneMapping>>();
    assert_eq!(abilities(&replaced, "postgres"), ["offline", "create", "relay"]);
}

#[test]
fn a_bundled_sink_that_a_program_adds_itself_can_be_verified() {
    let command = Command::default().with::<Postgres, Tables>();
    assert_eq!(abilities(&command, "postgres"), ["offline", "create", "verify"]);
}
