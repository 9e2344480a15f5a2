//! Applies the normal steps of the processes and the group, and checks what the processes report against the
//! database.

use super::action::Action;
use super::owner::{Late, WriterMessage, at};
use super::scenarios::Scene;
use super::world::{Open, World, end, identity, wanted, what};
use super::{PARTITIONS, place};
use crate::model::store::Claim;
use crate::runtime::supervisor::state::{self as partitions, Found, Halt};
use crate::runtime::writer::state::{self as writing, Break, Verdict};

impl World {
    pub(super) fn step(&mut self, scene: &Scene, step: Action) -> Option<()> {
        let errors = scene.errors;
        match step {
            Action::Give { partition, owner } => {
                self.group[partition] = Some(owner);
                let said = self.owners[owner].give(partition, errors);
                self.heed(scene, owner, said);
            }
            Action::Claim { owner, partition } => self.claim(scene, owner, partition),
            Action::Begin { owner, which } => {
                which.partitions().iter().for_each(|partition| self.read(scene, owner, *partition));
                let said = self.owners[owner].gather(errors);
                self.heed(scene, owner, said);
            }
            Action::Read { owner, partition } => self.read(scene, owner, partition),
            Action::Gather { owner } => {
                let said = self.owners[owner].gather(errors);
                self.heed(scene, owner, said);
            }
            Action::Transact { owner } => self.transact(scene, owner),
            Action::Withdraw { owner } => {
                self.owners[owner].flight = None;
                self.write(scene, owner, writing::Event::Withdrawn);
            }
            Action::Settle { owner } => {
                let verdicts = self.settle(owner)?;
                self.owners[owner].token = None;
                self.write(scene, owner, writing::Event::Settled { verdicts });
            }
            Action::Wake { owner } => {
                self.owners[owner].waiting = false;
                self.write(scene, owner, writing::Event::BackedOff);
            }
            Action::Look { owner, partition } => {
                self.tell(scene, owner, partitions::Event::OutsideWord(place(partition)));
            }
            Action::End { open, commits } => self.end(open, commits),
            Action::Arrive { owner, late } => {
                let Late { partition, claim, fence, offset } = self.owners[owner].late.remove(late);
                let said = self.owners[owner].claimed(partition, claim, fence, offset, errors);
                self.heed(scene, owner, said);
            }
            Action::Haunt { ghost } => {
                let (owner, partition) = self.ghosts.remove(ghost);
                drop(self.ask(owner, partition));
            }
            Action::Hear { owner } => {
                let lost = std::mem::take(&mut self.unheard[owner]);
                let lost: Vec<usize> = (0..PARTITIONS).filter(|partition| lost[*partition]).collect();
                let said = self.owners[owner].lose(&lost, errors);
                self.heed(scene, owner, said);
            }
            Action::Deliver { owner, line } => {
                let said = self.owners[owner].deliver(line, errors);
                self.heed(scene, owner, said);
            }
            Action::Overdue { owner } => self.tell(scene, owner, partitions::Event::RevokeOverdue),
            Action::DrainOverdue { owner } => self.tell(scene, owner, partitions::Event::DrainOverdue),
            Action::Start { partition } => self.reset(partition),
            Action::Fault(_) => {}
        }
        Some(())
    }

    pub(super) fn tell(&mut self, scene: &Scene, owner: usize, event: partitions::Event) {
        let said = self.owners[owner].tell(event, scene.errors);
        self.heed(scene, owner, said);
    }

    pub(super) fn write(&mut self, scene: &Scene, owner: usize, event: writing::Event) {
        let said = self.owners[owner].write(event, scene.errors);
        self.heed(scene, owner, said);
    }

    /// Applies the externally visible actions of a process, and checks them against the database.
    pub(super) fn heed(&mut self, scene: &Scene, owner: usize, said: Vec<WriterMessage>) {
        for said in said {
            match said {
                WriterMessage::Returned(places) => {
                    for place in places {
                        if self.group[at(&place)] == Some(owner) {
                            self.group[at(&place)] = None;
                        }
                    }
                }
                WriterMessage::Settled(verdict) => {
                    let applied = self.stored.applied[owner];
                    if verdict == Verdict::Applied && !applied || verdict == Verdict::NotApplied && applied {
                        self.wrong = Some("a settled outcome is not true");
                    }
                    for open in self.doubted(owner) {
                        open.denied |= verdict == Verdict::NotApplied;
                    }
                    self.leave_doubt(owner);
                }
                WriterMessage::Stored(place, fence, offset) => {
                    let row = self.stored.twin.row(&place);
                    if row.is_some_and(|row| row.fence == fence && row.offset != offset) {
                        self.wrong = Some("an offset is believed that is not stored");
                    }
                }
                WriterMessage::Noted(place, fence, state) => {
                    self.stored.twin.note_state(&place, fence, state, None)
                }
                WriterMessage::Ran => {
                    self.leave_doubt(owner);
                }
                WriterMessage::RanUnsettled => {
                    self.wrong = Some("what was in doubt runs again without having been settled")
                }
                WriterMessage::Drained => self.begin_anew(scene, owner),
                WriterMessage::Fatal => self.wrong = Some("a process ended by itself"),
            }
        }
    }

    /// Returns the open transactions whose outcome a process does not know yet.
    pub(super) fn doubted(&mut self, owner: usize) -> impl Iterator<Item = &mut Open> {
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
    pub(super) fn claim(&mut self, scene: &Scene, owner: usize, partition: usize) {
        let Some(claim) = self.owners[owner].claims[partition].take() else { return };
        let said = match self.ask(owner, partition) {
            Some(Claim::Claimed(claimed)) => {
                let mut offset = claimed.offset;
                let start = self.log_start[partition];
                if offset < start
                    && self.stored.twin.forward(&place(partition), claimed.fence, offset, start) == Ok(true)
                {
                    self.account(partition, offset, start);
                    offset = start;
                }
                self.owners[owner].claimed(partition, claim, claimed.fence, offset, scene.errors)
            }
            Some(Claim::Refused(refusal)) => {
                let found = Found::Others(refusal.fence);
                let halt = Halt::refused("another topic");
                self.owners[owner].halted(partition, claim, halt, found, scene.errors)
            }
            _ => return,
        };
        self.heed(scene, owner, said);
    }

    /// Reads as many records as fit in one transaction, or the remaining ones and the end of the partition.
    pub(super) fn read(&mut self, scene: &Scene, owner: usize, partition: usize) {
        let end = end(scene, partition);
        for _ in 0..scene.batch {
            let Some(next) = self.owners[owner].consumer.fetching[partition].filter(|next| *next < end)
            else {
                return;
            };
            if next < self.log_start[partition] {
                self.owners[owner].consumer.fetching[partition] = None;
                let why = Break::OutOfRange;
                return self.write(scene, owner, writing::Event::Broken { place: place(partition), why });
            }
            let record = (next..end).find(|offset| what(scene, partition, *offset) != b'.');
            self.owners[owner].read(partition, record.unwrap_or(end), record.is_some());
        }
    }
}
