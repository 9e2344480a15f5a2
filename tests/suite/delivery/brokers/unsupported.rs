//! Tests brokers that do not support a request, and a group coordinator that does not answer a join.

use oncesink_test_support::Stopwatch;
use oncesink_test_support::kafka::{ApiKey, Loss, Reply};
use oncesink_test_support::process::Launch;

use super::{
    CLIENT, RUN, behind_proxy, command_with_section, copy_command, output_topic, relay_command,
    run_successfully, run_to_exit,
};
use crate::harness::{TIMEOUT, TestPipeline};

/// Both `check` and `run` must exit with 3 and print this text.
async fn assert_refused(launch: impl Fn(&[&str]) -> Launch, expected_text: &str) {
    for command in ["check", "run"] {
        let (code, text) = run_to_exit(launch(&[command])).await;
        assert!(code == 3 && text.contains(expected_text), "{command} exited with {code}:\n{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_consumer_protocol_is_refused_on_older_brokers() {
    let mut pipeline = TestPipeline::new("old_protocol", 1).await;
    pipeline.kafka_lines = "group.protocol = 'consumer'".to_owned();

    // Kafka 2.8 does not know the request, and Kafka 3.9 offers only its preview.
    for highest in [None, Some(0)] {
        let network = behind_proxy(&mut pipeline);
        network.limit_versions(CLIENT, ApiKey::ConsumerGroupHeartbeat, highest);
        assert_refused(|args| pipeline.command(args), "do not support group.protocol = \"consumer\"").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn brokers_without_transactions_are_refused_as_a_target() {
    let mut pipeline = TestPipeline::new("no_transactions", 1).await;
    pipeline.kafka.create_topic(&output_topic(&pipeline), 1, &[]).await;
    assert_eq!(run_to_exit(relay_command(&pipeline, &["migrate"])).await.0, 0);
    let network = behind_proxy(&mut pipeline);
    for api in [ApiKey::AddPartitionsToTxn, ApiKey::EndTxn, ApiKey::TxnOffsetCommit] {
        network.limit_versions(CLIENT, api, None);
    }

    assert_refused(
        |args| copy_command(&pipeline, args),
        "do not implement AddPartitionsToTxn, EndTxn, TxnOffsetCommit.",
    )
    .await;
    assert_refused(|args| relay_command(&pipeline, args), "do not implement AddPartitionsToTxn, EndTxn.")
        .await;

    // A sink into a database needs no transactions in Kafka.
    let mut pipeline = TestPipeline::new("no_transactions", 1).await;
    pipeline.brokers = network.bootstrap();
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_unanswered_first_join_is_reported_and_retried_within_a_minute() {
    let mut pipeline = TestPipeline::new("silent_join", 1).await;
    pipeline.produce(5).await;
    let network = behind_proxy(&mut pipeline);
    network.lose_reply(
        CLIENT,
        Reply { api: ApiKey::JoinGroup, containing: Vec::new(), nth: 1 },
        Loss::Swallow,
    );

    let process = pipeline.run();
    let began = Stopwatch::start();
    let is_warning = |text: &str| text.contains("WARN") && text.contains("has not been able to join yet");
    process.wait_for_line(move |line| is_warning(&line.text), TIMEOUT).await;
    pipeline.wait_for_all_rows().await;
    assert!(began.elapsed().as_secs() < 60, "{:?}", began.elapsed());
}

#[tokio::test(flavor = "multi_thread")]
async fn brokers_without_describe_configs_can_be_written_to() {
    let mut pipeline = TestPipeline::new("no_configs", 1).await;
    pipeline.produce(5).await;
    let network = behind_proxy(&mut pipeline);
    network.limit_versions(CLIENT, ApiKey::DescribeConfigs, None);
    let topic = &pipeline.topic;
    let output = output_topic(&pipeline);
    pipeline.kafka.create_topic(&output, 1, &[]).await;
    let sink = format!(
        "[sinks.{topic}]\ntopics = ['{topic}']\non_bad_record = 'dead-letter'\n\
         target = {{ kind = 'kafka', topic = '{output}' }}"
    );

    run_successfully(relay_command(&pipeline, &["migrate"])).await;
    run_successfully(command_with_section(&pipeline, &sink, &["migrate"])).await;
    for check in [relay_command(&pipeline, &["check"]), command_with_section(&pipeline, &sink, &["check"])] {
        let text = run_successfully(check).await;
        assert!(text.contains("min ISR cannot be read"), "{text}");
    }

    run_successfully(command_with_section(&pipeline, &sink, RUN)).await;
    pipeline.kafka.wait_decided(&output).await;
    assert_eq!(pipeline.kafka.read_committed(&output).await.len(), 5);
}
