//! Tests that a sink refuses offsets that belong to a deleted topic, to another sink or to another cluster.

use std::time::Duration;

use oncesink_test_support::kafka::{ApiKey, Kafka, KafkaCluster, KafkaOptions, Network};
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::{Servers, Stopwatch, eventually_within};

use super::{
    command_with_config, config_with_topic, create_table, numbered_records, offset_column, run_command,
    sequence_numbers, shut_down, wait_for_log, wait_for_offset, wait_for_rows,
};
use crate::harness::{TIMEOUT, TestPipeline, before_trigger};

/// Deletes the pipeline's topic, creates it again, and produces records with these sequence numbers.
async fn recreate_topic(pipeline: &TestPipeline, records: std::ops::Range<i64>) {
    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 1, &[]).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, records)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn topic_recreated_while_running_stops_until_reset() {
    let mut pipeline = TestPipeline::new("recreated", 1).await;
    let other = pipeline.kafka.topic("healthy", 1).await;
    create_table(&pipeline, &other).await;
    pipeline.produce(100).await;
    let process = command_with_config(&config_with_topic(&pipeline, &other), &["run"]).start();
    wait_for_offset(&pipeline, &pipeline.topic, 0, 100).await;

    recreate_topic(&pipeline, 1000..1200).await;
    let started = Stopwatch::start();
    // Either the periodic check of the topic ids detects this, or the claim after a rebalance does.
    let topic_partition = format!("{}/0", pipeline.topic);
    let halted = eventually_within(
        TIMEOUT,
        || async {
            process
                .text()
                .lines()
                .find(|line| line.contains(&topic_partition) && line.contains("oncesink reset"))
                .map(str::to_owned)
        },
        Option::is_some,
    )
    .await
    .expect("a line");
    assert!(halted.contains("created again") || halted.contains("topic id differs"), "{halted}");
    assert!(started.elapsed() < Duration::from_secs(30), "noticed after {:?}", started.elapsed());

    // Nothing of the new topic is written, while the other topic continues.
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 1200..1300)).await;
    pipeline.kafka.produce(&other, numbered_records(0, 0..100)).await;
    wait_for_rows(&pipeline, &other, 100).await;
    assert_eq!(pipeline.stored_offset(0).await, 100);
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, Vec::from_iter(0..100));

    assert!(!process.text().contains("--to OFFSET"), "{}", process.text());

    run_command(&pipeline, &["reset", &pipeline.topic, "--reason", "the topic was made anew"]).await;
    let distinct = format!("SELECT count(DISTINCT seq) FROM \"{}\" WHERE seq >= 1000", pipeline.topic);
    eventually_within(TIMEOUT, || pipeline.schema.value::<i64>(&distinct), |count| *count == 300).await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 300).await;
    shut_down(process).await;
}

/// The consumer reads the new topic before the periodic check can notice it. The sink then depends on one
/// line of librdkafka's log, whose text this test pins.
#[tokio::test(flavor = "multi_thread")]
async fn no_record_of_a_recreated_topic_is_written_before_the_periodic_check() {
    let mut pipeline = TestPipeline::new("recreated_unseen", 1).await;
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    pipeline.kafka_lines =
        format!("socket.timeout.ms = {0}\nsession.timeout.ms = {0}\n", TIMEOUT.as_millis());
    pipeline.produce(100).await;
    let process = pipeline.command(&["run"]).env("RUST_LOG", "debug").start();
    pipeline.wait_for_all_rows().await;

    // Only the client of the periodic checks polls the end offsets, and its other requests wait behind this
    // one. The frozen consumer does not see that the topic is missing, so it starts no rebalance.
    let held = network.hold("oncesink", ApiKey::ListOffsets);
    held.wait_until_caught().await;
    process.freeze();
    recreate_topic(&pipeline, 1000..1300).await;
    process.thaw();

    let has_read_new_topic =
        async || process.text().contains("the id of its topic has changed") || pipeline.count().await > 100;
    eventually_within(TIMEOUT, has_read_new_topic, |has_read| *has_read).await;
    held.release();
    wait_for_log(&process, &["created again", "oncesink reset"]).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, Vec::from_iter(0..100));
    assert!(!process.text().contains("changed id from"), "librdkafka's lines must stay hidden");

    run_command(&pipeline, &["reset", &pipeline.topic, "--reason", "the topic was recreated"]).await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 300).await;
    let expected = Vec::from_iter((0..100).chain(1000..1300));
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, expected);
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_logged_reset_leaves_no_partition_stopped_if_the_new_topic_has_fewer() {
    let mut pipeline = TestPipeline::new("recreated_smaller", 3).await;
    pipeline.produce(3).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    recreate_topic(&pipeline, 1000..1002).await;
    let line = wait_for_log(&process, &["deleted and created again", "oncesink reset"]).await;
    let (_, reset) = line.text.split_once("run: oncesink ").expect("a command");
    let (reset, _) = reset.split_once(" --reason").expect("a reason");
    let status = pipeline.cli("status").await.out;
    assert!(status.contains(reset), "{reset}\n{status}");

    pipeline.cli(&format!("{reset} --reason recreated")).await.assert_success();
    wait_for_offset(&pipeline, &pipeline.topic, 0, 2).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, [0, 1, 2, 1000, 1001]);
    eventually_within(TIMEOUT, async || pipeline.cli("status --check").await.code, |code| *code == 0).await;
    shut_down(process).await;
}

