//! Adapters that hide the concrete types of a store and a sink.
//!
//! The supervisor and the writers are generic, and the compiler would generate their code again for every
//! connector. Instead, every connector runs as [`ErasedStore`] and [`ErasedSink`], so that this code is
//! generated only once. The cost is a few allocations for each transaction, and nothing for each record.
//!
//! An adapter must forward every method, including those with a default. Clippy checks this.

mod sink;
mod store;

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use self::sink::{ErasedConfig, ErasedSink};
pub(crate) use self::store::ErasedStore;
use crate::model::custom_sink::CallSupervisor;
use crate::model::sink::Sink;
use crate::model::store::Store;
use crate::runtime::writer::ConfigSource;

/// A store, and the configuration of the sink that writes to it.
pub(crate) struct ErasedConnector {
    pub(crate) store: Arc<ErasedStore>,
    pub(crate) config: ConfigSource<ErasedConfig>,
}

impl ErasedConnector {
    /// `timeout` limits each call of a custom sink.
    pub(crate) fn new<S: Store, K: Sink<S>>(
        store: Arc<S>,
        config: ConfigSource<K::Config>,
        timeout: Duration,
    ) -> Self {
        let calls = Arc::new(CallSupervisor::of_connector(K::KIND, timeout));
        let erased_config = move || Ok(ErasedConfig::new::<S, K>(config()?, Arc::clone(&calls)));

        Self { store: Arc::new(ErasedStore::new::<S, K>(store)), config: Arc::new(erased_config) }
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
