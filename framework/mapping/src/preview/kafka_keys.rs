//! Decides whether the Kafka key of a record holds the key of its row.
//!
//! If it does, compaction keeps the last record of that row. Otherwise, the record that replaces it in the
//! log can belong to another row.

use oncesink_engine::Record;

use super::touches::row_with_key;
use crate::batch::encode::SinkMappings;
use crate::decode::arena::RecordArena;
use crate::decode::document::DocumentDecoder;
use crate::decode::key::RecordKey;
use crate::map::source::ColumnSource;
use crate::route::router::RecordRouter;
use crate::route::step::RowStep;
use crate::value::Value;

impl SinkMappings {
    /// See [`Sink::has_row_key_only_in_value`](oncesink_engine::Sink::has_row_key_only_in_value).
    /// `key_columns` returns the columns that identify the row of a step.
    pub(crate) fn has_row_key_only_in_value(
        &self,
        record: &Record<'_>,
        key_columns: impl Fn(&RowStep<'_, '_>) -> Vec<usize>,
    ) -> bool {
        let Ok(topic) = self.topic(record.topic()) else { return false };
        let arena = RecordArena::default();

        let mut is_only_in_value = false;
        // A record that cannot be routed is not written.
        let _ = RecordRouter::new(topic, &arena).route(record, &mut |step| {
            let mut columns = key_columns(step);
            columns.retain(|column| step.mapping.sources[*column].as_ref().is_some_and(may_be_in_value));

            if let Some(row) = row_with_key(step, &columns, &arena) {
                let mut cells = columns.iter().filter_map(|column| row.untyped_cell(step.mapping, *column));
                is_only_in_value |= cells.any(|cell| !key_holds(record, cell, &arena));
            }
            Ok(())
        });
        is_only_in_value
    }
}

fn may_be_in_value(source: &ColumnSource) -> bool {
    // The position of a row in its record means the same in every record with that Kafka key.
    !source.each().iter().all(|source| source.is_outside_value() || *source == ColumnSource::Index)
}

/// Returns whether the Kafka key, or one of its fields, has this value. A number equals its text.
fn key_holds<'b>(record: &Record<'b>, value: Value<'_>, arena: &'b RecordArena) -> bool {
    let Some(bytes) = record.key() else { return false };
    let mut printed = Vec::new();
    value.write_json(&mut printed);
    let text = text_of(&String::from_utf8_lossy(&printed));

    // Kafka's serializers for integers write four or eight bytes.
    let binary =
        bytes.try_into().map(i64::from_be_bytes).or(bytes.try_into().map(i32::from_be_bytes).map(i64::from));
    if bytes == text.as_bytes() || binary.is_ok_and(|number| number.to_string() == text) {
        return true;
    }

    match RecordKey::decode(record, &mut DocumentDecoder::new(true, arena)) {
        Ok(RecordKey::Scalar(node)) => text_of(node.raw) == text,
        Ok(key) => key.members().into_iter().flatten().any(|(_, field)| text_of(field) == text),
        Err(_) => false,
    }
}

/// Returns the content of a JSON string, or the text of any other JSON value.
fn text_of(raw: &str) -> String {
    serde_json::from_str(raw).unwrap_or_else(|_| raw.to_owned())
}
