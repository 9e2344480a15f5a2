//! Mirrored offsets show that a sink has run, although its database has no offsets.

use oncesink_test_support::eventually_within;
use oncesink_test_support::process::Process;
use oncesink_test_support::scrape::Http;

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, command_output, drop_internal_tables, on_all};

on_all!(
    #[slow_on(postgres, mysql)]
    a_mirroring_sink_starts_over_only_if_that_is_harmless
);

const REFUSAL: &str = "The sink has run before";

async fn lose_offsets<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    drop_internal_tables(&pipeline.schema).await;
    pipeline.cli("migrate").await.assert_success();
}

async fn wait_for_log(process: &Process, text: &'static str) -> String {
    process.wait_for_line(move |line| line.text.contains(text), TIMEOUT).await.text
}

async fn a_mirroring_sink_starts_over_only_if_that_is_harmless<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("remirrored", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    lose_offsets(&pipeline).await;

    pipeline.sink_lines = "into_rows = 'accept'".to_owned();
    pipeline.cli("run --until-end").await.assert_failure(3, &format!("{}/0 at 10", pipeline.topic));

    // An empty table allows only a start that leads to the same position as the first one.
    pipeline.schema.execute(&format!("DELETE FROM \"{}\"", pipeline.topic)).await;
    for start in ["latest", "group:other"] {
        pipeline.sink_lines = format!("start = '{start}'");
        pipeline.cli("run --until-end").await.assert_failure(3, REFUSAL);
    }
    pipeline.cli("check").await.assert_failure(3, "yet, the position is at the offsets of group \"other\"");

    pipeline.sink_lines.clear();
    pipeline.cli("check").await.assert_success();
    pipeline.cli("reset ledger @ --to earliest --dry-run").await.assert_success();

    pipeline.sink_lines = "start = '2020-01-01T00:00:00Z'".to_owned();
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn upserts_do_not_bring_back_an_erased_row_without_consent() {
    let mut pipeline = TestPipeline::new("reupserted", 1).await;
    let table = pipeline.topic.clone();
    pipeline.schema.execute(&format!("ALTER TABLE {table} ADD PRIMARY KEY (partition_id, seq)")).await;
    let upsert = "table = { mode = 'upsert', key_from = 'value', delete = 'none' }";
    pipeline.sink_lines = upsert.to_owned();
    pipeline.produce(10).await;
    pipeline.run_until_end().await;

    pipeline.schema.execute(&format!("DELETE FROM {table} WHERE seq = 3")).await;
    lose_offsets(&pipeline).await;
    pipeline.cli("run --until-end").await.assert_failure(3, REFUSAL);
    pipeline.cli("reset ledger @ --to earliest --reason lost").await.assert_failure(1, "add --write-again");

    // No message suggests the reset that has just been refused.
    pipeline.sink_lines = format!("start = 'none'\n{upsert}");
    for command in ["check", "status"] {
        let shown = pipeline.cli(command).await;
        assert!(!shown.out.contains("--to earliest"), "{}", shown.out);
    }
    assert_eq!(pipeline.count().await, 9);

    pipeline.cli("reset ledger @ --to earliest --write-again --reason lost").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.count().await, 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mirrored_offset_of_zero_shows_that_the_sink_has_run() {
    let mut pipeline = TestPipeline::new("mirrored_zero", 1).await;
    pipeline.run_until_end().await;
    lose_offsets(&pipeline).await;
    pipeline.produce(3).await;

    pipeline.sink_lines = "start = 'latest'".to_owned();
    pipeline.cli("run --until-end").await.assert_failure(3, "/0 at 0");

    pipeline.sink_lines += "\nmirror_offsets = false";
    pipeline.run_until_end().await;
    assert_eq!(pipeline.stored_offsets().await, [3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_from_before_a_later_match_reads_that_topic_again() {
    let mut pipeline = TestPipeline::new("restored", 1).await;
    let table = pipeline.topic.clone();
    pipeline.sink_lines = format!("table.table = '{table}'");
    let config =
        pipeline.config().replace(&format!("topics = [\"{table}\"]"), &format!("topics = ['^{table}']"));
    pipeline.produce(10).await;
    let records = pipeline.records(0, 5);
    let run = async || {
        let command = pipeline.command(&["run", "--until-end"]).file("oncesink.toml", &config);
        command_output(command.run(TIMEOUT).await).assert_success();
    };
    run().await;

    let later = format!("{table}-later");
    pipeline.kafka.create_topic(&later, 1, &[]).await;
    pipeline.kafka.produce(&later, records).await;
    run().await;

    let restore = format!(
        "DELETE FROM {table} WHERE seq >= 10; DELETE FROM kafka_offsets WHERE topic = '{later}';
         DELETE FROM oncesink_topics WHERE topic = '{later}'"
    );
    pipeline.schema.execute(&restore).await;
    assert_eq!(pipeline.count().await, 10);

    run().await;
    assert_eq!(pipeline.count().await, 15);
}

/// The second process has passed its startup checks before the loss, and has never had the partition.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_standby_process_does_not_take_a_loss_for_a_first_start() {
    for (option, reason) in [("", REFUSAL), ("start = 'none'", "and start is")] {
        let mut pipeline = TestPipeline::new("standby", 1).await;
        pipeline.produce(10).await;
        pipeline.run_until_end().await;

        pipeline.sink_lines = option.to_owned();
        let owner = pipeline.run();
        wait_for_log(&owner, "1 partition claimed").await;
        let standby = pipeline.run();
        let probes = Http::of(&standby).await;
        eventually_within(TIMEOUT, || probes.get("/readyz"), |(code, _)| *code == 200).await;

        lose_offsets(&pipeline).await;
        pipeline.produce(5).await;
        owner.terminate();
        assert!(wait_for_log(&standby, "/0 stopped").await.contains(reason), "{}", standby.text());
        assert_eq!(pipeline.count().await, 10);

        // Neither process has changed the evidence for the next start.
        standby.terminate();
        assert_eq!(standby.wait_exit(TIMEOUT).await, 0);
        pipeline.cli("run --until-end").await.assert_failure(3, reason);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refreshed_clone_continues_after_the_reset_of_the_staging_recipe() {
    let mut pipeline = TestPipeline::new("staging", 1).await;
    pipeline.sink_lines = "start = 'none'".to_owned();

    for refresh in 1..=2 {
        pipeline.produce(10).await;
        lose_offsets(&pipeline).await;
        pipeline.cli("reset ledger @ --to latest --reason staging").await.assert_success();

        pipeline.produce(5).await;
        pipeline.run_until_end().await;
        assert_eq!(pipeline.count().await, 5 * refresh);
    }
}
