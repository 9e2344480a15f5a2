//! Lets the same queries run in any kind of transaction.

use async_trait::async_trait;
use oncesink_engine::Failure;

use crate::offsets::{Dialect, OwnTables, QueryParameter, ResultRow, SqlStore, SqlTransaction};

/// Where queries run.
pub(crate) enum Session<'s> {
    /// Each query has its own transaction, so that none stays open while records are read from Kafka.
    Unlocked(&'s dyn OwnTables),
    /// The queries run in the transaction of an operator command.
    Locked(&'s mut dyn SqlTransaction),
    /// The queries run in a transaction that reads or writes a sink's rows.
    Rows(Box<dyn RowsTransaction + 's>),
}

/// The transaction of a sink's rows, without the type of its store.
#[async_trait]
pub(crate) trait RowsTransaction: Send {
    fn dialect(&self) -> &'static Dialect;
    async fn fetch(&mut self, query: &str, values: &[QueryParameter<'_>]) -> Result<Vec<ResultRow>, Failure>;
}

struct TypedRowsTransaction<'s, S: SqlStore>(&'s mut S::Tx);

#[async_trait]
impl<S: SqlStore> RowsTransaction for TypedRowsTransaction<'_, S> {
    fn dialect(&self) -> &'static Dialect {
        S::DIALECT
    }

    async fn fetch(&mut self, query: &str, values: &[QueryParameter<'_>]) -> Result<Vec<ResultRow>, Failure> {
        S::fetch(self.0, query, values).await
    }
}

impl<'s> Session<'s> {
    pub(crate) fn with_rows<S: SqlStore>(tx: &'s mut S::Tx) -> Self {
        Self::Rows(Box::new(TypedRowsTransaction::<S>(tx)))
    }

    pub(super) fn dialect(&self) -> &'static Dialect {
        match self {
            Self::Unlocked(store) => store.dialect(),
            Self::Locked(transaction) => transaction.dialect(),
            Self::Rows(tx) => tx.dialect(),
        }
    }

    pub(super) async fn fetch(
        &mut self,
        query: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        match self {
            Self::Locked(transaction) => transaction.fetch(query, values).await,
            Self::Rows(tx) => tx.fetch(query, values).await,
            Self::Unlocked(store) => {
                let mut transaction = store.begin_read().await?;
                transaction.forbid_hidden_rows().await?;
                let rows = transaction.fetch(query, values).await?;
                store.finish(transaction).await?;
                Ok(rows)
            }
        }
    }

    /// Counts the rows of a table that meet a condition.
    pub(super) async fn count(
        &mut self,
        table: &str,
        condition: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<u64, Failure> {
        let rows = self.fetch(&format!("SELECT count(*) FROM {table} WHERE {condition}"), values).await?;
        Ok(rows.first().map(|row| row.int(0)).transpose()?.unwrap_or(0).unsigned_abs())
    }
}
