//! Connectors as trait objects, with the operations that every connector has.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use async_trait::async_trait;
use oncesink::config::{ConfigError, Environment, KafkaSection, SinkKind, SinkSection};
use oncesink::internal::StoreSource;
use oncesink::internal::attempt::ErasedConnector;
use oncesink::internal::observer::{OffsetsSnapshot, StoreObserver};
use oncesink::letters::{self, AcceptedRisks, DeadLetterFilter, RecordReadSettings, ReplayReport};
use oncesink::store::operator_rules::CommandError;
use oncesink::{ConfigSource, Failure, OperableStore, Sink, SinkSettings, SinkTask, StartupCheckReport};

use super::inspection::ErasedSink;
use super::store::{AnyStore, StoreAdapter};

/// A connector, which is a sink type together with its store type, as a trait object. Its methods that open
/// the sink are in [`super::inspection`].
#[async_trait]
pub(crate) trait AnyConnector: Send + Sync {
    fn kind(&self) -> SinkKind;

    /// Returns the type that implements [`Sink`].
    fn sink_type(&self) -> std::any::TypeId;

    /// Returns whether the sink comes with oncesink.
    fn is_built_in(&self) -> bool;

    /// Returns whether the program supplies the configuration, as it does for a handler.
    fn is_handler(&self) -> bool;

    fn check_keys(&self, sink: &SinkSection) -> Result<(), ConfigError>;

    /// Describes what affects the sink's connection besides the configuration file. See
    /// [`OperableStore::left_open`].
    fn left_open(&self, sink: &SinkSection, environment: &Environment) -> Option<String>;

    /// Creates the store for a consumer group in the sink's database. The group need not be the sink's own.
    fn store(&self, sink: &SinkSection, group: &str, who: &str) -> Result<Arc<dyn AnyStore>, Failure>;

    /// Creates the store of a sink, and pairs it with the sink's configuration.
    fn erased(&self, sink: &SinkSection, who: &str) -> Result<ErasedSink, Failure>;

    /// Returns whether the connector keeps its offsets in a table that other consumer groups may share.
    fn has_offsets_table(&self) -> bool;

    /// Returns read-only access to the offsets of this sink, and to all others in the same table.
    fn observer(&self, sink: &SinkSection) -> Result<Box<dyn StoreObserver>, Failure>;

    /// Creates the task that runs the sink.
    fn task(
        &self,
        kafka: &KafkaSection,
        sink: &SinkSection,
        who: &str,
        until_end: bool,
    ) -> Result<SinkTask, Failure>;

    /// Writes dead letters through the sink.
    async fn replay(
        &self,
        kafka: &KafkaSection,
        sink: &SinkSection,
        who: &str,
        selection: &DeadLetterFilter,
        permissions: AcceptedRisks,
        handled: Arc<AtomicU64>,
    ) -> Result<ReplayReport, CommandError>;

    /// Performs the startup checks of `run` once, without waiting for a server that is unavailable.
    async fn check_startup(
        &self,
        kafka: &KafkaSection,
        sink: &SinkSection,
        who: &str,
    ) -> Result<StartupCheckReport, Failure>;
}

/// Implements [`AnyConnector`] for the sink type `K` and the store type `S`.
pub(super) struct TypedConnector<S: OperableStore, K: Sink<S>> {
    /// The connector's configuration, if the program supplies it instead of the file.
    pub(super) config: Option<ConfigSource<K::Config>>,
    pub(super) stores: StoreSource<S>,
}

impl<S: OperableStore, K: Sink<S>> TypedConnector<S, K> {
    /// Returns a function that supplies the connector-specific options of a sink. It is called for each new
    /// connection.
    fn config_source(&self, sink: &SinkSection) -> ConfigSource<K::Config> {
        let section = sink.clone();
        let parse = move || section.sink_config().map_err(|error| Failure::configuration(error.to_string()));
        self.config.clone().unwrap_or_else(|| Arc::new(parse))
    }
}

#[async_trait]
impl<S: OperableStore, K: Sink<S>> AnyConnector for TypedConnector<S, K> {
    fn kind(&self) -> SinkKind {
        SinkKind::of::<S, K>()
    }

