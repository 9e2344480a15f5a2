//! Runs each command that a message suggests, with a reason filled in, and counts the resulting rows.

use oncesink_test_support::documents::Page;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::{Launch, Line, Process};
use oncesink_test_support::{eventually, eventually_within};

use crate::harness::{
    CommandOutput, MockPipeline, Sqlite, TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline,
    command_output, on_both,
};

on_both!(
    #[ignore = "slow"]
    suggested_command_continues_from_the_stored_offsets_after_a_rename,
    #[ignore = "slow"]
    reset_that_would_duplicate_rows_needs_write_again,
    #[slow_on(mysql)]
    reset_to_stored_is_refused_for_another_cluster_or_topic,
);

/// Prepares the command with this configuration file.
pub(super) fn launch(config: &str, args: &[&str]) -> Launch {
    Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", config).args(args.iter().copied())
}

/// Replaces the placeholder for the reason in a suggested command.
pub(super) fn with_reason(command: &str) -> String {
    command.replace("--reason \"...\"", "--reason \"a test\"")
}

/// Runs a command in a shell, as if an operator had pasted it and filled in a reason.
pub(super) async fn run_in_shell(config: &str, command: &str) -> CommandOutput {
    let command = with_reason(command);
    let script = format!("oncesink() {{ $binary \"$@\"; }}; {command}");
    let shell = Launch::new("/bin/sh")
        .file("oncesink.toml", config)
        .env("binary", env!("CARGO_BIN_EXE_oncesink"))
        .args(["-c", &script]);
    command_output(shell.run(TIMEOUT).await)
}

/// Extracts the commands that a log line suggests.
fn suggested_commands(line: &Line) -> Vec<String> {
    let line: serde_json::Value = serde_json::from_str(&line.text).expect("a log in JSON");
    let text = line["message"].as_str().expect("a message");
    let command = |rest: &str| {
        // A command ends after its reason, or else at a semicolon or the end of the line.
        let end =
            rest.find("\"...\"").map(|at| at + 5).or_else(|| rest.find(['\n', ';'])).unwrap_or(rest.len());
        format!("oncesink {}", rest[..end].trim_end_matches('.'))
    };
    text.split("oncesink ").skip(1).map(command).collect()
}

async fn refused(process: &Process) -> Line {
    process.wait_for_line(|line| line.text.contains("refused: sink differs"), TIMEOUT).await
}

async fn suggested_command_continues_from_the_stored_offsets_after_a_rename<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("renamed_table", 2).await;
    pipeline.produce(50).await;
    pipeline.run_until_end().await;

    let table = format!("{}_v2", pipeline.topic);
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" RENAME TO \"{table}\"", pipeline.topic)).await;
    let by_table =
        pipeline.config().replace("[sinks.ledger]", &format!("[sinks.ledger]\ntable.table = \"{table}\""));
    let by_both = by_table.replace("[sinks.ledger]", "[sinks.other]");

    for (round, (sink, config)) in (1..).zip([("ledger", &by_table), ("other", &by_both)]) {
        pipeline.produce(10).await;
        let process = launch(config, &["run"]).start();
        let line = refused(&process).await;
        let commands = suggested_commands(&line);
        let [keep_offsets] = commands.as_slice() else { panic!("{line:?}") };
        assert_eq!(
            *keep_offsets,
            format!("oncesink reset {sink} {} --to stored --reason \"...\"", pipeline.topic)
        );
        let (code, output) = launch(config, &["check"]).run(TIMEOUT).await;
        assert!(
            code == 3 && output.iter().any(|line| line.text.contains(keep_offsets.as_str())),
            "{output:#?}"
        );

        // The new name does not hide that the records are written.
        let start_over = keep_offsets.replace("stored", "earliest");
        let written = 100 + 20 * (round - 1);
        run_in_shell(config, &start_over)
            .await
            .assert_failure(1, &format!("up to {written} records a second time"));
        run_in_shell(config, keep_offsets).await.assert_success();
        let distinct = format!("(SELECT DISTINCT partition_id, seq FROM \"{table}\") AS d");
        eventually_within(
            TIMEOUT,
            || pipeline.schema.count(&distinct),
            |count| *count == pipeline.expected_rows(),
        )
        .await;
        assert_eq!(
            pipeline.schema.count(&format!("\"{table}\"")).await,
            pipeline.expected_rows(),
            "no row may be duplicated"
        );
        process.terminate();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0);
    }
}

