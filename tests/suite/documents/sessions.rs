//! Runs the console sessions of the introductory pages, and checks that they print the lines that the pages
//! show. A page may omit lines of the output, and may cut a line short with ` ...`.

use oncesink_test_support::Servers;
use oncesink_test_support::documents::Page;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::postgres::Schema;

use crate::harness::Folder;

const INIT: &str = "docs/guides/init.md";
const CHANGES: &str = "docs/guides/changing-a-pipeline.md";
const OFFSETS: &str = "docs/operations/offsets.md";
const REBUILDING: &str = "docs/operations/rebuilding.md";
const BAD_RECORDS: &str = "docs/operations/bad-records.md";

/// Noon on 30 October and on 30 November 2026, in milliseconds.
const OCTOBER: i64 = 1_793_361_600_000;
const NOVEMBER: i64 = 1_796_040_000_000;

#[tokio::test(flavor = "multi_thread")]
async fn init_generates_the_shown_table_and_can_start_over() {
    let tables = section(INIT, "Generated tables");
    let record = tables.text.split('`').nth(1).expect("a record");
    let example = Example::new(&[(record, NOVEMBER)]).await;

    example.follow(INIT, "Running init", &[0]).await;
    let generated = example.folder.read("oncesink.sql");
    assert!(generated.contains(&example.with_test_names(super::first(&tables, "sql"))), "{generated}");
    example.run_until_end(0).await;

    example.follow(INIT, "Starting over", &[0, 0, 0, 0]).await;
    example.run_until_end(0).await;
    assert_eq!(example.rows().await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_collected_field_gets_its_own_column() {
    let example = Example::new(&[(r#"{"id":1}"#, NOVEMBER)]).await;
    example.follow(INIT, "Running init", &[0]).await;
    let record = Record::to(0).value(r#"{"id":2,"customer":{"email":"oda@example.com"}}"#);
    example.kafka.produce(&example.name, [record]).await;
    example.run_until_end(0).await;

    example.follow(CHANGES, "Moving a value out of `other_fields`", &[0, 0]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_continues_after_its_column_is_added_and_its_sink_can_be_removed() {
    let example = Example::stopped_by_a_new_field().await;

    example.follow(CHANGES, "When the records change", &[0, 0, 0]).await;
    example.run_until_end(0).await;
    assert_eq!(example.rows().await, 4);
    assert_eq!(example.schema.count("oncesink_complete_until").await, 1);

    let removal = section(CHANGES, "Removing a sink");
    example.schema.execute(&super::first(&removal, "sql").replace("visits", &example.name)).await;
    for table in ["kafka_offsets", "oncesink_topics", "oncesink_complete_until"] {
        assert_eq!(example.schema.count(table).await, 0, "{table}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_partition_is_inspected_resumed_skipped_and_reset() {
    let example = Example::stopped_by_a_new_field().await;

    example.follow(OFFSETS, "Resuming, skipping and resetting offsets", &[0]).await;
    example.follow(BAD_RECORDS, "Viewing the record that stopped a partition", &[0]).await;
    example.follow(OFFSETS, "Resuming a partition", &[0]).await;
    example.run_until_end(4).await;

    example.follow(OFFSETS, "Skipping a record", &[0]).await;
    example.follow(OFFSETS, "Resetting offsets", &[0]).await;
    example.follow(REBUILDING, "Reloading a table", &[0, 0, 0]).await;
}

/// Returns the part of a page that follows a heading.
fn section(name: &str, heading: &str) -> Page {
    let page = Page::read(name);
    let (_, text) = page.text.split_once(&format!("# {heading}\n")).expect(heading);
    Page { name: format!("{name}, {heading}"), text: text.to_owned() }
}

fn with_single_spaces(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The topic, the schema and the working directory in which the commands run.
struct Example {
    kafka: &'static Kafka,
    schema: Schema,
    folder: Folder,
    /// The name of the sink, its topic and its table. The pages call them all `orders`.
    name: String,
}

impl Example {
    /// Creates a topic with these values and timestamps in its only partition.
    async fn new(records: &[(&str, i64)]) -> Self {
        let servers = Servers::shared().await;
        let kafka = servers.kafka();
        let schema = servers.postgres().schema("session").await;
        let name = schema.name().to_owned();

        // The timestamps are fixed, so retention would delete the records.
        kafka.create_topic(&name, 1, &[("retention.ms", "-1")]).await;
        let records = records.iter().map(|&(value, time)| Record::to(0).value(value).timestamp(time));
        kafka.produce(&name, records).await;

        Self { kafka, schema, folder: Folder::new(), name }
    }

    /// Creates a sink that has stopped at offset 1, because the field `coupon` has no column.
    async fn stopped_by_a_new_field() -> Self {
        let records = [
            (r#"{"id":1,"amount":5}"#, OCTOBER),
            (r#"{"id":2,"amount":7,"coupon":"X"}"#, OCTOBER),
            (r#"{"id":3,"amount":8}"#, OCTOBER),
            (r#"{"id":4,"amount":9}"#, NOVEMBER),
        ];
        let example = Self::new(&records).await;

        let configuration = r#"
            kafka.brokers = "localhost:9092"
            sinks.orders.topics = ["orders"]
            sinks.orders.target = { kind = "postgres", url = postgres://app@localhost/shop }
        "#;
        example.folder.write("oncesink.toml", example.with_test_names(configuration));
        example.schema.execute(&format!("CREATE TABLE {} (id bigint, amount bigint)", example.name)).await;
        example.folder.assert_output("oncesink migrate", 0, "").await;

        example.run_until_end(4).await;
        example
    }

    /// Replaces the names and addresses of the pages with those of the test. The URL is put in quotes.
    fn with_test_names(&self, text: &str) -> String {
        text.replace("orders", &self.name)
            .replace("public", self.schema.name())
            .replace("localhost:9092", self.kafka.bootstrap())
            .replace("postgres://app@localhost/shop", &format!("'{}'", self.schema.url()))
    }

    /// Runs the first session under a heading. Its commands must end with these exit codes.
    async fn follow(&self, page: &str, heading: &str, exit_codes: &[i32]) {
        let section = section(page, heading);
        let session = self.with_test_names(super::first(&section, "console"));
        let steps: Vec<&str> = session.split("$ ").skip(1).collect();
        assert_eq!(steps.len(), exit_codes.len(), "{}", section.name);

        for (step, exit_code) in steps.into_iter().zip(exit_codes) {
            let (command, shown) = step.split_once('\n').expect("a line");
            let output = self.folder.assert_output(command, *exit_code, "").await;
            let printed: Vec<String> = output.lines().map(with_single_spaces).collect();

            for expected in shown.lines().map(with_single_spaces) {
                let found = match expected.strip_suffix(" ...") {
                    Some(beginning) => printed.iter().any(|line| line.starts_with(beginning)),
                    None => printed.contains(&expected),
                };
                assert!(found, "{}: {command} did not print {expected:?}:\n{output}", section.name);
            }
        }
    }

    async fn run_until_end(&self, exit_code: i32) {
        let command = "ONCESINK_HTTP__LISTEN=127.0.0.1:0 oncesink run --until-end";
        self.folder.assert_output(command, exit_code, "").await;
    }

    async fn rows(&self) -> i64 {
        self.schema.count(&self.name).await
    }
}
