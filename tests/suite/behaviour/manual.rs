//! The examples of the manual: four blocks each, of a table, the keys, records of a topic, and the rows of a table.

use super::World;
use super::case::{Case, Rec, v};
use super::cuts::written;
use super::postgres::Postgres;

#[tokio::test]
async fn every_example_gives_its_rows() {
    for page in ["formats", "configuration"] {
        let text = std::fs::read_to_string(format!("{}/docs/{page}.md", env!("CARGO_MANIFEST_DIR"))).unwrap();
        let blocks: Vec<(&str, &str)> =
            text.split("```").skip(1).step_by(2).map(|block| block.split_once('\n').unwrap()).collect();
        let examples: Vec<_> =
            blocks.windows(4).filter(|blocks| blocks[2].0.starts_with("records ")).collect();
        assert!(examples.len() >= 5, "{page}");
        for example in examples {
            let [("sql", ddl), ("toml", file), (topic, records), (table, rows)] = example else {
                panic!("{page}: {example:?}")
            };
            let (topic, table) = (topic.trim_start_matches("records "), table.trim_start_matches("rows "));
            let records = records.lines().map(|line| {
                let (key, value) = line.split_once("  ").unwrap();
                let bytes = |text: &str| (text != "-").then(|| text.as_bytes().to_vec());
                Rec { key: bytes(key), value: bytes(value), ..v("") }.at(topic, 0)
            });
            let file: serde_json::Value = toml::from_str(file).unwrap();
            let case = Case::new(ddl, "")
                .tables(&format!("{topic:?}:{}", file["sinks"]["shop"]["table"]))
                .records(records);
            let (world, bad, _) = written::<Postgres>(page, &case, case.records.len(), false).await;
            let found = world.rows(&format!("SELECT * FROM {table} AS whole ORDER BY whole")).await;
            assert_eq!((found.join("\n"), bad), (rows.trim().replace(" | ", "|"), vec![]), "{page}: {ddl}");
        }
    }
}
