//! Wraps librdkafka's producer with its settings, its delivery reports, and a thread for its blocking calls.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant};

use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::KafkaError;
use rdkafka::producer::{DeliveryResult, Producer, ProducerContext, ThreadedProducer};
use rdkafka::{ClientConfig, ClientContext, Message};
use tokio::sync::oneshot;

use super::{ProducerError, RETRY_AFTER, TRANSACTION_TIMEOUT};
use crate::clients::kafka::ffi::transaction;
use crate::clients::kafka::login::{self, AuthenticatedClient};
use crate::clients::kafka::skips::STATISTICS_INTERVAL;
use crate::clients::kafka::{CLIENT_ID, ErrorCode, FORCED_PROPERTIES};
use crate::model::position::after;
use crate::model::record::TopicPartition;

/// The producer settings that `[kafka]` may override.
const DEFAULTS: [(&str, &str); 7] = [
    ("client.id", CLIENT_ID),
    // librdkafka's default partitioner differs from Java's, so records of one key from both would lose their
    // order.
    ("partitioner", "murmur2_random"),
    // Let the topic decide what is too large. This is just below the brokers' limit for a request.
    ("message.max.bytes", "100000000"),
    ("batch.size", "262144"),
    // Each transaction ends with a flush, which does not wait for this time.
    ("linger.ms", "100"),
    ("reconnect.backoff.max.ms", "1000"),
    ("topic.metadata.propagation.max.ms", "3000"),
];

const FORCED: [(&str, &str); 6] = [
    ("enable.idempotence", "true"),
    ("allow.auto.create.topics", "false"),
    ("delivery.report.only.error", "false"),
    ("retry.backoff.max.ms", "1000"),
    // Callers limit the size of their transactions. A full queue would reject the rest of one.
    ("queue.buffering.max.messages", "0"),
    ("queue.buffering.max.kbytes", "2147483647"),
];

fn config(properties: &BTreeMap<String, String>, id: &str) -> ClientConfig {
    let mut config = ClientConfig::new();
    let given = properties.iter().map(|(key, value)| (key.as_str(), value.as_str()));
    // librdkafka derives these two timeouts from the transaction timeout, and rejects longer ones.
    let given = given.filter(|(key, _)| {
        !FORCED_PROPERTIES.contains(key) && !["socket.timeout.ms", "message.timeout.ms"].contains(key)
    });
    for (key, value) in DEFAULTS.into_iter().chain(given).chain(FORCED) {
        config.set(key, value);
    }
    // Nothing reads the reports of a producer.
    config.remove(STATISTICS_INTERVAL);
    config
        .set("transactional.id", id)
        .set("transaction.timeout.ms", TRANSACTION_TIMEOUT.as_millis().to_string())
        .set("retry.backoff.ms", RETRY_AFTER.as_millis().to_string());
    config
}

/// The delivery reports for the records of the open transaction.
#[derive(Debug, Default)]
pub(super) struct DeliveryReports {
    pub(super) delivered: usize,
    /// The end offset of each run of consecutive records for one partition.
    pub(super) ends: Vec<(TopicPartition, i64)>,
    /// The first offset of each of these runs.
    pub(super) starts: Vec<i64>,
    /// The partition of each record, by its number in the transaction.
    pub(super) partitions: Vec<i32>,
    pub(super) trouble: Option<ProducerError>,
}

