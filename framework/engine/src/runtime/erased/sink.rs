//! A [`Sink`] whose concrete type is hidden.

use std::any::Any;
use std::collections::BTreeSet;
use std::marker::PhantomData;
use std::sync::Arc;

use async_trait::async_trait;
use serde::{Deserialize, Deserializer};

use super::store::{ErasedHandle, ErasedStore};
use super::wrong_connector;
use crate::model::accounting::Written;
use crate::model::batch::{Batch, Encoded};
use crate::model::custom_sink::{CallSupervisor, catch_panic};
use crate::model::diagnostic::Diagnostic;
use crate::model::error::{Failure, SinkError};
use crate::model::hazards::TopicHazards;
use crate::model::preview::{Account, MappingSummary, Origin, Preview, Touches};
use crate::model::record::Record;
use crate::model::recorded_keys::RecordedKeys;
use crate::model::sink::{Isolation, Sink, Statements};
use crate::model::store::Store;
use crate::model::store::events::TableKeys;
use crate::model::tables::{Foreseen, Managed, TableAlteration, TargetTable};

/// The configuration of any sink. It knows the type of the sink, and so it can open one.
pub(crate) struct ErasedConfig(Box<dyn SinkOpener>);

impl ErasedConfig {
    pub(super) fn new<S: Store, K: Sink<S>>(config: K::Config, calls: Arc<CallSupervisor>) -> Self {
        Self(Box::new(TypedConfig::<S, K> { config, calls }))
    }
}

// The trait `Sink` requires this, but only the connector's own configuration is ever deserialized.
impl<'de> Deserialize<'de> for ErasedConfig {
    fn deserialize<D: Deserializer<'de>>(_: D) -> Result<Self, D::Error> {
        Err(serde::de::Error::custom("a configuration cannot be read without the type of its connector"))
    }
}

#[async_trait]
trait SinkOpener: Send {
    /// Calls [`Sink::open_more`] on `before` if it is given, and [`Sink::open`] otherwise.
    async fn open(
        self: Box<Self>,
        before: Option<&ErasedSink>,
        topics: &[String],
        tx: &mut ErasedHandle,
    ) -> Result<ErasedSink, SinkError>;
}

struct TypedConfig<S: Store, K: Sink<S>> {
    config: K::Config,
    calls: Arc<CallSupervisor>,
}

#[async_trait]
impl<S: Store, K: Sink<S>> SinkOpener for TypedConfig<S, K> {
    async fn open(
        self: Box<Self>,
        before: Option<&ErasedSink>,
        topics: &[String],
        tx: &mut ErasedHandle,
    ) -> Result<ErasedSink, SinkError> {
        let opened = match before {
            Some(before) => before.get::<S, K>().open_more(self.config, topics, tx.get_mut()).await?,
            None => K::open(self.config, topics, tx.get_mut()).await?,
        };
        Ok(ErasedSink::new(opened, self.calls))
    }
}

/// Any open sink.
pub(crate) struct ErasedSink(Box<dyn OpenSink>);

impl ErasedSink {
    fn new<S: Store, K: Sink<S>>(sink: K, calls: Arc<CallSupervisor>) -> Self {
        Self(Box::new(TypedSink::<S, K> { sink, calls, store: PhantomData }))
    }

    fn get<S: Store, K: Sink<S>>(&self) -> &K {
        let sink: &dyn Any = &*self.0;
        &sink.downcast_ref::<TypedSink<S, K>>().unwrap_or_else(|| wrong_connector()).sink
    }
}

