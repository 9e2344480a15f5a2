//! The HTTP server, and `/metrics`, `/healthz` and `/readyz` of a running sink.
//!
//! Invariant: these three answers come from a snapshot and never wait for Kafka or the database, so that a
//! probe describes this process alone.

mod first_zero;
pub(crate) mod group_metrics;
pub(crate) mod page;
pub(crate) mod started;

use std::future::Future;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::IntoResponse;
use axum::routing::get;
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use oncesink::internal::recorder_builder;
use oncesink::metrics::LiveMetricsSource;
use tokio::net::TcpListener;

use self::first_zero::{FirstScrapeZero, SCRAPER};
use crate::exit::CliError;

/// The content type of Prometheus's text format, which includes the format's version.
const TEXT: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The interval between upkeep runs. The exporter buffers each histogram observation until such a run.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(5);

/// Installs the metrics recorder of this process, with the bucket bounds of every histogram.
pub(crate) fn recorder() -> Result<PrometheusHandle, CliError> {
    recorder_builder()
        .and_then(PrometheusBuilder::install_recorder)
        .inspect(|_| oncesink::metrics::describe())
        .map_err(|error| CliError::preflight(format!("cannot record metrics: {error}")))
}

/// How long to wait for a port that a killed process may still hold.
const PORT_RELEASE_WAIT: Duration = Duration::from_secs(1);

/// An HTTP server whose port is bound, but which does not serve requests yet.
pub(crate) struct HttpServer {
    listener: TcpListener,
}

impl HttpServer {
    /// Binds the address of `http.listen`, so that a port in use is reported before any record is consumed.
    pub(crate) async fn bind(listen: SocketAddr) -> Result<Self, CliError> {
        Self::bind_option("http.listen", listen).await
    }

    /// Binds an address. `option` names the option or flag that set it, for the error message.
    pub(crate) async fn bind_option(option: &str, listen: SocketAddr) -> Result<Self, CliError> {
        let failed = |error: std::io::Error| {
            CliError::preflight(format!(
                "{option}: cannot listen on {listen}: {error}; choose another port, or 0 for a free one"
            ))
        };
        let began = Instant::now();
        let listener = loop {
            match TcpListener::bind(listen).await {
                // A process that was killed a moment ago may not have released the port yet.
                Err(error) if error.kind() == ErrorKind::AddrInUse && began.elapsed() < PORT_RELEASE_WAIT => {
                    tokio::time::sleep(PORT_RELEASE_WAIT / 20).await;
                }
                bound => break bound.map_err(failed)?,
            }
        };
        let address = listener.local_addr().map_err(failed)?;
        tracing::info!("status page, metrics and health at http://{address}");
        Ok(Self { listener })
    }

    /// Serves the metrics, the health probes and the status page until `stop` completes.
    pub(crate) async fn serve(
        self,
        live: Arc<dyn LiveMetricsSource>,
        recorded: PrometheusHandle,
        page: Router,
        stop: impl Future<Output = ()> + Send + 'static,
    ) {
        let upkeep = tokio::spawn(run_upkeep(recorded.clone()));
        self.serve_routes(routes(live, recorded).merge(page), stop).await;
        upkeep.abort();
    }

    /// Serves these routes, and no others, until `stop`.
    pub(crate) async fn serve_routes(self, routes: Router, stop: impl Future<Output = ()> + Send + 'static) {
        if let Err(error) = axum::serve(self.listener, routes).with_graceful_shutdown(stop).await {
            tracing::error!("http: {error}");
        }
    }
}

async fn run_upkeep(recorded: PrometheusHandle) {
    let mut tick = tokio::time::interval(UPKEEP_INTERVAL);
    loop {
        tick.tick().await;
        recorded.run_upkeep();
    }
}

#[derive(Clone)]
struct HealthProbeSources {
    live: Arc<dyn LiveMetricsSource>,
    recorded: PrometheusHandle,
    first_zero: Arc<FirstScrapeZero>,
}

fn routes(live: Arc<dyn LiveMetricsSource>, recorded: PrometheusHandle) -> Router {
    Router::new()
        .route("/metrics", get(metrics))
        .route("/healthz", get(healthz))
        .route("/readyz", get(readyz))
        .with_state(HealthProbeSources { live, recorded, first_zero: Arc::default() })
}

