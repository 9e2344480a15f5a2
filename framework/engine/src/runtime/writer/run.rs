//! The writer's thread. It drains its Kafka queue, builds batches, and carries out the decisions of the state
//! machine.
//!
//! Invariants: instructions are handled between two drains, when every polled record has been dispatched, so
//! a record of an earlier assignment is never mistaken for one of a later assignment. A transaction runs as a
//! separate task, and only its gate or its timeouts can interrupt it.

mod outcome;
mod suspect;
mod thread;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::io::unix::AsyncFd;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::task::JoinHandle;
use uuid::Uuid;

use self::thread::Moment;
pub(crate) use self::thread::{WriterHandle, start};
use crate::clients::kafka::{ClaimNumber, DrainQueue, Item, RawRecord};
use crate::clients::schemas::{AwaitedSchemas, POLL_EVERY, Schemas};
use crate::model::accounting::TopicBooks;
use crate::model::batch::{Batch, Part};
use crate::model::error::{BadRecord, Class, DataError, Failure, Reason};
use crate::model::record::TopicPartition;
use crate::model::schemas::are_unfetched;
use crate::model::settings::{BadRecordsMax, BatchLimits, OnBadRecord};
use crate::model::sink::Sink;
use crate::model::store::{Fence, Settled, Step, Store};
use crate::runtime::metrics::emit::{self, Gap, TopicMeter};
use crate::runtime::writer::attempt::{Attempt, ConfigSource, Connection, Ended, Opened};
use crate::runtime::writer::backlog::Backlog;
use crate::runtime::writer::bad_record_log::BadRecordLog;
use crate::runtime::writer::batch_builder::BatchBuilder;
use crate::runtime::writer::buffered::BufferedCounts;
use crate::runtime::writer::examination::Examined;
use crate::runtime::writer::gate::Gate;
use crate::runtime::writer::inbox::Inbox;
use crate::runtime::writer::schema_wait::{SchemaWait, Waited};
use crate::runtime::writer::state::{
    BadDescription, Break, Effect, Event, Gone, Report, Taken, Verdict, WriterState,
};
use crate::runtime::writer::transaction::{Outcome, Took};
use crate::util::back_off::back_off;

/// The maximum number of items that the writer polls before it attends to anything else.
const DRAIN_MAX: usize = 512;
/// The writer polls its queue at least this often, even without a wake-up.
const TICK: Duration = Duration::from_millis(200);
/// The initial back-off before a failed transaction is retried.
const AGAIN_AFTER: Duration = Duration::from_millis(50);

/// A message from the supervisor to a writer.
#[derive(Debug)]
pub(crate) enum Instruction {
    /// Start writing a claimed partition at offset `start`. Records below `waited` have already waited for
    /// the rows that their foreign keys refer to.
    HandOver {
        place: TopicPartition,
        claim: ClaimNumber,
        fence: Fence,
        start: i64,
        alone: bool,
        waited: i64,
        dead_letter_until: i64,
    },
    /// Stop writing a partition. With `finish`, a running transaction may complete first.
    Release { place: TopicPartition, claim: ClaimNumber, finish: bool },
    /// Drop the queue and end the thread, without waiting for a running transaction.
    End,
}

/// A message from a writer to the supervisor.
#[derive(Debug)]
pub(crate) enum WriterMessage {
    /// The writer has taken over the partition, and accepts no more records of an earlier claim.
    HandedOver { place: TopicPartition, claim: ClaimNumber },
    /// The writer no longer writes this partition.
    Released { place: TopicPartition, claim: ClaimNumber },
    /// The consumer has reached the end of the partition, which proves that the log extends to the stored
    /// offset. This is sent only if `reports_ends` is set.
    AtEnd { place: TopicPartition, claim: ClaimNumber },
    /// See [`Report`].
    Report(Report),
    /// A readable explanation of why the partition in the next report cannot be written.
    Sick { place: TopicPartition, reason: String, sql_state: Option<String> },
    /// The writer cannot write anything, because the database is unreachable or rejects it. Holds the reason.
    Ill(String),
    /// The writer commits again after a database failure.
    Well,
    /// Why the writer waits for the schema registry, or `None` when the wait has ended.
    Registry(Option<String>),
    /// The partition is about to stop at a bad record. Holds the missing schemas, if they are the cause.
    Awaits { place: TopicPartition, schemas: Option<AwaitedSchemas> },
    /// The writer is about to resolve a commit in doubt, and will write this token into its offset rows.
    Settles(Uuid),
    /// The sink cannot continue.
    Fatal(Failure),
}

