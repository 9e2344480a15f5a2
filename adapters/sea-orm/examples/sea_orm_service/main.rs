//! A service on SeaORM 2 and the `prometheus` crate that applies payments exactly once, on Postgres or MySQL.
//!
//! Create the topics `payments` and `balances`, and this table:
//!
//! ```sql
//! CREATE TABLE accounts (id bigint PRIMARY KEY, cents bigint NOT NULL);
//! ```
//!
//! Then set `KAFKA` and `DATABASE_URL`, and run `cargo run --example sea_orm_service`.

mod account;

use anyhow::ensure;
use axum::Router;
use axum::http::StatusCode;
use axum::routing::get;
use oncesink::handler::Consumer;
use oncesink::handler::standard::reject;
use oncesink::prometheus::Exporter;
use oncesink_sea_orm::{SeaOrm, SeaOrmDatabase, emit};
use prometheus::{TextEncoder, register_int_counter};
use sea_orm::{Database, DatabaseTransaction};
use tokio::net::TcpListener;

#[derive(serde::Deserialize)]
struct Payment {
    account: i64,
    cents: u32,
}

async fn pay(tx: &mut DatabaseTransaction, payment: Payment) -> anyhow::Result<()> {
    let balance = account::debit(tx, payment.account, payment.cents.into()).await?;
    ensure!(balance >= 0, reject("insufficient_funds"));
    emit(tx, "account", payment.account, "debited", &balance).await?;
    Ok(())
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    serve_metrics().await?;

    let url = std::env::var("DATABASE_URL")?;
    let db = Database::connect(&url).await?;
    if url.starts_with("mysql:") {
        consume(&url, SeaOrm::mysql(db)).await
    } else {
        consume(&url, SeaOrm::postgres(db)).await
    }
}

async fn consume(url: &str, driver: SeaOrm<impl SeaOrmDatabase>) -> anyhow::Result<()> {
    let consumer = Consumer::with_driver("payments", "${env:KAFKA}", url, driver);
    Ok(consumer.on("payments", pay).dead_letters().relay("balances").migrate().run().await?)
}

/// Serves the service's own metrics and those of oncesink on one route.
async fn serve_metrics() -> anyhow::Result<()> {
    let scrapes = register_int_counter!("shop_scrapes_total", "The requests for the metrics.")?;
    let oncesink = Exporter::install()?;
    let render = move || async move {
        scrapes.inc();
        let own = TextEncoder::new().encode_to_string(&prometheus::gather());
        own.map(|own| own + &oncesink.render()).map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)
    };

    let address = std::env::var("LISTEN").unwrap_or_else(|_| "127.0.0.1:3000".to_owned());
    let listener = TcpListener::bind(address).await?;
    println!("metrics and health at http://{}", listener.local_addr()?);

    let routes = Router::new().route("/metrics", get(render)).route("/healthz", get(|| async { "ok" }));
    tokio::spawn(axum::serve(listener, routes).into_future());
    Ok(())
}
