//! Produces records and returns their offsets.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rdkafka::ClientConfig;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::message::{Header, Message, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, DeliveryResult, Producer, ProducerContext};

use super::client::Kafka;

const DEADLINE: Duration = Duration::from_secs(120);

/// A record to produce. By default, it has no key and no value, and its timestamp is the time of sending.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    partition: i32,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    timestamp: Option<i64>,
    headers: Vec<(String, Option<Vec<u8>>)>,
}

impl Record {
    /// Creates a record for this partition.
    pub fn to(partition: i32) -> Self {
        Self { partition, key: None, value: None, timestamp: None, headers: Vec::new() }
    }

    /// Sets the key.
    pub fn key(mut self, key: impl Into<Vec<u8>>) -> Self {
        self.key = Some(key.into());
        self
    }

    /// Sets the value.
    pub fn value(mut self, value: impl Into<Vec<u8>>) -> Self {
        self.value = Some(value.into());
        self
    }

    /// Sets the timestamp, in milliseconds since 1970.
    pub fn timestamp(mut self, milliseconds: i64) -> Self {
        self.timestamp = Some(milliseconds);
        self
    }

    /// Adds a header.
    pub fn header(mut self, name: &str, value: Option<&[u8]>) -> Self {
        self.headers.push((name.into(), value.map(Into::into)));
        self
    }

    pub(super) fn partition(&self) -> i32 {
        self.partition
    }

    fn headers(&self) -> Option<OwnedHeaders> {
        (!self.headers.is_empty()).then(|| {
            self.headers.iter().fold(OwnedHeaders::new(), |all, (key, value)| {
                all.insert(Header { key, value: value.as_deref() })
            })
        })
    }
}

/// The delivery results of one call, in the order of its records.
type Outcomes = Arc<Mutex<Vec<Option<Result<i64, KafkaError>>>>>;

pub(super) struct Deliveries;

impl ClientContext for Deliveries {
    fn log(&self, _level: RDKafkaLogLevel, _facility: &str, _message: &str) {}
    fn error(&self, _error: KafkaError, _reason: &str) {}
}

impl ProducerContext for Deliveries {
    type DeliveryOpaque = Box<(usize, Outcomes)>;

    fn delivery(&self, result: &DeliveryResult<'_>, opaque: Self::DeliveryOpaque) {
        let (position, outcomes) = *opaque;
        let outcome = match result {
            Ok(message) => Ok(message.offset()),
            Err((error, _)) => Err(error.clone()),
        };
        outcomes.lock().expect("the outcomes' lock")[position] = Some(outcome);
    }
}

/// Counts the records that the broker has acknowledged.
#[derive(Default)]
struct DeliveryCounter(AtomicU64);

impl ClientContext for DeliveryCounter {}

impl ProducerContext for DeliveryCounter {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, (): ()) {
        self.0.fetch_add(result.is_ok().into(), Ordering::Relaxed);
    }
}

pub(super) fn producer(mut config: ClientConfig) -> BaseProducer<Deliveries> {
    if config.get("linger.ms").is_none() {
        config.set("linger.ms", "2");
    }
    config
        .set("acks", "all")
        // Only the topic should limit the size of a record.
        .set("message.max.bytes", "100000000")
        .set("queue.buffering.max.messages", "1000000")
        .create_with_context(Deliveries)
        .expect("creating a producer")
}

/// Sends all records and waits for their acknowledgements. Returns the offsets in the order of the records.
pub(super) fn send_all(producer: &BaseProducer<Deliveries>, topic: &str, records: &[Record]) -> Vec<i64> {
    let outcomes = send_each(producer, topic, records, DEADLINE);
    outcomes.into_iter().map(|outcome| outcome.expect("writing a record")).collect()
}

/// Like `send_all`, but returns the result of each record.
pub(super) fn send_each(
    producer: &BaseProducer<Deliveries>,
    topic: &str,
    records: &[Record],
    timeout: Duration,
) -> Vec<Result<i64, KafkaError>> {
    let outcomes: Outcomes = Arc::new(Mutex::new(vec![None; records.len()]));
    for (position, record) in records.iter().enumerate() {
        send(producer, topic, record, position, &outcomes);
        producer.poll(Duration::ZERO);
    }

    producer.flush(timeout).expect("flushing the producer");
    let mut outcomes = outcomes.lock().expect("the outcomes' lock");
    outcomes.drain(..).map(|outcome| outcome.expect("an acknowledgement")).collect()
}

fn send(
    producer: &BaseProducer<Deliveries>,
    topic: &str,
    record: &Record,
    position: usize,
    outcomes: &Outcomes,
) {
    let opaque = Box::new((position, Arc::clone(outcomes)));
    let mut message = BaseRecord::<[u8], [u8], _>::with_opaque_to(topic, opaque).partition(record.partition);
    message.key = record.key.as_deref();
    message.payload = record.value.as_deref();
    message.timestamp = record.timestamp;
    message.headers = record.headers();

    let begin = Instant::now();
    loop {
        match producer.send(message) {
            Ok(()) => return,
            // The queue is full, or the producer's metadata does not list a new partition yet.
            Err((KafkaError::MessageProduction(code), unsent))
                if code == RDKafkaErrorCode::QueueFull
                    || (code == RDKafkaErrorCode::UnknownPartition && begin.elapsed() < DEADLINE) =>
            {
                message = unsent;
                producer.poll(Duration::from_millis(20));
            }
            Err((error, _)) => panic!("sending a record: {error}"),
        }
    }
}

