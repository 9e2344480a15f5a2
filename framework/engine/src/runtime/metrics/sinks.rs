//! The metric series of each sink as a whole: whether it works, and its number of stalls by cause. They are
//! formatted as Prometheus text for each scrape.
//!
//! Invariant: every cause has a series from the start, with the value 0 if there is no stall, so that alert
//! rules always find it.

use std::fmt::Write;

use super::list::{Metric, gauge};
use super::partitions::{escaped, family};

/// A snapshot of the metric values of one sink. A sink that has stopped on request has none.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct SinkMetrics {
    /// The sink's name.
    pub sink: String,
    /// The Kafka consumer group.
    pub group: String,
    /// Whether the sink works as a whole, as `/readyz` reports.
    pub up: bool,
    /// For each cause, the number of stalled partitions and topics. A stall of the whole sink counts as 1.
    pub standstills: Vec<(&'static str, usize)>,
}

pub(super) const UP: (&str, &str) =
    ("oncesink_sink_up", "1 while the sink as a whole is working; when it is 0, /readyz gives the reason.");
pub(super) const STANDSTILLS: (&str, &str) = (
    "oncesink_standstills",
    "Problems that currently prevent progress, by cause: kafka (the brokers do not answer), login \
     (authentication to Kafka fails), group (the sink cannot join its group), topic (a topic is missing or \
     not readable), database (the database is unavailable or full), table (a table is missing or unusable), \
     claim (the sink cannot take ownership of a partition), stopped (a partition needs an operator), \
     leader (a partition has no leader that answers), \
     stranger (a partition is assigned to a group member that is not this sink), ended (the sink had a fatal \
     error), outbox (a relay is not publishing), registry (a schema cannot be fetched). /readyz gives the \
     details and the fix.",
);

/// The names of all per-sink metrics.
pub const SINK_METRICS: [&str; 2] = [UP.0, STANDSTILLS.0];

pub(super) fn listed() -> Vec<Metric> {
    vec![gauge(UP, &["group", "sink"]), gauge(STANDSTILLS, &["group", "sink", "cause"])]
}

/// Formats the sink series as Prometheus text, to be appended to an exporter's output.
pub fn render_sinks(series: &[SinkMetrics]) -> String {
    let (mut up, mut standstills) = (String::new(), String::new());
    for sink in series {
        let labels = format!("group=\"{}\",sink=\"{}\"", escaped(&sink.group), escaped(&sink.sink));
        let _ = writeln!(up, "{}{{{labels}}} {}", UP.0, u8::from(sink.up));
        for (cause, count) in &sink.standstills {
            let _ = writeln!(standstills, "{}{{{labels},cause=\"{cause}\"}} {count}", STANDSTILLS.0);
        }
    }
    let mut text = String::new();
    family(&mut text, UP.0, UP.1, &up);
    family(&mut text, STANDSTILLS.0, STANDSTILLS.1, &standstills);
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sink_shows_every_cause() {
        let sink = SinkMetrics {
            sink: "s\"".into(),
            group: "g".into(),
            up: false,
            standstills: vec![("group", 1), ("table", 0)],
        };
        let text = render_sinks(&[sink]);
        assert!(text.contains("oncesink_sink_up{group=\"g\",sink=\"s\\\"\"} 0\n"), "{text}");
        assert!(text.contains("oncesink_standstills{group=\"g\",sink=\"s\\\"\",cause=\"group\"} 1\n"));
        assert!(text.contains("cause=\"table\"} 0\n"));
        assert_eq!(render_sinks(&[]), "");
    }
}
