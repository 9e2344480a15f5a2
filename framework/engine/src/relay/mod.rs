//! Events of an outbox table reach Kafka exactly once.
//!
//! Events go out in one Kafka transaction with a record of the *ledger*, a topic of the relay's own, which names their rows. An ordinary sink reads the ledger
//! and deletes the rows. So Kafka's log decides what was published, and the database follows it as it follows any topic.
//!
//! Invariants:
//! - a row is deleted only by a ledger record that is committed;
//! - a ledger record is committed only right behind those that the database had applied when its rows were read.

mod deletions;
mod event;
mod floor;
mod ledger;
mod ledger_writer;
mod outbox;
mod page;
mod publisher;
mod receipt;
mod run;
mod survey;
mod trouble;
mod verified;

use std::collections::BTreeSet;
use std::sync::Arc;

#[doc(hidden)]
pub use self::deletions::OwnDeletes;
pub use self::event::{Address, Event, TopicRule};
pub use self::ledger::{Entry, LEDGER_PREFIX, LEDGER_SETTINGS, Ledger};
pub use self::outbox::{Backlog, Columns, OUTBOX, Outbox, OutboxKeys};
pub use self::page::Page;
pub(crate) use self::trouble::no_ledger;
use crate::config::{KafkaSection, OnBadRecord, RelaySection, SinkSection};
use crate::kafka::{Monitor, TopicState};
use crate::store::operator_rules::VerbError;
use crate::store::{EventRow, Store};
use crate::supervisor::{preflight, starts};
use crate::writer::open_on;
use crate::{Class, CommitFailure, Failure, Part, SinkError, SinkSettings, TopicPartition};

/// A relay of the file, on the database `S` with its outbox `K`.
pub struct Relay<S, K> {
    settings: SinkSettings,
    section: RelaySection,
    store: Arc<S>,
    monitor: Monitor,
    ledger: TopicPartition,
    outbox: std::marker::PhantomData<fn() -> K>,
}

/// An outbox as people who look at it see it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Inspection {
    /// Its table.
    pub table: String,
    /// What waits.
    pub backlog: Backlog,
    /// The first of that.
    pub events: Vec<Event>,
    /// See [`Outbox::remarks`].
    pub remarks: Vec<String>,
}

/// A connection with the outbox opened on it. Taken out while in use, so that a call that fails or is dropped closes it.
type Link<S, K> = Option<(<S as Store>::Session, K)>;

/// Of the relay of this group. Derived, so that a successor shuts out its predecessor.
pub fn transactional_id(group: &str) -> String {
    format!("{group}-0")
}

