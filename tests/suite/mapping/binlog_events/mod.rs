//! The manual's mappings for Maxwell and Canal give equal copies, or `check` says why they do not.

mod changed_keys;
mod java_floats;
mod options;
mod types;
mod warnings;

use oncesink_test_support::kafka::Record;

use crate::harness::{CommandOutput, TIMEOUT, TestDatabase, TestPipeline, command_output};

const PAGE: &str = include_str!("../../../../docs/guides/other-change-events.md");

/// The tools, in the order of the page.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Tool {
    Maxwell,
    Canal,
}

impl Tool {
    /// Returns the page's mappings, with further options in each one that writes.
    fn recipe(self, options: &str) -> String {
        let mappings = PAGE.split("```toml\n").nth(self as usize + 1).unwrap().split("```").next().unwrap();
        mappings.replace("sinks.shop", "sinks.ledger").replace("key_from", &format!("{options}\nkey_from"))
    }

    /// Returns the line for a column that the page's table of types prescribes, which may be empty.
    fn column_options(self, column: &str, source_type: &str) -> String {
        let row = PAGE.lines().find(|line| line.starts_with(&format!("| {source_type}"))).unwrap();
        let cell = row.split('|').nth(self as usize + 2).unwrap();
        cell.split('`')
            .nth(1)
            .map(|options| format!("columns.{column} = {{ {options} }}\n"))
            .unwrap_or_default()
    }

    /// Returns an event with one row. `more` has further members of the event, each after a comma.
    fn event(self, kind: &str, row: &str, more: &str) -> String {
        let source = r#""database":"shop","table":"boats","ts":1796040000"#;
        match self {
            Self::Maxwell => format!(r#"{{{source},"type":"{kind}","data":{row}{more}}}"#),
            Self::Canal => {
                format!(r#"{{{source},"isDdl":false,"type":"{}","data":[{row}]{more}}}"#, kind.to_uppercase())
            }
        }
    }
}

/// Creates the table `boats`, and a topic whose first partition has the events.
async fn pipeline_with<P: TestDatabase>(columns: &str, events: &[String]) -> TestPipeline<P> {
    let pipeline = TestPipeline::<P>::create("binlog", 2).await;
    pipeline.schema.execute(&format!("CREATE TABLE boats ({columns})")).await;
    pipeline
        .kafka
        .produce(&pipeline.topic, events.iter().map(|event| Record::to(0).value(event.clone())))
        .await;
    pipeline
}

async fn run<P: TestDatabase>(pipeline: &TestPipeline<P>, mappings: &str, line: &str) -> CommandOutput {
    let command = pipeline.command(&Vec::from_iter(line.split(' ')));
    command_output(command.file("oncesink.toml", &(pipeline.config() + mappings)).run(TIMEOUT).await)
}
