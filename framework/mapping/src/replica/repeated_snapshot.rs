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

/// Rules out nearly all records without decoding them.
fn may_begin_snapshot(record: &Record<'_>) -> bool {
    let header = |name: &str| record.readable_headers()?.last(name);
    let is_in_header = |name: &&str| header(name).is_some_and(|mark| mark.starts_with(b"first"));
    record.value().is_some_and(|value| FIRST_MARK.as_ref().is_none_or(|mark| mark.is_match(value)))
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

            for record in part.records().filter(|record| record.offset() > 0 && may_begin_snapshot(record)) {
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
