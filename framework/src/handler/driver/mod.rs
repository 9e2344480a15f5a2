//! Runs handlers in the transactions of the application's own driver and pool.
//!
//! The crates `oncesink-sqlx` and `oncesink-sea-orm` connect sqlx 0.9 and SeaORM 2. To connect another driver
//! for Postgres or MySQL, implement [`Driver`], and pass it to
//! [`Consumer::with_driver`](super::Consumer::with_driver).

mod classify;
mod connection;
mod store;

use std::error::Error;

use async_trait::async_trait;
#[doc(inline)]
pub use oncesink_sql::internal::driver::{DriverDatabase, ServerError};
use serde::Serialize;

pub(super) use self::classify::classify_for_handler;
pub use self::store::DriverStore;
use super::error::HandlerError;
use super::outbox::{event_statement, event_values};
use super::standard;

/// Any error of a driver or its pool. [`Driver::classify`] receives it and each of its sources.
pub type BoxError = Box<dyn Error + Send + Sync>;

/// Connects a database driver and its pool.
///
/// For each batch, oncesink calls [`begin`](Self::begin), runs its own statements and the handlers, and then
/// calls either [`release`](Self::release) or [`discard`](Self::discard). It sends the COMMIT or ROLLBACK of
/// the batch through [`execute`](Self::execute), so that it can still discard the connection if no reply
/// arrives.
///
/// # Errors
/// Each method returns the driver's error unchanged. It must not retry, because that could repeat a COMMIT.
#[async_trait]
pub trait Driver: Send + Sync + 'static {
    /// The database, which is `oncesink::postgres::Postgres` or `oncesink::mysql::Mysql`.
    type Database: DriverDatabase;

    /// An open transaction that owns its connection. Handlers receive a mutable reference to it.
    type Transaction: Send + 'static;

    /// Takes a connection from the pool, and begins a transaction with a plain BEGIN. The consumer waits
    /// after an error, unless that is a [`Failure::configuration`](crate::Failure::configuration).
    async fn begin(&self) -> Result<Self::Transaction, BoxError>;

    /// Runs statements that are separated by semicolons, without preparing them. It waits for all of them,
    /// ignores their rows, and fails if any of them fails.
    async fn execute(tx: &mut Self::Transaction, script: &str) -> Result<(), BoxError>;

    /// Runs one statement, and returns the first column of each row, if there are any. That column is named
    /// `value`, and has text that is never null. Each parameter is text or null, and its placeholder is in
    /// the syntax of the database.
    async fn query(
        tx: &mut Self::Transaction,
        statement: &str,
        parameters: &[Option<&str>],
    ) -> Result<Vec<String>, BoxError>;

    /// Returns false if the driver knows that its transaction has ended, as sqlx does after a nested `begin`
    /// has failed or was cancelled. That keeps the later calls of a batch from running without our
    /// transaction.
    fn is_open(tx: &Self::Transaction) -> bool {
        let _ = tx;
        true
    }

    /// Commits the transaction, which is empty by now, and returns its connection to the pool.
    async fn release(tx: Self::Transaction) -> Result<(), BoxError>;

    /// Closes the connection without waiting for the server. The pool must never hand it out again, because
    /// it may have an open transaction or a running statement.
    fn discard(tx: Self::Transaction);

    /// Describes an error of this driver, and returns `None` for any other error. It is also called for the
    /// errors that handlers return, and for each of their sources.
    fn classify(error: &(dyn Error + 'static)) -> Option<DriverError>;
}

/// What an error of a driver means.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[allow(clippy::large_enum_variant, reason = "a box would only make drivers longer")]
pub enum DriverError {
    /// The server has rejected a statement. Without a code, the record waits and is retried.
    Server(ServerError),
    /// The connection has failed, or the pool has none. The transaction is retried.
    Connection,
    /// A query that must return a row has found none. This is treated like a violated foreign key.
    NoRow,
    /// The driver cannot encode the value of a parameter. The record is bad.
    InvalidValue,
    /// The driver has refused to send a statement, for example because a parameter is not bound. The record
    /// is tried once more, and its partition then stops.
    InvalidStatement,
}

/// Does the same as [`standard::emit`] in a transaction of the driver `D`, as in
/// `emit::<MyDriver>(tx, "order", id, "placed", &order)`.
///
/// # Errors
/// Fails like that function.
pub async fn emit<D: Driver>(
    tx: &mut D::Transaction,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
) -> Result<(), standard::Error> {
    emit_with_headers::<D>(tx, aggregate_type, aggregate_id, event_type, payload, &[]).await
}

/// Does the same as [`standard::emit_with_headers`] in a transaction of the driver `D`.
///
/// # Errors
/// Fails like that function.
pub async fn emit_with_headers<D: Driver>(
    tx: &mut D::Transaction,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
    headers: &[(&str, &str)],
) -> Result<(), standard::Error> {
    let values = event_values(aggregate_type, aggregate_id, event_type, payload, headers)?;
    let insert = event_statement::<D::Database>(&values);
    let parameters = Vec::from_iter(values.iter().map(|value| Some(value.as_str())));

    classify::register::<D>();
    let inserted = D::query(tx, &insert, &parameters).await;
    inserted.map(drop).map_err(|error| HandlerError::classify(&*error).into())
}
