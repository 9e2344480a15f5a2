//! All internal tables are dropped under a running sink that adds amounts, as a schema tool would do it.

use oncesink::handler::{Consumer, HandlerResult};
use oncesink_test_support::documents::Page;
use oncesink_test_support::eventually_within;
use oncesink_test_support::process::Process;
use serde::Deserialize;

use super::bank::{BankDatabase, Sql, in_time};
use crate::harness::{
    CommandOutput, TIMEOUT, TestDatabase, TestPipeline, command_output, drop_internal_tables, on_all,
};

on_all!(
    #[ignore = "slow"]
    start_none_protects_a_handler,
    #[ignore = "slow"]
    start_none_protects_custom_sql,
    #[ignore = "slow"]
    start_none_protects_sums,
    #[ignore = "slow"]
    the_mirror_protects_a_handler,
    #[ignore = "slow"]
    the_mirror_protects_custom_sql,
    #[ignore = "slow"]
    the_mirror_protects_sums,
    #[slow_on(mysql, sqlite)]
    a_handler_starts_again_in_a_recreated_database_only_without_the_mirror,
    #[slow_on(postgres, mysql)]
    deleted_offset_rows_get_no_command_that_repeats_records,
);

const CUSTOM_SQL: &str = "table = { sql = 'UPDATE totals SET n = n + 1 WHERE id = :partition_id', \
                          unknown_fields = 'ignore' }";
const SUMS: &str = "table = { table = 'totals', unknown_fields = 'ignore', columns.id = 'value.partition_id', \
                    columns.n = { constant = 1, add = true } }";

const WARNING: &str = "it can apply them a second time. A waiting process starts at once";

/// The number of records that each partition has before the loss. The page's commands name these offsets.
const WRITTEN: [i64; 2] = [60, 58];
/// The number of records that arrive in each partition afterwards.
const LATER: i64 = 15;

#[derive(Clone, Copy, PartialEq)]
enum Protection {
    StartNone,
    Mirror,
}

impl Protection {
    /// Returns the option, with its value in TOML.
    fn option(self) -> (&'static str, toml::Value) {
        match self {
            Self::StartNone => ("start", "none".into()),
            Self::Mirror => ("mirror_offsets", true.into()),
        }
    }

    /// Returns a part of the message with which a start is refused.
    fn refusal(self, topic: &str) -> String {
        match self {
            Self::StartNone => format!("has no stored offsets for {topic}, and start is"),
            Self::Mirror => {
                format!(
                    "its mirrored offsets: {topic}/0 at 60, {topic}/1 at 58. After a loss, they can be too low"
                )
            }
        }
    }
}

/// Creates a topic with the first records, and a table that counts the records of each partition.
async fn counting_pipeline<P: TestDatabase>() -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("lost", 2).await;
    let table =
        "CREATE TABLE totals (id integer PRIMARY KEY, n bigint); INSERT INTO totals VALUES (0, 0), (1, 0)";
    pipeline.schema.execute(table).await;

    let records = [pipeline.records(0, WRITTEN[0]), pipeline.records(1, WRITTEN[1])].concat();
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline
}

async fn totals<P: TestDatabase>(pipeline: &TestPipeline<P>) -> Vec<i64> {
    let totals = pipeline.schema.texts("SELECT concat(n) FROM totals ORDER BY id").await;
    totals.iter().map(|total| total.parse().expect("a number")).collect()
}

async fn mirrored<P: TestDatabase>(pipeline: &TestPipeline<P>) -> Option<Vec<i64>> {
    pipeline.kafka.group_offsets(&pipeline.topic).of(&pipeline.topic, 2).await
}

/// Waits until the first records are written, and mirrored if that is the protection.
async fn wait_until_written<P: TestDatabase>(pipeline: &TestPipeline<P>, protection: Protection) {
    eventually_within(TIMEOUT, || totals(pipeline), |totals| *totals == WRITTEN).await;
    if protection == Protection::Mirror {
        eventually_within(TIMEOUT, || mirrored(pipeline), |found| found.as_deref() == Some(&WRITTEN)).await;
    }
}

async fn wait_for_log(process: &Process, text: String) {
    process.wait_for_line(move |line| line.text.contains(&text), TIMEOUT).await;
}