/// A writer's settings.
#[derive(Clone, Debug)]
pub(crate) struct WriterSettings {
    pub(crate) batch: BatchLimits,
    /// The writer stops draining its queue when its closed batches hold this many payload bytes.
    pub(crate) ahead: usize,
    /// The client-side timeout for each call. It is longer than the server's statement timeout.
    pub(crate) call_max: Duration,
    pub(crate) group: Arc<str>,
    /// What to do with bad records.
    pub(crate) policy: OnBadRecord,
    /// The number of bad records at which the partition stops, because they indicate an outage.
    pub(crate) bad_records_max: Option<BadRecordsMax>,
    /// The log of bad records, which all writers of the sink share.
    pub(crate) told: Arc<BadRecordLog>,
    /// Whether to report to the supervisor when the end of a partition is reached.
    pub(crate) tells_ends: bool,
    /// The deduplication state, if the sink has `dedupe`.
    pub(crate) inbox: Option<Arc<Inbox>>,
    pub(crate) schemas: Schemas,
}

/// A kind of failure: its class, whether access was denied, and its SQLSTATE.
type Trouble = (Class, bool, Option<String>);

/// The state that a writer's thread owns.
struct WriterLoop<S: Store, K: Sink<S>> {
    index: usize,
    store: Arc<S>,
    config: ConfigSource<K::Config>,
    settings: WriterSettings,
    said: UnboundedSender<(usize, WriterMessage)>,
    runtime: tokio::runtime::Handle,
    state: WriterState,
    gathering: BatchBuilder,
    /// Full batches that were closed while earlier ones were being written.
    backlog: Backlog,
    /// The batch from the backlog that is being started.
    next: Option<Batch>,
    attempt: Option<JoinHandle<Ended<S, K>>>,
    examination: Option<JoinHandle<Examined<S, K>>>,
    settle: Option<JoinHandle<Result<Vec<Settled>, Failure>>>,
    gate: Arc<Gate>,
    connection: Option<Connection<S, K>>,
    sink: Option<Opened<K>>,
    sinks_opened: u64,
    /// Whether the sink must be opened again on the current connection.
    reread: bool,
    /// The token that every attempt to resolve the current commit in doubt writes.
    settle_token: Option<Uuid>,
    /// The batch and counts of the transaction in doubt. They go into the metrics if it turns out to have
    /// committed.
    doubtful: Option<(Batch, Box<[TopicBooks]>)>,
    wake_at: Option<Instant>,
    schema_wait: Option<SchemaWait>,
    /// When the current series of database failures began, and the kinds that have been logged.
    trouble: Option<(Instant, Vec<Trouble>)>,
    /// The message of the last failure that concerned a single table or other object.
    sick: String,
    /// The SQLSTATE of that failure.
    sick_state: Option<String>,
    /// The codes of the unexplained errors that have been logged.
    logged_errors: HashSet<String>,
    /// Whether the log says that the size of transactions is limited.
    is_limited: bool,
    holdings: BufferedCounts,
    last_empty: Moment,
    meters: HashMap<Arc<str>, TopicMeter>,
}

/// The event that woke the writer's loop.
enum Wakeup<S: Store, K: Sink<S>> {
    Instruction(Option<Instruction>),
    Ended(Box<Result<Ended<S, K>, tokio::task::JoinError>>),
    Examined(Box<Result<Examined<S, K>, tokio::task::JoinError>>),
    Settled(Result<Result<Vec<Settled>, Failure>, tokio::task::JoinError>),
    Queue,
    Due,
}

impl<S: Store, K: Sink<S>> WriterLoop<S, K> {
    async fn run(mut self, mut queue: DrainQueue, mut inbox: UnboundedReceiver<Instruction>, turn: Moment) {
        let fd = match queue.readiness() {
            Ok(fd) => fd,
            Err(error) => {
                return self.fatal(Failure::fatal(format!("a writer cannot wait for records: {error}")));
            }
        };
        let mut not_empty = true;
        loop {
            turn.tick();
            self.settings.told.rest(Instant::now());
            let draining = not_empty && self.may_drain();
            match self.wait(&mut inbox, &fd, draining).await {
                Wakeup::Instruction(Some(Instruction::End) | None) => return,
                Wakeup::Instruction(Some(instruction)) => self.instruct(instruction),
                Wakeup::Ended(ended) => self.ended(*ended),
                Wakeup::Examined(examined) => self.examined(*examined),
                Wakeup::Settled(answer) => self.settled(answer),
                Wakeup::Queue => {
                    queue.clear_wake();
                    not_empty = true;
                }
                Wakeup::Due => {
                    // Poll the queue on every tick, in case a wake-up was lost.
                    not_empty = true;
                    self.due();
                }
            }
            if not_empty && self.may_drain() {
                not_empty = self.drain(&mut queue);
            }
            self.log_size_limit();
            self.begin_next();
            self.publish();
        }
    }

