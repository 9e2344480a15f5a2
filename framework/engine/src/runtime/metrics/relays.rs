//! The metrics that a relay has in addition to those of its ledger's sink.

use std::sync::Arc;

use metrics::{Counter, Gauge, Histogram, Unit};

use super::list::{Metric, MetricKind, SECONDS, counter, histogram};

const LABELS: &[&str] = &["relay"];

const fn gauge(name: &'static str, unit: Unit, help: &'static str) -> Metric {
    Metric { name, kind: MetricKind::Gauge, labels: LABELS, unit, help }
}

const PUBLISHED: Metric = counter(
    "oncesink_relay_published_total",
    LABELS,
    "Events that this process published and whose commit Kafka confirmed.",
);
const PRODUCERS: Metric = counter(
    "oncesink_relay_producers_total",
    LABELS,
    "Kafka producers opened. A process opens one when it takes over the relay, and another after each \
     transaction that failed or was slow to commit.",
);
const WAITING: Metric = gauge("oncesink_relay_waiting_events", Unit::Count, "Rows in the outbox.");
const DEAD: Metric = gauge(
    "oncesink_relay_dead_events",
    Unit::Count,
    "Events that this relay could not publish and saved in oncesink_dead_events.",
);
const OLDEST: Metric = gauge(
    "oncesink_relay_oldest_event_seconds",
    Unit::Seconds,
    "Age of the first row in the outbox; 0 when it is empty.",
);
const LOOK: Metric = histogram(
    "oncesink_relay_look_seconds",
    LABELS,
    Unit::Seconds,
    SECONDS,
    "Time to read the next events from the outbox table.",
);

/// The metrics of a relay.
pub const RELAY_METRICS: &[Metric] = &[PUBLISHED, PRODUCERS, WAITING, DEAD, OLDEST, LOOK];

pub(crate) struct RelayMetricHandles {
    pub(crate) published: Counter,
    pub(crate) producers: Counter,
    pub(crate) waiting: Gauge,
    pub(crate) dead: Gauge,
    pub(crate) oldest: Gauge,
    pub(crate) look: Histogram,
}

impl RelayMetricHandles {
    pub(crate) fn new(relay: &Arc<str>) -> Self {
        let labels = [("relay", relay.to_string())];
        let [published, producers] =
            [PUBLISHED, PRODUCERS].map(|metric| metrics::counter!(metric.name, &labels));
        let [waiting, dead, oldest] =
            [WAITING, DEAD, OLDEST].map(|metric| metrics::gauge!(metric.name, &labels));
        Self { published, producers, waiting, dead, oldest, look: metrics::histogram!(LOOK.name, &labels) }
    }
}
