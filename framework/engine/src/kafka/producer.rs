//! The careful producer: Kafka's transactions, with the holes closed that librdkafka leaves.
//!
//! librdkafka sends a commit again when its connection breaks, and tells nobody. The first copy may still arrive, and then ends whichever transaction the
//! producer has open by then, half written. Only a new epoch shuts that copy out. Hence the invariants:
//! - a [`Producer`] has no request behind it that may still be on its way: a transaction gives it back only if every call was answered sooner than a retry
//!   could have been sent, and whoever drops a transaction drops the producer;
//! - once it is open, what its predecessors of the same id had under way is decided for good;
//! - a commit is asked for once, and only when every record that was handed over has a good report.
//!
//! Must not: be kept waiting within a transaction. One that runs out of time is fenced.

mod client;
mod leftovers;
mod unconfirmed;
mod words;

use std::collections::{BTreeMap, HashSet};
use std::time::{Duration, Instant};

use rdkafka::producer::Producer as _;
use rdkafka::{Offset, TopicPartitionList};

use self::client::{Client, Native, Reports};
pub(crate) use self::leftovers::Leftovers;
use self::unconfirmed::UnconfirmedCommit;
pub use self::words::{GroupOffset, Header, Member, Outgoing, Trouble, Verdict};
use super::ffi::transaction as native;
use super::{ErrorCode, PropertySource, Secrets};
use crate::record::TopicPartition;

/// After this long the brokers abort a transaction, and a call is given up.
pub const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(10);
/// librdkafka's back-off before it sends a request again, of which its jitter takes a fifth at most.
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// A call that is answered sooner was sent once.
const SENT_ONCE: Duration = Duration::from_millis(350);

/// A producer between transactions.
pub struct Producer {
    client: Client,
    found: HashSet<String>,
    secrets: Secrets,
}

impl Producer {
    /// Takes a transactional.id: shuts out whoever had it, and ends his transaction.
    ///
    /// # Errors
    /// The brokers do not answer or do not allow it, or librdkafka refuses the properties.
    pub async fn open(properties: &BTreeMap<String, String>, id: &str) -> Result<Self, Trouble> {
        let secrets = Secrets::of(properties);
        let client = Client::new(properties, id)?;
        let opened = client.call(|native| {
            // Asked before a broker is connected, librdkafka looks again only after half a second.
            native.client().fetch_cluster_id(RETRY_AFTER);
            Ok(native.init_transactions(TRANSACTION_TIMEOUT)?)
        });
        opened.await?;
        Ok(Self { client, found: HashSet::new(), secrets })
    }

    /// Whether a look at the secrets was called for, and they have changed since it was opened.
    pub(super) fn is_outdated(&self, source: &PropertySource) -> bool {
        self.secrets.is_look_due() && self.secrets.are_outdated(source)
    }

    /// Whether a topic is there, asked once. Without this its first record waits for up to a second, and one for a missing topic for three.
    ///
    /// # Errors
    /// A [refusal](Trouble::is_refusal) where it is missing or hidden from us.
    pub async fn look_up(&mut self, topic: &str) -> Result<(), Trouble> {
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

    /// Begins a transaction; the brokers hear of it with its first record.
    ///
    /// # Errors
    /// The producer has met a fatal error.
    pub fn begin(self) -> Result<Transaction, Trouble> {
        self.client.native.begin_transaction().map_err(|error| self.client.cause(error.into()))?;
        *self.client.reports() = Reports::default();
        Ok(Transaction { producer: self, sent: 0, may_echo: false })
    }
}

/// An open transaction. A dropped one holds up readers of its topics until a producer of its id is opened, or it runs out of time.
pub struct Transaction {
    producer: Producer,
    sent: usize,
    /// A copy of a request may still be on its way.
    may_echo: bool,
}

impl Transaction {
    /// See [`Producer::look_up`].
    ///
    /// # Errors
    /// As there.
    pub async fn look_up(&mut self, topic: &str) -> Result<(), Trouble> {
        self.producer.look_up(topic).await
    }

    /// Hands over a copy of a record, without waiting. What became of it, [`flush`](Self::flush) tells.
    pub fn send(&mut self, record: &Outgoing<'_>) {
        let client = &self.producer.client;
        // librdkafka would commit without a record that it did not take.
        if let Err(code) = native::produce(client.native.client(), record, self.sent) {
            client.reports().failed(Trouble::of_record(self.sent, code));
        }
        self.sent += 1;
    }

    /// Adds offsets of a group. Right behind a commit the brokers may ask for a retry, which costs half a second and the producer; behind a flush they do not.
    ///
    /// # Errors
    /// The group does not know this member, for one. The transaction cannot commit any more.
    pub async fn offsets(&mut self, offsets: &[GroupOffset], member: &Member) -> Result<(), Trouble> {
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

    /// Waits until the brokers have every record.
    ///
    /// # Errors
    /// Why one is not there. The transaction cannot commit any more.
    pub async fn flush(&mut self) -> Result<(), Trouble> {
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

    /// Of each partition, the offset behind the records that were flushed to it.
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

    /// Flushes and commits. Where no producer comes back, a new one must be opened.
    pub async fn commit(mut self) -> (Verdict, Option<Producer>) {
        if let Err(trouble) = self.flush().await {
            return (Verdict::Aborted(trouble), self.abort().await);
        }
        let unconfirmed = UnconfirmedCommit::new(self.ends());
        match self.timed(|native| native::commit(native.client(), TRANSACTION_TIMEOUT)).await {
            Ok(()) => {
                unconfirmed.disarm();
                (Verdict::Committed, self.survivor())
            }
            Err(trouble) => (Verdict::InDoubt(trouble), None),
        }
    }

    /// Gives it up. Where no producer comes back, a new one must be opened.
    pub async fn abort(self) -> Option<Producer> {
        self.try_abort().await.ok().flatten()
    }

    /// Aborts like [`abort`](Self::abort), and fails unless the brokers confirm it.
    pub(crate) async fn try_abort(mut self) -> Result<Option<Producer>, Trouble> {
        self.timed(|native| Ok(native.abort_transaction(TRANSACTION_TIMEOUT)?)).await?;
        // A topic that has gone may be the cause.
        self.producer.found.clear();
        Ok(self.survivor())
    }

    fn survivor(self) -> Option<Producer> {
        (!self.may_echo).then_some(self.producer)
    }

    async fn timed(
        &mut self,
        call: impl FnOnce(&Native) -> Result<(), Trouble> + Send + 'static,
    ) -> Result<(), Trouble> {
        // Stays so for a caller who does not wait for the answer.
        let before = std::mem::replace(&mut self.may_echo, true);
        let began = Instant::now();
        let answer = self.producer.client.call(call).await;
        self.may_echo = before || began.elapsed() >= SENT_ONCE;
        answer
    }
}
