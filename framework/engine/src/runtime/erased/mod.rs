//! Adapters that hide the concrete types of a store and a sink.
//!
//! The supervisor and the writers run every connector as an [`ErasedStore`] and an [`OpenSink`], so that
//! their code is generated only once. The cost is a few allocations for each transaction, and nothing for
//! each record.
//!
//! A store's adapter must forward every method, including those with a default. Clippy checks this.

mod sink;
mod store;

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

#[cfg(test)]
pub(crate) use self::sink::erase;
pub(crate) use self::sink::{EarlierSink, SinkOpener};
pub use self::sink::{ErasedConfig, OpenSink};
pub(crate) use self::store::ErasedSessionId;
pub use self::store::{ErasedHandle, ErasedStore};
use crate::model::error::{Failure, SinkError};
use crate::model::members::TableRequest;
use crate::model::sink::Sink;
use crate::model::store::Store;
use crate::runtime::writer::{ConfigSource, open_named_erased};

/// A store, and the configuration of the sink that writes to it.
#[derive(Clone)]
pub struct ErasedConnector {
    /// The store.
    pub store: Arc<ErasedStore>,
    /// The configuration, which opens the sink.
    pub config: ErasedConfig,
}

impl ErasedConnector {
    /// Pairs a sink with its store, or with a wrapper of that store. `timeout` limits each call of a custom
    /// sink.
    pub fn new<S: Store, K: Sink<S>>(
        store: Arc<impl Store<Tx = S::Tx>>,
        config: ConfigSource<K::Config>,
        timeout: Duration,
    ) -> Self {
        Self { store: Arc::new(ErasedStore::new(store)), config: ErasedConfig::new::<S, K>(config, timeout) }
    }

    /// Begins a transaction in a new session, for the statements of the sink.
    ///
    /// # Errors
    /// Returns the failure of the store.
    pub async fn begin(&self) -> Result<ErasedHandle, Failure> {
        self.begin_on(self.store.connect().await?).await
    }

    /// Does the same in the given session.
    ///
    /// # Errors
    /// Returns the failure of the store.
    pub async fn begin_on(&self, session: ErasedHandle) -> Result<ErasedHandle, Failure> {
        self.store.begin(session, self.config.connector.statements).await
    }

    /// Opens the sink in the given transaction, which the caller must roll back.
    ///
    /// # Errors
    /// Returns the error of the configuration or the sink.
    pub async fn open_in(
        &self,
        tx: &mut ErasedHandle,
        topics: &[String],
    ) -> Result<Box<dyn OpenSink>, SinkError> {
        self.config.read()?.open(EarlierSink::None, topics, tx).await
    }

    /// Opens the sink in a new transaction, which the caller must roll back.
    ///
    /// # Errors
    /// Returns the error of the configuration, the store or the sink.
    pub async fn open(&self, topics: &[String]) -> Result<(ErasedHandle, Box<dyn OpenSink>), SinkError> {
        let (config, mut tx) = (self.config.read()?, self.begin().await?);
        match config.open(EarlierSink::None, topics, &mut tx).await {
            Ok(sink) => Ok((tx, sink)),
            Err(error) => {
                self.store.rollback(tx).await;
                Err(error)
            }
        }
    }

    /// Opens further tables for the patterns of a sink, in a new session.
    ///
    /// # Errors
    /// Returns the failure of the sink or the store.
    pub async fn open_named(
        &self,
        sink: &dyn OpenSink,
        request: &TableRequest,
    ) -> Result<Box<dyn OpenSink>, Failure> {
        Ok(open_named_erased(&self.store, self.store.connect().await?, sink, request).await?.1)
    }
}

/// Takes the value out of a box that the same connector has filled.
fn unbox<T: Any>(value: Box<dyn Any>) -> T {
    *value.downcast().unwrap_or_else(|_| wrong_connector())
}

/// This cannot happen, because only [`ErasedConnector::new`] pairs a store with a sink, and the runtime
/// never passes their values to another pair.
fn wrong_connector() -> ! {
    unreachable!("a connector received a value that another connector created")
}