    fn sink_type(&self) -> std::any::TypeId {
        std::any::TypeId::of::<K>()
    }

    fn is_built_in(&self) -> bool {
        K::PROVENANCE.is_built_in()
    }

    fn is_handler(&self) -> bool {
        self.config.is_some()
    }

    fn check_keys(&self, sink: &SinkSection) -> Result<(), ConfigError> {
        if self.config.is_some() || sink.target.lacks_connector() {
            return Ok(());
        }
        sink.sink_config::<K::Config>().map(drop)
    }

    fn left_open(&self, sink: &SinkSection, environment: &Environment) -> Option<String> {
        S::left_open(sink.target.url.expose(), environment)
    }

    fn store(&self, sink: &SinkSection, group: &str, who: &str) -> Result<Arc<dyn AnyStore>, Failure> {
        let store = Arc::new((self.stores)(sink, group, who)?);
        Ok(Arc::new(StoreAdapter { store, has_dedupe: sink.dedupe.is_some() }))
    }

    fn erased(&self, sink: &SinkSection, who: &str) -> Result<ErasedSink, Failure> {
        let store = Arc::new((self.stores)(sink, &sink.group, who)?);
        Ok(ErasedSink {
            connector: ErasedConnector::new::<S, K>(
                Arc::clone(&store),
                self.config_source(sink),
                sink.timeout,
            ),
            operable: Arc::new(StoreAdapter { store, has_dedupe: sink.dedupe.is_some() }),
        })
    }

    fn has_offsets_table(&self) -> bool {
        S::OBSERVER.is_some()
    }

    fn observer(&self, sink: &SinkSection) -> Result<Box<dyn StoreObserver>, Failure> {
        // Database sessions are named after their group, and the monitor's must not be mistaken for a sink's.
        const NAME: &str = "monitor";
        Ok(match S::OBSERVER {
            Some(observer) => observer((self.stores)(sink, NAME, NAME)?),
            None => Box::new(SingleGroupObserver {
                store: (self.stores)(sink, &sink.group, NAME)?,
                group: sink.group.clone(),
            }),
        })
    }

    fn task(
        &self,
        kafka: &KafkaSection,
        sink: &SinkSection,
        who: &str,
        until_end: bool,
    ) -> Result<SinkTask, Failure> {
        let store = Arc::new((self.stores)(sink, &sink.group, who)?);
        let task =
            SinkTask::from_section_with::<S, K>(kafka, sink, Arc::clone(&store), self.config_source(sink));
        Ok(task.until_end(until_end).controlled_through(store))
    }

    async fn replay(
        &self,
        kafka: &KafkaSection,
        sink: &SinkSection,
        who: &str,
        selection: &DeadLetterFilter,
        permissions: AcceptedRisks,
        handled: Arc<AtomicU64>,
    ) -> Result<ReplayReport, CommandError> {
        let store = Arc::new((self.stores)(sink, &sink.group, who)?);
        let (settings, config) = (SinkSettings::for_store(kafka, sink), self.config_source(sink));
        let (kept, mut reading) = (store.letters()?, RecordReadSettings::default());
        (reading.dedupe, reading.schemas) = (sink.dedupe.clone(), sink.schemas.clone());
        reading.handled = handled;
        Ok(letters::replay::<S, K>(&settings, &reading, &store, &*kept, &config, selection, permissions)
            .await)
    }

    async fn check_startup(
        &self,
        kafka: &KafkaSection,
        sink: &SinkSection,
        who: &str,
    ) -> Result<StartupCheckReport, Failure> {
        let store = Arc::new((self.stores)(sink, &sink.group, who)?);
        oncesink::internal::rehearse::<S, K>(kafka, sink, &store, &self.config_source(sink)).await
    }
}

/// Observes a store that knows only the offsets of its own consumer group.
struct SingleGroupObserver<S> {
    store: S,
    group: String,
}

#[async_trait]
impl<S: OperableStore> StoreObserver for SingleGroupObserver<S> {
    async fn survey(&self, _: Option<&str>) -> Result<OffsetsSnapshot, CommandError> {
        Ok(OffsetsSnapshot { rows: self.store.status(&self.group).await?, ..OffsetsSnapshot::default() })
    }
}
