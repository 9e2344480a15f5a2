//! A [`Sink`] whose concrete type is hidden.

use std::any::Any;
use std::collections::BTreeSet;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use super::store::ErasedHandle;
use super::wrong_connector;
use crate::model::accounting::Written;
use crate::model::batch::{Batch, Encoded};
use crate::model::custom_sink::{CallSupervisor, catch_panic};
use crate::model::error::{Failure, SinkError};
use crate::model::members::TableRequest;
use crate::model::preview::{Account, MappingSummary, Origin, Preview, Touches};
use crate::model::record::Record;
use crate::model::sink::{ConnectorFacts, Sink, SinkFacts, TransactionKind};
use crate::model::store::Store;
use crate::model::tables::{Foreseen, Managed};
use crate::runtime::writer::ConfigSource;

/// The source of any sink's configuration.
#[derive(Clone)]
pub struct ErasedConfig {
    pub(crate) connector: ConnectorFacts,
    source: ConfigSource<Box<dyn SinkOpener>>,
}

impl ErasedConfig {
    pub(super) fn new<S: Store, K: Sink<S>>(config: ConfigSource<K::Config>, timeout: Duration) -> Self {
        let calls = Arc::new(CallSupervisor::of_connector(K::KIND, timeout));
        let source = move || -> Result<Box<dyn SinkOpener>, Failure> {
            Ok(Box::new(TypedConfig::<S, K> { config: config()?, calls: Arc::clone(&calls) }))
        };

        Self { connector: ConnectorFacts::of::<S, K>(), source: Arc::new(source) }
    }

    /// Reads the configuration, including its secrets.
    pub(crate) fn read(&self) -> Result<Box<dyn SinkOpener>, Failure> {
        (self.source)()
    }
}

/// The instance whose place a newly opened sink takes, if the new one may keep something of it.
#[derive(Clone, Copy)]
pub(crate) enum EarlierSink<'s> {
    None,
    /// See [`Sink::open_more`].
    Extended(&'s dyn OpenSink),
    /// See [`Sink::reopen`].
    Doubted(&'s dyn OpenSink, &'s BTreeSet<String>),
}

/// A configuration that has been read. It knows the type of its sink, and so it can open one.
#[async_trait]
pub(crate) trait SinkOpener: Send {
    fn connector(&self) -> ConnectorFacts;

    /// Opens the sink for some topics.
    async fn open(
        self: Box<Self>,
        earlier: EarlierSink<'_>,
        topics: &[String],
        tx: &mut ErasedHandle,
    ) -> Result<Box<dyn OpenSink>, SinkError>;
}

struct TypedConfig<S: Store, K: Sink<S>> {
    config: K::Config,
    calls: Arc<CallSupervisor>,
}

#[async_trait]
impl<S: Store, K: Sink<S>> SinkOpener for TypedConfig<S, K> {
    fn connector(&self) -> ConnectorFacts {
        ConnectorFacts::of::<S, K>()
    }

    async fn open(
        self: Box<Self>,
        earlier: EarlierSink<'_>,
        topics: &[String],
        tx: &mut ErasedHandle,
    ) -> Result<Box<dyn OpenSink>, SinkError> {
        let (inside, tx) = (TypedSink::<S, K>::inside, tx.get_mut());
        let opened = match earlier {
            EarlierSink::None => K::open(self.config, topics, tx).await?,
            EarlierSink::Extended(sink) => inside(sink).open_more(self.config, topics, tx).await?,
            EarlierSink::Doubted(sink, tables) => {
                inside(sink).reopen(self.config, topics, tables, tx).await?
            }
        };
        Ok(TypedSink::boxed(opened, self.calls))
    }
}

