//! The code that the adapter for SeaORM needs too. It may change in any version.

use std::error::Error;

use oncesink::handler::driver::{DriverError, ServerError};
use sqlx::error::DatabaseError;

/// Reads the fields of a server's error, unless it comes from another kind of database.
pub type ServerErrorReader = fn(&(dyn DatabaseError + 'static)) -> Option<ServerError>;

/// Drops a value that owns a connection of a sqlx pool, and closes that connection at once.
///
/// A transaction gives no access to its `PoolConnection`. When that is dropped, it spawns a task that returns
/// it to the pool. If the task's runtime ends first, sqlx closes the connection and frees its place in the
/// pool. We therefore drop it in a runtime that never runs.
pub fn close_connection_of<T>(owner: T) {
    let Ok(runtime) = tokio::runtime::Builder::new_current_thread().build() else {
        // The pool must not get the connection back, even if that costs it one place.
        return std::mem::forget(owner);
    };

    let context = runtime.enter();
    drop(owner);
    drop(context);
    runtime.shutdown_background();
}

/// Describes an error of sqlx.
pub fn classify(error: &(dyn Error + 'static), read: ServerErrorReader) -> Option<DriverError> {
    // A transparent wrapper hides the sqlx error, and shows only its source.
    if let Some(error) = error.downcast_ref::<Box<dyn DatabaseError>>() {
        return read(&**error).map(DriverError::Server);
    }

    match error.downcast_ref()? {
        sqlx::Error::Database(error) => read(&**error).map(DriverError::Server),
        sqlx::Error::RowNotFound => Some(DriverError::NoRow),
        sqlx::Error::Encode(_) | sqlx::Error::InvalidArgument(_) => Some(DriverError::InvalidValue),
        #[cfg(feature = "mysql")]
        error if oncesink::Failure::of_driver(error).is_invalid_statement() => {
            Some(DriverError::InvalidStatement)
        }
        sqlx::Error::Io(_)
        | sqlx::Error::Tls(_)
        | sqlx::Error::Protocol(_)
        | sqlx::Error::PoolTimedOut
        | sqlx::Error::PoolClosed => Some(DriverError::Connection),
        _ => None,
    }
}

/// Reads an error of Postgres.
#[cfg(feature = "postgres")]
pub fn postgres_error(error: &(dyn DatabaseError + 'static)) -> Option<ServerError> {
    let error = error.try_downcast_ref::<sqlx::postgres::PgDatabaseError>()?;

    let mut fields = ServerError::default();
    fields.message = error.message().to_owned();
    fields.sql_state = Some(error.code().to_owned());
    fields.schema = error.schema().map(str::to_owned);
    fields.table = error.table().map(str::to_owned);
    fields.column = error.column().map(str::to_owned);
    fields.constraint = error.constraint().map(str::to_owned);
    fields.routine = error.routine().map(str::to_owned);
    fields.context = error.r#where().map(str::to_owned);
    fields.has_position = error.position().is_some();
    Some(fields)
}

/// Reads an error of MySQL or MariaDB.
#[cfg(feature = "mysql")]
pub fn mysql_error(error: &(dyn DatabaseError + 'static)) -> Option<ServerError> {
    let error = error.try_downcast_ref::<sqlx::mysql::MySqlDatabaseError>()?;

    let mut fields = ServerError::default();
    fields.message = error.message().to_owned();
    fields.sql_state = error.code().map(str::to_owned);
    fields.number = Some(error.number());
    Some(fields)
}