async fn reset_that_would_duplicate_rows_needs_write_again<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("reset_again", 2).await;
    pipeline.produce(20).await;
    pipeline.run_until_end().await;

    let config = pipeline.config();
    let topic = pipeline.topic.clone();
    let reset = async |line: &str| {
        command_output(launch(&config, &line.split(' ').collect::<Vec<_>>()).run(TIMEOUT).await)
    };

    for (place, again) in [(topic.clone(), 40), (format!("{topic}/1"), 20)] {
        let refused = reset(&format!("reset {place} --to earliest --reason x")).await;
        assert!(refused.err.contains("--write-again"), "{}", refused.err);
        // Keeping the offsets would be wrong if they were stored for another table.
        assert!(!refused.err.contains("--to stored"), "{}", refused.err);
        refused.assert_failure(1, &format!("up to {again} records a second time"));
    }
    reset(&format!("reset {topic}/1 --to 15 --reason x")).await.assert_failure(1, "up to 5 records");
    assert_eq!(
        (pipeline.stored_offset(0).await, pipeline.stored_offset(1).await),
        (20, 20),
        "nothing was changed"
    );

    // A reset to the current offset or a later one writes nothing again.
    reset(&format!("reset {topic} --to latest --reason x")).await.assert_success();

    reset(&format!("reset {topic}/1 --to 15 --write-again --reason x")).await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count(&format!("\"{topic}\"")).await, 45);

    // The flag is not needed if the table is empty.
    pipeline.schema.execute(&format!("DELETE FROM \"{topic}\"")).await;
    reset(&format!("reset {topic} --to earliest --reason x")).await.assert_success();
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

/// A generated key differs on each insert, so no row would be ignored.
async fn insert_ignore_without_a_usable_unique_index_does_not_make_a_reset_safe<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("ignores_nothing", 1).await;
    let topic = pipeline.topic.clone();
    let serial = if P::KIND == "sqlite" { "integer" } else { "serial" };
    let table = |seq: &str| {
        format!(
            "DROP TABLE {topic}; CREATE TABLE {topic} (id {serial} PRIMARY KEY, partition_id integer, seq bigint {seq}, note text, amount numeric(12,2));
             INSERT INTO {topic} (seq) VALUES (-1)"
        )
    };

    pipeline.schema.execute(&table("")).await;
    pipeline.sink_lines = "table.mode = \"insert-ignore\"".to_owned();
    pipeline.produce(5).await;
    // A row that another program wrote does not prevent the start.
    pipeline.run_until_end().await;

    let reset = ["reset", &topic, "--to", "earliest", "--reason", "x"];
    command_output(pipeline.command(&reset).run(TIMEOUT).await)
        .assert_failure(1, "up to 5 records a second time");

    let renamed =
        pipeline.config().replace(&format!("group = \"{topic}\""), &format!("group = \"{topic}-new\""));
    command_output(launch(&renamed, &["run", "--until-end"]).run(TIMEOUT).await)
        .assert_failure(3, "holds rows already");
    assert_eq!(pipeline.schema.count(&topic).await, 6);

    pipeline.schema.execute(&table("NOT NULL UNIQUE")).await;
    for _ in 0..2 {
        command_output(pipeline.command(&reset).run(TIMEOUT).await).assert_success();
        pipeline.run_until_end().await;
        assert_eq!(pipeline.schema.count(&topic).await, 6);
    }
}

mod keyless {
    use super::insert_ignore_without_a_usable_unique_index_does_not_make_a_reset_safe;

    crate::harness::on_all!(
        #[slow_on(mysql, sqlite)]
        insert_ignore_without_a_usable_unique_index_does_not_make_a_reset_safe
    );
}

