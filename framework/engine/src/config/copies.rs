//! Finds the sinks that are copies of each other, and would write every record twice.

use super::sink::SinkSection;
use super::tree::{ConfigTable, Value};

/// Returns a warning for each sink that reads a topic of an earlier sink, and has the same target and the same
/// table mappings.
pub fn warnings_about_copies(sinks: &[SinkSection]) -> Vec<String> {
    let warning = |(index, sink): (usize, &SinkSection)| {
        let (earlier, topic) =
            sinks[..index].iter().find_map(|earlier| Some((earlier, repeated_topic(earlier, sink)?)))?;
        Some(format!(
            "the sinks {} and {} both write the records of {topic} to the same target, with the same table \
             mappings, so each record is written twice. Remove one sink, or give it another table",
            earlier.name, sink.name
        ))
    };
    sinks.iter().enumerate().filter_map(warning).collect()
}

fn repeated_topic<'s>(first: &SinkSection, second: &'s SinkSection) -> Option<&'s String> {
    let writes_alike = first.relay.is_none()
        && second.relay.is_none()
        && first.target.kind == second.target.kind
        && first.target.url == second.target.url
        && are_equal_tables(&first.target.own, &second.target.own)
        && are_equal_tables(&first.tables, &second.tables);
    if !writes_alike {
        return None;
    }
    second.topics.iter().find(|topic| first.topics.contains(topic))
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
