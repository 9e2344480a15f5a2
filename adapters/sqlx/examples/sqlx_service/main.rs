//! A service on sqlx 0.9 and metrics 0.25 that applies payments exactly once, on Postgres or MySQL.
//!
//! Create the topics `payments` and `balances`, and this table:
//!
//! ```sql
//! CREATE TABLE accounts (id bigint PRIMARY KEY, cents bigint NOT NULL);
//! ```
//!
//! Then set `KAFKA` and `DATABASE_URL`, and run `cargo run --example sqlx_service`.

mod mysql;
mod postgres;

use axum::Router;
use axum::routing::get;
use metrics_exporter_prometheus::PrometheusBuilder;
use oncesink::handler::Consumer;
use oncesink::prometheus::Exporter;
use oncesink_sqlx::Sqlx;
use sqlx::{MySqlPool, PgPool};
use tokio::net::TcpListener;

#[derive(serde::Deserialize)]
struct Payment {
    account: i64,
    cents: u32,
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    serve_metrics().await?;

    let url = std::env::var("DATABASE_URL")?;
    if url.starts_with("mysql:") {
        let driver = Sqlx::new(MySqlPool::connect(&url).await?);
        let consumer = Consumer::with_driver("payments", "${env:KAFKA}", &url, driver);
        consumer.on("payments", mysql::pay).dead_letters().relay("balances").migrate().run().await?;
    } else {
        let driver = Sqlx::new(PgPool::connect(&url).await?);
        let consumer = Consumer::with_driver("payments", "${env:KAFKA}", &url, driver);
        consumer.on("payments", postgres::pay).dead_letters().relay("balances").migrate().run().await?;
    }
    Ok(())
}

/// Serves the service's own metrics and those of oncesink on one route.
async fn serve_metrics() -> anyhow::Result<()> {
    let own = PrometheusBuilder::new().install_recorder()?;
    let oncesink = Exporter::install()?;
    let render = move || async move {
        metrics::counter!("shop_scrapes_total").increment(1);
        own.render() + &oncesink.render()
    };

    let address = std::env::var("LISTEN").unwrap_or_else(|_| "127.0.0.1:3000".to_owned());
    let listener = TcpListener::bind(address).await?;
    println!("metrics and health at http://{}", listener.local_addr()?);

    let routes = Router::new().route("/metrics", get(render)).route("/healthz", get(|| async { "ok" }));
    tokio::spawn(axum::serve(listener, routes).into_future());
    Ok(())
}
