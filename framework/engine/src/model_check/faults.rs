//! Injects failures and operator commands into the model.

use super::action::Fault;
use super::owner::{Attempt, Late, Owner};
use super::scenarios::Scene;
use super::store::Transaction;
use super::transactions::{OURS, bad, records};
use super::world::{Open, TOPICS, World, end, what};
use super::{OWNERS, PARTITIONS, place};
use crate::model::error::Class;
use crate::model::position::after;
use crate::model::store::{Claim, Step};
use crate::runtime::supervisor::state::{self as partitions, Halt};
use crate::runtime::writer::state as writing;

impl World {
    pub(super) fn may_suffer(&self, fault: Fault) -> bool {
        let has = |owner: usize| self.group.contains(&Some(owner));
        let is_free = |partition: usize| !self.stored.twin.is_locked(&place(partition));
        match fault {
            Fault::AnswerLost { owner }
            | Fault::CommitLost { owner }
            | Fault::LeftOpen { owner }
            | Fault::Refused { owner, .. } => self.owners[owner].flight.is_some(),
            Fault::SettleLost { owner } => self.owners[owner].settle.is_some(),
            Fault::Killed { owner } => has(owner) || self.unheard[owner].contains(&true),
            Fault::Stopped { owner } => !self.owners[owner].is_ending && has(owner),
            Fault::Renewed { owner } => self.owners[owner].flight.is_some(),
            // Only one process freezes at a time, because two frozen processes would double the number of
            // states.
            Fault::Frozen { owner } => has(owner) && !self.unheard.as_flattened().contains(&true),
            Fault::Revoked { partition } => {
                self.group[partition].is_some_and(|owner| self.owners[owner].consumer.revoking.is_none())
            }
            Fault::ClaimSlow { owner, partition } | Fault::ClaimTwice { owner, partition } => {
                self.owners[owner].claims[partition].is_some() && is_free(partition)
            }
            Fault::Failover { lost } => self.past.len() >= lost,
            Fault::Reset { partition } => {
                is_free(partition) && self.offset(partition) > self.log_start[partition]
            }
            Fault::Skipped { partition } => is_free(partition),
            Fault::Recreated => self.topic + 1 < TOPICS.len(),
            Fault::Expired { .. } => true,
        }
    }

