//! The pool of a store's producers. Each is leased for one transaction at a time.
//!
//! Invariant: a transactional.id has one holder. The holder keeps it until the outcome of its transaction is
//! known.

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use uuid::Uuid;

use crate::clients::kafka::last_timeout::LastTimeout;
use crate::clients::kafka::monitor::locked;
use crate::clients::kafka::producer::{
    GroupMemberIdentity, GroupOffset, LeftoverRecordTracker, Producer, ProducerError, TRANSACTION_TIMEOUT,
    Transaction,
};
use crate::clients::kafka::receipt::TransactionReceipt;
use crate::clients::kafka::{Monitor, MonitorError, PropertySource};
use crate::{Class, Failure, TopicPartition};

/// Returns the prefix of every `transactional.id` that a sink with this group uses.
pub fn transactional_prefix(group: &str) -> String {
    format!("oncesink-{group}-")
}

pub(super) struct ProducerPool {
    pub(super) properties: PropertySource,
    pub(super) group: Arc<str>,
    process: String,
    idle: Mutex<IdleProducers>,
    last_timeout: LastTimeout,
}

#[derive(Default)]
struct IdleProducers {
    /// The open producers, each with its number and the time since which it is idle, longest idle first.
    open: VecDeque<(usize, Producer, Instant)>,
    /// The numbers of the ids that are not leased and have no open producer.
    free: Vec<usize>,
    numbers: usize,
    /// The history of each id that is not leased.
    histories: HashMap<usize, TransactionalIdHistory>,
    /// When the producers of another process were last fenced.
    fenced: HashMap<String, Instant>,
}

/// What earlier transactions of one transactional.id may have left open.
#[derive(Default)]
struct TransactionalIdHistory {
    committed: TransactionReceipt,
    leftovers: LeftoverRecordTracker,
    /// The input partitions of the last failed transaction. Their retry gets the same id, so that it writes
    /// to the same output partitions and ends what is open there.
    retry: Vec<TopicPartition>,
}

/// The exclusive use of one `transactional.id`. Dropping it returns the id to the pool.
pub(super) struct ProducerLease {
    from: Arc<ProducerPool>,
    number: usize,
    /// When its transaction began.
    began: Option<Instant>,
    /// When the previous transaction of its producer ended.
    pub(super) idle_since: Option<Instant>,
    /// The producer, while no transaction is using it.
    idle_producer: Option<Producer>,
    history: TransactionalIdHistory,
}

impl ProducerPool {
    pub(super) fn new(properties: &PropertySource, group: &Arc<str>, last_timeout: LastTimeout) -> Self {
        let process = format!("{:016x}", Uuid::new_v4().as_u64_pair().1);
        Self {
            properties: Arc::clone(properties),
            group: Arc::clone(group),
            process,
            idle: Mutex::default(),
            last_timeout,
        }
    }

    /// Returns this process's id and its number of transactional ids. Another process needs them to
    /// [end](Self::end) our transactions.
    pub(super) fn signature(&self) -> (String, usize) {
        (self.process.clone(), locked(&self.idle).numbers)
    }

    /// Ends the transactions of another process of the group.
    pub(super) async fn end(&self, (process, numbers): &(String, usize)) -> Result<(), Failure> {
        // A process that is alive must not be fenced again by each claim that waits for it.
        let is_recent = |at: &Instant| at.elapsed() < TRANSACTION_TIMEOUT;
        if *process == self.process || locked(&self.idle).fenced.get(process).is_some_and(is_recent) {
            return Ok(());
        }
        // The process may have opened one more producer since it wrote its signature.
        for number in 0..=*numbers {
            self.open(process, number).await?;
        }
        let mut idle = locked(&self.idle);
        idle.fenced.retain(|_, at| is_recent(at));
        idle.fenced.insert(process.clone(), Instant::now());
        Ok(())
    }

    /// Begins a transaction for these input partitions.
    pub(super) async fn begin(
        self: &Arc<Self>,
        places: &[TopicPartition],
    ) -> Result<(Transaction, ProducerLease), Failure> {
        let mut lease = self.lease(places);
        let producer =
            match lease.idle_producer.take().filter(|producer| !producer.is_outdated(&self.properties)) {
                Some(producer) => producer,
                None => self.open(&self.process, lease.number).await?,
            };
        let transaction = producer.begin().map_err(|trouble| lease.failure(&trouble))?;
        lease.began = Some(Instant::now());
        Ok((transaction, lease))
    }

