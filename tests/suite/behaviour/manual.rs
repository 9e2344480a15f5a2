//! The examples of the manual: four blocks each, of a table, the keys, records of a topic, and the rows of a table.

use oncesink::schemas::{Id, Language, Registered, Schemas};

use super::World;
use super::case::{Case, Rec, v};
use super::cuts::written;
use super::postgres::Postgres;
use crate::payloads::case::from_hex;

/// A schema in the block before an example has the number 1.
fn schemas(block: Option<&(&str, &str)>) -> Schemas {
    let (language, text) = match block {
        Some(("avro", text)) => (Language::Avro, text),
        Some(("proto" | "protobuf", text)) => (Language::Protobuf, text),
        Some(("json", text)) => (Language::Json, text),
        _ => return Schemas::default(),
    };
    Schemas::fixed([(Id::Number(1), Registered::new(language, *text, Vec::new()))])
}

/// None for `-`. Behind `0x` stand hexadecimal digits, up to a JSON object.
fn bytes(text: &str) -> Option<Vec<u8>> {
    let Some(text) = text.strip_prefix("0x ") else { return (text != "-").then(|| text.into()) };
    let (digits, json) = text.split_at(text.find('{').unwrap_or(text.len()));
    Some([from_hex(&digits.replace(' ', "")), json.into()].concat())
}

#[tokio::test]
async fn every_example_gives_its_rows() {
    for page in ["formats", "configuration"] {
        let text =
            std::fs::read_to_string(format!("{}/docs/guides/{page}.md", env!("CARGO_MANIFEST_DIR"))).unwrap();
        let blocks: Vec<(&str, &str)> =
            text.split("```").skip(1).step_by(2).map(|block| block.split_once('\n').unwrap()).collect();
        let examples: Vec<_> =
            blocks.windows(4).enumerate().filter(|(_, blocks)| blocks[2].0.starts_with("records ")).collect();
        assert!(examples.len() >= 5, "{page}");
        for (at, example) in examples {
            let [("sql", ddl), ("toml", file), (topic, records), (table, rows)] = example else {
                panic!("{page}: {example:?}")
            };
            let (topic, table) = (topic.trim_start_matches("records "), table.trim_start_matches("rows "));
            let records = records.lines().map(|line| {
                let (key, value) = line.split_once("  ").unwrap();
                Rec { key: bytes(key), value: bytes(value), ..v("") }.at(topic, 0)
            });
            let file: serde_json::Value = toml::from_str(file).unwrap();
            let mut case = Case::new(ddl, "")
                .tables(&format!("{topic:?}:{}", file["sinks"]["shop"]["table"]))
                .records(records);
            case.schemas = schemas(blocks[..at].last());
            let (world, bad, _) = written::<Postgres>(page, &case, case.records.len(), false).await;
            let found = world.rows(&format!("SELECT * FROM {table} AS whole ORDER BY whole")).await;
            assert_eq!((found.join("\n"), bad), (rows.trim().replace(" | ", "|"), vec![]), "{page}: {ddl}");
        }
    }
}
