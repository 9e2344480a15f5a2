//! A handler that waits for a missing parent, recovers from a SQL error and stores a business refusal.

use anyhow::{Context, bail, ensure};
use oncesink::handler::standard::{reject, retry};
use oncesink::sqlx::{self, Connection, PgConnection};

#[derive(serde::Deserialize)]
pub(crate) struct Order {
    id: i64,
    product: i64,
    units: i32,
}

pub(crate) async fn place(db: &mut PgConnection, order: Order) -> anyhow::Result<()> {
    ensure!(order.units > 0, reject("no_units"));

    let product = sqlx::query("SELECT FROM stock WHERE product = $1").bind(order.product);
    product.fetch_optional(&mut *db).await?.context(retry("the product has not arrived"))?;

    let mut nested = db.begin().await?;
    let take = sqlx::query("UPDATE stock SET units = units - $2 WHERE product = $1");
    let status = match take.bind(order.product).bind(order.units).execute(&mut *nested).await {
        Ok(_) => {
            nested.commit().await?;
            "accepted"
        }
        Err(sqlx::Error::Database(error)) if error.constraint() == Some("in_stock") => {
            nested.rollback().await?;
            "sold out"
        }
        Err(error) => bail!(error),
    };

    let insert = sqlx::query("INSERT INTO orders VALUES ($1, $2)");
    insert.bind(order.id).bind(status).execute(db).await?;
    Ok(())
}
