//! Series of each sink as a whole: whether it works, and how many things of it do not move, by cause. Written as Prometheus text when somebody asks.
//!
//! Invariant: every cause has its series from the start, at 0 where all is well, so that an alert finds what it names.

use std::fmt::Write;

use super::list::{Metric, gauge};
use super::partitions::{escaped, family};

/// A sink that has not ended as it was told to.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct SinkSeries {
    /// Its name.
    pub sink: String,
    /// Kafka group.
    pub group: String,
    /// Whether it works as a whole, as `/readyz` says.
    pub up: bool,
    /// For each cause how many partitions or topics do not move for it, or 1 for the sink as a whole.
    pub standstills: Vec<(&'static str, usize)>,
}

const UP: (&str, &str) =
    ("oncesink_sink_up", "1 while the sink as a whole is working; when it is 0, /readyz gives the reason.");
const STANDSTILLS: (&str, &str) = (
    "oncesink_standstills",
    "Problems that currently prevent progress, by cause: kafka (the brokers do not answer), login \
     (authentication to Kafka fails), group (the sink cannot join its group), topic (a topic is missing or \
     not readable), database (the database is unavailable or full), table (a table is missing or unusable), \
     claim (the sink cannot take ownership of a partition), stopped (a partition needs an operator), \
     stranger (a partition is assigned to a group member that is not a sink), ended (the sink had a fatal \
     error), outbox (a relay is not publishing), registry (a schema cannot be fetched). /readyz gives the \
     details and the fix.",
);

/// Names of all series per sink.
pub const SINK_METRICS: [&str; 2] = [UP.0, STANDSTILLS.0];

pub(super) fn listed() -> Vec<Metric> {
    vec![gauge(UP, &["group", "sink"]), gauge(STANDSTILLS, &["group", "sink", "cause"])]
}

/// The series as Prometheus text, to follow an exporter's own.
pub fn render_sinks(series: &[SinkSeries]) -> String {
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
        let sink = SinkSeries {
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
