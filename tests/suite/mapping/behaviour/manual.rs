//! Runs the examples of the guides. Each has four consecutive code blocks: the tables, the configuration, the
//! records of a topic, and the expected rows of a table. The last two begin with a header line.

use oncesink::schemas::{Language, RegisteredSchema, SchemaId, Schemas};
use oncesink_test_support::documents::pages;

use super::CaseDatabase;
use super::batches::write_case;
use super::case::{Case, Rec, v};
use super::postgres::Postgres;
use crate::mapping::payloads::case::from_hex;

/// The example of this page creates its own table, and is run by
/// `tables::the_example_of_the_manual_gives_its_rows`.
const TESTED_ELSEWHERE: &str = "docs/guides/schema-evolution.md";

/// Registers the schema in the block before an example under the id 1.
fn schemas(block: Option<&(&str, &str)>) -> Schemas {
    let (language, text) = match block {
        Some(("avro", text)) => (Language::Avro, text),
        Some(("proto" | "protobuf", text)) => (Language::Protobuf, text),
        Some(("json", text)) => (Language::Json, text),
        _ => return Schemas::default(),
    };
    Schemas::fixed([(SchemaId::Number(1), RegisteredSchema::new(language, *text, Vec::new()))])
}

/// Returns `None` for `null`. The prefix `0x` introduces hexadecimal digits, which a JSON object may follow.
fn bytes(text: &str) -> Option<Vec<u8>> {
    let Some(text) = text.strip_prefix("0x ") else { return (text != "null").then(|| text.into()) };
    let (digits, json) = text.split_at(text.find('{').unwrap_or(text.len()));
    Some([from_hex(&digits.replace(' ', "")), json.into()].concat())
}

/// The cells of a line of a table, without their padding.
fn cells(line: &str) -> Vec<&str> {
    line.split('|').map(str::trim).collect()
}

#[tokio::test]
async fn every_example_gives_its_rows() {
    let mut examples = 0;
    for page in pages().iter().filter(|page| page.name != TESTED_ELSEWHERE) {
        let name = &page.name;
        let blocks: Vec<(&str, &str)> =
            page.text.split("```").skip(1).step_by(2).map(|block| block.split_once('\n').unwrap()).collect();
        let windows = blocks.windows(4).enumerate();
        for (at, example) in windows.filter(|(_, blocks)| blocks[2].0.starts_with("records ")) {
            let [("sql", ddl), ("toml", file), (topic, records), (table, rows)] = example else {
                panic!("{name}: {example:?}")
            };
            // Only the runtime opens the tables that records name. The tests in `tables::patterns` run it.
            if file.contains("${value.") {
                continue;
            }

            let topic = topic.trim_start_matches("records ");
            let table = table.trim_start_matches("rows ");
            let records = records.lines().skip(1).map(|line| {
                let (key, value) = line.split_once("  ").unwrap();
                Rec { key: bytes(key), value: bytes(value.trim_start()), ..v("") }.at(topic, 0)
            });
            let file: serde_json::Value = toml::from_str(file).unwrap();
            let mut case = Case::new(ddl, "")
                .tables(&format!("{topic:?}:{}", file["sinks"]["shop"]["table"]))
                .records(records);
            case.schemas = schemas(blocks[..at].last());
            let (db, bad, _) = write_case::<Postgres>("manual", &case, case.records.len(), false).await;
            let (header, rows) = rows.split_once('\n').unwrap();
            let columns = cells(header).join(", ");
            let found = db.rows(&format!("SELECT {columns} FROM {table} AS whole ORDER BY whole")).await;
            let expected: Vec<String> = rows.lines().map(|line| cells(line).join("|")).collect();
            assert_eq!((found, bad), (expected, vec![]), "{name}: {ddl}");
            examples += 1;
        }
    }
    assert!(examples >= 20, "{examples}");
}