    /// Waits for the next event. While there are records to drain it only yields, because even the shortest
    /// timer would sleep for a millisecond.
    async fn wait(
        &mut self,
        inbox: &mut UnboundedReceiver<Instruction>,
        fd: &AsyncFd<std::os::fd::OwnedFd>,
        draining: bool,
    ) -> Wakeup<S, K> {
        let until = self.next_due();
        let may_drain = self.may_drain();
        let Self { attempt, examination, settle, .. } = self;
        tokio::select! {
            biased;
            instruction = inbox.recv() => Wakeup::Instruction(instruction),
            ended = join(attempt), if attempt.is_some() => Wakeup::Ended(Box::new(ended)),
            examined = join(examination), if examination.is_some() => Wakeup::Examined(Box::new(examined)),
            answer = join(settle), if settle.is_some() => Wakeup::Settled(answer),
            ready = fd.readable(), if may_drain => {
                if let Ok(mut ready) = ready {
                    ready.clear_ready();
                }
                Wakeup::Queue
            }
            () = tokio::task::yield_now(), if draining => Wakeup::Due,
            () = tokio::time::sleep_until(until.into()), if !draining => Wakeup::Due,
        }
    }

    fn next_due(&self) -> Instant {
        let tick = Instant::now() + TICK;
        let batch = if self.state.is_idle() { self.gathering.due() } else { None };
        [self.wake_at, batch].into_iter().flatten().fold(tick, Instant::min)
    }

    fn may_drain(&self) -> bool {
        self.backlog.may_drain() && !self.gathering.is_full()
    }

    fn instruct(&mut self, instruction: Instruction) {
        match instruction {
            Instruction::HandOver { place, claim, fence, start, alone, waited, dead_letter_until } => {
                // Create the topic's counters now, so that they are exported with the value 0.
                self.meter(&place.topic);
                let begins = place.clone();
                self.step(Event::HandedOver { place, claim, fence, start, alone, waited, dead_letter_until });
                self.holdings.hand_over(&begins);
            }
            Instruction::Release { place, claim, finish } => {
                self.step(Event::Released { place, claim, finish })
            }
            Instruction::End => {}
        }
    }

    fn due(&mut self) {
        if self.wake_at.is_some_and(|at| at <= Instant::now()) {
            self.wake_at = None;
            if self.waits_for_schemas() {
                self.wake_at = Some(Instant::now() + POLL_EVERY);
            } else {
                self.step(Event::BackedOff);
            }
        }
    }

    fn waits_for_schemas(&mut self) -> bool {
        let Some(wait) = &mut self.schema_wait else { return false };
        match wait.poll(&self.settings.schemas) {
            Waited::GoesOn(None) => {}
            Waited::GoesOn(reason) => self.say(WriterMessage::Registry(reason)),
            Waited::Over => {
                self.schema_wait = None;
                self.say(WriterMessage::Registry(None));
            }
        }
        self.schema_wait.is_some()
    }

    /// Closes the batch that was being built, and returns its parts.
    fn take_parts(&mut self, now: Instant) -> Vec<Part> {
        let parts = self.gathering.take_parts(now);
        self.settings.schemas.serve(&parts);
        parts
    }

    /// Polls the queue and dispatches its items. Returns whether the queue may hold more.
    fn drain(&mut self, queue: &mut DrainQueue) -> bool {
        let now = Instant::now();
        for _ in 0..DRAIN_MAX {
            if self.gathering.is_full() {
                return true;
            }
            match queue.poll() {
                None => {
                    self.backlog.drained();
                    self.last_empty.tick();
                    return false;
                }
                Some(Item::Record(record)) => self.record(&record, now),
                Some(Item::End { topic, partition, offset }) => self.end(&topic, partition, offset),
                Some(Item::Broken { topic, partition, out_of_range, truncated, intact, reason, .. }) => {
                    let place = self.gathering.place(&topic, partition);
                    let why = match (truncated, out_of_range) {
                        (true, _) => Break::Truncated { intact },
                        (false, true) => Break::OutOfRange,
                        (false, false) => Break::Error,
                    };
                    tracing::debug!(%place, reason, "the queue delivered an event instead of a record");
                    self.step(Event::Broken { place, why });
                }
                Some(Item::Other) => {}
            }
        }
        true
    }

