//! Injects failures and operator commands into the model.

use super::action::InjectedFault;
use super::owner::{DelayedClaim, ModelProcess, ModelTransaction};
use super::scenarios::Scenario;
use super::store::Transaction;
use super::transactions::{OURS, bad, records};
use super::world::{ModelWorld, OrphanedTransaction, TOPICS, end, symbol_at};
use super::{OWNERS, PARTITIONS, place};
use crate::model::error::Class;
use crate::model::position::after;
use crate::model::store::{Claim, Step};
use crate::runtime::supervisor::state::{self as partitions, PartitionHalt};
use crate::runtime::writer::state as writing;

impl ModelWorld {
    pub(super) fn can_inject(&self, fault: InjectedFault) -> bool {
        let has = |owner: usize| self.group.contains(&Some(owner));
        let is_free = |partition: usize| !self.stored.twin.is_locked(&place(partition));
        match fault {
            InjectedFault::AnswerLost { owner }
            | InjectedFault::CommitLost { owner }
            | InjectedFault::LeftOpen { owner }
            | InjectedFault::Refused { owner, .. } => self.owners[owner].flight.is_some(),
            InjectedFault::SettleLost { owner } => self.owners[owner].settle.is_some(),
            InjectedFault::Killed { owner } => has(owner) || self.unnoticed_losses[owner].contains(&true),
            InjectedFault::Stopped { owner } => !self.owners[owner].is_ending && has(owner),
            InjectedFault::Renewed { owner } => self.owners[owner].flight.is_some(),
            // Only one process freezes at a time, because two frozen processes would double the number of
            // states.
            InjectedFault::Frozen { owner } => {
                has(owner) && !self.unnoticed_losses.as_flattened().contains(&true)
            }
            InjectedFault::Revoked { partition } => {
                self.group[partition].is_some_and(|owner| self.owners[owner].consumer.revoking.is_none())
            }
            InjectedFault::ClaimSlow { owner, partition }
            | InjectedFault::ClaimTwice { owner, partition } => {
                self.owners[owner].claims[partition].is_some() && is_free(partition)
            }
            InjectedFault::Failover { lost } => self.past.len() >= lost,
            InjectedFault::Reset { partition } => {
                is_free(partition) && self.offset(partition) > self.log_start[partition]
            }
            InjectedFault::Skipped { partition } => is_free(partition),
            InjectedFault::Recreated => self.topic + 1 < TOPICS.len(),
            InjectedFault::Expired { .. } => true,
        }
    }

    pub(super) fn inject(&mut self, scenario: &Scenario, fault: InjectedFault) -> Option<()> {
        match fault {
            // These faults hit a transaction.
            InjectedFault::AnswerLost { owner } => {
                let flight = self.owners[owner].flight.take()?;
                self.advance(scenario, &flight)?;
                self.commit(owner, OURS, &flight.steps, &records(&flight.parts));
                self.stored.applied[owner] = true;
                self.in_doubt(scenario, owner, flight.steps);
            }
            InjectedFault::CommitLost { owner } => {
                let flight = self.owners[owner].flight.take()?;
                self.advance(scenario, &flight)?;
                self.stored.twin.roll_back(OURS);
                if scenario.loop_bugs.offset_apart {
                    self.write_rows(&records(&flight.parts));
                }
                self.in_doubt(scenario, owner, flight.steps);
            }
            InjectedFault::LeftOpen { owner } => self.inject_left_open(scenario, owner)?,
            InjectedFault::Refused { owner, class } => self.inject_refusal(scenario, owner, class)?,
            InjectedFault::SettleLost { owner } => {
                self.settle(owner)?;
                self.write(scenario, owner, writing::WriterEvent::SettleFailed);
            }

            // These faults hit a process or its membership of the group.
            InjectedFault::Killed { owner } => self.begin_anew(scenario, owner),
            InjectedFault::Stopped { owner } => {
                self.owners[owner].is_ending = true;
                self.send_event(scenario, owner, partitions::PartitionEvent::Shutdown);
            }
            InjectedFault::Renewed { owner } => {
                let flight = self.owners[owner].flight.take()?;
                if bad(scenario, &flight.parts).is_some() {
                    return None;
                }
                self.leave(owner, &flight, false, false)?;
                self.begin_anew(scenario, owner);
            }
            InjectedFault::Frozen { owner } => {
                for partition in self.take_away(owner) {
                    self.unnoticed_losses[owner][partition] = true;
                }
            }
            InjectedFault::Revoked { partition } => {
                let owner = self.group[partition]?;
                let outputs = self.owners[owner].revoke(partition, scenario.loop_bugs);
                self.apply_outputs(scenario, owner, outputs);
            }

            // These faults hit a claim.
            InjectedFault::ClaimSlow { owner, partition } => {
                let claim = self.owners[owner].claims[partition].take()?;
                let Some(Claim::Claimed(claimed)) = self.ask(owner, partition) else { return None };
                let fence = claimed.fence;
                let offset = claimed.offset;
                self.owners[owner].late.push(DelayedClaim { partition, claim, fence, offset });
            }
            InjectedFault::ClaimTwice { owner, partition } => self.abandoned_claims.push((owner, partition)),

            // These faults change the database or the topic.
            InjectedFault::Failover { lost } => {
                self.past.truncate(self.past.len() - lost + 1);
                self.stored = self.past.pop()?;
                self.stored.twin.forget_transactions();
                self.open.clear();
            }
            InjectedFault::Reset { partition } => self.reset(partition),
            InjectedFault::Skipped { partition } => self.inject_skip(scenario, partition)?,
            InjectedFault::Recreated => self.inject_new_topic(scenario),
            InjectedFault::Expired { partition } => {
                let start = self.offset(partition).max(self.log_start[partition]);
                if start == end(scenario, partition) {
                    return None;
                }
                self.log_start[partition] = after(start);
            }
        }
        Some(())
    }

