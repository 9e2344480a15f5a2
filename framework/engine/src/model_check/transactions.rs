//! Models the database transactions: those that `writer/transaction.rs` runs, and those that continue without
//! their client.

use super::owner::{ModelTransaction, at};
use super::place;
use super::scenarios::Scenario;
use super::store::{Transaction, WouldBlock};
use super::world::{ModelWorld, OrphanedTransaction, symbol_at};
use crate::model::batch::Part;
use crate::model::error::{BadRecord, Reason};
use crate::model::store::Step;
use crate::runtime::writer::state as writing;

/// The number of a transaction that begins and ends within one step.
pub(super) const OURS: Transaction = 0;

pub(super) fn records(parts: &[Part]) -> Vec<(usize, i64)> {
    parts
        .iter()
        .flat_map(Part::records)
        .map(|record| (record.partition() as usize, record.offset()))
        .collect()
}

/// Returns the first bad record in these parts.
pub(super) fn bad(scenario: &Scenario, parts: &[Part]) -> Option<BadRecord> {
    let (partition, offset) = records(parts)
        .into_iter()
        .find(|(partition, offset)| symbol_at(scenario, *partition, *offset) == b'b')?;
    Some(BadRecord::new(place(partition), offset, Reason::Rejected, ""))
}

impl ModelWorld {
    /// Advances the offsets in a new transaction. Returns `None` if the transaction would not get as far as
    /// COMMIT.
    pub(super) fn advance(&mut self, scenario: &Scenario, flight: &ModelTransaction) -> Option<()> {
        let matched = self.stored.twin.advance(OURS, &flight.steps).ok()?;
        (!matched.contains(&false) && bad(scenario, &flight.parts).is_none()).then_some(())
    }

    /// Runs a whole transaction, as `writer/transaction.rs` does.
    pub(super) fn transact(&mut self, scenario: &Scenario, owner: usize) {
        let Some(flight) = self.owners[owner].flight.take() else { return };
        let event = match self.stored.twin.advance(OURS, &flight.steps) {
            Err(WouldBlock) => {
                let places = flight.steps.iter().map(|step| &step.place);
                let locked = places.filter(|place| self.stored.twin.is_locked(place)).cloned().collect();
                writing::WriterEvent::Contended { locked }
            }
            Ok(matched)
                if matched.contains(&false)
                    && !(scenario.loop_bugs.part_is_enough && matched.contains(&true)) =>
            {
                self.stored.twin.roll_back(OURS);
                writing::WriterEvent::NotMine { matched }
            }
            Ok(matched) => match bad(scenario, &flight.parts) {
                Some(bad) => {
                    self.stored.twin.roll_back(OURS);
                    writing::WriterEvent::Bad { records: vec![bad] }
                }
                None => {
                    let moved = flight.steps.iter().zip(matched).filter(|(_, matched)| *matched);
                    let moved: Vec<Step> = moved.map(|(step, _)| step.clone()).collect();
                    self.commit(owner, OURS, &moved, &records(&flight.parts));
                    writing::WriterEvent::Committed
                }
            },
        };
        self.write(scenario, owner, event);
    }

    /// Commits rows and offsets. It checks independently that the process owns the offsets, whatever the
    /// statement compared.
    pub(super) fn commit(
        &mut self,
        owner: usize,
        transaction: Transaction,
        steps: &[Step],
        records: &[(usize, i64)],
    ) {
        for step in steps {
            let is_theirs = self.stored.twin.row(&step.place).is_some_and(|row| row.fence == step.fence);
            if !is_theirs || self.stored.claimant[at(&step.place)] != Some(owner) {
                self.wrong = Some("an offset was moved by somebody whose it is not");
            }
        }
        self.stored.twin.commit(transaction);
        self.write_rows(records);
    }

    pub(super) fn write_rows(&mut self, records: &[(usize, i64)]) {
        for (partition, offset) in records {
            self.stored.table[*partition][usize::try_from(*offset).unwrap()] += 1;
        }
    }

    /// Commits or rolls back a transaction that has lost its client.
    pub(super) fn end(&mut self, open: usize, commits: bool) {
        let OrphanedTransaction { owner, is_held, is_doubted, transaction, steps, records, denied } =
            self.open.remove(open);
        if !commits {
            return self.stored.twin.roll_back(transaction);
        }
        if !is_held {
            let matched = self.stored.twin.advance(transaction, &steps);
            if matched.map_or(true, |matched| matched.contains(&false)) {
                return self.stored.twin.roll_back(transaction);
            }
        }
        if denied {
            self.wrong = Some("what was settled as not done was done later");
        }
        self.commit(owner, transaction, &steps, &records);
        self.stored.applied[owner] |= is_doubted;
    }

    pub(super) fn settle(&mut self, owner: usize) -> Option<Vec<crate::model::store::Settled>> {
        let token = self.owners[owner].token?;
        let steps = self.owners[owner].settle.take()?;
        self.stored.twin.settle(&steps, token).ok()
    }
}
