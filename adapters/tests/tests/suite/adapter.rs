//! What the tests need from a driver besides the trait `Driver`, using that driver's own API.

use std::error::Error;

use oncesink::async_trait;
use oncesink::handler::driver::{BoxError, Driver, DriverError, ServerError};
use oncesink::handler::standard;
use oncesink::mysql::Mysql;
use oncesink::postgres::Postgres;
use oncesink_sea_orm::SeaOrm;
use oncesink_sqlx::Sqlx;
use sea_orm::{ConnectOptions, ConnectionTrait, DatabaseTransaction, DbErr, Statement, TransactionTrait};
use sqlx::pool::PoolOptions;
use sqlx::{Acquire, AssertSqlSafe};

use crate::fixture::cancel;

pub(crate) type SqlxPostgres = Sqlx<sqlx::Postgres>;
pub(crate) type SqlxMysql = Sqlx<sqlx::MySql>;
pub(crate) type SeaOrmPostgres = SeaOrm<Postgres>;
pub(crate) type SeaOrmMysql = SeaOrm<Mysql>;

const HEADERS: &[(&str, &str)] = &[("trace", "a'b")];

#[async_trait]
pub(crate) trait Adapter: Driver + Sized {
    const IS_MYSQL: bool;

    /// Returns two drivers that share a new pool. One is for the consumer, and one for the application.
    async fn connect(url: &str, connections: u32) -> (Self, Self);

    async fn run(tx: &mut Self::Transaction, sql: &str) -> anyhow::Result<()>;

    /// Runs a statement in a nested transaction, which is rolled back if the statement fails.
    async fn run_nested(tx: &mut Self::Transaction, sql: &str) -> anyhow::Result<()>;

    /// Runs statements in a nested transaction, ignores their errors, and commits it. They are separated by
    /// ` | `, and those with the prefix `nested: ` get another level.
    async fn run_within_nested(tx: &mut Self::Transaction, steps: &str) -> anyhow::Result<()>;

    /// Begins a nested transaction, and cancels that.
    async fn cancel_begin(tx: &mut Self::Transaction);

    /// Begins a nested transaction, and cancels its commit.
    async fn cancel_commit(tx: &mut Self::Transaction) -> anyhow::Result<()>;

    /// Runs a statement whose parameters are all zero.
    async fn run_with_zeros(tx: &mut Self::Transaction, sql: &str, parameters: usize) -> anyhow::Result<()>;

    /// Returns the driver's error for a row that does not exist.
    fn no_row() -> anyhow::Error;

    async fn emit(tx: &mut Self::Transaction, text: &str) -> Result<(), standard::Error>;
}

macro_rules! sqlx_adapter {
    ($driver:ty, $is_mysql:expr) => {
        #[async_trait]
        impl Adapter for $driver {
            const IS_MYSQL: bool = $is_mysql;

            async fn connect(url: &str, connections: u32) -> (Self, Self) {
                let pool = PoolOptions::new().max_connections(connections).connect(url).await.unwrap();
                (Self::new(pool.clone()), Self::new(pool))
            }

            async fn run(tx: &mut Self::Transaction, sql: &str) -> anyhow::Result<()> {
                sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut **tx).await?;
                Ok(())
            }

            async fn run_nested(tx: &mut Self::Transaction, sql: &str) -> anyhow::Result<()> {
                let mut nested = tx.begin().await?;
                sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut *nested).await?;
                Ok(nested.commit().await?)
            }

            async fn run_within_nested(tx: &mut Self::Transaction, steps: &str) -> anyhow::Result<()> {
                let mut outer = tx.begin().await?;
                for step in steps.split(" | ") {
                    let Some(sql) = step.strip_prefix("nested: ") else {
                        drop(sqlx::raw_sql(AssertSqlSafe(step)).execute(&mut *outer).await);
                        continue;
                    };
                    if let Ok(mut inner) = outer.begin().await
                        && sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut *inner).await.is_ok()
                    {
                        drop(inner.commit().await);
                    }
                }
                Ok(outer.commit().await?)
            }

            async fn cancel_begin(tx: &mut Self::Transaction) {
                while !cancel(tx.begin()).await {}
            }

            async fn cancel_commit(tx: &mut Self::Transaction) -> anyhow::Result<()> {
                while !cancel(tx.begin().await?.commit()).await {}
                Ok(())
            }

            async fn run_with_zeros(
                tx: &mut Self::Transaction,
                sql: &str,
                parameters: usize,
            ) -> anyhow::Result<()> {
                let mut query = sqlx::query(AssertSqlSafe(sql));
                for _ in 0..parameters {
                    query = query.bind(0_i64);
                }
                query.execute(&mut **tx).await?;
                Ok(())
            }

            fn no_row() -> anyhow::Error {
                sqlx::Error::RowNotFound.into()
            }

            async fn emit(tx: &mut Self::Transaction, text: &str) -> Result<(), standard::Error> {
                oncesink_sqlx::emit_with_headers(tx, "order", text, "placed", text, HEADERS).await
            }
        }
    };
}

