//! Counts the records that a `reset` would write a second time. In insert mode, nothing else would prevent
//! the duplicate rows.
//!
//! This module must not contact a database or a broker. Its callers pass in the offsets.

use oncesink::internal::kafka::PartitionBounds;
use oncesink::store::operator_rules::StatusRow;

/// The planned change of one partition's offset in a `reset`.
pub(crate) struct PlannedOffsetMove<'m> {
    /// The next offset to read after the reset.
    pub(crate) to: i64,
    pub(crate) ends: &'m PartitionBounds,
    /// The partition's current row in the offsets table, if it has one.
    pub(crate) row: Option<&'m StatusRow>,
}

/// Returns an upper bound for the number of already written records that would be read again.
///
/// `topic_id` is the current id of the topic, or empty if the brokers report none. An offset that was stored
/// for an earlier topic of the same name is ignored. A partition without a stored offset counts as fully
/// written, unless `trusts_operator` says that the operator knows what the table contains, for example
/// because they gave an explicit offset.
pub(crate) fn count_records(moves: &[PlannedOffsetMove<'_>], topic_id: &str, trusts_operator: bool) -> i64 {
    let again = moves.iter().map(|PlannedOffsetMove { to, ends, row }| {
        let written = match row {
            Some(row) if is_for_earlier_topic(row, topic_id) => return 0,
            Some(row) => row.offset.min(ends.high_watermark),
            None if trusts_operator => return 0,
            None => ends.last_stable,
        };
        (written - to).max(0)
    });
    again.sum()
}

/// Returns whether the offset was stored for an earlier topic of the same name.
pub(crate) fn is_for_earlier_topic(row: &StatusRow, topic_id: &str) -> bool {
    !topic_id.is_empty() && row.topic_id.as_deref().is_some_and(|stored| stored != topic_id)
}

#[cfg(test)]
mod tests {
    use oncesink::TopicPartition;

    use super::*;

    fn row(offset: i64, topic_id: Option<&str>) -> StatusRow {
        StatusRow {
            group: "g".to_owned(),
            place: TopicPartition::new("t", 0),
            offset,
            owner: None,
            epoch: 1,
            topic_id: topic_id.map(ToOwned::to_owned),
            sink: None,
            state: None,
            state_reason: None,
            state_since: None,
            record_timestamp: None,
            updated_at: 0,
            new_dead_letters: 0,
        }
    }

    #[test]
    fn records_between_the_new_and_the_stored_offset_count_as_rewritten() {
        let ends =
            PartitionBounds { log_start: 10, high_watermark: 100, last_stable: 90, leader_epoch: None };
        let mine = |offset| Some(row(offset, Some("id")));
        for (row, to, trusts_operator, expected) in [
            (mine(80), 10, false, 70),
            (mine(80), 80, true, 0),
            (mine(80), 90, false, 0),
            (mine(400), 10, false, 90),
            (Some(row(80, None)), 10, false, 70),
            (Some(row(80, Some("another"))), 10, false, 0),
            (None, 10, false, 80),
            (None, 10, true, 0),
        ] {
            let moved = PlannedOffsetMove { to, ends: &ends, row: row.as_ref() };
            assert_eq!(count_records(&[moved], "id", trusts_operator), expected, "{row:?} to {to}");
        }
        let rows = [row(80, Some("old")), row(20, Some("old"))];
        let moves = rows.each_ref().map(|row| PlannedOffsetMove { to: 10, ends: &ends, row: Some(row) });
        assert_eq!(
            count_records(&moves, "", false),
            80,
            "no id is told: nothing says that it is another topic"
        );
    }
}
