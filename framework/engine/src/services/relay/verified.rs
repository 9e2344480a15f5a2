//! Keeps the rows of events that Kafka aborted although it committed their ledger record (KAFKA-21349).
//!
//! That bug needs a change of the transaction coordinator, which makes the client retry its commit. A commit
//! that this process saw confirmed without a retry is therefore trusted. The events of any other ledger
//! record are read back before its rows are deleted. Rows that stay are published again in order, because
//! nothing later has been published yet.
//!
//! After a trusted commit, the relay does not wait until its events are readable. A long transaction of
//! another producer would otherwise slow it down. Waiting would not repair a missing marker either, because
//! only the relay's next commit replaces it.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde::Deserialize;
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::timeout;

use super::receipt::{HEADER, LedgerReceipt};
use super::trouble::transient;
use super::{LedgerRecord, Outbox, OutboxTableConfig};
use crate::clients::kafka::Monitor;
use crate::clients::kafka::receipt::{
    OPEN_WAIT, ReceiptCheckResult, RecordCommitState, TransactionReceipt, last_records,
};
use crate::model::batch::{Encoded, SliceBuilder};
use crate::model::sink::Provenance;
use crate::model::store::Store;
use crate::runtime::supervisor::starts::from_kafka;
use crate::{Batch, Failure, Part, Record, Sink, SinkError, Statements, Written};

/// How long a database transaction waits for a read-back. It is retried after that, and the read-back goes
/// on.
const TRANSACTION_WAIT: Duration = Duration::from_secs(2);
/// The timeout of a read-back that continues in the background.
const BACKGROUND_MAX: Duration = Duration::from_secs(60);

/// Reads events back, and remembers the latest result so that the publisher and the ledger's sink agree on
/// it.
pub(super) struct EventVerifier {
    monitor: Monitor,
    group: Arc<str>,
    latest: Mutex<(TransactionReceipt, ReceiptCheckResult)>,
}

/// Makes the ledger's sink wait while the publisher commits.
pub(super) struct CommitInProgress<'v>(MutexGuard<'v, (TransactionReceipt, ReceiptCheckResult)>);

impl CommitInProgress<'_> {
    /// Records that the commit was confirmed without a retry.
    pub(super) fn trust(mut self, events: &TransactionReceipt) {
        *self.0 = (events.clone(), ReceiptCheckResult::all(events, RecordCommitState::Committed));
    }
}

impl EventVerifier {
    pub(super) fn new(monitor: Monitor, group: Arc<str>) -> Self {
        Self { monitor, group, latest: Mutex::default() }
    }

    pub(super) async fn committing(&self) -> CommitInProgress<'_> {
        CommitInProgress(self.latest.lock().await)
    }

    /// Returns whether these events are committed, aborted or still open in each partition.
    pub(super) async fn verify(&self, events: &TransactionReceipt) -> Result<ReceiptCheckResult, Failure> {
        let mut latest = self.latest.lock().await;
        if latest.0 != *events {
            let read = self.monitor.read_back(&self.group, events, OPEN_WAIT).await.map_err(from_kafka)?;
            *latest = (events.clone(), read);
        }
        Ok(latest.1.clone())
    }
}

/// The configuration of [`VerifiedOutbox`], which the relay builds itself.
#[derive(Deserialize)]
pub(super) struct VerifiedConfig {
    pub(super) keys: OutboxTableConfig,
    #[serde(skip)]
    pub(super) verifier: Option<Arc<EventVerifier>>,
}

/// The sink of the ledger. It passes on to the outbox only rows whose events were not aborted.
pub(super) struct VerifiedOutbox<K> {
    outbox: K,
    relay: String,
    verifier: Arc<EventVerifier>,
}

#[async_trait]
impl<S: Store, K: Outbox<S>> Sink<S> for VerifiedOutbox<K> {
    const KIND: &'static str = K::KIND;
    const PROVENANCE: Provenance = Provenance::BuiltIn;
    const STATEMENTS: Statements = K::STATEMENTS;
    type Config = VerifiedConfig;

    async fn open(config: VerifiedConfig, topics: &[String], tx: &mut S::Tx) -> Result<Self, SinkError> {
        let verifier = config.verifier.ok_or_else(|| Failure::fatal("only a relay can open its ledger"))?;
        let relay = config.keys.relay.clone();
        Ok(Self { outbox: K::open(config.keys, topics, tx).await?, relay, verifier })
    }

    fn statements(&self) -> Statements {
        self.outbox.statements()
    }

    fn target(&self, topic: &str) -> String {
        self.outbox.target(topic)
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        self.outbox.encode(batch)
    }

    async fn write(&self, tx: &mut S::Tx, batch: &Batch) -> Result<Written, SinkError> {
        // The publisher writes a record only after the previous one was applied. A batch has several records
        // only when the ledger is read again, and all but the last were verified the first time.
        let Some(last) = batch.records().last() else { return self.outbox.write(tx, batch).await };
        let Some(value) = self.without_aborted(&last, self.outbox.source()).await? else {
            return self.outbox.write(tx, batch).await;
        };
        let from = batch.records().next().map_or(last.offset(), |first| first.offset());
        let mut slice = SliceBuilder::new(last.topic_partition().clone(), from);
        for record in batch.records() {
            let value = if record.offset() == last.offset() { Some(&*value) } else { record.value() };
            slice.push(record.offset(), record.timestamp(), None, None, value, None);
        }
        let mut repaired = Batch::new(vec![Part::whole(Arc::new(slice.build()))]);
        repaired.set_encoded(self.outbox.encode(&repaired)?);
        self.outbox.write(tx, &repaired).await
    }
}

impl<K> VerifiedOutbox<K> {
    /// Returns the value of the ledger record without the rows of aborted events, or `None` if there are
    /// none.
    async fn without_aborted(
        &self,
        record: &Record<'_>,
        source: Option<uuid::Uuid>,
    ) -> Result<Option<Vec<u8>>, SinkError> {
        // If this is not a ledger record, the outbox reports that.
        let (Ok(ledger), Some(header)) = (LedgerRecord::of(record, source), record.headers().last(HEADER))
        else {
            return Ok(None);
        };
        let receipt = LedgerReceipt::decode(header, &ledger)
            .ok_or_else(|| record.reject(format!("its header {HEADER} is damaged")))?;

        let (verifier, events) = (Arc::clone(&self.verifier), receipt.events.clone());
        let reading = tokio::spawn(async move { timeout(BACKGROUND_MAX, verifier.verify(&events)).await });
        let Ok(Ok(Ok(read))) = timeout(TRANSACTION_WAIT, reading).await else {
            return Err(transient("waiting for Kafka to show whether the last events were committed").into());
        };
        let aborted = read?.with(RecordCommitState::Aborted);
        if aborted.is_empty() {
            return Ok(None);
        }

        let (kept, _) =
            receipt.select(&ledger, |place| place.is_none_or(|place| !aborted.contains_key(place)));
        tracing::warn!(
            "{}: Kafka committed a ledger record but aborted {} of its events, which end at {}. Their rows stay in \
             the outbox and are published again",
            self.relay,
            ledger.entries.len() - kept.entries.len(),
            last_records(&aborted)
        );
        Ok(Some(kept.encode()))
    }
}
