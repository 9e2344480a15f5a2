//! In an unclean election, a follower that lacks the end of the log becomes leader, and offsets are reused.
//!
//! The partition stops without writing the new records, whether the sink is running or starts later. The
//! message gives the offsets, a query for their rows, and the command to continue.

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::{Servers, eventually_within};

use super::{column, end, numbered, rows_reach, run_command, says, seqs, stands_at, stops};
use crate::harness::{PATIENCE, TestDatabase, TestPipeline};

/// Three brokers, of which two have each partition; one of them is enough to write, and to lead.
async fn cluster() -> KafkaCluster {
    let options = KafkaOptions::three()
        .set("default.replication.factor", "2")
        .set("min.insync.replicas", "1")
        .set("unclean.leader.election.enable", "true");
    KafkaCluster::start(options).await
}

/// A ledger whose rows tell their records.
async fn ledger(cluster: &KafkaCluster) -> TestPipeline {
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline = TestPipeline::between(kafka, Servers::shared().await.postgres(), "unclean", 3).await;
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
async fn lose_the_tail(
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
    eventually_within(PATIENCE, || pipeline.kafka.leader(&pipeline.topic, 0), |id| *id == follower.id())
        .await;
    assert_eq!(pipeline.kafka.high_watermark(&pipeline.topic, 0).await, 60, "the tail is lost");
}

/// The partition has stopped, with all that was read before and nothing else, and the others flow on.
async fn is_stopped(pipeline: &mut TestPipeline) {
    let reason = stops(pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("the log was truncated") && reason.contains("offsets 60 to 99"), "{reason}");
    assert_eq!(seqs(pipeline, &pipeline.topic, 0).await, (0..100).collect::<Vec<i64>>());
    assert_eq!(pipeline.stored(0).await, 100);
    let more = [pipeline.records(1, 5), pipeline.records(2, 5)].concat();
    pipeline.kafka.produce(&pipeline.topic, more).await;
    let expected = pipeline.produced_each();
    for partition in [1, 2] {
        stands_at(pipeline, &pipeline.topic, partition, expected[partition as usize]).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_sink_stops_the_partition_and_a_person_finds_the_rows_and_goes_on() {
    let cluster = cluster().await;
    let mut pipeline = ledger(&cluster).await;
    let process = pipeline.run();
    lose_the_tail(&cluster, &mut pipeline, async |pipeline: &TestPipeline| {
        rows_reach(pipeline, &pipeline.topic, 140).await
    })
    .await;
    assert_eq!(pipeline.kafka.produce(&pipeline.topic, numbered(0, 1000..1100)).await[0], 60);
    is_stopped(&mut pipeline).await;

    let place = format!("{}/0", pipeline.topic);
    let command = format!("reset ledger {place} --to 60 --expect 100 --write-again");
    says(&process, &[&format!("{place}@100 stopped"), "to list their rows: SELECT", &command]).await;
    let status = run_command(&pipeline, &["status"]).await;
    let (_, listed) = status.split_once("to list their rows: ").expect("a query");
    let (listed, _) = listed.split_once(" < 100").expect("its end");
    let listed = format!("{listed} < 100");
    let lost = format!("SELECT concat(seq) FROM ({listed}) AS lost ORDER BY seq");
    let lost = pipeline.schema.texts(&lost).await;
    assert_eq!(lost, (60..100).map(|seq: i64| seq.to_string()).collect::<Vec<_>>());

    pipeline.schema.execute(&listed.replace("SELECT *", "DELETE")).await;
    let order = ["--to", "60", "--expect", "100", "--write-again", "--reason", "the tail was lost"];
    run_command(&pipeline, &[&["reset", "ledger", &place], &order[..]].concat()).await;
    stands_at(&pipeline, &pipeline.topic, 0, 160).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, (0..60).chain(1000..1100).collect::<Vec<i64>>());
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_sink_that_is_started_later_stops_the_partition_while_the_log_is_shorter_and_when_it_is_longer() {
    let cluster = cluster().await;
    let mut pipeline = ledger(&cluster).await;
    lose_the_tail(&cluster, &mut pipeline, async |pipeline: &TestPipeline| pipeline.run_until_end().await)
        .await;
    // Offsets 60 to 79 are others already.
    assert_eq!(pipeline.kafka.produce(&pipeline.topic, numbered(0, 1000..1020)).await[0], 60);
    let process = pipeline.run();
    is_stopped(&mut pipeline).await;
    end(process).await;

    assert_eq!(pipeline.kafka.produce(&pipeline.topic, numbered(0, 1020..1100)).await[0], 80);
    let process = pipeline.run();
    says(&process, &["stopped: the log was truncated"]).await;
    is_stopped(&mut pipeline).await;
    end(process).await;

    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(PATIENCE).await;
    assert_eq!(code, 4, "as long as what was read, and not at its end: {lines:#?}");
}

/// Aborted records and markers bring the sink no leader epoch: it asks for one, at its end and while it runs.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_sink_that_is_started_later_misses_a_tail_that_ended_in_a_transactions_marker() {
    let cluster = cluster().await;
    let mut pipeline = ledger(&cluster).await;
    // The first transaction of a cluster needs all its brokers.
    let aborted = async |pipeline: &TestPipeline, partition| {
        pipeline.kafka.produce_aborted(&pipeline.topic, [Record::to(partition).value("no JSON")]).await;
    };
    aborted(&pipeline, 1).await;
    let has_epoch =
        async |pipeline: &TestPipeline| column(pipeline, &pipeline.topic, 0, "leader_epoch").await.is_some();
    let read = async |pipeline: &TestPipeline| {
        aborted(pipeline, 0).await;
        pipeline.run_until_end().await;
        assert_eq!(pipeline.stored(0).await, 102);
        assert!(has_epoch(pipeline).await, "behind a sink that ended");
        let process = pipeline.run();
        aborted(pipeline, 0).await;
        stands_at(pipeline, &pipeline.topic, 0, 104).await;
        eventually_within(PATIENCE, || has_epoch(pipeline), |has| *has).await;
        process.kill9();
    };
    lose_the_tail(&cluster, &mut pipeline, read).await;
    assert_eq!(pipeline.kafka.produce(&pipeline.topic, numbered(0, 1000..1100)).await[0], 60);
    let process = pipeline.run();
    let reason = stops(&pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("the log was truncated") && reason.contains("offsets 60 to 103"), "{reason}");
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, (0..100).collect::<Vec<i64>>());
    end(process).await;
}

/// Both after a bad record that stopped its partition: a leader that is merely new, and one that lacks what
/// was read.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn skipping_a_record_raises_no_alarm_about_a_new_leader_and_hides_no_lost_tail() {
    let cluster = cluster().await;
    let bad = || vec![Record::to(0).value("no JSON")];
    let skip = async |pipeline: &TestPipeline, offset: &str| {
        let place = format!("{}/0", pipeline.topic);
        run_command(pipeline, &["skip", "ledger", &place, "--expect", offset, "--reason", "no JSON"]).await;
    };

    let mut pipeline = ledger(&cluster).await;
    let process = pipeline.run();
    let before = pipeline.records(0, 10);
    pipeline.kafka.produce(&pipeline.topic, before).await;
    stands_at(&pipeline, &pipeline.topic, 0, 10).await;
    let leader = cluster.broker(pipeline.kafka.leader(&pipeline.topic, 0).await);
    leader.stop().await;
    eventually_within(PATIENCE, || pipeline.kafka.leader(&pipeline.topic, 0), |id| *id != leader.id()).await;
    leader.restart().await;
    assert_eq!(
        pipeline.kafka.produce(&pipeline.topic, bad()).await,
        [10],
        "the first record under its leader"
    );
    stops(&pipeline, &pipeline.topic, 0).await;
    let behind = pipeline.records(0, 10);
    pipeline.kafka.produce(&pipeline.topic, behind).await;
    skip(&pipeline, "10").await;
    stands_at(&pipeline, &pipeline.topic, 0, 21).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, (0..20).collect::<Vec<i64>>());
    end(process).await;

    let mut pipeline = ledger(&cluster).await;
    let process = pipeline.run();
    let read_and_stop = async |pipeline: &TestPipeline| {
        rows_reach(pipeline, &pipeline.topic, 140).await;
        assert_eq!(pipeline.kafka.produce(&pipeline.topic, bad()).await, [100]);
        stops(pipeline, &pipeline.topic, 0).await;
    };
    lose_the_tail(&cluster, &mut pipeline, read_and_stop).await;
    pipeline.kafka.produce(&pipeline.topic, numbered(0, 1000..1100)).await;
    skip(&pipeline, "100").await;
    let reason = stops(&pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("the log was truncated") && reason.contains("offsets 60 to 100"), "{reason}");
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, (0..100).collect::<Vec<i64>>());
    end(process).await;
}
