//! The bookings sink for Postgres.

use oncesink::postgres::{Postgres, Tx};
use oncesink::sqlx::{self, AssertSqlSafe, Executor};
use oncesink::{Batch, Class, Failure, Sink, SinkError, Written, async_trait};

use super::bookings::{BookingColumns, Config};

/// A sink that inserts bookings and then runs the configured hook.
pub(crate) struct Bookings(Config);

#[async_trait]
impl Sink<Postgres> for Bookings {
    const KIND: &'static str = "bookings";
    type Config = Config;

    async fn open(config: Config, _topics: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
        sqlx::query("SELECT FROM bookings, booking_events WHERE false").execute(tx.sql()).await?;
        Ok(Self(config.checked()?))
    }

    fn target(&self, _topic: &str) -> String {
        "bookings".to_owned()
    }

    async fn holds_rows(&self, tx: &mut Tx, _topic: &str) -> Result<bool, SinkError> {
        Ok(sqlx::query_scalar("SELECT EXISTS (SELECT FROM bookings)").fetch_one(tx.sql()).await?)
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        let booked = BookingColumns::from_batch(batch)?;
        let rows = "INSERT INTO bookings SELECT * FROM UNNEST($1::bigint[], $2::bigint[])";
        sqlx::query(rows).bind(&booked.accounts).bind(&booked.cents).execute(tx.sql()).await?;

        let hook = tx.sql().execute(AssertSqlSafe(self.0.statement(&booked))).await;
        if !self.0.ignore_errors {
            hook.map_err(classify_hook_error)?;
        }
        let event = "INSERT INTO booking_events VALUES ($1, $2)";
        let inserted = sqlx::query(event).bind(booked.len()).bind(booked.sum).execute(tx.sql()).await;
        if !self.0.ignore_errors {
            inserted?;
        }
        Ok(Written::records(booked.accounts.len()))
    }
}

/// Classifies an error of the hook by its SQLSTATE. A RAISE in the procedure means a bad record, and a
/// deadlock is retried. The server rejects a COMMIT in the procedure, which would be retried by default.
/// Retrying cannot fix that, so this connector makes it fatal.
fn classify_hook_error(error: sqlx::Error) -> Failure {
    let mut failure = Failure::from(error).context("the hook of the connector \"bookings\"");
    if failure.sql_state.as_deref() == Some("2D000") {
        failure.class = Class::Fatal;
    }
    failure
}
