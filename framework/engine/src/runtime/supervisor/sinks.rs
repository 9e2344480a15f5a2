//! Runs several sinks concurrently. A sink that ends does not end the others.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tracing::Instrument;

use crate::clients::schemas::Schemas;
use crate::config::{KafkaSection, SinkConfig, SinkSection};
use crate::model::error::Failure;
use crate::model::inbox::DedupeOptions;
use crate::model::record::TopicPartition;
use crate::model::settings::{BadRecordsMax, SinkSettings};
use crate::model::sink::Sink;
use crate::model::store::Store;
use crate::runtime::erased::ErasedConnector;
use crate::runtime::memory::{MemoryShare, PROCESS_BUDGET};
use crate::runtime::metrics::GaugeRecorder;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::restarts::{ActiveSink, run_with_restarts};
use crate::runtime::supervisor::run::supervise;
use crate::runtime::writer::ConfigSource;
use crate::util::names;

type SinkFuture = Pin<Box<dyn Future<Output = SinkOutcome> + Send>>;
/// Starts a sink with its settings, its share of the memory and its shutdown signal.
type SinkStarter =
    Box<dyn FnMut(SinkConfig, Option<Arc<MemoryShare>>, watch::Receiver<bool>) -> SinkFuture + Send>;

/// How a sink ended.
#[derive(Debug)]
pub enum SinkOutcome {
    /// The sink was asked to stop, and no transaction is left open.
    Stopped,
    /// With `until_end`, every stored offset has reached its end.
    Reached,
    /// With `until_end`, these partitions stopped before their end, and all others have reached theirs.
    Short(Vec<TopicPartition>),
    /// The drain deadline passed while a COMMIT was unanswered. The next claim determines its outcome.
    DrainPassed,
    /// The sink refused to start, and consumed nothing.
    Refused(Failure),
    /// The sink ended with an error that retrying cannot fix.
    Fatal(Failure),
}

impl SinkOutcome {
    /// Converts the outcome into a result, so that a program can end with an error.
    ///
    /// # Errors
    /// Fails for every outcome except `Stopped` and `Reached`.
    pub fn into_result(self) -> Result<(), Failure> {
        match self {
            Self::Stopped | Self::Reached => Ok(()),
            Self::Short(places) => {
                let places = names::list(places);
                Err(Failure::fatal(format!("these partitions stopped before their end: {places}")))
            }
            Self::DrainPassed => {
                Err(Failure::fatal("the shutdown deadline passed while a COMMIT was unanswered"))
            }
            Self::Refused(failure) | Self::Fatal(failure) => Err(failure),
        }
    }
}

/// A sink that is ready to run.
pub struct SinkTask {
    name: Arc<str>,
    live: Arc<LiveSink>,
    settings: SinkConfig,
    records_gauges: bool,
    restarts: bool,
    start: SinkStarter,
}

impl SinkTask {
    /// Creates the task for a sink that writes through `store`. `config` is called for every new connection,
    /// so that secrets are read again.
    ///
    /// The settings get the same checks as a configuration file. If they fail, the sink ends as
    /// [`SinkOutcome::Refused`].
    pub fn new<S: Store, K: Sink<S>>(
        settings: SinkSettings,
        store: Arc<S>,
        config: ConfigSource<K::Config>,
    ) -> Self {
        let connector = ErasedConnector::new::<S, K>(store, config, settings.timeout);
        Self::from_config(settings.into(), connector)
    }

    /// This function is not generic, so the supervisor is compiled only once, in this crate.
    fn from_config(settings: SinkConfig, ErasedConnector { store, config }: ErasedConnector) -> Self {
        let live = Arc::new(LiveSink::new(Arc::clone(&settings.name), Arc::clone(&settings.group)));
        let name = Arc::clone(&settings.name);
        let shared = Arc::clone(&live);
        let start = Box::new(move |settings, share, shutdown| -> SinkFuture {
            let (store, config, live) = (store.clone(), config.clone(), shared.clone());
            Box::pin(async move {
                let outcome = supervise(settings, share, store.clone(), config, live, shutdown).await;

                // A database that has not answered a COMMIT must not delay the end any further.
                if !matches!(outcome, SinkOutcome::DrainPassed)
                    && let Some(store) = store.built_in()
                {
                    store.on_sink_end().await;
                }
                outcome
            })
        });
        Self { name, live, settings, records_gauges: false, restarts: false, start }
    }

    /// Creates the task for a sink of a configuration file, with every setting of its section. The
    /// connector's own configuration is read from the section too.
    pub fn from_section<S: Store, K: Sink<S>>(
        kafka: &KafkaSection,
        sink: &SinkSection,
        store: Arc<S>,
    ) -> Self {
        let section = sink.clone();
        let config: ConfigSource<K::Config> = Arc::new(move || {
            section.sink_config::<K::Config>().map_err(|error| Failure::configuration(error.to_string()))
        });
        Self::from_section_with::<S, K>(kafka, sink, store, config)
    }

