//! The outbox relay, which publishes the events of an outbox table to Kafka exactly once.
//!
//! Each Kafka transaction holds some events and one record that lists their rows. That record goes to the
//! *ledger*, a topic that belongs to the relay. An ordinary sink reads the ledger and deletes the listed
//! rows. Kafka's log therefore decides what was published, and the database follows it like any other topic.
//!
//! Invariants:
//! - A row is deleted only because of a committed ledger record.
//! - A ledger record is committed only directly after the records that the database had applied when its rows
//!   were read.
//!
//! The relay uses neither a cursor nor the transaction log. In a test on Postgres 15, a cursor on the
//! position missed 514 of 2,358 events. A cursor on the transaction ID missed none, but returned 69 out of
//! order. The same test measured the server's CPU time per event of 200 bytes, including the insert:
//!
//! | Method | 60 events per transaction | 10 events per transaction |
//! |---|---|---|
//! | Insert only | 14 µs | 42 µs |
//! | SELECT and DELETE, as the relay does | 22 µs | 64 to 66 µs |
//! | Marking rows with UPDATE | 30 µs | 73 to 97 µs |
//! | Logical decoding | 27 to 33 µs | 109 to 117 µs |

mod backlog_monitor;
mod deletions;
mod floor;
pub(crate) mod ledger;
pub(crate) mod ledger_topic;
mod ledger_writer;
mod outbox;
mod page;
mod publisher;
mod receipt;
mod run;
mod trouble;
mod verified;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use self::ledger::{LedgerEntry, LedgerRecord};
pub use self::outbox::{Backlog, Outbox};
pub use self::page::EventPage;
use crate::clients::kafka::producer::Producer;
use crate::clients::kafka::{Monitor, TopicState};
use crate::config::{KafkaSection, RelaySection, SinkSection};
use crate::model::outbox::no_ledger;
pub use crate::model::outbox::{
    Columns, Event, EventDestination, LEDGER_PREFIX, OUTBOX, OutboxTableConfig, TopicTemplate,
};
use crate::model::settings::OnBadRecord;
use crate::model::store::events::EventKind;
use crate::model::store::operator_rules::CommandError;
use crate::model::store::{EventRow, Store};
use crate::runtime::supervisor::{preflight, starts};
use crate::runtime::writer::open_on;
use crate::{Class, CommitFailure, Failure, Part, SinkError, SinkSettings, TopicPartition};

/// A configured relay. `S` is its database and `K` is the outbox implementation for that database.
pub struct Relay<S, K> {
    settings: SinkSettings,
    section: RelaySection,
    store: Arc<S>,
    monitor: Monitor,
    ledger: TopicPartition,
    outbox: std::marker::PhantomData<fn() -> K>,
}

/// A read-only snapshot of an outbox, for display to an operator.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct OutboxSnapshot {
    /// The name of the outbox table.
    pub table: String,
    /// A summary of the events that wait to be published.
    pub backlog: Backlog,
    /// The first of those events.
    pub events: Vec<Event>,
    /// See [`Outbox::remarks`].
    pub remarks: Vec<String>,
}

/// A database session with the outbox opened on it. It is taken out of the `Option` while in use, so that a
/// failed or cancelled call closes it.
type OutboxConnection<S, K> = Option<(<S as Store>::Session, K)>;

/// Returns the `transactional.id` of the relay with this group. It depends only on the group, so that a new
/// process fences its predecessor.
pub fn transactional_id(group: &str) -> String {
    format!("{group}-0")
}

/// Describes the relay's delivery guarantee, as `oncesink run` and `oncesink check` print it.
pub fn promise(relay: &RelaySection, table: &str) -> String {
    let name = &relay.outbox.relay;
    let bad = match relay.on_bad_event {
        OnBadRecord::DeadLetter => "is moved to oncesink_dead_events",
        _ => "stops the relay",
    };
    format!(
        "{name}: exactly once from {table} to Kafka, in order by aggregate: events are committed in one \
         transaction with a ledger record in {LEDGER_PREFIX}{name}, and then their rows are deleted; an \
         event that cannot be published {bad}; not covered: consumers that do not use read_committed"
    )
}

