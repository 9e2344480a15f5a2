//! Opens the sink of any connector in a transaction that is rolled back, and asks it about its targets.

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink::config::SinkSection;
use oncesink::internal::attempt::{ErasedConnector, ErasedHandle, ErasedStore, OpenSink};
use oncesink::internal::store::events::{TableAccess, TableKeys};
use oncesink::internal::store::{SessionSharing, StoredSinkName};
use oncesink::internal::tables::table_diagnostics;
use oncesink::plan::Diagnostic;
use oncesink::store::Store;
use oncesink::{Failure, SinkError};

use super::connector::AnyConnector;
use super::members::request_for_members;
use super::store::AnyStore;

/// What opening a sink shows about its targets.
pub(crate) struct InspectedTargets {
    pub(crate) repetition: Repetition,
    /// See `SinkFacts::infers_rows`. It is true of a handler and of a missing connector.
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
    /// See `SinkFacts::can_duplicate`. It is assumed of a handler, of a missing connector and of unknown
    /// triggers.
    Harmful,
    /// Only [`oncesink::Sink::holds_rows`] can tell, if the custom sink implements it.
    Unknown,
}

/// The store and the configuration of one sink, without their types.
pub(crate) struct ErasedSink {
    pub(super) connector: ErasedConnector,
    /// The connector's store, with its operator commands.
    pub(super) operable: Arc<dyn AnyStore>,
}

impl ErasedSink {
    pub(super) fn store(&self) -> &ErasedStore {
        &self.connector.store
    }
}

/// An open sink, with its store and the transaction in which it was opened.
type OpenedSink = (ErasedSink, ErasedHandle, Box<dyn OpenSink>);

