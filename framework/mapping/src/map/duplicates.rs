//! Adds advice to the server's error for a row that already exists. Only the mapping knows its mode.

use oncesink_engine::{Batch, Reason, SinkError};

use super::mapping::Mapping;
use crate::batch::encode::TopicMappings;
use crate::table::column::Table;
use crate::table::mode::Mode;

const OTHER_MODES: &str = ". If records can repeat a row, set mode = \"insert-ignore\" to keep the first, or mode = \
                           \"upsert\" to keep the last";

impl<T: Table> TopicMappings<T> {
    /// Names the modes that accept a duplicate, if a plain insert has caused this error.
    pub(crate) fn explain_duplicates(&self, batch: &Batch, error: &mut SinkError) {
        match error {
            SinkError::Bad(records) => {
                for bad in records {
                    if bad.reason == Reason::Unique && self.inserts(&bad.place.topic, bad.table.as_deref()) {
                        bad.message += OTHER_MODES;
                    }
                }
            }
            SinkError::Failed(failure) => {
                if let (Some(data), [part]) = (&failure.data, batch.parts())
                    && data.reason == Reason::Unique
                    && self.inserts(&part.topic_partition().topic, data.table.as_deref())
                {
                    failure.message += OTHER_MODES;
                }
            }
        }
    }

    /// Returns whether a topic's rows for a table are plain inserts. The server may name a partition of the
    /// table, or no table at all.
    fn inserts(&self, topic: &str, table: Option<&str>) -> bool {
        let mut mappings = self.all_of(topic).unwrap_or_default();
        let is_named = |mapping: &&Mapping<T>| table == Some(&mapping.table.display());
        if mappings.iter().any(is_named) {
            mappings.retain(is_named);
        }
        mappings
            .iter()
            .all(|mapping| mapping.mode == Mode::Insert && !mapping.replaces() && !mapping.is_statement())
    }
}