    fn record(&mut self, record: &RawRecord<'_>, now: Instant) {
        let place = self.gathering.place(record.topic(), record.partition());
        match self.state.take(&place, record.offset()) {
            Taken::From(from) => {
                let builder = match self.gathering.follow(&place, from) {
                    Ok(builder) => builder,
                    Err(at) => return self.missing(place, at, from),
                };
                let before = builder.bytes();
                builder.push(
                    record.offset(),
                    record.timestamp(),
                    record.leader_epoch(),
                    record.key(),
                    record.value(),
                    record.headers(),
                );
                let bytes = builder.bytes() - before;
                self.gathering.pushed(bytes, now);
                self.holdings.touch();
                if from < record.offset() {
                    self.meter(&place.topic).gap(Gap::Missing);
                }
            }
            Taken::Below => self.meter(&place.topic).gap(Gap::Below),
            Taken::Unwanted => self.meter(&place.topic).gap(Gap::Unwanted),
        }
    }

    fn end(&mut self, topic: &str, partition: i32, offset: i64) {
        let place = self.gathering.place(topic, partition);
        if self.settings.tells_ends
            && let Some(claim) = self.state.claim(&place)
        {
            self.say(WriterMessage::AtEnd { place: place.clone(), claim });
        }
        if let Taken::From(from) = self.state.pass(&place, offset) {
            match self.gathering.follow(&place, from) {
                Ok(builder) => builder.pass_to(offset),
                Err(at) => return self.missing(place, at, from),
            }
            self.meter(&place.topic).gap(Gap::Missing);
        }
    }

    /// Reports that records were lost between the queue and the batch. The records before the gap are
    /// complete, and no later record is accepted.
    fn missing(&mut self, place: TopicPartition, from: i64, to: i64) {
        self.step(Event::Broken { place, why: Break::Missing { from, to } });
    }

    /// Starts the next transaction if the writer is idle. Otherwise closes the current batch if it is full.
    fn begin_next(&mut self) {
        if !self.state.is_idle() {
            if self.gathering.is_full() && self.backlog.may_drain() {
                self.prepare();
            }
            return;
        }
        let now = Instant::now();
        self.next = self.backlog.pop();
        let parts = match &self.next {
            Some(batch) => batch.parts().to_vec(),
            None if self.gathering.due().is_some_and(|due| due <= now) => self.take_parts(now),
            None => return,
        };
        self.holdings.begin(&parts);
        self.step(Event::Gathered { parts });
        // If the prepared batch was not used, it belonged to partitions that have left this writer.
        self.next = None;
        self.encode_ahead();
    }

    /// Closes the current batch and adds it to the backlog while earlier batches are being written.
    fn prepare(&mut self) {
        let first = self.backlog.front_mut().is_none();
        let parts = self.take_parts(Instant::now());
        self.backlog.push(Batch::new(parts));
        if first {
            self.encode_ahead();
        }
    }

    /// Encodes the next batch while the previous one is being written. Errors are ignored here, because they
    /// occur again and are handled when the batch is written.
    fn encode_ahead(&mut self) {
        if let (Some(batch), Some(sink)) = (self.backlog.front_mut(), &self.sink) {
            let _ = sink.encode::<S>(batch);
        }
    }

    fn publish(&mut self) {
        self.holdings.publish(&self.gathering, self.backlog.parts());
    }

    fn meter(&mut self, topic: &Arc<str>) -> &TopicMeter {
        let WriterSettings { group, policy, .. } = &self.settings;
        self.meters.entry(Arc::clone(topic)).or_insert_with(|| TopicMeter::new(group, topic, *policy))
    }

    fn step(&mut self, event: Event) {
        for effect in self.state.step(event) {
            self.carry_out(effect);
        }
    }

    fn carry_out(&mut self, effect: Effect) {
        match effect {
            Effect::AcknowledgeHandOver { place, claim } => {
                self.say(WriterMessage::HandedOver { place, claim })
            }
            Effect::AcknowledgeRelease { place, claim } => self.say(WriterMessage::Released { place, claim }),
            Effect::Discard { place } => self.discard(&place),
            Effect::Run { parts, steps, suspected } => self.start_attempt(parts, steps, suspected),
            Effect::Examine { parts, steps, queued } => self.start_examination(parts, steps, queued),
            Effect::Reopen => (self.connection, self.sink) = (None, None),
            Effect::Reread => (self.sink, self.reread) = (None, true),
            Effect::Withdraw => self.gate.withdraw(),
            Effect::BackOff { attempts } => {
                self.wake_at = Some(Instant::now() + back_off(AGAIN_AFTER, attempts))
            }
            Effect::Settle { steps } => self.settle(steps),
            Effect::Verdict(verdict) => self.verdict(verdict),
            Effect::Report(report) => self.report(report),
        }
    }

