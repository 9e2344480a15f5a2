//! An axum service that runs a consumer, and serves its readiness and its metrics.

mod payments;

use std::process::ExitCode;
use std::time::Duration;

use axum::Router;
use axum::http::StatusCode;
use axum::routing::get;
use metrics_exporter_prometheus::{Matcher, PrometheusBuilder, PrometheusHandle};
use oncesink::handler::Consumer;
use oncesink::postgres::Postgres;
use tokio::net::TcpListener;

fn main() -> anyhow::Result<ExitCode> {
    let consumer = payments::consumer("${env:KAFKA}", "${env:DATABASE_URL}");
    // With arguments, the program runs an operator command such as `status`.
    if std::env::args_os().len() > 1 {
        return Ok(oncesink_cli::Command::for_consumer(&consumer).main());
    }
    serve(consumer)?;
    Ok(ExitCode::SUCCESS)
}

#[tokio::main]
async fn serve(consumer: Consumer<Postgres, payments::Rules>) -> anyhow::Result<()> {
    tracing_subscriber::fmt().init();
    let (metrics, health) = (install_recorder()?, consumer.health());
    let unavailable = |why| (StatusCode::SERVICE_UNAVAILABLE, why);
    let routes = Router::new()
        .route("/metrics", get(move || async move { metrics.render() }))
        .route("/readyz", get(move || async move { health.ready().map_err(unavailable) }));
    let address = std::env::var("LISTEN").unwrap_or_else(|_| "127.0.0.1:3000".to_owned());
    let listener = TcpListener::bind(address).await?;
    println!("metrics and health at http://{}", listener.local_addr()?);

    // The server stops after the consumer, which runs until a signal arrives or it fails.
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let server = axum::serve(listener, routes).with_graceful_shutdown(async {
        let _ = stopped.await;
    });
    let server = tokio::spawn(server.into_future());
    let result = consumer.run().await;
    drop(stop);
    server.await??;
    Ok(result?)
}

/// Installs the recorder that receives both your metrics and those of the consumer.
fn install_recorder() -> anyhow::Result<PrometheusHandle> {
    let mut builder = PrometheusBuilder::new();
    for (name, bounds) in oncesink::metrics::buckets() {
        builder = builder.set_buckets_for_metric(Matcher::Full(name.to_owned()), bounds)?;
    }
    let metrics = builder.install_recorder()?;
    let upkeep = metrics.clone();
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(Duration::from_secs(5)).await;
            upkeep.run_upkeep();
        }
    });
    Ok(metrics)
}
