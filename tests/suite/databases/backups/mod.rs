//! Follows the page on backups, restores and schema tools. The tests take their SQL, commands and settings
//! from the page.

mod dumps;
mod first_position;
mod identity_columns;
mod schema_tools;
mod separate_schema;

use std::process::Command;

use oncesink_test_support::Servers;
use oncesink_test_support::documents::Page;
use oncesink_test_support::postgres::Schema;

use crate::harness::{TestDatabase, TestPipeline};

fn page() -> Page {
    Page::read("docs/operations/backups.md")
}

/// Returns the page's only block of a language that contains `text`.
fn block(language: &str, text: &str) -> String {
    let page = page();
    let mut blocks = page.blocks(language);
    blocks.retain(|block| block.contains(text));
    assert_eq!(blocks.len(), 1, "{text}: {blocks:?}");
    blocks[0].to_owned()
}

/// Returns a pipeline in the schema `public` of a new Postgres database, whose sink has written some records.
async fn postgres_deployment(name: &str) -> TestPipeline {
    let schema = Schema::in_new_database(Servers::shared().await.postgres(), name).await;
    deployment(schema, name).await
}

/// Returns a pipeline whose sink has written some records. The tools would take the tables of the guard
/// against rewinds for the application's, so the offsets are not guarded.
async fn deployment<P: TestDatabase>(database: P, name: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::unmigrated_at(Servers::shared().await.kafka(), database, name, 2).await;
    pipeline.cli("migrate").await.assert_success();
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline
}

/// Moves the internal tables to their own schema, and changes the configuration accordingly.
async fn move_to_separate_schema(pipeline: &mut TestPipeline) {
    pipeline.schema.execute(&block("sql", "SET SCHEMA")).await;

    let example = block("toml", "offsets =");
    let (_, offsets) = example.split_once("offsets =").unwrap();
    pipeline.target_options = format!(", offsets ={}", offsets.trim_end().trim_end_matches('}'));
}

/// Produces more records, runs the sink, and asserts that the table has each record once.
async fn assert_continues_exactly<P: TestDatabase>(pipeline: &mut TestPipeline<P>) {
    pipeline.produce(5).await;
    pipeline.run_until_end().await;

    let distinct =
        format!("SELECT count(*) FROM (SELECT DISTINCT partition_id, seq FROM {}) AS d", pipeline.topic);
    assert_eq!(pipeline.count().await, pipeline.expected_rows());
    assert_eq!(pipeline.schema.number(&distinct).await, pipeline.expected_rows());
}

/// Runs a tool, expects success, and returns its standard output.
fn run_tool(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{command:?}: {text}{}", String::from_utf8_lossy(&output.stderr));
    text
}
