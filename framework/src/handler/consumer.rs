//! The builder that registers handlers and sets options.

use std::marker::PhantomData;
use std::sync::Arc;

use oncesink_engine::config::{Config, Secret, SinkKind, SinkSection};
use oncesink_engine::internal::custom_sink::{CallSupervisor, DEFAULT_TIMEOUT};
use oncesink_engine::internal::tables::DEFAULT_HANDLER_TARGET;
use oncesink_engine::{ConfigSource, Failure, Isolation, Topics};
use serde::Serialize;

use super::call::TopicHandler;
use super::consumer_error::ConsumerError;
use super::database::HandlerDatabase;
#[cfg(any(feature = "mysql", feature = "postgres"))]
use super::driver::{Driver, DriverStore};
use super::event::FromRecord;
use super::function::Handler;
use super::health::Health;
use super::options::ConsumerOptions;
use super::relay::{RelayDatabase, RelaySupport, SqlRelay};
use super::route::{PER_BATCH, PER_RECORD, Route, TypedRoute};
use super::sink::{HandlerSink, KIND};

/// A topic or a pattern, and its handler.
type TopicRoute<C> = (Topics, Arc<dyn Route<C>>);

/// Creates a store from the sink's section, the consumer group, and the name under which its actions are
/// logged. See [`OperableStore::of`](crate::OperableStore::of).
pub type StoreSource<S> = Arc<dyn Fn(&SinkSection, &str, &str) -> Result<S, Failure> + Send + Sync>;

/// The settings that the test kit takes from a consumer.
#[cfg(feature = "testing")]
pub(crate) struct KitDefaults<'c> {
    /// The first topic that is not a pattern.
    pub(crate) topic: Option<&'c Arc<str>>,
    /// The largest number of records in a batch, if it is known.
    pub(crate) batch_rows: Option<usize>,
}

/// Reads topics and passes their records to handlers, which write to the database `D`. `S` is the state that
/// they receive.
///
/// The consumer's name identifies its stored offsets, so keep it stable. Processes that use the same name
/// share the partitions.
///
/// As in a configuration file, every string can contain `${env:NAME}` and `${file:/path}`. Mistakes are
/// reported when the consumer runs.
#[must_use = "a consumer does nothing until it is run"]
pub struct Consumer<D: HandlerDatabase, S = ()> {
    options: ConsumerOptions,
    routes: Vec<TopicRoute<D::Connection>>,
    target: String,
    isolation: Isolation,
    state: Arc<S>,
    pub(super) relay: Option<&'static dyn RelaySupport>,
    store_source: StoreSource<D>,
    pub(super) migrates: bool,
    pub(super) health: Health,
}

#[cfg(feature = "postgres")]
impl Consumer<crate::postgres::Postgres> {
    /// Creates a consumer whose handlers take `&mut sqlx::PgConnection`.
    /// The URL has the form `postgres://app@localhost/shop`.
    pub fn postgres(name: &str, brokers: &str, url: &str) -> Self {
        Self::new(name, brokers, url)
    }
}

#[cfg(feature = "mysql")]
impl Consumer<crate::mysql::Mysql> {
    /// Creates a consumer whose handlers take `&mut oncesink::mysql::SqlExecutor`.
    /// The URL has the form `mysql://app@localhost/shop`.
    pub fn mysql(name: &str, brokers: &str, url: &str) -> Self {
        Self::new(name, brokers, url)
    }
}

#[cfg(feature = "sqlite")]
impl Consumer<crate::sqlite::Sqlite> {
    /// Creates a consumer whose handlers take `&mut sqlx::SqliteConnection`.
    /// The URL has the form `sqlite:shop.db`.
    pub fn sqlite(name: &str, brokers: &str, url: &str) -> Self {
        Self::new(name, brokers, url)
    }
}

