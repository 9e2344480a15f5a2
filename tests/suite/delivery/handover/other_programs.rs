//! Another program has committed offsets in the sink's own consumer group.

use oncesink_test_support::process::Process;

use super::{RUN_UNTIL_END, assert_exit, command_with_config, write_as_other_program};
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, before_trigger, on_all};

on_all!(
    #[slow_on(postgres, mysql)]
    a_reset_overrides_only_the_offsets_that_it_has_seen
);

const PAYMENTS: &str = "table = { sql = 'UPDATE totals SET n = n + 1 WHERE id = :partition_id', \
                        unknown_fields = 'ignore' }";
const UPSERT: &str = "table = { mode = 'upsert', key_from = 'value', delete = 'none' }";
const REFUSAL: &str = "another program has committed offsets in that group";

async fn commit<P: TestDatabase>(pipeline: &TestPipeline<P>, offsets: &[(i32, i64)]) {
    pipeline.kafka.commit_offsets(&pipeline.topic, &pipeline.topic, offsets).await;
}

async fn wait_for_log(process: &Process, text: &'static str) -> String {
    process.wait_for_line(move |line| line.text.contains(text), TIMEOUT).await.text
}

/// Creates four payments, of which another consumer of the sink's group has read three.
async fn payments(stem: &str, balance: i64) -> TestPipeline {
    let mut pipeline = TestPipeline::new(stem, 1).await;
    let table =
        format!("CREATE TABLE totals (id integer, n bigint); INSERT INTO totals VALUES (0, {balance})");
    pipeline.schema.execute(&table).await;
    pipeline.produce(4).await;
    commit(&pipeline, &[(0, 3)]).await;

    pipeline.sink_lines = PAYMENTS.to_owned();
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn no_option_lifts_the_refusal_of_a_first_start_but_a_takeover_does() {
    let mut pipeline = payments("inherited", 3).await;
    let takeover = format!("start = \"group:{}\"", pipeline.topic);
    assert_exit(pipeline.command(&["check"]), 3, &[REFUSAL, "/0 at 3", &takeover, "--to earliest"]).await;

    for option in ["into_rows = 'accept'\nmirror_offsets = false", "start = 'latest'"] {
        pipeline.sink_lines = format!("{option}\n{PAYMENTS}");
        pipeline.cli("run --until-end").await.assert_failure(3, REFUSAL);
    }

    pipeline.sink_lines = format!("{takeover}\n{PAYMENTS}");
    let config = pipeline.config().replace("group = \"", "group = \"new_");
    assert_exit(command_with_config(&config, RUN_UNTIL_END), 0, &[]).await;
    assert_eq!(pipeline.schema.number("SELECT n FROM totals").await, 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_past_another_program_needs_consent_unless_the_target_is_empty() {
    let mut pipeline = payments("visited", 0).await;
    let reset = "reset ledger @ --to earliest --reason tool";
    pipeline.cli(reset).await.assert_failure(1, "another program has read it");

    pipeline.sink_lines.clear();
    pipeline.cli("reset ledger @ --to earliest --dry-run").await.assert_success();

    pipeline.sink_lines = PAYMENTS.to_owned();
    pipeline.cli(&format!("{reset} --write-again")).await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.number("SELECT n FROM totals").await, 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_offset_at_the_beginning_of_its_partition_is_no_evidence() {
    let mut pipeline = TestPipeline::new("unvisited", 2).await;
    pipeline.produce(5).await;
    pipeline.kafka.delete_records(&pipeline.topic, 1, 3).await;
    commit(&pipeline, &[(0, 0), (1, 3)]).await;

    pipeline.run_until_end().await;
    assert_eq!(pipeline.count().await, 7);
}

async fn a_reset_overrides_only_the_offsets_that_it_has_seen<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("overridden", 1).await;
    pipeline.sink_lines = "mirror_offsets = false".to_owned();
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.produce(10).await;
    commit(&pipeline, &[(0, 12)]).await;

    // Neither a dry run nor a refused reset overrides anything.
    pipeline.cli("reset ledger @ --to stored --dry-run").await.assert_success();
    pipeline.cli("reset ledger @/0 --to 10 --expect 3 --reason tool").await.assert_failure(1, "");
    assert_exit(pipeline.command(&["check"]), 3, &["/0 at 12 (stored: 10)", "--to 12", "--to stored"]).await;

    let reset = pipeline.cli("reset ledger @ --to stored --reason tool").await.assert_success();
    assert!(reset.contains("overrides offset 12"), "{reset}");
    pipeline.cli("check").await.assert_success();

    write_as_other_program(&pipeline, &pipeline.topic, 0, 10..15).await;
    assert_exit(pipeline.command(RUN_UNTIL_END), 4, &["from 10 to 15"]).await;
    pipeline.cli("reset ledger @/0 --to 15 --reason consumer").await.assert_success();
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_overtaken_partition_stops_and_a_pause_does_not_erase_the_evidence() {
    let mut pipeline = TestPipeline::new("overtaken", 2).await;
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    pipeline.produce(5).await;
    commit(&pipeline, &[(0, 8)]).await;

    pipeline.cli("pause ledger @/0 --reason test").await.assert_success();
    pipeline.cli("run --until-end").await.assert_failure(4, "paused");
    assert_eq!(pipeline.stored_offsets().await, [5, 10]);
    pipeline.cli("resume ledger @/0").await.assert_success();

    let process = pipeline.run();
    let stop = wait_for_log(&process, "from 5 to 8").await;
    assert!(stop.contains("which loses any") && stop.contains("which repeats any"), "{stop}");
    let shows_both = |status: &String| status.contains("/0 --to 8") && status.contains("--to stored");
    let status = async || pipeline.cli("status").await.out;
    oncesink_test_support::eventually_within(TIMEOUT, status, shows_both).await;

    pipeline.cli("reset ledger @ --to stored --reason tool").await.assert_success();
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn upserts_continue_behind_another_program_unless_a_trigger_would_fire_again() {
    let mut pipeline = TestPipeline::new("overtaken_upserts", 1).await;
    let table = pipeline.topic.clone();
    pipeline.schema.execute(&format!("ALTER TABLE {table} ADD PRIMARY KEY (partition_id, seq)")).await;
    pipeline.sink_lines = UPSERT.to_owned();
    pipeline.run_until_end().await;

    pipeline.produce(5).await;
    commit(&pipeline, &[(0, 5)]).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.count().await, 5);

    let add = "NEW.amount = OLD.amount + NEW.amount";
    let trigger = before_trigger::<oncesink_test_support::postgres::Schema>("adds", "UPDATE", &table, add);
    pipeline.schema.execute(&trigger).await;
    pipeline.produce(5).await;
    commit(&pipeline, &[(0, 10)]).await;
    pipeline.cli("check").await.assert_failure(3, "/0 at 10 (stored: 5)");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_later_match_that_another_program_has_read_stops_alone() {
    let mut pipeline = TestPipeline::new("matched", 1).await;
    let (table, later) = (pipeline.topic.clone(), format!("{}-later", pipeline.topic));
    pipeline.sink_lines = format!("table.table = '{table}'");
    let config =
        pipeline.config().replace(&format!("topics = [\"{table}\"]"), &format!("topics = ['^{table}']"));
    assert_exit(command_with_config(&config, RUN_UNTIL_END), 0, &[]).await;

    pipeline.produce(3).await;
    pipeline.kafka.create_topic(&later, 1, &[]).await;
    let records = pipeline.records(0, 5);
    pipeline.kafka.produce(&later, records).await;
    pipeline.kafka.commit_offsets(&table, &later, &[(0, 5)]).await;

    assert_exit(command_with_config(&config, &["check"]), 3, &[REFUSAL]).await;
    assert_exit(command_with_config(&config, RUN_UNTIL_END), 4, &[REFUSAL]).await;
    assert_eq!(pipeline.count().await, 3);
}
