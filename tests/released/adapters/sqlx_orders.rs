//! The smallest consumer on a sqlx 0.9 pool. It needs `KAFKA`, `DATABASE_URL` and a table `orders`.

use oncesink::handler::Consumer;
use oncesink_sqlx::Sqlx;
use sqlx::{PgPool, Postgres, Transaction};

#[derive(serde::Deserialize)]
struct Order {
    id: i64,
    cents: i64,
}

async fn place(tx: &mut Transaction<'_, Postgres>, order: Order) -> anyhow::Result<()> {
    let insert = sqlx::query("INSERT INTO orders (id, cents) VALUES ($1, $2)");
    insert.bind(order.id).bind(order.cents).execute(&mut **tx).await?;
    Ok(())
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let url = std::env::var("DATABASE_URL")?;
    let pool = PgPool::connect(&url).await?;
    let consumer = Consumer::with_driver("orders", "${env:KAFKA}", &url, Sqlx::new(pool.clone()));
    Ok(consumer.on("orders", place).migrate().run().await?)
}
