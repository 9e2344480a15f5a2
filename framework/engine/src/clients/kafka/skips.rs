//! Detects that a consumer is passing over aborted or compacted records.
//!
//! librdkafka delivers nothing for them, so such a consumer looks as if it had stalled. Only its statistics
//! show the fetch position. That position is evidence of progress, and must never be stored as an offset.

use std::collections::HashSet;
use std::sync::Mutex;

use super::monitor::locked;
use super::statistics::Statistics;
use crate::model::record::TopicPartition;

pub(super) const STATISTICS_INTERVAL: &str = "statistics.interval.ms";
/// Fewer skipped offsets in a partition may be the markers of committed transactions.
const SKIPPED_MIN: i64 = 16;

/// Compares the consecutive statistics of one client.
#[derive(Debug, Default)]
pub(super) struct SkipDetector {
    previous: Mutex<Statistics>,
    skipping: Mutex<HashSet<TopicPartition>>,
}

impl SkipDetector {
    /// Notes the partitions that have advanced without a record. If most of the fetched data was skipped,
    /// returns the number of bytes that were fetched for each offset.
    pub(super) fn observe(&self, current: Statistics) -> Option<usize> {
        let mut previous = locked(&self.previous);

        let mut all_offsets = 0;
        let mut skips_most_records = false;
        for (name, topic) in &current.topics {
            for (number, now) in &topic.partitions {
                let before = previous.topics.get(name).and_then(|topic| topic.partitions.get(number));
                let Some(before) = before.filter(|before| before.next_offset > 0) else { continue };
                let offsets = (now.next_offset - before.next_offset).max(0);
                let records = now.rxmsgs - before.rxmsgs;

                all_offsets += offsets.unsigned_abs();
                skips_most_records |= offsets >= 2 * records + SKIPPED_MIN;
                if offsets > 0 && records == 0 {
                    locked(&self.skipping).insert(TopicPartition::new(name.as_str(), *number));
                }
            }
        }

        let fetched = current.rx_bytes.saturating_sub(previous.rx_bytes);
        let queued = current.rxmsg_bytes.saturating_sub(previous.rxmsg_bytes);
        *previous = current;
        (skips_most_records && queued < fetched / 2).then(|| (fetched / all_offsets.max(1)) as usize)
    }

    /// Returns the partitions that have advanced without a record since the last call.
    pub(super) fn take_skipping(&self) -> HashSet<TopicPartition> {
        std::mem::take(&mut locked(&self.skipping))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_position_that_advances_without_records_is_a_skip() {
        let detector = SkipDetector::default();
        let observe = |position: u64, records: u64| {
            let json = format!(
                r#"{{ "brokers":{{ }}, "topics":{{ "t": {{ "partitions": {{
                    "0": {{ "next_offset": {position}, "rxmsgs": {records} }} }} }} }},
                    "rx_bytes": {}, "rxmsg_bytes": {} }}"#,
                position * 100,
                records * 90
            );
            (detector.observe(Statistics::parse(json.as_bytes()).unwrap()), detector.take_skipping().len())
        };

        assert_eq!(observe(0, 0), (None, 0));
        assert_eq!(observe(500, 0), (None, 0), "the first position");
        assert_eq!(observe(600, 100), (None, 0), "committed records");
        assert_eq!(observe(900, 100), (Some(100), 1), "aborted records");
        assert_eq!(observe(900, 100), (None, 0), "a stalled client");
    }
}
