//! The recipes of the guide to handlers. They are compiled in this workspace, because the command does not
//! need OpenTelemetry.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{anyhow, ensure};
use oncesink::handler::standard::{after_commit, retry_for};
use oncesink::handler::{Consumer, ConsumerError, Event};
use oncesink::sqlx::{self, Connection, PgConnection};
use tokio::time::timeout;
use tracing::Instrument;
use tracing_opentelemetry::OpenTelemetrySpanExt;

#[derive(serde::Deserialize)]
struct Order {
    id: i64,
    product: i64,
}

/// The rendered pages of orders.
#[derive(Clone, Default)]
pub struct Cache(Arc<Mutex<HashMap<i64, String>>>);

impl Cache {
    async fn remove(&self, id: i64) -> anyhow::Result<Option<String>> {
        Ok(self.0.lock().map_err(|_| anyhow!("the cache is unusable"))?.remove(&id))
    }
}

async fn place(db: &mut PgConnection, order: Order) -> anyhow::Result<()> {
    let product = sqlx::query("SELECT FROM stock WHERE product = $1").bind(order.product);
    let product = product.fetch_optional(&mut *db).await?;
    ensure!(product.is_some(), retry_for(Duration::from_secs(600), "no_product"));

    sqlx::query("INSERT INTO orders VALUES ($1)").bind(order.id).execute(db).await?;
    Ok(())
}

async fn place_all(db: &mut PgConnection, orders: Vec<Order>) -> anyhow::Result<()> {
    let ids = Vec::from_iter(orders.iter().map(|order| order.id));
    let products = Vec::from_iter(orders.iter().map(|order| order.product));

    let insert = sqlx::query("INSERT INTO orders (id, product) SELECT * FROM unnest($1, $2)");
    insert.bind(ids).bind(products).execute(db).await?;
    Ok(())
}

async fn reserve(db: &mut PgConnection, order: Order) -> anyhow::Result<()> {
    let insert = sqlx::query("INSERT INTO reservations VALUES ($1)").bind(order.product);

    let mut nested = db.begin().await?;
    match timeout(Duration::from_secs(1), insert.execute(&mut *nested)).await? {
        Ok(_) => nested.commit().await?,
        Err(sqlx::Error::Database(error)) if error.is_unique_violation() => nested.rollback().await?,
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

async fn cancel(db: &mut PgConnection, order: Order, cache: &Cache) -> anyhow::Result<()> {
    sqlx::query("DELETE FROM orders WHERE id = $1").bind(order.id).execute(db).await?;

    let cache = cache.clone();
    after_commit(async move {
        cache.remove(order.id).await?;
        Ok(())
    });
    Ok(())
}

async fn traced(db: &mut PgConnection, order: Event<Order>) -> anyhow::Result<()> {
    let mut headers = HashMap::new();
    for (name, value) in order.headers().iter() {
        headers.insert(name.into_owned(), String::from_utf8_lossy(value.unwrap_or_default()).into_owned());
    }

    let span = tracing::info_span!("place", offset = order.offset());
    let _ = span.set_parent(opentelemetry::global::get_text_map_propagator(|it| it.extract(&headers)));
    place(db, order.value).instrument(span).await
}

/// Handles orders and their cancellations until the process is stopped.
pub async fn run(cache: Cache) -> Result<(), ConsumerError> {
    let consumer = Consumer::postgres("orders", "${env:KAFKA}", "${env:DATABASE_URL}").state(cache);
    let consumer = consumer.on_batch("imports", place_all).on("reservations", reserve);
    consumer.on("orders", traced).on("cancellations", cancel).dead_letters().run().await
}