/// What the runtime and the commands ask of an open sink. [`Sink`] and its built-in abilities describe these
/// methods.
#[async_trait]
#[allow(missing_docs)]
pub trait OpenSink: Any + Send + Sync {
    fn connector(&self) -> ConnectorFacts;
    fn facts(&self) -> &dyn SinkFacts;
    fn transaction_kind(&self) -> TransactionKind;
    fn target(&self, topic: &str) -> String;
    async fn open_named(
        &self,
        request: &TableRequest,
        tx: &mut ErasedHandle,
    ) -> Result<Box<dyn OpenSink>, SinkError>;
    async fn holds_rows(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError>;
    async fn can_start_over(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError>;
    async fn is_known_empty(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError>;
    async fn filled_keyed_tables(
        &self,
        tx: &mut ErasedHandle,
        topic: &str,
    ) -> Result<BTreeSet<String>, SinkError>;
    async fn refired_triggers(&self, tx: &mut ErasedHandle, topic: &str) -> Result<Vec<String>, SinkError>;
    fn origin(&self, topic: &str) -> Option<Origin>;
    fn preview(&self, record: &Record<'_>) -> Result<Option<Preview>, SinkError>;
    fn previews(&self, record: &Record<'_>) -> Result<Vec<(String, Preview)>, SinkError>;
    fn sums(&self, record: &Record<'_>) -> Vec<Vec<String>>;
    fn outlook(&self, topic: &str, fields: &[&str]) -> Option<MappingSummary>;
    fn account(&self, topic: &str, records: &[Record<'_>]) -> Option<Account>;
    fn touches(&self, record: &Record<'_>) -> Touches;
    fn managed(&self, topic: &str) -> Vec<Managed>;
    fn foresee(&self, records: &[Record<'_>]) -> Result<Option<Foreseen<Box<dyn OpenSink>>>, Failure>;
    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError>;
    async fn write(&self, tx: &mut ErasedHandle, batch: &Batch) -> Result<Written, SinkError>;

    /// Like [`Self::encode`], but leaves a panic to the caller.
    fn encode_unguarded(&self, batch: &Batch) -> Result<Encoded, SinkError>;

    /// Like [`Self::write`], but even a built-in sink is supervised, and by the caller's supervisor.
    async fn write_supervised(
        &self,
        calls: &CallSupervisor,
        tx: &mut ErasedHandle,
        batch: &Batch,
    ) -> Result<Written, SinkError>;
}

struct TypedSink<S, K> {
    sink: K,
    calls: Arc<CallSupervisor>,
    store: PhantomData<S>,
}

impl<S: Store, K: Sink<S>> TypedSink<S, K> {
    fn boxed(sink: K, calls: Arc<CallSupervisor>) -> Box<dyn OpenSink> {
        Box::new(Self { sink, calls, store: PhantomData })
    }

    fn inside(sink: &dyn OpenSink) -> &K {
        let sink: &dyn Any = sink;
        &sink.downcast_ref::<Self>().unwrap_or_else(|| wrong_connector()).sink
    }
}

#[async_trait]
impl<S: Store, K: Sink<S>> OpenSink for TypedSink<S, K> {
    fn connector(&self) -> ConnectorFacts {
        ConnectorFacts::of::<S, K>()
    }

    fn facts(&self) -> &dyn SinkFacts {
        self.sink.built_in()
    }

    fn transaction_kind(&self) -> TransactionKind {
        TransactionKind::of(&self.sink)
    }

    fn target(&self, topic: &str) -> String {
        self.sink.target(topic)
    }

    async fn open_named(
        &self,
        request: &TableRequest,
        tx: &mut ErasedHandle,
    ) -> Result<Box<dyn OpenSink>, SinkError> {
        Ok(Self::boxed(self.sink.open_named(request, tx.get_mut()).await?, Arc::clone(&self.calls)))
    }

    async fn holds_rows(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError> {
        self.sink.holds_rows(tx.get_mut(), topic).await
    }

    async fn can_start_over(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError> {
        self.sink.built_in().can_start_over(tx.get_mut(), topic).await
    }

    async fn is_known_empty(&self, tx: &mut ErasedHandle, topic: &str) -> Result<bool, SinkError> {
        self.sink.built_in().is_known_empty(tx.get_mut(), topic).await
    }

    async fn filled_keyed_tables(
        &self,
        tx: &mut ErasedHandle,
        topic: &str,
    ) -> Result<BTreeSet<String>, SinkError> {
        self.sink.built_in().filled_keyed_tables(tx.get_mut(), topic).await
    }

    async fn refired_triggers(&self, tx: &mut ErasedHandle, topic: &str) -> Result<Vec<String>, SinkError> {
        self.sink.built_in().refired_triggers(tx.get_mut(), topic).await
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

    fn managed(&self, topic: &str) -> Vec<Managed> {
        self.sink.managed(topic)
    }

    fn foresee(&self, records: &[Record<'_>]) -> Result<Option<Foreseen<Box<dyn OpenSink>>>, Failure> {
        let foreseen = self.sink.foresee(records)?;
        Ok(foreseen.map(|Foreseen { alterations, sink }| Foreseen {
            alterations,
            sink: Self::boxed(sink, Arc::clone(&self.calls)),
        }))
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        let encode = || self.sink.encode(batch);
        if K::PROVENANCE.is_built_in() { encode() } else { catch_panic(self.calls.subject(), encode)? }
    }

    async fn write(&self, tx: &mut ErasedHandle, batch: &Batch) -> Result<Written, SinkError> {
        if K::PROVENANCE.is_built_in() {
            self.sink.write(tx.get_mut(), batch).await
        } else {
            self.write_supervised(&self.calls, tx, batch).await
        }
    }

    fn encode_unguarded(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        self.sink.encode(batch)
    }

    async fn write_supervised(
        &self,
        calls: &CallSupervisor,
        tx: &mut ErasedHandle,
        batch: &Batch,
    ) -> Result<Written, SinkError> {
        calls.write(&self.sink, tx.get_mut(), batch).await
    }
}

/// Hides the type of a sink that a test has created.
#[cfg(test)]
pub(crate) fn erase<S: Store, K: Sink<S>>(sink: K) -> Arc<dyn OpenSink> {
    let calls = CallSupervisor::of_connector(K::KIND, crate::model::custom_sink::DEFAULT_TIMEOUT);
    TypedSink::boxed(sink, Arc::new(calls)).into()
}
