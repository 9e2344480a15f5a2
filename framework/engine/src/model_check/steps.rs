//! Applies the normal steps of the processes and the group, and checks what the processes report against the
//! database.

use super::action::ModelAction;
use super::owner::{DelayedClaim, ProcessOutput, at};
use super::scenarios::Scenario;
use super::world::{ModelWorld, OrphanedTransaction, end, identity, symbol_at, wanted};
use super::{PARTITIONS, place};
use crate::model::store::Claim;
use crate::runtime::supervisor::state::{self as partitions, ClaimFinding, PartitionHalt};
use crate::runtime::writer::state::{self as writing, ReadInterruption, SettleOutcome};

impl ModelWorld {
    pub(super) fn step(&mut self, scenario: &Scenario, step: ModelAction) -> Option<()> {
        let loop_bugs = scenario.loop_bugs;
        match step {
            // A process gets a partition.
            ModelAction::Assign { partition, owner } => {
                self.group[partition] = Some(owner);
                let outputs = self.owners[owner].give(partition, loop_bugs);
                self.apply_outputs(scenario, owner, outputs);
            }
            ModelAction::Claim { owner, partition } => self.claim(scenario, owner, partition),

            // A writer reads records and writes them.
            ModelAction::Begin { owner, which } => {
                which.partitions().iter().for_each(|partition| self.read(scenario, owner, *partition));
                let outputs = self.owners[owner].gather(loop_bugs);
                self.apply_outputs(scenario, owner, outputs);
            }
            ModelAction::Read { owner, partition } => self.read(scenario, owner, partition),
            ModelAction::Gather { owner } => {
                let outputs = self.owners[owner].gather(loop_bugs);
                self.apply_outputs(scenario, owner, outputs);
            }
            ModelAction::Transact { owner } => self.transact(scenario, owner),
            ModelAction::Withdraw { owner } => {
                self.owners[owner].flight = None;
                self.write(scenario, owner, writing::WriterEvent::Withdrawn);
            }
            ModelAction::Settle { owner } => {
                let verdicts = self.settle(owner)?;
                self.owners[owner].token = None;
                self.write(scenario, owner, writing::WriterEvent::Settled { verdicts });
            }
            ModelAction::Wake { owner } => {
                self.owners[owner].waiting = false;
                self.write(scenario, owner, writing::WriterEvent::BackedOff);
            }

            // A process notices a change, or something arrives late.
            ModelAction::Look { owner, partition } => {
                self.send_event(
                    scenario,
                    owner,
                    partitions::PartitionEvent::RowChangedExternally(place(partition)),
                );
            }
            ModelAction::End { open, commits } => self.end(open, commits),
            ModelAction::Arrive { owner, late } => {
                let DelayedClaim { partition, claim, fence, offset } = self.owners[owner].late.remove(late);
                let outputs = self.owners[owner].claimed(partition, claim, fence, offset, loop_bugs);
                self.apply_outputs(scenario, owner, outputs);
            }
            ModelAction::LateClaim { abandoned } => {
                let (owner, partition) = self.abandoned_claims.remove(abandoned);
                drop(self.ask(owner, partition));
            }
            ModelAction::NoticeLoss { owner } => {
                let lost = std::mem::take(&mut self.unnoticed_losses[owner]);
                let lost: Vec<usize> = (0..PARTITIONS).filter(|partition| lost[*partition]).collect();
                let outputs = self.owners[owner].lose(&lost, loop_bugs);
                self.apply_outputs(scenario, owner, outputs);
            }
            ModelAction::Deliver { owner, line } => {
                let outputs = self.owners[owner].deliver(line, loop_bugs);
                self.apply_outputs(scenario, owner, outputs);
            }

            // A deadline passes.
            ModelAction::Overdue { owner } => {
                self.send_event(scenario, owner, partitions::PartitionEvent::RevokeOverdue)
            }
            ModelAction::DrainOverdue { owner } => {
                self.send_event(scenario, owner, partitions::PartitionEvent::DrainOverdue)
            }

            ModelAction::Start { partition } => self.reset(partition),
            ModelAction::Fault(_) => {}
        }
        Some(())
    }

    pub(super) fn send_event(
        &mut self,
        scenario: &Scenario,
        owner: usize,
        event: partitions::PartitionEvent,
    ) {
        let outputs = self.owners[owner].send_event(event, scenario.loop_bugs);
        self.apply_outputs(scenario, owner, outputs);
    }

    pub(super) fn write(&mut self, scenario: &Scenario, owner: usize, event: writing::WriterEvent) {
        let outputs = self.owners[owner].write(event, scenario.loop_bugs);
        self.apply_outputs(scenario, owner, outputs);
    }

