//! Copies the gauges of a sink and its partitions into the recorder of an embedding program.
//!
//! A recorder cannot remove a series. One that has ended, for example because its partition has moved to
//! another process, is set to 0, so that sums and maximums across processes stay right. An unknown value is
//! NaN, because 0 would claim that there is no lag.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use metrics::{describe_gauge, gauge};

use super::LiveMetricsSource;
use super::partitions::{self, GAUGES, STATE};
use super::sinks::{self, STANDSTILLS, UP};

const INTERVAL: Duration = Duration::from_secs(1);

/// The name and the labels of a series.
type Series = (&'static str, Vec<(&'static str, String)>);

pub(crate) struct GaugeRecorder {
    source: Arc<dyn LiveMetricsSource>,
    recorded: HashMap<Series, f64>,
}

impl GaugeRecorder {
    pub(crate) fn new(source: Arc<dyn LiveMetricsSource>) -> Self {
        super::describe();
        for metric in sinks::listed().into_iter().chain(partitions::listed()) {
            describe_gauge!(metric.name, metric.help);
        }
        Self { source, recorded: HashMap::new() }
    }

    /// Records the gauges periodically until the future completes.
    pub(crate) async fn record_during<T>(&mut self, mut work: impl Future<Output = T> + Unpin) -> T {
        loop {
            self.record();
            if let Ok(result) = tokio::time::timeout(INTERVAL, &mut work).await {
                return result;
            }
        }
    }

    pub(crate) fn record(&mut self) {
        let current = self.current();
        let ended = self.recorded.keys().filter(|series| !current.contains_key(*series));
        for ((name, labels), value) in ended.map(|series| (series, &0.0)).chain(&current) {
            gauge!(*name, labels).set(*value);
        }
        self.recorded = current;
    }

    fn current(&self) -> HashMap<Series, f64> {
        let mut current = HashMap::new();
        for partition in self.source.partition_series() {
            let mut labels = vec![
                ("group", partition.group.clone()),
                ("topic", partition.topic.clone()),
                ("partition", partition.partition.to_string()),
            ];
            for (name, _, value) in GAUGES {
                let series = (name, labels.clone());
                let unknown = || self.recorded.contains_key(&series).then_some(f64::NAN);
                if let Some(value) = value(&partition).or_else(unknown) {
                    current.insert(series, value);
                }
            }

            labels.push(("state", partition.state.to_owned()));
            current.insert((STATE.0, labels), 1.0);
        }

        for sink in self.source.sink_series() {
            let labels = vec![("group", sink.group), ("sink", sink.sink)];
            for (cause, count) in sink.standstills {
                let labels = [labels.clone(), vec![("cause", cause.to_owned())]].concat();
                current.insert((STANDSTILLS.0, labels), count as f64);
            }
            current.insert((UP.0, labels), f64::from(sink.up));
        }

        current
    }
}
