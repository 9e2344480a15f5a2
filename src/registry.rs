//! The registry of connectors. An author adds a connector with its concrete types, and the commands look it
//! up by name and use it as a trait object.

use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use async_trait::async_trait;
use oncesink::config::{Config, ConfigError, Environment, KafkaSection, SinkKind, SinkSection};
use oncesink::entries::TargetCheck;
use oncesink::id_paths::{self, StoredIdsAction};
use oncesink::inbox::{self, DedupeOptions, SeenIds};
use oncesink::kafka::Monitor;
use oncesink::letters::{
    self, AcceptedRisks, DeadLetterFilter, DeadLetterStore, RecordReadSettings, ReplayReport,
};
use oncesink::offsets::SqlStore;
use oncesink::offsets::managed::DdlTransaction;
use oncesink::offsets::undo::FindRowsByOffset;
use oncesink::plan::{Account, MappingSummary, Preview};
use oncesink::relay::{OutboxStore, SqlOutbox};
use oncesink::store::TopicIdentity;
use oncesink::store::controls::{DeadLetterRangeSource, OperatorControls};
use oncesink::store::operator_rules::{
    CommandError, OffsetMeaning, OffsetMove, ResetRequest, StatusRow, StoreCheckReport, StoreCheckWithCause,
};
use oncesink::tables::{self, Managed, TableAlteration, Tables};
use oncesink::{
    BadRecord, ConfigSource, Failure, Record, Sink, SinkError, SinkSettings, SinkTask, StartupCheckReport,
    TopicPartition,
};

use crate::commands::reset_rows::{RowDeleter, TableRowDeleter};
use crate::exit::CliError;
use crate::operated::{OperableStore, StoreDeadLetterRanges};
use crate::overview::observer::{SingleGroupObserver, StoreObserver};
use crate::relays::{self, RelayFactory};

/// The available connectors, in the order in which they were added.
#[derive(Default)]
pub(crate) struct ConnectorRegistry {
    sinks: Vec<Box<dyn AnyConnector>>,
    /// The databases that a relay can read. Each has the connector of the sink that consumes the relay's
    /// ledger topic, and the function that creates the relay.
    relays: Vec<(Box<dyn AnyConnector>, RelayFactory)>,
    /// The connectors that support `reset --delete-rows`, by name.
    row_deleters: Vec<(&'static str, Box<dyn RowDeleter>)>,
}

impl ConnectorRegistry {
    pub(crate) fn add<S: OperableStore, K: Sink<S>>(&mut self) {
        self.sinks.retain(|kind| kind.kind().name != K::KIND);
        self.sinks.push(Box::new(TypedConnector::<S, K>(PhantomData)));
        self.row_deleters.retain(|(kind, _)| *kind != K::KIND);
    }

    /// Enables `reset --delete-rows` for a connector that has been added.
    pub(crate) fn add_row_deleter<S, K>(&mut self)
    where
        S: OperableStore + SqlStore<Transaction: DdlTransaction>,
        K: Sink<S> + FindRowsByOffset,
    {
        self.row_deleters.push((K::KIND, Box::new(TableRowDeleter::<S, K>(PhantomData))));
    }

    pub(crate) fn row_deleter(&self, sink: &SinkSection) -> Option<&dyn RowDeleter> {
        let found = self.row_deleters.iter().find(|(kind, _)| *kind == sink.target.kind);
        found.filter(|_| sink.relay().is_none()).map(|(_, deleter)| &**deleter)
    }

    pub(crate) fn add_relay<S: OperableStore + OutboxStore>(&mut self) {
        self.relays.push((Box::new(TypedConnector::<S, SqlOutbox<S>>(PhantomData)), relays::make::<S>));
    }

    /// Returns the connector and the factory for a relay's `source.kind`.
    pub(crate) fn relay(
        &self,
        relay: &SinkSection,
    ) -> Result<&(Box<dyn AnyConnector>, RelayFactory), CliError> {
        self.relays.iter().find(|(kind, _)| kind.kind().name == relay.target.kind).ok_or_else(|| {
            let known: Vec<&str> = self.relays.iter().map(|(kind, _)| kind.kind().name).collect();
            let (name, kind, known) = (&relay.name, &relay.target.kind, known.join(", "));
            CliError::configuration(format!(
                "relays.{name}.source.kind: there is no relay for {kind:?}. The supported kinds are: \
                 {known}"
            ))
        })
    }

