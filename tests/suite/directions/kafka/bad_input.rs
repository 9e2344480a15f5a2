//! Each invalid input gets one clear message, and no record is lost or duplicated.

use oncesink::internal::kafka::producer::Producer;
use oncesink::kafka::OutgoingRecord;
use oncesink_test_support::kafka::Record;
use rdkafka::TopicPartitionList;
use rdkafka::consumer::{BaseConsumer, Consumer};

use super::by_hand::Hand;
use super::{Pipe, says};
use crate::harness::TIMEOUT;

#[tokio::test(flavor = "multi_thread")]
async fn what_the_file_cannot_mean_is_refused() {
    let mut pipe = Pipe::without_output("k_file").await;
    for (keys, sink_lines, exit, says) in [
        ("topic = 'b', brokers = 'other'", "", 2, "a transaction cannot span two"),
        ("topic = 'b', pooler = true", "", 2, "this option applies only to databases"),
        ("topik = 'b'", "", 2, "topik"),
        ("topic = 'b'", "start = 'latest'", 2, "its offsets can expire"),
        ("topic = '${topic}'", "", 3, "would be copied in an endless loop"),
        ("topic = '${key}'", "", 3, "is not a valid topic"),
    ] {
        (pipe.target, pipe.sink_lines) = (format!("kind = 'kafka', {keys}"), sink_lines);
        pipe.expect("run", exit, says).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_missing_output_is_waited_for_and_makes_no_record_bad() {
    let mut pipe = Pipe { sink_lines: "on_bad_record = 'skip'", ..Pipe::without_output("k_missing").await };
    pipe.expect("check", 3, ".clean does not exist. Create it").await;
    let process = pipe.run("oncesink");
    says(&process, ".clean does not exist").await;
    pipe = pipe.with_output(&[]).await;
    pipe.produce(5).await;
    pipe.all_once().await;

    pipe.kafka.delete_topic(&pipe.output).await;
    pipe.produced = 0;
    let from = process.lines().len();
    pipe.produce(5).await;
    process.wait_for_line_after(from, |line| line.text.contains(".clean does not exist"), TIMEOUT).await;
    pipe.with_output(&[]).await.all_once().await;
}

/// With such a record at offset 1 of partition 0, between good ones.
async fn with_one_too_large(sink_lines: &'static str) -> Pipe {
    let pipe = Pipe::without_output("k_large").await.with_output(&[("max.message.bytes", "2000")]).await;
    let mut pipe = Pipe { sink_lines, ..pipe };
    pipe.produce(1).await;
    pipe.kafka
        .produce(&pipe.input, [Record::to(0).key("0").value("x".repeat(3000)).header("h", Some(b"v"))])
        .await;
    pipe.produce(1).await;
    pipe
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_too_large_stops_its_partition_until_it_is_skipped() {
    let pipe = with_one_too_large("").await;
    pipe.expect("run --until-end", 4, "larger than max.message.bytes").await;
    pipe.expect("status", 0, "/0 1 2 stopped").await;
    pipe.expect("skip IN/0 --expect 1 --reason large", 0, "start the sink again").await;
    pipe.expect("run --until-end", 0, "").await;
    pipe.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_too_large_is_kept_as_a_dead_letter() {
    let pipe = with_one_too_large("on_bad_record = 'dead-letter'").await;
    pipe.expect("run --until-end", 3, "migrate").await;
    pipe.expect("migrate", 0, "created topic").await;
    let topic = format!("{}.dead-letters", pipe.input);
    pipe.kafka.wait_for_partitions(&topic, 1).await;
    pipe.expect("migrate", 0, "nothing to do").await;
    pipe.expect("run --until-end", 0, "").await;
    pipe.all_once().await;
    let [letter] = &pipe.decided(&topic).await[..] else { panic!("not one letter") };
    assert_eq!((letter.key_text(), letter.value_text().len()), (&*format!("{}/0@1", pipe.input), 3000));
    assert_eq!(
        ["h", "oncesink.key", "oncesink.reason"].map(|name| letter.header(name)),
        ["v", "0", "too_long"].map(Some)
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_record_too_large_for_a_dead_letter_too_is_not_passed_over() {
    let pipe = with_one_too_large("on_bad_record = 'dead-letter'").await;
    pipe.kafka
        .create_topic(&format!("{}.dead-letters", pipe.input), 1, &[("max.message.bytes", "2000")])
        .await;
    pipe.expect("run --until-end", 4, "cannot be kept as a dead letter either").await;
    pipe.expect("status", 0, "/0 1 2 stopped").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_send_whose_error_is_passed_over_does_not_commit() {
    let pipe = Pipe::new("k_unsent").await;
    let hand = Hand::new(&pipe, Default::default());
    let mut client = hand.join();
    let mut tx = hand.open(&hand.claim(&client.assigned().await).await).await.expect("a transaction");
    let refused =
        tx.send(OutgoingRecord { topic: &pipe.input, ..OutgoingRecord::default() }).await.unwrap_err();
    assert_eq!(hand.commit(tx).await, Err(refused.to_string()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transactional_id_that_another_program_takes_is_named() {
    let mut pipe = Pipe { sink_lines: "writers = 1", ..Pipe::new("k_taken").await };
    pipe.produce(5).await;
    let process = pipe.run("oncesink");
    pipe.all_once().await;

    let outside: BaseConsumer = pipe.kafka.client_config().set("group.id", &pipe.input).create().unwrap();
    let mut list = TopicPartitionList::new();
    list.add_partition(&pipe.input, 0);
    let list = outside.committed_offsets(list, TIMEOUT).unwrap();
    let stored: serde_json::Value = serde_json::from_str(list.elements()[0].metadata()).unwrap();
    let (name, count): (String, usize) = serde_json::from_value(stored["producers"].clone()).unwrap();
    let properties = [("bootstrap.servers".to_owned(), pipe.brokers.clone())].into();
    for number in 0..count {
        Producer::open(&properties, &format!("oncesink-{}-{name}-{number}", pipe.input)).await.unwrap();
    }

    pipe.produce(5).await;
    says(&process, "another producer has taken over transactional.id oncesink-k_taken").await;
    pipe.all_once().await;
}
