//! `docs/reference/metrics.md` lists exactly the metrics that the code defines.

use oncesink::internal::metrics::catalog;
use oncesink::metrics::{Metric, MetricKind};
use oncesink_test_support::documents::{Page, root};

const PAGE: &str = "docs/reference/metrics.md";
const MARK: &str =
    "<!-- The rest is generated: ONCESINK_WRITE_MANUAL=1 scripts/test documents::metrics -->\n";

fn row(metric: &Metric) -> String {
    let kind = match metric.kind {
        MetricKind::Counter => "counter",
        MetricKind::Gauge => "gauge",
        MetricKind::Histogram(_) => "histogram",
    };
    format!("| `{}` | {kind} | {} | {} |\n", metric.name, metric.labels.join(", "), metric.help)
}

#[test]
fn metrics_reference_matches_the_code() {
    let mut page = format!("{}{MARK}", Page::read(PAGE).text.split_once(MARK).expect("the mark").0);
    for (title, metrics) in catalog() {
        page += &format!("\n## {title}\n\n| Metric | Type | Labels | Description |\n|---|---|---|---|\n");
        page.extend(metrics.iter().map(row));
    }

    if std::env::var_os("ONCESINK_WRITE_MANUAL").is_some() {
        std::fs::write(root().join(PAGE), &page).expect("writing the page");
    }
    assert!(Page::read(PAGE).text == page, "{PAGE} is out of date: {MARK}");
}
