//! Topics that were deleted and created again, and rows that belong to others.

use std::time::{Duration, Instant};

use oncesink_test_support::kafka::{ApiKey, Kafka, KafkaCluster, KafkaOptions, Network};
use oncesink_test_support::{Servers, eventually_within};

use super::{
    column, command_with, end, ledger, numbered, rows_reach, run_command, says, seqs, stands_at, with_topic,
};
use crate::harness::{PATIENCE, TestPipeline};

/// Deletes the pipeline's topic, makes it again and fills it beyond the stored offset.
async fn create_again(pipeline: &TestPipeline, records: std::ops::Range<i64>) {
    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 1, &[]).await;
    pipeline.kafka.produce(&pipeline.topic, numbered(0, records)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn created_again_while_running_it_stops_and_a_reset_takes_over() {
    let mut pipeline = TestPipeline::new("recreated", 1).await;
    let other = pipeline.kafka.topic("healthy", 1).await;
    ledger(&pipeline, &other).await;
    pipeline.produce(100).await;
    let process = command_with(&with_topic(&pipeline, &other), &["run"]).start();
    stands_at(&pipeline, &pipeline.topic, 0, 100).await;

    create_again(&pipeline, 1000..1200).await;
    let began = Instant::now();
    // By the look at the topics' ids, or by the claim that follows when the group noticed first.
    let place = format!("{}/0", pipeline.topic);
    let halted = eventually_within(
        PATIENCE,
        || async {
            process
                .text()
                .lines()
                .find(|l| l.contains(&place) && l.contains("oncesink reset"))
                .map(str::to_owned)
        },
        Option::is_some,
    )
    .await
    .expect("a line");
    assert!(halted.contains("created again") || halted.contains("topic id differs"), "{halted}");
    assert!(began.elapsed() < Duration::from_secs(30), "noticed after {:?}", began.elapsed());

    // Nothing more is written, while the other topic flows.
    let standing: i64 =
        column(&pipeline, &pipeline.topic, 0, "last_offset").await.expect("a row").parse().expect("a number");
    pipeline.kafka.produce(&pipeline.topic, numbered(0, 1200..1300)).await;
    pipeline.kafka.produce(&other, numbered(0, 0..100)).await;
    rows_reach(&pipeline, &other, 100).await;
    assert_eq!(column(&pipeline, &pipeline.topic, 0, "last_offset").await, Some(standing.to_string()));
    // What the window let through is what stands between the stored offsets, and nothing below them.
    let written: Vec<i64> = (0..100).chain(1100..1000 + standing).collect();
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, written);

    run_command(&pipeline, &["reset", &pipeline.topic, "--reason", "the topic was made anew"]).await;
    let distinct = format!("SELECT count(DISTINCT seq) FROM \"{}\" WHERE seq >= 1000", pipeline.topic);
    eventually_within(PATIENCE, || pipeline.schema.value::<i64>(&distinct), |count| *count == 300).await;
    stands_at(&pipeline, &pipeline.topic, 0, 300).await;
    end(process).await;
}

/// librdkafka keeps to the leader with the highest epoch that it ever heard of, and epochs begin anew with a
/// topic.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn created_again_on_another_broker_it_is_fetched_from_there() {
    let cluster = KafkaCluster::start(KafkaOptions::three()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::between(kafka, Servers::shared().await.postgres(), "led_elsewhere", 1).await;
    // Any stalled client is replaced after twice this timeout. That must be well beyond the deadline of this test.
    pipeline.kafka_lines = format!("socket.timeout.ms = {}\n", PATIENCE.as_millis());
    let process = pipeline.run();
    pipeline.produce(10).await;
    pipeline.all_once().await;
    let former = cluster.broker(pipeline.kafka.leader(&pipeline.topic, 0).await);
    former.stop().await;
    eventually_within(
        PATIENCE,
        || pipeline.kafka.leader(&pipeline.topic, 0),
        |id| ![-1, former.id()].contains(id),
    )
    .await;
    former.restart().await;
    pipeline.produce(10).await;
    pipeline.all_once().await;

    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic_on(&pipeline.topic, &[former.id()]).await;
    says(&process, &["the topic was deleted and created again", "oncesink reset"]).await;
    run_command(&pipeline, &["reset", &pipeline.topic, "--reason", "the topic was made anew"]).await;
    pipeline.kafka.produce(&pipeline.topic, numbered(0, 1000..1100)).await;
    rows_reach(&pipeline, &pipeline.topic, 120).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, (0..20).chain(1000..1100).collect::<Vec<i64>>());
    end(process).await;
}

