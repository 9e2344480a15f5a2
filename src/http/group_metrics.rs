//! The endpoints of `oncesink monitor`: `/metrics`, `/healthz` and `/readyz`.
//!
//! Invariant: all series come from one snapshot, and a series whose value is unknown is absent. The names
//! differ from those of a running sink, so that a sum over both does not count a partition twice.

use std::fmt::{Display, Write};
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;

use super::{TEXT, probe_response};
use crate::overview::LatestSnapshot;
use crate::overview::snapshot::{PartitionStatus, SinkStatus, StatusSnapshot};

const NO_SNAPSHOT: &str = "there is no current data, because the database or Kafka is slow to answer";

pub(crate) fn routes(latest_snapshot: Arc<LatestSnapshot>) -> Router {
    Router::new()
        .route("/metrics", get(metrics))
        .route("/healthz", get(|| async { probe_response(Ok(()), &[]) }))
        .route("/readyz", get(readyz))
        .with_state(latest_snapshot)
}

async fn metrics(State(latest_snapshot): State<Arc<LatestSnapshot>>) -> Response {
    match latest_snapshot.current().await {
        Some(snapshot) => ([(header::CONTENT_TYPE, TEXT)], render(&snapshot)).into_response(),
        None => probe_response(Err(NO_SNAPSHOT.to_owned()), &[]).into_response(),
    }
}

async fn readyz(State(latest_snapshot): State<Arc<LatestSnapshot>>) -> (StatusCode, String) {
    let Some(snapshot) = latest_snapshot.current().await else {
        return probe_response(Err(NO_SNAPSHOT.to_owned()), &[]);
    };
    let errors: Vec<String> = (snapshot.connections.iter())
        .filter_map(|connection| Some(format!("{}: {}", connection.target, connection.error.as_ref()?)))
        .collect();
    probe_response(if errors.is_empty() { Ok(()) } else { Err(errors.join("\n")) }, &[])
}

/// The name and the help text of a gauge.
type GaugeDescription = (&'static str, &'static str);

const UP: GaugeDescription =
    ("oncesink_monitor_up", "1 if this system (Kafka or a database) answered the latest poll, otherwise 0.");
const LAG_RECORDS: GaugeDescription = ("oncesink_group_lag_records", "High watermark minus stored offset.");
const LAG_SECONDS: GaugeDescription =
    ("oncesink_group_lag_seconds", "Age of the first record not yet stored; 0 when there is no lag.");
const STORED: GaugeDescription =
    ("oncesink_group_stored_offset", "Next offset to read, as stored in the database.");
const LOG_START: GaugeDescription =
    ("oncesink_group_log_start_offset", "The oldest offset that Kafka still has.");
const HIGH_WATERMARK: GaugeDescription =
    ("oncesink_group_high_watermark_offset", "The offset that the next produced record will get.");
const STATE: GaugeDescription = (
    "oncesink_group_partition_state",
    "1 for the series whose state label is the current state of the partition.",
);
const MEMBERS: GaugeDescription = ("oncesink_group_members", "Live members of the consumer group.");
const DEAD_LETTERS: GaugeDescription =
    ("oncesink_group_dead_letters", "Dead letters that have been neither replayed nor discarded.");
const OUTBOX_EVENTS: GaugeDescription = ("oncesink_group_outbox_events", "Rows in the outbox of a relay.");
const OUTBOX_SECONDS: GaugeDescription =
    ("oncesink_group_outbox_seconds", "Age of the first row in the outbox of a relay; 0 when it is empty.");

