//! Takes partitions away from their writers after a revoke, a failure or a shutdown.

use super::*;

impl PartitionMachine {
    pub(super) fn on_revoked(&mut self, places: Vec<TopicPartition>, effects: &mut Vec<PartitionEffect>) {
        let mut waiting = BTreeSet::new();
        for place in &places {
            let Some(partition) = self.partitions.get_mut(place) else { continue };
            // The release is also sent during a shutdown, so that the writer stops waiting for its
            // transaction to finish.
            let is_releasing = matches!(partition.lifecycle, PartitionState::Releasing { .. });
            if let Some(writer) = partition.owning_writer().filter(|_| !is_releasing) {
                let claim = partition.claim;
                effects.push(PartitionEffect::Release { writer, place: place.clone(), claim, finish: false });
            }

            match partition.owning_writer() {
                Some(writer) => {
                    partition.lifecycle = PartitionState::Leaving { writer };
                    waiting.insert(place.clone());
                }
                None => {
                    self.partitions.remove(place);
                }
            }
        }

        self.pending_revoke = Some(PendingRevoke { places, waiting });
        effects.push(PartitionEffect::AwaitRevoke);
        self.answer_revoke_if_released(effects);
    }

    fn answer_revoke_if_released(&mut self, effects: &mut Vec<PartitionEffect>) {
        if self.pending_revoke.as_ref().is_some_and(|revoke| revoke.waiting.is_empty()) {
            self.answer_revoke(effects);
        }
    }

    pub(super) fn answer_revoke(&mut self, effects: &mut Vec<PartitionEffect>) {
        let Some(revoke) = self.pending_revoke.take() else { return };
        for place in &revoke.waiting {
            self.partitions.remove(place);
        }
        effects.push(PartitionEffect::AnswerRevoke { places: revoke.places });
        self.drained_when_empty(effects);
    }

    pub(super) fn on_lost(&mut self, places: &[TopicPartition], effects: &mut Vec<PartitionEffect>) {
        for place in places {
            let Some(partition) = self.partitions.remove(place) else { continue };
            if let Some(writer) = partition.writer() {
                let claim = partition.claim;
                effects.push(PartitionEffect::Release { writer, place: place.clone(), claim, finish: false });
            }
        }
        self.drained_when_empty(effects);
    }

    pub(super) fn on_released(
        &mut self,
        place: &TopicPartition,
        claim: ClaimNumber,
        effects: &mut Vec<PartitionEffect>,
    ) {
        let Some(partition) = self.current(place, claim) else { return };
        match &partition.lifecycle {
            PartitionState::Releasing { then, .. } => {
                partition.lifecycle = PartitionState::Unassigning { then: then.clone() };
                effects.push(PartitionEffect::Unassign { place: place.clone() });
            }
            PartitionState::Leaving { .. } => {
                self.partitions.remove(place);
                if let Some(revoke) = &mut self.pending_revoke {
                    revoke.waiting.remove(place);
                }
                self.answer_revoke_if_released(effects);
                self.drained_when_empty(effects);
            }
            _ => {}
        }
    }

    pub(super) fn on_unassigned(&mut self, places: Vec<TopicPartition>, effects: &mut Vec<PartitionEffect>) {
        for place in places {
            let claim = ClaimNumber(self.last_claim + 1);
            let Some(partition) = self.partitions.get_mut(&place) else { continue };
            let PartitionState::Unassigning { then } = &partition.lifecycle else { continue };
            match then.clone() {
                AfterRelease::Claim => {
                    (partition.lifecycle, partition.claim) = (PartitionState::Claiming, claim);
                    let attempts = partition.attempts;
                    self.last_claim += 1;
                    effects.push(PartitionEffect::Claim { place, claim, attempts });
                }
                AfterRelease::Halt(halt) => {
                    partition.lifecycle = PartitionState::Halted(halt.clone());
                    effects.push(PartitionEffect::Halted { place, halt });
                }
            }
        }
    }

    /// Releases a partition from its writer, unassigns it, and then claims or halts it as `then` says.
    pub(super) fn release_then(
        &mut self,
        place: &TopicPartition,
        then: AfterRelease,
        effects: &mut Vec<PartitionEffect>,
    ) {
        let claim = ClaimNumber(self.last_claim + 1);
        let Some(partition) = self.partitions.get_mut(place) else { return };

        match &mut partition.lifecycle {
            PartitionState::HandingOver { writer, .. }
            | PartitionState::Positioning { writer }
            | PartitionState::Running { writer } => {
                let writer = *writer;
                partition.lifecycle = PartitionState::Releasing { writer, then };
                let claim = partition.claim;
                effects.push(PartitionEffect::Release { writer, place: place.clone(), claim, finish: false });
            }
            PartitionState::Releasing { then: after, .. } | PartitionState::Unassigning { then: after } => {
                // A halt overrides an earlier decision to claim again, but not the other way round.
                if matches!(then, AfterRelease::Halt(_)) {
                    *after = then;
                }
            }
            PartitionState::Claiming | PartitionState::Halted(_) => match then {
                AfterRelease::Claim if partition.lifecycle == PartitionState::Claiming => {}
                AfterRelease::Claim => {
                    (partition.lifecycle, partition.claim) = (PartitionState::Claiming, claim);
                    self.last_claim += 1;
                    effects.push(PartitionEffect::Claim { place: place.clone(), claim, attempts: 0 });
                }
                AfterRelease::Halt(halt) => {
                    let known =
                        matches!(&partition.lifecycle, PartitionState::Halted(already) if *already == halt);
                    if partition.lifecycle == PartitionState::Claiming {
                        // Invalidate the running claim. Its result could hide a later change by an operator,
                        // and then nothing would end the halt.
                        partition.claim = claim;
                        self.last_claim += 1;
                    }
                    partition.lifecycle = PartitionState::Halted(halt.clone());
                    if !known {
                        effects.push(PartitionEffect::Halted { place: place.clone(), halt });
                    }
                }
            },
            PartitionState::Leaving { .. } => {}
        }
    }

    pub(super) fn on_shutdown(&mut self, effects: &mut Vec<PartitionEffect>) {
        self.is_ending = true;
        self.partitions.retain(|place, partition| {
            if let Some(writer) = partition.writer() {
                let claim = partition.claim;
                effects.push(PartitionEffect::Release { writer, place: place.clone(), claim, finish: true });
            }
            let owning_writer = partition.owning_writer();
            if let Some(writer) = owning_writer {
                partition.lifecycle = PartitionState::Leaving { writer };
            }
            owning_writer.is_some()
        });
        self.drained_when_empty(effects);
    }

    fn drained_when_empty(&self, effects: &mut Vec<PartitionEffect>) {
        if self.is_ending && self.partitions.is_empty() && !effects.contains(&PartitionEffect::Drained) {
            effects.push(PartitionEffect::Drained);
        }
    }
}
