//! Compares `/metrics`, `/healthz` and `/readyz` with the state of real brokers and databases.

mod accounting;
mod closed_list;
mod health;
mod instances;
mod new_fields;
mod outcomes;
mod values;

use oncesink_test_support::process::Process;
use oncesink_test_support::scrape::{Http, Scrape};

use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline};

/// Scrapes until `wanted` holds.
async fn scrape_until(http: &Http, wanted: impl Fn(&Scrape) -> bool) -> Scrape {
    http.scrape_until(TIMEOUT, wanted).await
}

/// Starts the sink, and returns its process and a client for its HTTP endpoint.
async fn start_sink<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> (Process, Http) {
    let process = pipeline.run();
    let http = Http::of(&process).await;
    (process, http)
}

/// Returns whether all partitions of the pipeline are running and have no readable records left.
fn is_caught_up<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, scrape: &Scrape) -> bool {
    (0..pipeline.partitions).all(|partition| {
        scrape.state(&pipeline.topic, partition).as_deref() == Some("running")
            && scrape.partition("oncesink_lag_readable_records", &pipeline.topic, partition) == Some(0.0)
            && scrape.partition("oncesink_lag_seconds", &pipeline.topic, partition) == Some(0.0)
    })
}
