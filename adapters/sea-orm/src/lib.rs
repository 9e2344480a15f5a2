//! Runs the handlers of oncesink in the transactions of a SeaORM 2 connection pool, on Postgres and MySQL.
//!
//! ```no_run
//! use oncesink::handler::Consumer;
//! use oncesink_sea_orm::SeaOrm;
//! use sea_orm::{ConnectionTrait, Database, DatabaseTransaction};
//!
//! async fn visit(tx: &mut DatabaseTransaction, _page: String) -> anyhow::Result<()> {
//!     tx.execute_unprepared("UPDATE counters SET visits = visits + 1").await?;
//!     Ok(())
//! }
//!
//! # async fn run() -> anyhow::Result<()> {
//! let url = "postgres://app@localhost/shop";
//! let db = Database::connect(url).await?;
//! let consumer = Consumer::with_driver("visits", "localhost:9092", url, SeaOrm::postgres(db));
//! consumer.on("visits", visit).migrate().run().await?;
//! # Ok(())
//! # }
//! ```

mod outbox;

use std::error::Error;
use std::marker::PhantomData;

use oncesink::handler::driver::{BoxError, Driver, DriverDatabase, DriverError};
use oncesink::{Failure, async_trait};
use oncesink_sqlx::internal::{self, ServerErrorReader};
use sea_orm::{
    ConnectionTrait, DatabaseConnection, DatabaseTransaction, DbBackend, DbErr, QueryResult, RuntimeErr,
    Statement, TransactionError, TransactionTrait,
};

pub use self::outbox::{emit, emit_with_headers};

/// A driver for [`Consumer::with_driver`](oncesink::handler::Consumer::with_driver). Its handlers take
/// `&mut DatabaseTransaction`.
#[derive(Debug)]
pub struct SeaOrm<D> {
    db: DatabaseConnection,
    database: PhantomData<D>,
}

#[cfg(feature = "postgres")]
impl SeaOrm<oncesink::postgres::Postgres> {
    /// Creates a driver that takes a connection from this Postgres pool for each transaction.
    pub fn postgres(db: DatabaseConnection) -> Self {
        Self { db, database: PhantomData }
    }
}

#[cfg(feature = "mysql")]
impl SeaOrm<oncesink::mysql::Mysql> {
    /// Creates a driver that takes a connection from this MySQL or MariaDB pool for each transaction.
    pub fn mysql(db: DatabaseConnection) -> Self {
        Self { db, database: PhantomData }
    }
}

/// A database that both SeaORM and oncesink support, for code that is generic over it.
pub trait SeaOrmDatabase: DriverDatabase {
    /// The name of this database in SeaORM.
    #[doc(hidden)]
    const BACKEND: DbBackend;

    /// Reads the errors of this database.
    #[doc(hidden)]
    const READ_ERROR: ServerErrorReader;
}

#[cfg(feature = "postgres")]
impl SeaOrmDatabase for oncesink::postgres::Postgres {
    const BACKEND: DbBackend = DbBackend::Postgres;
    const READ_ERROR: ServerErrorReader = internal::postgres_error;
}

#[cfg(feature = "mysql")]
impl SeaOrmDatabase for oncesink::mysql::Mysql {
    const BACKEND: DbBackend = DbBackend::MySql;
    const READ_ERROR: ServerErrorReader = internal::mysql_error;
}

#[async_trait]
impl<D: SeaOrmDatabase> Driver for SeaOrm<D> {
    type Database = D;
    type Transaction = DatabaseTransaction;

    async fn begin(&self) -> Result<DatabaseTransaction, BoxError> {
        let backend = self.db.get_database_backend();
        if backend != D::BACKEND {
            let message = format!(
                "the application's pool is for {backend:?}, and its driver for {:?}. Choose SeaOrm::postgres \
                 or SeaOrm::mysql to match the pool",
                D::BACKEND
            );
            return Err(Failure::configuration(message).into());
        }

        Ok(self.db.begin().await?)
    }

    async fn execute(tx: &mut DatabaseTransaction, script: &str) -> Result<(), BoxError> {
        tx.execute_unprepared(script).await?;
        Ok(())
    }

    async fn query(
        tx: &mut DatabaseTransaction,
        statement: &str,
        parameters: &[Option<&str>],
    ) -> Result<Vec<String>, BoxError> {
        let values = parameters.iter().map(|parameter| parameter.map(str::to_owned).into());
        let statement = Statement::from_sql_and_values(D::BACKEND, statement, values);
        tx.query_all_raw(statement).await?.iter().map(first_text).collect()
    }

    async fn release(tx: DatabaseTransaction) -> Result<(), BoxError> {
        Ok(tx.commit().await?)
    }

    fn discard(tx: DatabaseTransaction) {
        internal::close_connection_of(tx);
    }

    /// Neither `RuntimeErr` nor `TransactionError` returns its cause as a source.
    fn classify(error: &(dyn Error + 'static)) -> Option<DriverError> {
        if let Some(TransactionError::Connection(error) | TransactionError::Transaction(error)) =
            error.downcast_ref::<TransactionError<DbErr>>()
        {
            return Self::classify(error);
        }
        match error.downcast_ref::<TransactionError<anyhow::Error>>() {
            Some(TransactionError::Connection(error)) => return Self::classify(error),
            Some(TransactionError::Transaction(error)) => return error.chain().find_map(Self::classify),
            None => {}
        }
        if let Some(RuntimeErr::SqlxError(error)) = error.downcast_ref() {
            return internal::classify(&**error, D::READ_ERROR);
        }

        match error.downcast_ref()? {
            DbErr::Conn(error) | DbErr::Exec(error) | DbErr::Query(error) => Self::classify(error),
            DbErr::ConnectionAcquire(_) => Some(DriverError::Connection),
            DbErr::RecordNotFound(_) | DbErr::RecordNotUpdated => Some(DriverError::NoRow),
            _ => None,
        }
    }
}

/// MySQL reports text as bytes if the connection has a binary collation.
fn first_text(row: &QueryResult) -> Result<String, BoxError> {
    match row.try_get_by_index(0) {
        Ok(text) => Ok(text),
        Err(_) => Ok(String::from_utf8(row.try_get_by_index(0)?)?),
    }
}
