//! Formats lists of partitions as SQL, and indexes result rows by partition.
//!
//! Topic names are written as hexadecimal literals. A list of any length then takes one round trip and no
//! entry in the prepared statement cache.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Write;

use oncesink_engine::{Failure, TopicPartition};
use sqlx::Row;
use sqlx::mysql::MySqlRow;

use super::names::literal;

/// The maximum number of partitions in one statement.
pub(super) const CHUNK: usize = 200;

/// Returns a derived table `(topic, partition_id)` with these partitions in order. There must be at least
/// one.
pub(super) fn table<'a>(places: impl IntoIterator<Item = &'a TopicPartition>) -> String {
    let mut text = String::new();
    for place in places {
        let (topic, partition) = (literal(&place.topic), place.partition);
        let _ = if text.is_empty() {
            write!(text, "SELECT {topic} AS topic, {partition} AS partition_id")
        } else {
            write!(text, " UNION ALL SELECT {topic}, {partition}")
        };
    }
    text
}

/// Groups items by topic, sorts them by partition, and splits them into lists that fit one statement each.
pub(super) fn by_topic<'a, T>(
    things: &'a [T],
    place: impl Fn(&T) -> &TopicPartition,
) -> Vec<(String, Vec<&'a T>)> {
    let mut lists: BTreeMap<String, BTreeMap<i32, &'a T>> = BTreeMap::new();
    for thing in things {
        let place = place(thing);
        lists.entry(place.topic.to_string()).or_default().insert(place.partition, thing);
    }
    lists
        .into_iter()
        .flat_map(|(topic, things)| {
            let things: Vec<&T> = things.into_values().collect();
            things.chunks(CHUNK).map(|chunk| (literal(&topic), chunk.to_vec())).collect::<Vec<_>>()
        })
        .collect()
}

/// Formats numbers, or other values that need no quotes, as a comma-separated list.
pub(super) fn list(things: impl IntoIterator<Item = impl ToString>) -> String {
    things.into_iter().map(|thing| thing.to_string()).collect::<Vec<_>>().join(", ")
}

/// Reads a text or binary column as a string.
pub(super) fn text(row: &MySqlRow, index: usize) -> Result<String, sqlx::Error> {
    row.try_get_unchecked(index)
}

/// Reads a nullable text or binary column as a string.
pub(super) fn maybe_text(row: &MySqlRow, index: usize) -> Result<Option<String>, sqlx::Error> {
    row.try_get_unchecked(index)
}

/// Reads a topic and a partition from the first two columns.
pub(super) fn place(row: &MySqlRow) -> Result<TopicPartition, sqlx::Error> {
    Ok(TopicPartition::new(text(row, 0)?, row.try_get_unchecked(1)?))
}

/// Collects result rows into a map by the partition in their first two columns.
pub(super) fn by_partition<T>(
    rows: &[MySqlRow],
    read: impl Fn(&MySqlRow) -> Result<T, sqlx::Error>,
) -> Result<HashMap<TopicPartition, T>, Failure> {
    rows.iter().map(|row| Ok((place(row)?, read(row)?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_sorted_bounded_and_of_one_topic_each() {
        let places: Vec<TopicPartition> = (0..450)
            .rev()
            .map(|partition| TopicPartition::new("t", partition))
            .chain([TopicPartition::new("a", 7)])
            .collect();
        let lists = by_topic(&places, |place| place);
        let seen: Vec<(&str, usize, i32)> =
            lists.iter().map(|(topic, list)| (topic.as_str(), list.len(), list[0].partition)).collect();
        assert_eq!(seen, [("X'61'", 1, 7), ("X'74'", 200, 0), ("X'74'", 200, 200), ("X'74'", 50, 400)]);
        assert_eq!(
            table(&places[449..]),
            "SELECT X'74' AS topic, 0 AS partition_id UNION ALL SELECT X'61', 7"
        );
    }
}
