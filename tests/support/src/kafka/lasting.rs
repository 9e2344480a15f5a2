//! A producer that stays, for whoever writes all the time while brokers come and go. Its calls block: it belongs on a thread.
//!
//! Invariant: what is told of a record is true. An acknowledged one is in the log once, at the offset given; a record of a transaction is committed or aborted as the
//! coordinator has it. What its partition has may differ where all of its replicas were away: see [`Broker::ended`](super::Broker::ended).

use std::time::{Duration, Instant};

use rdkafka::error::{KafkaError, RDKafkaError};
use rdkafka::producer::{BaseProducer, Producer as _};

use super::client::Kafka;
use super::produce::{Deliveries, Record, producer, send_each};

const CALL: Duration = Duration::from_secs(10);

/// A lasting producer.
pub struct Producer {
    inner: BaseProducer<Deliveries>,
    patience: Duration,
}

/// How a transaction ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// All of its records count.
    Committed,
    /// None does.
    Aborted,
}

impl Kafka {
    /// A producer that writes each record once, however often it has to send it, for up to `patience`.
    pub fn producer(&self, patience: Duration) -> Producer {
        self.producer_called("rdkafka", patience)
    }

    /// The same with this `client.id`.
    pub fn producer_called(&self, client: &str, patience: Duration) -> Producer {
        let mut config = self.client_config();
        config.set("client.id", client);
        config.set("enable.idempotence", "true").set("topic.metadata.refresh.interval.ms", "1000");
        config.set("message.timeout.ms", patience.as_millis().to_string());
        Producer { inner: producer(config), patience }
    }

    /// A producer of transactions, each of which the coordinator aborts after `timeout`. It takes the place of whoever bore this `transactional.id` before.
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
    /// Sends records in their order and waits for all; gives their offsets, or why they have none.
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

    /// Ends the transaction as wanted; it is aborted all the same when it cannot be committed.
    ///
    /// # Errors
    /// When nobody can say how it ended: the producer is fenced, or the coordinator was silent for all its patience.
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

    /// Calls again for as long as that is what the library advises.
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
