//! Checks that another crate can describe a database that oncesink does not know.

use std::path::Path;

use oncesink_mapping::internal::dialect::{ColumnType, SqlDialect};
use oncesink_mapping::internal::offline::{OfflineConnector, ProposalRequest, TableFactory};
use regex::Regex;
use serde_json::json;

use super::database::{Speaks, needed};
use super::{ADD, batch, create, field, typed};
use crate::transcript::EchoTable;

static HERON: SqlDialect = {
    let mut dialect = SqlDialect::new("heron", "Heron", |of| match of {
        ColumnType::Int32 | ColumnType::Integer => "WHOLE".to_owned(),
        _ => "WORDS".to_owned(),
    });
    dialect.lexical.has_bracket_quotes = true;
    dialect.names.quotes = ['[', ']'];
    dialect.names.error = |name| (name.len() > 12).then_some("is longer than 12 bytes");
    dialect.names.system_columns = &["beak"];
    dialect.names.system_prefix = Some("nest_");
    dialect.types.array = Some(|element| format!("LIST({element})"));
    dialect.types.in_key = |of, length| (of == ColumnType::Text).then(|| format!("WORDS({length})"));
    dialect.types.key_characters = 100;
    dialect.ddl.table_options = " DURABLE";
    dialect.ddl.generated_key = "COUNTER PRIMARY KEY";
    dialect.expression_probe = |_, _, expression| format!("CALL try({expression})");
    dialect
};

struct Heron;

impl Speaks for Heron {
    const FACTORY: TableFactory = TableFactory::new::<EchoTable>(&HERON);
    const REQUIRES_PRIMARY_KEY: bool = true;
}

#[test]
fn an_invented_dialect_gets_its_own_tables() {
    let list = json!({ "field": "list", "type": "array", "items": { "type": "int32" } });
    let records = typed(&[field("id", "string"), field("a]b", "int32"), list], &json!(null));
    assert_eq!(
        create(&Heron::FACTORY, "table = 's.t'\nmode = 'insert-ignore'\nkey = ['id']", &records),
        "CREATE TABLE [s].[t] (\n    [id] WORDS(100) NOT NULL,\n    [a]]b] WHOLE,\n    \
         [list] LIST(WHOLE),\n    PRIMARY KEY ([id])\n) DURABLE;\n"
    );
    let refused = create(&Heron::FACTORY, "table = 'a_rather_long_name'", &records);
    assert!(refused.contains("is longer than 12 bytes"), "{refused}");

    let request =
        ProposalRequest { topic: "nest_a", existing_columns: Some(&[]), ..ProposalRequest::default() };
    let sample = batch(r#"{"beak":1}"#);
    let proposal = Heron::FACTORY.propose(&request, &Vec::from_iter(sample.records())).unwrap();
    assert_eq!(proposal.sql, "CREATE TABLE [topic_nest_a] (\n    [beak_2] WHOLE\n) DURABLE;\n");
}

#[tokio::test]
async fn a_sink_opens_on_a_database_that_has_no_target() {
    let (table, records) = ("CREATE TABLE [t] ([id] WHOLE)", typed(&[field("n", "int32")], &json!(1)));
    for (sql, options, expected) in [
        ("", "create = true", "[oncesink_row_id] COUNTER PRIMARY KEY, [n] WHOLE"),
        (table, ADD, "ADD COLUMN [n] WHOLE"),
        (table, "columns.id.sql = '[:f](:n)'", "CALL try([:f](<0>))"),
    ] {
        let message = needed::<Heron>(sql, options, &records).await;
        assert!(message.contains(expected), "{message}");
    }
}

/// Adds the lines of product code below a path that match a pattern.
fn find_lines(path: &Path, pattern: &Regex, found: &mut Vec<String>) {
    if path.is_dir() {
        path.read_dir().unwrap().for_each(|entry| find_lines(&entry.unwrap().path(), pattern, found));
    } else if path.extension().is_some_and(|extension| extension == "rs") && !path.ends_with("tests.rs") {
        let source = std::fs::read_to_string(path).unwrap();
        let lines = source.split("#[cfg(test)]\nmod tests {").next().unwrap().lines().map(str::trim);
        let lines = lines.filter(|line| !line.starts_with("//") && pattern.is_match(line));
        found.extend(lines.map(|line| format!("{}: {line}", path.display())));
    }
}

#[test]
fn shared_code_does_not_ask_which_database_it_writes_to() {
    let patterns = [
        r"::(Postgres|Mysql|Sqlite|TARGET)\b|\bTarget::[A-Z{*]|\b(POSTGRES|MYSQL|SQLITE)\b|\.target\(\)",
        r#"(?i:"(postgres|mysql|mariadb|sqlite)"|\bis_(postgres|mysql|mariadb|sqlite)\b)"#,
        r"(?i:dialect(\(\))?\.(kind|name) *[=!{.])",
    ];
    let (pattern, mut found) = (Regex::new(&patterns.join("|")).unwrap(), Vec::new());
    for folder in ["framework/mapping/src", "connectors/sql/src"] {
        find_lines(&crate::repository().join(folder), &pattern, &mut found);
    }
    for allowed in [
        "mapping/src/dialect/",
        "internal.rs: pub use ",
        // This is the database that Debezium read, not the one that is written.
        "SourceDatabase::",
        // These two defaults connect the public `Target` with its dialect.
        ": self.target().map(Target::dialect)",
        ": const TARGET: Target = ",
    ] {
        let before = found.len();
        found.retain(|line| !line.contains(allowed));
        assert!(found.len() < before, "the exception {allowed:?} matches nothing");
    }
    assert!(found.is_empty(), "describe these differences in SqlDialect:\n{}", found.join("\n"));
}
