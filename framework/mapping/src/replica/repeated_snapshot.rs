//! Warns when Debezium takes another snapshot of a copied table, as it does after an interrupted one.
//!
//! A snapshot has no events for deleted rows. The sink cannot remove such rows itself, because a snapshot may
//! be filtered.

use std::sync::LazyLock;

use oncesink_engine::internal::manual::COPYING_A_TABLE_AGAIN;
use oncesink_engine::{Batch, Record};
use regex::bytes::Regex;

use crate::batch::encode::SinkMappings;
use crate::decode::arena::RecordArena;
use crate::route::router::RecordRouter;
use crate::route::snapshot::FLATTENED_MARKS;

/// Matches the marks of a table's first snapshot event. A string follows a quote in JSON, its length in
/// Protobuf, and twice its length in Avro.
static FIRST_MARK: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r#""first"|[\x05\x0a]first|["\x18\x30]first_in_data"#).ok());

/// How Kafka Connect's JSON converter begins a record with a schema, and what it writes after the schema.
const BEFORE_SCHEMA: &[u8] = br#"{"schema":{"#;
const AFTER_SCHEMA: &[u8] = br#"},"payload":"#;

/// Skips the embedded schemas of successive values, which make up most of their bytes.
#[derive(Default)]
struct SchemaSkipper {
    /// Where the last schema ended. The next one is nearly always the same.
    end: usize,
}

impl SchemaSkipper {
    /// Returns what follows the schema of a value, or the whole value if it does not begin with one.
    fn skip<'v>(&mut self, value: &'v [u8]) -> &'v [u8] {
        static END: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r#"\},"payload":"#).ok());

        if !value.starts_with(BEFORE_SCHEMA) {
            return value;
        }
        if !value.get(self.end..).is_some_and(|rest| rest.starts_with(AFTER_SCHEMA)) {
            self.end = END.as_ref().and_then(|end| end.find(value)).map_or(0, |end| end.start());
        }
        &value[self.end..]
    }
}

/// Rules out nearly all records without decoding them.
fn may_begin_snapshot(record: &Record<'_>, schemas: &mut SchemaSkipper) -> bool {
    let header = |name: &str| record.readable_headers()?.last(name);
    let is_in_header = |name: &&str| header(name).is_some_and(|mark| mark.starts_with(b"first"));
    let payload = record.value().map(|value| schemas.skip(value));
    payload.is_some_and(|value| FIRST_MARK.as_ref().is_none_or(|mark| mark.is_match(value)))
        || FLATTENED_MARKS.iter().any(is_in_header)
}

impl SinkMappings {
    /// Logs a warning for each record that begins a snapshot, unless it is the first of its partition.
    pub(crate) fn warn_about_repeated_snapshots(&self, batch: &Batch) {
        for part in batch.parts() {
            let place = part.topic_partition();
            let Ok(routes) = self.topic(&place.topic) else { continue };
            if !routes.mappings().any(|mapping| mapping.section.is_copy()) {
                continue;
            }

            let mut schemas = SchemaSkipper::default();
            let is_suspect =
                |record: &Record<'_>| record.offset() > 0 && may_begin_snapshot(record, &mut schemas);
            for record in part.records().filter(is_suspect) {
                let arena = RecordArena::default();
                // A bad record has already been reported.
                let _ = RecordRouter::new(routes, &arena).route(&record, &mut |step| {
                    if step.mapping.section.is_copy() && step.begins_snapshot() {
                        tracing::warn!(
                            "table {}: a new snapshot starts at offset {} of {place}. A snapshot removes no rows, \
                             so its tables can keep rows that the source has deleted. Unless you emptied them \
                             first, follow {COPYING_A_TABLE_AGAIN}",
                            step.mapping.table.display(),
                            record.offset()
                        );
                    }
                    Ok(())
                });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_schema_is_skipped_whatever_the_previous_value_was() {
        let cases = [
            (r#"{"schema":{"a":{}},"payload":1}"#, r#"},"payload":1}"#),
            (r#"{"schema":{},"payload":{"a":{},"payload":2}}"#, r#"},"payload":{"a":{},"payload":2}}"#),
            (r#"{"schema":{}, "payload":3}"#, r#"{"schema":{}, "payload":3}"#),
            (r#"{"source":{},"payload":4}"#, r#"{"source":{},"payload":4}"#),
        ];
        for (previous, _) in cases {
            for (value, rest) in cases {
                let mut schemas = SchemaSkipper::default();
                schemas.skip(previous.as_bytes());
                assert_eq!(schemas.skip(value.as_bytes()), rest.as_bytes(), "{value} after {previous}");
            }
        }
    }
}
