//! The complete configuration that a sink runs with, and the conversions into it.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use super::{KafkaSection, SinkSection};
use crate::clients::kafka;
use crate::clients::schemas::Schemas;
use crate::model::inbox::DedupeOptions;
use crate::model::members::AcceptedRows;
use crate::model::settings::{BadRecordsMax, BatchLimits, SinkSettings, defaults, owner};
use crate::model::store::controls::DeadLetterRangeSource;

/// The minimum number of partitions that each writer is sized for if the sink has patterns. Topics can appear
/// while it runs, but the client's limits are set only once.
const MATCHES_EXPECTED: usize = 16;

/// Everything that a running sink is configured with.
#[derive(Clone, Debug)]
pub(crate) struct SinkConfig {
    /// The options of the public struct. They can be read as if they were fields of this one.
    pub(crate) base: SinkSettings,
    /// Whether the sink takes its memory from the budget of the process.
    pub(crate) shares_memory: bool,
    pub(crate) sets_batch_bytes: bool,
    pub(crate) bad_records_max: Option<BadRecordsMax>,
    pub(crate) copies: Vec<super::copies::SinkCopy>,
    pub(crate) dedupe: Option<DedupeOptions>,
    pub(crate) start_group: Option<String>,
    /// It has no effect on a sink that keeps its offsets in Kafka.
    pub(crate) mirror_offsets: bool,
    pub(crate) schemas: Schemas,
    pub(crate) dead_letter_ranges: Option<Arc<dyn DeadLetterRangeSource>>,
}

impl SinkConfig {
    /// Returns which rows a table may have when the sink first writes it.
    pub(crate) fn accepted_rows(&self) -> AcceptedRows {
        AcceptedRows::of(self.into_rows, self.start, self.start_group.as_deref())
    }

    /// Takes every option of a sink's section.
    pub(crate) fn from_section(kafka: &KafkaSection, sink: &SinkSection) -> Self {
        Self {
            base: SinkSettings {
                batch_interval: Some(sink.batch_interval),
                ..SinkSettings::for_store(kafka, sink)
            },
            shares_memory: sink.shares_memory(),
            sets_batch_bytes: sink.places.batch_bytes.is_some(),
            bad_records_max: sink.bad_records_max,
            copies: sink.copies.clone(),
            dedupe: sink.dedupe.clone(),
            start_group: sink.start_group.clone(),
            mirror_offsets: sink.mirror_offsets,
            schemas: sink.schemas.clone(),
            dead_letter_ranges: None,
        }
    }

    /// Returns the settings for a consumer of these topics, which currently have `partitions` partitions in
    /// total.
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

    /// Returns how often to look for new topics that match a pattern. It is the interval at which librdkafka
    /// looks for new partitions.
    pub(crate) fn metadata_every(&self) -> Duration {
        let given = self.kafka.get(kafka::METADATA_INTERVAL).and_then(|text| text.expose().parse().ok());
        given.map_or(kafka::METADATA_EVERY, Duration::from_millis).max(Duration::from_millis(100))
    }
}

impl From<SinkSettings> for SinkConfig {
    /// Gives the other options their default values.
    fn from(settings: SinkSettings) -> Self {
        Self {
            shares_memory: settings.memory == defaults::MEMORY,
            sets_batch_bytes: settings.batch.bytes as u64 != defaults::BATCH_BYTES,
            base: settings,
            bad_records_max: Some(defaults::BAD_RECORDS_MAX),
            copies: Vec::new(),
            dedupe: None,
            start_group: None,
            mirror_offsets: true,
            schemas: Schemas::default(),
            dead_letter_ranges: None,
        }
    }
}

impl Deref for SinkConfig {
    type Target = SinkSettings;

    fn deref(&self) -> &SinkSettings {
        &self.base
    }
}

impl SinkSettings {
    /// The settings that a store such as [`Kafka`](crate::kafka::Kafka) needs from a sink's section. They
    /// are not enough to run the sink: [`SinkTask::from_section`](crate::SinkTask::from_section) takes the
    /// whole section.
    pub fn for_store(kafka: &KafkaSection, sink: &SinkSection) -> Self {
        Self {
            name: sink.name.as_str().into(),
            group: sink.group.as_str().into(),
            topics: sink.topics.iter().map(|topic| topic.as_str().into()).collect(),
            kafka: kafka.properties.clone(),
            protocol: kafka.protocol,
            start: sink.start,
            requires_offsets: sink.requires_offsets,
            writers: sink.writers,
            batch: BatchLimits {
                rows: sink.batch.rows,
                bytes: usize::try_from(sink.batch.bytes).unwrap_or(usize::MAX),
                linger: sink.batch.linger,
            },
            batch_interval: None,
            memory: sink.memory,
            drain: sink.drain,
            timeout: sink.timeout,
            on_expired: sink.on_expired,
            on_bad_record: sink.on_bad_record,
            foreign_key_wait: sink.foreign_key_wait,
            into_rows: sink.into_rows,
            until_end: false,
            owner: owner().into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_that_sets_the_linger_time_gets_no_interval_unless_it_sets_one() {
        let mut settings = SinkSettings::of("s", "127.0.0.1:1", &["t"]);
        assert_eq!(settings.batch_interval(), defaults::BATCH_INTERVAL);

        settings.batch.linger += Duration::from_millis(1);
        assert_eq!(settings.batch_interval(), Duration::ZERO);

        settings.batch_interval = Some(Duration::from_millis(7));
        assert_eq!(settings.batch_interval(), Duration::from_millis(7));
    }

    #[test]
    fn queue_size_is_capped_at_librdkafkas_maximum() {
        let mut settings = SinkSettings::of("s", "127.0.0.1:1", &["t"]);
        (settings.memory, settings.writers) = (32 << 30, 1);
        let settings = SinkConfig::from(settings);
        let consumer = settings.consumer(&["t".into()], 1, &settings.properties().unwrap());
        assert_eq!(consumer.queue_kilobytes, kafka::QUEUE_KILOBYTES_MAX);
        consumer.client_config().create_native_config().expect("settings that librdkafka takes");
    }
}
