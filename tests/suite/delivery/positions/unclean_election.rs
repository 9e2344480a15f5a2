//! In an unclean election, a follower that lacks the end of the log becomes leader, and offsets are reused.
//!
//! The partition stops without writing the new records, whether the sink is running or starts later. The
//! message gives the offsets, a query for their rows, and the command to continue.

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::{Servers, eventually_within};

use super::{
    metric, numbered_records, offset_column, run_command, sequence_numbers, shut_down, wait_for_log,
    wait_for_offset, wait_for_rows, wait_for_stop,
};
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline};

/// Starts three brokers with two replicas of each partition. One replica suffices for a write, and a replica
/// that is out of sync may become the leader.
async fn start_cluster() -> KafkaCluster {
    let options = KafkaOptions::three()
        .set("default.replication.factor", "2")
        .set("min.insync.replicas", "1")
        .set("unclean.leader.election.enable", "true");
    KafkaCluster::start(options).await
}

/// Creates a pipeline whose rows also store the Kafka partition and offset of their record.
async fn pipeline_with_offset_columns(cluster: &KafkaCluster) -> TestPipeline {
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "unclean", 3).await;
    pipeline
        .schema
        .execute(&format!(
            "ALTER TABLE \"{}\" ADD kafka_partition integer, ADD kafka_offset bigint",
            pipeline.topic
        ))
        .await;
    pipeline.sink_lines =
        "table = { columns = { kafka_partition = \"partition\", kafka_offset = \"offset\" } }".into();
    pipeline
}

/// Produces offsets 60 to 99 of partition 0 while its follower is offline, and calls `read`. The leader is
/// then killed, and the follower restarts and becomes the leader.
async fn truncate_by_election(
    cluster: &KafkaCluster,
    pipeline: &mut TestPipeline,
    read: impl AsyncFnOnce(&TestPipeline),
) {
    let kept = pipeline.records(0, 60);
    pipeline.kafka.produce(&pipeline.topic, kept).await;

    let leader = cluster.broker(pipeline.kafka.leader(&pipeline.topic, 0).await);
    let follower = pipeline.kafka.followers(&pipeline.topic, 0).await;
    let follower = cluster.broker(*follower.first().expect("a follower"));
    follower.stop().await;
    let lost = [pipeline.records(0, 40), pipeline.records(1, 20), pipeline.records(2, 20)].concat();
    pipeline.kafka.produce(&pipeline.topic, lost).await;
    read(pipeline).await;

    leader.kill9();
    follower.restart().await;
    eventually_within(TIMEOUT, || pipeline.kafka.leader(&pipeline.topic, 0), |id| *id == follower.id()).await;
    assert_eq!(
        pipeline.kafka.high_watermark(&pipeline.topic, 0).await,
        60,
        "the new leader must lack offsets 60 to 99"
    );
}

