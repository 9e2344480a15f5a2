//! One transaction: offsets are compared first and sent last, and records go out in between.
//!
//! Sent first they would meet the end of the transaction before, and the retry would cost half a second and the producer.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::OwnedMutexGuard;

use super::producers::Lease;
use super::stored::{Found, Stored};
use super::{Kafka, Session, failures, places_of};
use crate::kafka::producer::{Header, Outgoing, Transaction, Verdict};
use crate::kafka::seat::Tenancy;
use crate::store::Step;
use crate::{Class, CommitFailure, DeadLetter, Failure, TopicPartition};

/// By then the brokers have, as a rule, finished a producer's last transaction. One with records waits for that by itself.
const REST: Duration = Duration::from_millis(50);

/// What a sink sends its records into. They become readable together with the offsets of the batch, or never.
pub struct Tx {
    pub(super) store: Kafka,
    pub(super) session: Session,
    open: Option<Open>,
    /// The topic of the last record, which need not be looked up again.
    topic: Option<String>,
    sent: usize,
    /// The number of the first dead letter among the records.
    letters_from: Option<usize>,
    /// Why a record was not taken: a sink that passes over the error must not commit without it.
    unsent: Option<(Class, String)>,
    locks: Vec<OwnedMutexGuard<()>>,
}

struct Open {
    transaction: Transaction,
    lease: Lease,
    change: Change,
    has_offsets: bool,
}

/// Offsets as they were read, what is to stand in their place, and the tenancy from before they were read.
pub(super) struct Change {
    pub(super) tenancy: Arc<Tenancy>,
    pub(super) old: Found,
    pub(super) new: Found,
}

impl Change {
    fn places(&self) -> Vec<TopicPartition> {
        self.new.keys().cloned().collect()
    }
}

impl Tx {
    /// For [`Sink::open`](crate::Sink::open): looks whether records can go to this topic, and answers its number of partitions.
    ///
    /// # Errors
    /// It is missing, may not be written to, or is read by this very sink.
    pub async fn output(&mut self, topic: &str) -> Result<i32, Failure> {
        self.store.output(topic).await
    }

    /// For [`Sink::write`](crate::Sink::write): sends a copy of a record. It waits only for a topic's first one; whether the brokers took them all, the
    /// framework finds out before it commits.
    ///
    /// # Errors
    /// As [`output`](Self::output), or the brokers do not answer.
    pub async fn send(&mut self, record: Outgoing<'_>) -> Result<(), Failure> {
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
        self.store.refuse_input(topic)?;
        let open = self.open.as_mut().ok_or_else(not_open)?;
        let Err(trouble) = open.transaction.look_up(topic).await else { return Ok(()) };
        if trouble.is_refusal() {
            self.store.output(topic).await?;
        }
        Err(open.lease.failure(&trouble))
    }

    pub(super) fn new(store: Kafka, session: Session) -> Self {
        Self {
            store,
            session,
            open: None,
            topic: None,
            sent: 0,
            letters_from: None,
            unsent: None,
            locks: Vec::new(),
        }
    }

    pub(super) async fn advance(&mut self, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        let places = places_of(steps);
        self.locks = self.store.lock(&places).await;
        let Some(tenancy) = self.store.0.seat.now() else { return Ok(vec![false; steps.len()]) };
        let old = self.store.0.offsets.decided(&places).await?.ok_or_else(failures::held)?;
        let ours = steps.iter().filter(|step| tenancy.places.contains(&step.place));
        let new: Found =
            ours.filter_map(|step| Some((step.place.clone(), moved(old.get(&step.place)?, step)?))).collect();
        let matched: Vec<bool> = places.iter().map(|place| new.contains_key(place)).collect();
        if !matched.contains(&false) {
            self.begin(Change { tenancy, old, new }).await?;
        }
        Ok(matched)
    }