    /// Does the same as [`SinkTask::from_section`], with another source for the connector's configuration.
    #[doc(hidden)]
    pub fn from_section_with<S: Store, K: Sink<S>>(
        kafka: &KafkaSection,
        sink: &SinkSection,
        store: Arc<S>,
        config: ConfigSource<K::Config>,
    ) -> Self {
        let connector = ErasedConnector::new::<S, K>(store, config, sink.timeout);
        Self::from_config(SinkConfig::from_section(kafka, sink), connector)
    }

    /// Sets whether the sink ends once it has stored everything that its topics held when it started.
    #[must_use]
    pub fn until_end(mut self, until_end: bool) -> Self {
        self.settings.base.until_end = until_end;
        self
    }

    /// Sets the limit at which a run of bad records is treated as an outage and pauses the partition. `None`
    /// means no limit. The default is the same as in the configuration file.
    #[must_use]
    pub fn bad_records_max(mut self, bad_records_max: Option<BadRecordsMax>) -> Self {
        self.settings.bad_records_max = bad_records_max;
        self
    }

    /// Passes only one of the records with the same event id to the sink. The store must [keep
    /// ids](Store::seen_ids), in a table that [`SeenIds::migrate`](crate::inbox::SeenIds::migrate) or the
    /// `migrate` command has created.
    #[must_use]
    pub fn dedupe(mut self, dedupe: impl Into<Option<DedupeOptions>>) -> Self {
        self.settings.dedupe = dedupe.into();
        self
    }

    /// Starts topics without stored offsets at the committed offsets of this consumer group, instead of at
    /// [`SinkSettings::start`]. The sink refuses to start, or ends, if another consumer is reading in that
    /// group.
    #[must_use]
    pub fn start_group(mut self, group: impl Into<Option<String>>) -> Self {
        self.settings.start_group = group.into();
        self
    }

    /// Does the same as `start = "none"`: a topic without stored offsets is not read until `reset` has given it
    /// a position. This keeps a sink that has lost its offsets from writing its records again. It takes
    /// precedence over [`SinkSettings::start`] and [`start_group`](Self::start_group).
    #[must_use]
    pub fn require_offsets(mut self, require_offsets: bool) -> Self {
        self.settings.base.requires_offsets = require_offsets;
        self
    }

    /// Sets the minimum time between two transactions of a writer that are not full. It is limited to one
    /// second. The default is 100 ms, or zero if the settings do not have the default linger time.
    #[must_use]
    pub fn batch_interval(mut self, interval: std::time::Duration) -> Self {
        self.settings.base.batch_interval =
            Some(interval.min(crate::model::settings::defaults::BATCH_INTERVAL_MAX));
        self
    }

    /// Sets whether the stored offsets are also committed to the sink's Kafka consumer group, about once a
    /// second and at the end, which is the default. The sink never takes its position from there, but notices
    /// by them that its store has lost the offsets. This has no effect on a sink that writes to Kafka.
    #[must_use]
    pub fn mirror_offsets(mut self, mirror_offsets: bool) -> Self {
        self.settings.mirror_offsets = mirror_offsets;
        self
    }

    /// Sets the source of the schemas that records refer to by id. Without it, such schemas are unavailable.
    #[must_use]
    pub fn schemas(mut self, schemas: Schemas) -> Self {
        self.settings.schemas = schemas;
        self
    }

    /// Sends the lag and the other gauges of the sink and its partitions to the program's `metrics` recorder,
    /// once a second. Do not also append the output of [`render`](crate::metrics::render) to a scrape.
    #[must_use]
    pub fn record_gauges(mut self) -> Self {
        self.records_gauges = true;
        self
    }

    /// Sets whether the sink starts again after a failure, for as long as another sink is running.
    #[doc(hidden)]
    #[must_use]
    pub fn restarts(mut self, restarts: bool) -> Self {
        self.restarts = restarts;
        self
    }

    /// Lets the sink follow `resume --dead-letter`.
    #[doc(hidden)]
    #[must_use]
    pub fn dead_letter_ranges(
        mut self,
        ranges: Option<Arc<dyn crate::model::store::controls::DeadLetterRangeSource>>,
    ) -> Self {
        self.settings.dead_letter_ranges = ranges;
        self
    }

    /// Leaves the memory budget of the process to the others. It is for a sink that holds only a few records.
    pub(crate) fn outside_memory_budget(mut self) -> Self {
        self.settings.shares_memory = false;
        self
    }

