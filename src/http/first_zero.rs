//! Prometheus sees each series of dead letters at 0 first.
//!
//! `increase()` needs a sample before the rise, and the first batch of a backlog is committed long before the first scrape. The count follows with the next one.

use std::collections::HashSet;
use std::sync::{Mutex, PoisonError};

use oncesink::metrics::names::RECORDS_DEAD_LETTERED;

/// Sent by Prometheus and by what scrapes as it does. A person with curl is told the count, and does not use up the 0.
pub(super) const SCRAPER: &str = "x-prometheus-scrape-timeout-seconds";

/// The series that were scraped.
#[derive(Default)]
pub(super) struct FirstZero(Mutex<HashSet<String>>);

impl FirstZero {
    pub(super) fn apply(&self, text: &str) -> String {
        let mut scraped = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut shown = String::with_capacity(text.len());
        for line in text.lines() {
            match line.rsplit_once(' ') {
                Some((series, _))
                    if series.starts_with(RECORDS_DEAD_LETTERED) && scraped.insert(series.to_owned()) =>
                {
                    shown.extend([series, " 0\n"]);
                }
                _ => shown.extend([line, "\n"]),
            }
        }
        shown
    }
}
