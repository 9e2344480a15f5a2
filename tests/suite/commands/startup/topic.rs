//! `check` reports a configured topic that does not exist, and `run` waits for it.

use oncesink_test_support::kafka::Record;

use crate::harness::{TIMEOUT, TestPipeline, row};

#[tokio::test(flavor = "multi_thread")]
async fn missing_topic_is_reported_and_read_once_it_is_created() {
    let pipeline = TestPipeline::new("later", 1).await;
    pipeline.kafka.delete_topic(&pipeline.topic).await;

    let (code, lines) = pipeline.command(&["check"]).run(TIMEOUT).await;
    assert_eq!(code, 3, "{lines:?}");
    let expected = format!("topic {} does not exist; run waits for it", pipeline.topic);
    assert!(lines.iter().any(|line| line.text.contains(&expected)), "{lines:?}");

    let process = pipeline.run();
    let warned =
        process.wait_for_line(|line| line.text.contains("does not exist; waiting for it"), TIMEOUT).await;
    assert!(
        warned.text.contains("\"level\":\"WARN\"") && warned.text.contains(&pipeline.topic),
        "{warned:?}"
    );

    pipeline.kafka.create_topic(&pipeline.topic, 1, &[]).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(row(0, 0))]).await;
    pipeline.wait_for_rows(1).await;
    // This is the positive control for the cases which assert that no consumer group was created.
    assert!(pipeline.kafka.has_group(&pipeline.topic).await);

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}
