//! Detects changes to an offset row that this process did not make.
//!
//! This module does no I/O. Invariant: a settle by one of our writers never counts as an external change,
//! even if the row is read before the writer reports the result.

use std::collections::HashMap;

use uuid::Uuid;

use crate::model::record::TopicPartition;
use crate::model::store::{Fence, Row};
use crate::runtime::supervisor::state::AssignedPartition;
use crate::runtime::supervisor::watch::KnownRow;

/// Distinguishes external changes to offset rows from the settles of our own writers.
#[derive(Debug, Default)]
pub(crate) struct ExternalChangeDetector {
    /// The token of each writer's latest settle.
    settles: HashMap<usize, Uuid>,
    /// The epoch of the latest claim of each partition that was paused then.
    paused: HashMap<TopicPartition, i64>,
}

impl ExternalChangeDetector {
    /// Records that a writer is about to settle a commit in doubt with this token.
    pub(crate) fn settles(&mut self, writer: usize, token: Uuid) {
        self.settles.insert(writer, token);
    }

    pub(crate) fn found_paused(&mut self, place: &TopicPartition, fence: Fence) {
        self.paused.insert(place.clone(), fence.epoch);
    }

    /// Returns whether a claim that found this fence and no pause shows that a pause was lost. `resume` would
    /// have raised the epoch.
    pub(crate) fn lost_pause(&mut self, place: &TopicPartition, previous: Fence) -> bool {
        self.paused.remove(place).is_some_and(|epoch| previous.epoch < epoch)
    }

    /// Returns whether somebody else has changed a row. That is so if its fence is not the last one that we
    /// read or wrote. It is also so if the offset went back under our own fence, as after a failover that
    /// lost the last commits.
    pub(crate) fn changed_externally(
        &self,
        partition: &AssignedPartition,
        known: KnownRow,
        row: &Row,
    ) -> bool {
        // The partition has been claimed or has stored records since this row was read.
        if partition.seen_fence != known.fence || !partition.is_settled() {
            return false;
        }
        if known.fence == Some(row.fence) {
            return known.stored.is_some_and(|stored| row.offset < stored);
        }
        let token = partition.writer().and_then(|writer| self.settles.get(&writer));
        let settled =
            known.fence.zip(token).map(|(fence, token)| Fence { epoch: fence.epoch + 1, token: *token });
        settled != Some(row.fence)
    }

    /// Returns whether a claim that found this fence and offset has discovered a rewind. That is an offset
    /// below the known stored one, which no other process or operator has set.
    pub(crate) fn went_back(&self, partition: &AssignedPartition, previous: Fence, offset: i64) -> bool {
        let (Some(fence), Some(stored)) = (partition.fence, partition.stored) else { return false };
        // A writer that has released the partition in the meantime does not report the fence of its settle.
        let settled = self.settles.values().any(|token| *token == previous.token);
        let ours = previous.token == fence.token || previous.epoch < fence.epoch || settled;
        ours && offset < stored
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::kafka::AssignmentEpoch;
    use crate::runtime::supervisor::state::{
        PartitionEffect, PartitionEvent, PartitionMachine, StartPosition,
    };

    const MINE: Fence = Fence { epoch: 4, token: Uuid::from_u128(4) };

    /// Returns a state machine with one partition that is running at offset 5.
    fn running() -> PartitionMachine {
        let place = TopicPartition::new("t", 0);
        let mut partitions = PartitionMachine::new(1);
        let effects = partitions.step(PartitionEvent::Assigned {
            places: vec![place.clone()],
            assignment_epoch: AssignmentEpoch(1),
        });
        let [PartitionEffect::Claim { claim, .. }] = *effects.as_slice() else { panic!("{effects:?}") };
        let start = StartPosition { offset: 5, leader_epoch: None };
        partitions.step(PartitionEvent::Claimed { place: place.clone(), claim, fence: MINE, start });
        partitions.step(PartitionEvent::HandedOver { place: place.clone(), claim });
        partitions.step(PartitionEvent::Positioned { place, claim });
        partitions
    }

    #[test]
    fn a_settle_of_ours_is_no_word_from_outside_before_its_writer_has_said_so() {
        let place = TopicPartition::new("t", 0);
        let partitions = running();
        let partition = partitions.get(&place).unwrap();
        let known = KnownRow { fence: Some(MINE), stored: Some(5) };
        let row = |epoch, token, offset| Row {
            place: place.clone(),
            fence: Fence { epoch, token: Uuid::from_u128(token) },
            offset,
            leader_epoch: None,
        };
        let mut outside = ExternalChangeDetector::default();
        assert!(!outside.changed_externally(partition, known, &row(4, 4, 5)), "nothing has changed");
        assert!(outside.changed_externally(partition, known, &row(4, 4, 3)), "it went back");
        assert!(outside.changed_externally(partition, known, &row(5, 9, 5)), "somebody raised it");
        outside.settles(0, Uuid::from_u128(9));
        assert!(!outside.changed_externally(partition, known, &row(5, 9, 5)), "that is us");
        assert!(outside.changed_externally(partition, known, &row(5, 8, 5)), "that is not");
        assert!(
            outside.changed_externally(partition, known, &row(3, 9, 5)),
            "a settle of ours from before a failover"
        );
        outside.settles(0, MINE.token);
        assert!(outside.changed_externally(partition, known, &row(4, 4, 3)), "it went back behind a settle");
    }

    #[test]
    fn a_claim_finds_a_rewind_behind_a_settle_that_was_never_reported() {
        let partitions = running();
        let partition = partitions.get(&TopicPartition::new("t", 0)).unwrap();
        let fence = |epoch, token| Fence { epoch, token: Uuid::from_u128(token) };
        let mut outside = ExternalChangeDetector::default();
        outside.settles(0, Uuid::from_u128(9));
        assert!(outside.went_back(partition, MINE, 3));
        assert!(outside.went_back(partition, fence(3, 7), 3), "my claim was lost, too");
        assert!(outside.went_back(partition, fence(5, 9), 3), "settled on the server that took over");
        assert!(!outside.went_back(partition, fence(5, 9), 5), "nothing was lost");
        assert!(!outside.went_back(partition, fence(5, 8), 3), "a person has reset it");
    }
}
