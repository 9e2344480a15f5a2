//! The writer's thread. It drains its Kafka queue, builds batches, and carries out the decisions of the state
//! machine.
//!
//! Invariants: instructions are handled between two drains, when every polled record has been dispatched, so
//! a record of an earlier assignment is never mistaken for one of a later assignment. A transaction runs as a
//! separate task, and only its gate or its timeouts can interrupt it.

mod attempts;
mod counting;
mod outcome;
mod records;
mod sizing;
mod suspect;
mod thread;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::io::unix::AsyncFd;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::task::JoinHandle;
use tracing::Instrument;
use uuid::Uuid;

use self::thread::SharedInstant;
pub(crate) use self::thread::{WriterHandle, start};
use crate::clients::kafka::{ClaimNumber, QueueItem, RawRecord, WriterQueueReader};
use crate::clients::schemas::{AwaitedSchemas, POLL_EVERY, Schemas};
use crate::model::accounting::TopicCounts;
use crate::model::batch::{Batch, Part};
use crate::model::custom_sink::AfterCommitQueue;
use crate::model::error::{BadRecord, Class, DataError, Failure, Reason};
use crate::model::record::TopicPartition;
use crate::model::schemas::are_unfetched;
use crate::model::settings::{BadRecordsMax, BatchLimits, OnBadRecord};
use crate::model::sink::Sink;
use crate::model::store::{Fence, Settled, Step, Store};
use crate::runtime::memory::MemoryShare;
use crate::runtime::metrics::emit::{self, OffsetGapCause, TopicMetricHandles};
use crate::runtime::writer::attempt::{ConfigSource, EndedAttempt, OpenedSink, SinkConnection, WriteAttempt};
use crate::runtime::writer::backlog::BatchBacklog;
use crate::runtime::writer::bad_record_log::BadRecordLog;
use crate::runtime::writer::batch_builder::BatchBuilder;
use crate::runtime::writer::buffered::BufferedCounts;
use crate::runtime::writer::examination::ExaminationResult;
use crate::runtime::writer::gate::CommitGate;
use crate::runtime::writer::inbox::DedupeState;
use crate::runtime::writer::retry_waits::RetryWaits;
use crate::runtime::writer::schema_wait::{SchemaWait, SchemaWaitStatus};
use crate::runtime::writer::state::{
    DataErrorDescription, GiveUpReason, ReadInterruption, RecordAcceptance, SettleOutcome, WriterEffect,
    WriterEvent, WriterReport, WriterState,
};
use crate::runtime::writer::transaction::{PhaseDurations, TransactionOutcome};
use crate::util::back_off::back_off;

/// The maximum number of items that the writer polls before it attends to anything else.
const DRAIN_MAX: usize = 512;
/// The writer polls its queue at least this often, even without a wake-up.
const TICK: Duration = Duration::from_millis(200);
/// The initial back-off before a failed transaction is retried.
const AGAIN_AFTER: Duration = Duration::from_millis(50);