/// The promise as `run` and `check` print it.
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
    /// Nothing is contacted yet.
    ///
    /// # Errors
    /// The section is no relay's, or librdkafka refuses `[kafka]`.
    pub fn new(kafka: &KafkaSection, sink: &SinkSection, store: S) -> Result<Self, Failure> {
        let section =
            sink.relay().ok_or_else(|| Failure::fatal(format!("{} is not a relay", sink.name)))?.clone();
        let (settings, kafka) = (SinkSettings::for_store(kafka, sink), kafka.clone());
        let monitor = Monitor::renewing(Arc::new(move || kafka.current()));
        Ok(Self {
            monitor: monitor.map_err(|error| Failure::fatal(error.to_string()))?,
            ledger: TopicPartition::new(format!("{LEDGER_PREFIX}{}", sink.name), 0),
            store: Arc::new(store),
            outbox: std::marker::PhantomData,
            settings,
            section,
        })
    }

    /// Its database.
    pub fn store(&self) -> &S {
        &self.store
    }

    /// Looks at the outbox and at so many of its events, and changes nothing.
    ///
    /// # Errors
    /// What is wrong with the table, or the database's.
    pub async fn inspect(&self, events: usize) -> Result<Inspection, Failure> {
        let (mut tx, outbox) = self.begin(&mut None).await?;
        let backlog = outbox.backlog(&mut tx).await?;
        let mut page = Page::new(events, self.section.batch.bytes);
        outbox.look(&mut tx, i64::MIN, &mut page).await?;
        Ok(Inspection { table: outbox.target(""), backlog, events: page.events, remarks: outbox.remarks() })
    }

    /// The first record of the ledger, for [`Relay::owns`].
    ///
    /// # Errors
    /// The ledger is not as it must be, or Kafka does not answer.
    pub async fn ledger_head(&self) -> Result<Vec<Part>, Failure> {
        let topic = &self.ledger.topic;
        preflight::cluster_id(&self.monitor, &self.settings).await?;
        let mut facts = self.monitor.topics(&[Arc::clone(topic)]).await.map_err(starts::from_kafka)?;
        let flaw = match facts.pop().map(|facts| facts.state) {
            Some(TopicState::Exists { partitions: 1, .. }) => None,
            Some(TopicState::Exists { partitions, .. }) => Some(format!(
                "the ledger topic {topic} has {partitions} partitions and must have one. Stop the relay, \
                 delete the topic, and run: {}",
                crate::command_hints::command("migrate")
            )),
            Some(TopicState::Error(reason)) => Some(format!("the ledger topic {topic}: {reason}")),
            Some(TopicState::Unknown) | None => Some(trouble::no_ledger(&self.settings.name, topic)),
        };
        if let Some(flaw) = flaw {
            return Err(Failure::new(Class::SickObject, flaw));
        }
        let log = [(self.ledger.clone(), self.ledger_ends().await?)];
        self.monitor.first_records(&self.settings.group, &log, 1).await.map_err(starts::from_kafka)
    }

    /// Whether the ledger is this database's. Of two relays of one name only one would ever publish.
    ///
    /// # Errors
    /// `Fatal` where it is not; else as [`Relay::inspect`].
    pub async fn owns(&self, head: &[Part]) -> Result<(), Failure> {
        let source = self.open().await?.1.source();
        match head.iter().flat_map(Part::records).find_map(|record| Ledger::of(&record, source).err()) {
            Some(SinkError::Failed(failure)) => Err(failure),
            _ => Ok(()),
        }
    }

    /// Has the event before which the relay stands moved among the dead ones. The relay does it, by its ledger: it may be publishing that event this moment.
    ///
    /// # Errors
    /// Refused where it stands elsewhere.
    pub async fn skip(&self, position: i64, reason: &str) -> Result<(), VerbError> {
        let (mut tx, outbox) = self.begin(&mut None).await?;
        match outbox.skip(&mut tx, position, reason).await? {
            Some(stands) if stands == position => self.end(&mut None, tx, outbox).await?,
            stands => {
                let before =
                    stands.map_or("no event".to_owned(), |stands| format!("the event at position {stands}"));
                return Err(VerbError::Refused(format!(
                    "the relay has stopped before {before}; nothing was changed"
                )));
            }
        }
        let (place, reason) = (self.ledger.clone(), format!("the event at position {position}: {reason}"));
        Ok(self
            .store
            .record(&EventRow { place, kind: "skipped", old_offset: None, new_offset: None, reason })
            .await?)
    }

    async fn ledger_ends(&self) -> Result<crate::kafka::Ends, Failure> {
        let mut ends = starts::all_ends(&self.monitor, std::slice::from_ref(&self.ledger)).await?;
        ends.pop().ok_or_else(|| {
            Failure::new(Class::Transient, "Kafka did not return the end offset of the ledger topic")
        })
    }

    async fn open(&self) -> Result<(S::Session, K), Failure> {
        let session = self.store.connect().await?;
        open_on::<S, K>(&self.store, session, self.section.outbox.clone(), &BTreeSet::new()).await
    }

    async fn begin(&self, link: &mut Link<S, K>) -> Result<(S::Tx, K), Failure> {
        let rested = match link.take() {
            Some((session, outbox)) => self.store.rested(session).await.map(|session| (session, outbox)),
            None => None,
        };
        let (session, outbox) = match rested {
            Some(link) => link,
            None => self.open().await?,
        };
        Ok((self.store.begin(session, K::STATEMENTS).await?, outbox))
    }

    /// All that is written in these transactions can be written twice.
    async fn end(&self, link: &mut Link<S, K>, tx: S::Tx, outbox: K) -> Result<(), Failure> {
        let session = self.store.commit(tx).await;
        let session = session
            .map_err(|(CommitFailure::RolledBack(failure) | CommitFailure::InDoubt(failure))| failure)?;
        *link = Some((session, outbox));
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
