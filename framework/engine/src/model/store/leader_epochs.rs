//! The leader epochs that a reset stores with its new offsets.
//!
//! The epoch of the current leader is valid for every offset that its log has reached, even if the records
//! there are older. It must not be stored with a later offset, because it may have ended before that.

use std::collections::BTreeMap;

use super::operator_rules::OffsetMove;

/// For each partition of one topic, a leader epoch and the highest offset for which it is valid. The epoch is
/// `None` if the brokers report none.
#[derive(Clone, Debug, Default)]
pub struct LeaderEpochs(BTreeMap<i32, (Option<i32>, i64)>);

/// What a reset does with the stored leader epoch of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EpochChange {
    /// The partition stays at an offset for which only the stored epoch is known.
    Keep,
    /// The epoch is replaced. If none is known, the next claim stores one.
    Set(Option<i32>),
}

impl EpochChange {
    /// Returns the epoch to store in place of `stored`.
    pub(crate) fn applied_to(self, stored: Option<i32>) -> Option<i32> {
        match self {
            Self::Keep => stored,
            Self::Set(epoch) => epoch,
        }
    }
}

impl LeaderEpochs {
    /// Adds the epoch of a partition, which is valid for all offsets up to and including `until`.
    pub fn insert(&mut self, partition: i32, epoch: Option<i32>, until: i64) {
        self.0.insert(partition, (epoch, until));
    }

    /// Decides the epoch for the new offset of a move.
    pub fn change_for(&self, moved: &OffsetMove) -> EpochChange {
        match self.0.get(&moved.place.partition) {
            Some(&(epoch, until)) if moved.new <= Some(until) => EpochChange::Set(epoch),
            // A running sink has passed the end that the command has seen, and a guard has kept its offset.
            Some(_) if moved.new == moved.old => EpochChange::Keep,
            _ => EpochChange::Set(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::record::TopicPartition;

    #[test]
    fn an_epoch_is_stored_only_with_an_offset_that_its_log_has_reached() {
        let mut epochs = LeaderEpochs::default();
        epochs.insert(0, Some(4), 100);

        for (partition, old, new, expected) in [
            (0, 120, 50, EpochChange::Set(Some(4))),
            (0, 100, 100, EpochChange::Set(Some(4))),
            (0, 120, 120, EpochChange::Keep),
            (0, 50, 101, EpochChange::Set(None)),
            (1, 50, 50, EpochChange::Set(None)),
        ] {
            let moved =
                OffsetMove { place: TopicPartition::new("t", partition), old: Some(old), new: Some(new) };
            assert_eq!(epochs.change_for(&moved), expected, "{moved:?}");
        }
    }
}