#[cfg(any(feature = "mysql", feature = "postgres"))]
impl<D: Driver> Consumer<DriverStore<D>> {
    /// Creates a consumer whose handlers take `&mut D::Transaction`, which is a transaction of the
    /// application's own driver and pool.
    ///
    /// The consumer connects to `url` itself to claim partitions and to run its relay. It refuses to start if
    /// the pool leads to another database.
    pub fn with_driver(name: &str, brokers: &str, url: &str, driver: D) -> Self {
        let driver = Arc::new(driver);
        let store_source: StoreSource<_> = Arc::new(move |section, group, event_author| {
            let database = crate::OperableStore::of(section, group, event_author)?;
            Ok(DriverStore::new(database, Arc::clone(&driver)))
        });
        Self { store_source, ..Self::new(name, brokers, url) }
    }
}

impl<D: HandlerDatabase> Consumer<D> {
    /// Creates a consumer in code that is generic over the database.
    pub fn new(name: &str, brokers: &str, url: &str) -> Self {
        let consumer = Self {
            options: ConsumerOptions::new(name),
            routes: Vec::new(),
            target: DEFAULT_HANDLER_TARGET.to_owned(),
            isolation: Isolation::Serializable,
            state: Arc::new(()),
            relay: None,
            store_source: Arc::new(D::of),
            migrates: false,
            health: Health::default(),
        };
        consumer
            .kafka("brokers", brokers)
            .option("target.kind", KIND)
            .option("target.url", url)
            .option("writers", 1)
    }
}

