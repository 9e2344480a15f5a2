//! One Kafka transaction. It compares the offsets first, then sends the records, and sends the offsets last.
//!
//! Offsets that were sent first would collide with the end of the previous transaction. The retry would cost
//! half a second and make the producer unusable.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::OwnedMutexGuard;

use super::recovery::{RecoveryGuard, TransactionProgress, TransactionStage};
use super::repair::StoredReceipt;
use super::stored::{StoredOffset, StoredOffsets};
use super::topics::from_kafka;
use super::{Kafka, Session, failures, places_of};
use crate::clients::kafka::monitor::locked;
use crate::clients::kafka::producer::{CommitOutcome, Header, OutgoingRecord, Transaction};
use crate::clients::kafka::receipt::TransactionReceipt;
use crate::model::store::Step;
use crate::model::store::membership::GroupMembership;
use crate::{Class, CommitFailure, DeadLetter, Failure, TopicPartition};

/// The time after which the brokers have usually completed a producer's last transaction. A transaction with
/// records needs no such pause, because its flush waits anyway.
const REST: Duration = Duration::from_millis(50);

/// The Kafka transaction into which a sink sends its records. They become readable together with the batch's
/// offsets, or not at all.
pub struct Tx {
    pub(super) store: Kafka,
    pub(super) session: Session,
    open: Option<OpenTransaction>,
    /// The topic of the last record, which need not be looked up again.
    topic: Option<String>,
    sent: usize,
    /// The index of the first dead letter among the sent records.
    first_dead_letter: Option<usize>,
    /// Why a record could not be sent. It prevents the commit even if the sink ignores the error.
    unsent: Option<(Class, String)>,
    locks: Vec<OwnedMutexGuard<()>>,
}

struct OpenTransaction {
    transaction: Transaction,
    recovery: RecoveryGuard,
    has_offsets: bool,
    /// The transaction must be aborted to remove leftover records of an earlier one.
    clears_leftovers: bool,
}

/// A conditional update of offsets: their old and new values, and the group membership from before they were
/// read.
pub(super) struct OffsetChange {
    pub(super) membership: Arc<GroupMembership>,
    pub(super) old: StoredOffsets,
    pub(super) new: StoredOffsets,
}

impl OffsetChange {
    pub(super) fn places(&self) -> Vec<TopicPartition> {
        self.new.keys().cloned().collect()
    }

    /// Returns whether these offsets, read after the transaction ended, show that its offsets were committed.
    pub(super) fn is_applied(&self, found: &StoredOffsets) -> bool {
        self.new.iter().any(|(place, new)| match (self.old.get(place), found.get(place)) {
            // The claim of another process changes the metadata too, so the offset is the better evidence.
            (Some(old), Some(found)) if old.offset != new.offset => found.offset != old.offset,
            (old, found) => old != found,
        })
    }
}

impl Tx {
    /// Checks that a topic can be written to, and returns its partition count. Call this from
    /// [`Sink::open`](crate::Sink::open).
    ///
    /// # Errors
    ///
    /// Fails if the topic is missing, is not writable, or is an input of this sink.
    pub async fn output(&mut self, topic: &str) -> Result<i32, Failure> {
        self.store.output(topic).await
    }

    /// Sends a copy of a record. Call this from [`Sink::write`](crate::Sink::write). It waits only for the
    /// first record of a topic. The framework checks that all records were delivered before it commits.
    ///
    /// # Errors
    ///
    /// Fails like [`output`](Self::output), or if the brokers do not respond.
    pub async fn send(&mut self, record: OutgoingRecord<'_>) -> Result<(), Failure> {
        if self.topic.as_deref() != Some(record.topic) {
            let found = self.look_up(record.topic).await;
            found.inspect_err(|failure| self.unsent = Some((failure.class, failure.message.clone())))?;
            record.topic.clone_into(self.topic.get_or_insert_default());
        }
        self.open.as_mut().ok_or_else(not_open)?.transaction.send(&record);
        self.sent += 1;
        Ok(())
    }

    async fn look_up(&mut self, topic: &str) -> Result<(), Failure> {
        super::topics::refuse_input(&self.store.0.sink, &self.store.0.inputs, topic)?;
        let open = self.open.as_mut().ok_or_else(not_open)?;
        let Err(trouble) = open.transaction.look_up(topic).await else { return Ok(()) };
        if trouble.is_refusal() {
            self.store.output(topic).await?;
        }
        Err(open.recovery.progress()?.lease.failure(&trouble))
    }

