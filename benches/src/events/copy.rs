//! Measures a Kafka-to-Kafka sink: its throughput against a plain producer that has the records in memory,
//! and its latency under a steady load.

use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink_test_support::events::value;
use oncesink_test_support::kafka::Kafka;
use rdkafka::error::RDKafkaErrorCode;
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer};

use super::{PARTITIONS, ROUNDS, assert_holds, config, figure, latency};
use crate::report::Figure;
use crate::{process, timed};

type Plain = ThreadedProducer<DefaultProducerContext>;

/// This is not shorter, because each poll loads the broker that is being measured.
const POLL_INTERVAL: Duration = Duration::from_millis(15);
const MOMENT: Duration = Duration::from_millis(1);

pub(super) async fn backlog(kafka: &Kafka, events: u64) -> Figure {
    eprintln!("kafka_copy: {events} records in {PARTITIONS} partitions ...");
    let records: Vec<(String, String)> = (0..events).map(|n| (n.to_string(), value(0, n))).collect();
    let input = kafka.topic("bench_input", PARTITIONS).await;
    produce(kafka, &input, &records);

    let mut rounds = Vec::new();
    for _ in 0..=ROUNDS {
        let (plain, output) =
            (kafka.topic("bench_plain", PARTITIONS).await, kafka.topic("bench_copy", PARTITIONS).await);
        let other = produce(kafka, &plain, &records);

        let offsets = kafka.group_offsets(&output);
        let stored = async || {
            tokio::time::sleep(POLL_INTERVAL).await;
            offsets.of(&input, PARTITIONS).await.iter().flatten().sum()
        };
        rounds.push([timed::run(&sink(kafka, &input, &output), events, stored).await.rows_per_second, other]);

        for topic in [plain, output] {
            assert_holds(kafka, &topic, events).await;
            kafka.delete_topic(&topic).await;
        }
    }

    // The first round only warms up.
    figure(
        "kafka_copy",
        ">= 0.7",
        "an idempotent producer of the same records, from memory (records/s)",
        "records/s",
        &rounds[1..],
    )
}

pub(super) async fn steady(kafka: &Kafka) -> Figure {
    eprintln!("kafka_p99: 10,000 records/s ...");
    let (input, output) =
        (kafka.topic("bench_input", PARTITIONS).await, kafka.topic("bench_copy", PARTITIONS).await);
    let _running = process::start(&(sink(kafka, &input, &output) + "batch.linger = \"100 ms\"\n")).await;
    let (producer, reader) = (plain(kafka), Arc::new(kafka.reader(&output)));
    let write = async |value: String| {
        (0..latency::AT_ONCE).for_each(|key| send(&producer, &input, &key.to_string(), &value))
    };

    let mut rounds = Vec::new();
    for _ in 0..=ROUNDS {
        rounds.push([latency::measure(&reader, write).await[1], 250.0]);
    }

    figure(
        "kafka_p99",
        "<= 1",
        "250 ms from input to reader, at 10,000 records/s and a linger of 100 ms",
        "ms",
        &rounds[1..],
    )
}

/// Returns the configuration of a sink whose group is named after its output topic.
fn sink(kafka: &Kafka, input: &str, output: &str) -> String {
    config(
        kafka,
        &format!(
            "[sinks.copy]\ntopics = [{input:?}]\ngroup = {output:?}\ntarget = {{ kind = \"kafka\", topic = {output:?} }}"
        ),
    )
}

fn plain(kafka: &Kafka) -> Plain {
    kafka.client_config().set("enable.idempotence", "true").create().expect("making a producer")
}

/// Returns the records per second. The first record is sent separately, so that the producer's startup is
/// excluded.
fn produce(kafka: &Kafka, topic: &str, records: &[(String, String)]) -> f64 {
    let producer = plain(kafka);
    let [_, speed] = [&records[..1], &records[1..]].map(|records| {
        let begin = Instant::now();
        records.iter().for_each(|(key, value)| send(&producer, topic, key, value));
        // The crate's `flush` waits in steps of 100 ms.
        while producer.in_flight_count() > 0 {
            std::thread::sleep(MOMENT);
        }
        records.len() as f64 / begin.elapsed().as_secs_f64()
    });
    speed
}

fn send(producer: &Plain, topic: &str, key: &str, value: &str) {
    while let Err((error, _)) = producer.send(BaseRecord::to(topic).key(key).payload(value)) {
        assert_eq!(error.rdkafka_error_code(), Some(RDKafkaErrorCode::QueueFull), "{error}");
        std::thread::sleep(MOMENT);
    }
}
