//! A transactional Kafka producer that closes the gaps that librdkafka leaves.
//!
//! librdkafka silently resends a commit when its connection breaks. The first copy may still arrive later,
//! and then commits whichever half-written transaction the producer has open. Only a new producer epoch
//! fences that copy. This leads to three invariants:
//! - A [`Producer`] has no earlier request that may still be in flight. A transaction returns its producer
//!   only if every call was answered before a retry could have been sent. Dropping a transaction drops the
//!   producer.
//! - Once a producer is open, the transactions of earlier producers with the same id are decided for good.
//! - A commit is requested once, and only after every record has a delivery report with its offset.
//!
//! Do not wait for anything else during a transaction, because one that times out is fenced.

mod client;
mod leftovers;
mod types;
mod unconfirmed;

use std::collections::{BTreeMap, HashSet};
use std::time::{Duration, Instant};

use rdkafka::producer::Producer as _;
use rdkafka::{Offset, TopicPartitionList};

use self::client::{DeliveryReports, NativeProducer, ProducerClient};
pub(crate) use self::leftovers::LeftoverRecordTracker;
pub use self::types::{CommitOutcome, GroupOffset, OutgoingRecord, ProducerError};
use self::unconfirmed::UnconfirmedCommit;
use super::ffi::transaction as native;
use super::{ErrorCode, PropertySource, SecretsFingerprint};
pub use crate::model::record::Header;
use crate::model::record::TopicPartition;
pub use crate::model::store::membership::GroupMemberIdentity;

/// After this time the brokers abort a transaction. It is also the timeout of each call.
pub const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(10);
/// librdkafka's back-off before it resends a request. Its jitter shortens this by at most a fifth.
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// A call that is answered within this time was sent only once.
const SENT_ONCE: Duration = Duration::from_millis(350);

/// A transactional producer that has no open transaction.
pub struct Producer {
    client: ProducerClient,
    found: HashSet<String>,
    secrets: SecretsFingerprint,
}

impl Producer {
    /// Opens a producer with this `transactional.id`. That fences the previous holder of the id and ends its
    /// transaction.
    ///
    /// # Errors
    ///
    /// Fails if the brokers do not respond or deny access, or if librdkafka rejects the properties.
    pub async fn open(properties: &BTreeMap<String, String>, id: &str) -> Result<Self, ProducerError> {
        let secrets = SecretsFingerprint::of(properties);
        let client = ProducerClient::new(properties, id)?;
        let opened = client.call(|native| {
            // Connect first. Without a connected broker, librdkafka would retry only after half a second.
            native.client().fetch_cluster_id(RETRY_AFTER);
            Ok(native.init_transactions(TRANSACTION_TIMEOUT)?)
        });
        opened.await?;
        Ok(Self { client, found: HashSet::new(), secrets })
    }

    /// Returns whether a reload of the secrets was requested and they have changed since this producer was
    /// opened.
    pub(super) fn is_outdated(&self, source: &PropertySource) -> bool {
        self.secrets.is_look_due() && self.secrets.are_outdated(source)
    }

    /// Checks that a topic exists, and caches a positive result. Without this call, the first record for a
    /// topic waits for up to a second, or for three seconds if the topic is missing.
    ///
    /// # Errors
    ///
    /// Returns a [refusal](ProducerError::is_refusal) if the topic is missing or we may not see it.
    pub async fn look_up(&mut self, topic: &str) -> Result<(), ProducerError> {
        if self.found.contains(topic) {
            return Ok(());
        }
        let name = topic.to_owned();
        let found = self.client.call(move |native| {
            let metadata = native.client().fetch_metadata(Some(&name), TRANSACTION_TIMEOUT)?;
            let error = metadata.topics().iter().find_map(|topic| topic.error());
            error.map_or(Ok(()), |code| Err(ErrorCode::from(code).into()))
        });
        found.await?;
        self.found.insert(topic.to_owned());
        Ok(())
    }

    /// Begins a transaction. The brokers learn of it with its first record.
    ///
    /// # Errors
    ///
    /// Fails if the producer has had a fatal error.
    pub fn begin(self) -> Result<Transaction, ProducerError> {
        self.client.native.begin_transaction().map_err(|error| self.client.cause(error.into()))?;
        *self.client.reports() = DeliveryReports::default();
        Ok(Transaction { producer: self, sent: 0, may_have_duplicate_request: false })
    }
}

/// An open Kafka transaction. If it is dropped, it blocks readers of its topics until it times out or a
/// producer with the same id is opened.
pub struct Transaction {
    producer: Producer,
    sent: usize,
    /// Whether a duplicate of one of its requests may still be in flight.
    may_have_duplicate_request: bool,
}

impl Transaction {
    /// See [`Producer::look_up`].
    ///
    /// # Errors
    ///
    /// Fails like [`Producer::look_up`].
    pub async fn look_up(&mut self, topic: &str) -> Result<(), ProducerError> {
        self.producer.look_up(topic).await
    }

