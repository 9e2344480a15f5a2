//! The public items of the adapters in e4f16d8a, as a program of that time may use them.

use std::fmt::Debug;

use oncesink::handler::Consumer;
use oncesink::handler::driver::{Driver, DriverDatabase};
use oncesink::handler::standard::Error;
use oncesink::mysql::Mysql;
use oncesink::postgres::Postgres;
use oncesink_sea_orm::{SeaOrm, SeaOrmDatabase};
use oncesink_sqlx::{OutboxConnection, Sqlx};
use sea_orm::{ConnectionTrait, DatabaseConnection, DatabaseTransaction};
use serde::Serialize;
use sqlx::Transaction;

fn is_driver<T: Driver<Database = D, Transaction = Tx>, D, Tx>() {}

fn is_debug<T: Debug>() {}

// oncesink_sqlx

fn sqlx_new<DB: sqlx::Database>(pool: sqlx::Pool<DB>) -> Sqlx<DB> {
    Sqlx::<DB>::new(pool)
}

fn sqlx_drivers() {
    is_driver::<Sqlx<sqlx::Postgres>, Postgres, Transaction<'static, sqlx::Postgres>>();
    is_driver::<Sqlx<sqlx::MySql>, Mysql, Transaction<'static, sqlx::MySql>>();
}

fn sqlx_debug<DB: sqlx::Database>() {
    is_debug::<Sqlx<DB>>();
}

fn sqlx_outbox_connections<'t>(_: &'t ()) {
    fn is<T: OutboxConnection>() {}

    is::<sqlx::PgConnection>();
    is::<sqlx::MySqlConnection>();
    is::<Transaction<'t, sqlx::Postgres>>();
    is::<Transaction<'t, sqlx::MySql>>();
}

async fn sqlx_emit(
    connection: &mut impl OutboxConnection,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
) -> Result<(), Error> {
    oncesink_sqlx::emit(connection, aggregate_type, aggregate_id, event_type, payload).await
}

async fn sqlx_emit_with_headers(
    connection: &mut impl OutboxConnection,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
    headers: &[(&str, &str)],
) -> Result<(), Error> {
    oncesink_sqlx::emit_with_headers(connection, aggregate_type, aggregate_id, event_type, payload, headers)
        .await
}

async fn sqlx_handler(tx: &mut Transaction<'_, sqlx::MySql>, account: i64) -> anyhow::Result<()> {
    oncesink_sqlx::emit(tx, "account", account, "opened", &account).await?;
    Ok(())
}

async fn sqlx_consumer(url: &str, driver: Sqlx<sqlx::MySql>) -> anyhow::Result<()> {
    let consumer = Consumer::with_driver("accounts", "${env:KAFKA}", url, driver);
    Ok(consumer.on("accounts", sqlx_handler).dead_letters().relay("events").migrate().run().await?)
}

// oncesink_sea_orm

fn sea_orm_postgres(db: DatabaseConnection) -> SeaOrm<Postgres> {
    SeaOrm::postgres(db)
}

fn sea_orm_mysql(db: DatabaseConnection) -> SeaOrm<Mysql> {
    SeaOrm::mysql(db)
}

fn sea_orm_drivers() {
    is_driver::<SeaOrm<Postgres>, Postgres, DatabaseTransaction>();
    is_driver::<SeaOrm<Mysql>, Mysql, DatabaseTransaction>();
}

fn sea_orm_debug<D: Debug>() {
    is_debug::<SeaOrm<D>>();
}

fn sea_orm_database<D: SeaOrmDatabase>() {
    fn is<T: DriverDatabase>() {}

    is::<D>();
}

async fn sea_orm_emit<C: ConnectionTrait>(
    db: &C,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
) -> Result<(), Error> {
    oncesink_sea_orm::emit::<C>(db, aggregate_type, aggregate_id, event_type, payload).await
}

async fn sea_orm_emit_with_headers<C: ConnectionTrait>(
    db: &C,
    aggregate_type: &str,
    aggregate_id: impl ToString,
    event_type: &str,
    payload: &(impl Serialize + ?Sized),
    headers: &[(&str, &str)],
) -> Result<(), Error> {
    oncesink_sea_orm::emit_with_headers::<C>(db, aggregate_type, aggregate_id, event_type, payload, headers)
        .await
}

async fn sea_orm_handler(tx: &mut DatabaseTransaction, account: i64) -> anyhow::Result<()> {
    oncesink_sea_orm::emit(tx, "account", account, "opened", &account).await?;
    Ok(())
}

async fn sea_orm_consumer(url: &str, driver: SeaOrm<impl SeaOrmDatabase>) -> anyhow::Result<()> {
    let consumer = Consumer::with_driver("accounts", "${env:KAFKA}", url, driver);
    Ok(consumer.on("accounts", sea_orm_handler).dead_letters().relay("events").migrate().run().await?)
}