/// A message from the supervisor to a writer.
#[derive(Debug)]
pub(crate) enum WriterInstruction {
    /// Start writing a claimed partition at offset `start`. Records below `waited` have already waited for
    /// the rows that their foreign keys refer to.
    HandOver {
        place: TopicPartition,
        claim: ClaimNumber,
        fence: Fence,
        start: i64,
        is_isolated: bool,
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
    /// See [`WriterReport`].
    Report(WriterReport),
    /// A readable explanation of why the partition in the next report cannot be written.
    PartitionFailed { place: TopicPartition, reason: String, sql_state: Option<String> },
    /// The writer cannot write anything, because the database is unreachable or rejects it. Holds the reason.
    DatabaseDown(String),
    /// The writer commits again after a database failure.
    DatabaseUp,
    /// Why the writer waits for the schema registry, or `None` when the wait has ended.
    Registry(Option<String>),
    /// The partition is about to stop at a bad record. Holds the missing schemas, if they are the cause.
    AwaitsSchemas { place: TopicPartition, schemas: Option<AwaitedSchemas> },
    /// The writer is about to resolve a commit in doubt, and will write this token into its offset rows.
    SettleToken(Uuid),
    /// The sink cannot continue.
    Fatal(Failure),
}

/// A writer's settings.
#[derive(Clone, Debug)]
pub(crate) struct WriterSettings {
    pub(crate) batch: BatchLimits,
    pub(crate) batch_interval: Duration,
    /// The writer stops draining its queue when its closed batches take this many bytes.
    pub(crate) ahead: usize,
    /// The share of the process's memory, from which the limits in bytes follow while the writer runs.
    pub(crate) share: Option<Arc<MemoryShare>>,
    /// The client-side timeout for each call. It is longer than the server's statement timeout.
    pub(crate) call_max: Duration,
    /// The option `timeout`, which limits each statement.
    pub(crate) timeout: Duration,
    pub(crate) group: Arc<str>,
    /// What to do with bad records.
    pub(crate) policy: OnBadRecord,
    /// The number of bad records at which the partition stops, because they indicate an outage.
    pub(crate) bad_records_max: Option<BadRecordsMax>,
    /// The log of bad records, which all writers of the sink share.
    pub(crate) bad_record_log: Arc<BadRecordLog>,
    pub(crate) retry_waits: Arc<RetryWaits>,
    pub(crate) after_commit: Arc<AfterCommitQueue>,
    /// Whether to report to the supervisor when the end of a partition is reached.
    pub(crate) reports_ends: bool,
    /// The deduplication state, if the sink has `dedupe`.
    pub(crate) inbox: Option<Arc<DedupeState>>,
    pub(crate) schemas: Schemas,
}

/// A kind of failure: its class, whether access was denied, and its SQLSTATE.
type FailureKind = (Class, bool, Option<String>);

/// The state that a writer's thread owns.
struct WriterLoop<S: Store, K: Sink<S>> {
    index: usize,
    store: Arc<S>,
    config: ConfigSource<K::Config>,
    settings: WriterSettings,
    to_supervisor: UnboundedSender<(usize, WriterMessage)>,
    runtime: tokio::runtime::Handle,
    state: WriterState,
    /// Whether the last transaction was serializable, or locked the rows of several calls of a handler.
    expects_conflicts: bool,
    batch_builder: BatchBuilder,
    /// Full batches that were closed while earlier ones were being written.
    backlog: BatchBacklog,
    /// The batch that is being started, with what is known about its encoding.
    next: Option<Batch>,
    attempt: Option<JoinHandle<EndedAttempt<S, K>>>,
    examination: Option<JoinHandle<ExaminationResult<S, K>>>,
    settle: Option<JoinHandle<Result<Vec<Settled>, Failure>>>,
    gate: Arc<CommitGate>,
    connection: Option<SinkConnection<S, K>>,
    sink: Option<OpenedSink<K>>,
    sinks_opened: u64,
    /// Whether the sink must be opened again on the current connection.
    reread: bool,
    /// The token that every attempt to resolve the current commit in doubt writes.
    settle_token: Option<Uuid>,
    /// The batch and counts of the transaction in doubt. They go into the metrics if it turns out to have
    /// committed.
    in_doubt_batch: Option<(Batch, Box<[TopicCounts]>)>,
    wake_at: Option<Instant>,
    schema_wait: Option<SchemaWait>,
    /// When the current series of database failures began, and the kinds that have been logged.
    database_failures: Option<(Instant, Vec<FailureKind>)>,
    /// The number of commits that have had a conflict since the last one that succeeded.
    conflicts: u32,
    /// The message of the last failure that concerned a single table or other object.
    last_object_error: String,
    /// The SQLSTATE of that failure.
    last_object_sql_state: Option<String>,
    /// The codes of the unexplained errors that have been logged.
    logged_errors: HashSet<String>,
    /// Whether the log says that the size of transactions is limited.
    is_limited: bool,
    /// The most bytes that were waiting to be written since the memory share was last read.
    peak_buffered_bytes: usize,
    share_due: Instant,
    buffered_counts: BufferedCounts,
    last_empty: SharedInstant,
    meters: HashMap<Arc<str>, TopicMetricHandles>,
}

/// The event that woke the writer's loop.
enum WriterWakeup<S: Store, K: Sink<S>> {
    Instruction(Option<WriterInstruction>),
    Ended(Box<Result<EndedAttempt<S, K>, tokio::task::JoinError>>),
    Examined(Box<Result<ExaminationResult<S, K>, tokio::task::JoinError>>),
    Settled(Result<Result<Vec<Settled>, Failure>, tokio::task::JoinError>),
    Queue,
    Due,
}

impl<S: Store, K: Sink<S>> WriterLoop<S, K> {
    async fn run(
        mut self,
        mut queue: WriterQueueReader,
        mut instructions: UnboundedReceiver<WriterInstruction>,
        heartbeat: SharedInstant,
    ) {
        let fd = match queue.readiness() {
            Ok(fd) => fd,
            Err(error) => {
                return self.fatal(Failure::fatal(format!("a writer cannot wait for records: {error}")));
            }
        };

        let mut may_have_records = true;
        loop {
            heartbeat.tick();
            self.settings.bad_record_log.flush_if_ended(Instant::now());
            let draining = may_have_records && self.may_drain();
            match self.wait(&mut instructions, &fd, draining).await {
                WriterWakeup::Instruction(Some(WriterInstruction::End) | None) => return,
                WriterWakeup::Instruction(Some(instruction)) => self.instruct(instruction),
                WriterWakeup::Ended(ended) => {
                    self.inform_pacer((*ended).as_ref().ok());
                    self.on_attempt_ended(*ended);
                }
                WriterWakeup::Examined(examined) => self.examined(*examined),
                WriterWakeup::Settled(answer) => self.settled(answer),
                WriterWakeup::Queue => {
                    queue.clear_wake();
                    may_have_records = true;
                }
                WriterWakeup::Due => {
                    // Poll the queue on every tick, in case a wake-up was lost.
                    may_have_records = true;
                    self.due();
                }
            }

            if may_have_records && self.may_drain() {
                may_have_records = self.drain(&mut queue);
            }
            self.follow_memory_share(&mut queue);
            self.log_size_limit();
            self.begin_next();
            self.publish();
        }
    }

