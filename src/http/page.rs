//! The status page at `/`, and the same data as JSON at `/status`.
//!
//! Invariants: a request only renders the latest snapshot, and each snapshot is rendered at most once. Every
//! value passes through the template engine's escaping. The page loads nothing from another origin.

mod chart;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use minijinja::value::Serde;
use minijinja::{Environment, context};
use oncesink::internal::names;
use serde::Serialize;
use tokio::sync::Mutex;

use self::chart::SvgChart;
use crate::output::{counted, grouped, timestamp};
use crate::overview::LatestSnapshot;
use crate::overview::snapshot::{
    ConnectionKind, GroupKind, HistoryPoint, PartitionStatus, Severity, SinkStatus, StatusSnapshot,
};
use crate::overview::wording::duration;

const POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; \
    connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

const HTML: &str = "text/html; charset=utf-8";
const JSON: &str = "application/json";
const TEMPLATE: &str = include_str!("page/page.html");
const ASSETS: [(&str, &str, &str); 3] = [
    ("/assets/page.css", "text/css; charset=utf-8", include_str!("page/page.css")),
    ("/assets/page.js", "text/javascript; charset=utf-8", include_str!("page/page.js")),
    ("/assets/icon.svg", "image/svg+xml", include_str!("page/icon.svg")),
];

/// The header with the milliseconds since the snapshot of a page was published.
const SNAPSHOT_AGE: &str = "snapshot-age-ms";
/// A page without a warning is stale once the next snapshot is overdue by this time.
const OVERDUE_MS: u64 = 3000;

/// What the page shows for a value that is not known.
const UNKNOWN: &str = "–";

struct StatusPageState {
    latest_snapshot: Arc<LatestSnapshot>,
    html: RenderedPageCache,
    json: RenderedPageCache,
}

/// The most recently rendered snapshot.
#[derive(Default)]
struct RenderedPageCache(Mutex<Option<(Arc<StatusSnapshot>, Bytes)>>);

impl RenderedPageCache {
    /// Rendering runs on the blocking pool, so that a large page does not delay the sinks of this process.
    async fn get(
        &self,
        snapshot: Arc<StatusSnapshot>,
        render: fn(&StatusSnapshot) -> Result<String, String>,
    ) -> Result<Bytes, String> {
        let mut cached = self.0.lock().await;
        if let Some((rendered, body)) = &*cached
            && Arc::ptr_eq(rendered, &snapshot)
        {
            return Ok(body.clone());
        }
        let input = Arc::clone(&snapshot);
        let body = tokio::task::spawn_blocking(move || render(&input)).await;
        let body = Bytes::from(body.map_err(|error| error.to_string())??);
        *cached = Some((snapshot, body.clone()));
        Ok(body)
    }
}

pub(crate) fn routes(latest_snapshot: Arc<LatestSnapshot>) -> Router {
    let mut routes = Router::new().route("/", get(html)).route("/status", get(json));
    for (path, content_type, text) in ASSETS {
        let asset = move || async move { respond(StatusCode::OK, content_type, Ok(Bytes::from(text))) };
        routes = routes.route(path, get(asset));
    }
    routes.with_state(Arc::new(StatusPageState {
        latest_snapshot,
        html: RenderedPageCache::default(),
        json: RenderedPageCache::default(),
    }))
}

async fn html(State(page): State<Arc<StatusPageState>>) -> Response {
    match page.latest_snapshot.current().await {
        Some(snapshot) => {
            let age = [(SNAPSHOT_AGE, page.latest_snapshot.age().as_millis().to_string())];
            let body = page.html.get(snapshot, |snapshot| render(Some(snapshot))).await;
            (age, respond(StatusCode::OK, HTML, body)).into_response()
        }
        None => respond(StatusCode::SERVICE_UNAVAILABLE, HTML, render(None).map(Bytes::from)),
    }
}

