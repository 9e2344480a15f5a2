//! Relays as trait objects, so that the commands can use them without knowing the database type.

use async_trait::async_trait;
use oncesink::config::{KafkaSection, SinkSection};
use oncesink::internal::outbox::OutboxStore;
use oncesink::internal::outbox::dead_events::{self, DeadEvent};
use oncesink::relay::{self, OutboxSnapshot, OutboxTableConfig, Relay, SqlOutbox};
use oncesink::store::operator_rules::CommandError;
use oncesink::{Failure, OperableStore, Part, SinkTask};

use super::connector::AnyConnector;

/// A function that creates the relay for a configuration section. The last argument names the operator.
pub(crate) type RelayFactory = fn(&KafkaSection, &SinkSection, &str) -> Result<Box<dyn AnyRelay>, Failure>;

/// What the commands need for the relays that read one kind of database.
pub(crate) struct RelaySupport {
    /// The connector of the sink that consumes the relay's ledger topic.
    pub(super) connector: Box<dyn AnyConnector>,
    pub(crate) make: RelayFactory,
}

pub(super) fn make<S: OperableStore + OutboxStore>(
    kafka: &KafkaSection,
    sink: &SinkSection,
    who: &str,
) -> Result<Box<dyn AnyRelay>, Failure> {
    Ok(Box::new(Relay::<S, SqlOutbox<S>>::new(kafka, sink, S::of(sink, &sink.group, who)?)?))
}

/// A relay as a trait object. The methods forward to [`Relay`] and to the functions of its module.
#[async_trait]
pub(crate) trait AnyRelay: Send + Sync {
    fn task(self: Box<Self>, until_end: bool) -> SinkTask;
    async fn inspect(&self, events: usize) -> Result<OutboxSnapshot, Failure>;
    async fn ledger_head(&self) -> Result<Vec<Part>, Failure>;
    async fn owns(&self, head: &[Part]) -> Result<(), Failure>;
    async fn skip(&self, position: i64, reason: &str) -> Result<(), CommandError>;
    async fn check_skip(&self, position: i64) -> Result<(), CommandError>;
    async fn fence_producer(&self) -> Result<(), Failure>;
    async fn migrate(&self, keys: &OutboxTableConfig) -> Result<Vec<String>, Failure>;
    async fn migration_text(&self, keys: &OutboxTableConfig) -> Result<String, Failure>;
    async fn dead_events(&self, keys: &OutboxTableConfig) -> Result<Vec<DeadEvent>, Failure>;
    async fn dead_payload(&self, keys: &OutboxTableConfig, row: i64) -> Result<Option<Vec<u8>>, Failure>;
    async fn replay(&self, keys: &OutboxTableConfig, rows: &[i64]) -> Result<usize, Failure>;
}

#[async_trait]
impl<S: OutboxStore> AnyRelay for Relay<S, SqlOutbox<S>> {
    fn task(self: Box<Self>, until_end: bool) -> SinkTask {
        Relay::task(*self, until_end)
    }

    async fn inspect(&self, events: usize) -> Result<OutboxSnapshot, Failure> {
        Relay::inspect(self, events).await
    }

    async fn ledger_head(&self) -> Result<Vec<Part>, Failure> {
        Relay::ledger_head(self).await
    }

    async fn owns(&self, head: &[Part]) -> Result<(), Failure> {
        Relay::owns(self, head).await
    }

    async fn skip(&self, position: i64, reason: &str) -> Result<(), CommandError> {
        Relay::skip(self, position, reason).await
    }

    async fn check_skip(&self, position: i64) -> Result<(), CommandError> {
        Relay::check_skip(self, position).await
    }

    async fn fence_producer(&self) -> Result<(), Failure> {
        Relay::fence_producer(self).await
    }

    async fn migrate(&self, keys: &OutboxTableConfig) -> Result<Vec<String>, Failure> {
        relay::migrate(self.store(), keys).await
    }

    async fn migration_text(&self, keys: &OutboxTableConfig) -> Result<String, Failure> {
        relay::migration_text(self.store(), keys).await
    }

    async fn dead_events(&self, keys: &OutboxTableConfig) -> Result<Vec<DeadEvent>, Failure> {
        dead_events::all(self.store(), keys).await
    }

    async fn dead_payload(&self, keys: &OutboxTableConfig, row: i64) -> Result<Option<Vec<u8>>, Failure> {
        dead_events::payload(self.store(), keys, row).await
    }

    async fn replay(&self, keys: &OutboxTableConfig, rows: &[i64]) -> Result<usize, Failure> {
        dead_events::replay(self.store(), keys, rows).await
    }
}
