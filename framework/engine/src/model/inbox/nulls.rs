//! Warns about a JSON `null` where `dedupe` expects nothing at all. The inbox takes it for an ordinary id or
//! value, and cannot do otherwise without changing the stored ids.

use std::collections::BTreeSet;

use super::DedupeOptions;
use crate::model::record::Record;
use crate::util::path::Path;

impl DedupeOptions {
    /// Returns the warnings about a sample in which the first record with each id would be written.
    #[doc(hidden)]
    pub fn null_warnings(&self, records: &[Record<'_>]) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let (duplicates, written): (Vec<Record<'_>>, Vec<Record<'_>>) =
            records.iter().copied().partition(|record| self.id("", record).is_ok_and(|id| !seen.insert(id)));

        let null_id = self.null_id_warning(&written, &duplicates);
        null_id.into_iter().chain(duplicates.iter().find_map(Self::null_duplicate_warning)).collect()
    }

    /// Returns a warning if a part of an id is the text `null`. The other parts of a composite id may still tell
    /// events apart, so such an id is reported only for a duplicate that is no copy of a written record.
    pub(crate) fn null_id_warning<'r>(
        &self,
        written: &[Record<'r>],
        duplicates: &[Record<'r>],
    ) -> Option<String> {
        let null_part =
            |record: &Record<'r>| self.parts(record).find(|(_, part)| is_null(part)).map(|(path, _)| path);
        let has_no_id = |record: &Record<'r>| {
            self.parts(record).all(|(path, part)| *path == Path::Topic || is_null(&part))
        };
        let is_copy = |record: &Record<'_>| written.iter().any(|other| other.value() == record.value());

        let lost = duplicates.iter().filter(|record| null_part(record).is_some() && !is_copy(record));
        let mut affected = lost.chain(written.iter().filter(|record| has_no_id(record)));
        let (record, path) = affected.find_map(|record| Some((record, null_part(record)?)))?;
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