async fn json(State(page): State<Arc<StatusPageState>>) -> Response {
    let Some(snapshot) = page.latest_snapshot.current().await else {
        let body = Bytes::from(r#"{"error":"there is no current data yet; try again"}"#);
        return respond(StatusCode::SERVICE_UNAVAILABLE, JSON, Ok(body));
    };
    let render =
        |snapshot: &StatusSnapshot| serde_json::to_string(snapshot).map_err(|error| error.to_string());
    respond(StatusCode::OK, JSON, page.json.get(snapshot, render).await)
}

fn respond(status: StatusCode, content_type: &'static str, body: Result<Bytes, String>) -> Response {
    let headers = [
        (header::CONTENT_TYPE, content_type),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    match body {
        Ok(body) => (status, headers, body).into_response(),
        Err(error) => {
            tracing::error!("the status page could not be rendered: {error}");
            StatusCode::INTERNAL_SERVER_ERROR.into_response()
        }
    }
}

fn render(snapshot: Option<&StatusSnapshot>) -> Result<String, String> {
    let or_unknown = |text: Option<String>| text.unwrap_or_else(|| UNKNOWN.to_owned());
    let mut environment = Environment::new();
    environment.add_filter("number", move |value: Option<f64>| or_unknown(value.map(number)));
    environment.add_filter("compact", compact);
    environment.add_filter("duration", move |seconds: Option<f64>| or_unknown(seconds.map(duration)));
    environment.add_filter("field", names::kept_field);
    environment.add_filter("utc", timestamp);
    environment.add_filter("ago", move |then: Option<i64>, now: i64| {
        or_unknown(then.map(|then| format!("{} ago", duration(now.saturating_sub(then) as f64 / 1000.0))))
    });
    let values = snapshot.map_or_else(|| context!(status => false), values);
    // The extension of the name turns HTML escaping on.
    environment.render_named_str("page.html", TEMPLATE, values).map_err(|error| error.to_string())
}

fn values(snapshot: &StatusSnapshot) -> minijinja::Value {
    let (now, history) = (snapshot.collected_at_ms, &snapshot.flow.history);
    let lag = |point: &HistoryPoint| point.lag_records.map(|lag| lag as f64);
    let extras = |sink: &SinkStatus| SinkExtras {
        chart: SvgChart::new(&sink.flow.history, now, lag),
        marks: sink.partitions.iter().map(PartitionMark::of).collect(),
        legend: legend(sink),
    };
    let sink_extras: Vec<SinkExtras> = snapshot.sinks.iter().map(extras).collect();
    let is_complete = snapshot
        .connections
        .iter()
        .all(|connection| connection.up || connection.side == ConnectionKind::Kafka);
    context! {
        status => Serde(snapshot),
        stale_after_ms => stale_after_ms(snapshot),
        is_complete => is_complete,
        extent => extent(snapshot),
        lag_chart => Serde(SvgChart::new(history, now, lag)),
        rate_chart => Serde(SvgChart::new(history, now, |point| point.records_per_second)),
        sink_extras => Serde(sink_extras),
    }
}

/// Returns for how long the page may show a snapshot. A warning stays longer, because the outage that it
/// reports can delay every snapshot by a timeout.
fn stale_after_ms(snapshot: &StatusSnapshot) -> u64 {
    if snapshot.level < Severity::Warning {
        snapshot.interval_ms + OVERDUE_MS
    } else {
        snapshot.stale_after_ms
    }
}

/// What the page shows of a sink in addition to its status.
#[derive(Serialize)]
struct SinkExtras {
    chart: SvgChart,
    /// One for each partition.
    marks: Vec<PartitionMark>,
    legend: Vec<LegendEntry>,
}

/// The colour and the word for a partition, in the map, its legend and the table.
#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct PartitionMark {
    level: Severity,
    is_behind: bool,
    label: &'static str,
}

impl PartitionMark {
    fn of(partition: &PartitionStatus) -> Self {
        let is_behind = partition.is_behind && partition.level == Severity::Ok;
        let label = if is_behind {
            "behind"
        } else if partition.is_paused_at_a_stop() {
            "paused, stopped"
        } else {
            partition.state.word()
        };
        Self { level: partition.worst_level(), is_behind, label }
    }
}

#[derive(Serialize)]
struct LegendEntry {
    mark: PartitionMark,
    partitions: usize,
}

fn legend(sink: &SinkStatus) -> Vec<LegendEntry> {
    let mut counts = BTreeMap::new();
    for partition in &sink.partitions {
        *counts.entry(PartitionMark::of(partition)).or_default() += 1;
    }
    counts.into_iter().rev().map(|(mark, partitions)| LegendEntry { mark, partitions }).collect()
}

/// Describes how much is being watched, such as `2 sinks · 1 relay · 12 partitions`.
fn extent(snapshot: &StatusSnapshot) -> String {
    let of_kind = |kind| snapshot.sinks.iter().filter(|sink| sink.kind == kind).count();
    let counts = [
        (of_kind(GroupKind::Sink), "sink"),
        (of_kind(GroupKind::Relay), "relay"),
        (of_kind(GroupKind::Consumer), "consumer"),
        (snapshot.sinks.iter().map(|sink| sink.partitions.len()).sum(), "partition"),
    ];
    let parts = counts.into_iter().filter(|(count, _)| *count > 0);
    parts.map(|(count, noun)| counted(grouped(count as i64), noun)).collect::<Vec<_>>().join(" · ")
}

/// A small rate keeps one decimal, so that a slow topic does not look idle.
fn number(value: f64) -> String {
    if value < 10.0 && value.fract() != 0.0 { format!("{value:.1}") } else { grouped(value.round() as i64) }
}

/// Shortens a round number for an axis, as in `20k`.
fn compact(value: f64) -> String {
    let unit = [(1e9, "G"), (1e6, "M"), (1e3, "k")].into_iter().find(|(unit, _)| value >= *unit);
    unit.map_or_else(|| value.to_string(), |(unit, suffix)| format!("{}{suffix}", value / unit))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::overview::assess::tests::troubled;

    #[test]
    fn names_and_reasons_stay_text() {
        let markup = "<img src=x onerror='go()'>\"";
        let page = render(Some(&troubled(markup))).unwrap();
        assert!(page.matches("&lt;img src=x").count() >= 6, "{page}");
        assert!(!page.contains("<img src=x") && !page.contains("'go()'"), "{page}");
        assert!(page.find("id=\"problems\"").unwrap() < page.find("id=\"totals\"").unwrap());
    }

    #[test]
    fn only_a_page_with_a_warning_outlasts_an_overdue_snapshot() {
        for (level, limit) in [(Severity::Ok, 8000), (Severity::Notice, 8000), (Severity::Warning, 600_000)] {
            let page = render(Some(&StatusSnapshot { level, ..troubled("s") })).unwrap();
            assert!(page.contains(&format!("data-stale-after=\"{limit}\"")), "{level:?}");
        }
    }

    #[test]
    fn the_page_without_data_keeps_trying() {
        let page = render(None).unwrap();
        assert!(page.contains("Waiting for data") && page.contains("assets/page.js"), "{page}");
    }

    #[test]
    fn numbers_are_readable() {
        assert_eq!([0.0, 0.25, 9.0, 1234.6].map(number), ["0", "0.2", "9", "1,235"]);
        assert_eq!([5.0, 500.0, 2000.0, 4e7].map(compact), ["5", "500", "2k", "40M"]);
    }
}
