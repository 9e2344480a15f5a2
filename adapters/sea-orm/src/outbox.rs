//! Adds events to the outbox through a connection of SeaORM.

use anyhow::anyhow;
use oncesink::handler::{HandlerError, standard};
use oncesink::internal::{event_statement, event_values};
use sea_orm::{ConnectionTrait, DbBackend, Statement};
use serde::Serialize;

/// Adds an event to the outbox, as [`standard::emit`] does.
///
/// # Errors
/// Fails like that function.
pub async fn emit<C: ConnectionTrait>(
    db: &C,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
) -> Result<(), standard::Error> {
    emit_with_headers(db, aggregate_type, aggregate_id, event_type, payload, &[]).await
}

/// Adds an event with headers to the outbox, as [`standard::emit_with_headers`] does.
///
/// # Errors
/// Fails like that function.
pub async fn emit_with_headers<C: ConnectionTrait>(
    db: &C,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
    headers: &[(&str, &str)],
) -> Result<(), standard::Error> {
    let values = event_values(aggregate_type, aggregate_id, event_type, payload, headers)?;
    let backend = db.get_database_backend();
    let insert = match backend {
        #[cfg(feature = "postgres")]
        DbBackend::Postgres => event_statement::<oncesink::postgres::Postgres>(&values),
        #[cfg(feature = "mysql")]
        DbBackend::MySql => event_statement::<oncesink::mysql::Mysql>(&values),
        _ => return Err(anyhow!("this build of oncesink-sea-orm has no outbox for {backend:?}").into()),
    };

    let insert = Statement::from_sql_and_values(backend, insert, values.into_iter().map(Into::into));
    db.execute_raw(insert).await.map(drop).map_err(|error| HandlerError::from(error).into())
}
