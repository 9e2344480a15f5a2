//! The situations in which a reply is lost, each with its one right result. Only the command under test goes
//! through the proxy; the preparations do not.

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::{Servers, eventually_within, free_port};

use super::lost_replies::{Run, assert_no_wrong_advice};
use super::{RUN, copy, output_topic, relay};
use crate::delivery::handover::{member, written_by};
use crate::harness::{PATIENCE, Rig, row};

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
    pub(super) async fn play(self, run: &Run) {
        let rig = async || Rig::new("lost_reply", 2).await;
        match self {
            Self::StartByTime => start_by_time(rig().await, run).await,
            Self::ResetToTime => reset_to_time(rig().await, run).await,
            Self::Status => status(rig().await, run).await,
            Self::Restart => restart(rig().await, run, "").await,
            Self::RestartWithConsumerProtocol => {
                restart(rig().await, run, "group.protocol = 'consumer'").await
            }
            Self::Takeover => takeover(rig().await, run).await,
            Self::OldGroupHasMember => old_group_has_member(rig().await, run).await,
            Self::ConnectInOwnGroup => connect_in_own_group(rig().await, run).await,
            Self::OnlyBadRecords => only_bad_records(rig().await, run).await,
            Self::CheckSessionTimeout => check_session_timeout(rig().await, run).await,
            Self::CheckTransactions => check_transactions(rig().await, run).await,
            Self::CopyTopic => copy_topic(rig().await, run).await,
            Self::OutputWasWritten => output_was_written(rig().await, run).await,
            Self::Relay => relay_events(rig().await, run).await,
            Self::Login => login(run).await,
        }
    }
}

/// Gives each partition five records from before [`START`], and then ten that belong in the table.
async fn produce_around_start(rig: &mut Rig) {
    let old =
        |partition| (0..5).map(move |_| Record::to(partition).value(row(partition, -1)).timestamp(1_000));
    rig.kafka.produce(&rig.topic, old(0).chain(old(1))).await;
    rig.produce(10).await;
}

async fn start_by_time(mut rig: Rig, run: &Run) {
    produce_around_start(&mut rig).await;
    rig.sink_lines = format!("start = '{START}'");
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| rig.command(RUN), 0, "").await;
    rig.each_once().await;
}

async fn reset_to_time(mut rig: Rig, run: &Run) {
    produce_around_start(&mut rig).await;
    rig.sink_lines = "start = 'latest'".to_owned();
    rig.run_until_end().await;
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| rig.command(&["reset", &rig.topic, "--to", START, "--reason", "test"]), 0, "").await;
    assert_eq!(rig.stored_all().await, [5, 5]);
}

async fn status(mut rig: Rig, run: &Run) {
    rig.produce(10).await;
    rig.run_until_end().await;
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| rig.command(&["status"]), 0, &rig.topic).await;
}

/// A sink continues from stored offsets, mirrors them, and keeps running until after the loss.
async fn restart(mut rig: Rig, run: &Run, kafka_lines: &str) {
    (rig.kafka_lines, rig.sink_lines) = (kafka_lines.to_owned(), "mirror_offsets = true".to_owned());
    rig.produce(10).await;
    rig.run_until_end().await;
    rig.brokers = run.proxy(&rig.brokers);
    let process = rig.run();
    rig.produce(10).await;
    run.wait_for_loss().await;
    rig.produce(10).await;
    rig.all_once().await;
    let group = rig.kafka.group_offsets(&rig.topic);
    eventually_within(PATIENCE, || group.of(&rig.topic, 2), |found| *found == Some(vec![30, 30])).await;
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
    assert_no_wrong_advice(&process.text());
}

/// Another group has written part of each partition. Returns its name.
async fn prepare_takeover(rig: &mut Rig) -> String {
    let old = format!("connect-{}", rig.topic);
    rig.sink_lines = format!("start = 'group:{old}'");
    rig.produce(10).await;
    written_by(rig, &old, 0, 0..6).await;
    written_by(rig, &old, 1, 0..3).await;
    old
}

async fn takeover(mut rig: Rig, run: &Run) {
    prepare_takeover(&mut rig).await;
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| rig.command(RUN), 0, "").await;
    rig.each_once().await;
}

