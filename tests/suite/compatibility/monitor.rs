//! The metrics and the routes of `oncesink monitor`.

use std::collections::BTreeSet;

use oncesink_test_support::eventually_within;
use oncesink_test_support::process::{Launch, program};
use oncesink_test_support::scrape::{Http, Scrape};
use serde_json::Value;

use super::answers::{ask, members};
use crate::harness::TIMEOUT;

/// Runs the monitor until it serves the metrics in `awaited`, and returns what it serves as lines for `lists/`.
pub(super) async fn served(monitor: Launch, awaited: &[&str]) -> BTreeSet<String> {
    let process = monitor.env("RUST_LOG", "info").start();
    let http = Http::of(&process).await;
    let status = async || serde_json::from_str::<Value>(&http.get("/status").await.1).expect("JSON");
    eventually_within(TIMEOUT, status, |status| status["summary"].is_string()).await;
    let has_all = |scrape: &Scrape| awaited.iter().all(|name| scrape.of(name, &[]).next().is_some());
    let scrape = eventually_within(TIMEOUT, || http.scrape(), has_all).await;
    let mut lines = BTreeSet::from_iter(scrape.samples.iter().map(|sample| {
        let labels = Vec::from_iter(sample.labels.keys().map(String::as_str));
        format!("{} {} {}", sample.name, scrape.types[&sample.name], labels.join(" "))
    }));
    for route in ["/", "/healthz", "/metrics", "/status"] {
        lines.insert(format!("GET {route}: {}", http.get(route).await.0));
    }
    let mut found = Vec::new();
    members(&status().await, "", &mut found);
    lines.extend(found.iter().map(|member| format!("GET /status: {member}")));
    let remote = Launch::new(program()).args(["status", "--url", &http.url()]);
    ask(&mut lines, remote, "status --url", 0).await;
    lines
}
