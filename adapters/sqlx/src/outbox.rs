//! Adds events to the outbox through a connection of sqlx 0.9.

use oncesink::async_trait;
use oncesink::handler::{HandlerError, standard};
use oncesink::internal::{event_statement, event_values};
use serde::Serialize;
use sqlx::{AssertSqlSafe, Transaction};

/// Adds an event to the outbox, as [`standard::emit`] does.
///
/// # Errors
/// Fails like that function.
pub async fn emit(
    connection: &mut impl OutboxConnection,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
) -> Result<(), standard::Error> {
    emit_with_headers(connection, aggregate_type, aggregate_id, event_type, payload, &[]).await
}

/// Adds an event with headers to the outbox, as [`standard::emit_with_headers`] does.
///
/// # Errors
/// Fails like that function.
pub async fn emit_with_headers(
    connection: &mut impl OutboxConnection,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
    headers: &[(&str, &str)],
) -> Result<(), standard::Error> {
    let values = event_values(aggregate_type, aggregate_id, event_type, payload, headers)?;
    connection.insert_event(&values).await.map_err(|error| HandlerError::from(error).into())
}

/// A connection or a transaction of Postgres or MySQL.
#[async_trait]
pub trait OutboxConnection {
    /// Inserts one row.
    #[doc(hidden)]
    async fn insert_event(&mut self, values: &[String]) -> sqlx::Result<()>;
}

/// A cached statement saves a round trip, but does not work behind every pooler. It is safe where the
/// application caches its own.
#[cfg(feature = "postgres")]
fn has_cached_statements(connection: &sqlx::PgConnection) -> bool {
    sqlx::Connection::cached_statements_size(connection) > 0
}

macro_rules! outbox_connection {
    ($connection:ty, $sqlx:ty, $oncesink:ty, $may_cache:expr) => {
        #[async_trait]
        impl OutboxConnection for $connection {
            async fn insert_event(&mut self, values: &[String]) -> sqlx::Result<()> {
                let insert = sqlx::query(AssertSqlSafe(event_statement::<$oncesink>(values)));
                let may_cache: fn(&Self) -> bool = $may_cache;
                let insert = insert.persistent(may_cache(self));
                values.iter().fold(insert, |insert, value| insert.bind(value)).execute(self).await?;
                Ok(())
            }
        }

        #[async_trait]
        impl OutboxConnection for Transaction<'_, $sqlx> {
            async fn insert_event(&mut self, values: &[String]) -> sqlx::Result<()> {
                (**self).insert_event(values).await
            }
        }
    };
}

#[cfg(feature = "postgres")]
outbox_connection!(sqlx::PgConnection, sqlx::Postgres, oncesink::postgres::Postgres, has_cached_statements);
#[cfg(feature = "mysql")]
outbox_connection!(sqlx::MySqlConnection, sqlx::MySql, oncesink::mysql::Mysql, |_| true);
