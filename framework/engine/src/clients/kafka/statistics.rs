//! The parts of librdkafka's periodic statistics that a consumer acts on.

use std::collections::HashMap;

use serde::Deserialize;

#[derive(Debug, Default, Deserialize)]
pub(super) struct Statistics {
    brokers: HashMap<String, BrokerStatistics>,
    pub(super) topics: HashMap<String, TopicStatistics>,
    /// The bytes of all responses.
    pub(super) rx_bytes: u64,
    /// The bytes of the records that were queued.
    pub(super) rxmsg_bytes: u64,
}

#[derive(Debug, Deserialize)]
struct BrokerStatistics {
    /// The delays that the broker has imposed since the previous statistics, in milliseconds.
    throttle: Window,
}

#[derive(Debug, Deserialize)]
struct Window {
    sum: i64,
}

#[derive(Debug, Deserialize)]
pub(super) struct TopicStatistics {
    pub(super) partitions: HashMap<i32, PartitionStatistics>,
}

#[derive(Debug, Deserialize)]
pub(super) struct PartitionStatistics {
    /// The fetch position, which is 0 until fetching has begun.
    pub(super) next_offset: i64,
    /// The number of records that were queued.
    pub(super) rxmsgs: i64,
}

impl Statistics {
    /// librdkafka does not escape the `client.id`, so the members before the brokers may not be valid JSON.
    pub(super) fn parse(json: &[u8]) -> Option<Self> {
        let json = String::from_utf8_lossy(json);
        let brokers = json.find("\"brokers\":").unwrap_or(0);
        serde_json::from_str(&format!("{{{}", &json[brokers..]))
            .inspect_err(|error| tracing::debug!(%error, "the statistics of librdkafka cannot be read"))
            .ok()
    }

    /// Returns whether a broker has delayed the client because of a quota.
    pub(super) fn is_throttled(&self) -> bool {
        self.brokers.values().any(|broker| broker.throttle.sum > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_client_is_throttled_if_any_broker_has_delayed_it() {
        let is_throttled = |delay: u32| {
            let json = format!(
                r#"{{ "client_id": "a"b", "brokers":{{ "one:9092/1": {{ "throttle": {{ "sum":0 }} }},
                    "two:9092/2": {{ "throttle": {{ "sum":{delay} }} }} }},
                    "topics":{{ }}, "rx_bytes": 0, "rxmsg_bytes": 0 }}"#
            );
            Statistics::parse(json.as_bytes()).unwrap().is_throttled()
        };

        assert!(!is_throttled(0));
        assert!(is_throttled(250));
    }
}