    /// Waits for the next event. While there are records to drain it only yields, because even the shortest
    /// timer would sleep for a millisecond.
    async fn wait(
        &mut self,
        instructions: &mut UnboundedReceiver<WriterInstruction>,
        fd: &AsyncFd<std::os::fd::OwnedFd>,
        draining: bool,
    ) -> WriterWakeup<S, K> {
        let until = self.next_due();
        let may_drain = self.may_drain();
        let Self { attempt, examination, settle, .. } = self;

        tokio::select! {
            biased;
            instruction = instructions.recv() => WriterWakeup::Instruction(instruction),
            ended = join(attempt), if attempt.is_some() => WriterWakeup::Ended(Box::new(ended)),
            examined = join(examination), if examination.is_some() => WriterWakeup::Examined(Box::new(examined)),
            answer = join(settle), if settle.is_some() => WriterWakeup::Settled(answer),
            ready = fd.readable(), if may_drain => {
                if let Ok(mut ready) = ready {
                    ready.clear_ready();
                }
                WriterWakeup::Queue
            }
            () = tokio::task::yield_now(), if draining => WriterWakeup::Due,
            () = tokio::time::sleep_until(until.into()), if !draining => WriterWakeup::Due,
        }
    }

    /// Tells the pacer how long the offsets took to advance, or that the attempt has lost its connection.
    fn inform_pacer(&mut self, ended: Option<&EndedAttempt<S, K>>) {
        let pacer = &mut self.batch_builder.pacer;
        match ended {
            Some((attempt, _, TransactionOutcome::Committed(_))) => pacer.advanced(attempt.took.advance),
            Some((_, Some(_), _)) => {}
            _ => pacer.disconnected(),
        }
    }

    fn next_due(&self) -> Instant {
        let tick = Instant::now() + TICK;
        let batch = if self.state.is_idle() { self.batch_builder.due() } else { None };
        [self.wake_at, batch].into_iter().flatten().fold(tick, Instant::min)
    }

    fn may_drain(&self) -> bool {
        self.backlog.may_drain() && !self.batch_builder.is_full()
    }

    fn instruct(&mut self, instruction: WriterInstruction) {
        match instruction {
            WriterInstruction::HandOver {
                place,
                claim,
                fence,
                start,
                is_isolated,
                waited,
                dead_letter_until,
            } => {
                // Create the topic's counters now, so that they are exported with the value 0.
                self.meter(&place.topic);
                let partition = place.clone();
                self.step(WriterEvent::HandedOver {
                    place,
                    claim,
                    fence,
                    start,
                    is_isolated,
                    waited,
                    dead_letter_until,
                });
                self.buffered_counts.hand_over(&partition);
            }
            WriterInstruction::Release { place, claim, finish } => {
                self.step(WriterEvent::Released { place, claim, finish })
            }
            WriterInstruction::End => {}
        }
    }

    /// Ends a back-off whose time is up, unless the writer still waits for schemas.
    fn due(&mut self) {
        if self.wake_at.is_some_and(|at| at <= Instant::now()) {
            self.wake_at = None;
            if self.waits_for_schemas() {
                self.wake_at = Some(Instant::now() + POLL_EVERY);
            } else {
                self.step(WriterEvent::BackedOff);
            }
        }
    }

    fn waits_for_schemas(&mut self) -> bool {
        let Some(wait) = &mut self.schema_wait else { return false };
        match wait.poll(&self.settings.schemas) {
            SchemaWaitStatus::Continues(None) => {}
            SchemaWaitStatus::Continues(reason) => self.send_message(WriterMessage::Registry(reason)),
            SchemaWaitStatus::Over => {
                self.schema_wait = None;
                self.send_message(WriterMessage::Registry(None));
            }
        }
        self.schema_wait.is_some()
    }