    /// Applies the externally visible actions of a process, and checks them against the database.
    pub(super) fn apply_outputs(&mut self, scenario: &Scenario, owner: usize, outputs: Vec<ProcessOutput>) {
        for output in outputs {
            match output {
                ProcessOutput::Returned(places) => {
                    for place in places {
                        if self.group[at(&place)] == Some(owner) {
                            self.group[at(&place)] = None;
                        }
                    }
                }
                ProcessOutput::Settled(verdict) => {
                    let applied = self.stored.applied[owner];
                    if verdict == SettleOutcome::Applied && !applied
                        || verdict == SettleOutcome::NotApplied && applied
                    {
                        self.wrong = Some("a settled outcome is not true");
                    }
                    for open in self.doubted(owner) {
                        open.denied |= verdict == SettleOutcome::NotApplied;
                    }
                    self.leave_doubt(owner);
                }
                ProcessOutput::Stored(place, fence, offset) => {
                    let row = self.stored.twin.row(&place);
                    if row.is_some_and(|row| row.fence == fence && row.offset != offset) {
                        self.wrong = Some("an offset is believed that is not stored");
                    }
                }
                ProcessOutput::Noted(place, fence, state) => {
                    self.stored.twin.note_state(&place, fence, state, None)
                }
                ProcessOutput::Ran => {
                    self.leave_doubt(owner);
                }
                ProcessOutput::RanUnsettled => {
                    self.wrong = Some("what was in doubt runs again without having been settled")
                }
                ProcessOutput::Drained => self.begin_anew(scenario, owner),
                ProcessOutput::Fatal => self.wrong = Some("a process ended by itself"),
            }
        }
    }

    /// Returns the open transactions whose outcome a process does not know yet.
    pub(super) fn doubted(&mut self, owner: usize) -> impl Iterator<Item = &mut OrphanedTransaction> {
        self.open.iter_mut().filter(move |open| open.owner == owner && open.is_doubted)
    }

    /// Clears a process's commit in doubt, because it has learned the outcome or left it to the next owner.
    pub(super) fn leave_doubt(&mut self, owner: usize) {
        for stored in std::iter::once(&mut self.stored).chain(&mut self.past) {
            stored.applied[owner] = false;
        }
        self.owners[owner].doubted.clear();
        self.doubted(owner).for_each(|open| open.is_doubted = false);
    }

    /// Runs a claim in the modelled database.
    pub(super) fn ask(&mut self, owner: usize, partition: usize) -> Option<Claim> {
        let claims = self.stored.twin.claim(identity(owner), &[wanted(partition, self.topic)]).ok()?;
        if matches!(claims.as_slice(), [Claim::Claimed(_)]) {
            self.stored.claimant[partition] = Some(owner);
        }
        claims.into_iter().next()
    }

    /// Runs a claim and checks its position, as `supervisor/claimer.rs` does.
    pub(super) fn claim(&mut self, scenario: &Scenario, owner: usize, partition: usize) {
        let Some(claim) = self.owners[owner].claims[partition].take() else { return };
        let outputs = match self.ask(owner, partition) {
            Some(Claim::Claimed(claimed)) => {
                let mut offset = claimed.offset;
                let start = self.log_start[partition];
                if offset < start
                    && self.stored.twin.forward(&place(partition), claimed.fence, offset, start) == Ok(true)
                {
                    self.account(partition, offset, start);
                    offset = start;
                }
                self.owners[owner].claimed(partition, claim, claimed.fence, offset, scenario.loop_bugs)
            }
            Some(Claim::Refused(refusal)) => {
                let found = ClaimFinding::OtherIdentity(refusal.fence);
                let halt = PartitionHalt::refused("another topic");
                self.owners[owner].halted(partition, claim, halt, found, scenario.loop_bugs)
            }
            _ => return,
        };
        self.apply_outputs(scenario, owner, outputs);
    }

    /// Reads as many records as fit in one transaction, or the remaining ones and the end of the partition.
    pub(super) fn read(&mut self, scenario: &Scenario, owner: usize, partition: usize) {
        let end = end(scenario, partition);
        for _ in 0..scenario.batch {
            let Some(next) = self.owners[owner].consumer.fetching[partition].filter(|next| *next < end)
            else {
                return;
            };
            if next < self.log_start[partition] {
                self.owners[owner].consumer.fetching[partition] = None;
                let reason = ReadInterruption::OutOfRange(String::new());
                return self.write(
                    scenario,
                    owner,
                    writing::WriterEvent::Broken { place: place(partition), reason },
                );
            }
            let record = (next..end).find(|offset| symbol_at(scenario, partition, *offset) != b'.');
            self.owners[owner].read(partition, record.unwrap_or(end), record.is_some());
        }
    }
}
