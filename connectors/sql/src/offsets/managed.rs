//! Runs the statements that create and extend a sink's tables, and records in events which of these tables
//! are in use.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::internal::members::{JoiningTable, Membership};
use oncesink_engine::internal::store::events::{EventKind, TableAccess, TableKeys};
use oncesink_engine::internal::tables::{
    GroupTargetTable, OtherGroupOffset, RecordedKeys, TableOwners, TargetTable,
};
use oncesink_engine::internal::unknown_fields::TopicField;
use oncesink_engine::position::Interval;
use oncesink_engine::tables::{Managed, TableAlteration, Tables};
use oncesink_engine::{Failure, TopicPartition};

use super::events::{EventQuery, write_event};
use super::members::{self, TablesInUse};
use super::{OwnTables, Session, SqlTransaction, keys, new_fields, table_owners};

/// The lock timeout for DDL. It is short, because all other users of the table queue up behind a waiting
/// ALTER TABLE.
const LOCK_MAX: Duration = Duration::from_secs(2);

/// Implements [`Tables`] for a store with SQL tables.
pub struct SqlManagedTables<'s>(pub &'s dyn OwnTables);

impl SqlManagedTables<'_> {
    async fn used(&self, transaction: &mut dyn SqlTransaction) -> Result<Vec<(String, String)>, Failure> {
        let in_use = TablesInUse::read(&mut Session::Locked(transaction), Some(self.0.group())).await?;
        Ok(in_use.pairs().map(|(topic, table)| (topic.clone(), table.clone())).collect())
    }
}

#[async_trait]
impl Tables for SqlManagedTables<'_> {
    async fn alter(&self, alteration: &TableAlteration) -> Result<(), Failure> {
        let mut transaction = self.0.begin_with_lock_timeout(LOCK_MAX).await?;
        // `IF NOT EXISTS` does not keep two sessions that create the same schema from colliding.
        if let (Some(schema), _) = alteration.split_schema() {
            transaction.lock_name(schema).await?;
        }

        transaction.lock_name(&alteration.table).await?;
        if alteration.creates
            && self.used(&mut *transaction).await?.iter().any(|(_, table)| *table == alteration.table)
        {
            return self.0.finish(transaction).await;
        }
        if let Err(mut failure) = transaction.script(&alteration.sql).await {
            let advice = transaction.advice(&failure);
            failure.message.extend(advice.map(|advice| format!("; {advice}")));
            return Err(failure);
        }
        self.0.finish(transaction).await?;
        tracing::info!("ran {}", alteration.line());
        Ok(())
    }

    async fn forbids(&self, alteration: &TableAlteration) -> Result<Option<String>, Failure> {
        self.0.begin_read().await?.forbids(alteration).await
    }

    async fn in_use(&self) -> Result<Vec<(String, String)>, Failure> {
        let mut transaction = self.0.begin_read().await?;
        let used = self.used(&mut *transaction).await?;
        self.0.finish(transaction).await?;
        Ok(used)
    }

    async fn membership(&self) -> Result<Membership, Failure> {
        let mut transaction = self.0.begin_read().await?;
        let membership = members::read(&mut Session::Locked(&mut *transaction), self.0.group()).await?;
        self.0.finish(transaction).await?;
        Ok(membership)
    }

    async fn join(&self, tables: &[JoiningTable]) -> Result<(), Failure> {
        members::join(self.0, tables).await
    }

    async fn owners(&self, configured: &[(String, String)]) -> Result<TableOwners, Failure> {
        table_owners::owners(self.0, configured).await
    }

    async fn other_writers(&self, topic: &str, target: &str) -> Result<BTreeSet<String>, Failure> {
        table_owners::other_writers(self.0, topic, target).await
    }

    async fn has_other_readers(&self, topics: &BTreeSet<String>) -> Result<bool, Failure> {
        table_owners::has_other_readers(self.0, topics).await
    }

    async fn other_offsets(&self, topics: &BTreeSet<Arc<str>>) -> Result<Vec<OtherGroupOffset>, Failure> {
        table_owners::other_offsets(self.0, topics).await
    }

    async fn connector(&self) -> Result<Option<String>, Failure> {
        let query = EventQuery::of(&[EventKind::Connector]).group(self.0.group());
        Ok(query.read_from(self.0).await?.pop().map(|logged| logged.event.reason()))
    }

    async fn earlier_readers(&self) -> Result<Vec<(String, TopicPartition, Interval)>, Failure> {
        table_owners::earlier_readers(self.0).await
    }

    async fn record_initial_rows(&self, topic: &str, table: &TargetTable) -> Result<(), Failure> {
        super::initial_rows::record(self.0, topic, table).await
    }

    async fn declare_access(&self, declarations: BTreeSet<(Arc<str>, TableAccess)>) -> Result<(), Failure> {
        super::writers::declare(self.0, declarations).await
    }

    async fn recorded_keys(&self) -> Result<RecordedKeys, Failure> {
        let mut transaction = self.0.begin_read().await?;
        let recorded = keys::read(&mut Session::Locked(&mut *transaction), self.0.group()).await?;
        self.0.finish(transaction).await?;
        Ok(recorded)
    }

    async fn record_keys(&self, keys: Vec<(String, TableKeys)>) -> Result<(), Failure> {
        keys::record(self.0, keys).await
    }

    async fn record_new_fields(&self, fields: &[TopicField]) -> Result<(), Failure> {
        new_fields::record(self.0, fields).await
    }

    async fn record_owners(&self, tables: &[GroupTargetTable]) -> Result<(), Failure> {
        table_owners::record(self.0, tables).await
    }

    async fn note(&self, tables: &[Managed]) -> Result<(), Failure> {
        let mut transaction = self.0.begin_write().await?;
        for Managed { topic, table, exists, .. } in tables {
            // The event concerns the whole topic, and every topic has partition 0.
            let place = TopicPartition::new(topic.as_str(), 0);
            let kind = if *exists { EventKind::TableUsed } else { EventKind::TableDropped };
            write_event(self.0, &mut *transaction, &place, &kind.with_reason(table)).await?;
        }
        self.0.finish(transaction).await
    }
}
