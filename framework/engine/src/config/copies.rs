//! Finds the sinks that are copies of each other, and would write every record twice.

use super::sink::SinkSection;
use super::tree::{ConfigTable, Value};
use crate::model::topics::Topics;

/// Another sink of the configuration that has the same target and the same table mappings.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct SinkCopy {
    name: String,
    topics: Vec<String>,
    /// Whether the target is a Kafka cluster, in which every repeated record is a duplicate.
    writes_to_kafka: bool,
}

impl SinkCopy {
    /// Returns why the sink called `sink` must not write a topic. `can_duplicate` says whether its mappings
    /// duplicate the effect of a repeated record.
    pub(crate) fn refusal(&self, sink: &str, topic: &str, can_duplicate: bool) -> Option<String> {
        let does_harm = can_duplicate || self.writes_to_kafka;
        (does_harm && reads(&self.topics, topic)).then(|| {
            format!(
                "{}. If that is intended, set into_rows = \"accept\" in both sinks, which duplicates their rows",
                describe(sink, &self.name, topic)
            )
        })
    }
}

/// Tells each sink about its copies, unless both have `into_rows = "accept"`. Whether a copy does harm is
/// known only once the sink has read its tables.
pub(super) fn find(sinks: &mut [SinkSection]) {
    for index in 0..sinks.len() {
        let sink = &sinks[index];
        let is_copy = |other: &&SinkSection| {
            other.name != sink.name && !(sink.into_rows && other.into_rows) && write_alike(sink, other)
        };
        let copy = |other: &SinkSection| SinkCopy {
            name: other.name.clone(),
            topics: other.topics.clone(),
            writes_to_kafka: other.target.cluster().is_some(),
        };
        sinks[index].copies = sinks.iter().filter(is_copy).map(copy).collect();
    }
}

/// Returns a warning for each pair of copies that list the same topic.
pub fn warnings_about_copies(sinks: &[SinkSection]) -> Vec<String> {
    let mut warnings = Vec::new();
    for sink in sinks {
        for copy in sink.copies.iter().filter(|copy| sink.name < copy.name) {
            let topic = sink.topics.iter().find(|topic| copy.topics.contains(topic));
            warnings.extend(topic.map(|topic| describe(&sink.name, &copy.name, topic)));
        }
    }
    warnings
}

fn describe(one: &str, other: &str, topic: &str) -> String {
    format!(
        "the sinks {} and {} both write the records of {topic} to the same target, with the same table mappings, \
         so each record is written twice. Remove one sink, or give it another table",
        one.min(other),
        one.max(other)
    )
}

fn reads(topics: &[String], topic: &str) -> bool {
    Topics::parse(topics).is_ok_and(|topics| topics.select(topic))
}

fn write_alike(first: &SinkSection, second: &SinkSection) -> bool {
    first.relay.is_none()
        && second.relay.is_none()
        && first.target.kind == second.target.kind
        && first.target.url == second.target.url
        && are_equal_tables(&first.target.own, &second.target.own)
        && are_equal_tables(&mappings_shared_with(first, second), &mappings_shared_with(second, first))
}

/// Returns the table mappings of a sink, without those for a topic that the other sink does not read.
fn mappings_shared_with(sink: &SinkSection, other: &SinkSection) -> ConfigTable {
    let mut mappings = sink.tables.clone();
    mappings.retain(|key, node| match &mut node.value {
        Value::Table(by_topic) if key == "tables" => {
            by_topic.retain(|topic, _| topic.starts_with('^') || reads(&other.topics, topic));
            !by_topic.is_empty()
        }
        _ => true,
    });
    mappings
}

/// Compares the options, and ignores where they were written.
fn are_equal_tables(first: &ConfigTable, second: &ConfigTable) -> bool {
    first.keys().eq(second.keys())
        && first.values().zip(second.values()).all(|(one, other)| are_equal(&one.value, &other.value))
}

fn are_equal(first: &Value, second: &Value) -> bool {
    match (first, second) {
        (Value::Table(first), Value::Table(second)) => are_equal_tables(first, second),
        (Value::List(first), Value::List(second)) => {
            first.len() == second.len()
                && first.iter().zip(second).all(|(one, other)| are_equal(&one.value, &other.value))
        }
        _ => first == second,
    }
}
