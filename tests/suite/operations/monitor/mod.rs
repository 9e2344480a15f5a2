//! `oncesink monitor`, and the status page that it and `run` serve.

mod hidden_lag;
mod lag;
mod outages;
mod page;
mod permissions;
mod remote;

use oncesink_test_support::eventually_within;
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::scrape::{Http, Scrape};
use serde_json::Value;

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline};

const LAG: &str = "oncesink_group_lag_records";
const LAG_SECONDS: &str = "oncesink_group_lag_seconds";
const MEMBERS: &str = "oncesink_group_members";
const STATE: &str = "oncesink_group_partition_state";
const UP: &str = "oncesink_monitor_up";

/// Starts a monitor that has no configuration file.
async fn monitor<P: TestDatabase>(pipeline: &TestPipeline<P>, more: &[&str]) -> (Process, Http) {
    let flags = [
        "--brokers",
        &pipeline.brokers,
        "--target",
        &pipeline.url,
        "--listen",
        "127.0.0.1:0",
        "--interval",
        "1",
    ];
    let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).arg("monitor").args(flags);
    let process = launch.args(more.iter().copied()).env("RUST_LOG", "info").start();
    let http = Http::of(&process).await;
    (process, http)
}

/// Waits for a snapshot of which the condition holds.
async fn status(http: &Http, condition: impl Fn(&Value) -> bool) -> Value {
    let get = async || serde_json::from_str(&http.get("/status").await.1).expect("JSON");
    eventually_within(TIMEOUT, get, |status| condition(status)).await
}

/// Waits for metrics of which the condition holds.
async fn scrape_until(http: &Http, condition: impl Fn(&Scrape) -> bool) -> Scrape {
    status(http, |status| status["summary"].is_string()).await;
    http.scrape_until(TIMEOUT, condition).await
}

/// Returns the time that many seconds ago, in milliseconds since the epoch.
fn timestamp_seconds_ago(seconds: i64) -> i64 {
    let now = std::time::UNIX_EPOCH.elapsed().expect("a time after 1970");
    now.as_millis() as i64 - seconds * 1000
}
