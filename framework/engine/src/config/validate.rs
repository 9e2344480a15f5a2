//! Applies the rules of the configuration file to settings that a program has made in code.
//!
//! Each value goes through the function that reads it from a file, so the two cannot differ. The sink's name
//! is exempt, because its rule only serves environment variables and it is part of the stored identity.

use std::time::Duration;

use super::error::{ConfigProblems, Location};
use super::section::SectionReader;
use super::tree::{ConfigNode, ConfigTable, Value};
use super::{LibrdkafkaValidator, SinkConfig, kafka, limits, rules, sink};
use crate::model::error::Failure;
use crate::model::settings::{GroupProtocol, defaults};
use crate::util::secret::Secret;

fn node(value: Value) -> ConfigNode {
    ConfigNode { at: Location::file("settings"), path: String::new(), value }
}

fn number(number: impl TryInto<i64>) -> ConfigNode {
    node(Value::Integer(number.try_into().unwrap_or(i64::MAX)))
}

fn size(bytes: u64) -> ConfigNode {
    node(Value::Text(Secret::literal(format!("{bytes} B"))))
}

fn duration(duration: Duration) -> ConfigNode {
    node(Value::Text(Secret::literal(format!("{} ms", duration.as_millis()))))
}

impl SinkConfig {
    /// Returns all mistakes in the settings, one per line.
    pub(crate) fn validate(&self) -> Result<(), Failure> {
        let (at, mut problems) = (Location::file("settings"), ConfigProblems::default());
        self.validate_kafka(&at, &mut problems);

        let batch_bytes = self.batch.bytes as u64;
        let mistakes = [
            ("topics", self.topics.is_empty().then(|| "must name at least one topic".to_owned())),
            ("group", sink::group(&self.group).err()),
            ("writers", limits::writers(&number(self.writers)).err()),
            ("batch.rows", limits::batch_rows(&number(self.batch.rows)).err()),
            ("batch.bytes", limits::batch_bytes(&size(batch_bytes)).err()),
            ("batch.linger", limits::linger(&duration(self.batch.linger)).err()),
            ("memory", limits::memory(&size(self.memory)).err()),
            ("drain", limits::wait(&duration(self.drain)).err()),
            ("timeout", limits::timeout(&duration(self.timeout)).err()),
            ("foreign_key_wait", limits::wait(&duration(self.foreign_key_wait)).err()),
            (
                "bad_records_max",
                self.bad_records_max.and_then(|max| {
                    let text = format!("{} % of {}", max.share, max.number);
                    sink::bad_records_max(&node(Value::Text(Secret::literal(text)))).err()
                }),
            ),
        ];
        for (key, mistake) in mistakes {
            if let Some(mistake) = mistake {
                problems.add_invalid(&at, &format!("sinks.{}.{key}", self.name), mistake);
            }
        }

        if problems.is_empty() {
            let chosen = (batch_bytes != defaults::BATCH_BYTES).then_some((batch_bytes, &at));
            rules::memory(&self.name, self.writers, (self.memory, &at), chosen, &mut problems);
        }

        problems.or(Some(())).map_err(|error| Failure::configuration(error.without_locations()))
    }

    fn validate_kafka(&self, at: &Location, problems: &mut ConfigProblems) {
        let mut properties: ConfigTable =
            self.kafka.iter().map(|(key, value)| (key.clone(), node(Value::Text(value.clone())))).collect();
        if self.protocol == GroupProtocol::Consumer {
            properties
                .entry("group.protocol".to_owned())
                .or_insert_with(|| node(Value::Text("consumer".into())));
        }
        let read =
            kafka::read(SectionReader::new(node(Value::Table(properties)), problems), &LibrdkafkaValidator);
        if read.is_some_and(|section| section.protocol != self.protocol) {
            problems.add(
                at,
                "kafka: \"group.protocol\" differs from SinkSettings::protocol; set only that field",
            );
        }
    }
}
