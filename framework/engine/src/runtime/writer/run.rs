//! The writer's thread. It drains its Kafka queue, builds batches, and carries out the decisions of the state
//! machine.
//!
//! To *drain* the queue is to move its records into the batch that is being built. A full batch is *closed*,
//! and waits in the *backlog* while earlier ones are written. The state machine can start three kinds of
//! task, and only one of them runs at a time:
//! - An *attempt* tries to write a batch in one transaction.
//! - An *examination* finds out whether a record causes an unexplained error. It writes single records in
//!   transactions that are rolled back.
//! - *Settling* reads the stored offsets to resolve a *commit in doubt*, whose COMMIT got no answer.
//!
//! [`messages`] defines what a writer and the supervisor send each other. The other modules in `run/` add
//! methods to [`WriterLoop`].
//!
//! Invariants: instructions are handled between two drains, when every polled record has been dispatched, so
//! a record of an earlier assignment is never mistaken for one of a later assignment. A transaction runs as a
//! separate task, and only its gate or its timeouts can interrupt it.

mod attempts;
mod counting;
mod ends;
mod messages;
mod outage;
mod outcome;
mod records;
mod sizing;
mod suspect;
mod thread;
mod topic_check;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::io::unix::AsyncFd;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::task::{JoinError, JoinHandle, JoinSet};
use uuid::Uuid;

use self::ends::EndLookup;
pub(crate) use self::messages::{WriterInstruction, WriterMessage};
use self::outage::DatabaseOutage;
use self::thread::SharedInstant;
pub(crate) use self::thread::{WriterHandle, start};
use crate::clients::kafka::{ConsumerTopicIds, ExpectedTopicId, Monitor, WriterQueueReader};
use crate::clients::schemas::{POLL_EVERY, Schemas};
use crate::model::accounting::TopicCounts;
use crate::model::batch::{Batch, Part};
use crate::model::custom_sink::AfterCommitQueue;
use crate::model::error::Failure;
use crate::model::members::AcceptedRows;
use crate::model::record::TopicPartition;
use crate::model::settings::{BadRecordsMax, BatchLimits, OnBadRecord};
use crate::model::store::Settled;
use crate::runtime::erased::{ErasedConfig, ErasedStore};
use crate::runtime::memory::MemoryShare;
use crate::runtime::metrics::emit::TopicMetricHandles;
use crate::runtime::supervisor::SwapGuard;
use crate::runtime::writer::attempt::{EndedAttempt, OpenedSink, SinkConnection};
use crate::runtime::writer::backlog::BatchBacklog;
use crate::runtime::writer::bad_record_log::BadRecordLog;
use crate::runtime::writer::batch_builder::BatchBuilder;
use crate::runtime::writer::buffered::BufferedCounts;
use crate::runtime::writer::examination::ExaminationResult;
use crate::runtime::writer::gaps::GapGuard;
use crate::runtime::writer::gate::CommitGate;
use crate::runtime::writer::inbox::DedupeState;
use crate::runtime::writer::new_fields::NewFieldQueue;
use crate::runtime::writer::reopening::Reopening;
use crate::runtime::writer::retry_waits::RetryWaits;
use crate::runtime::writer::schema_wait::{SchemaWait, SchemaWaitStatus};
use crate::runtime::writer::state::{GiveUpReason, WriterEffect, WriterEvent, WriterReport, WriterState};
use crate::runtime::writer::transaction::TransactionOutcome;
use crate::runtime::writer::warning_log::WarningLog;
use crate::util::back_off::back_off;

/// The maximum number of items that the writer polls before it attends to anything else.
const DRAIN_MAX: usize = 512;
/// The writer polls its queue at least this often, even without a wake-up.
const TICK: Duration = Duration::from_millis(200);
/// The initial back-off before a failed transaction is retried.
const FIRST_BACK_OFF: Duration = Duration::from_millis(50);

