//! The outbox relay that runs beside a consumer.

use std::marker::PhantomData;

use async_trait::async_trait;
use oncesink_engine::config::{KafkaSection, SinkSection};
use oncesink_engine::{Failure, OperableStore, SinkTask};

use crate::internal::outbox::OutboxStore;
use crate::relay::{self, OutboxTableConfig, Relay, SqlOutbox};

/// The database of a consumer that can have a relay.
#[diagnostic::on_unimplemented(note = "the outbox relay supports Postgres and MySQL")]
pub trait RelayDatabase {
    /// The store of the relay, which never uses the application's driver.
    type Store: OutboxStore + OperableStore;
}

impl<S: OutboxStore + OperableStore> RelayDatabase for S {
    type Store = S;
}

#[cfg(any(feature = "mysql", feature = "postgres"))]
impl<D: super::driver::Driver> RelayDatabase for super::driver::DriverStore<D> {
    type Store = D::Database;
}

/// The operations of a relay. They are behind a trait, because not every store has them.
#[async_trait]
pub(super) trait RelaySupport: Sync {
    async fn create_tables(
        &self,
        section: &SinkSection,
        who: &str,
        outbox: &OutboxTableConfig,
    ) -> Result<Vec<String>, Failure>;

    fn task(
        &self,
        kafka: &KafkaSection,
        section: &SinkSection,
        who: &str,
        until_end: bool,
    ) -> Result<SinkTask, Failure>;
}

pub(super) struct SqlRelay<S>(pub(super) PhantomData<S>);

#[async_trait]
impl<S: OutboxStore + OperableStore> RelaySupport for SqlRelay<S> {
    async fn create_tables(
        &self,
        section: &SinkSection,
        who: &str,
        outbox: &OutboxTableConfig,
    ) -> Result<Vec<String>, Failure> {
        relay::migrate(&S::of(section, &section.group, who)?, outbox).await
    }

    fn task(
        &self,
        kafka: &KafkaSection,
        section: &SinkSection,
        who: &str,
        until_end: bool,
    ) -> Result<SinkTask, Failure> {
        let store = S::of(section, &section.group, who)?;
        Ok(Relay::<S, SqlOutbox<S>>::new(kafka, section, store)?.task(until_end))
    }
}
