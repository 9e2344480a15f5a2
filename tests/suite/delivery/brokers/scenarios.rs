//! Provides the scenarios in which a reply is lost. Each checks its expected result. Only the command under
//! test goes through the proxy, and the setup does not.

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::{Servers, eventually_within, free_port};

use super::lost_replies::{Run, assert_no_wrong_advice};
use super::{RUN, copy_command, output_topic, published, relay_command};
use crate::delivery::handover::{join_as_connect, write_as_other_program};
use crate::harness::{TIMEOUT, TestPipeline, row};

const START: &str = "2020-01-01T00:00:00Z";
pub(super) const START_MS: i64 = 1_577_836_800_000;

#[derive(Clone, Copy, Debug)]
pub(super) enum Scenario {
    StartByTime,
    ResetToTime,
    Status,
    Restart,
    RestartWithConsumerProtocol,
    Takeover,
    OldGroupHasMember,
    ConnectInOwnGroup,
    OnlyBadRecords,
    CheckSessionTimeout,
    CheckTransactions,
    CopyTopic,
    OutputWasWritten,
    Relay,
    Login,
}

impl Scenario {
    pub(super) async fn execute(self, run: &Run) {
        let pipeline = async || TestPipeline::new("lost_reply", 2).await;
        match self {
            Self::StartByTime => start_by_time(pipeline().await, run).await,
            Self::ResetToTime => reset_to_time(pipeline().await, run).await,
            Self::Status => status(pipeline().await, run).await,
            Self::Restart => restart(pipeline().await, run, "").await,
            Self::RestartWithConsumerProtocol => {
                restart(pipeline().await, run, "group.protocol = 'consumer'").await
            }
            Self::Takeover => takeover(pipeline().await, run).await,
            Self::OldGroupHasMember => old_group_has_member(pipeline().await, run).await,
            Self::ConnectInOwnGroup => connect_in_own_group(pipeline().await, run).await,
            Self::OnlyBadRecords => only_bad_records(pipeline().await, run).await,
            Self::CheckSessionTimeout => check_session_timeout(pipeline().await, run).await,
            Self::CheckTransactions => check_transactions(pipeline().await, run).await,
            Self::CopyTopic => copy_topic(pipeline().await, run).await,
            Self::OutputWasWritten => output_was_written(pipeline().await, run).await,
            Self::Relay => relay_events(pipeline().await, run).await,
            Self::Login => login(run).await,
        }
    }
}

/// Gives each partition five records from before [`START`], and then ten that belong in the table.
async fn produce_around_start(pipeline: &mut TestPipeline) {
    let old_records =
        |partition| (0..5).map(move |_| Record::to(partition).value(row(partition, -1)).timestamp(1_000));
    pipeline.kafka.produce(&pipeline.topic, old_records(0).chain(old_records(1))).await;
    pipeline.produce(10).await;
}

async fn start_by_time(mut pipeline: TestPipeline, run: &Run) {
    produce_around_start(&mut pipeline).await;
    pipeline.sink_lines = format!("start = '{START}'");

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| pipeline.command(RUN), 0, "").await;
    pipeline.assert_exactly_once().await;
}

async fn reset_to_time(mut pipeline: TestPipeline, run: &Run) {
    produce_around_start(&mut pipeline).await;
    pipeline.sink_lines = "start = 'latest'".to_owned();
    pipeline.run_until_end().await;

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| pipeline.command(&["reset", &pipeline.topic, "--to", START, "--reason", "test"]), 0, "")
        .await;
    assert_eq!(pipeline.stored_offsets().await, [5, 5]);
}

async fn status(mut pipeline: TestPipeline, run: &Run) {
    pipeline.produce(10).await;
    pipeline.run_until_end().await;

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| pipeline.command(&["status"]), 0, &pipeline.topic).await;
}

/// A sink continues from stored offsets, mirrors them, and keeps running until after the loss.
async fn restart(mut pipeline: TestPipeline, run: &Run, kafka_lines: &str) {
    pipeline.kafka_lines = kafka_lines.to_owned();
    pipeline.produce(10).await;
    pipeline.run_until_end().await;

    pipeline.brokers = run.proxy(&pipeline.brokers);
    let process = pipeline.run();
    pipeline.produce(10).await;
    run.wait_for_loss().await;
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;

    let group = pipeline.kafka.group_offsets(&pipeline.topic);
    eventually_within(TIMEOUT, || group.of(&pipeline.topic, 2), |found| *found == Some(vec![30, 30])).await;

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    assert_no_wrong_advice(&process.text());
}

/// Sets up another consumer group that has written part of each partition, and returns its name.
async fn prepare_takeover(pipeline: &mut TestPipeline) -> String {
    let old_group = format!("connect-{}", pipeline.topic);
    pipeline.sink_lines = format!("start = 'group:{old_group}'");
    pipeline.produce(10).await;
    write_as_other_program(pipeline, &old_group, 0, 0..6).await;
    write_as_other_program(pipeline, &old_group, 1, 0..3).await;
    old_group
}