/// A writer's settings.
#[derive(Clone, Debug)]
pub(crate) struct WriterSettings {
    pub(crate) batch: BatchLimits,
    /// The minimum time between two batches that are not full.
    pub(crate) batch_interval: Duration,
    /// The writer stops draining its queue when its closed batches take this many bytes.
    pub(crate) read_ahead_bytes: usize,
    /// The sink's varying share of the process's memory. It overrides `read_ahead_bytes` and `batch.bytes`.
    pub(crate) share: Option<Arc<MemoryShare>>,
    /// The client-side timeout for each call. It is longer than the server's statement timeout.
    pub(crate) call_max: Duration,
    /// The option `timeout`, which limits each statement.
    pub(crate) timeout: Duration,
    /// The name of the consumer group.
    pub(crate) group: Arc<str>,
    /// What to do with bad records.
    pub(crate) policy: OnBadRecord,
    /// Which rows a table may have when it joins a pattern.
    pub(crate) accepted_rows: AcceptedRows,
    /// The number of bad records at which the partition stops, because they indicate an outage.
    pub(crate) bad_records_max: Option<BadRecordsMax>,
    /// The log of bad records, which all writers of the sink share.
    pub(crate) bad_record_log: Arc<BadRecordLog>,
    pub(crate) warning_log: Arc<WarningLog>,
    /// The fields without a column that are to be stored as events.
    pub(crate) new_fields: Arc<NewFieldQueue>,
    /// How long the records have waited for which a handler has asked for a retry.
    pub(crate) retry_waits: Arc<RetryWaits>,
    /// Runs the work that custom code has registered for the time after its commit.
    pub(crate) after_commit: Arc<AfterCommitQueue>,
    /// Whether to report to the supervisor when the end of a partition is reached.
    pub(crate) reports_ends: bool,
    /// The deduplication state, if the sink has `dedupe`.
    pub(crate) inbox: Option<Arc<DedupeState>>,
    pub(crate) swaps: Arc<SwapGuard>,
    pub(crate) gaps: Arc<GapGuard>,
    pub(crate) schemas: Schemas,
    /// Asks a leader for its epoch.
    pub(crate) monitor: Monitor,
}

/// The batch of a commit in doubt. It goes into the metrics if it turns out to have committed.
struct InDoubtBatch {
    batch: Batch,
    topic_counts: Box<[TopicCounts]>,
}

/// The state that a writer's thread owns.
struct WriterLoop {
    /// The number of this writer among those of its sink.
    index: usize,
    store: Arc<ErasedStore>,
    config: ErasedConfig,
    settings: WriterSettings,
    /// Each message is sent with the writer's `index`.
    to_supervisor: UnboundedSender<(usize, WriterMessage)>,
    /// The runtime for the writer's tasks, which do not run on its own thread.
    runtime: tokio::runtime::Handle,
    state: WriterState,
    /// Whether the last transaction was serializable, or locked the rows of several calls of a handler.
    expects_conflicts: bool,

    batch_builder: BatchBuilder,
    /// Full batches that were closed while earlier ones were being written.
    backlog: BatchBacklog,
    /// The batch of [`Self::step_with_batch`]. It is set only during that call.
    starting_batch: Option<Batch>,
    /// The ids under which the consumer fetches its topics, and the id that each partition was claimed with.
    topic_ids: Arc<ConsumerTopicIds>,
    expected_topic_ids: HashMap<TopicPartition, ExpectedTopicId>,
    /// The requests for the leader epochs of partition ends.
    end_lookups: JoinSet<EndLookup>,

    attempt_task: Option<JoinHandle<EndedAttempt>>,
    examination_task: Option<JoinHandle<ExaminationResult>>,
    settle_task: Option<JoinHandle<Result<Vec<Settled>, Failure>>>,
    /// Withdraws the running attempt or examination, unless COMMIT has been sent.
    gate: Arc<CommitGate>,

    /// The connection, while no task is using it.
    connection: Option<SinkConnection>,
    /// The sink that the last attempt used. The next batch is encoded with it in advance.
    sink: Option<OpenedSink>,
    /// The number that the last task was given for a sink that it opens. Each task gets a new one.
    last_sink_number: u64,
    /// How the next attempt opens the sink again.
    reopening: Reopening,
    /// How it would have to do that, if the state machine distrusts the outcome of the last attempt.
    reopening_if_distrusted: Reopening,

    /// The token that every try to settle the current commit in doubt writes.
    settle_token: Option<Uuid>,
    in_doubt_batch: Option<InDoubtBatch>,
    back_off_until: Option<Instant>,
    /// Prolongs the back-off until the registry has delivered the schemas that the batch needs.
    schema_wait: Option<SchemaWait>,