    /// Leaves the owner's transaction open in the database, while its writer is in doubt about the commit.
    fn inject_left_open(&mut self, scenario: &Scenario, owner: usize) -> Option<()> {
        let flight = self.owners[owner].flight.take()?;
        let is_held = !scenario.compares_at_commit;
        let transaction = self.leave(owner, &flight, is_held, true)?;
        let by = if is_held { transaction } else { OURS };
        let matched = self.stored.twin.advance(by, &flight.steps).ok()?;
        if matched.contains(&false) || bad(scenario, &flight.parts).is_some() {
            return None;
        }
        self.stored.twin.roll_back(OURS);
        self.in_doubt(scenario, owner, flight.steps);
        Some(())
    }

    /// Makes the database refuse the owner's transaction with an error of this class.
    fn inject_refusal(&mut self, scenario: &Scenario, owner: usize, class: Class) -> Option<()> {
        let flight = self.owners[owner].flight.take()?;
        let event = if scenario.loop_bugs.commit_resent {
            self.advance(scenario, &flight)?;
            self.stored.twin.roll_back(OURS);
            writing::WriterEvent::Committed
        } else {
            writing::WriterEvent::RolledBack { class }
        };
        self.write(scenario, owner, event);
        Some(())
    }

    /// Skips the bad record at which a partition has stopped, as an operator would.
    fn inject_skip(&mut self, scenario: &Scenario, partition: usize) -> Option<()> {
        let topic_partition = place(partition);
        let offset = self.offset(partition);
        let is_stopped = self.stored.twin.row(&topic_partition)?.state == Some("stopped");
        if !is_stopped || offset == end(scenario, partition) || symbol_at(scenario, partition, offset) != b'b'
        {
            return None;
        }

        self.stored.twin.skip(&topic_partition, offset).ok()?;
        self.stored.claimant[partition] = None;
        self.account(partition, offset, after(offset));
        Some(())
    }

    /// Creates the topic again, which halts its partitions in every process.
    fn inject_new_topic(&mut self, scenario: &Scenario) {
        self.topic += 1;
        self.log_start = [0; PARTITIONS];
        for owner in 0..OWNERS {
            for partition in 0..PARTITIONS {
                let halt = PartitionHalt::stopped("the topic was created again");
                self.send_event(
                    scenario,
                    owner,
                    partitions::PartitionEvent::Halt { place: place(partition), halt },
                );
            }
        }
    }

    /// Leaves a transaction open on the server without its client.
    pub(super) fn leave(
        &mut self,
        owner: usize,
        flight: &ModelTransaction,
        is_held: bool,
        is_doubted: bool,
    ) -> Option<Transaction> {
        let transaction = (1..).find(|number| self.open.iter().all(|open| open.transaction != *number))?;
        let (steps, records) = (flight.steps.clone(), records(&flight.parts));
        self.open.push(OrphanedTransaction {
            owner,
            is_held,
            is_doubted,
            transaction,
            steps,
            records,
            denied: false,
        });
        Some(transaction)
    }

    /// Replaces a process with a new one that has no state.
    pub(super) fn begin_anew(&mut self, scenario: &Scenario, owner: usize) {
        self.owners[owner] = ModelProcess::new(scenario.is_slow);
        self.take_away(owner);
        self.unnoticed_losses[owner] = [false; PARTITIONS];
        self.leave_doubt(owner);
    }

    /// Removes all partitions from a process in the group's assignment.
    pub(super) fn take_away(&mut self, owner: usize) -> Vec<usize> {
        let taken: Vec<usize> = (0..PARTITIONS).filter(|p| self.group[*p] == Some(owner)).collect();
        taken.iter().for_each(|partition| self.group[*partition] = None);
        taken
    }

    pub(super) fn in_doubt(&mut self, scenario: &Scenario, owner: usize, steps: Vec<Step>) {
        self.owners[owner].doubted = steps;
        let silence = writing::WriterEvent::RolledBack { class: Class::Transient };
        let event =
            if scenario.loop_bugs.silence_is_rollback { silence } else { writing::WriterEvent::InDoubt };
        self.write(scenario, owner, event);
    }

    /// Resets a partition to its beginning. Its rows stay in the target, and are expected to be written once
    /// more.
    pub(super) fn reset(&mut self, partition: usize) {
        let (place, stands, start) = (place(partition), self.offset(partition), self.log_start[partition]);
        let is_another = self.stored.twin.topic_id(&place) != Some(TOPICS[self.topic]);
        if self.stored.twin.reset(&place, None, start, TOPICS[self.topic]).is_err() {
            return;
        }
        self.stored.claimant[partition] = None;
        if is_another {
            self.stored.table[partition].fill(0);
        } else {
            self.account(partition, stands, start);
        }
    }

    /// Adjusts the row counts after the stored offset was moved without writing, so that the records in
    /// between count as written or unwritten.
    pub(super) fn account(&mut self, partition: usize, from: i64, to: i64) {
        for (offset, count) in (0_i64..).zip(&mut self.stored.table[partition]) {
            *count += i8::from(offset < to) - i8::from(offset < from);
        }
    }
}