/// Asserts that partition 0 has stopped with exactly the rows that were read before the truncation, and that
/// the other partitions continue.
async fn assert_only_truncated_partition_stopped(pipeline: &mut TestPipeline) {
    let reason = wait_for_stop(pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("the log was truncated") && reason.contains("offsets 60 to 99"), "{reason}");
    assert_eq!(sequence_numbers(pipeline, &pipeline.topic, 0).await, (0..100).collect::<Vec<i64>>());
    assert_eq!(pipeline.stored_offset(0).await, 100);

    let more = [pipeline.records(1, 5), pipeline.records(2, 5)].concat();
    pipeline.kafka.produce(&pipeline.topic, more).await;
    let expected = pipeline.produced_per_partition();
    for partition in [1, 2] {
        wait_for_offset(pipeline, &pipeline.topic, partition, expected[partition as usize]).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn truncation_stops_running_partition_until_operator_resets_it() {
    let cluster = start_cluster().await;
    let mut pipeline = pipeline_with_offset_columns(&cluster).await;
    let process = pipeline.run();

    truncate_by_election(&cluster, &mut pipeline, async |pipeline: &TestPipeline| {
        wait_for_rows(pipeline, &pipeline.topic, 140).await
    })
    .await;
    assert_eq!(pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 1000..1100)).await[0], 60);
    assert_only_truncated_partition_stopped(&mut pipeline).await;

    // The log gives the command to continue, and `status` gives a query for the rows of the lost records.
    let topic_partition = format!("{}/0", pipeline.topic);
    let command = format!("reset ledger {topic_partition} --to 60 --expect 100 --write-again");
    wait_for_log(
        &process,
        &[&format!("{topic_partition}@100 stopped"), "to list their rows: SELECT", &command],
    )
    .await;
    let status = run_command(&pipeline, &["status"]).await;
    let (_, query) = status.split_once("to list their rows: ").expect("a query");
    let (query, _) = query.split_once(" < 100").expect("its end");
    let query = format!("{query} < 100");
    let lost = format!("SELECT concat(seq) FROM ({query}) AS lost ORDER BY seq");
    let lost = pipeline.schema.texts(&lost).await;
    assert_eq!(lost, (60..100).map(|seq: i64| seq.to_string()).collect::<Vec<_>>());

    // The operator deletes those rows and runs the command.
    pipeline.schema.execute(&query.replace("SELECT *", "DELETE")).await;
    let options = ["--to", "60", "--expect", "100", "--write-again", "--reason", "the tail was lost"];
    run_command(&pipeline, &[&["reset", "ledger", &topic_partition], &options[..]].concat()).await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 160).await;
    assert_eq!(
        sequence_numbers(&pipeline, &pipeline.topic, 0).await,
        (0..60).chain(1000..1100).collect::<Vec<i64>>()
    );
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn truncation_is_detected_at_startup_regardless_of_log_length() {
    let cluster = start_cluster().await;
    let mut pipeline = pipeline_with_offset_columns(&cluster).await;
    truncate_by_election(&cluster, &mut pipeline, async |pipeline: &TestPipeline| {
        pipeline.run_until_end().await
    })
    .await;

    // New records reuse offsets 60 to 79, so the log still ends before the stored offset 100.
    assert_eq!(pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 1000..1020)).await[0], 60);
    let process = pipeline.run();
    assert_only_truncated_partition_stopped(&mut pipeline).await;
    shut_down(process).await;

    // The log now grows beyond the stored offset.
    assert_eq!(pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 1020..1100)).await[0], 80);
    let process = pipeline.run();
    wait_for_log(&process, &["stopped: the log was truncated"]).await;
    assert_only_truncated_partition_stopped(&mut pipeline).await;
    shut_down(process).await;

    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    assert_eq!(code, 4, "a truncated partition must not count as having reached its end: {lines:#?}");
}

/// The sink is killed as soon as it has stored the offset after a marker.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn truncation_is_detected_when_stored_offset_follows_transaction_marker() {
    let cluster = start_cluster().await;
    let mut pipeline = pipeline_with_offset_columns(&cluster).await;
    // The first transaction of a cluster needs all its brokers.
    let produce_aborted = async |pipeline: &TestPipeline, partition| {
        pipeline.kafka.produce_aborted(&pipeline.topic, [Record::to(partition).value("no JSON")]).await;
    };
    produce_aborted(&pipeline, 1).await;

    let read = async |pipeline: &TestPipeline| {
        let process = pipeline.run();
        produce_aborted(pipeline, 0).await;
        wait_for_offset(pipeline, &pipeline.topic, 0, 102).await;
        process.kill9();
    };

    truncate_by_election(&cluster, &mut pipeline, read).await;
    assert_eq!(pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 1000..1100)).await[0], 60);

    let process = pipeline.run();
    let reason = wait_for_stop(&pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("the log was truncated") && reason.contains("offsets 60 to 101"), "{reason}");
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, (0..100).collect::<Vec<i64>>());
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn truncation_is_detected_after_a_reset_of_a_stopped_sink() {
    let cluster = start_cluster().await;
    let mut pipeline = pipeline_with_offset_columns(&cluster).await;
    let read_and_reset = async |pipeline: &TestPipeline| {
        pipeline.run_until_end().await;
        pipeline.cli("reset @/0 --to 100 --reason test").await.assert_success();
    };
    truncate_by_election(&cluster, &mut pipeline, read_and_reset).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 1000..1100)).await;

    let process = pipeline.run();
    assert_only_truncated_partition_stopped(&mut pipeline).await;
    shut_down(process).await;
}