impl Kafka {
    /// Produces the records in order with `acks=all`, and returns their offsets in the same order.
    pub async fn produce(&self, topic: &str, records: impl IntoIterator<Item = Record>) -> Vec<i64> {
        let records: Vec<Record> = records.into_iter().collect();
        let config = self.client_config();
        let topic = topic.to_owned();

        tokio::task::spawn_blocking(move || send_all(&producer(config), &topic, &records))
            .await
            .expect("producing records")
    }

    /// Produces each record to the topic that it is paired with, using one producer.
    pub async fn produce_to_each(&self, records: &[(String, Record)]) {
        self.produce_to_each_as(&[], records.to_vec(), Duration::ZERO).await;
    }

    /// Like [`Self::produce_to_each`], with these properties for the producer and this time between records.
    pub async fn produce_to_each_as(
        &self,
        properties: &[(&str, &str)],
        records: Vec<(String, Record)>,
        interval: Duration,
    ) {
        let mut config = self.client_config();
        for (key, value) in properties {
            config.set(*key, *value);
        }
        // Idempotence preserves the order if a new partition rejects its first records.
        config.set("enable.idempotence", "true");

        let work = move || {
            let producer = producer(config);
            let outcomes: Outcomes = Arc::new(Mutex::new(vec![None; records.len()]));
            for (position, (topic, record)) in records.iter().enumerate() {
                send(&producer, topic, record, position, &outcomes);
                std::thread::sleep(interval);
            }

            producer.flush(DEADLINE).expect("flushing the producer");
            for outcome in outcomes.lock().expect("the outcomes' lock").drain(..) {
                outcome.expect("an acknowledgement").expect("writing a record");
            }
        };

        tokio::task::spawn_blocking(work).await.expect("producing records");
    }

    /// Produces `count` records round-robin in large compressed batches, for backlogs that are too large for
    /// a list.
    pub async fn fill(
        &self,
        topic: &str,
        partitions: i32,
        count: u64,
        value: impl Fn(u64) -> String + Send + 'static,
    ) {
        self.fill_with_keys(topic, partitions, count, move |n| (None, value(n))).await;
    }

    /// Like [`Self::fill`], for records with keys.
    pub async fn fill_with_keys(
        &self,
        topic: &str,
        partitions: i32,
        count: u64,
        record: impl Fn(u64) -> (Option<String>, String) + Send + 'static,
    ) {
        self.fill_as(&[("compression.type", "lz4")], topic, partitions, count, record).await;
    }

    /// Like [`Self::fill_with_keys`], with these properties for the producer.
    pub async fn fill_as(
        &self,
        properties: &[(&str, &str)],
        topic: &str,
        partitions: i32,
        count: u64,
        record: impl Fn(u64) -> (Option<String>, String) + Send + 'static,
    ) {
        let topic = topic.to_owned();
        let mut config = self.client_config();
        config.set("acks", "all").set("linger.ms", "50");
        for (key, value) in properties {
            config.set(*key, *value);
        }

        let work = move || {
            let producer: BaseProducer<DeliveryCounter> =
                config.create_with_context(DeliveryCounter::default()).expect("creating a producer");

            for (n, partition) in (0..count).zip((0..partitions).cycle()) {
                let (key, value) = record(n);
                let mut record = BaseRecord::<str, str>::to(&topic).partition(partition).payload(&value);
                record.key = key.as_deref();
                while let Err((error, unsent)) = producer.send(record) {
                    assert_eq!(error.rdkafka_error_code(), Some(RDKafkaErrorCode::QueueFull), "{error}");
                    record = unsent;
                    producer.poll(Duration::from_millis(20));
                }
                if n % 1000 == 0 {
                    producer.poll(Duration::ZERO);
                }
            }

            producer.flush(DEADLINE).expect("flushing the producer");
            assert_eq!(producer.context().0.load(Ordering::Relaxed), count, "records written");
        };

        tokio::task::spawn_blocking(work).await.expect("filling a topic");
    }

    /// Produces records round-robin at a fixed rate, with a linger of one millisecond. Each is built when it
    /// is due.
    pub async fn produce_steadily(
        &self,
        topic: &str,
        partitions: i32,
        count: u64,
        records_per_second: u64,
        value: fn(u64) -> String,
    ) {
        let topic = topic.to_owned();
        let mut config = self.client_config();
        config.set("linger.ms", "1");

        let work = move || {
            let producer: BaseProducer<DeliveryCounter> =
                config.create_with_context(DeliveryCounter::default()).expect("creating a producer");
            producer.client().fetch_metadata(Some(&topic), DEADLINE).expect("the topic's metadata");

            let begin = std::time::Instant::now();
            for (n, partition) in (0..count).zip((0..partitions).cycle()) {
                std::thread::sleep(
                    Duration::from_millis(n * 1000 / records_per_second).saturating_sub(begin.elapsed()),
                );
                let value = value(n);
                let record = BaseRecord::<str, str>::to(&topic).partition(partition).payload(&value);
                producer.send(record).expect("a broker that keeps up");
                producer.poll(Duration::ZERO);
            }

            producer.flush(DEADLINE).expect("flushing the producer");
            assert_eq!(producer.context().0.load(Ordering::Relaxed), count, "records written");
        };

        tokio::task::spawn_blocking(work).await.expect("producing");
    }
}
