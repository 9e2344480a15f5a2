//! Replays dead letters partition by partition. It decides which ones may be written, and groups them into
//! transactions.
//!
//! Invariant: after any failure, a partition starts again from the state in the database, and no earlier
//! decision is reused. A replay must not claim a partition, move an offset or join the consumer group, so
//! that the sink can keep running.

use std::collections::{BTreeSet, HashMap};
use std::hash::BuildHasher;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;

use super::bad_letters::BadLetters;
use super::locked_letters::{LockedLetters, TypedLetters};
use super::log::ReplayLog;
use super::order::ReplayOrder;
use super::passes::ReadPasses;
use super::{
    DeadLetterFilter, DeadLetterStore, EVERY_OFFSET, ListedLetter, NEW, NotReplayedReason, OffsetHistory,
    ReplayOperations, ReplayReport, records,
};
use crate::clients::schemas::Schemas;
use crate::model::batch::Part;
use crate::model::custom_sink::AfterCommitQueue;
use crate::model::error::{Class, Failure};
use crate::model::hazards::refuse_own_hazards;
use crate::model::inbox::{self, DedupeOptions};
use crate::model::members::{AcceptedRows, TableAdmission, TableRequest};
use crate::model::position::{Interval, after};
use crate::model::record::TopicPartition;
use crate::model::recorded_keys::check_keys;
use crate::model::settings::SinkSettings;
use crate::model::sink::Sink;
use crate::model::store::built_in;
use crate::model::store::{Store, StoredSinkName};
use crate::model::tables::{self, TablePreparation};
use crate::runtime::erased::{
    EarlierSink, ErasedConfig, ErasedConnector, ErasedHandle, ErasedStore, OpenSink,
};
use crate::runtime::supervisor::preflight::refuse_other_connector;
use crate::runtime::supervisor::refuse_swapped;
use crate::runtime::writer::{ConfigSource, open_erased, open_named_erased};
use crate::util::back_off::back_off;
use crate::util::partition_log::log_partition;

/// The maximum number of dead letters in one transaction. A running sink waits for the partition's offset row
/// in the meantime.
const BATCH_MAX: usize = 1000;
/// The number of dead letters that one query lists.
const PAGE: usize = 10_000;
/// Beyond this many dead letters in the report, a repeated message is replaced by a reference to an earlier
/// one. The messages would otherwise take most of the memory.
const FULL_MESSAGES_MAX: usize = 10_000;
/// The number of consecutive failures after which the replay gives up.
const TRIES: u32 = 6;
const AGAIN_AFTER: Duration = Duration::from_millis(100);

/// The risks that the operator has accepted for a replay.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct AcceptedRisks {
    /// Write dead letters even over newer records. The log is then not read.
    pub force: bool,
    /// With `force`, read the log all the same, and leave the dead letters that are known to be superseded.
    pub except_superseded: bool,
    /// Write dead letters even if a reset means that the sink will write their records, or may have written
    /// them.
    pub write_again: bool,
}

impl AcceptedRisks {
    fn checks_order(self) -> bool {
        !self.force || self.except_superseded
    }
}

/// The settings with which the sink reads its records, as they are set on its [`SinkTask`](crate::SinkTask).
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RecordReadSettings {
    /// Where the records have their event ids.
    pub dedupe: Option<DedupeOptions>,
    /// The source of the records' schemas.
    pub schemas: Schemas,
    /// Receives the number of dead letters that have been written or left so far.
    #[doc(hidden)]
    pub handled: Arc<AtomicU64>,
}

/// Writes the selected new dead letters through the sink, with its current configuration. It is safe to
/// interrupt this at any time and to run it again.
pub async fn replay<S: Store, K: Sink<S>>(
    settings: &SinkSettings,
    reading: &RecordReadSettings,
    store: &Arc<S>,
    letters: &dyn ReplayOperations<S::Tx>,
    config: &ConfigSource<K::Config>,
    selection: &DeadLetterFilter,
    permissions: AcceptedRisks,
) -> ReplayReport {
    let ErasedConnector { store, config } =
        ErasedConnector::new::<S, K>(Arc::clone(store), Arc::clone(config), settings.timeout);
    let replay = DeadLetterReplay {
        settings,
        dedupe: reading.dedupe.as_ref(),
        schemas: &reading.schemas,
        handled: &reading.handled,
        store: &store,
        letters,
        locked_letters: &TypedLetters(letters),
        config: &config,
        selection: DeadLetterFilter { status: Some(NEW.to_owned()), ..selection.clone() },
        permissions,
        session: None,
        log: None,
        in_doubt: Vec::new(),
        after_commit: AfterCommitQueue::new(&settings.name, settings.timeout),
        report: ReplayReport::default(),
        first_with_message: HashMap::new(),
    };
    replay.run().await
}