    /// Queues a copy of a record without waiting. [`flush`](Self::flush) reports whether it was delivered.
    pub fn send(&mut self, record: &OutgoingRecord<'_>) {
        let client = &self.producer.client;
        // Remember the failure, because librdkafka would commit without a record that it did not accept.
        if let Err(code) = native::produce(client.native.client(), record, self.sent) {
            client.reports().failed(ProducerError::of_record(self.sent, code));
        }
        self.sent += 1;
    }

    /// Adds a consumer group's offsets to the transaction. Call this after a flush. Directly after a commit
    /// the brokers may ask for a retry, which costs half a second and makes the producer unusable.
    ///
    /// # Errors
    ///
    /// Fails if, for example, the group does not know this member. The transaction can then no longer commit.
    pub async fn offsets(
        &mut self,
        offsets: &[GroupOffset],
        member: &GroupMemberIdentity,
    ) -> Result<(), ProducerError> {
        let (offsets, member) = (offsets.to_vec(), member.clone());
        let sent = self.timed(move |native| {
            let mut list = TopicPartitionList::new();
            for GroupOffset { place, offset, metadata } in offsets {
                let mut element = list.add_partition(&place.topic, place.partition);
                element.set_offset(Offset::Offset(offset))?;
                element.set_metadata(metadata);
            }
            native::send_offsets(native.client(), &list, &member, TRANSACTION_TIMEOUT)
        });
        sent.await.inspect_err(|trouble| self.producer.client.reports().failed(trouble.clone()))
    }

    /// Waits until the brokers have acknowledged every record.
    ///
    /// # Errors
    ///
    /// Returns why a record was not delivered. The transaction can then no longer commit.
    pub async fn flush(&mut self) -> Result<(), ProducerError> {
        let client = &self.producer.client;
        let flushed = client.call(client::flush).await;
        let trouble = {
            let mut reports = client.reports();
            if reports.delivered != self.sent {
                reports.failed(flushed.err().unwrap_or_else(|| ErrorCode::Fail.into()));
            }
            reports.trouble.clone()
        };
        trouble.map_or(Ok(()), |trouble| Err(client.cause(trouble)))
    }

    /// Returns, for each partition, the offset after the last record that was flushed to it.
    pub fn ends(&self) -> BTreeMap<TopicPartition, i64> {
        self.producer.client.reports().ends.iter().cloned().collect()
    }

    /// Returns the offset of the first record that was flushed to each partition.
    fn starts(&self) -> BTreeMap<TopicPartition, i64> {
        let reports = self.producer.client.reports();
        let mut starts = BTreeMap::new();
        for ((place, _), start) in reports.ends.iter().zip(&reports.starts) {
            starts.entry(place.clone()).or_insert(*start);
        }
        starts
    }

    /// Returns the partition of each flushed record, in the order in which the records were sent.
    pub(crate) fn partitions(&self) -> Vec<i32> {
        self.producer.client.reports().partitions.clone()
    }

    /// Flushes and commits. If no producer is returned, the caller must open a new one.
    pub async fn commit(mut self) -> (CommitOutcome, Option<Producer>) {
        if let Err(trouble) = self.flush().await {
            return (CommitOutcome::Aborted(trouble), self.abort().await);
        }
        let unconfirmed = UnconfirmedCommit::new(self.ends());
        match self.timed(|native| native::commit(native.client(), TRANSACTION_TIMEOUT)).await {
            Ok(()) => {
                unconfirmed.disarm();
                (CommitOutcome::Committed, self.reusable_producer())
            }
            Err(trouble) => (CommitOutcome::InDoubt(trouble), None),
        }
    }

    /// Aborts the transaction. If no producer is returned, the caller must open a new one.
    pub async fn abort(self) -> Option<Producer> {
        self.try_abort().await.ok().flatten()
    }

    /// Aborts like [`abort`](Self::abort), and fails unless the brokers confirm it.
    ///
    /// After a timeout, this fails without asking the brokers, and the next producer ends the transaction. A
    /// request may still be unanswered then. If that request failed after a completed abort, librdkafka would
    /// end the process with a failed assertion.
    pub(crate) async fn try_abort(mut self) -> Result<Option<Producer>, ProducerError> {
        let timeout = self.producer.client.reports().trouble.clone().filter(ProducerError::is_timeout);
        if let Some(timeout) = timeout {
            return Err(timeout);
        }
        self.timed(|native| Ok(native.abort_transaction(TRANSACTION_TIMEOUT)?)).await?;
        // A deleted topic may have caused the abort, so look the topics up again.
        self.producer.found.clear();
        Ok(self.reusable_producer())
    }

    fn reusable_producer(self) -> Option<Producer> {
        (!self.may_have_duplicate_request).then_some(self.producer)
    }

    async fn timed(
        &mut self,
        call: impl FnOnce(&NativeProducer) -> Result<(), ProducerError> + Send + 'static,
    ) -> Result<(), ProducerError> {
        // The flag stays set if the caller cancels this call.
        let before = std::mem::replace(&mut self.may_have_duplicate_request, true);
        let began = Instant::now();
        let answer = self.producer.client.call(call).await;
        self.may_have_duplicate_request = before || began.elapsed() >= SENT_ONCE;
        answer
    }
}