    /// Returns the descriptions of all connectors, which the configuration parser needs.
    pub(crate) fn kinds(&self) -> Vec<SinkKind> {
        self.sinks.iter().map(|kind| kind.kind()).collect()
    }

    /// Parses the connector-specific options of each sink, so that errors are found before any connection is
    /// made.
    pub(crate) fn check(&self, config: &Config) -> Result<(), CliError> {
        let mut lines = Vec::new();
        for sink in &config.sinks {
            if let Err(error) = self.connector(sink)?.check_keys(sink) {
                lines.extend(error.lines());
            }
            lines.extend(oncesink::plan::check_schema_files(&sink.schemas).err());
        }
        if lines.is_empty() { Ok(()) } else { Err(CliError::configuration(lines.join("\n"))) }
    }

    /// Returns the connector that a sink or a relay uses.
    pub(crate) fn connector(&self, sink: &SinkSection) -> Result<&dyn AnyConnector, CliError> {
        if sink.relay().is_some() {
            return Ok(&*self.relay(sink)?.0);
        }
        self.sinks.iter().find(|kind| kind.kind().name == sink.target.kind).map(AsRef::as_ref).ok_or_else(
            || {
                let known: Vec<&str> = self.sinks.iter().map(|kind| kind.kind().name).collect();
                CliError::configuration(format!(
                    "sinks.{}.target.kind: unknown kind {:?}. The supported kinds are: {}",
                    sink.name,
                    sink.target.kind,
                    known.join(", ")
                ))
            },
        )
    }
}

/// A connector, which is a sink type together with its store type, as a trait object.
#[async_trait]
pub(crate) trait AnyConnector: Send + Sync {
    fn kind(&self) -> SinkKind;

    /// Returns the type that implements [`Sink`].
    fn sink_type(&self) -> std::any::TypeId;

    fn check_keys(&self, sink: &SinkSection) -> Result<(), ConfigError>;

    /// Describes what affects the sink's connection besides the configuration file. See
    /// [`OperableStore::left_open`].
    fn left_open(&self, sink: &SinkSection, environment: &Environment) -> Option<String>;

    /// Creates the store for a consumer group in the sink's database. The group need not be the sink's own.
    fn store(&self, sink: &SinkSection, group: &str, who: &str) -> Result<Box<dyn AnyStore>, Failure>;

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

    /// Opens the sink in a transaction that is rolled back, and returns the target of each topic.
    async fn targets(
        &self,
        sink: &SinkSection,
        topics: &[Arc<str>],
        who: &str,
    ) -> Result<Vec<(Arc<str>, String)>, SinkError>;

    /// Returns whether the target of a topic has rows that would be duplicated if the topic were read again.
    /// The check runs in a transaction that is rolled back.
    async fn holds_rows(&self, sink: &SinkSection, topic: &str, who: &str) -> Result<bool, SinkError>;

    /// Returns what the sink would write for sample records of a topic, without writing anything.
    async fn preview(
        &self,
        sink: &SinkSection,
        who: &str,
        topic: &str,
        sampled: &SampledRecords<'_>,
    ) -> Result<TopicPreview, SinkError>;
}

/// Sample records of a topic, and the names of the top-level fields in their values.
pub(crate) struct SampledRecords<'r> {
    pub(crate) records: Vec<Record<'r>>,
    pub(crate) fields: Vec<String>,
}

/// What a sink would do with the sample records of one topic.
pub(crate) struct TopicPreview {
    pub(crate) target: String,
    /// A summary of how the fields map to columns, or `None` if the connector cannot provide one.
    pub(crate) outlook: Option<MappingSummary>,
    /// Which of the field paths in the configuration were found in the records.
    pub(crate) account: Account,
    /// For each record, the rows that it writes or deletes, or the reason why it is bad.
    pub(crate) becomes: Vec<Result<Vec<(String, Preview)>, BadRecord>>,
    /// For each record and each of its rows, the columns whose values are added to the stored values.
    pub(crate) sums: Vec<Vec<Vec<String>>>,
    /// The current state of the tables that the sink creates or extends automatically.
    pub(crate) managed: Vec<Managed>,
    /// The statements that the sink would run on its tables first. The other fields assume that they have
    /// run.
    pub(crate) alterations: Vec<TableAlteration>,
}

