//! Connectors as trait objects, with the operations that every connector has.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use async_trait::async_trait;
use oncesink::config::{ConfigError, Environment, KafkaSection, SinkKind, SinkSection};
use oncesink::internal::StoreSource;
use oncesink::internal::members::{AcceptedRows, TableRequest};
use oncesink::internal::observer::{OffsetsSnapshot, StoreObserver};
use oncesink::internal::store::SessionSharing;
use oncesink::internal::store::StoredSinkName;
use oncesink::internal::store::events::{TableAccess, TableKeys};
use oncesink::internal::tables::{check_keys, table_diagnostics};
use oncesink::letters::{self, AcceptedRisks, DeadLetterFilter, RecordReadSettings, ReplayReport};
use oncesink::plan::Diagnostic;
use oncesink::store::operator_rules::CommandError;
use oncesink::{
    ConfigSource, Failure, OperableStore, Record, Sink, SinkError, SinkSettings, SinkTask, StartupCheckReport,
};

use super::members::{membership, with_members, with_tables};
use super::preview::{SampledRecords, TopicJudgement, TopicPreview, judged, previewed};
use super::store::{AnyStore, StoreAdapter};

/// What opening a sink shows about its targets.
pub(crate) struct InspectedTargets {
    pub(crate) repetition: Repetition,
    /// See [`Sink::infers_rows`]. It is true of a handler and of a missing connector.
    pub(crate) infers_rows: bool,
    /// Each topic with its target.
    pub(crate) targets: Vec<(Arc<str>, String)>,
    /// The tables that the mappings write.
    pub(crate) written: Vec<TableAccess>,
    /// The keys by which the topics find their rows.
    pub(crate) keys: Vec<TableKeys>,
    pub(crate) warnings: BTreeSet<Diagnostic>,
    /// Whether a table or some of its rows are refused until the session has a time zone.
    pub(crate) needs_time_zone: bool,
    pub(crate) sharing: SessionSharing,
}

