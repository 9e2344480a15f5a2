//! The outbox relay that runs beside a consumer.

use async_trait::async_trait;
use oncesink_engine::config::{KafkaSection, SinkSection};
use oncesink_engine::{Failure, SinkTask};

use crate::internal::outbox::OutboxStore;
use crate::relay::{self, OutboxTableConfig, Relay, SqlOutbox};

/// The operations of a relay on the store `D`. They are behind a trait, because not every store has them.
#[async_trait]
pub(super) trait RelaySupport<D>: Sync {
    async fn create_tables(&self, store: &D, outbox: &OutboxTableConfig) -> Result<Vec<String>, Failure>;

    fn task(
        &self,
        store: D,
        kafka: &KafkaSection,
        section: &SinkSection,
        until_end: bool,
    ) -> Result<SinkTask, Failure>;
}

pub(super) struct SqlRelay;

#[async_trait]
impl<D: OutboxStore> RelaySupport<D> for SqlRelay {
    async fn create_tables(&self, store: &D, outbox: &OutboxTableConfig) -> Result<Vec<String>, Failure> {
        relay::migrate(store, outbox).await
    }

    fn task(
        &self,
        store: D,
        kafka: &KafkaSection,
        section: &SinkSection,
        until_end: bool,
    ) -> Result<SinkTask, Failure> {
        Ok(Relay::<D, SqlOutbox<D>>::new(kafka, section, store)?.task(until_end))
    }
}