    pub(super) fn new(store: Kafka, session: Session) -> Self {
        Self {
            store,
            session,
            open: None,
            topic: None,
            sent: 0,
            first_dead_letter: None,
            unsent: None,
            locks: Vec::new(),
        }
    }

    pub(super) async fn advance(&mut self, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        let places = places_of(steps);
        self.locks = self.store.lock_recovered(&places).await?;
        let Some(membership) = self.store.0.seat.now() else { return Ok(vec![false; steps.len()]) };
        let old = self.store.0.offsets.decided(&places).await?.ok_or_else(failures::held)?;
        let ours = steps.iter().filter(|step| membership.places.contains(&step.place));
        let ours = ours.filter(|step| !locked(&self.store.0.repairs).is_due(&step.place));
        let new: StoredOffsets =
            ours.filter_map(|step| Some((step.place.clone(), moved(old.get(&step.place)?, step)?))).collect();
        let matched: Vec<bool> = places.iter().map(|place| new.contains_key(place)).collect();
        if !matched.contains(&false) {
            self.begin(OffsetChange { membership, old, new }).await?;
        }
        Ok(matched)
    }

    pub(super) async fn begin(&mut self, change: OffsetChange) -> Result<(), Failure> {
        let (transaction, lease) = self.store.0.producers.begin(&change.places()).await?;
        let _locks = std::mem::take(&mut self.locks);
        let progress = TransactionProgress {
            lease,
            change,
            receipt: TransactionReceipt::new(),
            stage: TransactionStage::Writing,
            _locks,
        };
        let recovery = RecoveryGuard::new(self.store.clone(), progress);
        self.open =
            Some(OpenTransaction { transaction, recovery, has_offsets: false, clears_leftovers: false });
        Ok(())
    }

    /// Sends dead letters to their topic. They get the current time, because with the original timestamp they
    /// could be rejected or expire at once.
    pub(super) async fn keep(&mut self, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        let topic = super::dead_letter_topic(&self.store.0.sink);
        self.first_dead_letter = Some(self.sent);
        for letter in letters {
            let key = format!("{}@{}", letter.topic_partition(), letter.offset());
            let timestamp = letter.timestamp().map(|timestamp| timestamp.to_string());
            let ours: [Header<'_>; 3] = [
                (b"oncesink.reason", Some(letter.code().as_bytes())),
                (b"oncesink.key", letter.key()),
                (b"oncesink.timestamp", timestamp.as_ref().map(String::as_bytes)),
            ];
            let headers: Vec<Header<'_>> = letter.record().headers().bytes().chain(ours).collect();
            let (key, value) = (Some(key.as_bytes()), letter.value());
            self.send(OutgoingRecord {
                topic: &topic,
                key,
                value,
                headers: &headers,
                ..OutgoingRecord::default()
            })
            .await?;
        }
        Ok(())
    }

    pub(super) async fn guard(&mut self) -> Result<(), Failure> {
        if let Some((class, message)) = &self.unsent {
            return Err(Failure::new(*class, message));
        }

        let open = self.open.as_mut().ok_or_else(not_open)?;
        let flushed = open.transaction.flush().await;
        let TransactionProgress { lease, receipt, .. } = open.recovery.progress()?;
        *receipt = open.transaction.ends();
        if let Err(trouble) = flushed {
            let failure = lease.failure(&trouble);
            let is_of_a_letter =
                trouble.record.zip(self.first_dead_letter).is_some_and(|(record, first)| record >= first);
            // The failure of a dead letter must not be blamed on a good record.
            let of_letter =
                |failure| Failure::new(Class::SickObject, format!("a dead letter cannot be kept: {failure}"));
            return Err(if is_of_a_letter { of_letter(failure) } else { failure });
        }

        open.clears_leftovers =
            lease.needs_abort(&self.store.0.monitor, &open.transaction).await.map_err(from_kafka)?;
        if open.clears_leftovers {
            let why = "an earlier transaction is still open in an output partition. This one is aborted once, so that \
                       records of a failed transaction cannot be committed with it";
            return Err(Failure::new(Class::Transient, why));
        }

        if let (0, Some(since)) = (self.sent, lease.idle_since) {
            tokio::time::sleep_until((since + REST).into()).await;
        }
        open.send_offsets(&self.store).await
    }