impl<S: Store, K: Outbox<S>> Relay<S, K> {
    /// Creates a relay. It does not connect to anything yet.
    ///
    /// # Errors
    ///
    /// Fails if the section does not describe a relay, or if librdkafka rejects `[kafka]`.
    pub fn new(kafka: &KafkaSection, sink: &SinkSection, store: S) -> Result<Self, Failure> {
        let section =
            sink.relay().ok_or_else(|| Failure::fatal(format!("{} is not a relay", sink.name)))?.clone();
        let settings = SinkSettings::for_store(kafka, sink);
        let monitor = Monitor::shared(&settings);
        Ok(Self {
            monitor: monitor.map_err(|error| Failure::fatal(error.to_string()))?,
            ledger: TopicPartition::new(format!("{LEDGER_PREFIX}{}", sink.name), 0),
            store: Arc::new(store),
            outbox: std::marker::PhantomData,
            settings,
            section,
        })
    }

    /// Returns the relay's database.
    pub fn store(&self) -> &S {
        &self.store
    }

    /// Reads a summary of the outbox and at most `events` of its events. It changes nothing.
    ///
    /// # Errors
    ///
    /// Fails if the table is unsuitable or the database fails.
    pub async fn inspect(&self, events: usize) -> Result<OutboxSnapshot, Failure> {
        let (mut tx, outbox) = self.begin(&mut None).await?;
        let backlog = outbox.backlog(&mut tx).await?;
        let mut page = EventPage::new(events, self.section.batch.bytes);
        outbox.look(&mut tx, i64::MIN, &mut page).await?;
        Ok(OutboxSnapshot {
            table: outbox.target(""),
            backlog,
            events: page.events,
            remarks: outbox.remarks(),
        })
    }

    /// Reads the first record of the ledger, for [`Relay::owns`].
    ///
    /// # Errors
    ///
    /// Fails if the ledger topic is missing or unsuitable, or if Kafka does not respond.
    pub async fn ledger_head(&self) -> Result<Vec<Part>, Failure> {
        let topic = &self.ledger.topic;
        preflight::cluster_id(&self.monitor, &self.settings).await?;
        let mut facts =
            preflight::describe_topics(&self.monitor, &self.settings, &[Arc::clone(topic)]).await?;
        let flaw = match facts.pop().map(|facts| facts.state) {
            Some(TopicState::Exists { partitions: 1, .. }) => None,
            Some(TopicState::Exists { partitions, .. }) => Some(format!(
                "the ledger topic {topic} has {partitions} partitions and must have one. To replace it, \
                 after which a relay that has used it can repeat its last events, stop the relay, delete the \
                 topic, and run: {}",
                crate::util::command_hints::command("migrate")
            )),
            Some(TopicState::Error(reason)) => Some(format!("the ledger topic {topic}: {reason}")),
            Some(TopicState::Unknown) | None => Some(no_ledger(&self.settings.name, topic)),
        };
        if let Some(flaw) = flaw {
            return Err(Failure::new(Class::SickObject, flaw));
        }
        let log = [(self.ledger.clone(), self.ledger_ends().await?)];
        self.monitor.first_records(&self.settings.group, &log, 1).await.map_err(starts::from_kafka)
    }

    /// Checks that the ledger belongs to this database. If two relays shared a name, only one would ever
    /// publish.
    ///
    /// # Errors
    ///
    /// Returns `Fatal` if the ledger belongs to another database. Otherwise it fails like [`Relay::inspect`].
    pub async fn owns(&self, head: &[Part]) -> Result<(), Failure> {
        let source = self.open().await?.1.source();
        match head.iter().flat_map(Part::records).find_map(|record| LedgerRecord::of(&record, source).err()) {
            Some(SinkError::Failed(failure)) => Err(failure),
            _ => Ok(()),
        }
    }

