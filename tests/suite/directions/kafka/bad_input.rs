//! Each invalid input gets one clear message, and no record is lost or duplicated.

use oncesink::internal::kafka::producer::Producer;
use oncesink::kafka::OutgoingRecord;
use oncesink_test_support::kafka::Record;
use rdkafka::TopicPartitionList;
use rdkafka::consumer::{BaseConsumer, Consumer};

use super::manual_writer::ManualWriter;
use super::{KafkaPipeline, wait_for_log};
use crate::harness::TIMEOUT;

#[tokio::test(flavor = "multi_thread")]
async fn invalid_configurations_are_rejected() {
    let mut pipeline = KafkaPipeline::without_output("k_file").await;
    for (keys, sink_lines, exit, expected) in [
        ("topic = 'b', brokers = 'other'", "", 2, "a transaction cannot span two"),
        ("topic = 'b', pooler = true", "", 2, "this option applies only to databases"),
        ("topik = 'b'", "", 2, "topik"),
        ("topic = 'b'", "start = 'latest'", 2, "its offsets can expire"),
        ("topic = '${topic}'", "", 3, "would be copied in an endless loop"),
        ("topic = '${key}'", "", 3, "is not a valid topic"),
    ] {
        (pipeline.target, pipeline.sink_lines) = (format!("kind = 'kafka', {keys}"), sink_lines);
        pipeline.assert_command_output("run", exit, expected).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sink_waits_for_a_missing_output_topic_without_skipping_records() {
    let mut pipeline = KafkaPipeline {
        sink_lines: "on_bad_record = 'skip'",
        ..KafkaPipeline::without_output("k_missing").await
    };
    pipeline.assert_command_output("check", 3, ".clean does not exist. Create it").await;
    let process = pipeline.run("oncesink");
    wait_for_log(&process, ".clean does not exist").await;

    pipeline = pipeline.with_output(&[]).await;
    pipeline.produce(5).await;
    pipeline.assert_copied_once().await;

    pipeline.kafka.delete_topic(&pipeline.output).await;
    pipeline.produced = 0;
    let from = process.lines().len();
    pipeline.produce(5).await;
    process.wait_for_line_after(from, |line| line.text.contains(".clean does not exist"), TIMEOUT).await;
    pipeline.with_output(&[]).await.assert_copied_once().await;
}

/// Creates a pipeline with an oversized record at offset 1 of partition 0, between valid records.
async fn with_oversized_record(sink_lines: &'static str) -> KafkaPipeline {
    let pipeline =
        KafkaPipeline::without_output("k_large").await.with_output(&[("max.message.bytes", "2000")]).await;
    let mut pipeline = KafkaPipeline { sink_lines, ..pipeline };
    pipeline.produce(1).await;
    pipeline
        .kafka
        .produce(&pipeline.input, [Record::to(0).key("0").value("x".repeat(3000)).header("h", Some(b"v"))])
        .await;
    pipeline.produce(1).await;
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn oversized_record_stops_its_partition_until_it_is_skipped() {
    let pipeline = with_oversized_record("").await;
    pipeline.assert_command_output("run --until-end", 4, "larger than max.message.bytes").await;
    pipeline.assert_command_output("status", 0, "/0 1 2 stopped").await;

    pipeline.assert_command_output("skip IN/0 --expect 1 --reason large", 0, "start the sink again").await;
    pipeline.assert_command_output("run --until-end", 0, "").await;
    pipeline.assert_copied_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn oversized_record_becomes_a_dead_letter() {
    let pipeline = with_oversized_record("on_bad_record = 'dead-letter'").await;
    pipeline.assert_command_output("run --until-end", 3, "migrate").await;
    pipeline.assert_command_output("migrate", 0, "created topic").await;
    let topic = format!("{}.dead-letters", pipeline.input);
    pipeline.kafka.wait_for_partitions(&topic, 1).await;
    pipeline.assert_command_output("migrate", 0, "nothing to do").await;

    pipeline.assert_command_output("run --until-end", 0, "").await;
    pipeline.assert_copied_once().await;

    let [letter] = &pipeline.committed_records(&topic).await[..] else {
        panic!("expected exactly one dead letter")
    };
    assert_eq!((letter.key_text(), letter.value_text().len()), (&*format!("{}/0@1", pipeline.input), 3000));
    assert_eq!(
        ["h", "oncesink.key", "oncesink.reason"].map(|name| letter.header(name)),
        ["v", "0", "too_long"].map(Some)
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn record_too_large_for_the_dead_letter_topic_stops_its_partition() {
    let pipeline = with_oversized_record("on_bad_record = 'dead-letter'").await;
    pipeline
        .kafka
        .create_topic(&format!("{}.dead-letters", pipeline.input), 1, &[("max.message.bytes", "2000")])
        .await;

    pipeline.assert_command_output("run --until-end", 4, "cannot be kept as a dead letter either").await;
    pipeline.assert_command_output("status", 0, "/0 1 2 stopped").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ignored_send_error_prevents_the_commit() {
    let pipeline = KafkaPipeline::new("k_unsent").await;
    let writer = ManualWriter::new(&pipeline, Default::default());
    let mut client = writer.join();
    let mut tx = writer.open(&writer.claim(&client.assigned().await).await).await.expect("a transaction");

    let refused =
        tx.send(OutgoingRecord { topic: &pipeline.input, ..OutgoingRecord::default() }).await.unwrap_err();
    assert_eq!(writer.commit(tx).await, Err(refused.to_string()));
}

#[tokio::test(flavor = "multi_thread")]
async fn takeover_of_the_transactional_id_is_reported() {
    let mut pipeline = KafkaPipeline { sink_lines: "writers = 1", ..KafkaPipeline::new("k_taken").await };
    pipeline.produce(5).await;
    let process = pipeline.run("oncesink");
    pipeline.assert_copied_once().await;

    let consumer: BaseConsumer =
        pipeline.kafka.client_config().set("group.id", &pipeline.input).create().unwrap();
    let mut list = TopicPartitionList::new();
    list.add_partition(&pipeline.input, 0);
    let list = consumer.committed_offsets(list, TIMEOUT).unwrap();
    let stored: serde_json::Value = serde_json::from_str(list.elements()[0].metadata()).unwrap();
    let (name, count): (String, usize) = serde_json::from_value(stored["producers"].clone()).unwrap();

    let properties = [("bootstrap.servers".to_owned(), pipeline.brokers.clone())].into();
    for number in 0..count {
        Producer::open(&properties, &format!("oncesink-{}-{name}-{number}", pipeline.input)).await.unwrap();
    }

    pipeline.produce(5).await;
    wait_for_log(&process, "another producer has taken over transactional.id oncesink-k_taken").await;
    pipeline.assert_copied_once().await;
}