/// Implements [`AnyConnector`] for the sink type `K` and the store type `S`.
struct TypedConnector<S, K>(PhantomData<fn() -> (S, K)>);

#[async_trait]
impl<S: OperableStore, K: Sink<S>> AnyConnector for TypedConnector<S, K> {
    fn kind(&self) -> SinkKind {
        SinkKind {
            name: K::KIND,
            schemes: S::SCHEMES,
            example: S::EXAMPLE,
            check_url: S::check_url,
            one_writer: S::ONE_WRITER,
            refuses: S::refuses,
        }
    }

    fn sink_type(&self) -> std::any::TypeId {
        std::any::TypeId::of::<K>()
    }

    fn check_keys(&self, sink: &SinkSection) -> Result<(), ConfigError> {
        sink.sink_config::<K::Config>().map(drop)
    }

    fn left_open(&self, sink: &SinkSection, environment: &Environment) -> Option<String> {
        S::left_open(sink.target.url.expose(), environment)
    }

    fn store(&self, sink: &SinkSection, group: &str, who: &str) -> Result<Box<dyn AnyStore>, Failure> {
        Ok(Box::new(StoreAdapter(S::of(sink, group, who)?, sink.dedupe.is_some())))
    }

    fn has_offsets_table(&self) -> bool {
        S::OBSERVER.is_some()
    }

