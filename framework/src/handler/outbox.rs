//! Adds events to the outbox in a handler's transaction.

use async_trait::async_trait;
use oncesink_engine::internal::custom_sink;
use oncesink_engine::relay::OUTBOX;
use serde::Serialize;
use serde_json::Map;
use sqlx::AssertSqlSafe;

use super::context::QUALIFIED_OUTBOX;
use super::driver::DriverDatabase;
use super::error::HandlerError;
use super::standard::Error;

const COLUMNS: [&str; 5] = ["aggregate_type", "aggregate_id", "event_type", "payload", "headers"];
/// The relay sets these headers itself.
const RESERVED_HEADERS: [&str; 2] = ["id", "type"];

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
) -> Result<(), Error> {
    emit_with_headers(connection, aggregate_type, aggregate_id, event_type, payload, &[]).await
}

/// Does the same as [`emit`], and gives the Kafka record these headers, such as `traceparent`. Each header is
/// a name and a value.
///
/// # Errors
/// Fails like [`emit`]. If a name occurs twice, or is `id` or `type`, the error stops the partition.
pub async fn emit_with_headers(
    connection: &mut impl OutboxConnection,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
    headers: &[(&str, &str)],
) -> Result<(), Error> {
    let values = event_values(aggregate_type, aggregate_id, event_type, payload, headers)?;
    let values = Vec::from_iter(values.iter().map(String::as_str));
    Ok(connection.insert_event(&values).await?)
}

/// Returns the values of an event's row, in the order of its columns.
///
/// # Errors
/// Fails if the payload cannot be serialized, or if a header is invalid.
pub fn event_values(
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
    headers: &[(&str, &str)],
) -> Result<Vec<String>, Error> {
    let payload = serde_json::to_string(payload).map_err(HandlerError::from)?;
    let mut values =
        vec![aggregate_type.to_owned(), aggregate_id.to_string(), event_type.to_owned(), payload];

    // An outbox needs the column `headers` only if an event has some.
    values.extend(headers_as_json(headers)?);
    Ok(values)
}

/// Returns the value of the column `headers`. A mistake is reported here, because it would stop the relay.
fn headers_as_json(headers: &[(&str, &str)]) -> Result<Option<String>, Error> {
    let invalid = |message: String| Error(Box::new(custom_sink::failed(message).into()));

    let mut object = Map::new();
    for (name, value) in headers {
        if RESERVED_HEADERS.contains(name) {
            return Err(invalid(format!(
                "the handler emitted the header {name:?}, which the relay sets itself. Give it another name"
            )));
        }
        if object.insert((*name).to_owned(), (*value).into()).is_some() {
            return Err(invalid(format!("the handler emitted the header {name:?} twice. Pass it only once")));
        }
    }
    Ok((!object.is_empty()).then(|| serde_json::Value::Object(object).to_string()))
}

/// The connection of a database that has an outbox relay, which is Postgres or MySQL.
#[diagnostic::on_unimplemented(
    note = "the outbox relay supports Postgres and MySQL",
    note = "with your own driver, use the `emit` of its adapter or `oncesink::handler::driver::emit`"
)]
#[async_trait]
pub trait OutboxConnection {
    /// Inserts one row. The last value, which is the headers, can be left out.
    #[doc(hidden)]
    async fn insert_event(&mut self, values: &[&str]) -> sqlx::Result<()>;
}

/// Returns the statement with which an application's driver inserts the result of [`event_values`].
pub fn event_statement<D: DriverDatabase>(values: &[String]) -> String {
    insert_statement(&D::EVENT_PARAMETERS[..values.len()])
}

fn insert_statement(parameters: &[&str]) -> String {
    let qualified = QUALIFIED_OUTBOX.try_with(Clone::clone).ok().flatten();
    format!(
        "INSERT INTO {} ({}) VALUES ({})",
        qualified.as_deref().unwrap_or(OUTBOX),
        COLUMNS[..parameters.len()].join(", "),
        parameters.join(", ")
    )
}

#[cfg(feature = "postgres")]
#[async_trait]
impl OutboxConnection for sqlx::PgConnection {
    async fn insert_event(&mut self, values: &[&str]) -> sqlx::Result<()> {
        let insert = insert_statement(&["$1", "$2", "$3", "$4", "$5::jsonb"][..values.len()]);
        values
            .iter()
            .fold(sqlx::query(AssertSqlSafe(insert)), |query, value| query.bind(*value))
            .execute(self)
            .await?;
        Ok(())
    }
}

#[cfg(feature = "mysql")]
#[async_trait]
impl OutboxConnection for crate::mysql::SqlExecutor {
    async fn insert_event(&mut self, values: &[&str]) -> sqlx::Result<()> {
        let insert = insert_statement(&["?"; COLUMNS.len()][..values.len()]);
        values
            .iter()
            .fold(sqlx::query(AssertSqlSafe(insert)), |query, value| query.bind(*value))
            .execute(self)
            .await?;
        Ok(())
    }
}

#[cfg(feature = "postgres")]
#[async_trait]
impl OutboxConnection for sqlx::Transaction<'_, sqlx::Postgres> {
    async fn insert_event(&mut self, values: &[&str]) -> sqlx::Result<()> {
        (**self).insert_event(values).await
    }
}

#[cfg(feature = "mysql")]
#[async_trait]
impl OutboxConnection for crate::mysql::NestedTransaction<'_> {
    async fn insert_event(&mut self, values: &[&str]) -> sqlx::Result<()> {
        (**self).insert_event(values).await
    }
}
