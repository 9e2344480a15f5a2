//! Runs the statements that create and extend a sink's tables, and records in events which of these tables
//! are in use.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::position::Interval;
use oncesink_engine::store::EventRow;
use oncesink_engine::store::controls::EventFilter;
use oncesink_engine::tables::{
    CONNECTOR_EVENT, GroupTargetTable, Managed, TableAlteration, TableOwners, Tables, TargetTable,
};
use oncesink_engine::{Failure, TopicPartition};

use super::events::{recent_events, write_event};
use super::{SqlStore, SqlTransaction, table_owners};

// This name was released, and must keep working.
#[doc(hidden)]
pub use self::SqlManagedTables as SqlTables;

/// The lock timeout for DDL. It is short, because all other users of the table queue up behind a waiting
/// ALTER TABLE.
const LOCK_MAX: Duration = Duration::from_secs(2);

/// The kinds of the events that track which tables are in use. Their reason is the name of the table.
const USED: &str = "table_used";
const DROPPED: &str = "table_dropped";

/// Implements [`Tables`] for a store with SQL tables.
pub struct SqlManagedTables<'s, S>(pub &'s S);

impl<S: SqlStore> SqlManagedTables<'_, S> {
    async fn used(&self, transaction: &mut S::Transaction) -> Result<Vec<(String, String)>, Failure> {
        let events = format!(
            "SELECT topic, reason, kind FROM @events@ WHERE consumer_group = $1 AND kind IN ('{USED}', '{DROPPED}') ORDER BY id"
        );
        let mut used = BTreeSet::new();
        for event in transaction.fetch(&events, &[self.0.group().into()]).await? {
            let pair = (event.text(0)?, event.text(1)?);
            if event.text(2)? == USED {
                used.insert(pair);
            } else {
                used.remove(&pair);
            }
        }
        Ok(Vec::from_iter(used))
    }
}

#[async_trait]
impl<S: SqlStore> Tables for SqlManagedTables<'_, S> {
    async fn alter(&self, alteration: &TableAlteration) -> Result<(), Failure> {
        let mut transaction = self.0.begin_with_lock_timeout(LOCK_MAX).await?;
        transaction.lock_name(&alteration.table).await?;
        if alteration.creates
            && self.used(&mut transaction).await?.iter().any(|(_, table)| *table == alteration.table)
        {
            return self.0.finish(transaction).await;
        }
        transaction.script(&alteration.sql).await.map_err(|mut failure| {
            let advice = S::Transaction::advice(&failure);
            failure.message.extend(advice.map(|advice| format!("; {advice}")));
            failure
        })?;
        self.0.finish(transaction).await?;
        tracing::info!("ran {}", alteration.line());
        Ok(())
    }

    async fn forbids(&self, alteration: &TableAlteration) -> Result<Option<String>, Failure> {
        self.0.begin_read().await?.forbids(alteration).await
    }

    async fn in_use(&self) -> Result<Vec<(String, String)>, Failure> {
        let mut transaction = self.0.begin_read().await?;
        let used = self.used(&mut transaction).await?;
        self.0.finish(transaction).await?;
        Ok(used)
    }

    async fn owners(&self, configured: &[(String, String)]) -> Result<TableOwners, Failure> {
        table_owners::owners(self.0, configured).await
    }

    async fn other_writer(&self, topic: &str, target: &str) -> Result<Option<String>, Failure> {
        table_owners::other_writer(self.0, topic, target).await
    }

    async fn connector(&self) -> Result<Option<String>, Failure> {
        let mut filter = EventFilter::of_group(Some(self.0.group()));
        filter.kinds.push(CONNECTOR_EVENT.to_owned());
        Ok(recent_events(self.0, &filter, 1).await?.pop().map(|event| event.reason))
    }

    async fn earlier_readers(&self) -> Result<Vec<(String, TopicPartition, Interval)>, Failure> {
        table_owners::earlier_readers(self.0).await
    }

    async fn record_initial_rows(&self, topic: &str, table: &TargetTable) -> Result<(), Failure> {
        super::initial_rows::record(self.0, topic, table).await
    }

    async fn record_owners(&self, tables: &[GroupTargetTable]) -> Result<(), Failure> {
        table_owners::record(self.0, tables).await
    }

    async fn note(&self, tables: &[Managed]) -> Result<(), Failure> {
        let mut transaction = self.0.begin_write().await?;
        for Managed { topic, table, exists, .. } in tables {
            let event = EventRow {
                // The event concerns the whole topic, and every topic has partition 0.
                place: TopicPartition::new(topic.as_str(), 0),
                kind: if *exists { USED } else { DROPPED },
                old_offset: None,
                new_offset: None,
                reason: table.clone(),
            };
            write_event(self.0, &mut transaction, &event).await?;
        }
        self.0.finish(transaction).await
    }
}