    fn lease(self: &Arc<Self>, places: &[TopicPartition]) -> ProducerLease {
        let mut idle = locked(&self.idle);
        let is_retry = |number: &usize| {
            idle.histories.get(number).is_some_and(|of| of.retry.iter().any(|place| places.contains(place)))
        };
        let index = idle.open.iter().position(|(number, ..)| is_retry(number)).unwrap_or(0);
        let (number, idle_producer, idle_since) = match idle.open.remove(index) {
            Some((number, _, since)) if self.last_timeout.came_after(since) => (number, None, None),
            Some((number, producer, since)) => (number, Some(producer), Some(since)),
            None => (idle.free.pop().unwrap_or(idle.numbers), None, None),
        };
        idle.numbers = idle.numbers.max(number + 1);
        let history = idle.histories.remove(&number).unwrap_or_default();
        ProducerLease { from: Arc::clone(self), number, began: None, idle_since, idle_producer, history }
    }

    fn id(&self, process: &str, number: usize) -> String {
        format!("{}{process}-{number}", transactional_prefix(&self.group))
    }

    async fn open(&self, process: &str, number: usize) -> Result<Producer, Failure> {
        let properties = (self.properties)().map_err(|why| Failure::new(Class::Transient, why))?;
        let id = self.id(process, number);
        Producer::open(&properties, &id).await.map_err(|trouble| self.failure(&trouble, &id, Duration::ZERO))
    }
}

impl ProducerLease {
    pub(super) fn failure(&self, trouble: &ProducerError) -> Failure {
        let age = self.began.map(|began| began.elapsed()).unwrap_or_default();
        self.from.failure(trouble, &self.from.id(&self.from.process, self.number), age)
    }

    /// Returns the id to the pool, with its producer if that can be reused.
    pub(super) fn end(mut self, survivor: Option<Producer>) {
        self.idle_producer = survivor;
    }

    /// Lets the other clients of the store know if the transaction failed for lack of an answer.
    pub(super) fn note_failure(&self) {
        if let Some(began) = self.began {
            self.from.last_timeout.failed(began);
        }
    }

    /// Opens a new producer, which ends the transaction of the previous one.
    pub(super) async fn reopen(&mut self) -> Result<(), Failure> {
        self.idle_producer = None;
        self.idle_producer = Some(self.from.open(&self.from.process, self.number).await?);
        Ok(())
    }

    /// Writes an abort marker into the consumer group's partition of `__consumer_offsets`. That releases
    /// offsets of this id that the brokers left without a marker (KAFKA-20734), which would stay locked
    /// forever.
    pub(super) async fn abort_offsets(&mut self, places: &[TopicPartition]) -> Result<(), Failure> {
        let (Some(producer), Some(place)) = (self.idle_producer.take(), places.first()) else {
            return Ok(());
        };
        let mut transaction = producer.begin().map_err(|trouble| self.failure(&trouble))?;
        // The group rejects this member, but only after its partition has joined the transaction.
        let group = self.from.group.to_string();
        let nobody =
            GroupMemberIdentity { group, generation: 0, id: "oncesink-recovery".to_owned(), instance: None };
        let offset = GroupOffset { place: place.clone(), offset: 0, metadata: String::new() };
        let _ = transaction.offsets(&[offset], &nobody).await;
        transaction.abort().await;
        Ok(())
    }

    /// See [`LeftoverRecordTracker::need_abort`].
    pub(super) async fn needs_abort(
        &self,
        monitor: &Monitor,
        transaction: &Transaction,
    ) -> Result<bool, MonitorError> {
        let TransactionalIdHistory { committed, leftovers, .. } = &self.history;
        leftovers.need_abort(monitor, transaction, |place| committed.get(place).copied()).await
    }

    pub(super) fn committed(&mut self, receipt: &TransactionReceipt) {
        self.history.committed.extend(receipt.clone());
        self.history.leftovers.marked(receipt);
        if !receipt.is_empty() {
            self.history.retry.clear();
        }
    }

    /// Records that the transaction was aborted because [`Self::needs_abort`] asked for it.
    pub(super) fn cleared(&mut self, receipt: &TransactionReceipt) {
        self.history.leftovers.marked(receipt);
    }

    pub(super) fn failed(&mut self, receipt: &TransactionReceipt, places: &[TopicPartition]) {
        self.history.leftovers.failed(receipt);
        self.history.retry = places.to_vec();
    }
}

impl Drop for ProducerLease {
    fn drop(&mut self) {
        let mut idle = locked(&self.from.idle);
        idle.histories.insert(self.number, std::mem::take(&mut self.history));
        match self.idle_producer.take() {
            Some(producer) => idle.open.push_back((self.number, producer, Instant::now())),
            None => idle.free.push(self.number),
        }
    }
}