/// The frozen sink stays in its group, so it continues with the position that its client has.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn truncation_is_detected_after_a_reset_of_a_running_sink() {
    let cluster = start_cluster().await;
    let mut pipeline = pipeline_with_offset_columns(&cluster).await;
    pipeline.kafka_lines = format!("session.timeout.ms = {}\n", TIMEOUT.as_millis());
    let process = pipeline.run();
    let reset_and_freeze = async |pipeline: &TestPipeline| {
        wait_for_rows(pipeline, &pipeline.topic, 140).await;
        pipeline.cli("reset @/0 --to 100 --reason test").await.assert_success();
        let state = || offset_column(pipeline, &pipeline.topic, 0, "state");
        eventually_within(TIMEOUT, state, |state| state.as_deref() == Some("running")).await;
        let running = || metric(&process, &["oncesink_partition_state{", "state=\"running\""]);
        eventually_within(TIMEOUT, running, |running| *running == Some(3.0)).await;
        process.freeze();
    };
    truncate_by_election(&cluster, &mut pipeline, reset_and_freeze).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 1000..1100)).await;

    process.thaw();
    assert_only_truncated_partition_stopped(&mut pipeline).await;
    shut_down(process).await;
}

/// In both scenarios, a bad record stops its partition and the operator skips it.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn skip_distinguishes_leader_change_from_truncation() {
    let cluster = start_cluster().await;
    let bad_record = || vec![Record::to(0).value("no JSON")];
    let skip = async |pipeline: &TestPipeline, offset: &str| {
        let topic_partition = format!("{}/0", pipeline.topic);
        run_command(
            pipeline,
            &["skip", "ledger", &topic_partition, "--expect", offset, "--reason", "no JSON"],
        )
        .await;
    };

    // The bad record is the first under a new leader that has the complete log, so the partition continues.
    let mut pipeline = pipeline_with_offset_columns(&cluster).await;
    let process = pipeline.run();
    let before = pipeline.records(0, 10);
    pipeline.kafka.produce(&pipeline.topic, before).await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 10).await;

    let leader = cluster.broker(pipeline.kafka.leader(&pipeline.topic, 0).await);
    leader.stop().await;
    eventually_within(TIMEOUT, || pipeline.kafka.leader(&pipeline.topic, 0), |id| *id != leader.id()).await;
    leader.restart().await;
    assert_eq!(
        pipeline.kafka.produce(&pipeline.topic, bad_record()).await,
        [10],
        "the bad record must be the first under the new leader"
    );
    wait_for_stop(&pipeline, &pipeline.topic, 0).await;

    let after = pipeline.records(0, 10);
    pipeline.kafka.produce(&pipeline.topic, after).await;
    skip(&pipeline, "10").await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 21).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, (0..20).collect::<Vec<i64>>());
    shut_down(process).await;

    // The new leader lacks records that were already read, so the partition stops again.
    let mut pipeline = pipeline_with_offset_columns(&cluster).await;
    let process = pipeline.run();
    let read_and_stop = async |pipeline: &TestPipeline| {
        wait_for_rows(pipeline, &pipeline.topic, 140).await;
        assert_eq!(pipeline.kafka.produce(&pipeline.topic, bad_record()).await, [100]);
        wait_for_stop(pipeline, &pipeline.topic, 0).await;
    };
    truncate_by_election(&cluster, &mut pipeline, read_and_stop).await;

    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 1000..1100)).await;
    skip(&pipeline, "100").await;
    let reason = wait_for_stop(&pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("the log was truncated") && reason.contains("offsets 60 to 100"), "{reason}");
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, (0..100).collect::<Vec<i64>>());
    shut_down(process).await;
}
