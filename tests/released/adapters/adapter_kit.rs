//! Runs a driver in the conformance kit, on the Postgres server in `DATABASE_URL`.

use oncesink::handler::Consumer;
use oncesink::testing::Kit;
use oncesink_sqlx::Sqlx;
use sqlx::{PgPool, Postgres, Transaction};

#[derive(serde::Deserialize)]
struct Number {
    n: i64,
}

async fn insert(tx: &mut Transaction<'_, Postgres>, number: Number) -> anyhow::Result<()> {
    sqlx::query("INSERT INTO numbers VALUES ($1)").bind(number.n).execute(&mut **tx).await?;
    Ok(())
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let url = std::env::var("DATABASE_URL")?;
    let connect = |url: String| async move { PgPool::connect(&url).await.map(Sqlx::new) };
    let driver = connect(url.clone()).await?;
    let consumer = Consumer::with_driver("kit", "unused:9092", &url, driver).on("numbers", insert);

    let kit = Kit::postgres().url(&url).driver(connect);
    let kit = kit.schema("CREATE TABLE numbers (n bigint CHECK (n <> -7))").bad(|_| r#"{"n": -7}"#);
    kit.rows("SELECT n FROM numbers").run_consumer(&consumer).await.assert_all_passed();
    Ok(())
}