/// What is known about the effect of writing a record twice.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Repetition {
    Harmless,
    /// See [`Sink::can_duplicate`]. It is assumed of a handler, of a missing connector and of unknown
    /// triggers.
    Harmful,
    /// Only [`Sink::holds_rows`] can tell, if the custom sink implements it.
    Unknown,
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
    ) -> Result<Vec<(Arc<str>, String)>, SinkError> {
        Ok(self.inspect(sink, topics, who).await?.targets)
    }

    /// Does the same as [`AnyConnector::targets`], and also returns the warnings about the tables.
    async fn inspect(
        &self,
        sink: &SinkSection,
        topics: &[Arc<str>],
        who: &str,
    ) -> Result<InspectedTargets, SinkError>;

    /// Returns whether the target of a topic has rows that would be duplicated if the topic were read again.
    /// The check runs in a transaction that is rolled back.
    async fn holds_rows(&self, sink: &SinkSection, topic: &str, who: &str) -> Result<bool, SinkError>;

    /// Returns the names of the triggers that would fire again for existing rows if a topic were read again.
    async fn refired_triggers(
        &self,
        sink: &SinkSection,
        topic: &str,
        who: &str,
    ) -> Result<Vec<String>, SinkError>;

    /// Returns the names of the tables that a topic writes by key, and that may have rows.
    async fn filled_keyed_tables(
        &self,
        sink: &SinkSection,
        topic: &str,
        who: &str,
    ) -> Result<BTreeSet<String>, SinkError>;

    /// Returns whether it is certain that writing a topic from its beginning applies no record twice.
    async fn can_start_over(&self, sink: &SinkSection, topic: &str, who: &str) -> Result<bool, SinkError>;

    /// Returns whether it is certain that every target of a topic is empty.
    async fn is_known_empty(&self, sink: &SinkSection, topic: &str, who: &str) -> Result<bool, SinkError>;

    /// Returns those of some tables that a pattern of the topic can name.
    async fn tables_of_patterns(
        &self,
        sink: &SinkSection,
        topic: &str,
        tables: Vec<String>,
        who: &str,
    ) -> Result<Vec<String>, SinkError>;

    /// Returns what the sink would write for sample records of a topic, without writing anything.
    async fn preview(
        &self,
        sink: &SinkSection,
        who: &str,
        topic: &str,
        sampled: &SampledRecords<'_>,
    ) -> Result<TopicPreview, SinkError>;

    /// Returns all problems that the sink would have with each of these records, without writing anything.
    async fn judge(
        &self,
        sink: &SinkSection,
        who: &str,
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<TopicJudgement, SinkError>;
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

    /// Opens the sink for these topics, with the members of its patterns. The caller must roll the
    /// transaction back.
    async fn open(
        &self,
        sink: &SinkSection,
        topics: &[String],
        who: &str,
    ) -> Result<(S, S::Tx, K), SinkError> {
        let (store, tx, opened) = self.open_configured(sink, topics, who).await?;
        if !topics.iter().any(|topic| opened.built_in().has_table_pattern(topic)) {
            return Ok((store, tx, opened));
        }

        store.rollback(tx).await;
        let opened = with_members(&store, opened, topics).await?;
        let tx = store.begin(store.connect().await?, K::STATEMENTS).await?;
        Ok((store, tx, opened))
    }

    /// Like [`Self::open`], but opens no table of a pattern.
    async fn open_configured(
        &self,
        sink: &SinkSection,
        topics: &[String],
        who: &str,
    ) -> Result<(S, S::Tx, K), SinkError> {
        let config = self.config_source(sink)()?;
        let store = (self.stores)(sink, &sink.group, who)?;
        let mut tx = store.begin(store.connect().await?, K::STATEMENTS).await?;

        match K::open(config, topics, &mut tx).await {
            Ok(opened) => Ok((store, tx, opened)),
            Err(failed) => {
                store.rollback(tx).await;
                Err(failed)
            }
        }
    }

    /// Opens the sink for some records of one topic, and ends its transaction. Without records, a pattern
    /// gets its members.
    async fn open_for_samples(
        &self,
        sink: &SinkSection,
        topic: &str,
        records: &[Record<'_>],
        who: &str,
    ) -> Result<K, SinkError> {
        let (store, tx, mut opened) = self.open_configured(sink, &[topic.to_owned()], who).await?;
        store.rollback(tx).await;

        if opened.built_in().has_table_pattern(topic) {
            let request = TableRequest {
                named: sink.schemas.answer(records, || opened.built_in().named_tables(records)).await?,
                opens_members: records.is_empty(),
                membership: membership(&store).await?,
                accepted_rows: AcceptedRows::of(sink.into_rows, sink.start, sink.start_group.as_deref()),
                ..TableRequest::default()
            };
            opened = with_tables(&store, &opened, &request).await?;
        }

        // A changed key affects which records are bad. The startup checks report a failure of this call.
        let _ = check_keys(&store, opened.built_in(), &BTreeSet::from([topic.to_owned()])).await;
        Ok(opened)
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

    fn check_keys(&self, sink: &SinkSection) -> Result<(), ConfigError> {
        if self.config.is_some() || sink.target.lacks_connector() {
            return Ok(());
        }
        sink.sink_config::<K::Config>().map(drop)
    }

    fn left_open(&self, sink: &SinkSection, environment: &Environment) -> Option<String> {
        S::left_open(sink.target.url.expose(), environment)
    }

    fn store(&self, sink: &SinkSection, group: &str, who: &str) -> Result<Box<dyn AnyStore>, Failure> {
        Ok(Box::new(StoreAdapter {
            store: (self.stores)(sink, group, who)?,
            has_dedupe: sink.dedupe.is_some(),
        }))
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

    async fn inspect(
        &self,
        sink: &SinkSection,
        topics: &[Arc<str>],
        who: &str,
    ) -> Result<InspectedTargets, SinkError> {
        if sink.target.lacks_connector() {
            let targets = stored_targets(&(self.stores)(sink, &sink.group, who)?, sink, topics).await?;
            return Ok(InspectedTargets {
                targets,
                written: Vec::new(),
                keys: Vec::new(),
                warnings: BTreeSet::new(),
                needs_time_zone: false,
                sharing: SessionSharing::Writer,
                repetition: Repetition::Harmful,
                infers_rows: true,
            });
        }

        let names: Vec<String> = topics.iter().map(|topic| topic.to_string()).collect();
        let (store, tx, opened) = self.open(sink, &names, who).await?;
        store.rollback(tx).await;

        let targets = Vec::from_iter(topics.iter().map(|topic| (Arc::clone(topic), opened.target(topic))));
        let sharing =
            if K::PROVENANCE.is_built_in() { store.session_sharing() } else { SessionSharing::Writer };

        let is_handler = self.config.is_some();
        let does_harm = |topic: &Arc<str>| {
            opened.built_in().can_duplicate(topic)
                || opened.built_in().target_tables(topic).iter().any(|table| table.repeats_triggers)
        };
        let repetition = if is_handler || topics.iter().any(does_harm) {
            Repetition::Harmful
        } else if K::PROVENANCE.is_built_in() {
            Repetition::Harmless
        } else {
            Repetition::Unknown
        };

        let tables = topics.iter().flat_map(|topic| opened.built_in().target_tables(topic));
        Ok(InspectedTargets {
            written: tables.map(|table| table.access).collect(),
            keys: topics.iter().flat_map(|topic| opened.built_in().table_keys(topic)).collect(),
            warnings: table_diagnostics(opened.built_in(), &targets),
            needs_time_zone: topics.iter().any(|topic| opened.built_in().hazards(topic).needs_time_zone),
            targets,
            sharing,
            repetition,
            infers_rows: is_handler || topics.iter().any(|topic| opened.built_in().infers_rows(topic)),
        })
    }

    async fn holds_rows(&self, sink: &SinkSection, topic: &str, who: &str) -> Result<bool, SinkError> {
        // Neither a missing connector nor a handler can tell, so assume that records would be applied twice.
        if sink.target.lacks_connector() || self.config.is_some() {
            return Ok(true);
        }

        let (store, mut tx, opened) = self.open(sink, &[topic.to_owned()], who).await?;
        let holds = match store.may_begin(&opened.target(topic)).await {
            Ok(()) => opened.holds_rows(&mut tx, topic).await,
            Err(failure) if failure.class == oncesink::Class::Fatal => Ok(true),
            Err(failure) => Err(failure.into()),
        };
        store.rollback(tx).await;
        holds
    }

    async fn refired_triggers(
        &self,
        sink: &SinkSection,
        topic: &str,
        who: &str,
    ) -> Result<Vec<String>, SinkError> {
        if !K::PROVENANCE.is_built_in() || sink.target.lacks_connector() {
            return Ok(Vec::new());
        }

        let (store, mut tx, opened) = self.open(sink, &[topic.to_owned()], who).await?;
        let names = opened.built_in().refired_triggers(&mut tx, topic).await;
        store.rollback(tx).await;
        names
    }

    async fn filled_keyed_tables(
        &self,
        sink: &SinkSection,
        topic: &str,
        who: &str,
    ) -> Result<BTreeSet<String>, SinkError> {
        let (store, mut tx, opened) = self.open(sink, &[topic.to_owned()], who).await?;
        let names = opened.built_in().filled_keyed_tables(&mut tx, topic).await;
        store.rollback(tx).await;
        names
    }

    async fn can_start_over(&self, sink: &SinkSection, topic: &str, who: &str) -> Result<bool, SinkError> {
        if sink.target.lacks_connector() {
            return Ok(false);
        }

        let (store, mut tx, opened) = self.open(sink, &[topic.to_owned()], who).await?;
        let answer = opened.built_in().can_start_over(&mut tx, topic).await;
        store.rollback(tx).await;
        answer
    }

    async fn is_known_empty(&self, sink: &SinkSection, topic: &str, who: &str) -> Result<bool, SinkError> {
        if sink.target.lacks_connector() {
            return Ok(false);
        }

        let (store, mut tx, opened) = self.open(sink, &[topic.to_owned()], who).await?;
        let answer = opened.built_in().is_known_empty(&mut tx, topic).await;
        store.rollback(tx).await;
        answer
    }

    async fn tables_of_patterns(
        &self,
        sink: &SinkSection,
        topic: &str,
        mut tables: Vec<String>,
        who: &str,
    ) -> Result<Vec<String>, SinkError> {
        let (store, tx, opened) = self.open_configured(sink, &[topic.to_owned()], who).await?;
        store.rollback(tx).await;

        tables.retain(|table| opened.built_in().can_name_table(topic, table));
        Ok(tables)
    }

    async fn preview(
        &self,
        sink: &SinkSection,
        who: &str,
        topic: &str,
        sampled: &SampledRecords<'_>,
    ) -> Result<TopicPreview, SinkError> {
        let opened = self.open_for_samples(sink, topic, &sampled.records, who).await?;
        sink.schemas.answer(&sampled.records, || previewed::<S, K>(&opened, sink, topic, sampled)).await?
    }

    async fn judge(
        &self,
        sink: &SinkSection,
        who: &str,
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<TopicJudgement, SinkError> {
        let opened = self.open_for_samples(sink, topic, records, who).await?;
        sink.schemas.answer(records, || judged::<S, K>(&opened, sink, topic, records)).await?
    }
}

/// Returns the stored target of each topic that has one, for a sink whose connector is in another program.
async fn stored_targets<S: OperableStore>(
    store: &S,
    sink: &SinkSection,
    topics: &[Arc<str>],
) -> Result<Vec<(Arc<str>, String)>, Failure> {
    let rows = store.status(&sink.group).await.map_err(|error| Failure::fatal(error.to_string()))?;
    let target = |topic: &Arc<str>| {
        let mut of_topic = rows.iter().filter(|row| row.place.topic == *topic);
        let stored = of_topic.find_map(|row| StoredSinkName::parse(row.sink.as_deref()?))?;
        Some((Arc::clone(topic), stored.target.to_owned()))
    };
    Ok(topics.iter().filter_map(target).collect())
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
