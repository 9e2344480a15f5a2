//! What the file accepts, Kafka's client takes too; what can never work is refused as a mistake of the file.

use crate::commands::ended;
use crate::harness::{PATIENCE, Rig};

/// Each is beyond a limit of librdkafka: of its queue, and of `max.poll.interval.ms`.
#[tokio::test(flavor = "multi_thread")]
async fn much_memory_for_one_writer_and_a_long_session_move_rows() {
    let mut rig = Rig::new("large_settings", 1).await;
    rig.kafka_lines = "session.timeout.ms = 600000".into();
    rig.sink_lines = "memory = \"16 GiB\"\nwriters = 1".into();
    rig.produce(5).await;
    rig.run_until_end().await;
    rig.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_login_by_token_without_a_way_to_one_is_a_mistake_of_the_file() {
    let mut rig = Rig::new("no_token", 1).await;
    rig.kafka_lines = "security.protocol = \"SASL_SSL\"\nsasl.mechanism = \"OAUTHBEARER\"".into();
    for verb in ["check", "run"] {
        ended(rig.command(&[verb]).run(PATIENCE).await).failed(2, "OAUTHBEARER needs a token");
    }
}
