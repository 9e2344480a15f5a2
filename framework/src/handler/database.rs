//! The databases that handlers can write to.

use oncesink_engine::OperableStore;

/// A store that gives handlers a connection. It is implemented for Postgres, MySQL and SQLite.
pub trait HandlerDatabase: OperableStore {
    /// The type of a handler's first parameter.
    type Connection: Send + 'static;

    /// Returns the connection of an open transaction.
    fn connection(tx: &mut Self::Tx) -> &mut Self::Connection;
}

#[cfg(feature = "postgres")]
impl HandlerDatabase for crate::postgres::Postgres {
    type Connection = sqlx::PgConnection;

    fn connection(tx: &mut Self::Tx) -> &mut Self::Connection {
        tx.sql()
    }
}

#[cfg(feature = "mysql")]
impl HandlerDatabase for crate::mysql::Mysql {
    type Connection = crate::mysql::SqlExecutor;

    fn connection(tx: &mut Self::Tx) -> &mut Self::Connection {
        tx.sql()
    }
}

#[cfg(feature = "sqlite")]
impl HandlerDatabase for crate::sqlite::Sqlite {
    type Connection = sqlx::SqliteConnection;

    fn connection(tx: &mut Self::Tx) -> &mut Self::Connection {
        tx.sql()
    }
}