/// Returns the commands of the page's recovery that precede the start of the sink.
fn recovery_commands(topic: &str) -> Vec<Vec<String>> {
    let page = Page::read("docs/operations/backups.md");
    let (_, section) = page.text.split_once("\n## Recovering lost offsets\n").expect("the section");
    let lines = section.lines().filter_map(|line| line.strip_prefix("$ oncesink "));

    let words = |line: &str| {
        let line = line.replace("shop", "ledger").replace("orders", topic);
        let (command, reason) = line.split_once(" \"").unwrap_or((&line, ""));
        let reason = reason.strip_suffix('"');
        command.split(' ').chain(reason).map(str::to_owned).collect()
    };
    lines.take_while(|line| *line != "run").map(words).collect()
}

/// Runs a command of the standard binary for a sink of this kind.
async fn operate<P: TestDatabase>(pipeline: &TestPipeline<P>, kind: &str, words: &[String]) -> CommandOutput {
    let command = pipeline.command(&Vec::from_iter(words.iter().map(String::as_str)));
    command_output(command.env("ONCESINK_SINKS__LEDGER__TARGET__KIND", kind).run(TIMEOUT).await)
}

async fn recover<P: TestDatabase>(pipeline: &TestPipeline<P>, kind: &str) {
    for words in recovery_commands(&pipeline.topic) {
        operate(pipeline, kind, &words).await.assert_success();
    }
}

fn assert_names_no_repeating_command(text: &str) {
    assert!(!text.contains("--to earliest") && !text.contains("--write-again"), "{text}");
}

async fn assert_mapping_is_protected<P: TestDatabase>(mapping: &str, protection: Protection) {
    let mut pipeline = counting_pipeline::<P>().await;
    let topic = pipeline.topic.clone();
    let (key, value) = protection.option();

    // `into_rows` stays in the file, and must not lift the protection.
    pipeline.sink_lines = format!("{mapping}\ninto_rows = 'accept'\n{key} = {value}");
    if protection == Protection::StartNone {
        pipeline.cli("reset ledger @ --to earliest --write-again --reason first").await.assert_success();
    }
    let process = pipeline.run();
    wait_until_written(&pipeline, protection).await;

    // Partition 0 notices the loss at its next record, and partition 1 while it is idle.
    drop_internal_tables(&pipeline.schema).await;
    let records = pipeline.records(0, LATER);
    pipeline.kafka.produce(&topic, records).await;
    for (partition, offset) in WRITTEN.iter().enumerate() {
        let found =
            "its stored offset cannot be found. The last offset that this process knows to be committed";
        wait_for_log(&process, format!("{topic}/{partition}: {found} is {offset},")).await;
    }
    let records = pipeline.records(1, LATER);
    pipeline.kafka.produce(&topic, records).await;

    // An unattended deployment creates the tables again, and replaces the process.
    pipeline.cli("status").await.assert_failure(3, "#recovering-lost-offsets");
    pipeline.cli("migrate").await.assert_success();
    wait_for_log(&process, format!("{topic}/0 stopped: its offset row is missing")).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());

    for command in ["run --until-end", "check"] {
        pipeline.cli(command).await.assert_failure(3, &protection.refusal(&topic));
    }
    assert_names_no_repeating_command(&process.text());
    for command in ["run --until-end", "check", "status", "status --json"] {
        let shown = pipeline.cli(command).await;
        assert_names_no_repeating_command(&(shown.out + &shown.err));
    }
    assert_eq!(totals(&pipeline).await, WRITTEN);

    for position in ["earliest", "2020-01-01T00:00:00Z"] {
        let start_over = pipeline.cli(&format!("reset ledger @ --to {position} --reason lost")).await;
        start_over.assert_failure(1, "the mirrored offsets in Kafka show");
    }

    recover(&pipeline, P::KIND).await;
    pipeline.cli("check").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(totals(&pipeline).await, WRITTEN.map(|written| written + LATER));
}

#[derive(Deserialize)]
struct Counted {
    partition_id: i32,
}

async fn count<C: Sql>(db: &mut C, Counted { partition_id }: Counted) -> HandlerResult {
    Ok(db.run(&format!("UPDATE totals SET n = n + 1 WHERE id = {partition_id}")).await?)
}

/// Returns a consumer that creates its internal tables whenever it starts.
fn counter<P: BankDatabase>(pipeline: &TestPipeline<P>) -> Consumer<P::Store> {
    let consumer = Consumer::new("ledger", &pipeline.brokers, &pipeline.url).option("group", &pipeline.topic);
    consumer.target("totals").on(&pipeline.topic, count).migrate()
}