    database_outage: Option<DatabaseOutage>,
    /// The number of conflicts with other transactions since the last commit.
    conflicts: u32,
    /// The message of the last failure that concerned a single table or other object.
    last_object_error: String,
    /// The SQLSTATE of that failure.
    last_object_sql_state: Option<String>,
    /// The codes of the unexplained errors that have been logged.
    logged_errors: HashSet<String>,
    /// Whether the log currently says that the size of transactions is limited.
    has_logged_size_limit: bool,

    /// The most bytes that were waiting to be written since the memory share was last read.
    peak_buffered_bytes: usize,
    /// When the memory share is to be read again.
    next_share_update: Instant,
    /// Counts the records that are read but not committed, for the supervisor.
    buffered_counts: BufferedCounts,
    /// When the Kafka queue was last found empty. It shows the supervisor whether this writer keeps up.
    queue_last_empty: SharedInstant,
    topic_metrics: HashMap<Arc<str>, TopicMetricHandles>,
}

/// The event that woke the writer's loop.
enum WriterWakeup {
    /// Holds `None` if the supervisor has closed the channel.
    Instruction(Option<WriterInstruction>),
    AttemptEnded(Box<Result<EndedAttempt, JoinError>>),
    ExaminationEnded(Box<Result<ExaminationResult, JoinError>>),
    SettleEnded(Result<Result<Vec<Settled>, Failure>, JoinError>),
    EndLookup(Result<EndLookup, JoinError>),
    QueueReadable,
    /// A deadline has passed, or the loop has only yielded between two drains.
    Tick,
}

impl WriterLoop {
    /// Runs the loop until the supervisor ends the writer. `heartbeat` shows it that the loop is not stuck.
    async fn run(
        mut self,
        mut queue: WriterQueueReader,
        mut instructions: UnboundedReceiver<WriterInstruction>,
        heartbeat: SharedInstant,
    ) {
        let queue_fd = match queue.readiness() {
            Ok(queue_fd) => queue_fd,
            Err(error) => {
                return self
                    .report_fatal(Failure::fatal(format!("a writer cannot wait for records: {error}")));
            }
        };

        let mut may_have_records = true;
        loop {
            heartbeat.tick();
            self.settings.bad_record_log.flush_if_ended(Instant::now());

            let is_draining = may_have_records && self.may_drain();
            match self.next_wakeup(&mut instructions, &queue_fd, is_draining).await {
                WriterWakeup::Instruction(Some(WriterInstruction::End) | None) => return,
                WriterWakeup::Instruction(Some(instruction)) => self.on_instruction(instruction),
                WriterWakeup::AttemptEnded(result) => {
                    self.inform_pacer(&result);
                    self.on_attempt_ended(*result);
                }
                WriterWakeup::ExaminationEnded(result) => self.on_examination_ended(*result),
                WriterWakeup::SettleEnded(result) => self.on_settle_ended(result),
                WriterWakeup::EndLookup(lookup) => self.on_end_lookup(lookup),
                WriterWakeup::QueueReadable => {
                    queue.clear_wake();
                    may_have_records = true;
                }
                WriterWakeup::Tick => {
                    // Poll the queue on every tick, in case a wake-up was lost.
                    may_have_records = true;
                    self.end_back_off_if_due();
                }
            }

            if may_have_records && self.may_drain() {
                may_have_records = self.drain(&mut queue);
            }
            self.apply_memory_share(&mut queue);
            self.log_size_limit();
            self.start_or_close_batch();
            self.publish_buffered_counts();
        }
    }

    /// Waits for the next event. While there are records to drain it only yields, because even the shortest
    /// timer would sleep for a millisecond.
    async fn next_wakeup(
        &mut self,
        instructions: &mut UnboundedReceiver<WriterInstruction>,
        queue_fd: &AsyncFd<std::os::fd::OwnedFd>,
        is_draining: bool,
    ) -> WriterWakeup {
        let deadline = self.next_deadline();
        let may_drain = self.may_drain();

        tokio::select! {
            biased;
            instruction = instructions.recv() => WriterWakeup::Instruction(instruction),
            result = join(&mut self.attempt_task), if self.attempt_task.is_some() => {
                WriterWakeup::AttemptEnded(Box::new(result))
            }
            result = join(&mut self.examination_task), if self.examination_task.is_some() => {
                WriterWakeup::ExaminationEnded(Box::new(result))
            }
            result = join(&mut self.settle_task), if self.settle_task.is_some() => {
                WriterWakeup::SettleEnded(result)
            }
            Some(lookup) = self.end_lookups.join_next() => WriterWakeup::EndLookup(lookup),
            ready = queue_fd.readable(), if may_drain => {
                if let Ok(mut ready) = ready {
                    ready.clear_ready();
                }
                WriterWakeup::QueueReadable
            }
            () = tokio::task::yield_now(), if is_draining => WriterWakeup::Tick,
            () = tokio::time::sleep_until(deadline.into()), if !is_draining => WriterWakeup::Tick,
        }
    }