impl<D: HandlerDatabase, S: Send + Sync + 'static> Consumer<D, S> {
    /// Sets the value that the handlers registered after this call receive as their third parameter.
    pub fn state<New: Send + Sync + 'static>(self, state: New) -> Consumer<D, New> {
        let Self { options, routes, target, isolation, relay, store_source, migrates, health, .. } = self;
        let state = Arc::new(state);
        Consumer { options, routes, target, isolation, state, relay, store_source, migrates, health }
    }

    /// Calls the handler for each record of a topic, in the order of its partition. A topic that begins with
    /// `^` is a regular expression. A name takes precedence over a pattern, and an earlier pattern over a
    /// later one.
    ///
    /// The compiler infers `Format`, which is how `T` is decoded, and `Shape`, which is the list of the
    /// handler's parameters.
    pub fn on<T, Format: 'static, Shape: 'static>(
        self,
        topic: &str,
        handler: impl for<'a> Handler<'a, D::Connection, T, S, Shape>,
    ) -> Self
    where
        T: FromRecord<Format>,
    {
        let route = TypedRoute::<_, S, (T, Format, Shape), PER_RECORD>::new(handler, &self.state);
        self.route(topic, Arc::new(route))
    }

    /// Does the same as [`on`](Self::on) for a handler that takes a `Vec`, which is never empty. Its effect
    /// must not depend on how the records are divided into batches.
    pub fn on_batch<T, Format: 'static, Shape: 'static>(
        self,
        topic: &str,
        handler: impl for<'a> Handler<'a, D::Connection, Vec<T>, S, Shape>,
    ) -> Self
    where
        T: FromRecord<Format>,
    {
        let route = TypedRoute::<_, S, (T, Format, Shape), PER_BATCH>::new(handler, &self.state);
        self.route(topic, Arc::new(route))
    }

    fn route(mut self, topic: &str, route: Arc<dyn Route<D::Connection>>) -> Self {
        // `Secret` expands references such as `${env:NAME}`.
        // The check of the options reports an invalid topic.
        let topics = Secret::parse(topic).and_then(|topic| Topics::parse([topic.expose()]));
        self.routes.push((topics.unwrap_or_default(), route));
        self.options.topics.push(topic.to_owned());
        self
    }

    /// Saves bad records as dead letters and continues. By default, a partition stops at a bad record.
    pub fn dead_letters(self) -> Self {
        self.option("on_bad_record", "dead-letter")
    }

    /// Creates or upgrades oncesink's internal tables before the consumer runs. With a relay, it also creates
    /// the outbox and the relay's ledger topic.
    pub fn migrate(self) -> Self {
        Self { migrates: true, ..self }
    }

    /// Sets the isolation level. The default is [`Isolation::Serializable`].
    pub fn isolation(mut self, isolation: Isolation) -> Self {
        self.isolation = isolation;
        self
    }

    /// Names what the handlers write. The default is `handler`. A new consumer is refused if another one has
    /// the same topic, database and target, because it may be the same consumer under a new name. The target
    /// is stored with the offsets, so keep it stable.
    pub fn target(mut self, target: &str) -> Self {
        target.clone_into(&mut self.target);
        self
    }

    /// Sets an option of `[sinks.<name>]`, as in `.option("batch.rows", 100)` or
    /// `.option("timeout", "2 min")`.
    pub fn option(mut self, key: &str, value: impl Serialize) -> Self {
        self.options.set_of_sink(key, value);
        self
    }

    /// Sets a property of `[kafka]`, as in `.kafka("sasl.password", "${env:KAFKA_PASSWORD}")`.
    pub fn kafka(mut self, property: &str, value: impl Serialize) -> Self {
        self.options.set(&["kafka", property], value);
        self
    }

    /// Sets an option of `[schema_registry]`, as in `.schema_registry("url", "http://localhost:8081")`.
    pub fn schema_registry(mut self, key: &str, value: impl Serialize) -> Self {
        self.options.set(&["schema_registry", key], value);
        self
    }

    /// Also runs a relay that publishes the outbox to this topic, which can be a template such as
    /// `${aggregate_type}.events`. The relay has the consumer's name with the suffix `_outbox`.
    pub fn relay(self, topic: &str) -> Self
    where
        D: RelayDatabase,
    {
        self.relay_option("topic", topic)
    }

    /// Sets an option of `[relays.<name>]`, as in `.relay_option("on_bad_event", "dead-letter")`.
    pub fn relay_option(mut self, key: &str, value: impl Serialize) -> Self
    where
        D: RelayDatabase,
    {
        self.options.set_of_relay(key, value);
        // `SqlRelay` is a constant without data, so the compiler makes this reference `'static`.
        Self { relay: Some(&SqlRelay::<D::Store>(PhantomData)), ..self }
    }

    /// Returns a handle for readiness and liveness probes.
    pub fn health(&self) -> Health {
        self.health.clone()
    }

    /// Checks the options, and returns the text of the equivalent configuration file.
    #[doc(hidden)]
    pub fn config_text(&self) -> Result<String, ConsumerError> {
        self.config()?;
        self.options.text(Self::url_scheme())
    }

    /// Returns the function that creates the consumer's store.
    #[doc(hidden)]
    pub fn stores(&self) -> StoreSource<D> {
        Arc::clone(&self.store_source)
    }

    /// Returns the handlers as the configuration of their sink.
    #[doc(hidden)]
    pub fn handlers(&self) -> ConfigSource<HandlerSink<D>> {
        // Invalid options are reported when the consumer runs. The conformance kit does not use them.
        let timeout = self.config().map_or(DEFAULT_TIMEOUT, |config| config.sinks[0].timeout);
        let handlers = self.routes.iter().cloned().map(|(topics, function)| TopicHandler {
            topics,
            function,
            supervisor: CallSupervisor::new("the handler", timeout),
        });
        let sink = HandlerSink {
            handlers: handlers.collect(),
            target: self.target.clone(),
            isolation: self.isolation,
        };
        Arc::new(move || Ok(sink.clone()))
    }

    pub(crate) fn config(&self) -> Result<Config, ConsumerError> {
        self.options.parse(SinkKind::of::<D, HandlerSink<D>>(), Self::url_scheme())
    }

    /// Returns the settings that the test kit takes from this consumer.
    #[cfg(feature = "testing")]
    pub(crate) fn kit_defaults(&self) -> KitDefaults<'_> {
        /// The kit does not size its transactions by time, so record handlers need a fixed limit.
        const RECORD_HANDLER_ROWS: usize = 500;

        let topic = self.routes.iter().find_map(|(topics, _)| topics.names().first());
        let has_record_handler = self.routes.iter().any(|(_, route)| !route.is_batch());
        let configured =
            self.options.of_sink("batch.rows").and_then(|rows| rows.as_integer()?.try_into().ok());
        KitDefaults { topic, batch_rows: configured.or(has_record_handler.then_some(RECORD_HANDLER_ROWS)) }
    }

    fn url_scheme() -> &'static str {
        D::SCHEMES.first().copied().unwrap_or_default()
    }
}