async fn assert_handler_is_protected<P: BankDatabase>(protection: Protection) {
    let mut pipeline = counting_pipeline::<P>().await;
    if protection == Protection::StartNone {
        in_time(counter(&pipeline).run_to_end()).await.unwrap();
    }

    let (key, value) = protection.option();
    let consumer = counter(&pipeline).option(key, value);
    let health = consumer.health();
    let lose_offsets = async {
        wait_until_written(&pipeline, protection).await;
        eventually_within(TIMEOUT, || async { health.ready() }, Result::is_ok).await.unwrap();
        drop_internal_tables(&pipeline.schema).await;
        pipeline.produce(LATER).await;
        eventually_within(TIMEOUT, || async { health.ready() }, Result::is_err).await.unwrap_err();
    };
    consumer.run_until(lose_offsets).await.unwrap();

    let refusal = in_time(consumer.run_to_end()).await.unwrap_err().to_string();
    assert!(refusal.contains(&protection.refusal(&pipeline.topic)), "{refusal}");
    assert_names_no_repeating_command(&refusal);
    assert_eq!(totals(&pipeline).await, WRITTEN);

    let start_over = ["reset", "ledger", &pipeline.topic, "--to", "earliest", "--dry-run"].map(str::to_owned);
    operate(&pipeline, "handler", &start_over).await.assert_failure(1, "cannot check the target");

    recover(&pipeline, "handler").await;
    in_time(consumer.run_to_end()).await.unwrap();
    assert_eq!(totals(&pipeline).await, WRITTEN.map(|written| written + LATER));
}

async fn start_none_protects_a_handler<P: BankDatabase>() {
    assert_handler_is_protected::<P>(Protection::StartNone).await;
}

async fn start_none_protects_custom_sql<P: TestDatabase>() {
    assert_mapping_is_protected::<P>(CUSTOM_SQL, Protection::StartNone).await;
}

async fn start_none_protects_sums<P: TestDatabase>() {
    assert_mapping_is_protected::<P>(SUMS, Protection::StartNone).await;
}

async fn the_mirror_protects_a_handler<P: BankDatabase>() {
    assert_handler_is_protected::<P>(Protection::Mirror).await;
}

async fn the_mirror_protects_custom_sql<P: TestDatabase>() {
    assert_mapping_is_protected::<P>(CUSTOM_SQL, Protection::Mirror).await;
}

async fn the_mirror_protects_sums<P: TestDatabase>() {
    assert_mapping_is_protected::<P>(SUMS, Protection::Mirror).await;
}

async fn a_handler_starts_again_in_a_recreated_database_only_without_the_mirror<P: BankDatabase>() {
    let pipeline = counting_pipeline::<P>().await;
    for mirrors in [true, false] {
        let consumer =
            if mirrors { counter(&pipeline) } else { counter(&pipeline).option("mirror_offsets", false) };
        in_time(consumer.run_to_end()).await.unwrap();
        assert_eq!(totals(&pipeline).await, WRITTEN);

        drop_internal_tables(&pipeline.schema).await;
        pipeline.schema.execute("UPDATE totals SET n = 0").await;
        let refusal = in_time(counter(&pipeline).run_to_end()).await.unwrap_err().to_string();
        assert!(refusal.contains("mirror_offsets = false"), "{refusal}");
    }
}

async fn deleted_offset_rows_get_no_command_that_repeats_records<P: TestDatabase>() {
    let mut pipeline = counting_pipeline::<P>().await;
    pipeline.sink_lines = CUSTOM_SQL.to_owned();
    pipeline.run_until_end().await;

    // Only the stored offsets show what custom SQL has written.
    let reload = pipeline.cli("reset ledger @ --to earliest --reason again").await;
    assert!(
        reload.err.contains("may have been applied") && !reload.err.contains("contains rows"),
        "{}",
        reload.err
    );
    reload.assert_failure(1, "rebuilding.md#reloading-a-table");

    pipeline.schema.execute("DELETE FROM kafka_offsets").await;
    pipeline.produce(LATER).await;
    for command in ["run --until-end", "check", "status"] {
        let shown = pipeline.cli(command).await;
        let text = shown.out + &shown.err;
        assert!(text.contains("#recovering-lost-offsets"), "{command}: {text}");
        assert_names_no_repeating_command(&text);
    }

    pipeline.cli("reset ledger @ --to earliest --dry-run").await.assert_failure(1, "add --write-again");
    pipeline.sink_lines += "\nmirror_offsets = false";
    let start_over = pipeline.cli("reset ledger @ --to earliest --dry-run").await;
    assert!(start_over.err.contains(WARNING), "{}", start_over.err);

    recover(&pipeline, P::KIND).await;
    pipeline.run_until_end().await;
    assert_eq!(totals(&pipeline).await, WRITTEN.map(|written| written + LATER));
}