async fn old_group_has_member(mut rig: Rig, run: &Run) {
    let old = prepare_takeover(&mut rig).await;
    let _member = member(&rig, &old, "classic").await;
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| rig.command(RUN), 3, "still has").await;
    assert_eq!(rig.schema.count("kafka_offsets").await, 0);
}

async fn connect_in_own_group(mut rig: Rig, run: &Run) {
    rig.sink_lines = "mirror_offsets = true".to_owned();
    rig.produce(10).await;
    let _member = member(&rig, &rig.topic, "classic").await;
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| rig.command(RUN), 3, "Kafka Connect").await;
    assert_eq!(rig.schema.count("kafka_offsets").await, 0);
}

/// The start is refused, because the sink would skip every record.
async fn only_bad_records(mut rig: Rig, run: &Run) {
    rig.sink_lines = "on_bad_record = 'skip'".to_owned();
    rig.kafka.produce(&rig.topic, (0..60).map(|n| Record::to(n % 2).value("not JSON"))).await;
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| rig.command(&["run"]), 3, "not JSON").await;
    assert_eq!(rig.schema.count("kafka_offsets").await, 0);
}

async fn check_session_timeout(mut rig: Rig, run: &Run) {
    rig.kafka_lines = "session.timeout.ms = 500".to_owned();
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| rig.command(&["check"]), 3, "session.timeout.ms = 500").await;
}

async fn check_transactions(mut rig: Rig, run: &Run) {
    rig.kafka.create_topic(&output_topic(&rig), 1, &[]).await;
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| copy(&rig, &["check"]), 0, "transaction log").await;
}

async fn published(rig: &Rig) -> Vec<String> {
    rig.kafka.wait_decided(&output_topic(rig)).await;
    let records = rig.kafka.read_committed(&output_topic(rig)).await;
    records.iter().map(|record| record.value_text().to_owned()).collect()
}

async fn copy_topic(mut rig: Rig, run: &Run) {
    rig.kafka.create_topic(&output_topic(&rig), 1, &[]).await;
    let records = rig.records(0, 10);
    rig.kafka.produce(&rig.topic, records).await;
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| copy(&rig, RUN), 0, "").await;
    assert_eq!(published(&rig).await, Vec::from_iter((0..10).map(|seq| row(0, seq))));
}

/// The group has no offsets, so everything might be copied a second time. The start is refused.
async fn output_was_written(mut rig: Rig, run: &Run) {
    rig.kafka.create_topic(&output_topic(&rig), 1, &[]).await;
    rig.kafka.produce(&output_topic(&rig), [Record::to(0).value("earlier")]).await;
    rig.produce(10).await;
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| copy(&rig, RUN), 3, "offsets.retention.minutes").await;
    assert_eq!(published(&rig).await, ["earlier"]);
}

async fn relay_events(mut rig: Rig, run: &Run) {
    rig.kafka.create_topic(&output_topic(&rig), 1, &[]).await;
    rig.brokers = run.proxy(&rig.brokers);
    run.expect(|| relay(&rig, &["migrate"]), 0, "").await;
    rig.schema
        .execute(
            "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload)
             VALUES ('order', '1', 'paid', '1'), ('order', '1', 'paid', '2'), ('order', '1', 'paid', '3')",
        )
        .await;
    run.expect(|| relay(&rig, RUN), 0, "").await;
    assert_eq!(published(&rig).await, ["1", "2", "3"]);
    assert_eq!(rig.schema.count("oncesink_outbox").await, 0);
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
    let mut rig = Rig::between(kafka, Servers::shared().await.postgres(), "lost_login", 1).await;
    rig.produce(10).await;
    rig.kafka_lines =
        "security.protocol = 'sasl_plaintext'\nsasl.mechanism = 'PLAIN'\nsasl.username = 'app'\nsasl.password = 'test'"
            .to_owned();
    rig.brokers = run.proxy(&format!("localhost:{port}"));
    let (code, text) = super::outcome(rig.command(RUN)).await;
    assert_eq!(code, 0, "{text}");
    assert_no_wrong_advice(&text);
    rig.each_once().await;
}
