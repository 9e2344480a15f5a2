//! Starts a writer's thread, and lets the supervisor observe whether its loop makes progress.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::mpsc::unbounded_channel;

use super::*;
use crate::runtime::writer::buffered::Buffered;

/// The supervisor's handle to a writer's thread.
pub(crate) struct WriterHandle {
    pub(crate) instructions: UnboundedSender<Instruction>,
    last_turn: Moment,
    last_empty: Moment,
    pub(crate) buffered: Buffered,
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
    queue: DrainQueue,
    store: Arc<S>,
    config: ConfigSource<K::Config>,
    settings: WriterSettings,
    said: UnboundedSender<(usize, WriterMessage)>,
) -> Result<WriterHandle, Failure> {
    let (instructions, inbox) = unbounded_channel();
    let (last_turn, last_empty) = (Moment::now(), Moment::now());
    let holdings = BufferedCounts::default();
    let buffered = holdings.shared();
    let runtime = tokio::runtime::Handle::current();
    let ahead = settings.ahead;
    let writer: WriterLoop<S, K> = WriterLoop {
        index,
        store,
        config,
        gathering: BatchBuilder::new(settings.batch),
        state: WriterState::new(settings.policy).stopping_at(settings.bad_records_max),
        settings,
        said,
        runtime,
        backlog: Backlog::new(ahead),
        next: None,
        attempt: None,
        examination: None,
        settle: None,
        gate: Arc::new(Gate::default()),
        connection: None,
        sink: None,
        sinks_opened: 0,
        reread: false,
        settle_token: None,
        doubtful: None,
        wake_at: None,
        schema_wait: None,
        trouble: None,
        sick: String::new(),
        sick_state: None,
        logged_errors: HashSet::new(),
        is_limited: false,
        holdings,
        last_empty: last_empty.clone(),
        meters: HashMap::new(),
    };
    let turn = last_turn.clone();
    let thread = std::thread::Builder::new()
        .name(format!("writer-{index}"))
        .spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            match runtime {
                Ok(runtime) => runtime.block_on(writer.run(queue, inbox, turn)),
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
pub(super) struct Moment {
    /// Milliseconds since `started`.
    last: Arc<AtomicU64>,
    started: Instant,
}

impl Moment {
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