    pub(super) async fn commit(self) -> Result<(), CommitFailure> {
        let Some(OpenTransaction { transaction, mut recovery, has_offsets: true, .. }) = self.open else {
            return Err(CommitFailure::RolledBack(Failure::fatal("commit was called before guard")));
        };

        let progress = recovery.progress().map_err(CommitFailure::RolledBack)?;
        progress.stage = TransactionStage::CommitSent;
        let survivor = match transaction.commit().await {
            (CommitOutcome::Committed, survivor) => survivor,
            (CommitOutcome::Aborted(trouble), _) => {
                return Err(CommitFailure::RolledBack(progress.lease.failure(&trouble)));
            }
            (CommitOutcome::InDoubt(trouble), _) => {
                return Err(CommitFailure::InDoubt(progress.lease.failure(&trouble)));
            }
        };

        progress.stage = TransactionStage::CommitConfirmed;
        // The offsets become visible a moment after the answer. Until then, the supervisor would take them
        // for rewound.
        let found = self.store.0.offsets.decided(&progress.change.places()).await;
        let is_applied = found.ok().flatten().is_some_and(|found| progress.change.is_applied(&found));

        // The producer survives only a commit without a retry, which rules out a change of the coordinator.
        if is_applied && survivor.is_some() {
            if let Some(TransactionProgress { mut lease, receipt, .. }) = recovery.finish() {
                lease.committed(&receipt);
                lease.end(survivor);
            }
            return Ok(());
        }

        drop(survivor);
        if recovery.recover().await {
            return Ok(());
        }
        let why = "Kafka confirmed the commit, but did not commit every part of the transaction";
        Err(CommitFailure::InDoubt(Failure::new(Class::Transient, why)))
    }

    pub(super) async fn abort(self) {
        let Some(OpenTransaction { transaction, mut recovery, clears_leftovers, .. }) = self.open else {
            return;
        };

        let receipt = transaction.ends();
        let aborted = transaction.try_abort().await;
        let Ok(progress) = recovery.progress() else { return };

        match aborted {
            // Offsets may have been left without their marker, which the recovery checks.
            Ok(survivor)
                if progress.stage == TransactionStage::Writing
                    && (clears_leftovers || survivor.is_some()) =>
            {
                let Some(TransactionProgress { mut lease, change, .. }) = recovery.finish() else { return };
                if clears_leftovers {
                    lease.cleared(&receipt);
                } else {
                    lease.failed(&receipt, &change.places());
                }
                match survivor {
                    Some(_) => lease.end(survivor),
                    // If this fails, the next holder of the id opens a producer.
                    None => drop(lease.reopen().await),
                }
            }
            _ => progress.receipt = receipt,
        }
    }
}

impl OpenTransaction {
    async fn send_offsets(&mut self, store: &Kafka) -> Result<(), Failure> {
        let TransactionProgress { lease, change, receipt, stage, .. } = self.recovery.progress()?;
        let places = change.places();
        let OffsetChange { membership, old, new } = change;
        let mut offsets = Vec::new();
        for (place, stored) in new.iter_mut() {
            stored.producers = Some(store.0.producers.signature());
            if let Some(old) = old.get(place).filter(|_| !receipt.is_empty()) {
                stored.receipt = Some(StoredReceipt::new(old.offset, stored.offset, receipt));
            }
            offsets.push(stored.clone().written(place.clone()));
        }
        *stage = TransactionStage::OffsetsSent;
        let sent = self.transaction.offsets(&offsets, &membership.member).await;
        sent.map_err(|trouble| lease.failure(&trouble))?;
        // Check the offsets again now that our transaction holds them. First offsets are also written for
        // other members' partitions, and no generation protects those.
        let now = store.0.offsets.latest(&places).await?;
        if new.keys().any(|place| now.get(place) != old.get(place)) {
            return Err(Failure::new(Class::Transient, "another process has written an offset meanwhile"));
        }
        self.has_offsets = true;
        Ok(())
    }
}

/// Returns the stored offset after a step, or `None` if its fence or current offset does not match the step.
fn moved(stored: &StoredOffset, step: &Step) -> Option<StoredOffset> {
    (stored.fence() == step.fence && stored.offset == step.interval.from).then(|| {
        let mut moved = stored.clone();
        moved.offset = step.interval.to;
        moved.leader_epoch = step.end.leader_epoch;
        moved.receipt = None;
        moved.record_timestamp = step.end.timestamp.or(stored.record_timestamp);
        moved
    })
}

fn not_open() -> Failure {
    Failure::fatal("records can only be sent from Sink::write, after the offsets have been advanced")
}