/// A refused claim forgets the stored offset, and here it usually precedes the check of the topic ids.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_last_advice_for_a_recreated_topic_writes_all_its_records() {
    let mut pipeline = TestPipeline::new("recreated_late", 1).await;
    pipeline.produce(3).await;

    // Unlike a plain run, this one keeps a refused topic. It lasts until the other topic is written.
    let other = pipeline.kafka.topic("waiting", 1).await;
    create_table(&pipeline, &other).await;
    pipeline.kafka.produce(&other, numbered_records(0, 0..1)).await;
    let retry = "RAISE serialization_failure";
    pipeline.schema.execute(&before_trigger::<Schema>("waits", "INSERT", &other, retry)).await;
    let process = command_with_config(&config_with_topic(&pipeline, &other), &["run", "--until-end"]).start();
    wait_for_offset(&pipeline, &pipeline.topic, 0, 3).await;

    recreate_topic(&pipeline, 1000..1002).await;
    let fence =
        format!("UPDATE kafka_offsets SET owner_epoch = owner_epoch + 1 WHERE topic = '{}'", pipeline.topic);
    pipeline.schema.execute(&fence).await;
    let line = wait_for_log(&process, &["created again: its id was", "oncesink reset"]).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 4);

    let (_, reset) = line.text.split_once("run: oncesink ").expect("a command");
    let (reset, _) = reset.split_once(" --reason").expect("a reason");
    pipeline.cli(&format!("{reset} --reason recreated")).await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, [0, 1, 2, 1000, 1001]);
}

/// librdkafka keeps the leader with the highest epoch that it has seen, but the epochs of a recreated topic
/// start again at 0.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn topic_recreated_on_another_broker_is_read_after_reset() {
    let cluster = KafkaCluster::start(KafkaOptions::three()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "led_elsewhere", 1).await;
    // Any stalled client is replaced after twice this timeout. That must be well beyond the deadline of this
    // test.
    pipeline.kafka_lines = format!("socket.timeout.ms = {}\n", TIMEOUT.as_millis());
    let process = pipeline.run();
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;

    // A leader change raises the epoch of the old topic.
    let former_leader = cluster.broker(pipeline.kafka.leader(&pipeline.topic, 0).await);
    former_leader.stop().await;
    eventually_within(
        TIMEOUT,
        || pipeline.kafka.leader(&pipeline.topic, 0),
        |id| ![-1, former_leader.id()].contains(id),
    )
    .await;
    former_leader.restart().await;
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;

    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic_on(&pipeline.topic, &[former_leader.id()]).await;
    wait_for_log(&process, &["the topic was deleted and created again", "oncesink reset"]).await;
    run_command(&pipeline, &["reset", &pipeline.topic, "--reason", "the topic was made anew"]).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 1000..1100)).await;
    wait_for_rows(&pipeline, &pipeline.topic, 120).await;
    assert_eq!(
        sequence_numbers(&pipeline, &pipeline.topic, 0).await,
        (0..20).chain(1000..1100).collect::<Vec<i64>>()
    );
    shut_down(process).await;
}