    /// Tells the pacer, which spaces out small transactions, how long the offsets took to advance, or that
    /// the attempt has lost its connection.
    fn inform_pacer(&mut self, result: &Result<EndedAttempt, JoinError>) {
        let pacer = &mut self.batch_builder.pacer;
        let Ok(ended) = result else { return pacer.disconnected() };

        if matches!(ended.outcome, TransactionOutcome::Committed(_)) {
            pacer.advanced(ended.attempt.took.advance);
        } else if ended.connection.is_none() {
            pacer.disconnected();
        }
    }

    /// Returns the earliest of the next tick, the end of the back-off, and the time to write the batch.
    fn next_deadline(&self) -> Instant {
        let tick = Instant::now() + TICK;
        let batch_due_at = if self.state.is_idle() { self.batch_builder.due_at() } else { None };
        [self.back_off_until, batch_due_at].into_iter().flatten().fold(tick, Instant::min)
    }

    /// Returns whether there is room for more records.
    fn may_drain(&self) -> bool {
        self.backlog.may_drain() && !self.batch_builder.is_full()
    }

    fn on_instruction(&mut self, instruction: WriterInstruction) {
        match instruction {
            WriterInstruction::HandOver {
                place,
                claim,
                fence,
                start,
                is_from_beginning,
                topic_id,
                is_isolated,
                foreign_key_waited_until,
                dead_letter_until,
            } => {
                // Create the topic's counters now, so that they are exported with the value 0.
                self.metrics_for(&place.topic);
                self.expect_topic_id(&place, topic_id);

                let partition = place.clone();
                self.step(WriterEvent::HandedOver {
                    place,
                    claim,
                    fence,
                    start,
                    is_isolated,
                    foreign_key_waited_until,
                    dead_letter_until,
                });
                self.batch_builder.begin(&partition, start, is_from_beginning);
                self.buffered_counts.hand_over(&partition);
            }
            WriterInstruction::Release { place, claim, finish } => {
                self.step(WriterEvent::Released { place, claim, finish })
            }
            // `run` has already returned in this case.
            WriterInstruction::End => {}
        }
    }

    /// Ends a back-off whose time is up, unless the writer still waits for schemas.
    fn end_back_off_if_due(&mut self) {
        let is_due = self.back_off_until.is_some_and(|until| until <= Instant::now());
        if !is_due {
            return;
        }

        self.poll_schema_wait();
        if self.schema_wait.is_some() {
            self.back_off_until = Some(Instant::now() + POLL_EVERY);
        } else {
            self.back_off_until = None;
            self.step(WriterEvent::BackedOff);
        }
    }

    /// Ends the wait for schemas if they have arrived, and keeps the supervisor informed about it.
    fn poll_schema_wait(&mut self) {
        let Some(wait) = &mut self.schema_wait else { return };
        match wait.poll(&self.settings.schemas) {
            SchemaWaitStatus::Continues => {}
            SchemaWaitStatus::ContinuesBecause(reason) => {
                self.send_message(WriterMessage::Registry(Some(reason)))
            }
            SchemaWaitStatus::Over => {
                self.schema_wait = None;
                self.send_message(WriterMessage::Registry(None));
            }
        }
    }

    /// Closes the batch that was being built, and returns its parts.
    fn close_batch(&mut self, now: Instant) -> Vec<Part> {
        let mut parts = self.batch_builder.take_parts(now);
        self.drop_parts_of_other_topics(&mut parts);

        // Attach the schema cache to the parts, so that the sink can look up the schemas of their records.
        self.settings.schemas.serve(&parts);
        parts
    }

    /// Starts the next transaction if the writer is idle. Otherwise closes the current batch if it is full.
    fn start_or_close_batch(&mut self) {
        if self.state.is_idle() {
            self.start_next_batch();
        } else if self.batch_builder.is_full() && self.backlog.may_drain() {
            self.close_batch_into_backlog();
        }
    }

