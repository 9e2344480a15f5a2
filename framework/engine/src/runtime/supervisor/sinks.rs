//! Running several sinks side by side: one that ends does not end the others.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use tokio::sync::watch;

use crate::clients::schemas::Schemas;
use crate::config::{KafkaSection, SinkConfig, SinkSection};
use crate::model::error::Failure;
use crate::model::inbox::Dedupe;
use crate::model::record::TopicPartition;
use crate::model::settings::{BadRecordsMax, SinkSettings};
use crate::model::sink::Sink;
use crate::model::store::Store;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::run::supervise;
use crate::runtime::writer::ConfigSource;

type Running = Pin<Box<dyn Future<Output = Ended> + Send>>;

/// How a sink ended.
#[derive(Debug)]
pub enum Ended {
    /// It was told to stop, and nothing is open.
    Stopped,
    /// With `until_end`: every stored offset has reached its end.
    Reached,
    /// With `until_end`: all that is left belongs to stopped partitions.
    Short(Vec<TopicPartition>),
    /// The drain deadline passed with a COMMIT unanswered; the next claim settles it.
    DrainPassed,
    /// Refused before anything was consumed.
    Refused(Failure),
    /// Something that waiting would not mend.
    Fatal(Failure),
}

/// A sink that is ready to run.
pub struct SinkTask {
    name: Arc<str>,
    live: Arc<LiveSink>,
    settings: SinkConfig,
    start: Box<dyn FnOnce(SinkConfig, watch::Receiver<bool>) -> Running + Send>,
}

impl SinkTask {
    /// A sink over a store. `config` is called for every new connection, so that secrets are read again.
    pub fn new<S: Store, K: Sink<S>>(
        settings: SinkSettings,
        store: Arc<S>,
        config: ConfigSource<K::Config>,
    ) -> Self {
        Self::from_config::<S, K>(settings.into(), store, config)
    }

    fn from_config<S: Store, K: Sink<S>>(
        settings: SinkConfig,
        store: Arc<S>,
        config: ConfigSource<K::Config>,
    ) -> Self {
        let live = Arc::new(LiveSink::new(Arc::clone(&settings.name), Arc::clone(&settings.group)));
        let name = Arc::clone(&settings.name);
        let shared = Arc::clone(&live);
        let start = Box::new(move |settings, shutdown| -> Running {
            Box::pin(supervise::<S, K>(settings, store, config, shared, shutdown))
        });
        Self { name, live, settings, start }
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
        Self::from_config::<S, K>(SinkConfig::from_section(kafka, sink), store, config)
    }

    /// Sets whether the sink ends once it has stored everything that its topics held when it started.
    #[must_use]
    pub fn until_end(mut self, until_end: bool) -> Self {
        self.settings.base.until_end = until_end;
        self
    }

    /// From when on bad records are an outage and no data; none: never. Without this, the default of the file holds.
    #[must_use]
    pub fn bad_records_max(mut self, bad_records_max: Option<BadRecordsMax>) -> Self {
        self.settings.bad_records_max = bad_records_max;
        self
    }

    /// Of all records with one event id, one is given to the sink to write. The store must [keep ids](Store::seen_ids), in a table that
    /// [`SeenIds::migrate`](crate::inbox::SeenIds::migrate) or the command's `migrate` has made.
    #[must_use]
    pub fn dedupe(mut self, dedupe: impl Into<Option<Dedupe>>) -> Self {
        self.settings.dedupe = dedupe.into();
        self
    }

    /// Topics without stored offsets begin at the committed offsets of this group, in place of [`SinkSettings::start`]. The sink is refused, or ends, when
    /// somebody reads in that group.
    #[must_use]
    pub fn start_group(mut self, group: impl Into<Option<String>>) -> Self {
        self.settings.start_group = group.into();
        self
    }

    /// Stored offsets are also committed to the sink's Kafka group, about once a second and at the end. No position is taken from there.
    #[must_use]
    pub fn mirror_offsets(mut self, mirror_offsets: bool) -> Self {
        self.settings.mirror_offsets = mirror_offsets;
        self
    }

    /// Where records get the schemas that they name; without this they have none.
    #[must_use]
    pub fn schemas(mut self, schemas: Schemas) -> Self {
        self.settings.schemas = schemas;
        self
    }

    /// Lets the sink follow `resume --dead-letter`.
    #[doc(hidden)]
    #[must_use]
    pub fn dead_letter_ranges(
        mut self,
        ranges: Option<Arc<dyn crate::model::store::controls::DeadLetterRanges>>,
    ) -> Self {
        self.settings.dead_letter_ranges = ranges;
        self
    }

    /// The same within another task, which is given the sink, the switch that stops it, and the signal to stop.
    pub(crate) fn within<F: Future<Output = Ended> + Send + 'static>(
        self,
        outer: impl FnOnce(Running, watch::Sender<bool>, watch::Receiver<bool>) -> F + Send + 'static,
    ) -> Self {
        let inner = self.start;
        let start = Box::new(move |settings, shutdown| -> Running {
            let (stop, stopped) = watch::channel(false);
            Box::pin(outer(inner(settings, stopped), stop, shutdown))
        });
        Self { start, ..self }
    }

    /// The sink's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// What metrics and health checks see of it.
    pub fn live(&self) -> Arc<LiveSink> {
        Arc::clone(&self.live)
    }
}

/// Says at once why a sink ended that was not told to, since the others may go on for weeks.
fn tell(name: &str, ended: &Ended, others: usize) {
    let flow = match others {
        0 => "",
        1 => "; the other sink continues",
        _ => "; the other sinks continue",
    };
    match ended {
        Ended::Stopped | Ended::Reached | Ended::Short(_) => {}
        Ended::DrainPassed => tracing::warn!(
            "{name}: the shutdown deadline passed while a COMMIT was unanswered; its outcome is determined \
             at the next start"
        ),
        Ended::Refused(failure) => tracing::error!("{name}: {failure}{flow}"),
        Ended::Fatal(failure) => tracing::error!("{name}: ended: {failure}{flow}"),
    }
}

/// Runs sinks until `shutdown` is ready, or until each has ended by itself. Needs a multi-threaded tokio runtime: a sink's writers have threads of their own,
/// and their transactions run here.
pub async fn run(sinks: Vec<SinkTask>, shutdown: impl Future<Output = ()>) -> Vec<(Arc<str>, Ended)> {
    let (stop, stopped) = watch::channel(false);
    let mut running = tokio::task::JoinSet::new();
    for sink in sinks {
        let (name, live) = (Arc::clone(&sink.name), Arc::clone(&sink.live));
        let ended = (sink.start)(sink.settings, stopped.clone());
        running.spawn(async move {
            let ended = ended.await;
            live.end(&ended);
            (name, ended)
        });
    }
    let mut results: Vec<(Arc<str>, Ended)> = Vec::new();
    tokio::pin!(shutdown);
    let mut told = false;
    loop {
        tokio::select! {
            next = running.join_next() => match next {
                Some(Ok((name, ended))) => {
                    tell(&name, &ended, running.len());
                    results.push((name, ended));
                }
                Some(Err(error)) => {
                    let ended = Ended::Fatal(Failure::fatal(format!("a sink's task ended: {error}")));
                    tell("a sink", &ended, running.len());
                    results.push(("".into(), ended));
                }
                None => return results,
            },
            () = &mut shutdown, if !told => {
                told = true;
                let _ = stop.send(true);
            }
        }
    }
}
