//! Converts a sink's section into the settings that the sink runs with.

use std::sync::Arc;

use super::{KafkaSection, SinkSection};
use crate::clients::schemas::Schemas;
use crate::model::inbox::Dedupe;
use crate::model::settings::{BadRecordsMax, BatchLimits, SinkSettings, defaults, owner};

impl SinkSettings {
    /// Takes only part of a sink's section: `dedupe`, `start = "group:NAME"`, `mirror_offsets`,
    /// `bad_records_max` and the schema registry have no field here. Logs a warning if the section sets one
    /// of them.
    #[deprecated(
        note = "drops dedupe, start = \"group:NAME\", mirror_offsets, bad_records_max and the schema registry; \
                use SinkTask::from_section to run a sink, or SinkSettings::for_store to create a store"
    )]
    pub fn new(kafka: &KafkaSection, sink: &SinkSection) -> Self {
        let dropped = Options::from_section(sink).keys_set();
        if !dropped.is_empty() {
            tracing::warn!(
                "{}: SinkSettings::new ignores {}. Create the task with SinkTask::from_section, or set each of them on it",
                sink.name,
                dropped.join(", ")
            );
        }
        Self::for_store(kafka, sink)
    }

    /// The settings that a store such as [`Kafka`](crate::kafka::Kafka) needs from a sink's section. They are not enough to
    /// run the sink: [`SinkTask::from_section`](crate::SinkTask::from_section) takes the whole section.
    pub fn for_store(kafka: &KafkaSection, sink: &SinkSection) -> Self {
        Self {
            name: sink.name.as_str().into(),
            group: sink.group.as_str().into(),
            topics: sink.topics.iter().map(|topic| topic.as_str().into()).collect(),
            kafka: kafka.properties.clone(),
            protocol: kafka.protocol,
            start: sink.start,
            writers: sink.writers,
            batch: BatchLimits {
                rows: sink.batch.rows,
                bytes: usize::try_from(sink.batch.bytes).unwrap_or(usize::MAX),
                linger: sink.batch.linger,
            },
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

/// What is set on the [`SinkTask`](crate::SinkTask).
#[derive(Clone, Debug)]
pub(crate) struct Options {
    pub(crate) bad_records_max: Option<BadRecordsMax>,
    pub(crate) dedupe: Option<Dedupe>,
    pub(crate) start_group: Option<String>,
    pub(crate) mirror_offsets: bool,
    pub(crate) schemas: Schemas,
    /// Overrides [`SinkSettings::until_end`].
    pub(crate) until_end: Option<bool>,
    pub(crate) dead_letter_ranges: Option<Arc<dyn crate::model::store::controls::DeadLetterRanges>>,
}

impl Options {
    /// Takes everything from the section that [`SinkSettings`] has no field for.
    pub(crate) fn from_section(sink: &SinkSection) -> Self {
        Self {
            bad_records_max: sink.bad_records_max,
            dedupe: sink.dedupe.clone(),
            start_group: sink.start_group.clone(),
            mirror_offsets: sink.mirror_offsets,
            schemas: sink.schemas.clone(),
            until_end: None,
            dead_letter_ranges: None,
        }
    }

    /// Returns the configuration keys of the options that differ from their defaults.
    fn keys_set(&self) -> Vec<&'static str> {
        let keys = [
            ("bad_records_max", self.bad_records_max != Self::default().bad_records_max),
            ("dedupe", self.dedupe.is_some()),
            ("start", self.start_group.is_some()),
            ("mirror_offsets", self.mirror_offsets),
            ("[schema_registry]", self.schemas.has_registry()),
        ];
        keys.into_iter().filter_map(|(key, is_set)| is_set.then_some(key)).collect()
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            bad_records_max: Some(defaults::BAD_RECORDS_MAX),
            dedupe: None,
            start_group: None,
            mirror_offsets: false,
            schemas: Schemas::default(),
            until_end: None,
            dead_letter_ranges: None,
        }
    }
}
