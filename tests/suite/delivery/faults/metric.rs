//! Helpers that read the metrics of a running process over HTTP, as a scraper would.

use oncesink_test_support::eventually_within;
use oncesink_test_support::process::Process;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::harness::TIMEOUT;

/// Returns the address at which the process serves its metrics. The process logs the port that it was given.
pub(crate) async fn address(process: &Process) -> String {
    let line =
        process.wait_for_line(|line| line.text.contains("metrics and health at http://"), TIMEOUT).await;
    let (_, rest) = line.text.split_once("http://").expect("found above");
    rest.chars().take_while(|c| c.is_ascii_digit() || matches!(c, '.' | ':')).collect()
}

async fn get(address: &str, path: &str) -> std::io::Result<String> {
    let mut stream = TcpStream::connect(address).await?;
    let request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;
    Ok(response)
}

/// Returns the sum of all series of the metric `name` that have every one of `labels`.
pub(crate) async fn sum(address: &str, name: &str, labels: &[&str]) -> f64 {
    let text = tokio::time::timeout(TIMEOUT, get(address, "/metrics"))
        .await
        .expect("the metrics in time")
        .expect("the metrics");
    assert!(text.starts_with("HTTP/1.1 200"), "{text}");

    let series = text.lines().filter(|line| {
        line.strip_prefix(name).is_some_and(|rest| rest.starts_with(['{', ' ']))
            && labels.iter().all(|label| line.contains(label))
    });
    series.filter_map(|line| line.rsplit_once(' ')?.1.parse::<f64>().ok()).sum()
}

/// Waits until [`sum`] returns exactly `expected`. A row can be visible before its transaction is counted.
pub(crate) async fn wait_for_sum(address: &str, name: &str, labels: &[&str], expected: f64) {
    eventually_within(TIMEOUT, || sum(address, name, labels), |seen| *seen == expected).await;
}