pub(super) struct DeadLetterReplay<'r> {
    pub(super) settings: &'r SinkSettings,
    pub(super) dedupe: Option<&'r DedupeOptions>,
    pub(super) schemas: &'r Schemas,
    handled: &'r AtomicU64,
    pub(super) store: &'r ErasedStore,
    pub(super) letters: &'r dyn DeadLetterStore,
    pub(super) locked_letters: &'r dyn LockedLetters,
    pub(super) config: &'r ErasedConfig,
    selection: DeadLetterFilter,
    pub(super) permissions: AcceptedRisks,
    pub(super) session: Option<ErasedHandle>,
    /// The Kafka clients, between the partitions that use them.
    log: Option<ReplayLog>,
    /// The offsets of the dead letters whose COMMIT got no answer.
    pub(super) in_doubt: Vec<i64>,
    pub(super) after_commit: AfterCommitQueue,
    pub(super) report: ReplayReport,
    /// The offset of a dead letter of the current partition that has each message in full, by its hash.
    first_with_message: HashMap<u64, i64>,
}

/// The state of one attempt to replay the dead letters of a partition.
pub(super) struct PartitionReplay {
    pub(super) place: TopicPartition,
    pub(super) sink: Box<dyn OpenSink>,
    /// The partition's history, on which the decisions of this attempt are based.
    pub(super) history: OffsetHistory,
    pub(super) order: ReplayOrder,
    pub(super) bad_letters: BadLetters,
    /// Which records the sink itself has read and written.
    pub(super) sink_passes: ReadPasses,
    pub(super) log: Option<ReplayLog>,
    /// The offset up to which the log has been read, or `None` if it is not needed or not usable.
    pub(super) read_until: Option<i64>,
}

