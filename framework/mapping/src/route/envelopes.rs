//! Decides whether the Kafka Connect envelopes around a topic's values and keys are unwrapped.
//!
//! An envelope is unwrapped unless `unwrap_value` or `unwrap_key` is false. If the option is not set, and a
//! mapping [may be meant](crate::map::envelopes) to read the envelope itself, the record is bad.

use oncesink_engine::internal::Decision;
use oncesink_engine::{BadRecord, Record};

use super::topic::TopicRoutes;
use crate::decode::document::Document;
use crate::table::column::Table;

/// The payloads of a record's envelopes.
#[derive(Clone, Copy)]
pub(super) struct Payloads<'p, 'b> {
    /// This is `None` unless a mapping doubts the envelopes of keys.
    pub(super) of_key: Option<&'p Document<'b>>,
    pub(super) of_value: Option<&'p Document<'b>>,
}

impl TopicRoutes {
    pub(super) fn unwraps_values(&self) -> bool {
        self.mappings().all(|mapping| mapping.section.unwraps_value != Some(false))
    }

    pub(super) fn unwraps_keys(&self) -> bool {
        self.mappings().all(|mapping| mapping.section.unwraps_key != Some(false))
    }

    /// Returns the doubt about an envelope that one of the `matched` mappings may be meant to read.
    #[inline]
    pub(super) fn undecided_envelope(
        &self,
        record: &Record<'_>,
        matched: &[usize],
        payloads: Payloads<'_, '_>,
    ) -> Option<BadRecord> {
        // Kafka Connect writes this in place of a tombstone.
        let of_value = payloads.of_value.filter(|payload| payload.schema.is_some() || !payload.is_null());
        payloads.of_key.or(of_value)?;

        matched.iter().filter_map(|index| self.sections[*index].mapping()).find_map(|mapping| {
            let doubtful = mapping.doubtful_envelopes;
            let part = if doubtful.of_keys
                && payloads.of_key.is_some_and(|key| !mapping.is_filled_by_key(key))
            {
                "key"
            } else if doubtful.of_values && of_value.is_some_and(|value| !mapping.is_filled_by_value(value)) {
                "value"
            } else {
                return None;
            };

            let message = self.describe_envelope(&*mapping.table, part);
            Some(mapping.undecided(record, Decision::Envelope, message, None))
        })
    }

    #[cold]
    fn describe_envelope(&self, table: &dyn Table, part: &str) -> String {
        let scope =
            if self.configured_mappings().nth(1).is_some() { " in all mappings of the topic" } else { "" };
        let unread = if part == "key" { "ignore_key_fields" } else { "exclude" };

        format!(
            "{}: the {part} has a Kafka Connect envelope whose payload fills no column, and a column reads schema \
             or payload. To read the envelope itself, set unwrap_{part} = false{scope}, and add \"schema\" to \
             {unread} if no column takes it. To read its payload, set unwrap_{part} = true{scope}, and convert \
             any envelopes that the table already has",
            table.display()
        )
    }
}