sqlx_adapter!(SqlxPostgres, false);
sqlx_adapter!(SqlxMysql, true);

macro_rules! sea_orm_adapter {
    ($driver:ty, $constructor:ident, $is_mysql:expr) => {
        #[async_trait]
        impl Adapter for $driver {
            const IS_MYSQL: bool = $is_mysql;

            async fn connect(url: &str, connections: u32) -> (Self, Self) {
                let mut options = ConnectOptions::new(url);
                options.max_connections(connections);
                let db = sea_orm::Database::connect(options).await.unwrap();
                (Self::$constructor(db.clone()), Self::$constructor(db))
            }

            async fn run(tx: &mut DatabaseTransaction, sql: &str) -> anyhow::Result<()> {
                tx.execute_unprepared(sql).await?;
                Ok(())
            }

            async fn run_nested(tx: &mut DatabaseTransaction, sql: &str) -> anyhow::Result<()> {
                let sql = sql.to_owned();
                tx.transaction(|nested| Box::pin(async move { nested.execute_unprepared(&sql).await }))
                    .await?;
                Ok(())
            }

            async fn run_within_nested(tx: &mut DatabaseTransaction, steps: &str) -> anyhow::Result<()> {
                let mut outer = tx.begin().await?;
                for step in steps.split(" | ") {
                    match step.strip_prefix("nested: ") {
                        Some(sql) => drop(Self::run_nested(&mut outer, sql).await),
                        None => drop(Self::run(&mut outer, step).await),
                    }
                }
                Ok(outer.commit().await?)
            }

            async fn cancel_begin(tx: &mut DatabaseTransaction) {
                while !cancel(tx.begin()).await {}
            }

            async fn cancel_commit(tx: &mut DatabaseTransaction) -> anyhow::Result<()> {
                while !cancel(tx.begin().await?.commit()).await {}
                Ok(())
            }

            async fn run_with_zeros(
                tx: &mut DatabaseTransaction,
                sql: &str,
                parameters: usize,
            ) -> anyhow::Result<()> {
                let zeros = vec![sea_orm::Value::from(0_i64); parameters];
                tx.execute_raw(Statement::from_sql_and_values(tx.get_database_backend(), sql, zeros)).await?;
                Ok(())
            }

            fn no_row() -> anyhow::Error {
                DbErr::RecordNotUpdated.into()
            }

            async fn emit(tx: &mut DatabaseTransaction, text: &str) -> Result<(), standard::Error> {
                oncesink_sea_orm::emit_with_headers(tx, "order", text, "placed", text, HEADERS).await
            }
        }
    };
}

sea_orm_adapter!(SeaOrmPostgres, postgres, false);
sea_orm_adapter!(SeaOrmMysql, mysql, true);

/// A driver that never reports the code of an error. Diesel does that for most errors.
pub(crate) struct WithoutCodes<A>(A);

#[derive(Debug)]
struct ErrorWithoutCode(String);

impl std::fmt::Display for ErrorWithoutCode {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl Error for ErrorWithoutCode {}

fn without_code<A: Driver>(error: BoxError) -> BoxError {
    match anyhow::Chain::new(&*error).find_map(A::classify) {
        Some(DriverError::Server(error)) => Box::new(ErrorWithoutCode(error.message)),
        _ => error,
    }
}

fn without_code_in_anyhow<A: Driver>(error: anyhow::Error) -> anyhow::Error {
    match error.chain().find_map(A::classify) {
        Some(DriverError::Server(error)) => ErrorWithoutCode(error.message).into(),
        _ => error,
    }
}

#[async_trait]
impl<A: Driver> Driver for WithoutCodes<A> {
    type Database = A::Database;
    type Transaction = A::Transaction;

