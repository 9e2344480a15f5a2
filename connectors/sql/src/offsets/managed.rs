//! Statements that make and extend the tables of a sink, and the events that say which of these tables are in use.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::store::EventRow;
use oncesink_engine::tables::{Alteration, FilledTable, Managed, TableOwners, Tables};
use oncesink_engine::{Failure, TopicPartition};

use super::events::write_event;
use super::{SqlStore, SqlTransaction, table_owners};

/// Short, since everybody else who wants the table queues behind an ALTER that waits.
const LOCK_MAX: Duration = Duration::from_secs(2);

/// Kinds of events; their reason is the table's name.
const USED: &str = "table_used";
const DROPPED: &str = "table_dropped";

/// What a database has of its own for that.
#[async_trait]
pub trait Alters: SqlTransaction {
    /// Shuts out others who ask for this name, until the transaction ends, or its session.
    async fn lock_name(&mut self, table: &str) -> Result<(), Failure>;

    /// See [`Tables::forbids`].
    async fn forbids(&mut self, alteration: &Alteration) -> Result<Option<String>, Failure>;

    /// Returns an [identity](super::table_id) that survives a rename, or `None` if there is no such table.
    /// The name has the form that messages use.
    async fn table_id(&mut self, table: &str) -> Result<Option<String>, Failure> {
        let _ = table;
        Ok(None)
    }

    /// Makes the following statements fail if the database would hide rows from them.
    async fn forbid_hidden_rows(&mut self) -> Result<(), Failure> {
        Ok(())
    }

    /// Returns the fix for a statement that failed, if the database's message does not name one.
    fn advice(_failure: &Failure) -> Option<&'static str> {
        None
    }
}

/// The [`Tables`] of a store.
pub struct SqlTables<'s, S>(pub &'s S);

impl<S: SqlStore> SqlTables<'_, S> {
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
impl<S: SqlStore<Transaction: Alters>> Tables for SqlTables<'_, S> {
    async fn alter(&self, alteration: &Alteration) -> Result<(), Failure> {
        let mut transaction = self.0.patient(LOCK_MAX).await?;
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

    async fn forbids(&self, alteration: &Alteration) -> Result<Option<String>, Failure> {
        self.0.reading().await?.forbids(alteration).await
    }

    async fn in_use(&self) -> Result<Vec<(String, String)>, Failure> {
        let mut transaction = self.0.reading().await?;
        let used = self.used(&mut transaction).await?;
        self.0.finish(transaction).await?;
        Ok(used)
    }

    async fn owners(&self, configured: &[(String, String)]) -> Result<TableOwners, Failure> {
        table_owners::owners(self.0, configured).await
    }

    async fn record_owners(&self, tables: &[FilledTable]) -> Result<(), Failure> {
        table_owners::record(self.0, tables).await
    }

    async fn note(&self, tables: &[Managed]) -> Result<(), Failure> {
        let mut transaction = self.0.writing().await?;
        for Managed { topic, table, exists, .. } in tables {
            let event = EventRow {
                // It is of the whole topic, which has this partition in any case.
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
