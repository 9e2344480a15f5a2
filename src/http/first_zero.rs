//! Makes Prometheus see the value 0 at its first scrape of each series that counts bad records.
//!
//! `increase()` needs a sample from before the rise, but the first batch of a backlog is committed long
//! before the first scrape. The real count follows at the next scrape.

use std::collections::HashSet;
use std::sync::{Mutex, PoisonError};

use oncesink::metrics::names::{BAD_RECORDS_SKIPPED, RECORDS_DEAD_LETTERED};

/// The counters whose increase fires one of the shipped alerts.
const COUNTERS: [&str; 2] = [RECORDS_DEAD_LETTERED, BAD_RECORDS_SKIPPED];

/// A header that Prometheus and compatible scrapers send. Other clients, such as curl, get the real count and
/// do not use up the initial 0.
pub(super) const SCRAPER: &str = "x-prometheus-scrape-timeout-seconds";

/// Reports each series of these counters as 0 at its first scrape. It holds those that have been scraped.
#[derive(Default)]
pub(super) struct FirstScrapeZero(Mutex<HashSet<String>>);

impl FirstScrapeZero {
    pub(super) fn apply(&self, text: &str) -> String {
        let mut scraped = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut shown = String::with_capacity(text.len());
        for line in text.lines() {
            match line.rsplit_once(' ') {
                Some((series, _))
                    if COUNTERS.iter().any(|name| series.starts_with(name))
                        && scraped.insert(series.to_owned()) =>
                {
                    shown.extend([series, " 0\n"]);
                }
                _ => shown.extend([line, "\n"]),
            }
        }
        shown
    }
}
