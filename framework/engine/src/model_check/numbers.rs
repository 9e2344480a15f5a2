//! Normalizes the counters (claims, tenures and epochs) and the random tokens in a state, so that a recurring
//! state is recognized and the search ends.
//!
//! Invariant: every comparison keeps its result. Claims, tenures and epochs keep their order. Consecutive
//! epochs stay consecutive, because a failover can make one recur, and a larger gap becomes a gap of two.
//! Tokens are only compared for equality. If no epoch can recur, the tokens distinguish everything that the
//! epochs would.

use uuid::Uuid;

use super::consumer::ConsumerCommand;
use super::owner::{ModelProcess, at};
use super::world::ModelWorld;
use super::{OWNERS, PARTITIONS, place};
use crate::model::record::TopicPartition;
use crate::model::store::Fence;
use crate::runtime::growing_numbers::CounterOrFenceRef;
use crate::runtime::supervisor::state as partitions;
use crate::runtime::writer::state as writing;

/// The counters and tokens that occur in a state. Each list is sorted before it is used.
#[derive(Default)]
struct NumberRenaming {
    claims: [Vec<u64>; OWNERS],
    tenures: [Vec<u64>; OWNERS],
    epochs: [Vec<i64>; PARTITIONS],
    tokens: Vec<Uuid>,
    /// The tokens of the running settles, each of which writes the epoch after the one that it settles.
    settling: Vec<Uuid>,
    /// Whether epochs must be kept, because they can recur or because all tokens are equal.
    epochs_matter: bool,
}

impl ModelWorld {
    /// Replaces every counter and token with the smallest equivalent value.
    pub(super) fn normalize_numbers(&mut self, epochs_matter: bool) {
        let mut seen = NumberRenaming { epochs_matter, ..NumberRenaming::default() };
        self.numbers(&mut |owner, number| seen.see(owner, number));
        for list in seen.claims.iter_mut().chain(&mut seen.tenures) {
            list.sort_unstable();
            list.dedup();
        }
        for list in &mut seen.epochs {
            list.sort_unstable();
            list.dedup();
        }
        self.numbers(&mut |owner, number| seen.replace(owner, number));
    }

