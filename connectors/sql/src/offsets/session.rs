//! Lets the same queries run in any kind of transaction.

use oncesink_engine::Failure;

use crate::offsets::{QueryParameter, ResultRow, SqlStore, SqlTransaction};

/// Where queries run.
pub(crate) enum Session<'s, S: SqlStore> {
    /// Each query has its own transaction, so that none stays open while records are read from Kafka.
    Unlocked(&'s S),
    /// The queries run in the transaction of an operator command.
    Locked(&'s mut S::Transaction),
    /// The queries run in a transaction that reads or writes a sink's rows.
    Rows(&'s mut S::Tx),
}

impl<S: SqlStore> Session<'_, S> {
    pub(super) async fn fetch(
        &mut self,
        query: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        match self {
            Self::Locked(transaction) => transaction.fetch(query, values).await,
            Self::Rows(tx) => S::fetch(tx, query, values).await,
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
