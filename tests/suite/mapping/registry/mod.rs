//! Avro records with a real schema registry, behind a proxy that injects failures.

mod contexts;
mod glue;
mod outages;
mod subcommands;

use std::ops::Range;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::registry::{Registry, RegistryProxy, framed};
use oncesink_test_support::unique;
use serde_json::json;

use crate::harness::{TIMEOUT, TestPipeline};

const PASSWORD: &str = "first-4711";

/// A pipeline with dead letters, so that a wrongly rejected record shows as a missing row.
struct RegistryPipeline {
    pipeline: TestPipeline,
    front: RegistryProxy,
}

impl RegistryPipeline {
    async fn new(registry: &Registry, partitions: i32) -> Self {
        let mut fixture = Self {
            pipeline: TestPipeline::new("registry", partitions).await,
            front: RegistryProxy::in_front_of(registry),
        };
        fixture.pipeline.kafka_lines = section(fixture.front.url());
        fixture.pipeline.sink_lines = "writers = 1\non_bad_record = \"dead-letter\"\n".into();
        fixture
    }

    /// Produces three more records to each partition.
    async fn send(&mut self, schema: u32) {
        let next = self.pipeline.produced_per_partition()[0];
        let records =
            (0..self.pipeline.partitions).flat_map(|partition| records(schema, partition, next..next + 3));
        self.pipeline.kafka.produce(&self.pipeline.topic, Vec::from_iter(records)).await;
        self.pipeline.add_produced(3);
    }

    async fn dead_letters(&self) -> i64 {
        self.pipeline.schema.count("oncesink_dead_letters").await
    }

    async fn run_command(&self, line: &str) -> (i32, String) {
        let (code, lines) = self.pipeline.command(&Vec::from_iter(line.split(' '))).run(TIMEOUT).await;
        (code, lines.iter().map(|line| format!("{}\n", line.text)).collect())
    }

    async fn assert_command_output(&self, line: &str, succeeds: bool, words: &str) {
        let (code, output) = self.run_command(line).await;
        assert!(
            (code == 0) == succeeds && output.contains(words),
            "{line}: {code}, without {words:?}:\n{output}"
        );
    }
}

/// Returns the registry's section, with a short wait for unknown schemas.
fn section(url: &str) -> String {
    format!("{}unknown_schema_wait = \"2 s\"\n", section_with_defaults(url))
}

fn section_with_defaults(url: &str) -> String {
    format!("[schema_registry]\nurl = {url:?}\nusername = \"sink\"\npassword = {PASSWORD:?}\n")
}

async fn schema_named(registry: &Registry, name: &str) -> u32 {
    let fields = json!([{ "name": "partition_id", "type": "int" }, { "name": "seq", "type": "long" }]);
    registry
        .register(name, "AVRO", &json!({ "type": "record", "name": name, "fields": fields }).to_string(), &[])
        .await
}

/// Registers a schema that no process has fetched yet.
async fn new_schema(registry: &Registry) -> u32 {
    schema_named(registry, &unique("row")).await
}

/// Avro encodes a number below 64 as one byte with twice its value.
fn records(schema: u32, partition: i32, seqs: Range<i64>) -> impl Iterator<Item = Record> {
    seqs.map(move |seq| Record::to(partition).value(framed(schema, &[2 * partition as u8, 2 * seq as u8])))
}