    fn say(&self, said: WriterMessage) {
        // The supervisor outlives its writers. If it is gone, nobody needs the message.
        let _ = self.said.send((self.index, said));
    }

    fn fatal(&self, failure: Failure) {
        self.say(WriterMessage::Fatal(failure));
    }

    fn report(&mut self, report: Report) {
        match &report {
            Report::Stored { place, offset, records, .. } => {
                self.holdings.stored(place, *offset, *records);
            }
            Report::Gone { place, why: Gone::Sick, .. } => {
                let (reason, sql_state) = (self.sick.clone(), self.sick_state.clone());
                self.say(WriterMessage::Sick { place: place.clone(), reason, sql_state });
            }
            _ => {}
        }
        self.say(WriterMessage::Report(report));
    }

    fn discard(&mut self, place: &TopicPartition) {
        self.gathering.discard(place);
        self.backlog.discard(place);
        self.holdings.discard(place);
        self.schema_wait.iter_mut().for_each(|wait| wait.discard(place));
    }

    fn start_attempt(&mut self, parts: Vec<Part>, steps: Vec<Step>, suspected: bool) {
        self.holdings.run(&parts);
        // Any earlier commit in doubt has been resolved, or is left to the partitions' next owners.
        (self.settle_token, self.doubtful) = (None, None);
        // During a retry, the prepared batch may be a later one. In that case it is kept.
        let ours = self.next.take_if(|next| next.parts() == parts);
        let mut batch = ours.unwrap_or_else(|| Batch::new(parts));
        if suspected {
            batch.suspect();
        }
        if let Some(sink) = &self.sink {
            // An error occurs again in the attempt, which handles it in the right order.
            let _ = sink.encode::<S>(&mut batch);
        }
        let attempt = Attempt { reread: std::mem::take(&mut self.reread), ..self.new_attempt(batch, steps) };
        let connection = self.connection.take();
        self.attempt = Some(self.runtime.spawn(attempt.run(connection)));
    }

    fn new_attempt(&mut self, batch: Batch, steps: Vec<Step>) -> Attempt<S, K> {
        self.sinks_opened += 1;
        self.gate = Arc::new(Gate::default());
        Attempt {
            store: Arc::clone(&self.store),
            config: Arc::clone(&self.config),
            batch,
            steps,
            gate: Arc::clone(&self.gate),
            policy: self.settings.policy,
            inbox: self.settings.inbox.clone(),
            reread: false,
            call_max: self.settings.call_max,
            next_number: self.sinks_opened,
            sink: None,
            took: Took::default(),
        }
    }

    fn settle(&mut self, steps: Vec<Step>) {
        let token = self.settle_token.unwrap_or_else(Uuid::new_v4);
        if self.settle_token.replace(token).is_none() {
            // Announce the token before writing it, or the supervisor would mistake our write for somebody
            // else's.
            self.say(WriterMessage::Settles(token));
        }
        // Close the old connection. Resolving the commit fences its session.
        self.connection = None;
        let (store, call_max) = (Arc::clone(&self.store), self.settings.call_max);
        self.settle = Some(self.runtime.spawn(async move {
            match tokio::time::timeout(call_max, store.settle(&steps, token)).await {
                Ok(answer) => answer,
                Err(_) => Err(Failure::new(
                    Class::Timeout,
                    "checking the result of a commit: the database did not answer in time",
                )),
            }
        }));
    }

    fn settled(&mut self, answer: Result<Result<Vec<Settled>, Failure>, tokio::task::JoinError>) {
        self.settle = None;
        match answer {
            Ok(Ok(verdicts)) => {
                self.settle_token = None;
                self.step(Event::Settled { verdicts });
            }
            Ok(Err(failure)) => {
                self.ill(&failure);
                self.step(Event::SettleFailed);
            }
            Err(error) => {
                tracing::error!("the task that checks the result of a commit failed: {error}");
                self.step(Event::SettleFailed);
            }
        }
    }
}

async fn join<T>(handle: &mut Option<JoinHandle<T>>) -> Result<T, tokio::task::JoinError> {
    match handle {
        Some(handle) => handle.await,
        None => std::future::pending().await,
    }
}
