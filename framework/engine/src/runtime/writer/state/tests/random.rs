//! Tests the state machine with random sequences of events, against a simulated database that enforces the
//! fence.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proptest::prelude::*;

use super::*;
use crate::model::batch::SliceBuilder;
use crate::model::error::BadRecord;

/// The simulated system: the state machine, its loop's buffers, and a database that stores epoch, token and
/// offset.
#[derive(Default)]
struct SimulatedWriter {
    writer: WriterState,
    claims: u64,
    epochs: i64,
    rows: BTreeMap<i32, SimulatedRow>,
    held: BTreeMap<i32, ClaimNumber>,
    batch_builder: BTreeMap<i32, SliceBuilder>,
    /// Next offset that the queue delivers, by partition.
    queue: BTreeMap<i32, i64>,
    running: Option<(Vec<Part>, Vec<Step>)>,
    settling: Option<Vec<Step>>,
    waiting: bool,
    /// The fence that is written to resolve the current commit in doubt.
    settle_fence: i64,
    policy: OnBadRecord,
    /// For each partition, the offset below which records have waited for the rows that they refer to.
    waited: BTreeMap<i32, i64>,
    /// How often each record was set aside in a committed transaction.
    set_aside: BTreeMap<(i32, i64), u32>,
}

#[derive(Clone, Copy, Default)]
struct SimulatedRow {
    epoch: i64,
    offset: i64,
}

/// The number of offsets in each partition.
const LOG_END: i64 = 40;

/// Returns whether the offset holds a control record, which is not delivered.
fn is_control(offset: i64) -> bool {
    offset % 7 == 6
}

/// Returns why a record is bad, if it is. Under the policy `stop` there is only one bad record.
fn bad_record_reason(policy: OnBadRecord, partition: i32, offset: i64) -> Option<Reason> {
    match (partition, offset) {
        (1, 33) => Some(Reason::Check),
        _ if policy == OnBadRecord::Stop => None,
        (0, 0 | 39) | (1, 3 | 4 | 34) => Some(Reason::Unique),
        (2, 20 | 21) => Some(Reason::ForeignKey),
        _ => None,
    }
}

impl SimulatedWriter {
    fn new(policy: OnBadRecord) -> Self {
        let mut simulation = Self { writer: WriterState::new(policy), policy, ..Self::default() };
        (0..3).for_each(|partition| simulation.hand_over(partition));
        simulation
    }

    fn step(&mut self, event: WriterEvent) {
        for effect in self.writer.step(event) {
            match effect {
                WriterEffect::Discard { place } => drop(self.batch_builder.remove(&place.partition)),
                WriterEffect::Run { parts, steps, .. } => {
                    assert!(
                        self.running.is_none() && self.settling.is_none(),
                        "only one transaction may run"
                    );
                    self.running = Some((parts, steps));
                    self.waiting = false;
                }
                WriterEffect::Settle { steps } => {
                    assert!(self.running.is_none(), "no transaction may run while a commit is resolved");
                    self.settling = Some(steps);
                    self.waiting = false;
                }
                WriterEffect::BackOff { .. } => self.waiting = true,
                WriterEffect::Report(WriterReport::Gone {
                    place,
                    claim,
                    reason: GiveUpReason::MissingParentRow { bad, read },
                }) => {
                    let waited = self.waited.entry(place.partition).or_default();
                    assert!(bad.offset >= *waited, "{bad} waits twice");
                    *waited = read;
                    if self.held.get(&place.partition) == Some(&claim) {
                        self.held.remove(&place.partition);
                    }
                }
                WriterEffect::Report(WriterReport::Gone { place, claim, .. })
                    if self.held.get(&place.partition) == Some(&claim) =>
                {
                    self.held.remove(&place.partition);
                }
                WriterEffect::Report(WriterReport::Stored { place, offset, .. }) => {
                    let row = self.rows.entry(place.partition).or_default();
                    assert!(
                        offset <= row.offset,
                        "{place}: {offset} was reported, but {} is stored",
                        row.offset
                    );
                }
                _ => {}
            }
        }
    }