/// The methods of an open [`Sink`], in a form that a trait object can have.
#[async_trait]
trait OpenSink: Any + Send + Sync {
    fn statements(&self) -> Statements;
    fn may_commit(&self) -> bool;
    fn isolation(&self) -> Isolation;
    fn target(&self, topic: &str) -> String;
    async fn holds_rows(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError>;
    fn infers_rows(&self, topic: &str) -> bool;
    fn can_duplicate(&self, topic: &str) -> bool;
    async fn can_start_over(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError>;
    async fn is_known_empty(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError>;
    fn table_keys(&self, topic: &str) -> Vec<TableKeys>;
    fn check_keys(&self, topic: &str, recorded: &RecordedKeys) -> Result<(), Failure>;
    fn target_tables(&self, topic: &str) -> Vec<TargetTable>;
    fn origin(&self, topic: &str) -> Option<Origin>;
    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError>;
    fn previews(&self, record: &Record<'_>) -> Result<Vec<(String, Preview)>, SinkError>;
    fn sums(&self, record: &Record<'_>) -> Vec<Vec<String>>;
    fn outlook(&self, topic: &str, fields: &[&str]) -> Option<MappingSummary>;
    fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account>;
    fn touches(&self, record: &Record<'_>) -> Touches;
    fn letter_touches(&self, letter: &Record<'_>) -> Touches;
    fn has_row_key_only_in_value(&self, record: &Record<'_>) -> bool;
    async fn refired_triggers(&self, tx: &mut ErasedHandle, topic: &str) -> Result<Vec<String>, SinkError>;
    fn hazards(&self, topic: &str) -> TopicHazards;
    fn table_warnings(&self, topic: &str, written: &BTreeSet<&str>) -> Vec<Diagnostic>;
    fn alteration_warning(&self, alteration: &TableAlteration) -> Option<Diagnostic>;
    fn managed(&self, topic: &str) -> Vec<Managed>;
    fn foresee(&self, records: &[Record<'_>]) -> Result<Option<Foreseen<ErasedSink>>, Failure>;
    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError>;
    async fn write(&self, tx: &mut ErasedHandle, batch: &Batch) -> Result<Written, SinkError>;
}

struct TypedSink<S, K> {
    sink: K,
    calls: Arc<CallSupervisor>,
    store: PhantomData<S>,
}

#[async_trait]
impl<S: Store, K: Sink<S>> OpenSink for TypedSink<S, K> {
    fn statements(&self) -> Statements {
        self.sink.statements()
    }

    fn may_commit(&self) -> bool {
        self.sink.may_commit()
    }

    fn isolation(&self) -> Isolation {
        self.sink.isolation()
    }

    fn target(&self, topic: &str) -> String {
        self.sink.target(topic)
    }

    async fn holds_rows(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError> {
        self.sink.holds_rows(tx.get_mut(), topic).await
    }

    fn infers_rows(&self, topic: &str) -> bool {
        self.sink.infers_rows(topic)
    }

    fn can_duplicate(&self, topic: &str) -> bool {
        self.sink.can_duplicate(topic)
    }

    async fn can_start_over(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError> {
        self.sink.can_start_over(tx.get_mut(), topic).await
    }

    async fn is_known_empty(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError> {
        self.sink.is_known_empty(tx.get_mut(), topic).await
    }

    fn table_keys(&self, topic: &str) -> Vec<TableKeys> {
        self.sink.table_keys(topic)
    }

    fn check_keys(&self, topic: &str, recorded: &RecordedKeys) -> Result<(), Failure> {
        self.sink.check_keys(topic, recorded)
    }

    fn target_tables(&self, topic: &str) -> Vec<TargetTable> {
        self.sink.target_tables(topic)
    }

    fn origin(&self, topic: &str) -> Option<Origin> {
        self.sink.origin(topic)
    }

    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
        self.sink.preview(record)
    }

    fn previews(&self, record: &Record<'_>) -> Result<Vec<(String, Preview)>, SinkError> {
        self.sink.previews(record)
    }

    fn sums(&self, record: &Record<'_>) -> Vec<Vec<String>> {
        self.sink.sums(record)
    }

    fn outlook(&self, topic: &str, fields: &[&str]) -> Option<MappingSummary> {
        self.sink.outlook(topic, fields)
    }

    fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account> {
        self.sink.account(topic, records)
    }

    fn touches(&self, record: &Record<'_>) -> Touches {
        self.sink.touches(record)
    }

    fn letter_touches(&self, letter: &Record<'_>) -> Touches {
        self.sink.letter_touches(letter)
    }

    fn has_row_key_only_in_value(&self, record: &Record<'_>) -> bool {
        self.sink.has_row_key_only_in_value(record)
    }

    async fn refired_triggers(&self, tx: &mut ErasedHandle, topic: &str) -> Result<Vec<String>, SinkError> {
        self.sink.refired_triggers(tx.get_mut(), topic).await
    }

    fn hazards(&self, topic: &str) -> TopicHazards {
        self.sink.hazards(topic)
    }

    fn table_warnings(&self, topic: &str, written: &BTreeSet<&str>) -> Vec<Diagnostic> {
        self.sink.table_warnings(topic, written)
    }

    fn alteration_warning(&self, alteration: &TableAlteration) -> Option<Diagnostic> {
        self.sink.alteration_warning(alteration)
    }

    fn managed(&self, topic: &str) -> Vec<Managed> {
        self.sink.managed(topic)
    }

    fn foresee(&self, records: &[Record<'_>]) -> Result<Option<Foreseen<ErasedSink>>, Failure> {
        let foreseen = self.sink.foresee(records)?;
        Ok(foreseen.map(|Foreseen { alterations, sink }| Foreseen {
            alterations,
            sink: ErasedSink::new(sink, Arc::clone(&self.calls)),
        }))
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        let encode = || self.sink.encode(batch);
        if K::IS_BUILT_IN { encode() } else { catch_panic(self.calls.subject(), encode)? }
    }

    async fn write(&self, tx: &mut ErasedHandle, batch: &Batch) -> Result<Written, SinkError> {
        if K::IS_BUILT_IN {
            self.sink.write(tx.get_mut(), batch).await
        } else {
            self.calls.write(&self.sink, tx.get_mut(), batch).await
        }
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods)]
impl Sink<ErasedStore> for ErasedSink {
    /// The runtime never reads this constant. It calls [`Sink::kind_on`] instead.
    const KIND: &'static str = "erased";
    type Config = ErasedConfig;

    fn kind_on(store: &ErasedStore) -> &'static str {
        store.sink_kind
    }

    fn is_built_in_on(store: &ErasedStore) -> bool {
        store.is_sink_built_in
    }

    fn statements_on(store: &ErasedStore) -> Statements {
        store.sink_statements
    }

    async fn open(config: ErasedConfig, topics: &[String], tx: &mut ErasedHandle) -> Result<Self, SinkError> {
        config.0.open(None, topics, tx).await
    }

    async fn open_more(
        &self,
        config: ErasedConfig,
        topics: &[String],
        tx: &mut ErasedHandle,
    ) -> Result<Self, SinkError> {
        config.0.open(Some(self), topics, tx).await
    }

    fn statements(&self) -> Statements {
        self.0.statements()
    }

    fn may_commit(&self) -> bool {
        self.0.may_commit()
    }

    fn isolation(&self) -> Isolation {
        self.0.isolation()
    }

    fn target(&self, topic: &str) -> String {
        self.0.target(topic)
    }

    async fn holds_rows(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError> {
        self.0.holds_rows(tx, topic).await
    }

    fn infers_rows(&self, topic: &str) -> bool {
        self.0.infers_rows(topic)
    }

    fn can_duplicate(&self, topic: &str) -> bool {
        self.0.can_duplicate(topic)
    }

    async fn can_start_over(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError> {
        self.0.can_start_over(tx, topic).await
    }

    async fn is_known_empty(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError> {
        self.0.is_known_empty(tx, topic).await
    }

    fn table_keys(&self, topic: &str) -> Vec<TableKeys> {
        self.0.table_keys(topic)
    }

    fn check_keys(&self, topic: &str, recorded: &RecordedKeys) -> Result<(), Failure> {
        self.0.check_keys(topic, recorded)
    }

    fn target_tables(&self, topic: &str) -> Vec<TargetTable> {
        self.0.target_tables(topic)
    }

    fn origin(&self, topic: &str) -> Option<Origin> {
        self.0.origin(topic)
    }

    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError> {
        self.0.preview(record)
    }

    fn previews(&self, record: &Record<'_>) -> Result<Vec<(String, Preview)>, SinkError> {
        self.0.previews(record)
    }

    fn sums(&self, record: &Record<'_>) -> Vec<Vec<String>> {
        self.0.sums(record)
    }

    fn outlook(&self, topic: &str, fields: &[&str]) -> Option<MappingSummary> {
        self.0.outlook(topic, fields)
    }

    fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account> {
        self.0.account(topic, records)
    }

    fn touches(&self, record: &Record<'_>) -> Touches {
        self.0.touches(record)
    }

    fn letter_touches(&self, letter: &Record<'_>) -> Touches {
        self.0.letter_touches(letter)
    }

    fn has_row_key_only_in_value(&self, record: &Record<'_>) -> bool {
        self.0.has_row_key_only_in_value(record)
    }

    async fn refired_triggers(&self, tx: &mut ErasedHandle, topic: &str) -> Result<Vec<String>, SinkError> {
        self.0.refired_triggers(tx, topic).await
    }

    fn hazards(&self, topic: &str) -> TopicHazards {
        self.0.hazards(topic)
    }

    fn table_warnings(&self, topic: &str, written: &BTreeSet<&str>) -> Vec<Diagnostic> {
        self.0.table_warnings(topic, written)
    }

    fn alteration_warning(&self, alteration: &TableAlteration) -> Option<Diagnostic> {
        self.0.alteration_warning(alteration)
    }

    fn managed(&self, topic: &str) -> Vec<Managed> {
        self.0.managed(topic)
    }

    fn foresee(&self, records: &[Record<'_>]) -> Result<Option<Foreseen<Self>>, Failure> {
        self.0.foresee(records)
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        self.0.encode(batch)
    }

    async fn write(&self, tx: &mut ErasedHandle, batch: &Batch) -> Result<Written, SinkError> {
        self.0.write(tx, batch).await
    }
}
