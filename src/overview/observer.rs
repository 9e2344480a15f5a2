//! Read-only access to the stored offsets of each kind of store.

use async_trait::async_trait;
use oncesink::Failure;
use oncesink::mysql::Mysql;
use oncesink::offsets::{self, OffsetsSnapshot};
use oncesink::postgres::Postgres;
use oncesink::relay::{Backlog, OutboxTableConfig, SqlOutbox};
use oncesink::sqlite::Sqlite;
use oncesink::store::operator_rules::CommandError;

use crate::operated::OperableStore;

/// Reads a store without changing it.
#[doc(hidden)]
#[async_trait]
pub trait StoreObserver: Send + Sync {
    /// Reads the offsets of one consumer group, or of all groups that the store can see.
    async fn survey(&self, group: Option<&str>) -> Result<OffsetsSnapshot, CommandError>;

    /// Counts the events in the outbox of a relay.
    async fn backlog(&self, _: &OutboxTableConfig) -> Result<Backlog, Failure> {
        Err(Failure::fatal("this database cannot have an outbox"))
    }
}

#[async_trait]
impl StoreObserver for Postgres {
    async fn survey(&self, group: Option<&str>) -> Result<OffsetsSnapshot, CommandError> {
        Ok(offsets::survey(self, group).await?)
    }

    async fn backlog(&self, keys: &OutboxTableConfig) -> Result<Backlog, Failure> {
        SqlOutbox::count_events(self, keys).await
    }
}

#[async_trait]
impl StoreObserver for Mysql {
    async fn survey(&self, group: Option<&str>) -> Result<OffsetsSnapshot, CommandError> {
        Ok(offsets::survey(self, group).await?)
    }

    async fn backlog(&self, keys: &OutboxTableConfig) -> Result<Backlog, Failure> {
        SqlOutbox::count_events(self, keys).await
    }
}

#[async_trait]
impl StoreObserver for Sqlite {
    async fn survey(&self, group: Option<&str>) -> Result<OffsetsSnapshot, CommandError> {
        Ok(offsets::survey(self, group).await?)
    }
}

/// Any other store, which knows only the offsets of its own consumer group.
pub(crate) struct SingleGroupObserver<S> {
    pub(crate) store: S,
    pub(crate) group: String,
}

#[async_trait]
impl<S: OperableStore> StoreObserver for SingleGroupObserver<S> {
    async fn survey(&self, _: Option<&str>) -> Result<OffsetsSnapshot, CommandError> {
        let mut survey = OffsetsSnapshot::default();
        survey.rows = self.store.status(&self.group).await?;
        Ok(survey)
    }
}
