//! Adds events to the outbox in a handler's transaction.

use async_trait::async_trait;
use oncesink_engine::relay::OUTBOX;
use serde::Serialize;

use super::error::HandlerResult;

const COLUMNS: &str = "aggregate_type, aggregate_id, event_type, payload";

/// Adds an event with a JSON payload to the table `oncesink_outbox`. It is published if and only if the
/// handler's record is committed. The aggregate's ID becomes the key of the Kafka record.
///
/// [`Consumer::relay`](super::Consumer::relay) publishes the events. To keep the events of an aggregate in
/// order, call this after you have changed or locked the aggregate's row.
///
/// # Errors
/// Fails if the payload cannot be serialized, or if the database rejects the row.
pub async fn emit(
    connection: &mut impl OutboxConnection,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
) -> HandlerResult {
    let (aggregate_id, payload) = (aggregate_id.to_string(), serde_json::to_string(payload)?);
    Ok(connection.insert_event([aggregate_type, &aggregate_id, event_type, &payload]).await?)
}

/// The connection of a database that has an outbox relay, which is Postgres or MySQL.
#[diagnostic::on_unimplemented(note = "the outbox relay supports Postgres and MySQL")]
#[async_trait]
pub trait OutboxConnection {
    /// Inserts one row.
    #[doc(hidden)]
    async fn insert_event(&mut self, values: [&str; 4]) -> sqlx::Result<()>;
}

#[cfg(feature = "postgres")]
#[async_trait]
impl OutboxConnection for sqlx::PgConnection {
    async fn insert_event(&mut self, values: [&str; 4]) -> sqlx::Result<()> {
        let insert = format!("INSERT INTO {OUTBOX} ({COLUMNS}) VALUES ($1, $2, $3, $4)");
        values.into_iter().fold(sqlx::query(&insert), |query, value| query.bind(value)).execute(self).await?;
        Ok(())
    }
}

#[cfg(feature = "mysql")]
#[async_trait]
impl OutboxConnection for crate::mysql::SqlExecutor {
    async fn insert_event(&mut self, values: [&str; 4]) -> sqlx::Result<()> {
        let insert = format!("INSERT INTO {OUTBOX} ({COLUMNS}) VALUES (?, ?, ?, ?)");
        values.into_iter().fold(sqlx::query(&insert), |query, value| query.bind(value)).execute(self).await?;
        Ok(())
    }
}

#[cfg(feature = "postgres")]
#[async_trait]
impl OutboxConnection for sqlx::Transaction<'_, sqlx::Postgres> {
    async fn insert_event(&mut self, values: [&str; 4]) -> sqlx::Result<()> {
        (**self).insert_event(values).await
    }
}

#[cfg(feature = "mysql")]
#[async_trait]
impl OutboxConnection for crate::mysql::NestedTransaction<'_> {
    async fn insert_event(&mut self, values: [&str; 4]) -> sqlx::Result<()> {
        (**self).insert_event(values).await
    }
}