/// Offsets are meaningful only for the cluster and the topic for which they were stored.
async fn reset_to_stored_is_refused_for_another_cluster_or_topic<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("kept_elsewhere", 2).await;
    pipeline.produce(5).await;
    pipeline.run_until_end().await;

    let keep = format!("reset {} --to stored --reason x", pipeline.topic);
    let keep: Vec<&str> = keep.split(' ').collect();
    for other in ["topic_id", "cluster_id"] {
        pipeline
            .schema
            .execute(&format!("CREATE TABLE kept AS SELECT {other} AS id FROM kafka_offsets"))
            .await;
        pipeline
            .schema
            .execute(&format!("UPDATE kafka_offsets SET {other} = 'other' WHERE partition_id = 1"))
            .await;
        let refused = command_output(launch(&pipeline.config(), &keep).run(TIMEOUT).await);
        refused.assert_failure(1, "belong to another cluster");
        let unchanged = format!("kafka_offsets WHERE {other} = 'other' AND state = 'ended'");
        assert_eq!(pipeline.schema.count(&unchanged).await, 1, "nothing was changed");
        pipeline
            .schema
            .execute(&format!("UPDATE kafka_offsets SET {other} = (SELECT max(id) FROM kept)"))
            .await;
        pipeline.schema.execute("DROP TABLE kept").await;
    }

    command_output(launch(&pipeline.config(), &keep).run(TIMEOUT).await).assert_success();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn suggested_command_continues_after_a_rename_on_sqlite() {
    let pipeline = MockPipeline::<Sqlite>::new("renamed", 50).await;
    pipeline.cli("run --until-end").await.assert_success();

    pipeline.schema.file.execute("ALTER TABLE orders RENAME TO orders_v2").await;
    pipeline.produce(50..60);
    let config = pipeline.config().replace("[sinks.s]\n", "[sinks.s]\ntable.table = \"orders_v2\"\n");

    let process = launch(&config, &["run"]).start();
    let commands = suggested_commands(&refused(&process).await);
    let status = async || command_output(launch(&config, &["status"]).run(TIMEOUT).await).assert_success();
    let is_suggested = async || status().await.contains(&commands[0]).then_some(());
    eventually(TIMEOUT, is_suggested).await;

    let start_over = commands[0].replace("stored", "earliest");
    run_in_shell(&config, &start_over).await.assert_failure(1, "up to 50 records a second time");
    let output = run_in_shell(&config, &commands[0]).await.assert_success();
    assert!(output.contains("s: orders: from orders to orders_v2"), "{output}");
    eventually_within(
        TIMEOUT,
        || pipeline.schema.file.count("(SELECT DISTINCT seq FROM orders_v2)"),
        |rows| *rows == 60,
    )
    .await;
    assert_eq!(pipeline.schema.file.count("orders_v2").await, 60);

    let clean = async || (!status().await.contains("sink differs")).then_some(());
    eventually(TIMEOUT, clean).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn manual_warns_that_the_reset_for_moving_the_producers_must_not_be_repeated() {
    let page = Page::read("docs/operations/moving.md").text;
    let (_, section) = page.split_once("### Moving the producers").expect("the heading");
    let reset = section.lines().find_map(|line| line.strip_prefix("$ ")).expect("a command");
    assert!(section.contains("Run this command only once"));

    let pipeline = MockPipeline::<Sqlite>::new("producers", 5).await;
    for expected_rows in [5, 10] {
        run_in_shell(&pipeline.config(), &reset.replace("shop", "s")).await.assert_success();
        pipeline.cli("run --until-end").await.assert_success();
        assert_eq!(pipeline.schema.file.count("orders").await, expected_rows);
    }
}

/// The partitions stop at a bad record, for a missing offset row, and for expired records.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn commands_suggested_for_stopped_partitions_lose_and_duplicate_nothing() {
    let mut pipeline = TestPipeline::new("proposed", 3).await;
    let topic = pipeline.topic.clone();
    pipeline.produce(10).await;
    pipeline.run_until_end().await;

    pipeline.kafka.produce(&topic, [Record::to(0).value("no object")]).await;
    pipeline.schema.execute("DELETE FROM kafka_offsets WHERE partition_id = 1").await;
    let expired = pipeline.records(2, 5);
    pipeline.kafka.produce(&topic, expired).await;
    pipeline.kafka.delete_records(&topic, 2, 15).await;
    pipeline.produce(5).await;

    let process = pipeline.run();
    let mut commands = Vec::new();
    for partition in 0..3 {
        let place = format!("{topic}/{partition}");
        let stops = move |line: &Line| line.text.contains(&place) && line.text.contains(" stopped: ");
        commands.push(suggested_commands(&process.wait_for_line(stops, TIMEOUT).await));
    }
    let [bad, missing, gone] = commands.as_slice() else { unreachable!() };
    let config = pipeline.config();

    // The record is still bad, so the partition stops at it again.
    run_in_shell(&config, &bad[0]).await.assert_success();
    let skip = bad.last().expect("a command");
    let skipped = async || (run_in_shell(&config, skip).await.code == 0).then_some(());
    eventually(TIMEOUT, skipped).await;
    // An operator would find this offset by looking at the rows.
    run_in_shell(&config, &missing[0].replace("OFFSET", "10")).await.assert_success();
    run_in_shell(&config, &gone[0]).await.assert_success();

    let table = format!("\"{topic}\"");
    let distinct = format!("(SELECT DISTINCT partition_id, seq FROM {table}) AS d");
    eventually_within(TIMEOUT, || pipeline.schema.count(&distinct), |rows| *rows == 45).await;
    assert_eq!(pipeline.schema.count(&table).await, 45);
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn suggested_command_reads_a_recreated_topic_from_its_beginning() {
    let mut pipeline = TestPipeline::new("made_anew", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;

    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 1, &[]).await;
    pipeline.produce(5).await;

    let process = pipeline.run();
    let line = process.wait_for_line(|line| line.text.contains("refused: topic id differs"), TIMEOUT).await;
    let commands = suggested_commands(&line);
    assert_eq!(commands.len(), 1, "{commands:?}");

    run_in_shell(&pipeline.config(), &commands[0]).await.assert_success();
    pipeline.wait_for_all_rows().await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn status_suggests_a_safe_reset_for_a_deleted_offset_row() {
    let mut pipeline = TestPipeline::new("row_deleted", 2).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;

    pipeline.schema.execute("DELETE FROM kafka_offsets WHERE partition_id = 1").await;
    let config = pipeline.config();
    let status = run_in_shell(&config, "oncesink status").await.assert_success();
    let line = status.lines().find(|line| line.contains(&format!("{}/1", pipeline.topic))).expect(&status);
    assert!(line.contains("  stopped  ") && line.contains("its row was deleted"), "{status}");

    let reset = status.lines().find_map(|line| Some(&line[line.find("oncesink reset")?..])).expect(&status);
    run_in_shell(&config, &reset.replace("OFFSET", "10")).await.assert_success();
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.wait_for_all_rows().await;
    assert!(!run_in_shell(&config, "oncesink status").await.assert_success().contains("stopped"));
}
