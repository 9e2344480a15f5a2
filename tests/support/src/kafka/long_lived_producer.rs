//! Provides a long-lived producer that keeps writing while brokers restart. Its calls block, so it needs its
//! own thread.
//!
//! An acknowledged record is in the log once, at the returned offset. The outcome of a transaction is the one
//! that the coordinator reports. A partition can disagree if all of its replicas were down; see
//! [`Broker::ended_records`](super::Broker::ended_records).

use std::time::{Duration, Instant};

use rdkafka::error::{KafkaError, RDKafkaError};
use rdkafka::producer::{BaseProducer, Producer as _};

use super::client::Kafka;
use super::produce::{Deliveries, Record, producer, send_each};

const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// A long-lived producer.
pub struct Producer {
    inner: BaseProducer<Deliveries>,
    retry_timeout: Duration,
}

/// How a transaction ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// All of its records are visible.
    Committed,
    /// None of its records is visible.
    Aborted,
}

impl Kafka {
    /// Returns an idempotent producer that retries each record for up to `retry_timeout`.
    pub fn producer(&self, retry_timeout: Duration) -> Producer {
        self.producer_with_client_id("rdkafka", retry_timeout)
    }

    /// Like [`Self::producer`], with this `client.id`.
    pub fn producer_with_client_id(&self, client: &str, retry_timeout: Duration) -> Producer {
        let mut config = self.client_config();
        config.set("client.id", client);
        config.set("enable.idempotence", "true").set("topic.metadata.refresh.interval.ms", "1000");
        config.set("message.timeout.ms", retry_timeout.as_millis().to_string());
        Producer { inner: producer(config), retry_timeout }
    }

    /// Returns a transactional producer, which fences earlier producers with this `transactional.id`. The
    /// coordinator aborts a transaction after `timeout`.
    ///
    /// # Panics
    /// If the coordinator does not answer within `retry_timeout`.
    pub fn transactional(&self, id: &str, timeout: Duration, retry_timeout: Duration) -> Producer {
        let mut config = self.client_config();
        config.set("transactional.id", id);
        config.set("transaction.timeout.ms", timeout.as_millis().to_string());

        let inner = producer(config);
        inner.init_transactions(retry_timeout).expect("initialising transactions");
        Producer { inner, retry_timeout }
    }
}

impl Producer {
    /// Sends the records in order and waits for all of them. Returns the offset or the error of each.
    pub fn send(&self, topic: &str, records: &[Record]) -> Vec<Result<i64, KafkaError>> {
        send_each(&self.inner, topic, records, self.retry_timeout + CALL_TIMEOUT)
    }

    /// Begins a transaction.
    ///
    /// # Errors
    /// If this producer cannot be used any more.
    pub fn begin(&self) -> Result<(), KafkaError> {
        self.inner.begin_transaction()
    }

    /// Commits or aborts the transaction. A transaction that cannot be committed is aborted.
    ///
    /// # Errors
    /// If the outcome is unknown, because the producer is fenced or the coordinator did not answer in time.
    pub fn end(&self, wanted: Outcome) -> Result<Outcome, KafkaError> {
        if wanted == Outcome::Committed {
            match self.retry(|| self.inner.commit_transaction(CALL_TIMEOUT)) {
                Ok(()) => return Ok(Outcome::Committed),
                Err(KafkaError::Transaction(error)) if error.txn_requires_abort() => {}
                Err(error) => return Err(error),
            }
        }

        self.retry(|| self.inner.abort_transaction(CALL_TIMEOUT)).map(|()| Outcome::Aborted)
    }

    /// Retries a call while librdkafka reports that its error is retriable.
    fn retry(&self, call: impl Fn() -> Result<(), KafkaError>) -> Result<(), KafkaError> {
        let begin = Instant::now();
        let should_retry =
            |error: &RDKafkaError| error.is_retriable() && begin.elapsed() < self.retry_timeout;
        loop {
            match call() {
                Err(KafkaError::Transaction(error)) if should_retry(&error) => {}
                done => return done,
            }
        }
    }
}
