//! Claims newly assigned partitions, and hands each claimed partition to a writer.

use super::*;

impl PartitionMachine {
    pub(super) fn on_assigned(
        &mut self,
        places: Vec<TopicPartition>,
        assignment_epoch: AssignmentEpoch,
        effects: &mut Vec<PartitionEffect>,
    ) {
        if self.is_ending {
            return;
        }

        for place in places {
            if let Some(partition) = self.partitions.get_mut(&place) {
                partition.assignment_epoch = assignment_epoch;
                self.release_then(&place, AfterRelease::Claim, effects);
                continue;
            }

            let claim = self.next_claim();
            let partition = AssignedPartition {
                lifecycle: PartitionState::Claiming,
                claim,
                assignment_epoch,
                attempts: 0,
                is_isolated: false,
                fence: None,
                seen_fence: None,
                stored: None,
                start_offset: None,
                stray_offset: None,
                intact_until: None,
                read_errors: None,
                fenced_at: Vec::new(),
                other_owner: None,
            };
            self.partitions.insert(place.clone(), partition);
            effects.push(PartitionEffect::Claim { place, claim, attempts: 0 });
        }
    }

    fn next_claim(&mut self) -> ClaimNumber {
        self.last_claim += 1;
        ClaimNumber(self.last_claim)
    }

    pub(super) fn on_claimed(
        &mut self,
        place: TopicPartition,
        claim: ClaimNumber,
        fence: Fence,
        start: StartPosition,
        effects: &mut Vec<PartitionEffect>,
    ) {
        self.record_claim_finding(&place, claim, ClaimFinding::Ours { fence, offset: start.offset });
        let writer = self.least_loaded();
        let Some(partition) = self.current(&place, claim) else { return };
        if partition.lifecycle != PartitionState::Claiming {
            return;
        }
        partition.start_offset = Some(start.offset);
        if let Some(halt) = partition.take_pending_halt(start.offset) {
            partition.lifecycle = PartitionState::Halted(halt.clone());
            effects.push(PartitionEffect::Halted { place, halt });
            return;
        }
        partition.lifecycle = PartitionState::HandingOver { writer, start };
        let is_isolated = partition.is_isolated;
        effects.push(PartitionEffect::HandOver { writer, place, claim, fence, start, is_isolated });
    }

    /// Claims a partition again after a record bypassed its writer, so that the record is read again. A
    /// record below the claim's start is left over from an earlier claim, and is ignored.
    pub(super) fn on_stray(
        &mut self,
        place: &TopicPartition,
        offset: i64,
        effects: &mut Vec<PartitionEffect>,
    ) {
        let Some(partition) = self.partitions.get_mut(place) else { return };
        if partition.start_offset.is_none_or(|started| offset < started) {
            return;
        }
        partition.stray_offset = Some(partition.stray_offset.map_or(offset, |known| known.min(offset)));
        self.release_then(place, AfterRelease::Claim, effects);
    }

    fn least_loaded(&self) -> usize {
        let mut loads = vec![0_usize; self.writers.max(1)];
        for writer in self.partitions.values().filter_map(AssignedPartition::writer) {
            if let Some(load) = loads.get_mut(writer) {
                *load += 1;
            }
        }
        loads.iter().enumerate().min_by_key(|(_, load)| **load).map_or(0, |(writer, _)| writer)
    }
}
