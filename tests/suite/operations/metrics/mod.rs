//! Compares `/metrics`, `/healthz` and `/readyz` with the state of real brokers and databases.

mod accounting;
mod closed_list;
mod health;
mod instances;
mod outcomes;
mod values;

use oncesink_test_support::process::Process;
use oncesink_test_support::scrape::{Http, Scrape};

use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline};

/// Scrapes until `wanted` holds.
async fn scraped(http: &Http, wanted: impl Fn(&Scrape) -> bool) -> Scrape {
    http.scrape_until(TIMEOUT, wanted).await
}

/// A running sink and its listener.
async fn running<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> (Process, Http) {
    let process = pipeline.run();
    let http = Http::of(&process).await;
    (process, http)
}

/// All partitions of the pipeline run, and nothing is left to read.
fn caught_up<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, scrape: &Scrape) -> bool {
    (0..pipeline.partitions).all(|partition| {
        scrape.state(&pipeline.topic, partition).as_deref() == Some("running")
            && scrape.partition("oncesink_lag_readable_records", &pipeline.topic, partition) == Some(0.0)
            && scrape.partition("oncesink_lag_seconds", &pipeline.topic, partition) == Some(0.0)
    })
}
