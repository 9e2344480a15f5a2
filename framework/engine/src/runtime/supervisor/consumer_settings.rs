//! Derives the settings of a sink's Kafka consumer from those of the sink.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::clients::kafka;
use crate::model::settings::SinkSettings;

/// Partitions that a writer of a sink with patterns is prepared for at least: topics come while it runs, and the client's limits are set once.
const MATCHES_EXPECTED: usize = 16;

impl SinkSettings {
    /// A consumer of these topics, which have so many partitions now.
    pub(crate) fn consumer(
        &self,
        topics: &[Arc<str>],
        partitions: usize,
        properties: &BTreeMap<String, String>,
    ) -> kafka::ConsumerSettings {
        let names = topics.iter().map(|topic| topic.to_string()).collect();
        let mut settings = kafka::ConsumerSettings::new("", &self.group, names);
        settings.properties = properties.clone();
        settings.protocol = self.protocol;
        settings.take_group_properties();
        let kilobytes = u32::try_from(self.payload_share() / 1000).unwrap_or(u32::MAX);
        settings.queue_kilobytes = kilobytes.clamp(64, kafka::QUEUE_KILOBYTES_MAX);
        let expected =
            if self.topics.iter().any(|topic| topic.starts_with('^')) { MATCHES_EXPECTED } else { 1 };
        settings.partitions_per_writer = partitions.div_ceil(self.writers.max(1)).max(expected);
        settings
    }

    /// How often topics are looked for that match a pattern: as often as librdkafka looks for new partitions.
    pub(crate) fn metadata_every(&self) -> Duration {
        let given = self.kafka.get(kafka::METADATA_INTERVAL).and_then(|text| text.expose().parse().ok());
        given.map_or(kafka::METADATA_EVERY, Duration::from_millis).max(Duration::from_millis(100))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn much_memory_for_one_writer_is_more_than_its_queue_takes() {
        let mut settings = SinkSettings::of("s", "127.0.0.1:1", &["t"]);
        (settings.memory, settings.writers) = (32 << 30, 1);
        let consumer = settings.consumer(&["t".into()], 1, &settings.properties().unwrap());
        assert_eq!(consumer.queue_kilobytes, kafka::QUEUE_KILOBYTES_MAX);
        consumer.client_config().create_native_config().expect("settings that librdkafka takes");
    }
}