/// A real cluster leaves librdkafka with an outdated leader only now and then, so a proxy stalls the fetch.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_client_that_stalls_on_a_recreated_topic_is_replaced_before_its_timeout() {
    let mut pipeline = TestPipeline::new("recreated_stall", 1).await;
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    pipeline.kafka_lines = format!("socket.timeout.ms = {}\n", 2 * PATIENCE.as_millis());
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.all_once().await;

    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 1, &[]).await;
    says(&process, &["the topic was deleted and created again", "oncesink reset"]).await;
    pipeline.kafka.produce(&pipeline.topic, numbered(0, 1000..1005)).await;
    let _held = network.hold("oncesink", ApiKey::Fetch);
    run_command(&pipeline, &["reset", &pipeline.topic, "--reason", "the topic was recreated"]).await;
    says(&process, &["has fetched nothing from it", "creating a new client"]).await;
    rows_reach(&pipeline, &pipeline.topic, 15).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, (0..10).chain(1000..1005).collect::<Vec<i64>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn created_again_while_stopped_it_is_refused_and_nothing_is_touched_until_a_reset() {
    let mut pipeline = TestPipeline::new("refused", 1).await;
    pipeline.produce(100).await;
    pipeline.run_until_end().await;
    let epoch = column(&pipeline, &pipeline.topic, 0, "owner_epoch").await;
    create_again(&pipeline, 1000..1200).await;

    let process = pipeline.run();
    let reset = format!("oncesink reset ledger {} --to earliest --reason", pipeline.topic);
    says(&process, &[&format!("{}/0 refused", pipeline.topic), "topic id differs", &reset]).await;
    assert_eq!(column(&pipeline, &pipeline.topic, 0, "owner_epoch").await, epoch);
    assert_eq!(column(&pipeline, &pipeline.topic, 0, "last_offset").await.as_deref(), Some("100"));
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 100);

    run_command(&pipeline, &["reset", &pipeline.topic, "--reason", "the topic was made anew"]).await;
    rows_reach(&pipeline, &pipeline.topic, 300).await;
    stands_at(&pipeline, &pipeline.topic, 0, 200).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, (0..100).chain(1000..1200).collect::<Vec<i64>>());
    end(process).await;
}

/// The new log is no longer than what was read of the old one: by numbers alone everything is stored.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn created_again_it_is_not_at_its_end_for_a_run_until_the_end() {
    for protocol in ["classic", "consumer"] {
        let mut pipeline = TestPipeline::new(&format!("recreated_{protocol}"), 1).await;
        pipeline.kafka_lines = format!("\"group.protocol\" = \"{protocol}\"\n");
        pipeline.produce(100).await;
        pipeline.run_until_end().await;
        for count in [60, 100] {
            create_again(&pipeline, 1000..1000 + count).await;
            let (code, lines) = pipeline.command(&["run", "--until-end"]).run(PATIENCE).await;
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
            seqs(&pipeline, &pipeline.topic, 0).await,
            (0..100).chain(1000..1100).collect::<Vec<i64>>()
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_sink_in_the_group_is_refused_and_fences_nobody() {
    let mut pipeline = TestPipeline::new("second", 2).await;
    pipeline.produce(10).await;
    let healthy = pipeline.run();
    pipeline.all_once().await;
    let epochs = [
        column(&pipeline, &pipeline.topic, 0, "owner_epoch").await,
        column(&pipeline, &pipeline.topic, 1, "owner_epoch").await,
    ];

    let other = pipeline.config().replace("[sinks.ledger]", "[sinks.second]");
    let second = command_with(&other, &["run"]).start();
    let line = says(&second, &["refused", "sink differs", "oncesink reset second"]).await;
    let moved = if line.text.contains(&format!("{}/0 refused", pipeline.topic)) { 0 } else { 1 };
    assert_eq!(column(&pipeline, &pipeline.topic, moved, "owner_epoch").await, epochs[moved as usize]);
    assert_eq!(column(&pipeline, &pipeline.topic, moved, "state").await.as_deref(), Some("running"));
    // The partition that the first one kept flows on, and the other one comes back when the second sink has
    // left.
    let kept = 1 - moved;
    let more = pipeline.records(kept, 5);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    stands_at(&pipeline, &pipeline.topic, kept, 15).await;
    assert_eq!(column(&pipeline, &pipeline.topic, kept, "owner_epoch").await, epochs[kept as usize]);
    end(second).await;
    pipeline.produce(5).await;
    pipeline.all_once().await;
    end(healthy).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn another_cluster_is_refused() {
    let mut pipeline = TestPipeline::new("cluster", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute("UPDATE kafka_offsets SET cluster_id = 'another'").await;
    let epoch = column(&pipeline, &pipeline.topic, 0, "owner_epoch").await;
    pipeline.produce(5).await;
    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(PATIENCE).await;
    assert_eq!(code, 4, "{lines:#?}");
    assert!(lines.iter().any(|line| line.text.contains("cluster differs")), "{lines:#?}");
    assert_eq!(column(&pipeline, &pipeline.topic, 0, "owner_epoch").await, epoch);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 10);
}
