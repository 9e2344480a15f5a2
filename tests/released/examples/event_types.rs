//! A handler for a topic with several types of events, which the header `type` names. Create the table
//! `orders (id bigint)`, and set the variables `KAFKA` and `DATABASE_URL`.

use anyhow::{Context, bail};
use oncesink::decode::Decode;
use oncesink::handler::standard::reject;
use oncesink::handler::{Consumer, ConsumerError, Event, Raw};
use oncesink::postgres::Postgres;
use oncesink::sqlx::{self, PgConnection};

#[derive(serde::Deserialize)]
struct Order {
    id: i64,
}

#[derive(serde::Deserialize)]
struct Cancellation {
    order: String,
}

async fn dispatch(db: &mut PgConnection, event: Event<Raw>) -> anyhow::Result<()> {
    match event.headers().last("type") {
        Some(b"placed") => place(db, event.record().decode()?).await,
        Some(b"cancelled") => cancel(db, event.record().decode()?).await,
        _ => bail!(reject("unknown_type")),
    }
}

async fn place(db: &mut PgConnection, order: Order) -> anyhow::Result<()> {
    sqlx::query("INSERT INTO orders VALUES ($1)").bind(order.id).execute(db).await?;
    Ok(())
}

async fn cancel(db: &mut PgConnection, cancellation: Cancellation) -> anyhow::Result<()> {
    let id: i64 = cancellation.order.parse().context(reject("bad_id"))?;

    sqlx::query("DELETE FROM orders WHERE id = $1").bind(id).execute(db).await?;
    Ok(())
}

pub(crate) fn consumer(brokers: &str, url: &str, topic: &str) -> Consumer<Postgres> {
    let consumer = Consumer::postgres("orders", brokers, url).option("writers", 4);
    consumer.on(topic, dispatch).dead_letters().migrate()
}

#[tokio::main]
async fn main() -> Result<(), ConsumerError> {
    consumer("${env:KAFKA}", "${env:DATABASE_URL}", "order-events").run().await
}