fn render(snapshot: &StatusSnapshot) -> String {
    let mut text = String::new();
    let connections = snapshot.connections.iter().map(|connection| {
        (labels(&[("side", connection.side.name()), ("target", &connection.target)]), u8::from(connection.up))
    });
    family(&mut text, UP, connections);

    let mut partitions: Vec<(String, &PartitionStatus)> = Vec::new();
    for sink in &snapshot.sinks {
        partitions.extend(sink.partitions.iter().map(|partition| {
            let number = partition.partition.to_string();
            (
                labels(&[("group", &sink.group), ("topic", &partition.topic), ("partition", &number)]),
                partition,
            )
        }));
    }
    let of_partitions = |value: fn(&PartitionStatus) -> Option<f64>| {
        partitions.iter().filter_map(move |(labels, partition)| Some((labels.clone(), value(partition)?)))
    };
    family(&mut text, LAG_RECORDS, of_partitions(|partition| Some(partition.lag_records? as f64)));
    family(&mut text, LAG_SECONDS, of_partitions(|partition| partition.lag_seconds));
    family(&mut text, STORED, of_partitions(|partition| Some(partition.stored_offset? as f64)));
    family(&mut text, LOG_START, of_partitions(|partition| Some(partition.log_start_offset? as f64)));
    family(
        &mut text,
        HIGH_WATERMARK,
        of_partitions(|partition| Some(partition.high_watermark_offset? as f64)),
    );
    let states =
        partitions.iter().map(|(labels, partition)| (format!("{labels},state=\"{}\"", partition.state), 1));
    family(&mut text, STATE, states);

    let of_groups = |value: fn(&SinkStatus) -> Option<i64>| {
        snapshot.sinks.iter().filter_map(move |sink| Some((labels(&[("group", &sink.group)]), value(sink)?)))
    };
    family(&mut text, MEMBERS, of_groups(|sink| i64::try_from(sink.members?).ok()));
    family(&mut text, OUTBOX_EVENTS, of_groups(|sink| Some(sink.outbox.as_ref()?.waiting_events)));
    family(&mut text, OUTBOX_SECONDS, of_groups(|sink| sink.outbox.as_ref()?.oldest_event_seconds));
    let dead_letters = snapshot.dead_letters.iter().map(|found| {
        (labels(&[("group", &found.group), ("topic", &found.topic), ("reason", &found.reason)]), found.count)
    });
    family(&mut text, DEAD_LETTERS, dead_letters);
    text
}

fn family(
    text: &mut String,
    (name, help): GaugeDescription,
    series: impl Iterator<Item = (String, impl Display)>,
) {
    for (index, (labels, value)) in series.enumerate() {
        if index == 0 {
            let _ = write!(text, "# HELP {name} {help}\n# TYPE {name} gauge\n");
        }
        let _ = writeln!(text, "{name}{{{labels}}} {value}");
    }
}

fn labels(pairs: &[(&str, &str)]) -> String {
    let escaped = |value: &str| value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
    let pairs = pairs.iter().map(|(name, value)| format!("{name}=\"{}\"", escaped(value)));
    pairs.collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use oncesink_test_support::documents::Page;

    use super::*;
    use crate::overview::assess::tests::troubled;
    use crate::overview::snapshot::OutboxStatus;

    #[test]
    fn labels_are_escaped() {
        let text = render(&troubled("a\"b\\c\nd"));
        let line = "oncesink_group_lag_records{group=\"a\\\"b\\\\c\\nd\",topic=\"t\",partition=\"2\"} 5\n";
        assert!(text.contains(line), "{text}");
    }

    #[test]
    fn the_reference_lists_every_metric() {
        let mut snapshot = troubled("s");
        snapshot.sinks[0].outbox = Some(OutboxStatus {
            table: String::new(),
            waiting_events: 1,
            oldest_event_seconds: Some(1),
            dead_events: 0,
        });
        let (text, page) = (render(&snapshot), Page::read("docs/reference/metrics.md").text);
        let lines: Vec<&str> = text.lines().collect();
        let mut rows = Vec::new();
        for window in lines.windows(3) {
            let Some((name, help)) = window[0].strip_prefix("# HELP ").and_then(|rest| rest.split_once(' '))
            else {
                continue;
            };
            let labels = window[2].split(['{', ',']).skip(1).filter_map(|pair| pair.split('=').next());
            rows.push(format!("| `{name}` | gauge | {} | {help} |", labels.collect::<Vec<_>>().join(", ")));
        }
        let is_ours =
            |line: &&str| line.starts_with("| `oncesink_group_") || line.starts_with("| `oncesink_monitor_");
        assert_eq!(page.lines().filter(is_ours).collect::<Vec<_>>(), rows);
    }
}
