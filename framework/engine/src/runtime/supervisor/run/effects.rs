//! Passes events to the state machine, and carries out the effects that it returns.

use super::*;

impl<S: Store> Supervisor<S> {
    pub(super) fn step(&mut self, event: PartitionEvent) {
        self.has_unpublished_changes = true;

        // The excluded events are frequent, or occur for each of thousands of partitions, so they skip the
        // cleanup below.
        let may_end_claims = !matches!(
            event,
            PartitionEvent::Stored { .. }
                | PartitionEvent::Claimed { .. }
                | PartitionEvent::HandedOver { .. }
                | PartitionEvent::Positioned { .. }
        );

        let places = event.places().to_vec();
        for effect in self.partitions.step(event) {
            self.carry_out(effect);
        }

        if let Some(mirror) = &self.mirror {
            mirror.update(&places, &self.partitions);
        }
        if may_end_claims {
            self.claims.cancel_outdated(&self.partitions);
        }
    }

    fn carry_out(&mut self, effect: PartitionEffect) {
        match effect {
            PartitionEffect::Claim { place, claim, attempts } => self.claims.push(place, claim, attempts),
            PartitionEffect::HandOver { writer, place, claim, fence, start, is_isolated } => {
                let foreign_key_waited_until = self.foreign_key_waits.waited(&place, Instant::now());
                let dead_letter_until = self.claims.dead_letter_ranges().end(&place);
                let hand_over = WriterInstruction::HandOver {
                    topic_id: self.topics.claimed_id(&place.topic),
                    is_from_beginning: self.claims.has_read_from_beginning(&place),
                    place,
                    claim,
                    fence,
                    start: start.offset,
                    is_isolated,
                    foreign_key_waited_until,
                    dead_letter_until,
                };
                self.threads.instruct(writer, hand_over);
            }
            PartitionEffect::Release { writer, place, claim, finish } => {
                self.threads.instruct(writer, WriterInstruction::Release { place, claim, finish });
            }

            PartitionEffect::Assign { writer, place, assignment_epoch: tenure, claim, start } => {
                let StartPosition { offset, leader_epoch } = start;
                self.threads.assign(kafka::FetchStart { place, tenure, claim, offset, leader_epoch, writer });
            }
            PartitionEffect::Unassign { place } => self.threads.unassign(place),
            PartitionEffect::AwaitRevoke => self.membership.set_revoke_deadline(),
            PartitionEffect::AnswerRevoke { places } => {
                self.membership.on_revoke_answered();
                self.threads.answer_revoke(places);
            }

            PartitionEffect::Halted { place, halt } => self.on_halted(&place, halt),
            PartitionEffect::Drained => self.ending.end_sink(SinkOutcome::Stopped),
        }
    }

    fn on_halted(&mut self, place: &TopicPartition, halt: PartitionHalt) {
        let halt = failures::with_row_query(place, halt, self.topics.subscription());

        let running =
            self.partitions.iter().filter(|(_, partition)| partition.metric_label() == "running").count();
        let stored = self.partitions.get(place).and_then(|partition| partition.stored);
        let has_dead_letters = self.claims.dead_letter_ranges().is_supported();
        self.status_logger.halted(place, &halt, stored, running, has_dead_letters);
        self.unknown_schemas.log_wait(place, &self.partitions);

        self.live.retry_waits.forget(place);
        failures::raise_halt_stall(place, &halt, &self.settings.name, &self.live);
        self.row_notes.store_halt(place, &halt, &self.partitions);
    }
}
