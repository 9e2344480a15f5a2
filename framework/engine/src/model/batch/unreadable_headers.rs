//! Records whose headers librdkafka cannot parse.
//!
//! Nobody knows in advance whether a handler or a custom sink reads headers. [`Record::headers`] therefore
//! returns none for such a record, and notes that they were requested.
//!
//! Invariant: whoever has passed a record to a sink asks for its [`header_error`](Record::header_error)
//! afterwards, and discards the sink's result if there is one.

use std::sync::atomic::{AtomicBool, Ordering};

use super::{Batch, Part, Slice, SliceBuilder};
use crate::model::error::{BadRecord, Reason};
use crate::model::record::{Headers, Record};

/// librdkafka has the same error code for both causes. Its limit cannot be configured.
const CAUSE: &str =
    "the record's headers cannot be read, because there are more than 100,000 or they are corrupt";

/// Marks a record of a slice whose headers cannot be read.
pub(super) struct UnreadableHeaders {
    offset: i64,
    were_requested: AtomicBool,
}

impl SliceBuilder {
    /// Declares that the record which was appended last has headers that cannot be read.
    pub(crate) fn mark_headers_unreadable(&mut self) {
        let Some(last) = self.slice.entries.last() else { return };
        let mark = UnreadableHeaders { offset: last.offset, were_requested: AtomicBool::new(false) };
        self.slice.unreadable_headers.push(mark);
    }

    /// Appends a record of another slice, with this key and value in place of its own.
    #[doc(hidden)]
    pub fn push_with_content(&mut self, record: &Record<'_>, key: Option<&[u8]>, value: Option<&[u8]>) {
        self.push(record.offset(), record.timestamp(), None, key, value, record.headers.bytes());
        if record.readable_headers().is_none() {
            self.mark_headers_unreadable();
        }
    }
}

impl Slice {
    #[inline]
    pub(crate) fn has_unreadable_headers(&self) -> bool {
        !self.unreadable_headers.is_empty()
    }

    #[inline]
    pub(super) fn unreadable_headers_at(&self, offset: i64) -> Option<&UnreadableHeaders> {
        let index = self.unreadable_headers.binary_search_by_key(&offset, |mark| mark.offset).ok()?;
        self.unreadable_headers.get(index)
    }
}

impl Batch {
    /// Returns the [`header_error`](Record::header_error) of each record to write that has one.
    pub(crate) fn header_errors(&self) -> Vec<BadRecord> {
        let affected = self.parts.iter().filter(|part| part.slice().has_unreadable_headers());
        affected.flat_map(Part::records).filter_map(|record| record.header_error()).collect()
    }
}

impl<'a> Record<'a> {
    /// Notes that the result of a sink depends on this record's headers.
    #[inline]
    pub(crate) fn note_header_request(&self) {
        if let Some(mark) = self.slice.unreadable_headers_at(self.offset) {
            mark.were_requested.store(true, Ordering::Relaxed);
        }
    }

    /// Returns the headers, or `None` if they cannot be read. Unlike [`Record::headers`], this never stops
    /// the partition, so it is only for uses that decide no row.
    #[doc(hidden)]
    #[inline]
    pub fn readable_headers(&self) -> Option<Headers<'a>> {
        self.slice.unreadable_headers_at(self.offset).is_none().then_some(self.headers)
    }

    /// Returns an error if the headers were requested although they cannot be read.
    #[doc(hidden)]
    pub fn header_error(&self) -> Option<BadRecord> {
        let mark = self.slice.unreadable_headers_at(self.offset)?;
        mark.were_requested.load(Ordering::Relaxed).then(|| {
            let message = format!(
                "{CAUSE}, and this sink needs them. The record can be neither written nor kept as a dead \
                 letter. To continue, skip it"
            );
            self.bad_record(Reason::UnreadableHeaders, message)
        })
    }
}

impl BadRecord {
    /// Adds that this record cannot become a dead letter, which would lack its unreadable headers.
    #[doc(hidden)]
    #[must_use]
    pub fn with_unsaved_headers(mut self) -> Self {
        if self.reason == Reason::UnreadableHeaders {
            return self;
        }

        // The original message comes last, because summaries cut it off where its advice begins.
        self.prepend(&format!(
            "{CAUSE}, so it cannot be kept as a dead letter. To continue, skip it or correct this: "
        ));
        Self { reason: Reason::UnreadableHeaders, ..self }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::model::batch::PartitionTail;
    use crate::model::record::TopicPartition;
    use crate::model::settings::OnBadRecord;

    /// Builds a part with the offsets 0 to 2, of which 1 and 2 have unreadable headers.
    fn part() -> Part {
        let place = TopicPartition::new("t", 0);
        let mut builder = SliceBuilder::new(place.clone(), 0);
        for offset in 0..3 {
            builder.push(offset, None, None, Some(b"k"), Some(b"v"), []);
            if offset > 0 {
                builder.mark_headers_unreadable();
            }
        }
        Part::whole(Arc::new(PartitionTail::new(place, 0, true).finish(builder)))
    }

    fn errors(part: &Part) -> Vec<i64> {
        Batch::new(vec![part.clone()]).header_errors().iter().map(|bad| bad.offset).collect()
    }

    #[test]
    fn only_a_request_for_unreadable_headers_is_an_error() {
        let part = part();
        let readable = Vec::from_iter(part.records().map(|record| record.readable_headers().is_some()));
        assert_eq!(readable, [true, false, false]);
        assert!(part.records().all(|record| record.framed_value() == Ok(None)));
        assert!(errors(&part).is_empty());

        assert!(part.records().take(2).all(|record| record.headers().last("tenant").is_none()));
        assert_eq!(errors(&part), [1]);
        assert!(errors(&part.before(1).unwrap().0).is_empty(), "the earlier records can be written");
    }

    #[test]
    fn a_record_with_unreadable_headers_never_becomes_a_dead_letter() {
        let mut part = part();
        let policies = |part: &Part, reason, policy| {
            Vec::from_iter(
                part.records().map(|record| part.policy_for(&record.bad_record(reason, ""), policy)),
            )
        };
        let only_first_is_saved = [OnBadRecord::DeadLetter, OnBadRecord::Stop, OnBadRecord::Stop];

        assert_eq!(policies(&part, Reason::WrongType, OnBadRecord::DeadLetter), only_first_is_saved);
        assert_eq!(policies(&part, Reason::WrongType, OnBadRecord::Skip), [OnBadRecord::Skip; 3]);
        assert_eq!(policies(&part, Reason::UnreadableHeaders, OnBadRecord::Skip), [OnBadRecord::Stop; 3]);

        part.set_dead_letter_until(3);
        assert_eq!(policies(&part, Reason::WrongType, OnBadRecord::Skip), only_first_is_saved);
    }
}
