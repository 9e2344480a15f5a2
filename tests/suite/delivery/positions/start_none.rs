//! With `start = "none"`, only `reset` gives a topic its first position.

use oncesink_test_support::eventually_within;

use super::{
    FAST_METADATA_REFRESH, command_with_config, config_with_topic, create_table, numbered_records,
    offset_column, sequence_numbers, shut_down, wait_for_log, wait_for_offset,
};
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, command_output, on_all};

on_all!(
    #[slow_on(postgres, mysql)]
    a_sink_without_offsets_waits_for_a_reset
);

const NONE: &str = "start = 'none'";
const REASON: &str = "and start is";
const COST: &str = "duplicates no row of this target, but can bring back older values and deleted rows if a key \
                    is in several partitions or topics";

/// Runs a command line with this configuration, and asserts that it succeeds.
async fn operate(config: &str, line: &str) {
    let command = command_with_config(config, &Vec::from_iter(line.split(' ')));
    command_output(command.run(TIMEOUT).await).assert_success();
}

async fn a_sink_without_offsets_waits_for_a_reset<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("none", 2).await;
    pipeline.sink_lines = NONE.to_owned();
    pipeline.produce(10).await;

    pipeline.cli("check").await.assert_failure(3, REASON);
    pipeline.cli("run --until-end").await.assert_failure(3, "backups.md#recovering-lost-offsets");
    pipeline.cli("reset ledger @ --reason first").await.assert_failure(2, "--to");
    let status = pipeline.cli("status").await.out;
    assert!(status.contains("stopped") && status.contains(REASON), "{status}");
    assert!(status.contains(&format!("{COST}, run: oncesink reset")), "{status}");

    let process = pipeline.run();
    let line = wait_for_log(&process, &[REASON, COST]).await;
    assert_eq!(pipeline.schema.count("kafka_offsets").await, 0);

    let (_, reset) = line.text.split_once("run: oncesink ").expect("a command");
    let (reset, _) = reset.split_once(" --reason").expect("a reason");
    pipeline.cli(&format!("{reset} --reason first")).await.assert_success();
    pipeline.wait_for_all_rows().await;
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_added_topic_waits_while_stored_topics_and_their_new_partitions_run() {
    let mut pipeline = TestPipeline::new("none_added", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;

    // The table of the added topic has a row, for which a first start would be refused.
    let added = pipeline.kafka.topic("none_later", 1).await;
    create_table(&pipeline, &added).await;
    pipeline.schema.execute(&format!("INSERT INTO \"{added}\" (partition_id, seq) VALUES (0, -1)")).await;
    pipeline.kafka.produce(&added, numbered_records(0, 0..3)).await;
    pipeline.kafka.grow(&pipeline.topic, 2).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(1, 0..5)).await;

    pipeline.sink_lines = NONE.to_owned();
    let config = config_with_topic(&pipeline, &added);
    for (arguments, code) in [(&["check"][..], 3), (&["run", "--until-end"], 4)] {
        command_output(command_with_config(&config, arguments).run(TIMEOUT).await)
            .assert_failure(code, REASON);
    }
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 1).await, [0, 1, 2, 3, 4]);
    assert_eq!(offset_column(&pipeline, &added, 0, "last_offset").await, None);

    let process = command_with_config(&config, &["run"]).start();
    wait_for_log(&process, &[&format!("{added}/0 stopped"), REASON]).await;
    operate(&config, &format!("reset ledger {added} --to earliest --write-again --reason new")).await;
    wait_for_offset(&pipeline, &added, 0, 3).await;
    assert_eq!(sequence_numbers(&pipeline, &added, 0).await, [-1, 0, 1, 2]);
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn later_matches_are_read_once_the_first_matches_have_positions() {
    let mut pipeline = TestPipeline::new("none_pattern", 1).await;
    let table = pipeline.topic.clone();
    pipeline.kafka_lines = FAST_METADATA_REFRESH.to_owned();
    pipeline.sink_lines = format!("{NONE}\ntable.table = '{table}'");
    let config =
        pipeline.config().replace(&format!("topics = [\"{table}\"]"), &format!("topics = ['^{table}-']"));

    let [first, second, later] = ["a", "b", "c"].map(|suffix| format!("{table}-{suffix}"));
    let create = async |topic: &str, first_seq: i64| {
        pipeline.kafka.create_topic(topic, 1, &[]).await;
        pipeline.kafka.produce(topic, numbered_records(0, first_seq..first_seq + 2)).await;
    };
    create(&first, 0).await;
    create(&second, 2).await;

    // The position of one match must not make the other look like a later topic.
    operate(&config, &format!("reset ledger {first} --to earliest --reason first")).await;
    let process = command_with_config(&config, &["run"]).start();
    wait_for_offset(&pipeline, &first, 0, 2).await;
    wait_for_log(&process, &[&format!("{second}/0 stopped"), REASON]).await;
    assert_eq!(pipeline.schema.count("oncesink_topics").await, 1);

    operate(&config, &format!("reset ledger {second} --to earliest --write-again --reason first")).await;
    wait_for_offset(&pipeline, &second, 0, 2).await;

    create(&later, 4).await;
    eventually_within(TIMEOUT, || pipeline.count(), |count| *count >= 6).await;
    assert_eq!(sequence_numbers(&pipeline, &table, 0).await, [0, 1, 2, 3, 4, 5]);
    shut_down(process).await;
}