    fn hand_over(&mut self, partition: i32) {
        if let Some(claim) = self.held.remove(&partition) {
            self.step(WriterEvent::Released { place: topic_partition(partition), claim, finish: false });
        }
        self.claims += 1;
        self.epochs += 1;
        let row = self.rows.entry(partition).or_default();
        row.epoch = self.epochs;
        let (claim, start) = (ClaimNumber(self.claims), row.offset);
        self.queue.insert(partition, start);
        self.held.insert(partition, claim);
        let fence = fence(self.epochs);
        self.step(WriterEvent::HandedOver {
            place: topic_partition(partition),
            claim,
            fence,
            start,
            is_isolated: self.claims.is_multiple_of(5),
            foreign_key_waited_until: self.waited.get(&partition).copied().unwrap_or(0),
            dead_letter_until: 0,
        });
    }

    /// Simulates another owner claiming the partition.
    fn claim_by_other_owner(&mut self, partition: i32) {
        self.epochs += 1;
        self.rows.entry(partition).or_default().epoch = self.epochs;
    }

    fn deliver_records(&mut self, partition: i32, count: i64) {
        for _ in 0..count {
            let Some(offset) = self.queue.get_mut(&partition).filter(|offset| **offset < LOG_END) else {
                return;
            };
            let at = *offset;
            *offset += 1;
            let place = topic_partition(partition);
            if is_control(at) {
                if let RecordAcceptance::From(from) = self.writer.advance_to_end(&place, at + 1) {
                    let builder =
                        self.batch_builder.entry(partition).or_insert_with(|| SliceBuilder::new(place, from));
                    builder.pass_to(at + 1);
                }
            } else if let RecordAcceptance::From(from) = self.writer.accept_record(&place, at) {
                let builder =
                    self.batch_builder.entry(partition).or_insert_with(|| SliceBuilder::new(place, from));
                builder.push(at, None, None, None, Some(b"v"), []);
            }
        }
    }

    fn gather(&mut self) {
        if self.writer.is_idle() && !self.batch_builder.is_empty() {
            let parts = std::mem::take(&mut self.batch_builder)
                .into_values()
                .map(|builder| Part::whole(Arc::new(builder.build())));
            let parts = parts.collect();
            self.step(WriterEvent::BatchClosed { parts });
        }
    }

    /// Runs the transaction in the database. `choice` selects the fault, if any.
    fn run_transaction(&mut self, choice: u8) {
        let Some((parts, steps)) = self.running.take() else { return };
        let matched: Vec<bool> = steps
            .iter()
            .map(|step| {
                let row = self.rows.entry(step.place.partition).or_default();
                row.epoch == step.fence.epoch && row.offset == step.interval.from
            })
            .collect();
        let rejected: Vec<BadRecord> = parts
            .iter()
            .flat_map(Part::records)
            .filter_map(|record| {
                let (partition, offset) = (record.partition(), record.offset());
                Some(BadRecord {
                    reason: bad_record_reason(self.policy, partition, offset)?,
                    ..bad_record(partition, offset)
                })
            })
            .collect();
        match choice % 8 {
            1 => return self.step(WriterEvent::RolledBack { class: Class::Transient }),
            2 => return self.step(WriterEvent::RolledBack { class: Class::SickObject }),
            7 if choice > 8 => return self.step(WriterEvent::RolledBack { class: Class::Timeout }),
            3 => return self.step(WriterEvent::InDoubt),
            4 => return self.step(WriterEvent::Withdrawn),
            _ => {}
        }
        if matched.contains(&false) {
            return self.step(WriterEvent::NotMine { matched });
        }
        if let Some(first) = rejected.first() {
            let event = if choice.is_multiple_of(2) {
                WriterEvent::UnidentifiedBadRecord { description: data_error(first.reason) }
            } else {
                WriterEvent::Bad { records: rejected }
            };
            return self.step(event);
        }
        for (part, step) in parts.iter().zip(&steps) {
            let interval = step.interval;
            let expected: Vec<i64> =
                (interval.from..interval.to).filter(|offset| !is_control(*offset)).collect();
            let partition = step.place.partition;
            let written: BTreeSet<i64> = part.records().map(|record| record.offset()).collect();
            let set_aside: BTreeSet<i64> = part.bad_records().map(|(record, _)| record.offset()).collect();
            let is_bad = |offset: &i64| bad_record_reason(self.policy, partition, *offset).is_some();
            assert!(set_aside.iter().all(is_bad), "a good record is set aside: {part:?}");
            assert!(!written.iter().any(is_bad), "a bad record is written: {part:?}");
            let all: Vec<i64> = written.union(&set_aside).copied().collect();
            assert_eq!(all, expected, "the part must hold exactly the records of its interval");
            for offset in set_aside {
                *self.set_aside.entry((partition, offset)).or_default() += 1;
            }
            self.rows.entry(step.place.partition).or_default().offset = interval.to;
        }
        self.step(if choice % 8 == 5 { WriterEvent::InDoubt } else { WriterEvent::Committed });
    }

