//! Binds lists of partitions as JSON, and indexes result rows by partition.
//!
//! SQLite has no arrays. A JSON array for `json_each` needs only one parameter, however many partitions it
//! has.

use std::collections::HashMap;

use oncesink_engine::{Class, Failure, TopicPartition};
use serde_json::{Value, json};
use sqlx::Row;
use sqlx::sqlite::SqliteRow;

/// Formats rows as a JSON array for `json_each`.
pub(super) fn list(rows: impl Iterator<Item = Value>) -> String {
    Value::Array(rows.collect()).to_string()
}

/// Formats partitions as a JSON array of topic and partition pairs.
pub(super) fn places<'a>(places: impl Iterator<Item = &'a TopicPartition>) -> String {
    list(places.map(|place| json!([&*place.topic, place.partition])))
}

/// A FROM item that reads the output of [`places`] from the second parameter.
pub(super) const PLACES: &str =
    "(SELECT value ->> 0 AS topic, value ->> 1 AS partition_id FROM json_each(?2)) AS w";

/// Reads a topic and a partition from the first two columns.
pub(super) fn place(row: &SqliteRow) -> Result<TopicPartition, sqlx::Error> {
    Ok(TopicPartition::new(row.try_get::<String, _>(0)?, row.try_get(1)?))
}

/// Collects result rows into a map by the partition in their first two columns.
pub(super) fn by_partition<T>(
    rows: &[SqliteRow],
    read: impl Fn(&SqliteRow) -> Result<T, sqlx::Error>,
) -> Result<HashMap<TopicPartition, T>, Failure> {
    rows.iter().map(|row| Ok((place(row)?, read(row)?))).collect()
}

/// Reads a fence token from a text column.
pub(super) fn token(row: &SqliteRow, column: usize) -> Result<uuid::Uuid, sqlx::Error> {
    let text: String = row.try_get(column)?;
    text.parse().map_err(|_| sqlx::Error::ColumnDecode {
        index: column.to_string(),
        source: "not a valid owner token".into(),
    })
}

/// Returns the failure for a claim that produced no result.
pub(super) fn no_answer() -> Failure {
    Failure::new(Class::Transient, "claiming a partition returned no result")
}