/// A real cluster leaves librdkafka with an outdated leader only now and then, so a proxy stalls the fetch.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_client_that_stalls_on_a_recreated_topic_is_replaced_before_its_timeout() {
    let mut pipeline = TestPipeline::new("recreated_stall", 1).await;
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    pipeline.kafka_lines = format!("socket.timeout.ms = {}\n", 2 * TIMEOUT.as_millis());
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 1, &[]).await;
    wait_for_log(&process, &["the topic was deleted and created again", "oncesink reset"]).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 1000..1005)).await;

    let _held = network.hold("oncesink", ApiKey::Fetch);
    run_command(&pipeline, &["reset", &pipeline.topic, "--reason", "the topic was recreated"]).await;
    wait_for_log(&process, &["has fetched nothing from it", "creating a new client"]).await;
    wait_for_rows(&pipeline, &pipeline.topic, 15).await;
    assert_eq!(
        sequence_numbers(&pipeline, &pipeline.topic, 0).await,
        (0..10).chain(1000..1005).collect::<Vec<i64>>()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn topic_recreated_between_runs_is_refused_until_reset() {
    let mut pipeline = TestPipeline::new("refused", 1).await;
    pipeline.produce(100).await;
    pipeline.run_until_end().await;
    let epoch = offset_column(&pipeline, &pipeline.topic, 0, "owner_epoch").await;
    recreate_topic(&pipeline, 1000..1200).await;

    let process = pipeline.run();
    let reset = format!("oncesink reset ledger {} --to earliest --reason", pipeline.topic);
    wait_for_log(&process, &[&format!("{}/0 refused", pipeline.topic), "topic id differs", &reset]).await;
    assert_eq!(offset_column(&pipeline, &pipeline.topic, 0, "owner_epoch").await, epoch);
    assert_eq!(offset_column(&pipeline, &pipeline.topic, 0, "last_offset").await.as_deref(), Some("100"));
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 100);

    run_command(&pipeline, &["reset", &pipeline.topic, "--reason", "the topic was made anew"]).await;
    wait_for_rows(&pipeline, &pipeline.topic, 300).await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 200).await;
    assert_eq!(
        sequence_numbers(&pipeline, &pipeline.topic, 0).await,
        (0..100).chain(1000..1200).collect::<Vec<i64>>()
    );
    shut_down(process).await;
}

/// The new log ends at or before the stored offset, so the offsets alone suggest that everything is written.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn until_end_does_not_treat_recreated_topic_as_complete() {
    for protocol in ["classic", "consumer"] {
        let mut pipeline = TestPipeline::new(&format!("recreated_{protocol}"), 1).await;
        pipeline.kafka_lines = format!("\"group.protocol\" = \"{protocol}\"\n");
        pipeline.produce(100).await;
        pipeline.run_until_end().await;

        for count in [60, 100] {
            recreate_topic(&pipeline, 1000..1000 + count).await;
            let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
            assert_eq!(code, 4, "{protocol}: {lines:#?}");
            assert!(
                lines.iter().any(|line| line.text.contains("topic id differs")),
                "{protocol}: {lines:#?}"
            );
        }
        assert_eq!(pipeline.schema.count(&pipeline.topic).await, 100);

        run_command(&pipeline, &["reset", &pipeline.topic, "--reason", "the topic was made anew"]).await;
        pipeline.run_until_end().await;
        assert_eq!(
            sequence_numbers(&pipeline, &pipeline.topic, 0).await,
            (0..100).chain(1000..1100).collect::<Vec<i64>>()
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn second_sink_in_group_is_refused_without_fencing_the_first() {
    let mut pipeline = TestPipeline::new("second", 2).await;
    pipeline.produce(10).await;
    let healthy = pipeline.run();
    pipeline.wait_for_all_rows().await;
    let epochs = [
        offset_column(&pipeline, &pipeline.topic, 0, "owner_epoch").await,
        offset_column(&pipeline, &pipeline.topic, 1, "owner_epoch").await,
    ];

    let other = pipeline.config().replace("[sinks.ledger]", "[sinks.second]");
    let second = command_with_config(&other, &["run"]).start();
    wait_for_log(&second, &["refused", "sink differs", "oncesink reset second"]).await;

    // The first sink keeps both partitions.
    pipeline.produce(5).await;
    pipeline.wait_for_all_rows().await;
    for (partition, epoch) in (0..).zip(epochs) {
        assert_eq!(offset_column(&pipeline, &pipeline.topic, partition, "owner_epoch").await, epoch);
    }

    shut_down(second).await;
    pipeline.produce(5).await;
    pipeline.wait_for_all_rows().await;
    shut_down(healthy).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn offsets_from_another_cluster_are_refused() {
    let mut pipeline = TestPipeline::new("cluster", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute("UPDATE kafka_offsets SET cluster_id = 'another'").await;
    let epoch = offset_column(&pipeline, &pipeline.topic, 0, "owner_epoch").await;
    pipeline.produce(5).await;

    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    assert_eq!(code, 4, "{lines:#?}");
    assert!(lines.iter().any(|line| line.text.contains("cluster differs")), "{lines:#?}");
    assert_eq!(offset_column(&pipeline, &pipeline.topic, 0, "owner_epoch").await, epoch);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 10);
}
