//! Starts a writer's thread, and lets the supervisor observe whether its loop makes progress.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;
use tracing::Instrument;

use super::{WriterInstruction, WriterLoop, WriterMessage, WriterSettings, sizing};
use crate::clients::kafka::WriterQueueReader;
use crate::model::error::Failure;
use crate::runtime::erased::{ErasedConfig, ErasedStore};
use crate::runtime::writer::backlog::BatchBacklog;
use crate::runtime::writer::batch_builder::BatchBuilder;
use crate::runtime::writer::buffered::{BufferedCounts, SharedBufferedRecords};
use crate::runtime::writer::gate::CommitGate;
use crate::runtime::writer::reopening::Reopening;
use crate::runtime::writer::state::WriterState;

/// The supervisor's handle to a writer's thread.
pub(crate) struct WriterHandle {
    pub(crate) instructions: UnboundedSender<WriterInstruction>,
    last_turn: SharedInstant,
    queue_last_empty: SharedInstant,
    pub(crate) buffered: SharedBufferedRecords,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl WriterHandle {
    /// Returns the time since the last iteration of the writer's loop.
    pub(crate) fn idle_for(&self) -> Duration {
        self.last_turn.elapsed()
    }

    /// Returns the time since the queue was last found empty, when it certainly had room for more records.
    pub(crate) fn full_for(&self) -> Duration {
        self.queue_last_empty.elapsed()
    }

    /// Whether the thread has ended.
    pub(crate) fn is_finished(&self) -> bool {
        self.thread.as_ref().is_none_or(std::thread::JoinHandle::is_finished)
    }
}

/// Starts a writer's thread. Its transactions run on the runtime of the caller.
pub(crate) fn start(
    index: usize,
    queue: WriterQueueReader,
    store: Arc<ErasedStore>,
    config: ErasedConfig,
    settings: WriterSettings,
    to_supervisor: UnboundedSender<(usize, WriterMessage)>,
) -> Result<WriterHandle, Failure> {
    let (instructions, inbox) = unbounded_channel();
    let last_turn = SharedInstant::now();
    let queue_last_empty = SharedInstant::now();
    let buffered_counts = BufferedCounts::default();
    let buffered = buffered_counts.shared();
    let runtime = tokio::runtime::Handle::current();
    let read_ahead_bytes = settings.read_ahead_bytes;

    let mut state = WriterState::new(settings.policy).with_bad_records_max(settings.bad_records_max);
    state.size = sizing::initial_size(config.connector.is_built_in());
    let writer: WriterLoop = WriterLoop {
        index,
        store,
        config,
        batch_builder: BatchBuilder::new(settings.batch)
            .with_interval(settings.batch_interval)
            .with_decompressed_sizes(settings.schemas.is_glue()),
        state,
        expects_conflicts: false,
        settings,
        to_supervisor,
        runtime,
        backlog: BatchBacklog::new(read_ahead_bytes),
        starting_batch: None,
        topic_ids: queue.topic_ids(),
        expected_topic_ids: HashMap::new(),
        end_lookups: JoinSet::new(),
        attempt_task: None,
        examination_task: None,
        settle_task: None,
        gate: Arc::new(CommitGate::default()),
        connection: None,
        sink: None,
        last_sink_number: 0,
        reopening: Reopening::Never,
        reopening_if_distrusted: Reopening::All,
        settle_token: None,
        in_doubt_batch: None,
        back_off_until: None,
        schema_wait: None,
        database_outage: None,
        conflicts: 0,
        last_object_error: String::new(),
        last_object_sql_state: None,
        logged_errors: HashSet::new(),
        has_logged_size_limit: false,
        peak_buffered_bytes: 0,
        next_share_update: Instant::now(),
        buffered_counts,
        queue_last_empty: queue_last_empty.clone(),
        topic_metrics: HashMap::new(),
    };

    let turn = last_turn.clone();
    let span = tracing::Span::current();
    let thread = std::thread::Builder::new()
        .name(format!("writer-{index}"))
        .spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            match runtime {
                Ok(runtime) => runtime.block_on(writer.run(queue, inbox, turn).instrument(span)),
                Err(error) => {
                    writer.report_fatal(Failure::fatal(format!("cannot start a writer's runtime: {error}")))
                }
            }
        })
        .map_err(|error| Failure::fatal(format!("cannot start a writer's thread: {error}")))?;
    Ok(WriterHandle { instructions, last_turn, queue_last_empty, buffered, thread: Some(thread) })
}

/// The time at which something last happened, shared between threads.
#[derive(Clone)]
pub(super) struct SharedInstant {
    /// Milliseconds since `started`.
    last: Arc<AtomicU64>,
    started: Instant,
}

impl SharedInstant {
    fn now() -> Self {
        Self { last: Arc::default(), started: Instant::now() }
    }

    pub(super) fn tick(&self) {
        self.last.store(self.started.elapsed().as_millis() as u64, Ordering::Relaxed);
    }

    fn elapsed(&self) -> Duration {
        self.started.elapsed().saturating_sub(Duration::from_millis(self.last.load(Ordering::Relaxed)))
    }
}