impl dyn AnyConnector + '_ {
    /// Opens the sink in a transaction that is rolled back, and returns the target of each topic. It reads no
    /// table of a pattern.
    pub(crate) async fn targets(
        &self,
        sink: &SinkSection,
        topics: &[Arc<str>],
        who: &str,
    ) -> Result<Vec<(Arc<str>, String)>, SinkError> {
        if sink.target.lacks_connector() {
            return Ok(self.inspect(sink, topics, who).await?.targets);
        }

        let names = Vec::from_iter(topics.iter().map(|topic| topic.to_string()));
        let (erased, tx, opened) = self.open_configured(sink, &names, who).await?;
        erased.store().rollback(tx).await;
        Ok(topics.iter().map(|topic| (Arc::clone(topic), opened.target(topic))).collect())
    }

    /// Does the same as [`Self::targets`] with the members of patterns, and also returns the warnings about
    /// the tables.
    pub(crate) async fn inspect(
        &self,
        sink: &SinkSection,
        topics: &[Arc<str>],
        who: &str,
    ) -> Result<InspectedTargets, SinkError> {
        if sink.target.lacks_connector() {
            let targets = stored_targets(&*self.store(sink, &sink.group, who)?, sink, topics).await?;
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
        let (erased, tx, opened) = self.open(sink, &names, who).await?;
        erased.store().rollback(tx).await;

        let targets = Vec::from_iter(topics.iter().map(|topic| (Arc::clone(topic), opened.target(topic))));
        let sharing =
            if self.is_built_in() { erased.operable.session_sharing() } else { SessionSharing::Writer };

        let is_handler = self.is_handler();
        let does_harm = |topic: &Arc<str>| {
            opened.facts().can_duplicate(topic)
                || opened.facts().target_tables(topic).iter().any(|table| table.repeats_triggers)
        };
        let repetition = if is_handler || topics.iter().any(does_harm) {
            Repetition::Harmful
        } else if self.is_built_in() {
            Repetition::Harmless
        } else {
            Repetition::Unknown
        };

        let tables = topics.iter().flat_map(|topic| opened.facts().target_tables(topic));
        Ok(InspectedTargets {
            written: tables.map(|table| table.access).collect(),
            keys: topics.iter().flat_map(|topic| opened.facts().table_keys(topic)).collect(),
            warnings: table_diagnostics(opened.facts(), &targets),
            needs_time_zone: topics.iter().any(|topic| opened.facts().hazards(topic).needs_time_zone),
            targets,
            sharing,
            repetition,
            infers_rows: is_handler || topics.iter().any(|topic| opened.facts().infers_rows(topic)),
        })
    }

    /// Returns whether the target of a topic has rows that would be duplicated if the topic were read again.
    /// The check runs in a transaction that is rolled back.
    pub(crate) async fn holds_rows(
        &self,
        sink: &SinkSection,
        topic: &str,
        who: &str,
    ) -> Result<bool, SinkError> {
        // Neither a missing connector nor a handler can tell, so assume that records would be applied twice.
        if sink.target.lacks_connector() || self.is_handler() {
            return Ok(true);
        }

        let (erased, mut tx, opened) = self.open(sink, &[topic.to_owned()], who).await?;
        let holds = match erased.store().may_begin(&opened.target(topic)).await {
            Ok(()) => opened.holds_rows(&mut tx, topic).await,
            Err(failure) if failure.class == oncesink::Class::Fatal => Ok(true),
            Err(failure) => Err(failure.into()),
        };
        erased.store().rollback(tx).await;
        holds
    }

    /// Returns the names of the triggers that would fire again for existing rows if a topic were read again.
    pub(crate) async fn refired_triggers(
        &self,
        sink: &SinkSection,
        topic: &str,
        who: &str,
    ) -> Result<Vec<String>, SinkError> {
        if !self.is_built_in() || sink.target.lacks_connector() {
            return Ok(Vec::new());
        }

        let (erased, mut tx, opened) = self.open(sink, &[topic.to_owned()], who).await?;
        let names = opened.refired_triggers(&mut tx, topic).await;
        erased.store().rollback(tx).await;
        names
    }

    /// Returns the names of the tables that a topic writes by key, and that may have rows.
    pub(crate) async fn filled_keyed_tables(
        &self,
        sink: &SinkSection,
        topic: &str,
        who: &str,
    ) -> Result<BTreeSet<String>, SinkError> {
        let (erased, mut tx, opened) = self.open(sink, &[topic.to_owned()], who).await?;
        let names = opened.filled_keyed_tables(&mut tx, topic).await;
        erased.store().rollback(tx).await;
        names
    }

    /// Returns whether it is certain that writing a topic from its beginning applies no record twice.
    pub(crate) async fn can_start_over(
        &self,
        sink: &SinkSection,
        topic: &str,
        who: &str,
    ) -> Result<bool, SinkError> {
        if sink.target.lacks_connector() {
            return Ok(false);
        }

        let (erased, mut tx, opened) = self.open(sink, &[topic.to_owned()], who).await?;
        let answer = opened.can_start_over(&mut tx, topic).await;
        erased.store().rollback(tx).await;
        answer
    }

    /// Returns whether it is certain that every target of a topic is empty.
    pub(crate) async fn is_known_empty(
        &self,
        sink: &SinkSection,
        topic: &str,
        who: &str,
    ) -> Result<bool, SinkError> {
        if sink.target.lacks_connector() {
            return Ok(false);
        }

        let (erased, mut tx, opened) = self.open(sink, &[topic.to_owned()], who).await?;
        let answer = opened.is_known_empty(&mut tx, topic).await;
        erased.store().rollback(tx).await;
        answer
    }

    /// Returns those of some tables that a pattern of the topic can name.
    pub(crate) async fn tables_of_patterns(
        &self,
        sink: &SinkSection,
        topic: &str,
        mut tables: Vec<String>,
        who: &str,
    ) -> Result<Vec<String>, SinkError> {
        let (erased, tx, opened) = self.open_configured(sink, &[topic.to_owned()], who).await?;
        erased.store().rollback(tx).await;

        tables.retain(|table| opened.facts().can_name_table(topic, table));
        Ok(tables)
    }

    /// Opens the sink for these topics, with the members of its patterns. The caller must roll the
    /// transaction back.
    async fn open(&self, sink: &SinkSection, topics: &[String], who: &str) -> Result<OpenedSink, SinkError> {
        let (erased, tx, opened) = self.open_configured(sink, topics, who).await?;
        if !topics.iter().any(|topic| opened.facts().has_table_pattern(topic)) {
            return Ok((erased, tx, opened));
        }

        erased.store().rollback(tx).await;
        let opened =
            erased.connector.open_named(&*opened, &request_for_members(erased.store()).await?).await?;
        let tx = erased.connector.begin().await?;
        Ok((erased, tx, opened))
    }

    /// Like [`Self::open`], but opens no table of a pattern.
    async fn open_configured(
        &self,
        sink: &SinkSection,
        topics: &[String],
        who: &str,
    ) -> Result<OpenedSink, SinkError> {
        let erased = self.erased(sink, who)?;
        let (tx, opened) = erased.connector.open(topics).await?;
        Ok((erased, tx, opened))
    }
}

/// Returns the stored target of each topic that has one, for a sink whose connector is in another program.
async fn stored_targets(
    store: &dyn AnyStore,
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
