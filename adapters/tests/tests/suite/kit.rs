//! Every adapter passes the conformance kit.

use std::convert::Infallible;

use oncesink::handler::Consumer;
use oncesink::handler::driver::DriverStore;
use oncesink::testing::{DriverTarget, Kit, MysqlTarget, PostgresTarget, SqlTarget};
use oncesink_test_support::Servers;

use crate::adapter::{Adapter, on};
use crate::fixture::new_database;

on!(passes_on_postgres: sqlx_postgres, sea_orm_postgres);
on!(passes_on_mysql: sqlx_mysql, sea_orm_mysql);

async fn passes_on_postgres<A: Adapter<Database = oncesink::postgres::Postgres>>() {
    let kit: Kit<DriverTarget<PostgresTarget, A>> = Kit::postgres().driver(connect);
    run(kit.url(Servers::shared().await.postgres().url())).await;
}

async fn passes_on_mysql<A: Adapter<Database = oncesink::mysql::Mysql>>() {
    let kit: Kit<DriverTarget<MysqlTarget, A>> = Kit::mysql().driver(connect);
    run(kit.url(Servers::shared().await.mysql().await.url())).await;
}

async fn connect<A: Adapter>(url: String) -> Result<A, Infallible> {
    Ok(A::connect(&url, 4).await.0)
}

#[derive(serde::Deserialize)]
struct Number {
    n: i64,
}

async fn insert<A: Adapter>(tx: &mut A::Transaction, record: Number) -> anyhow::Result<()> {
    A::run(tx, &format!("INSERT INTO numbers VALUES ({})", record.n)).await
}

async fn run<A: Adapter>(kit: Kit<impl SqlTarget<Store = DriverStore<A>>>) {
    let url = new_database(A::IS_MYSQL).await;
    let (driver, _) = A::connect(&url, 1).await;
    let consumer = Consumer::with_driver("kit", "unused:9092", &url, driver).on("numbers", insert::<A>);

    let kit = kit.schema("CREATE TABLE numbers (n bigint CHECK (n <> -7))").bad(|_| r#"{"n": -7}"#);
    kit.rows("SELECT n FROM numbers").run_consumer(&consumer).await.assert_all_passed();
}
