//! Watches a command that should make progress. If it exits or stalls, a wait fails with the reason from its
//! log.

use std::time::{Duration, Instant};

use crate::Stopwatch;
use crate::process::{Launch, Process};
use crate::scrape::{Http, Scrape};

/// The deadline for a command that makes no progress and reports no reason.
const PROGRESS_TIMEOUT: Duration = Duration::from_secs(120);
/// Transient stalls, such as those from a killed process's locks, end within this time.
const STALL_TIMEOUT: Duration = Duration::from_secs(15);
/// The maximum number of log lines in an error.
const MAX_LOG_LINES: usize = 12;

/// `oncesink run`, with a listener and its log at the level `info`.
#[derive(Debug)]
pub struct Watched(Process);

impl Watched {
    /// Starts the command.
    pub fn start(launch: Launch) -> Self {
        Self(launch.env("ONCESINK_LOG", "info").start())
    }

    /// Sends SIGKILL and waits until the process has exited.
    pub fn kill9(&self) {
        self.0.kill9();
    }

    /// Waits until the metrics satisfy `holds`, and returns them. There is no deadline while records are
    /// being read.
    ///
    /// # Errors
    /// Returns the reason if the command has exited or stalled.
    pub async fn until(&self, mut holds: impl AsyncFnMut(&Scrape) -> bool) -> Result<Scrape, String> {
        let begin = Instant::now();
        let mut read = 0.0;
        let mut last_progress = begin;
        let mut last_healthy = Stopwatch::start();

        let reason = loop {
            let poll_start = Instant::now();
            if !self.0.is_running() {
                break format!("ended with {}", self.0.wait_exit(PROGRESS_TIMEOUT).await);
            }

            if let Some(scrape) = self.get("/metrics").await.as_deref().map(Scrape::read) {
                if holds(&scrape).await {
                    return Ok(scrape);
                }
                let now = scrape.sum("oncesink_records_read_total", &[]);
                if now > read {
                    (read, last_progress) = (now, Instant::now());
                }
                if scrape.sum("oncesink_standstills", &[]) == 0.0 {
                    last_healthy = Stopwatch::start();
                } else if last_healthy.elapsed() > STALL_TIMEOUT {
                    break format!("stands still: {}", self.get("/readyz").await.unwrap_or_default());
                }
            }

            if last_progress.elapsed() > PROGRESS_TIMEOUT {
                break format!("has read {read} records, and none for {PROGRESS_TIMEOUT:?}");
            }

            // With many topics, frequent scrapes would cost the command more than its records do.
            tokio::time::sleep(
                (poll_start.elapsed() * 10).clamp(Duration::from_millis(100), Duration::from_secs(2)),
            )
            .await;
        };

        Err(format!("the command {reason}\n{}", self.warnings_and_errors("")))
    }

    async fn get(&self, path: &str) -> Option<String> {
        Http::logged(&self.0)?.try_get(path).await.ok().map(|(_, body)| body)
    }

    /// Returns the first warnings and errors of the log that contain `about`.
    pub fn warnings_and_errors(&self, about: &str) -> String {
        let lines = self.0.lines().into_iter().filter(|line| line.text.contains(about)).filter_map(|line| {
            let Ok(logged) = serde_json::from_str::<serde_json::Value>(&line.text) else {
                return Some(line.text);
            };
            let message = logged["message"].as_str().or(logged["fields"]["message"].as_str());
            (logged["level"] != "INFO").then(|| message.map_or(line.text, str::to_owned))
        });
        lines.take(MAX_LOG_LINES).map(|line| format!("log: {line}\n")).collect()
    }
}