    fn observer(&self, sink: &SinkSection) -> Result<Box<dyn StoreObserver>, Failure> {
        // Database sessions are named after their group, and the monitor's must not be mistaken for a sink's.
        const NAME: &str = "monitor";
        Ok(match S::OBSERVER {
            Some(observer) => observer(S::of(sink, NAME, NAME)?),
            None => Box::new(SingleGroupObserver {
                store: S::of(sink, &sink.group, NAME)?,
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
        let store = Arc::new(S::of(sink, &sink.group, who)?);
        let has_controls = store.controls().is_some();
        let ranges = has_controls
            .then(|| Arc::new(StoreDeadLetterRanges(Arc::clone(&store))) as Arc<dyn DeadLetterRangeSource>);
        Ok(SinkTask::from_section::<S, K>(kafka, sink, store).until_end(until_end).dead_letter_ranges(ranges))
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
        let store = Arc::new(S::of(sink, &sink.group, who)?);
        let (settings, config) = (SinkSettings::for_store(kafka, sink), config_source::<S, K>(sink));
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
        let store = Arc::new(S::of(sink, &sink.group, who)?);
        oncesink::rehearse::<S, K>(kafka, sink, &store, &config_source::<S, K>(sink)).await
    }

    async fn targets(
        &self,
        sink: &SinkSection,
        topics: &[Arc<str>],
        who: &str,
    ) -> Result<Vec<(Arc<str>, String)>, SinkError> {
        let config = sink.sink_config::<K::Config>().map_err(|error| Failure::fatal(error.to_string()))?;
        let store = S::of(sink, &sink.group, who)?;
        let session = store.connect().await?;
        let mut tx = store.begin(session, K::STATEMENTS).await?;
        let names: Vec<String> = topics.iter().map(|topic| topic.to_string()).collect();
        let opened = K::open(config, &names, &mut tx).await;
        let targets = opened
            .map(|opened| topics.iter().map(|topic| (Arc::clone(topic), opened.target(topic))).collect());
        store.rollback(tx).await;
        targets
    }

    async fn holds_rows(&self, sink: &SinkSection, topic: &str, who: &str) -> Result<bool, SinkError> {
        let config = sink.sink_config::<K::Config>().map_err(|error| Failure::fatal(error.to_string()))?;
        let store = S::of(sink, &sink.group, who)?;
        let session = store.connect().await?;
        let mut tx = store.begin(session, K::STATEMENTS).await?;
        let holds = match K::open(config, &[topic.to_owned()], &mut tx).await {
            Ok(opened) => match store.may_begin(&opened.target(topic)).await {
                Ok(()) => opened.holds_rows(&mut tx, topic).await,
                Err(failure) if failure.class == oncesink::Class::Fatal => Ok(true),
                Err(failure) => Err(failure.into()),
            },
            Err(failed) => Err(failed),
        };
        store.rollback(tx).await;
        holds
    }

    async fn preview(
        &self,
        sink: &SinkSection,
        who: &str,
        topic: &str,
        sampled: &SampledRecords<'_>,
    ) -> Result<TopicPreview, SinkError> {
        let config = sink.sink_config::<K::Config>().map_err(|error| Failure::fatal(error.to_string()))?;
        let store = S::of(sink, &sink.group, who)?;
        let session = store.connect().await?;
        let mut tx = store.begin(session, K::STATEMENTS).await?;
        let opened = K::open(config, &[topic.to_owned()], &mut tx).await;
        store.rollback(tx).await;
        let opened = opened?;
        sink.schemas.answer(&sampled.records, || Self::previewed(&opened, sink, topic, sampled)).await?
    }
}

impl<S: OperableStore, K: Sink<S>> TypedConnector<S, K> {
    fn previewed(
        opened: &K,
        sink: &SinkSection,
        topic: &str,
        sampled: &SampledRecords<'_>,
    ) -> Result<TopicPreview, SinkError> {
        let (managed, foreseen) = (opened.managed(topic), opened.foresee(&sampled.records)?);
        let (opened, alterations) = foreseen
            .as_ref()
            .map_or((opened, Vec::new()), |foreseen| (&foreseen.sink, foreseen.alterations.clone()));
        let fields: Vec<&str> = sampled.fields.iter().map(String::as_str).collect();
        let previews = |record| match sink.dedupe.as_ref().and_then(|dedupe| dedupe.refuses(record)) {
            Some(bad) => Err(bad.into()),
            None => opened.previews(record),
        };
        let becomes = sampled.records.iter().map(|record| match previews(record) {
            Ok(becomes) => Ok(Ok(becomes)),
            Err(SinkError::Bad(bad)) => match bad.into_iter().next() {
                Some(bad) => Ok(Err(bad)),
                None => Err(Failure::fatal("the connector rejected a record without giving a reason").into()),
            },
            Err(failed) => Err(failed),
        });
        Ok(TopicPreview {
            managed,
            alterations,
            target: opened.target(topic),
            outlook: opened.outlook(topic, &fields),
            account: opened.account(topic, &sampled.records).unwrap_or_default(),
            sums: sampled.records.iter().map(|record| opened.sums(record)).collect(),
            becomes: becomes.collect::<Result<_, SinkError>>()?,
        })
    }
}

/// Returns a function that parses the connector-specific options of a sink. It is called for each new
/// connection.
fn config_source<S: OperableStore, K: Sink<S>>(sink: &SinkSection) -> ConfigSource<K::Config> {
    let section = sink.clone();
    Arc::new(move || section.sink_config::<K::Config>().map_err(|error| Failure::fatal(error.to_string())))
}

/// A store as a trait object. Most methods forward to [`OperableStore`].
#[async_trait]
pub(crate) trait AnyStore: Send + Sync {
    async fn preflight_with_cause(&self) -> Result<StoreCheckWithCause, Failure>;
    async fn preflight(&self) -> Result<StoreCheckReport, Failure> {
        Ok(self.preflight_with_cause().await?.0)
    }
    async fn advice(&self) -> Result<TargetCheck, Failure>;
    async fn migrate(&self, adopt: Option<OffsetMeaning>) -> Result<Vec<String>, CommandError>;
    async fn migration_text(&self) -> Result<String, CommandError>;
    async fn status(&self, group: &str) -> Result<Vec<StatusRow>, CommandError>;
    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure>;
    fn letters(&self) -> Result<Box<dyn DeadLetterStore + '_>, CommandError>;
    fn controls(&self) -> Option<Box<dyn OperatorControls + '_>>;
    fn tables(&self) -> Result<Box<dyn Tables + '_>, Failure>;
    async fn change_dedupe(
        &self,
        monitor: &Monitor,
        group: &str,
        dedupe: &DedupeOptions,
        stored: StoredIdsAction,
        reason: &str,
    ) -> Result<u64, CommandError>;
    async fn skip(
        &self,
        place: &TopicPartition,
        expect: i64,
        reason: &str,
    ) -> Result<OffsetMove, CommandError>;
    async fn resume(&self, place: &TopicPartition, reason: Option<&str>) -> Result<OffsetMove, CommandError>;
    async fn reset(&self, reset: &ResetRequest<'_>) -> Result<Vec<OffsetMove>, CommandError>;
    async fn take_over(
        &self,
        group: &str,
        topic: &TopicIdentity,
        cluster_id: &str,
        reason: &str,
    ) -> Result<Vec<OffsetMove>, CommandError>;
}

/// Implements [`AnyStore`] for a store. The flag says whether the store's sink has the `dedupe` option.
struct StoreAdapter<S>(S, bool);

impl<S: OperableStore> StoreAdapter<S> {
    fn seen_ids(&self) -> Result<Option<Box<dyn SeenIds<S::Tx> + '_>>, Failure> {
        self.1.then(|| inbox::of(&self.0)).transpose()
    }
}

#[async_trait]
impl<S: OperableStore> AnyStore for StoreAdapter<S> {
    async fn preflight_with_cause(&self) -> Result<StoreCheckWithCause, Failure> {
        let ids = self.seen_ids()?;
        let (mut found, cause) = self.0.preflight_with_cause().await?;
        if let Some(ids) = ids.filter(|_| found.problems.is_empty()) {
            found.problems.extend(ids.problem().await?);
        }
        Ok((found, cause))
    }

    async fn advice(&self) -> Result<TargetCheck, Failure> {
        self.0.advice().await
    }

    async fn migrate(&self, adopt: Option<OffsetMeaning>) -> Result<Vec<String>, CommandError> {
        let (ids, mut done) = (self.seen_ids()?, self.0.migrate(adopt).await?);
        if let Some(ids) = ids {
            done.extend(ids.migrate().await?);
        }
        Ok(done)
    }

    async fn migration_text(&self) -> Result<String, CommandError> {
        let text = self.0.migration_text().await?;
        let Some(ids) = self.seen_ids()? else { return Ok(text) };
        Ok(format!("{text}\n{}", ids.migration_text().await?))
    }

    async fn status(&self, group: &str) -> Result<Vec<StatusRow>, CommandError> {
        self.0.status(group).await
    }

    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
        self.0.recorded(topics).await
    }

    fn controls(&self) -> Option<Box<dyn OperatorControls + '_>> {
        self.0.controls()
    }

    fn tables(&self) -> Result<Box<dyn Tables + '_>, Failure> {
        tables::of(&self.0)
    }

    async fn change_dedupe(
        &self,
        monitor: &Monitor,
        group: &str,
        dedupe: &DedupeOptions,
        stored: StoredIdsAction,
        reason: &str,
    ) -> Result<u64, CommandError> {
        id_paths::change_paths(&self.0, monitor, group, dedupe, stored, reason).await
    }

    fn letters(&self) -> Result<Box<dyn DeadLetterStore + '_>, CommandError> {
        Ok(self.0.letters()?)
    }

    async fn skip(
        &self,
        place: &TopicPartition,
        expect: i64,
        reason: &str,
    ) -> Result<OffsetMove, CommandError> {
        self.0.skip(place, expect, reason).await
    }

    async fn resume(&self, place: &TopicPartition, reason: Option<&str>) -> Result<OffsetMove, CommandError> {
        self.0.resume(place, reason).await
    }

    async fn reset(&self, reset: &ResetRequest<'_>) -> Result<Vec<OffsetMove>, CommandError> {
        self.0.reset(reset).await
    }

    async fn take_over(
        &self,
        group: &str,
        topic: &TopicIdentity,
        cluster_id: &str,
        reason: &str,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        self.0.take_over(group, topic, cluster_id, reason).await
    }
}