impl DeliveryReports {
    /// Records a failure, and keeps that of the earliest rejected record. One rejection fails many other
    /// records, which only report that they were purged.
    pub(super) fn failed(&mut self, trouble: ProducerError) {
        let rank = |trouble: &ProducerError| trouble.record.unwrap_or(usize::MAX);
        if self.trouble.as_ref().is_none_or(|known| rank(&trouble) < rank(known)) {
            self.trouble = Some(trouble);
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct DeliveryContext(Mutex<DeliveryReports>);

impl DeliveryContext {
    fn reports(&self) -> MutexGuard<'_, DeliveryReports> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Logs only at debug level, because the failing call returns the relevant error.
impl ClientContext for DeliveryContext {
    fn log(&self, _: RDKafkaLogLevel, facility: &str, message: &str) {
        tracing::debug!(target: "librdkafka", facility, "{message}");
    }

    fn error(&self, _: KafkaError, reason: &str) {
        tracing::debug!(target: "librdkafka", "{reason}");
    }
}

impl ProducerContext for DeliveryContext {
    type DeliveryOpaque = usize;

    fn delivery(&self, report: &DeliveryResult<'_>, number: usize) {
        let mut reports = self.reports();
        match report {
            Ok(record) if record.offset() < 0 => {
                reports.failed(ProducerError::without_offset(record.topic()))
            }
            Ok(record) => {
                let (topic, partition, end) = (record.topic(), record.partition(), after(record.offset()));
                reports.delivered += 1;

                if reports.partitions.len() <= number {
                    reports.partitions.resize(number + 1, -1);
                }
                if let Some(known) = reports.partitions.get_mut(number) {
                    *known = partition;
                }

                match reports.ends.last_mut() {
                    Some((place, known)) if place.partition == partition && &*place.topic == topic => {
                        *known = end
                    }
                    _ => {
                        reports.ends.push((TopicPartition::new(topic, partition), end));
                        reports.starts.push(record.offset());
                    }
                }
            }
            Err((error, _)) => {
                reports.failed(ProducerError::of_record(
                    number,
                    error.rdkafka_error_code().unwrap_or(ErrorCode::Fail),
                ));
            }
        }
    }
}

pub(super) type NativeProducer = AuthenticatedClient<ThreadedProducer<DeliveryContext>>;
type ProducerCall = Box<dyn FnOnce(&NativeProducer) + Send>;

/// Waits for all delivery reports, or until a record is rejected. The records after a rejected one may get no
/// report before they time out.
pub(super) fn flush(native: &NativeProducer) -> Result<(), ProducerError> {
    let began = Instant::now();
    let is_doomed = || native.context().reports().trouble.as_ref().is_some_and(ProducerError::is_refusal);
    loop {
        let flushed = transaction::flush(native.client(), Duration::from_millis(200));
        if flushed.is_ok() || is_doomed() || began.elapsed() >= TRANSACTION_TIMEOUT {
            return Ok(flushed?);
        }
    }
}

/// A native producer and the thread that runs its blocking calls. Dropping it never blocks, because that
/// thread holds the last reference.
pub(super) struct ProducerClient {
    // The fields must drop in this order, so that the thread ends after our reference is gone.
    pub(super) native: Arc<NativeProducer>,
    calls: mpsc::Sender<ProducerCall>,
}

impl ProducerClient {
    pub(super) fn new(properties: &BTreeMap<String, String>, id: &str) -> Result<Self, ProducerError> {
        let native: Arc<NativeProducer> =
            Arc::new(login::create(&config(properties, id), DeliveryContext::default())?);
        let (calls, called) = mpsc::channel::<ProducerCall>();
        let owned = Arc::clone(&native);
        std::thread::Builder::new()
            .name("producer".into())
            .spawn(move || called.into_iter().for_each(|call| call(&owned)))
            .map_err(|_| ErrorCode::CriticalSystemResource)?;
        Ok(Self { native, calls })
    }

    pub(super) fn reports(&self) -> MutexGuard<'_, DeliveryReports> {
        self.native.context().reports()
    }

    pub(super) async fn call(
        &self,
        call: impl FnOnce(&NativeProducer) -> Result<(), ProducerError> + Send + 'static,
    ) -> Result<(), ProducerError> {
        let (answer, answered) = oneshot::channel();
        let _ = self.calls.send(Box::new(move |native| drop(answer.send(call(native)))));
        answered.await.unwrap_or_else(|_| Err(ErrorCode::Fail.into())).map_err(|trouble| self.cause(trouble))
    }

    /// Replaces an error with its root cause. Once the producer or its transaction has failed, later calls
    /// and records only report that it has.
    pub(super) fn cause(&self, trouble: ProducerError) -> ProducerError {
        if let Some((code, reason)) = self.native.client().fatal_error() {
            return ProducerError { code, reason, record: None };
        }
        match trouble.code {
            // Within a transaction this call always fails, and returns the error that failed the transaction.
            ErrorCode::PurgeQueue | ErrorCode::State => {
                self.native.begin_transaction().err().map_or(trouble, ProducerError::from)
            }
            _ => match self.native.tokens.error() {
                Some(lack) => ProducerError { reason: format!("{trouble}; {lack}"), ..trouble },
                None => trouble,
            },
        }
    }
}
