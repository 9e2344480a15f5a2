//! Checks whether the output topics can be written to, and whether they already have been.

use std::ops::Range;
use std::sync::Arc;

use super::Kafka;
use crate::clients::kafka::{MonitorError, ProducerPermission, TopicState, TopicWritability};
use crate::model::store::DeadLetterLimit;
use crate::util::command_hints::{command, quoted};
use crate::{Class, Failure, TopicPartition, Topics};

/// An upper bound for the bytes that a dead letter's key, headers and framing add to its record.
const LETTER_OVERHEAD: usize = 512;

/// Returns the name of a sink's dead-letter topic.
pub fn dead_letter_topic(sink: &str) -> String {
    format!("{sink}.dead-letters")
}

/// Splits a sink's [target](crate::Sink::target) into its comma-separated topic names.
pub fn target_topics(target: &str) -> impl Iterator<Item = &str> {
    target.split(',').map(str::trim)
}

pub(super) fn partitions(topic: &Arc<str>, numbers: Range<i32>) -> Vec<TopicPartition> {
    numbers.map(|partition| TopicPartition::new(Arc::clone(topic), partition)).collect()
}

pub(super) fn from_kafka(error: MonitorError) -> Failure {
    Failure::new(Class::Transient, error.to_string())
}

/// Fails if a sink must not write to a topic of this name, whether or not the topic exists.
pub(super) fn check_output_name(sink: &str, inputs: &Topics, topic: &str) -> Result<(), Failure> {
    let unnamed = |why| Failure::configuration(format!("[sinks.{sink}.target]: {why}"));
    crate::model::topics::check_name(topic).map_err(unnamed)?;
    refuse_input(sink, inputs, topic)
}

pub(super) fn refuse_input(sink: &str, inputs: &Topics, topic: &str) -> Result<(), Failure> {
    if !inputs.select(topic) {
        return Ok(());
    }
    Err(Failure::configuration(format!(
        "[sinks.{sink}.target]: topic {topic} is both an output and an input of this sink, so each record \
         would be copied in an endless loop. Write to another topic, or exclude it from topics"
    )))
}

impl Kafka {
    /// Checks that a topic is writable, and returns its partition count. A missing topic is not a record's
    /// fault, so the sink waits for it as for a missing table.
    pub(super) async fn output(&self, topic: &str) -> Result<i32, Failure> {
        check_output_name(&self.0.sink, &self.0.inputs, topic)?;
        let properties = || (self.0.properties)().unwrap_or_default();
        let why = match self.0.monitor.output(topic).await.map_err(from_kafka)? {
            TopicWritability::Writable { partitions, .. } => return Ok(partitions),
            TopicWritability::Refused => ProducerPermission::Topic(topic).missing(&properties()),
            TopicWritability::Missing if self.0.letters.as_deref() == Some(topic) => {
                format!("topic {topic} for the dead letters does not exist. Run: {}", command("migrate"))
            }
            TopicWritability::Missing => format!(
                "output topic {topic} does not exist. Create it: kafka-topics.sh --bootstrap-server {} --create --topic {topic}",
                quoted(properties().get("bootstrap.servers").map_or("", String::as_str))
            ),
        };
        Err(Failure::new(Class::SickObject, why))
    }

    /// With `partition = "same"`, the output needs a partition for each partition of the input.
    pub(super) async fn refuse_fewer_partitions(
        &self,
        input: &str,
        output: &str,
        has: i32,
    ) -> Result<(), Failure> {
        let facts = self.0.monitor.topics(&[input.into()]).await.map_err(from_kafka)?.pop();
        match facts.map(|facts| facts.state) {
            Some(TopicState::Exists { partitions: needs, .. }) if needs > has => {
                Err(Failure::configuration(format!(
                    "[sinks.{}.target]: partition = \"same\" needs {needs} partitions in topic {output}, as many as \
                 {input} has, but it has {has}. Add them: kafka-topics.sh --bootstrap-server {} --alter --topic \
                 {output} --partitions {needs}",
                    self.0.sink,
                    quoted(
                        (self.0.properties)()
                            .unwrap_or_default()
                            .get("bootstrap.servers")
                            .map_or("", String::as_str)
                    )
                )))
            }
            _ => Ok(()),
        }
    }

    /// Returns whether a topic has ever had a record. Expired records count, because consumers may have read
    /// them.
    async fn was_written(&self, topic: &str) -> Result<bool, Failure> {
        let places = partitions(&topic.into(), 0..self.output(topic).await?);
        let ends: Result<Vec<_>, _> =
            self.0.monitor.ends(&places).await.map_err(from_kafka)?.into_iter().collect();
        let ends = ends.map_err(|why| Failure::new(Class::Transient, format!("topic {topic}: {why}")))?;
        Ok(ends.iter().any(|ends| ends.high_watermark > 0))
    }

    pub(super) async fn refuse_written(&self, target: &str) -> Result<(), Failure> {
        let (sink, group) = (&self.0.sink, &self.0.group);
        for topic in target_topics(target) {
            if self.was_written(topic).await? {
                return Err(Failure::fatal(format!(
                    "sinks.{sink}: topic {topic} has been written to, but group {group:?} has no offset for \
                     it, so records might be written again. Offsets expire when a group has had no member \
                     for offsets.retention.minutes, by default 7 days. If the group was renamed, configure \
                     the old name; otherwise set the offset to continue from: {}",
                    command(format_args!("reset {sink} TOPIC/PARTITION --to OFFSET --reason \"...\""))
                )));
            }
        }
        Ok(())
    }

    pub(super) async fn room_for_letters(&self) -> Result<Option<DeadLetterLimit>, Failure> {
        let Some(topic) = &self.0.letters else { return Ok(None) };
        let most = self.0.monitor.topic_number(topic, c"max.message.bytes").await.map_err(from_kafka)?;
        let limit = "max.message.bytes of the dead letter topic, which can be raised";
        Ok(most.map(|most| DeadLetterLimit { bytes: most.saturating_sub(LETTER_OVERHEAD), limit }))
    }
}