    /// Visits every counter and fence, in a fixed order.
    fn numbers(&mut self, show: &mut dyn FnMut(usize, CounterOrFenceRef<'_>)) {
        let places = [0, 1].map(place);
        for rows in std::iter::once(&mut self.stored).chain(&mut self.past) {
            for (partition, fence) in rows.twin.fences() {
                show(0, CounterOrFenceRef::Fence(&places[partition], fence));
            }
        }
        for step in self.open.iter_mut().flat_map(|open| &mut open.steps) {
            show(0, CounterOrFenceRef::Fence(&step.place, &mut step.fence));
        }
        for (number, owner) in self.owners.iter_mut().enumerate() {
            owner.numbers(&mut |found| show(number, found));
        }
    }
}

impl ModelProcess {
    fn numbers(&mut self, show: &mut dyn FnMut(CounterOrFenceRef<'_>)) {
        self.machine.numbers(show);
        self.writer.numbers(show);
        let flight = self.flight.iter_mut().flat_map(|flight| &mut flight.steps);
        for step in flight.chain(self.settle.iter_mut().flatten()).chain(&mut self.doubted) {
            show(CounterOrFenceRef::Fence(&step.place, &mut step.fence));
        }
        if let Some(token) = &mut self.token {
            let mut fence = Fence { epoch: 0, token: *token };
            // This token belongs to no partition, so its epoch is ignored.
            show(CounterOrFenceRef::Fence(&TopicPartition { partition: -1, ..place(0) }, &mut fence));
            *token = fence.token;
        }
        self.claims.iter_mut().flatten().for_each(|claim| show(CounterOrFenceRef::Claim(claim)));
        for late in &mut self.late {
            show(CounterOrFenceRef::Claim(&mut late.claim));
            show(CounterOrFenceRef::Fence(&place(late.partition), &mut late.fence));
        }
        for order in self.consumer.held.iter_mut().chain(&mut self.channels.to_consumer) {
            if let ConsumerCommand::Assign { tenure, claim, .. } = order {
                show(CounterOrFenceRef::Claim(claim));
                show(CounterOrFenceRef::Tenure(tenure));
            }
        }
        self.channels.to_writer.iter_mut().for_each(|event| in_instruction(event, show));
        let reports = self.channels.from_writer.iter_mut().chain(&mut self.channels.from_consumer);
        reports.for_each(|event| in_report(event, show));
        self.consumer.given.iter_mut().flatten().for_each(|tenure| show(CounterOrFenceRef::Tenure(tenure)));
        show(CounterOrFenceRef::LastTenure(&mut self.consumer.tenures));
    }
}

fn in_instruction(event: &mut writing::WriterEvent, show: &mut dyn FnMut(CounterOrFenceRef<'_>)) {
    match event {
        writing::WriterEvent::HandedOver { place, claim, fence, .. } => {
            show(CounterOrFenceRef::Claim(claim));
            show(CounterOrFenceRef::Fence(place, fence));
        }
        writing::WriterEvent::Released { claim, .. } => show(CounterOrFenceRef::Claim(claim)),
        other => panic!("no instruction: {other:?}"),
    }
}

fn in_report(event: &mut partitions::PartitionEvent, show: &mut dyn FnMut(CounterOrFenceRef<'_>)) {
    use partitions::PartitionEvent::*;
    match event {
        Assigned { assignment_epoch, .. } => show(CounterOrFenceRef::Tenure(assignment_epoch)),
        HandedOver { claim, .. }
        | Released { claim, .. }
        | Positioned { claim, .. }
        | NotPositioned { claim, .. }
        | Gone { claim, .. } => show(CounterOrFenceRef::Claim(claim)),
        Stored { place, claim, fence, .. } | Refenced { place, claim, fence } => {
            show(CounterOrFenceRef::Claim(claim));
            show(CounterOrFenceRef::Fence(place, fence));
        }
        Revoked(_) | Lost(_) | Unassigned(_) | Halt { .. } => {}
        other => panic!("no report: {other:?}"),
    }
}

impl NumberRenaming {
    fn see(&mut self, owner: usize, number: CounterOrFenceRef<'_>) {
        match number {
            CounterOrFenceRef::Claim(claim) => self.claims[owner].push(claim.0),
            CounterOrFenceRef::LastClaim(_) | CounterOrFenceRef::LastTenure(_) => {}
            CounterOrFenceRef::Tenure(tenure) => self.tenures[owner].push(tenure.0),
            CounterOrFenceRef::Fence(place, fence) => {
                if place.partition >= 0 {
                    self.epochs[at(place)].push(fence.epoch);
                } else {
                    self.settling.push(fence.token);
                }
                if !self.tokens.contains(&fence.token) {
                    self.tokens.push(fence.token);
                }
            }
        }
    }

    fn replace(&self, owner: usize, number: CounterOrFenceRef<'_>) {
        let rank =
            |list: &[u64], number: u64| list.iter().take_while(|other| **other < number).count() as u64 + 1;
        match number {
            CounterOrFenceRef::Claim(claim) => claim.0 = rank(&self.claims[owner], claim.0),
            CounterOrFenceRef::LastClaim(last) => *last = self.claims[owner].len() as u64,
            CounterOrFenceRef::Tenure(tenure) => tenure.0 = rank(&self.tenures[owner], tenure.0),
            CounterOrFenceRef::LastTenure(last) => *last = self.tenures[owner].len() as u64,
            CounterOrFenceRef::Fence(place, fence) => {
                if place.partition >= 0 {
                    fence.epoch = if self.epochs_matter {
                        self.small_epoch(at(place), fence.epoch)
                    } else {
                        i64::from(self.settling.contains(&fence.token))
                    };
                }
                let token = self.tokens.iter().position(|token| *token == fence.token).unwrap();
                fence.token = Uuid::from_u128(token as u128);
            }
        }
    }

    fn small_epoch(&self, partition: usize, epoch: i64) -> i64 {
        let below = self.epochs[partition].windows(2).take_while(|pair| pair[1] <= epoch);
        below.map(|pair| (pair[1] - pair[0]).min(2)).sum()
    }
}
