//! Passes events to the state machine, and carries out the effects that it returns.

use super::*;

impl<S: Store> Supervisor<S> {
    pub(super) fn step(&mut self, event: PartitionEvent) {
        let stored = matches!(event, PartitionEvent::Stored { .. });
        // These events end no claim in progress and occur for each of thousands of partitions, so they skip
        // the cleanup below.
        let goes_on = matches!(
            event,
            PartitionEvent::Claimed { .. }
                | PartitionEvent::HandedOver { .. }
                | PartitionEvent::Positioned { .. }
        );
        if !stored {
            self.mirror();
        }
        let effects = self.partitions.step(event);
        self.dirty = true;
        if stored {
            // This is by far the most frequent event, and it has no effects.
            return;
        }
        for effect in effects {
            match effect {
                PartitionEffect::Claim { place, claim, attempts } => {
                    self.claimer.current.set(&place, claim);
                    self.claims.entry(attempts).or_default().push((place, claim));
                }
                other => self.carry_out(other),
            }
        }
        if !goes_on {
            self.claimer.current.retain(|place, claim| self.partitions.is_current(place, claim));
        }
    }

    pub(super) fn begin_claims(&mut self) {
        for (attempts, wanted) in std::mem::take(&mut self.claims) {
            tokio::spawn(Arc::clone(&self.claimer).claim(wanted, attempts));
        }
    }

    fn carry_out(&mut self, effect: PartitionEffect) {
        match effect {
            PartitionEffect::Claim { .. } => {}
            PartitionEffect::HandOver { writer, place, claim, fence, start, alone } => {
                let waited = self.foreign_key_waits.waited(&place, Instant::now());
                let (start, dead_letter_until) = (start.offset, self.claimer.ranges.end(&place));
                self.instruct(
                    writer,
                    WriterInstruction::HandOver {
                        place,
                        claim,
                        fence,
                        start,
                        alone,
                        waited,
                        dead_letter_until,
                    },
                );
            }
            PartitionEffect::Release { writer, place, claim, finish } => {
                self.instruct(writer, WriterInstruction::Release { place, claim, finish });
            }
            PartitionEffect::Assign { writer, place, tenure, claim, start } => {
                let StartPosition { offset, leader_epoch } = start;
                self.starts.push(kafka::FetchStart { place, tenure, claim, offset, leader_epoch, writer });
            }
            PartitionEffect::Unassign { place } => {
                // If a partition is assigned and unassigned within one burst, the assignment must be sent
                // first. Otherwise the partition would stay assigned without the supervisor knowing.
                if self.starts.iter().any(|start| start.place == place) {
                    self.flush_consumer_commands();
                }
                self.unassigns.push(place);
            }
            PartitionEffect::AwaitRevoke => {
                self.revoke = Some(Instant::now() + REVOKE_MAX);
            }
            PartitionEffect::AnswerRevoke { places } => {
                self.revoke = None;
                if let Some(lasted) = self.rebalance_stalls.answered(Instant::now()) {
                    emit::stall(&self.settings.group, "revoke", lasted);
                }
                self.consumer.send(ConsumerCommand::Unassign { places, revoke: true });
            }
            PartitionEffect::Halted { place, halt } => self.halted(&place, &halt),
            PartitionEffect::Drained => self.session_end = Some(SessionEnd::Ended(SinkOutcome::Stopped)),
        }
    }

    /// Sends the pending unassignments and assignments to the consumer, as one command each. A partition is
    /// never in both lists, because a claim lies between its unassignment and its next assignment, and a
    /// pending assignment is sent before it is unassigned.
    pub(super) fn flush_consumer_commands(&mut self) {
        if !self.unassigns.is_empty() {
            let places = std::mem::take(&mut self.unassigns);
            self.consumer.send(ConsumerCommand::Unassign { places, revoke: false });
        }
        if !self.starts.is_empty() {
            self.consumer.send(ConsumerCommand::Assign(std::mem::take(&mut self.starts)));
        }
    }

    fn instruct(&self, writer: usize, instruction: WriterInstruction) {
        if let Some(writer) = self.writers.get(writer) {
            // Sending fails only if the writer has ended, and it has then reported why.
            let _ = writer.instructions.send(instruction);
        }
    }
}
