//! `init` recognizes the envelopes and frames of other tools, and names the way to read them.

use oncesink_test_support::postgres::Schema;

use super::{GeneratedPipeline, RUN};
use crate::harness::{Sqlite, TestDatabase};

const GUIDE: &str = "docs/guides/other-change-events.md";
const MAXWELL: &str =
    r#"{"database":"shop","table":"boats","type":"insert","ts":1796040001,"xid":7,"data":{"id":1}}"#;
const CANAL: &str =
    r#"{"database":"shop","table":"boats","type":"INSERT","isDdl":false,"ts":1,"data":[{"id":"1"}]}"#;
const DMS: &str = r#"{"data":{"id":1},"metadata":{"record-type":"data","operation":"load","transaction-id":7,
    "schema-name":"shop","table-name":"boats"}}"#;

/// Runs `init` on an event, and replaces the table and the mapping with the recipe that its note names.
async fn with_recipe(tool: &str, event: &str) -> GeneratedPipeline<Schema> {
    let pipeline = GeneratedPipeline::<Schema>::created(1, &[event]).await;
    let file = pipeline.folder.read("oncesink.toml");
    assert!(file.contains(&format!("the section \"{tool}\" of {GUIDE}")), "{file}");

    let guide = std::fs::read_to_string(format!("{}/{GUIDE}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let (_, section) = guide.split_once(&format!("\n## {tool}\n")).expect(tool);
    let block = |language: &str| section.split("```").find_map(|block| block.strip_prefix(language)).unwrap();
    TestDatabase::execute(&pipeline.database, block("sql")).await;

    let sink = format!("[sinks.{}.", pipeline.topic);
    let (head, _) = file.split_once(&sink).unwrap();
    pipeline.folder.write("oncesink.toml", format!("{head}{}", block("toml").replace("[sinks.shop.", &sink)));
    pipeline
}

#[tokio::test]
#[ignore = "slow"]
async fn the_recipe_that_init_names_runs_without_a_warning_about_the_envelope() {
    for (tool, event) in [("Maxwell", MAXWELL), ("Canal", CANAL), ("AWS DMS", DMS)] {
        let pipeline = with_recipe(tool, event).await;

        let output = pipeline.folder.assert_output(&format!("oncesink check && {RUN}"), 0, "").await;

        assert!(!output.contains("no column is mapped") && !output.contains("no sampled record"), "{output}");
        assert_eq!(TestDatabase::count(&pipeline.database, "boats WHERE id = 1").await, 1);
    }
}

#[tokio::test]
async fn binary_records_get_no_advice_about_csv() {
    for (value, advice) in [
        ("\x03\0sixteen bytes id{\"a\":1,\"b\":2}", "--registry https://glue.REGION.amazonaws.com"),
        ("\x0a\x03Oda", "value_schema"),
    ] {
        let pipeline = GeneratedPipeline::<Sqlite>::with_sample(1, &[value]).await;

        let output = pipeline.folder.assert_output(&pipeline.init, 3, advice).await;
        assert!(!output.contains("CSV") && !output.contains("[schema_registry]"), "{output}");
    }
}