async fn takeover(mut pipeline: TestPipeline, run: &Run) {
    prepare_takeover(&mut pipeline).await;

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| pipeline.command(RUN), 0, "").await;
    pipeline.assert_exactly_once().await;
}

async fn old_group_has_member(mut pipeline: TestPipeline, run: &Run) {
    let old_group = prepare_takeover(&mut pipeline).await;
    let _member = join_as_connect(&pipeline, &old_group, "classic").await;

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| pipeline.command(RUN), 3, "still has").await;
    assert_eq!(pipeline.schema.count("kafka_offsets").await, 0);
}

async fn connect_in_own_group(mut pipeline: TestPipeline, run: &Run) {
    pipeline.run_until_end().await;
    pipeline.produce(10).await;
    let _member = join_as_connect(&pipeline, &pipeline.topic, "classic").await;

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| pipeline.command(RUN), 3, "Kafka Connect").await;
    assert_eq!(pipeline.count().await, 0);
}

/// The start is refused, because the sink would skip every record.
async fn only_bad_records(mut pipeline: TestPipeline, run: &Run) {
    pipeline.sink_lines = "on_bad_record = 'skip'".to_owned();
    pipeline.kafka.produce(&pipeline.topic, (0..60).map(|n| Record::to(n % 2).value("not JSON"))).await;

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| pipeline.command(&["run"]), 3, "not JSON").await;
    assert_eq!(pipeline.schema.count("kafka_offsets").await, 0);
}

async fn check_session_timeout(mut pipeline: TestPipeline, run: &Run) {
    pipeline.kafka_lines = "session.timeout.ms = 500".to_owned();

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| pipeline.command(&["check"]), 3, "session.timeout.ms = 500").await;
}

async fn check_transactions(mut pipeline: TestPipeline, run: &Run) {
    pipeline.kafka.create_topic(&output_topic(&pipeline), 1, &[]).await;

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| copy_command(&pipeline, &["check"]), 0, "transaction log").await;
}

async fn copy_topic(mut pipeline: TestPipeline, run: &Run) {
    pipeline.kafka.create_topic(&output_topic(&pipeline), 1, &[]).await;
    let records = pipeline.records(0, 10);
    pipeline.kafka.produce(&pipeline.topic, records).await;

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| copy_command(&pipeline, RUN), 0, "").await;
    assert_eq!(published(&pipeline).await, Vec::from_iter((0..10).map(|seq| row(0, seq))));
}

/// The group has no offsets, so everything might be copied a second time. The start is refused.
async fn output_was_written(mut pipeline: TestPipeline, run: &Run) {
    pipeline.kafka.create_topic(&output_topic(&pipeline), 1, &[]).await;
    pipeline.kafka.produce(&output_topic(&pipeline), [Record::to(0).value("earlier")]).await;
    pipeline.produce(10).await;

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| copy_command(&pipeline, RUN), 3, "offsets.retention.minutes").await;
    assert_eq!(published(&pipeline).await, ["earlier"]);
}

async fn relay_events(mut pipeline: TestPipeline, run: &Run) {
    pipeline.kafka.create_topic(&output_topic(&pipeline), 1, &[]).await;

    pipeline.brokers = run.proxy(&pipeline.brokers);
    run.expect(|| relay_command(&pipeline, &["migrate"]), 0, "").await;
    pipeline
        .schema
        .execute(
            "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload)
             VALUES ('order', '1', 'paid', '1'), ('order', '1', 'paid', '2'), ('order', '1', 'paid', '3')",
        )
        .await;
    run.expect(|| relay_command(&pipeline, RUN), 0, "").await;
    assert_eq!(published(&pipeline).await, ["1", "2", "3"]);
    assert_eq!(pipeline.schema.count("oncesink_outbox").await, 0);
}

/// A lost reply during the login is not mistaken for a wrong password.
async fn login(run: &Run) {
    let port = free_port();
    let options = KafkaOptions::one()
        .listener("SASL", port)
        .set("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT")
        .set("listener.name.sasl.sasl.enabled.mechanisms", "PLAIN")
        .set(
            "listener.name.sasl.plain.sasl.jaas.config",
            "org.apache.kafka.common.security.plain.PlainLoginModule required user_app=\"test\";",
        );

    let cluster = KafkaCluster::start(options).await;
    let kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "lost_login", 1).await;
    pipeline.produce(10).await;
    pipeline.kafka_lines =
        "security.protocol = 'sasl_plaintext'\nsasl.mechanism = 'PLAIN'\nsasl.username = 'app'\nsasl.password = 'test'"
            .to_owned();

    pipeline.brokers = run.proxy(&format!("localhost:{port}"));
    let (code, text) = super::run_to_exit(pipeline.command(RUN)).await;
    assert_eq!(code, 0, "{text}");
    assert_no_wrong_advice(&text);
    pipeline.assert_exactly_once().await;
}