    /// Requests that the event at which the relay has stopped be moved to the dead events. The running relay
    /// does that through its ledger, because it may be publishing the event at this moment.
    ///
    /// # Errors
    ///
    /// The request is refused if the relay has not stopped at this position.
    pub async fn skip(&self, position: i64, reason: &str) -> Result<(), CommandError> {
        let (tx, outbox) = self.begin_skip(position, reason).await?;
        self.end(&mut None, tx, outbox).await?;
        let (place, reason) = (self.ledger.clone(), format!("the event at position {position}: {reason}"));
        Ok(self
            .store
            .record(&EventRow {
                place,
                kind: EventKind::Skipped.name(),
                old_offset: None,
                new_offset: None,
                reason,
            })
            .await?)
    }

    /// Checks that [`skip`](Self::skip) would succeed, and changes nothing.
    ///
    /// # Errors
    /// As for `skip`.
    #[doc(hidden)]
    pub async fn check_skip(&self, position: i64) -> Result<(), CommandError> {
        let (tx, _) = self.begin_skip(position, "dry run").await?;
        self.store.rollback(tx).await;
        Ok(())
    }

    async fn begin_skip(&self, position: i64, reason: &str) -> Result<(S::Tx, K), CommandError> {
        let (mut tx, outbox) = self.begin(&mut None).await?;
        let stands = outbox.skip(&mut tx, position, reason).await?;
        if stands == Some(position) {
            return Ok((tx, outbox));
        }
        let before = stands.map_or("no event".to_owned(), |stands| format!("the event at position {stands}"));
        Err(CommandError::Refused(format!("the relay has stopped before {before}; nothing was changed")))
    }

    /// Fences the relay's producer, and waits until Kafka has committed or aborted its open transaction.
    /// After the ledger has been paused, no process opens another producer to publish with.
    ///
    /// # Errors
    /// Kafka does not answer, or does not let us use the transactional id.
    #[doc(hidden)]
    pub async fn fence_producer(&self) -> Result<(), Failure> {
        let id = transactional_id(&self.settings.group);
        let properties = self.settings.properties().map_err(Failure::fatal)?;
        let opened = Producer::open(&properties, &id).await;
        opened.map(drop).map_err(|trouble| trouble::of_producer(&trouble, &id))
    }

    async fn ledger_ends(&self) -> Result<crate::clients::kafka::PartitionBounds, Failure> {
        let mut ends = starts::all_ends(&self.monitor, std::slice::from_ref(&self.ledger)).await?;
        ends.pop().ok_or_else(|| {
            Failure::new(Class::Transient, "Kafka did not return the end offset of the ledger topic")
        })
    }

    async fn open(&self) -> Result<(S::Session, K), Failure> {
        let session = self.store.connect().await?;
        open_on::<S, K>(&self.store, session, self.section.outbox.clone(), &BTreeSet::new()).await
    }

    /// Takes the idle session back from the store, or forgets it if it has lost its connection.
    async fn resume(&self, connection: &mut OutboxConnection<S, K>) {
        if let Some((session, outbox)) = connection.take() {
            *connection = self.store.rested(session).await.map(|session| (session, outbox));
        }
    }

    /// Begins a transaction on the session that [`Self::resume`] has left, or else on a new one.
    async fn begin(&self, connection: &mut OutboxConnection<S, K>) -> Result<(S::Tx, K), Failure> {
        let (session, outbox) = match connection.take() {
            Some(connection) => connection,
            None => self.open().await?,
        };
        Ok((self.store.begin(session, K::STATEMENTS).await?, outbox))
    }

    /// Commits, and keeps the session in `connection`. These transactions are idempotent, so a commit in
    /// doubt can be retried.
    async fn end(
        &self,
        connection: &mut OutboxConnection<S, K>,
        tx: S::Tx,
        outbox: K,
    ) -> Result<(), Failure> {
        let session = self.store.commit(tx).await;
        let mut session = session
            .map_err(|(CommitFailure::RolledBack(failure) | CommitFailure::InDoubt(failure))| failure)?;
        self.store.set_idle(&mut session);
        *connection = Some((session, outbox));
        Ok(())
    }

    async fn timed<T>(&self, call: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        let most = self.settings.call_max();
        let silent = || {
            Failure::new(Class::Timeout, format!("the database gave no answer within {} s", most.as_secs()))
        };
        tokio::time::timeout(most, call).await.unwrap_or_else(|_| Err(silent()))
    }
}