async fn metrics(State(sources): State<HealthProbeSources>, headers: HeaderMap) -> impl IntoResponse {
    let mut text = sources.recorded.render();
    if headers.contains_key(SCRAPER) {
        text = sources.first_zero.apply(&text);
    }
    text.push_str(&oncesink::metrics::render_sinks(&sources.live.sink_series()));
    text.push_str(&oncesink::metrics::render(&sources.live.partition_series()));
    ([(header::CONTENT_TYPE, TEXT)], text)
}

async fn healthz(State(sources): State<HealthProbeSources>) -> impl IntoResponse {
    probe_response(sources.live.healthy(), &[])
}

async fn readyz(State(sources): State<HealthProbeSources>) -> impl IntoResponse {
    probe_response(sources.live.ready(), &sources.live.standing())
}

/// Builds the response to a health probe. Partitions that are stalled while others make progress are listed,
/// but do not fail the probe, because that could block the rollout that fixes them.
fn probe_response(answer: Result<(), String>, standing: &[String]) -> (StatusCode, String) {
    match answer {
        Ok(()) => {
            let lines: Vec<&str> = ["ok"].into_iter().chain(standing.iter().map(String::as_str)).collect();
            (StatusCode::OK, format!("{}\n", lines.join("\n")))
        }
        Err(reason) => (StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n")),
    }
}

#[cfg(test)]
mod tests {
    use oncesink::metrics::PartitionMetrics;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;
    use tokio::sync::oneshot;

    use super::*;
    use crate::exit::Exit;

    struct OnePartitionSink;

    impl LiveMetricsSource for OnePartitionSink {
        fn partition_series(&self) -> Vec<PartitionMetrics> {
            vec![PartitionMetrics {
                group: "g".into(),
                topic: "t".into(),
                partition: 0,
                lag_records: Some(3),
                lag_readable_records: None,
                lag_seconds: None,
                stored_offset: Some(1),
                high_watermark: Some(4),
                last_stable_offset: None,
                log_start_offset: None,
                buffered_records: 0,
                state: "running",
            }]
        }

        fn healthy(&self) -> Result<(), String> {
            Ok(())
        }

        fn ready(&self) -> Result<(), String> {
            Err("waiting for the group".to_owned())
        }
    }

    async fn ask(address: SocketAddr, path: &str) -> String {
        let mut stream = TcpStream::connect(address).await.unwrap();
        let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        answer
    }

    #[tokio::test]
    async fn answers_and_a_taken_port() {
        let bound = HttpServer::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let address = bound.listener.local_addr().unwrap();
        let taken = HttpServer::bind(address).await.err().unwrap();
        assert_eq!(taken.exit, Exit::Preflight);
        assert!(taken.message.starts_with(&format!("http.listen: cannot listen on {address}: ")));

        let recorder = recorder_builder().unwrap().build_recorder();
        let handle = recorder.handle();
        metrics::with_local_recorder(&recorder, || {
            oncesink::metrics::describe();
            metrics::histogram!("oncesink_batch_rows", "group" => "g").record(150.0);
            metrics::counter!("oncesink_fenced_total", "group" => "g", "topic" => "t").increment(2);
        });
        let (stop, stopped) = oneshot::channel::<()>();
        let server =
            tokio::spawn(bound.serve(Arc::new(OnePartitionSink), handle, Router::new(), async move {
                let _ = stopped.await;
            }));

        let scrape = ask(address, "/metrics").await;
        assert!(scrape.contains("content-type: text/plain; version=0.0.4"), "{scrape}");
        assert!(scrape.contains("oncesink_fenced_total{group=\"g\",topic=\"t\"} 2\n"), "{scrape}");
        assert!(scrape.contains("oncesink_batch_rows_bucket{group=\"g\",le=\"200\"} 1\n"), "{scrape}");
        assert!(
            scrape.contains("oncesink_lag_records{group=\"g\",topic=\"t\",partition=\"0\"} 3\n"),
            "{scrape}"
        );
        assert!(ask(address, "/healthz").await.starts_with("HTTP/1.1 200 "));
        let ready = ask(address, "/readyz").await;
        assert!(ready.starts_with("HTTP/1.1 503 ") && ready.ends_with("waiting for the group\n"), "{ready}");
        assert!(ask(address, "/admin").await.starts_with("HTTP/1.1 404 "));

        drop(stop);
        server.await.unwrap();
    }
}