    /// Closes the batch that was being built, and returns its parts.
    fn take_parts(&mut self, now: Instant) -> Vec<Part> {
        let parts = self.batch_builder.take_parts(now);
        self.settings.schemas.serve(&parts);
        parts
    }

    /// Starts the next transaction if the writer is idle. Otherwise closes the current batch if it is full.
    fn begin_next(&mut self) {
        if !self.state.is_idle() {
            if self.batch_builder.is_full() && self.backlog.may_drain() {
                self.prepare();
            }
            return;
        }
        let now = Instant::now();
        self.next = self.backlog.pop();
        let parts = match &self.next {
            Some(batch) => batch.parts().to_vec(),
            None if self.batch_builder.due().is_some_and(|due| due <= now) => self.take_parts(now),
            None => return,
        };
        self.state.size.expire(now);
        self.buffered_counts.begin(&parts);
        self.step(WriterEvent::Gathered { parts });
        // If the prepared batch was not used, it belonged to partitions that have left this writer.
        self.next = None;
        self.encode_ahead();
    }

    /// Closes the current batch and adds it to the backlog while earlier batches are being written.
    fn prepare(&mut self) {
        let was_empty = self.backlog.front_mut().is_none();
        let parts = self.take_parts(Instant::now());
        self.backlog.push(Batch::new(parts));
        if was_empty {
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
        self.buffered_counts.publish(&self.batch_builder, self.backlog.parts());
    }

    fn meter(&mut self, topic: &Arc<str>) -> &TopicMetricHandles {
        let WriterSettings { group, policy, .. } = &self.settings;
        self.meters.entry(Arc::clone(topic)).or_insert_with(|| TopicMetricHandles::new(group, topic, *policy))
    }

    fn step(&mut self, event: WriterEvent) {
        for effect in self.state.step(event) {
            self.carry_out(effect);
        }
    }

    fn carry_out(&mut self, effect: WriterEffect) {
        match effect {
            WriterEffect::AcknowledgeHandOver { place, claim } => {
                self.send_message(WriterMessage::HandedOver { place, claim })
            }
            WriterEffect::AcknowledgeRelease { place, claim } => {
                self.send_message(WriterMessage::Released { place, claim })
            }
            WriterEffect::Discard { place } => self.discard(&place),
            WriterEffect::Run { parts, steps, suspected } => self.start_attempt(parts, steps, suspected),
            WriterEffect::Examine { parts, steps, queued } => self.start_examination(parts, steps, queued),
            WriterEffect::Reopen => (self.connection, self.sink) = (None, None),
            WriterEffect::Reread => (self.sink, self.reread) = (None, true),
            WriterEffect::Withdraw => self.gate.withdraw(),
            WriterEffect::BackOff { attempts } => {
                self.wake_at = Some(Instant::now() + back_off(AGAIN_AFTER, attempts))
            }
            WriterEffect::Settle { steps } => self.settle(steps),
            WriterEffect::Verdict(verdict) => self.count_settled(verdict),
            WriterEffect::Report(report) => self.report(report),
        }
    }

    fn send_message(&self, message: WriterMessage) {
        // The supervisor outlives its writers. If it is gone, nobody needs the message.
        let _ = self.to_supervisor.send((self.index, message));
    }

    fn fatal(&self, failure: Failure) {
        self.send_message(WriterMessage::Fatal(failure));
    }

    fn report(&mut self, report: WriterReport) {
        match &report {
            WriterReport::Stored { place, offset, records, .. } => {
                self.buffered_counts.stored(place, *offset, *records);
            }
            WriterReport::Gone { place, reason: GiveUpReason::TableFailed, .. } => {
                let reason = self.last_object_error.clone();
                let sql_state = self.last_object_sql_state.clone();
                self.send_message(WriterMessage::PartitionFailed { place: place.clone(), reason, sql_state });
            }
            _ => {}
        }
        self.send_message(WriterMessage::Report(report));
    }

    fn discard(&mut self, place: &TopicPartition) {
        self.batch_builder.discard(place);
        self.backlog.discard(place);
        self.buffered_counts.discard(place);
        self.schema_wait.iter_mut().for_each(|wait| wait.discard(place));
    }
}

/// Waits for a task to end. Without a task, it never returns.
async fn join<T>(handle: &mut Option<JoinHandle<T>>) -> Result<T, tokio::task::JoinError> {
    match handle {
        Some(handle) => handle.await,
        None => std::future::pending().await,
    }
}