impl<'r> DeadLetterReplay<'r> {
    /// Boxing the future keeps its code out of the crates that call the generic [`replay`].
    fn run(mut self) -> BoxFuture<'r, ReplayReport> {
        Box::pin(async move {
            let failure = self.all().await.err().map(|failure| failure.of_sink(&self.settings.name));
            self.publish_progress();
            self.after_commit.finish().await;
            ReplayReport { failure, ..self.report }
        })
    }

    async fn all(&mut self) -> Result<(), Failure> {
        built_in::apply_settings(self.store, self.settings)?;
        self.timed(refuse_other_connector(self.store, self.config.connector, self.settings)).await?;
        if let Some(dedupe) = self.dedupe {
            self.timed(inbox::require_same_paths(self.store, &self.settings.name, dedupe, true)).await?;
        }
        let counts = self.timed(self.letters.count(&self.selection)).await?;
        let places: BTreeSet<TopicPartition> = counts.into_iter().map(|count| count.place).collect();
        for place in places {
            self.partition(&place).await.map_err(|failure| failure.context(&place.to_string()))?;
        }
        Ok(())
    }

    async fn partition(&mut self, place: &TopicPartition) -> Result<(), Failure> {
        let mut failures = 0;
        loop {
            let before = self.report.replayed;
            let Err(failure) = self.replay_once(place).await else { return Ok(()) };
            self.session = None;
            failures = if self.report.replayed > before { 1 } else { failures + 1 };
            if failure.class == Class::Fatal || failures == TRIES {
                return Err(failure);
            }
            log_partition!(info, place, "{place}: {failure}; trying again");
            tokio::time::sleep(back_off(AGAIN_AFTER, failures)).await;
        }
    }

    async fn replay_once(&mut self, place: &TopicPartition) -> Result<(), Failure> {
        self.settle(place).await?;
        let of_partition = (place.clone(), 0)..=(place.clone(), i64::MAX);
        self.report.left.extract_if(of_partition, |_, _| true).for_each(drop);
        self.first_with_message.clear();

        // List the dead letters before reading the stored offset. Otherwise one that is saved in between
        // would seem to be ahead of that offset.
        let mut letters = self.list(&self.selection, place, EVERY_OFFSET).await?;
        if self.timed(self.letters.is_paused(place)).await? {
            letters.iter().for_each(|letter| self.leave(place, letter.offset, NotReplayedReason::Paused));
            return Ok(());
        }
        let Some(mut attempt) = self.open(place).await? else {
            letters.iter().for_each(|letter| self.leave(place, letter.offset, NotReplayedReason::OtherSink));
            return Ok(());
        };

        self.timed(refuse_swapped(self.store, &self.settings.group, &place.topic)).await?;
        if !self.permissions.write_again {
            letters.retain(|letter| {
                let obstacle = duplication_risk(letter, &attempt.history);
                obstacle.map(|obstacle| self.leave(place, letter.offset, obstacle)).is_none()
            });
        }

        let batches = self.batches(&letters);
        for offsets in &batches {
            self.open_named_tables(&mut attempt, offsets).await?;
            self.make_tables(&mut attempt, offsets).await?;
        }

        if self.permissions.checks_order() {
            self.check_order(&mut attempt, &letters).await?;
        }
        drop(letters);

        for offsets in &batches {
            attempt.order.forget_before(offsets[0]);

            // Read what the sink has written in the meantime before taking the lock, so that little is left
            // to read under it.
            if attempt.read_until.is_some()
                && let Some(now) = self.timed(self.letters.history(place)).await?
            {
                self.read_log(&mut attempt, now.offset).await?;
            }
            // A sink remembers only the missing tables of the records that it was last opened for.
            self.open_named_tables(&mut attempt, offsets).await?;
            let contents = self.timed(self.letters.contents(place, offsets)).await?;
            if self.permissions.checks_order() {
                self.begin_batch(&mut attempt, &records(place, &contents)?).await?;
            }
            self.write(&mut attempt, contents).await?;
            self.publish_progress();
        }

        self.log = attempt.log;
        Ok(())
    }

    fn publish_progress(&self) {
        self.handled.store(self.report.replayed as u64 + self.report.left.len() as u64, Ordering::Relaxed);
    }

    /// Opens the sink for a partition. Returns `None` if the partition does not belong to this sink.
    async fn open(&mut self, place: &TopicPartition) -> Result<Option<PartitionReplay>, Failure> {
        let is_read = self.settings.selection()?.select(&place.topic);
        let history = self.timed(self.letters.history(place)).await?;
        let Some(history) = history.filter(|_| is_read) else { return Ok(None) };
        let sink = self.sink(place).await?;
        let identity = self.settings.stored_target_name(&sink.target(&place.topic));
        let is_ours =
            history.sink.as_deref().is_none_or(|stored| StoredSinkName::is_continued(stored, &identity));
        Ok(is_ours.then(|| PartitionReplay {
            place: place.clone(),
            sink,
            history,
            order: ReplayOrder::default(),
            bad_letters: BadLetters::default(),
            sink_passes: ReadPasses::default(),
            log: self.log.take(),
            read_until: None,
        }))
    }

    async fn sink(&mut self, place: &TopicPartition) -> Result<Box<dyn OpenSink>, Failure> {
        let (session, topics) = (self.connect().await?, BTreeSet::from([place.topic.to_string()]));
        let (session, mut sink) = self
            .timed(open_erased(self.store, session, EarlierSink::None, self.config.read()?, &topics))
            .await?;
        self.session = Some(session);

        if sink.facts().has_table_pattern(&place.topic) {
            let membership = self.timed(tables::of(self.store)?.membership()).await?;
            sink = self.with_tables(&*sink, &TableRequest::of_members(membership)).await?;
        }

        refuse_own_hazards(sink.facts(), &topics)?;
        self.timed(check_keys(self.store, sink.facts(), &topics)).await?;
        Ok(sink)
    }

    async fn with_tables(
        &mut self,
        sink: &dyn OpenSink,
        request: &TableRequest,
    ) -> Result<Box<dyn OpenSink>, Failure> {
        let session = self.connect().await?;
        let (session, sink) = self.timed(open_named_erased(self.store, session, sink, request)).await?;
        self.session = Some(session);
        Ok(sink)
    }

    /// Opens, creates and records the tables that these dead letters name.
    async fn open_named_tables(
        &mut self,
        attempt: &mut PartitionReplay,
        offsets: &[i64],
    ) -> Result<(), Failure> {
        if !attempt.sink.facts().has_table_pattern(&attempt.place.topic) {
            return Ok(());
        }

        let store = self.store;
        let (tables, part) = (tables::of(store)?, self.records(&attempt.place, offsets).await?);
        let letters = Vec::from_iter(part.records());
        let mut admission =
            TableAdmission::new(AcceptedRows::of(self.settings.into_rows, self.settings.start, None));

        loop {
            let named = self.schemas.answer(&letters, || attempt.sink.facts().named_tables(&letters)).await?;
            if named.is_empty() {
                return Ok(());
            }

            let request = self.timed(admission.request(&*tables, named)).await?;
            attempt.sink = self.with_tables(&*attempt.sink, request).await?;

            let facts = attempt.sink.facts();
            let creations = self.schemas.answer(&letters, || facts.table_creations(&letters)).await?;
            if self.timed(admission.admit(&*tables, facts, creations)).await? {
                return Ok(());
            }
        }
    }

    /// Creates tables and adds columns for these dead letters, if the sink manages its tables. This must
    /// happen before their order is checked, because that depends on the table's key.
    async fn make_tables(&mut self, attempt: &mut PartitionReplay, offsets: &[i64]) -> Result<(), Failure> {
        if attempt.sink.managed(&attempt.place.topic).is_empty() {
            return Ok(());
        }
        let (tables, part) = (tables::of(self.store)?, self.records(&attempt.place, offsets).await?);
        let (letters, mut rounds) = (Vec::from_iter(part.records()), TablePreparation::default());
        loop {
            let foreseen = self.schemas.answer(&letters, || attempt.sink.foresee(&letters)).await??;
            let managed = attempt.sink.managed(&attempt.place.topic);
            let foreseen = foreseen.as_ref().map(|foreseen| foreseen.with_facts(|sink| sink.facts()));
            let is_ready = self.timed(rounds.is_ready(&*tables, &managed, foreseen)).await;

            let added = std::mem::take(&mut rounds.added_columns);
            if let Err(failure) = self.timed(tables.record_new_fields(&added)).await {
                tracing::warn!("the added columns are not recorded as new fields: {failure}");
            }

            if is_ready? {
                return Ok(());
            }
            attempt.sink = self.sink(&attempt.place).await?;
        }
    }

    /// Splits the dead letters into transactions, and returns the offsets of each.
    pub(super) fn batches(&self, letters: &[ListedLetter]) -> Vec<Vec<i64>> {
        let limits = self.settings.batch;
        let rows = limits.rows.min(BATCH_MAX).min(self.store.batch_records_max().unwrap_or(usize::MAX));
        let (mut batches, mut bytes) = (Vec::<Vec<i64>>::new(), 0);
        for letter in letters {
            bytes += letter.bytes as usize;
            match batches.last_mut() {
                Some(last) if last.len() < rows && bytes <= limits.bytes => {
                    last.push(letter.offset);
                }
                _ => {
                    batches.push(vec![letter.offset]);
                    bytes = letter.bytes as usize;
                }
            }
        }
        batches
    }

    pub(super) async fn list(
        &self,
        selection: &DeadLetterFilter,
        place: &TopicPartition,
        mut within: Interval,
    ) -> Result<Vec<ListedLetter>, Failure> {
        let mut letters = Vec::new();
        loop {
            let page = self.timed(self.letters.list(selection, place, within, PAGE)).await?;
            let last = page.get(PAGE - 1).map(|last| last.offset);
            letters.extend(page.iter().map(ListedLetter::new));
            let Some(last) = last else { return Ok(letters) };
            within.from = after(last);
        }
    }

    pub(super) async fn records(&self, place: &TopicPartition, offsets: &[i64]) -> Result<Part, Failure> {
        records(place, &self.timed(self.letters.contents(place, offsets)).await?)
    }

    pub(super) fn leave(&mut self, place: &TopicPartition, offset: i64, mut obstacle: NotReplayedReason) {
        if self.report.left.len() >= FULL_MESSAGES_MAX
            && let NotReplayedReason::StillBad(bad) = &mut obstacle
        {
            let hash = self.first_with_message.hasher().hash_one(&bad.message);
            match *self.first_with_message.entry(hash).or_insert(offset) {
                first if first == offset => bad.message.shrink_to_fit(),
                first => {
                    let same = format!("as at offset {first}");
                    bad.message = bad.decision.map_or(same.clone(), |decision| decision.label(&same));
                    bad.advice_start = None;
                }
            }
        }
        self.report.left.insert((place.clone(), offset), obstacle);
    }

    /// Returns the current session, or a new one if the server closed it while the log was being read.
    pub(super) async fn connect(&mut self) -> Result<ErasedHandle, Failure> {
        let (session, store) = (self.session.take(), self.store);
        self.timed(async {
            if let Some(session) = session
                && let Some(session) = store.rested(session).await
            {
                return Ok(session);
            }
            store.connect().await
        })
        .await
    }

    /// Runs a call with a timeout. A timeout drops the call, and its session with it.
    pub(super) async fn timed<T, E: From<Failure>>(
        &self,
        call: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        let most = self.settings.call_max();
        let late = |_| Failure::new(Class::Timeout, format!("no answer within {} s", most.as_secs()));
        tokio::time::timeout(most, call).await.map_err(late)?
    }
}

/// Returns an obstacle if the sink itself will write a dead letter's record, or may have written it.
fn duplication_risk(letter: &ListedLetter, history: &OffsetHistory) -> Option<NotReplayedReason> {
    if letter.offset >= history.offset {
        return Some(NotReplayedReason::Ahead(history.offset));
    }
    history.went_back_before(letter).then_some(NotReplayedReason::ReadAgain)
}
