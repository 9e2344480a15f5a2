//! Explains why an upsert needed a row that does not exist. A connector knows only that an update found none.

use std::collections::HashMap;

use oncesink_engine::{BadRecord, Batch, Reason, Record};

use crate::batch::encode::SinkMappings;
use crate::decode::arena::RecordArena;
use crate::decode::debezium::FULL_IDENTITY;
use crate::dialect::mode::Mode;
use crate::route::step::RowAction;
use crate::row::records::RecordReader;

fn describe_placeholder() -> String {
    format!(
        ", and the event cannot create it, because it has Debezium's placeholder for an unchanged large value. This \
         happens if a key was changed, if a row entered a filter, or if Debezium resends an update of a row that was \
         deleted later. To prevent that, set {FULL_IDENTITY}. If the source still has the row, then update it there, \
         so that Debezium sends it whole. Skip the event only after that, because the row would otherwise be lost"
    )
}

impl SinkMappings {
    /// Adds to each error about the missing row of an upsert why the record could not insert that row.
    /// Call it with the result of [`missing_rows`](crate::plan::missing_rows).
    pub fn explain_missing_rows(&self, batch: &Batch, bad: &mut [BadRecord]) {
        for part in batch.parts() {
            let mut missing: HashMap<i64, &mut BadRecord> = bad
                .iter_mut()
                .filter(|bad| bad.reason == Reason::MissingRow && bad.place == *part.topic_partition())
                .map(|bad| (bad.offset, bad))
                .collect();
            for record in part.records() {
                if let Some(bad) = missing.remove(&record.offset())
                    && let Some(explained) = self.explained(&record, bad)
                {
                    *bad = explained;
                }
            }
        }
    }

    fn explained(&self, record: &Record<'_>, bad: &BadRecord) -> Option<BadRecord> {
        let (arena, mut explained) = (RecordArena::default(), None);
        let read = RecordReader::new(self.topic(record.topic()).ok()?, &arena).read(record, |step, row| {
            let mapping = step.mapping;
            let is_upsert = step.action == RowAction::Write && mapping.mode == Mode::Upsert;
            if explained.is_some() || !is_upsert || bad.table != Some(mapping.table.display()) {
                return Ok(());
            }
            if row.is_partial {
                explained.insert(bad.clone()).message += &describe_placeholder();
            } else if let Some(column) = row.omitted_required {
                let error = explained.insert(mapping.missing_field_error(record, column));
                error.message += ". Such a record can only update a row, and no row has this key";
            }
            Ok(())
        });
        read.ok().and(explained)
    }
}
