//! Starts a writer's thread, and lets the supervisor observe whether its loop makes progress.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::mpsc::unbounded_channel;

use super::*;
use crate::runtime::writer::buffered::SharedBufferedRecords;

/// The supervisor's handle to a writer's thread.
pub(crate) struct WriterHandle {
    pub(crate) instructions: UnboundedSender<WriterInstruction>,
    last_turn: SharedInstant,
    last_empty: SharedInstant,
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
        self.last_empty.elapsed()
    }

    /// Whether the thread has ended.
    pub(crate) fn is_finished(&self) -> bool {
        self.thread.as_ref().is_none_or(std::thread::JoinHandle::is_finished)
    }
}

/// Starts a writer's thread. Its transactions run on the runtime of the caller.
pub(crate) fn start<S: Store, K: Sink<S>>(
    index: usize,
    queue: WriterQueueReader,
    store: Arc<S>,
    config: ConfigSource<K::Config>,
    settings: WriterSettings,
    to_supervisor: UnboundedSender<(usize, WriterMessage)>,
) -> Result<WriterHandle, Failure> {
    let (instructions, inbox) = unbounded_channel();
    let last_turn = SharedInstant::now();
    let last_empty = SharedInstant::now();
    let buffered_counts = BufferedCounts::default();
    let buffered = buffered_counts.shared();
    let runtime = tokio::runtime::Handle::current();
    let ahead = settings.ahead;

    let mut state = WriterState::new(settings.policy).stopping_at(settings.bad_records_max);
    state.size = sizing::initial_size(K::is_built_in_on(&store));
    let writer: WriterLoop<S, K> = WriterLoop {
        index,
        store,
        config,
        batch_builder: BatchBuilder::new(settings.batch)
            .paced(settings.batch_interval)
            .inflating(settings.schemas.is_glue()),
        state,
        expects_conflicts: false,
        settings,
        to_supervisor,
        runtime,
        backlog: BatchBacklog::new(ahead),
        next: None,
        attempt: None,
        examination: None,
        settle: None,
        gate: Arc::new(CommitGate::default()),
        connection: None,
        sink: None,
        sinks_opened: 0,
        reread: false,
        settle_token: None,
        in_doubt_batch: None,
        wake_at: None,
        schema_wait: None,
        database_failures: None,
        conflicts: 0,
        last_object_error: String::new(),
        last_object_sql_state: None,
        logged_errors: HashSet::new(),
        is_limited: false,
        peak_buffered_bytes: 0,
        share_due: Instant::now(),
        buffered_counts,
        last_empty: last_empty.clone(),
        meters: HashMap::new(),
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
                    writer.fatal(Failure::fatal(format!("cannot start a writer's runtime: {error}")))
                }
            }
        })
        .map_err(|error| Failure::fatal(format!("cannot start a writer's thread: {error}")))?;
    Ok(WriterHandle { instructions, last_turn, last_empty, buffered, thread: Some(thread) })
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
