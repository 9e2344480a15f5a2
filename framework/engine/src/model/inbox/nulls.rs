//! Warns about a JSON `null` where `dedupe` expects nothing at all. The inbox takes it for an ordinary id or
//! value, and cannot do otherwise without changing the stored ids.

use std::collections::BTreeSet;

use super::DedupeOptions;
use crate::model::record::Record;

impl DedupeOptions {
    /// Returns the warnings about a sample in which the first record with each id would be written.
    #[doc(hidden)]
    pub fn null_warnings(&self, records: &[Record<'_>]) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let mut duplicates =
            records.iter().filter(|record| self.id("", record).is_ok_and(|id| !seen.insert(id)));

        let null_id = records.iter().find_map(|record| self.null_id_warning(record));
        null_id.into_iter().chain(duplicates.find_map(Self::null_duplicate_warning)).collect()
    }

    /// Returns a warning if a part of the record's id is the text `null`.
    pub(crate) fn null_id_warning(&self, record: &Record<'_>) -> Option<String> {
        let (path, _) = self.parts(record).find(|(_, part)| is_null(part))?;
        Some(format!(
            "dedupe: {path} is the text null at {}@{}. Different events with this id are dropped as duplicates. \
             Have the producer send an id, or set dedupe to one that every event has",
            record.topic_partition(),
            record.offset()
        ))
    }

    /// Returns a warning if the value of a duplicate is `null`, which a mapping takes for a tombstone.
    pub(crate) fn null_duplicate_warning(duplicate: &Record<'_>) -> Option<String> {
        duplicate.value().filter(|value| is_null(value))?;
        Some(format!(
            "dedupe: the null value at {}@{} is dropped as a duplicate. If it has the id of the record that it \
             should delete, that row stays. Have the producer send tombstones without a value, or with their own id",
            duplicate.topic_partition(),
            duplicate.offset()
        ))
    }
}

/// Returns whether these bytes are a null, alone or in an envelope as Kafka Connect writes it.
fn is_null(bytes: &[u8]) -> bool {
    let bytes = bytes.trim_ascii();
    bytes == b"null" || (bytes.starts_with(br#"{"schema":"#) && bytes.ends_with(br#","payload":null}"#))
}