    pub(super) async fn begin(&mut self, change: Change) -> Result<(), Failure> {
        let (transaction, lease) = self.store.0.producers.begin().await?;
        self.open = Some(Open { transaction, lease, change, has_offsets: false });
        Ok(())
    }

    /// A letter has the time of now: with its record's it could be refused, or expire at once.
    pub(super) async fn keep(&mut self, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        let topic = super::dead_letter_topic(&self.store.0.sink);
        self.letters_from = Some(self.sent);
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
            self.send(Outgoing { topic: &topic, key, value, headers: &headers, ..Outgoing::default() })
                .await?;
        }
        Ok(())
    }

    pub(super) async fn guard(&mut self) -> Result<(), Failure> {
        if let Some((class, message)) = &self.unsent {
            return Err(Failure::new(*class, message));
        }
        let open = self.open.as_mut().ok_or_else(not_open)?;
        if let Err(trouble) = open.transaction.flush().await {
            let failure = open.lease.failure(&trouble);
            let is_of_a_letter =
                trouble.record.zip(self.letters_from).is_some_and(|(record, first)| record >= first);
            // That must not be held against a good record.
            let of_letter =
                |failure| Failure::new(Class::SickObject, format!("a dead letter cannot be kept: {failure}"));
            return Err(if is_of_a_letter { of_letter(failure) } else { failure });
        }
        if let (0, Some(since)) = (self.sent, open.lease.rests_since) {
            tokio::time::sleep_until((since + REST).into()).await;
        }
        open.send_offsets(&self.store).await
    }

    pub(super) async fn commit(self) -> Result<(), CommitFailure> {
        let Some(Open { transaction, lease, change, has_offsets: true }) = self.open else {
            return Err(CommitFailure::RolledBack(Failure::fatal(
                "a commit without its offsets: guard comes first",
            )));
        };
        let (verdict, survivor) = transaction.commit().await;
        let committed = match verdict {
            Verdict::Committed => Ok(()),
            Verdict::Aborted(trouble) => Err(CommitFailure::RolledBack(lease.failure(&trouble))),
            Verdict::InDoubt(trouble) => Err(CommitFailure::InDoubt(lease.failure(&trouble))),
        };
        lease.end(survivor);
        committed?;
        // It shows a moment after its answer, and until then a look at the offsets would take them for rewound.
        let _ = self.store.0.offsets.decided(&change.places()).await;
        Ok(())
    }

    pub(super) async fn abort(self) {
        if let Some(Open { transaction, lease, .. }) = self.open {
            lease.end(transaction.abort().await);
        }
    }
}

impl Open {
    async fn send_offsets(&mut self, store: &Kafka) -> Result<(), Failure> {
        let Change { tenancy, old, new } = &self.change;
        let mut offsets = Vec::new();
        for (place, mut stored) in new.clone() {
            stored.producers = Some(store.0.producers.signature());
            offsets.push(stored.written(place));
        }
        let sent = self.transaction.offsets(&offsets, &tenancy.member).await;
        sent.map_err(|trouble| self.lease.failure(&trouble))?;
        // Now that they are held, one more look: first offsets are written for the partitions of other members too, which no generation protects.
        let now = store.0.offsets.latest(&self.change.places()).await?;
        if new.keys().any(|place| now.get(place) != old.get(place)) {
            return Err(Failure::new(Class::Transient, "another process has written an offset meanwhile"));
        }
        self.has_offsets = true;
        Ok(())
    }
}

/// What a step leaves behind; none where the offset is not mine, or stands elsewhere.
fn moved(stored: &Stored, step: &Step) -> Option<Stored> {
    (stored.fence() == step.fence && stored.offset == step.interval.from).then(|| {
        let mut moved = stored.clone();
        moved.offset = step.interval.to;
        moved.leader_epoch = step.end.leader_epoch;
        moved.record_timestamp = step.end.timestamp.or(stored.record_timestamp);
        moved
    })
}

fn not_open() -> Failure {
    Failure::fatal("records can be sent in write only, behind the advance of the offsets")
}
