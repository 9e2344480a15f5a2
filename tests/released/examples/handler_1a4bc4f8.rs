//! Inserts each order of the topic `orders` into Postgres exactly once.

use oncesink::handler::{Consumer, ConsumerError};
use oncesink::sqlx::{self, PgConnection};

#[derive(serde::Deserialize)]
struct Order {
    id: i64,
    cents: i64,
}

async fn place(db: &mut PgConnection, order: Order) -> anyhow::Result<()> {
    let insert = sqlx::query("INSERT INTO orders (id, cents) VALUES ($1, $2)");
    insert.bind(order.id).bind(order.cents).execute(db).await?;
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), ConsumerError> {
    let consumer = Consumer::postgres("orders", "${env:KAFKA}", "${env:DATABASE_URL}");
    consumer.on("orders", place).migrate().run().await
}
