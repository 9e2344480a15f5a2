//! librdkafka's producer: its settings, its delivery reports, and the thread on which its calls block.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant};

use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::KafkaError;
use rdkafka::producer::{DeliveryResult, Producer, ProducerContext, ThreadedProducer};
use rdkafka::{ClientConfig, ClientContext, Message};
use tokio::sync::oneshot;

use super::{RETRY_AFTER, TRANSACTION_TIMEOUT, Trouble};
use crate::kafka::ffi::transaction;
use crate::kafka::login::{self, LoggedIn};
use crate::kafka::{CLIENT_ID, ErrorCode, FORCED_PROPERTIES};
use crate::position::after;
use crate::record::TopicPartition;

/// What `[kafka]` may replace.
const DEFAULTS: [(&str, &str); 7] = [
    ("client.id", CLIENT_ID),
    // librdkafka's own puts a key elsewhere than Java's does, and what both write of it would have no order.
    ("partitioner", "murmur2_random"),
    // The topic says what is too large. This is just below what brokers take as a request.
    ("message.max.bytes", "100000000"),
    ("batch.size", "262144"),
    // Each transaction ends with a flush, which does not linger.
    ("linger.ms", "100"),
    ("reconnect.backoff.max.ms", "1000"),
    ("topic.metadata.propagation.max.ms", "3000"),
];

const FORCED: [(&str, &str); 6] = [
    ("enable.idempotence", "true"),
    ("allow.auto.create.topics", "false"),
    ("delivery.report.only.error", "false"),
    ("retry.backoff.max.ms", "1000"),
    // Callers bound their transactions; a full queue would refuse the rest of one.
    ("queue.buffering.max.messages", "0"),
    ("queue.buffering.max.kbytes", "2147483647"),
];

fn config(properties: &BTreeMap<String, String>, id: &str) -> ClientConfig {
    let mut config = ClientConfig::new();
    let given = properties.iter().map(|(key, value)| (key.as_str(), value.as_str()));
    // librdkafka derives the two timeouts from the transaction's, and refuses longer ones.
    let given = given.filter(|(key, _)| {
        !FORCED_PROPERTIES.contains(key) && !["socket.timeout.ms", "message.timeout.ms"].contains(key)
    });
    for (key, value) in DEFAULTS.into_iter().chain(given).chain(FORCED) {
        config.set(key, value);
    }
    config
        .set("transactional.id", id)
        .set("transaction.timeout.ms", TRANSACTION_TIMEOUT.as_millis().to_string())
        .set("retry.backoff.ms", RETRY_AFTER.as_millis().to_string());
    config
}

/// What became of the records of the open transaction.
#[derive(Debug, Default)]
pub(super) struct Reports {
    pub(super) delivered: usize,
    /// The offset behind each run of records of one partition.
    pub(super) ends: Vec<(TopicPartition, i64)>,
    /// The first offset of each of these runs.
    pub(super) starts: Vec<i64>,
    /// The partition of each record, by its number in the transaction.
    pub(super) partitions: Vec<i32>,
    pub(super) trouble: Option<Trouble>,
}

impl Reports {
    /// One refusal takes many records with it, which only say that they were purged.
    pub(super) fn failed(&mut self, trouble: Trouble) {
        let rank = |trouble: &Trouble| trouble.record.unwrap_or(usize::MAX);
        if self.trouble.as_ref().is_none_or(|known| rank(&trouble) < rank(known)) {
            self.trouble = Some(trouble);
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Context(Mutex<Reports>);

impl Context {
    fn reports(&self) -> MutexGuard<'_, Reports> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What matters of both comes back from the call that fails.
impl ClientContext for Context {
    fn log(&self, _: RDKafkaLogLevel, facility: &str, message: &str) {
        tracing::debug!(target: "librdkafka", facility, "{message}");
    }

    fn error(&self, _: KafkaError, reason: &str) {
        tracing::debug!(target: "librdkafka", "{reason}");
    }
}

impl ProducerContext for Context {
    type DeliveryOpaque = usize;

    fn delivery(&self, report: &DeliveryResult<'_>, number: usize) {
        let mut reports = self.reports();
        match report {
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
                reports.failed(Trouble::of_record(
                    number,
                    error.rdkafka_error_code().unwrap_or(ErrorCode::Fail),
                ));
            }
        }
    }
}

pub(super) type Native = LoggedIn<ThreadedProducer<Context>>;
type Call = Box<dyn FnOnce(&Native) + Send>;

/// Gives up at a refusal: records behind a refused one may get no report before they time out.
pub(super) fn flush(native: &Native) -> Result<(), Trouble> {
    let began = Instant::now();
    let is_doomed = || native.context().reports().trouble.as_ref().is_some_and(Trouble::is_refusal);
    loop {
        let flushed = transaction::flush(native.client(), Duration::from_millis(200));
        if flushed.is_ok() || is_doomed() || began.elapsed() >= TRANSACTION_TIMEOUT {
            return Ok(flushed?);
        }
    }
}

/// Dropping it never blocks: its thread holds the last reference.
pub(super) struct Client {
    // In this order, so that the thread ends behind our reference.
    pub(super) native: Arc<Native>,
    calls: mpsc::Sender<Call>,
}

impl Client {
    pub(super) fn new(properties: &BTreeMap<String, String>, id: &str) -> Result<Self, Trouble> {
        let native: Arc<Native> = Arc::new(login::create(&config(properties, id), Context::default())?);
        let (calls, called) = mpsc::channel::<Call>();
        let owned = Arc::clone(&native);
        std::thread::Builder::new()
            .name("producer".into())
            .spawn(move || called.into_iter().for_each(|call| call(&owned)))
            .map_err(|_| ErrorCode::CriticalSystemResource)?;
        Ok(Self { native, calls })
    }

    pub(super) fn reports(&self) -> MutexGuard<'_, Reports> {
        self.native.context().reports()
    }

    pub(super) async fn call(
        &self,
        call: impl FnOnce(&Native) -> Result<(), Trouble> + Send + 'static,
    ) -> Result<(), Trouble> {
        let (answer, answered) = oneshot::channel();
        let _ = self.calls.send(Box::new(move |native| drop(answer.send(call(native)))));
        answered.await.unwrap_or_else(|_| Err(ErrorCode::Fail.into())).map_err(|trouble| self.cause(trouble))
    }

    /// Once something has ended the producer or its transaction, calls and records say no more than that it has.
    pub(super) fn cause(&self, trouble: Trouble) -> Trouble {
        if let Some((code, reason)) = self.native.client().fatal_error() {
            return Trouble { code, reason, record: None };
        }
        match trouble.code {
            // Within a transaction this call always fails, and with what has doomed it.
            ErrorCode::PurgeQueue | ErrorCode::State => {
                self.native.begin_transaction().err().map_or(trouble, Trouble::from)
            }
            _ => match self.native.tokens.lack() {
                Some(lack) => Trouble { reason: format!("{trouble}; {lack}"), ..trouble },
                None => trouble,
            },
        }
    }
}