    async fn begin(&self) -> Result<A::Transaction, BoxError> {
        self.0.begin().await
    }

    async fn execute(tx: &mut A::Transaction, script: &str) -> Result<(), BoxError> {
        A::execute(tx, script).await.map_err(without_code::<A>)
    }

    async fn query(
        tx: &mut A::Transaction,
        sql: &str,
        values: &[Option<&str>],
    ) -> Result<Vec<String>, BoxError> {
        A::query(tx, sql, values).await.map_err(without_code::<A>)
    }

    async fn release(tx: A::Transaction) -> Result<(), BoxError> {
        A::release(tx).await
    }

    fn discard(tx: A::Transaction) {
        A::discard(tx);
    }

    fn classify(error: &(dyn Error + 'static)) -> Option<DriverError> {
        let mut fields = ServerError::default();
        fields.message = error.downcast_ref::<ErrorWithoutCode>()?.0.clone();
        Some(DriverError::Server(fields))
    }
}

#[async_trait]
impl<A: Adapter> Adapter for WithoutCodes<A> {
    const IS_MYSQL: bool = A::IS_MYSQL;

    async fn connect(url: &str, connections: u32) -> (Self, Self) {
        let (one, other) = A::connect(url, connections).await;
        (Self(one), Self(other))
    }

    async fn run(tx: &mut A::Transaction, sql: &str) -> anyhow::Result<()> {
        A::run(tx, sql).await.map_err(without_code_in_anyhow::<A>)
    }

    async fn run_nested(tx: &mut A::Transaction, sql: &str) -> anyhow::Result<()> {
        A::run_nested(tx, sql).await.map_err(without_code_in_anyhow::<A>)
    }

    async fn run_within_nested(tx: &mut A::Transaction, steps: &str) -> anyhow::Result<()> {
        A::run_within_nested(tx, steps).await.map_err(without_code_in_anyhow::<A>)
    }

    async fn cancel_begin(tx: &mut A::Transaction) {
        A::cancel_begin(tx).await;
    }

    async fn cancel_commit(tx: &mut A::Transaction) -> anyhow::Result<()> {
        A::cancel_commit(tx).await.map_err(without_code_in_anyhow::<A>)
    }

    async fn run_with_zeros(tx: &mut A::Transaction, sql: &str, parameters: usize) -> anyhow::Result<()> {
        A::run_with_zeros(tx, sql, parameters).await.map_err(without_code_in_anyhow::<A>)
    }

    fn no_row() -> anyhow::Error {
        A::no_row()
    }

    async fn emit(tx: &mut A::Transaction, text: &str) -> Result<(), standard::Error> {
        oncesink::handler::driver::emit_with_headers::<Self>(tx, "order", text, "placed", text, HEADERS).await
    }
}

pub(crate) type UncodedPostgres = WithoutCodes<SqlxPostgres>;
pub(crate) type UncodedMysql = WithoutCodes<SqlxMysql>;

/// `on!(name: sqlx_postgres, sea_orm_mysql)` runs the generic function `name` with these adapters. `all`
/// stands for the four that we ship.
macro_rules! on {
    ($test:ident: all $(, $more:ident)*) => {
        $crate::adapter::on!($test: sqlx_postgres, sqlx_mysql, sea_orm_postgres, sea_orm_mysql $(, $more)*);
    };
    ($test:ident: $($adapter:ident),+) => {
        mod $test {$(
            #[tokio::test(flavor = "multi_thread")]
            async fn $adapter() {
                super::$test::<$crate::adapter::on!(@$adapter)>().await;
            }
        )+}
    };
    (@sqlx_postgres) => { $crate::adapter::SqlxPostgres };
    (@sqlx_mysql) => { $crate::adapter::SqlxMysql };
    (@sea_orm_postgres) => { $crate::adapter::SeaOrmPostgres };
    (@sea_orm_mysql) => { $crate::adapter::SeaOrmMysql };
    (@uncoded_postgres) => { $crate::adapter::UncodedPostgres };
    (@uncoded_mysql) => { $crate::adapter::UncodedMysql };
}
pub(crate) use on;