    /// Starts writing the oldest batch of the backlog, or else the current batch if it is due.
    fn start_next_batch(&mut self) {
        let now = Instant::now();
        let oldest = self.backlog.pop();
        let parts = match &oldest {
            Some(batch) => batch.parts().to_vec(),
            None if self.batch_builder.due_at().is_some_and(|due_at| due_at <= now) => self.close_batch(now),
            None => return,
        };

        // Old measurements must not limit the size of this transaction.
        self.state.size.expire(now);
        self.buffered_counts.begin(&parts);
        self.step_with_batch(WriterEvent::BatchClosed { parts }, oldest);
        self.encode_ahead();
    }

    /// Passes an event to the state machine, together with a batch that may be encoded already. If that
    /// starts an attempt for the same parts, the attempt takes the batch instead of encoding them again.
    fn step_with_batch(&mut self, event: WriterEvent, batch: Option<Batch>) {
        self.starting_batch = batch;
        self.step(event);

        // If no attempt has taken the batch, its parts were split or dropped, and its encoding is useless.
        self.starting_batch = None;
    }

    /// Closes the current batch and adds it to the backlog while earlier batches are being written.
    fn close_batch_into_backlog(&mut self) {
        let was_empty = self.backlog.front_mut().is_none();
        let parts = self.close_batch(Instant::now());
        self.backlog.push(Batch::new(parts));
        if was_empty {
            self.encode_ahead();
        }
    }

    /// Encodes the next batch while the previous one is being written. Errors are ignored here, because they
    /// occur again and are handled when the batch is written.
    fn encode_ahead(&mut self) {
        if let (Some(batch), Some(sink)) = (self.backlog.front_mut(), &self.sink) {
            let _ = sink.encode(batch);
        }
    }

    fn publish_buffered_counts(&mut self) {
        self.buffered_counts.publish(&self.batch_builder, self.backlog.parts());
    }

    /// Returns the metrics of a topic, and creates them on first use.
    fn metrics_for(&mut self, topic: &Arc<str>) -> &TopicMetricHandles {
        let WriterSettings { group, policy, .. } = &self.settings;
        self.topic_metrics
            .entry(Arc::clone(topic))
            .or_insert_with(|| TopicMetricHandles::new(group, topic, *policy))
    }

    /// Passes an event to the state machine, and carries out its decisions.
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
            WriterEffect::Run { parts, steps, has_reopened_sink } => {
                self.start_attempt(parts, steps, has_reopened_sink)
            }
            WriterEffect::Examine { parts, steps, queued } => self.start_examination(parts, steps, queued),
            WriterEffect::Reconnect => {
                self.connection = None;
                self.distrust_sink();
            }
            WriterEffect::ReopenSink => self.distrust_sink(),
            WriterEffect::Withdraw => self.gate.withdraw(),
            WriterEffect::BackOff { attempts } => {
                self.back_off_until = Some(Instant::now() + back_off(FIRST_BACK_OFF, attempts))
            }
            WriterEffect::Settle { steps } => self.start_settling(steps),
            WriterEffect::Verdict(verdict) => self.count_settled(verdict),
            WriterEffect::Report(report) => self.report(report),
        }
    }

    fn distrust_sink(&mut self) {
        self.sink = None;
        self.reopening = std::mem::replace(&mut self.reopening_if_distrusted, Reopening::All);
    }

    fn send_message(&self, message: WriterMessage) {
        // The supervisor outlives its writers. If it is gone, nobody needs the message.
        let _ = self.to_supervisor.send((self.index, message));
    }

    fn report_fatal(&self, failure: Failure) {
        self.send_message(WriterMessage::Fatal(failure));
    }

    /// Forwards a report of the state machine to the supervisor. The state machine does not know the text of
    /// errors, so the reason for a failed table is sent first.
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

    /// Drops all records of a partition that wait to be written.
    fn discard(&mut self, place: &TopicPartition) {
        self.batch_builder.discard(place);
        self.backlog.discard(place);
        self.buffered_counts.discard(place);
        if let Some(wait) = &mut self.schema_wait {
            wait.discard(place);
        }
    }
}

/// Waits for a task to end. Without a task, it never returns.
async fn join<T>(handle: &mut Option<JoinHandle<T>>) -> Result<T, JoinError> {
    match handle {
        Some(handle) => handle.await,
        None => std::future::pending().await,
    }
}