    fn settle(&mut self, fails: bool) {
        let Some(steps) = self.settling.take() else { return };
        if self.settle_fence == 0 {
            self.epochs += 1;
            self.settle_fence = self.epochs;
        }
        let new = self.settle_fence;
        let mut verdicts = Vec::new();
        for step in &steps {
            let row = self.rows.entry(step.place.partition).or_default();
            if row.epoch == step.fence.epoch || row.epoch == new {
                row.epoch = new;
                verdicts.push(Settled::Mine { offset: row.offset, fence: fence(new) });
            } else {
                verdicts.push(Settled::Fenced);
            }
        }
        // The write that resolves a commit may succeed while its response is lost. The retry writes the same
        // fence.
        if fails {
            return self.step(WriterEvent::SettleFailed);
        }
        self.settle_fence = 0;
        self.step(WriterEvent::Settled { verdicts });
    }

    fn end_backoff(&mut self) {
        if std::mem::take(&mut self.waiting) {
            self.step(WriterEvent::BackedOff);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: oncesink_test_support::cases(400), ..ProptestConfig::default() })]

    /// In any order of events, no record is duplicated or lost, and nothing counts as stored unless it is.
    /// Once the faults end, all records up to the bad one arrive under `stop`. Under the other policies all
    /// good records arrive, and each bad record is marked exactly once.
    #[test]
    fn random_events_never_lose_or_duplicate_a_record(
        policy in prop_oneof![Just(OnBadRecord::Stop), Just(OnBadRecord::DeadLetter), Just(OnBadRecord::Skip)],
        ops in prop::collection::vec((0u8..12, 0i32..3, 0u8..16), 1..120),
    ) {
        let mut simulation = SimulatedWriter::new(policy);
        for (op, partition, choice) in ops {
            match op {
                0..=3 => simulation.deliver_records(partition, i64::from(choice % 5) + 1),
                4 | 5 => simulation.gather(),
                6 | 7 => simulation.run_transaction(choice),
                8 => simulation.settle(choice % 3 == 0),
                9 => simulation.end_backoff(),
                10 if choice < 6 => simulation.claim_by_other_owner(partition),
                10 => simulation.hand_over(partition),
                _ if choice < 3 => simulation.step(WriterEvent::Broken { place: topic_partition(partition), reason: ReadInterruption::Error(String::new()) }),
                _ => {
                    if let Some(claim) = simulation.held.remove(&partition) {
                        simulation.step(WriterEvent::Released { place: topic_partition(partition), claim, finish: choice % 2 == 0 });
                    }
                }
            }
        }
        // The faults end.
        for _ in 0..2_000 {
            for partition in 0..3 {
                if !simulation.held.contains_key(&partition) && simulation.rows[&partition].offset < LOG_END {
                    simulation.hand_over(partition);
                }
                simulation.deliver_records(partition, 3);
            }
            simulation.gather();
            simulation.run_transaction(0);
            simulation.settle(false);
            simulation.end_backoff();
        }
        let ends = [0, 1, 2].map(|partition| simulation.rows[&partition].offset);
        prop_assert_eq!(ends, [LOG_END, if policy == OnBadRecord::Stop { 33 } else { LOG_END }, LOG_END]);
        let all = (0..3).flat_map(|partition| (0..LOG_END).map(move |offset| (partition, offset)));
        let bad = all.filter(|(_, offset)| !is_control(*offset)).filter(|(partition, offset)| bad_record_reason(policy, *partition, *offset).is_some());
        let expected: BTreeMap<(i32, i64), u32> = match policy {
            OnBadRecord::Stop => BTreeMap::new(),
            _ => bad.map(|place| (place, 1)).collect(),
        };
        prop_assert_eq!(simulation.set_aside, expected);
    }
}