    /// Wraps the sink in another task. `outer` receives the sink's future, a sender that stops the sink, and
    /// the shutdown signal.
    pub(crate) fn within<F: Future<Output = SinkOutcome> + Send + 'static>(
        self,
        outer: impl Fn(SinkFuture, watch::Sender<bool>, watch::Receiver<bool>) -> F + Send + 'static,
    ) -> Self {
        let mut inner = self.start;
        let start = Box::new(move |settings, share, shutdown| -> SinkFuture {
            let (stop, stopped) = watch::channel(false);
            Box::pin(outer(inner(settings, share, stopped), stop, shutdown))
        });
        Self { start, ..self }
    }

    /// The sink's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the sink's live status, for metrics and health checks.
    pub fn live(&self) -> Arc<LiveSink> {
        Arc::clone(&self.live)
    }
}

/// Logs at once why a sink ended without being asked to, because the other sinks may keep running for weeks.
fn log_end(name: &str, ended: &SinkOutcome, others: usize) {
    let flow = match others {
        0 => "",
        1 => "; the other sink continues",
        _ => "; the other sinks continue",
    };
    match ended {
        SinkOutcome::Stopped | SinkOutcome::Reached | SinkOutcome::Short(_) => {}
        SinkOutcome::DrainPassed => tracing::warn!(
            "{name}: the shutdown deadline passed while a COMMIT was unanswered; its outcome is determined \
             at the next start"
        ),
        SinkOutcome::Refused(failure) => tracing::error!("{name}: {failure}{flow}"),
        SinkOutcome::Fatal(failure) => tracing::error!("{name}: ended: {failure}{flow}"),
    }
}

/// The sinks of one call of [`run`]. If it is dropped, those that have not ended stop in the background.
/// Aborting their tasks instead would leave their watchers running.
struct RunningSinks {
    tasks: JoinSet<(Arc<str>, Arc<LiveSink>, SinkOutcome)>,
    unfinished: Vec<Arc<LiveSink>>,
    stop: watch::Sender<bool>,
}

impl Drop for RunningSinks {
    fn drop(&mut self) {
        self.unfinished.iter().for_each(|live| live.abandon());
        self.stop.send_replace(true);
        self.tasks.detach_all();
    }
}

/// Runs sinks until `shutdown` completes, or until each has ended by itself. It needs a multi-threaded tokio
/// runtime, because the transactions run on it. Each writer also has a thread of its own.
///
/// Check each outcome, for example with [`SinkOutcome::into_result`]. If the future is dropped, the sinks
/// stop in the background and report that they are not ready. Sinks run in the caller's tracing span.
pub async fn run(sinks: Vec<SinkTask>, shutdown: impl Future<Output = ()>) -> Vec<(Arc<str>, SinkOutcome)> {
    let (stop, stopped) = watch::channel(false);
    let mut running =
        RunningSinks { tasks: JoinSet::new(), unfinished: sinks.iter().map(SinkTask::live).collect(), stop };

    // All sinks are counted before the first one starts.
    let active_sinks = watch::Sender::new(0);
    let count =
        |sink: SinkTask| (PROCESS_BUDGET.register(&sink.settings), ActiveSink::new(&active_sinks), sink);
    for (share, active, sink) in Vec::from_iter(sinks.into_iter().map(count)) {
        let SinkTask { name, live, settings, records_gauges, restarts, mut start } = sink;
        let shutdown = stopped.clone();
        let mut start = move || start(settings.clone(), share.clone(), shutdown.clone());
        let ended: SinkFuture = if restarts {
            Box::pin(run_with_restarts(Arc::clone(&name), Arc::clone(&live), active, stopped.clone(), start))
        } else {
            let ended = start();
            Box::pin(async move {
                let _active = active;
                ended.await
            })
        };

        let task = async move {
            let mut gauges = records_gauges.then(|| GaugeRecorder::new(live.clone()));
            let ended = match &mut gauges {
                Some(gauges) => gauges.record_during(ended).await,
                None => ended.await,
            };
            live.end(&ended);
            gauges.iter_mut().for_each(GaugeRecorder::record);
            (name, live, ended)
        };
        running.tasks.spawn(task.in_current_span());
    }
    let mut results: Vec<(Arc<str>, SinkOutcome)> = Vec::new();
    tokio::pin!(shutdown);
    let mut is_stopping = false;
    loop {
        tokio::select! {
            next = running.tasks.join_next() => match next {
                Some(Ok((name, live, ended))) => {
                    running.unfinished.retain(|other| !Arc::ptr_eq(other, &live));
                    log_end(&name, &ended, *active_sinks.borrow());
                    results.push((name, ended));
                }
                Some(Err(error)) => {
                    let ended = SinkOutcome::Fatal(Failure::fatal(format!("a sink's task ended: {error}")));
                    log_end("a sink", &ended, *active_sinks.borrow());
                    results.push(("".into(), ended));
                }
                None => return results,
            },
            () = &mut shutdown, if !is_stopping => {
                is_stopping = true;
                running.stop.send_replace(true);
            }
        }
    }
}
