//! A new producer's first batch meets a leader change, and librdkafka reports it as delivered.

use oncesink_test_support::kafka::{FirstBatch, Record};
use oncesink_test_support::process::Launch;

use super::{
    CLIENT, RUN, behind_proxy, copy_command, output_topic, published, relay_command, run_successfully,
};
use crate::harness::TestPipeline;

/// Only one value of this size fits into a batch, so the producer sends the next before it has a response.
const VALUE_BYTES: usize = 140_000;
const DIGITS: [&str; 4] = ["1", "2", "3", "4"];

/// Runs the command with the fault, and checks that each value is published once and in order.
async fn publish(pipeline: &mut TestPipeline, fate: FirstBatch, command: impl Fn(&TestPipeline) -> Launch) {
    let network = behind_proxy(pipeline);
    network.fail_first_batch(CLIENT, &output_topic(pipeline), fate);
    let log = run_successfully(command(pipeline)).await;

    let values = published(pipeline).await;
    assert_eq!(Vec::from_iter(values.iter().map(|value| &value[..1])), DIGITS, "{fate:?}: {log}");
    assert!(log.contains("has not confirmed a record"), "{fate:?} had no effect: {log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_relay_publishes_an_unconfirmed_batch_once() {
    for fate in [FirstBatch::Refused, FirstBatch::Appended] {
        let mut pipeline = TestPipeline::new("first_batch", 1).await;
        pipeline.kafka.create_topic(&output_topic(&pipeline), 1, &[]).await;
        run_successfully(relay_command(&pipeline, &["migrate"])).await;
        let insert = format!(
            "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload)
             SELECT 'order', '1', 'paid', repeat(n::text, {VALUE_BYTES}) FROM generate_series(1, 4) AS n"
        );
        pipeline.schema.execute(&insert).await;

        publish(&mut pipeline, fate, |pipeline| relay_command(pipeline, RUN)).await;
        assert_eq!(pipeline.schema.count("oncesink_outbox").await, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kafka_sink_copies_an_unconfirmed_batch_once() {
    for fate in [FirstBatch::Refused, FirstBatch::Appended] {
        let mut pipeline = TestPipeline::new("first_batch", 1).await;
        pipeline.kafka.create_topic(&output_topic(&pipeline), 1, &[]).await;
        let records = DIGITS.map(|digit| Record::to(0).value(digit.repeat(VALUE_BYTES)));
        pipeline.kafka.produce(&pipeline.topic, records).await;

        // The four records must be in one transaction, however they are fetched.
        let copy = |pipeline: &TestPipeline| {
            copy_command(pipeline, RUN)
                .env("ONCESINK_SINKS__COPY__BATCH__ROWS", "4")
                .env("ONCESINK_SINKS__COPY__BATCH__LINGER", "5 s")
        };
        publish(&mut pipeline, fate, copy).await;
    }
}
