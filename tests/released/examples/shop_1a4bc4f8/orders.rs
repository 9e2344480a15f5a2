//! A handler that waits for a missing parent and stores a business refusal.

use anyhow::ensure;
use oncesink::handler::standard::{reject, retry};
use oncesink::sqlx::{self, PgConnection};

#[derive(serde::Deserialize)]
pub(crate) struct Order {
    id: i64,
    product: i64,
    units: i32,
}

pub(crate) async fn place(db: &mut PgConnection, order: Order) -> anyhow::Result<()> {
    ensure!(order.units > 0, reject("no_units"));

    let product = sqlx::query("SELECT FROM stock WHERE product = $1").bind(order.product);
    product.fetch_optional(&mut *db).await?.ok_or_else(|| retry("the product has not arrived"))?;

    let take = sqlx::query("UPDATE stock SET units = units - $2 WHERE product = $1 AND units >= $2");
    let taken = take.bind(order.product).bind(order.units).execute(&mut *db).await?;
    let status = if taken.rows_affected() == 1 { "accepted" } else { "sold out" };

    let insert = sqlx::query("INSERT INTO orders VALUES ($1, $2)");
    insert.bind(order.id).bind(status).execute(db).await?;
    Ok(())
}
