//! Accepted Kafka properties also work in the client. Those that can never work are configuration errors.

use crate::harness::{TIMEOUT, TestPipeline, command_output};

/// Each is beyond a limit of librdkafka: of its queue, and of `max.poll.interval.ms`.
#[tokio::test(flavor = "multi_thread")]
async fn much_memory_for_one_writer_and_a_long_session_move_rows() {
    let mut pipeline = TestPipeline::new("large_settings", 1).await;
    pipeline.kafka_lines = "session.timeout.ms = 600000".into();
    pipeline.sink_lines = "memory = \"16 GiB\"\nwriters = 1".into();
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_login_by_token_without_a_way_to_one_is_a_mistake_of_the_file() {
    let mut pipeline = TestPipeline::new("no_token", 1).await;
    pipeline.kafka_lines = "security.protocol = \"SASL_SSL\"\nsasl.mechanism = \"OAUTHBEARER\"".into();
    for subcommand in ["check", "run"] {
        command_output(pipeline.command(&[subcommand]).run(TIMEOUT).await)
            .assert_failure(2, "OAUTHBEARER needs a token");
    }
}
