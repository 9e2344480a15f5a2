//! A long-lived producer that keeps writing while brokers restart. Its calls block, so it needs its own
//! thread.
//!
//! An acknowledged record is in the log once, at the returned offset. The outcome of a transaction is the one
//! that the coordinator reports. A partition can disagree if all of its replicas were down; see
//! [`Broker::ended`](super::Broker::ended).

use std::time::{Duration, Instant};

use rdkafka::error::{KafkaError, RDKafkaError};
use rdkafka::producer::{BaseProducer, Producer as _};

use super::client::Kafka;
use super::produce::{Deliveries, Record, producer, send_each};

const CALL: Duration = Duration::from_secs(10);

/// A long-lived producer.
pub struct Producer {
    inner: BaseProducer<Deliveries>,
    patience: Duration,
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
    /// Returns an idempotent producer that retries each record for up to `patience`.
    pub fn producer(&self, patience: Duration) -> Producer {
        self.producer_called("rdkafka", patience)
    }

    /// Like [`Self::producer`], with this `client.id`.
    pub fn producer_called(&self, client: &str, patience: Duration) -> Producer {
        let mut config = self.client_config();
        config.set("client.id", client);
        config.set("enable.idempotence", "true").set("topic.metadata.refresh.interval.ms", "1000");
        config.set("message.timeout.ms", patience.as_millis().to_string());
        Producer { inner: producer(config), patience }
    }

    /// Returns a transactional producer, which fences earlier producers with this `transactional.id`. The
    /// coordinator aborts a transaction after `timeout`.
    ///
    /// # Panics
    /// When the coordinator does not answer within `patience`.
    pub fn transactional(&self, id: &str, timeout: Duration, patience: Duration) -> Producer {
        let mut config = self.client_config();
        config.set("transactional.id", id);
        config.set("transaction.timeout.ms", timeout.as_millis().to_string());
        let inner = producer(config);
        inner.init_transactions(patience).expect("initialising transactions");
        Producer { inner, patience }
    }
}

impl Producer {
    /// Sends the records in order and waits for all of them. Returns the offset or the error of each.
    pub fn send(&self, topic: &str, records: &[Record]) -> Vec<Result<i64, KafkaError>> {
        send_each(&self.inner, topic, records, self.patience + CALL)
    }

    /// Begins a transaction.
    ///
    /// # Errors
    /// When this producer cannot be used any more.
    pub fn begin(&self) -> Result<(), KafkaError> {
        self.inner.begin_transaction()
    }

    /// Commits or aborts the transaction. A transaction that cannot be committed is aborted.
    ///
    /// # Errors
    /// If the outcome is unknown, because the producer is fenced or the coordinator did not answer in time.
    pub fn end(&self, wanted: Outcome) -> Result<Outcome, KafkaError> {
        if wanted == Outcome::Committed {
            match self.persist(|| self.inner.commit_transaction(CALL)) {
                Ok(()) => return Ok(Outcome::Committed),
                Err(KafkaError::Transaction(error)) if error.txn_requires_abort() => {}
                Err(error) => return Err(error),
            }
        }
        self.persist(|| self.inner.abort_transaction(CALL)).map(|()| Outcome::Aborted)
    }

    /// Retries a call while librdkafka reports that its error is retriable.
    fn persist(&self, call: impl Fn() -> Result<(), KafkaError>) -> Result<(), KafkaError> {
        let begin = Instant::now();
        let again = |error: &RDKafkaError| error.is_retriable() && begin.elapsed() < self.patience;
        loop {
            match call() {
                Err(KafkaError::Transaction(error)) if again(&error) => {}
                done => return done,
            }
        }
    }
}
