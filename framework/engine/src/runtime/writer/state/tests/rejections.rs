//! Tests the writer with a sink that rejects records depending on those that it has written before.

use proptest::prelude::*;

use super::*;

/// The initial balance. The sink rejects a debit that exceeds the remaining balance.
const CREDIT: i64 = 100;

/// An amount to debit, and whether the record violates a constraint that is checked after all debits.
type Debit = (i64, bool);

#[derive(Debug, Default)]
struct Simulation {
    written: Vec<(i32, i64)>,
    transactions: usize,
    calls: usize,
}

/// Writes partitions of equal length. With `may_have_more`, the sink returns at its first rejection. With
/// `names_violation`, it reports the last violating record instead of leaving the search to the writer.
fn simulate(
    policy: OnBadRecord,
    log: &[Vec<Debit>],
    may_have_more: bool,
    names_violation: bool,
) -> Simulation {
    let (mut writer, mut effects) = start_batch_with_policy(policy, log.len() as i32, log[0].len() as i64);
    let mut simulation = Simulation::default();
    let mut credit = CREDIT;
    while let Some(WriterEffect::Run { parts, .. }) = effects.pop() {
        simulation.transactions += 1;
        let mut balance = credit;
        let mut written = Vec::new();
        let mut records = Vec::new();
        let mut violation = None;
        for record in parts.iter().flat_map(Part::records) {
            simulation.calls += 1;
            let partition = record.partition();
            let offset = record.offset();
            let (amount, violates) = log[partition as usize][offset as usize];
            if amount <= balance {
                balance -= amount;
                written.push((partition, offset));
                violation = violates.then(|| bad_record(partition, offset)).or(violation);
            } else {
                records.push(bad_record(partition, offset));
                if may_have_more {
                    break;
                }
            }
        }
        effects = writer.step(match violation {
            _ if !records.is_empty() => WriterEvent::Rejected { records, may_have_more },
            Some(bad) if names_violation => WriterEvent::Rejected { records: vec![bad], may_have_more },
            Some(_) => WriterEvent::UnidentifiedBadRecord { description: check_violation() },
            None => {
                credit = balance;
                simulation.written.extend(written);
                WriterEvent::Committed
            }
        });
    }
    assert!(writer.is_idle());

    simulation
}

/// Returns the records that would be written if each had its own transaction.
fn one_by_one(policy: OnBadRecord, log: &[Vec<Debit>]) -> Vec<(i32, i64)> {
    let mut written = Vec::new();
    let mut credit = CREDIT;

    for (partition, debits) in (0..).zip(log) {
        for (offset, (amount, violates)) in (0..).zip(debits) {
            if *amount <= credit && !violates {
                credit -= amount;
                written.push((partition, offset));
            } else if policy == OnBadRecord::Stop {
                break;
            }
        }
    }
    written
}

proptest! {
    #[test]
    fn a_batch_has_the_result_of_its_records_written_one_by_one(
        policy in prop_oneof![Just(OnBadRecord::Stop), Just(OnBadRecord::DeadLetter), Just(OnBadRecord::Skip)],
        log in prop::collection::vec(prop::collection::vec((-40i64..90, prop::bool::weighted(0.2)), 6), 1..4),
        may_have_more: bool,
        names_violation: bool,
    ) {
        prop_assert_eq!(simulate(policy, &log, may_have_more, names_violation).written, one_by_one(policy, &log));
    }
}

#[test]
fn rejected_record_is_retried_if_an_earlier_record_is_bad() {
    for may_have_more in [false, true] {
        let log = [vec![(80, true), (50, false)]];
        assert_eq!(simulate(OnBadRecord::Skip, &log, may_have_more, false).written, [(0, 1)]);
    }
}

#[test]
fn rejected_record_is_retried_if_an_earlier_partition_is_removed() {
    let (mut writer, _) = start_batch_with_policy(OnBadRecord::Skip, 2, 2);

    for _ in 0..2 {
        writer.step(WriterEvent::Rejected { records: vec![bad_record(1, 0)], may_have_more: false });
    }
    let mut effects = writer.step(WriterEvent::NotMine { matched: vec![false, true] });
    assert!(matches!(effects.pop(), Some(WriterEffect::Run { parts, .. }) if parts == [part(1, 0, 2)]));
}

#[test]
fn complete_list_of_rejections_always_takes_three_transactions() {
    for every in [1, 7, 5_000] {
        let log = [Vec::from_iter((1..=10_000).map(|n| (if n % every == 0 { 500 } else { 0 }, false)))];
        assert_eq!(simulate(OnBadRecord::DeadLetter, &log, false, false).transactions, 3);
    }
}

#[test]
fn a_sink_that_returns_at_its_first_rejection_sees_each_record_twice() {
    let log = [Vec::from_iter((1..=2_000).map(|n| (if n % 50 == 0 { 500 } else { 0 }, false)))];
    let simulation = simulate(OnBadRecord::DeadLetter, &log, true, false);
    assert_eq!((simulation.written.len(), simulation.calls), (1_960, 4_001));
}
