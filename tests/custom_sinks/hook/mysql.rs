//! The bookings sink for MySQL and MariaDB.
//!
//! The sink keeps the default of `Sink::STATEMENTS`, so oncesink guards its transactions against a COMMIT in
//! the hook.

use oncesink::mysql::{Mysql, Tx};
use oncesink::sqlx::{self, AssertSqlSafe, Executor, MySql, QueryBuilder};
use oncesink::{Batch, Failure, Sink, SinkError, Written, async_trait};

use super::bookings::{BookingColumns, Config};

/// The maximum number of rows in one INSERT statement.
const ROWS: usize = 500;

/// A sink that inserts bookings and then runs the configured hook.
pub(crate) struct Bookings(Config);

#[async_trait]
impl Sink<Mysql> for Bookings {
    const KIND: &'static str = "bookings-mysql";
    type Config = Config;

    async fn open(config: Config, _topics: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
        sqlx::query("SELECT 1 FROM bookings, booking_events WHERE false").execute(tx.sql()).await?;
        Ok(Self(config.checked()?))
    }

    fn target(&self, _topic: &str) -> String {
        "bookings".to_owned()
    }

    async fn holds_rows(&self, tx: &mut Tx, _topic: &str) -> Result<bool, SinkError> {
        Ok(sqlx::query_scalar("SELECT EXISTS (SELECT 1 FROM bookings)").fetch_one(tx.sql()).await?)
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        let booked = BookingColumns::from_batch(batch)?;
        for (accounts, cents) in booked.accounts.chunks(ROWS).zip(booked.cents.chunks(ROWS)) {
            let mut insert = QueryBuilder::<MySql>::new("INSERT INTO bookings (account, cents) ");
            insert.push_values(accounts.iter().zip(cents), |mut row, (account, cents)| {
                row.push_bind(account).push_bind(cents);
            });
            insert.build().execute(tx.sql()).await?;
        }

        let hook = tx.sql().execute(AssertSqlSafe(self.0.statement(&booked))).await;
        if !self.0.ignore_errors {
            hook.map_err(|error| {
                Failure::from(error).context("the hook of the connector \"bookings-mysql\"")
            })?;
        }
        let event = "INSERT INTO booking_events VALUES (?, ?)";
        let inserted = sqlx::query(event).bind(booked.len()).bind(booked.sum).execute(tx.sql()).await;
        if !self.0.ignore_errors {
            inserted?;
        }
        Ok(Written::records(booked.accounts.len()))
    }
}
