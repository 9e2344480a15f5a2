//! Accepted Kafka properties also work in the client. Those that can never work are configuration errors.

use crate::harness::{TIMEOUT, TestPipeline, command_output};

/// These settings exceed librdkafka's largest queue and its default `max.poll.interval.ms`.
#[tokio::test(flavor = "multi_thread")]
async fn sink_works_with_a_large_memory_limit_and_a_long_session_timeout() {
    let mut pipeline = TestPipeline::new("large_settings", 1).await;
    pipeline.kafka_lines = "session.timeout.ms = 600000".into();
    pipeline.sink_lines = "memory = \"16 GiB\"\nwriters = 1".into();

    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sink_works_with_the_properties_that_checklists_demand() {
    let mut pipeline = TestPipeline::new("checklist", 1).await;
    pipeline.kafka_lines = "enable.auto.commit = false\nisolation.level = \"read_committed\"".into();

    pipeline.produce(5).await;
    assert!(pipeline.cli("config").await.assert_success().contains("read_committed"));
    pipeline.run_until_end().await;
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn oauthbearer_without_a_token_source_is_a_configuration_error() {
    let mut pipeline = TestPipeline::new("no_token", 1).await;
    pipeline.kafka_lines = "security.protocol = \"SASL_SSL\"\nsasl.mechanism = \"OAUTHBEARER\"".into();
    for subcommand in ["check", "run"] {
        command_output(pipeline.command(&[subcommand]).run(TIMEOUT).await)
            .assert_failure(2, "OAUTHBEARER needs a token");
    }
}