    pub(super) fn suffer(&mut self, scene: &Scene, fault: Fault) -> Option<()> {
        match fault {
            Fault::AnswerLost { owner } => {
                let flight = self.owners[owner].flight.take()?;
                self.advance(scene, &flight)?;
                self.commit(owner, OURS, &flight.steps, &records(&flight.parts));
                self.stored.applied[owner] = true;
                self.in_doubt(scene, owner, flight.steps);
            }
            Fault::CommitLost { owner } => {
                let flight = self.owners[owner].flight.take()?;
                self.advance(scene, &flight)?;
                self.stored.twin.roll_back(OURS);
                if scene.errors.offset_apart {
                    self.write_rows(&records(&flight.parts));
                }
                self.in_doubt(scene, owner, flight.steps);
            }
            Fault::LeftOpen { owner } => {
                let flight = self.owners[owner].flight.take()?;
                let is_held = !scene.compares_at_commit;
                let transaction = self.leave(owner, &flight, is_held, true)?;
                let by = if is_held { transaction } else { OURS };
                let matched = self.stored.twin.advance(by, &flight.steps).ok()?;
                if matched.contains(&false) || bad(scene, &flight.parts).is_some() {
                    return None;
                }
                self.stored.twin.roll_back(OURS);
                self.in_doubt(scene, owner, flight.steps);
            }
            Fault::Refused { owner, class } => {
                let flight = self.owners[owner].flight.take()?;
                let event = if scene.errors.commit_resent {
                    self.advance(scene, &flight)?;
                    self.stored.twin.roll_back(OURS);
                    writing::Event::Committed
                } else {
                    writing::Event::RolledBack { class }
                };
                self.write(scene, owner, event);
            }
            Fault::SettleLost { owner } => {
                self.settle(owner)?;
                self.write(scene, owner, writing::Event::SettleFailed);
            }
            Fault::Killed { owner } => self.begin_anew(scene, owner),
            Fault::Stopped { owner } => {
                self.owners[owner].is_ending = true;
                self.tell(scene, owner, partitions::Event::Shutdown);
            }
            Fault::Renewed { owner } => {
                let flight = self.owners[owner].flight.take()?;
                if bad(scene, &flight.parts).is_some() {
                    return None;
                }
                self.leave(owner, &flight, false, false)?;
                self.begin_anew(scene, owner);
            }
            Fault::Frozen { owner } => {
                for partition in self.take_away(owner) {
                    self.unheard[owner][partition] = true;
                }
            }
            Fault::Revoked { partition } => {
                let owner = self.group[partition]?;
                let said = self.owners[owner].revoke(partition, scene.errors);
                self.heed(scene, owner, said);
            }
            Fault::ClaimSlow { owner, partition } => {
                let claim = self.owners[owner].claims[partition].take()?;
                let Some(Claim::Claimed(claimed)) = self.ask(owner, partition) else { return None };
                let (fence, offset) = (claimed.fence, claimed.offset);
                self.owners[owner].late.push(Late { partition, claim, fence, offset });
            }
            Fault::ClaimTwice { owner, partition } => self.ghosts.push((owner, partition)),
            Fault::Failover { lost } => {
                self.past.truncate(self.past.len() - lost + 1);
                self.stored = self.past.pop()?;
                self.stored.twin.forget_transactions();
                self.open.clear();
            }
            Fault::Reset { partition } => self.reset(partition),
            Fault::Skipped { partition } => {
                let (place, stands) = (place(partition), self.offset(partition));
                let is_stopped = self.stored.twin.row(&place)?.state == Some("stopped");
                if !is_stopped || stands == end(scene, partition) || what(scene, partition, stands) != b'b' {
                    return None;
                }
                self.stored.twin.skip(&place, stands).ok()?;
                self.stored.claimant[partition] = None;
                self.account(partition, stands, after(stands));
            }
            Fault::Recreated => {
                self.topic += 1;
                self.log_start = [0; PARTITIONS];
                for owner in 0..OWNERS {
                    for partition in 0..PARTITIONS {
                        let halt = Halt::stopped("the topic was created again");
                        self.tell(scene, owner, partitions::Event::Halt { place: place(partition), halt });
                    }
                }
            }
            Fault::Expired { partition } => {
                let start = self.offset(partition).max(self.log_start[partition]);
                if start == end(scene, partition) {
                    return None;
                }
                self.log_start[partition] = after(start);
            }
        }
        Some(())
    }

    /// Leaves a transaction open on the server without its client.
    pub(super) fn leave(
        &mut self,
        owner: usize,
        flight: &Attempt,
        is_held: bool,
        is_doubted: bool,
    ) -> Option<Transaction> {
        let transaction = (1..).find(|number| self.open.iter().all(|open| open.transaction != *number))?;
        let (steps, records) = (flight.steps.clone(), records(&flight.parts));
        self.open.push(Open { owner, is_held, is_doubted, transaction, steps, records, denied: false });
        Some(transaction)
    }

    /// Replaces a process with a new one that has no state.
    pub(super) fn begin_anew(&mut self, scene: &Scene, owner: usize) {
        self.owners[owner] = Owner::new(scene.is_slow);
        self.take_away(owner);
        self.unheard[owner] = [false; PARTITIONS];
        self.leave_doubt(owner);
    }

    /// Removes all partitions from a process in the group's assignment.
    pub(super) fn take_away(&mut self, owner: usize) -> Vec<usize> {
        let taken: Vec<usize> = (0..PARTITIONS).filter(|p| self.group[*p] == Some(owner)).collect();
        taken.iter().for_each(|partition| self.group[*partition] = None);
        taken
    }

    pub(super) fn in_doubt(&mut self, scene: &Scene, owner: usize, steps: Vec<Step>) {
        self.owners[owner].doubted = steps;
        let silence = writing::Event::RolledBack { class: Class::Transient };
        let event = if scene.errors.silence_is_rollback { silence } else { writing::Event::InDoubt };
        self.write(scene, owner, event);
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
