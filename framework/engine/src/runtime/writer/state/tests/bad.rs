//! Tests how the writer handles bad records, mainly under the policies that continue after one.

use super::*;
use crate::model::error::BadRecord;

/// The result of writing a batch to a simulated server: the number of transactions, and the fate of each
/// record.
#[derive(Default)]
struct SimulationResult {
    transactions: usize,
    rejected: usize,
    written: Vec<(i32, i64)>,
    set_aside: Vec<(i32, i64, Reason)>,
    removed: Vec<(i32, GiveUpReason)>,
}

/// Writes the batch to its end. The server rejects each transaction that contains one of `bad`, without
/// naming the record.
fn write_batch(
    writer: &mut WriterState,
    mut effects: Vec<WriterEffect>,
    bad: &[(i32, i64)],
) -> SimulationResult {
    let mut result = SimulationResult::default();
    loop {
        result.removed.extend(removed_partitions(&effects));
        let run = effects.into_iter().find_map(|effect| match effect {
            WriterEffect::Run { parts, .. } => Some(parts),
            _ => None,
        });
        let Some(parts) = run else { return result };
        result.transactions += 1;
        let position = |record: &crate::model::record::Record<'_>| (record.partition(), record.offset());
        if parts.iter().flat_map(Part::records).any(|record| bad.contains(&position(&record))) {
            result.rejected += 1;
            effects = writer.step(WriterEvent::UnidentifiedBadRecord { description: check_violation() });
            continue;
        }
        result.written.extend(parts.iter().flat_map(Part::records).map(|record| position(&record)));
        for (record, bad) in parts.iter().flat_map(Part::bad_records) {
            result.set_aside.push((record.partition(), record.offset(), bad.reason));
        }
        effects = writer.step(WriterEvent::Committed);
    }
}

/// Returns the partition and offset of each record that the started transactions set aside as bad.
fn records_set_aside(effects: &[WriterEffect]) -> Vec<(i32, i64)> {
    let parts = effects.iter().filter_map(|effect| match effect {
        WriterEffect::Run { parts, .. } => Some(parts),
        _ => None,
    });
    let bad = parts.flatten().flat_map(Part::bad_records);
    bad.map(|(record, _)| (record.partition(), record.offset())).collect()
}

#[test]
fn known_bad_records_are_set_aside_in_one_transaction() {
    for policy in [OnBadRecord::DeadLetter, OnBadRecord::Skip] {
        let (mut writer, _) = start_batch_with_policy(policy, 2, 5);
        let records = vec![bad_record(1, 4), bad_record(1, 0), bad_record(0, 2)];
        let effects = writer.step(WriterEvent::Bad { records: records.clone() });
        assert_eq!(effects.first(), Some(&WriterEffect::ReopenSink), "the catalog is read once more");
        assert_eq!(records_set_aside(&effects), []);
        let effects = writer.step(WriterEvent::Bad { records });
        assert_eq!(transactions_started(&effects), [[(0, 0, 5), (1, 0, 5)]]);
        assert_eq!(records_set_aside(&effects), [(0, 2), (1, 0), (1, 4)]);
        let effects = writer.step(WriterEvent::Committed);
        assert_eq!((stored_offsets(&effects), removed_partitions(&effects)), (vec![(0, 5), (1, 5)], vec![]));
        assert!(writer.is_idle());
        assert_eq!(
            writer.accept_record(&topic_partition(1), 5),
            RecordAcceptance::From(5),
            "the partition must continue"
        );
    }
}

#[test]
fn oversized_dead_letter_stops_its_partition() {
    let (mut writer, _) = start_batch_with_policy(OnBadRecord::DeadLetter, 2, 5);
    let records = vec![bad_record(1, 1), bad_record(1, 4), bad_record(1, 3)];
    writer.step(WriterEvent::Bad { records: records.clone() });
    writer.step(WriterEvent::Bad { records });
    let too_large = || WriterEvent::DeadLetterTooLarge { records: vec![bad_record(1, 4), bad_record(1, 3)] };
    let effects = writer.step(too_large());
    assert_eq!(
        transactions_started(&effects),
        [[(0, 0, 5), (1, 0, 5)]],
        "the batch must be retried once on a new connection"
    );

    let effects = writer.step(too_large());
    assert_eq!(
        (transactions_started(&effects), removed_partitions(&effects)),
        (vec![vec![(0, 0, 5), (1, 0, 3)]], vec![])
    );
    assert_eq!(records_set_aside(&effects), [(1, 1)], "the dead letter that fits must still be saved");

    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(
        (stored_offsets(&effects), removed_partitions(&effects)),
        (vec![(0, 5), (1, 3)], vec![(1, stopped_at(1, 3))])
    );
    assert_eq!(writer.accept_record(&topic_partition(1), 5), RecordAcceptance::Unwanted);
    assert_eq!(
        writer.accept_record(&topic_partition(0), 5),
        RecordAcceptance::From(5),
        "the other partition must continue"
    );
}

#[test]
fn record_rejected_by_the_server_is_isolated_and_set_aside() {
    let (mut writer, effects) = start_batch_with_policy(OnBadRecord::DeadLetter, 2, 8);
    let result = write_batch(&mut writer, effects, &[(1, 5)]);
    assert_eq!(result.set_aside, [(1, 5, Reason::Check)]);

    let expected: Vec<(i32, i64)> =
        (0..2).flat_map(|p| (0..8).map(move |o| (p, o))).filter(|at| *at != (1, 5)).collect();
    assert_eq!(result.written, expected, "the good records must be written in order and exactly once");
    assert_eq!(result.removed, []);
    assert!(writer.is_idle());
    assert!(result.transactions <= 12, "{}", result.transactions);
}

#[test]
fn search_takes_logarithmically_many_transactions_per_bad_record() {
    let (mut writer, effects) = start_batch_with_policy(OnBadRecord::DeadLetter, 1, 10_000);
    let bad: Vec<(i32, i64)> = (0..100).map(|nth| (0, nth * 97 + nth % 7)).collect();
    let result = write_batch(&mut writer, effects, &bad);
    assert_eq!(result.set_aside.iter().map(|(p, o, _)| (*p, *o)).collect::<Vec<_>>(), bad);
    assert_eq!(result.written.len(), 9_900);

    // 100 * log2(10,000) is 1,329.
    assert!(result.transactions < 1_700, "{} transactions, {} refused", result.transactions, result.rejected);
    assert!(result.rejected < 900, "{}", result.rejected);
}

#[test]
fn outage_during_the_search_sets_no_good_record_aside() {
    let failed = |class| WriterEvent::RolledBack { class };
    let outages = [
        failed(Class::Transient),
        failed(Class::WrongServer),
        failed(Class::Timeout),
        WriterEvent::Withdrawn,
        WriterEvent::InDoubt,
    ];
    for outage in outages {
        let (mut writer, _) = start_batch_with_policy(OnBadRecord::DeadLetter, 1, 8);
        // The search narrows the transaction to one record, and then the outage begins.
        let mut reported = Vec::new();
        for _ in 0..4 {
            reported = writer.step(WriterEvent::UnidentifiedBadRecord { description: check_violation() });
        }
        assert_eq!(transactions_started(&reported), [[(0, 0, 1)]]);
        let mut effects = writer.step(outage.clone());
        if effects.iter().any(|effect| matches!(effect, WriterEffect::Settle { .. })) {
            effects = writer.step(WriterEvent::Settled { verdicts: vec![still_owned_at(0)] });
        }
        if effects.iter().any(|effect| matches!(effect, WriterEffect::BackOff { .. })) {
            effects = writer.step(WriterEvent::BackedOff);
        }
        assert_eq!(
            (transactions_started(&effects), records_set_aside(&effects)),
            (vec![vec![(0, 0, 1)]], vec![]),
            "{outage:?}"
        );
        let result = write_batch(&mut writer, effects, &[(0, 6)]);
        assert_eq!(result.set_aside, [(0, 6, Reason::Check)], "{outage:?}");
    }
}

#[test]
fn table_failure_removes_the_partition_and_sets_nothing_aside() {
    for class in [Class::SickObject, Class::StaleCatalog] {
        let (mut writer, _) = start_batch_with_policy(OnBadRecord::DeadLetter, 1, 8);
        for _ in 0..4 {
            writer.step(WriterEvent::UnidentifiedBadRecord { description: check_violation() });
        }
        let effects = writer.step(WriterEvent::RolledBack { class });
        assert_eq!(
            (removed_partitions(&effects), transactions_started(&effects)),
            (vec![(0, GiveUpReason::TableFailed)], vec![])
        );
        assert!(writer.is_idle());
    }
}

#[test]
fn rejection_of_dead_letters_alone_is_a_table_failure() {
    let (mut writer, _) = start_batch_with_policy(OnBadRecord::DeadLetter, 1, 2);
    let records = vec![bad_record(0, 0), bad_record(0, 1)];
    writer.step(WriterEvent::Bad { records: records.clone() });
    let effects = writer.step(WriterEvent::Bad { records });
    assert_eq!(records_set_aside(&effects), [(0, 0), (0, 1)]);

    // The dead letter table rejects the write. The writer searches, but no record is to blame.
    writer.step(WriterEvent::UnidentifiedBadRecord { description: check_violation() });
    let effects = writer.step(WriterEvent::UnidentifiedBadRecord { description: check_violation() });
    assert_eq!(
        (removed_partitions(&effects), transactions_started(&effects)),
        (vec![(0, GiveUpReason::TableFailed)], vec![])
    );
}

#[test]
fn record_is_blamed_only_when_it_fails_alone() {
    let (mut writer, _) = start_batch_with_policy(OnBadRecord::DeadLetter, 1, 3);
    let records = vec![bad_record(0, 0), bad_record(0, 2)];
    writer.step(WriterEvent::Bad { records: records.clone() });
    writer.step(WriterEvent::Bad { records });
    let search = || WriterEvent::UnidentifiedBadRecord { description: check_violation() };
    assert_eq!(
        transactions_started(&writer.step(search())),
        [[(0, 0, 1)]],
        "the preceding bad record must be committed first"
    );
    assert_eq!(transactions_started(&writer.step(WriterEvent::Committed)), [[(0, 1, 3)]]);
    assert_eq!(
        transactions_started(&writer.step(search())),
        [[(0, 1, 2)]],
        "the suspected record must be tried alone"
    );

    let effects = writer.step(search());
    assert_eq!(
        (transactions_started(&effects), records_set_aside(&effects)),
        (vec![vec![(0, 1, 2)]], vec![(0, 1)])
    );
    assert_eq!(transactions_started(&writer.step(WriterEvent::Committed)), [[(0, 2, 3)]]);
    assert_eq!(stored_offsets(&writer.step(WriterEvent::Committed)), [(0, 3)]);
}

#[test]
fn repeated_report_of_a_bad_record_does_not_loop() {
    let (mut writer, _) = start_batch_with_policy(OnBadRecord::DeadLetter, 1, 2);
    let records = vec![bad_record(0, 1)];
    writer.step(WriterEvent::Bad { records: records.clone() });
    writer.step(WriterEvent::Bad { records: records.clone() });
    let effects = writer.step(WriterEvent::Bad { records });
    assert_eq!(
        (removed_partitions(&effects), transactions_started(&effects)),
        (vec![(0, GiveUpReason::TableFailed)], vec![]),
        "the record has already been set aside"
    );
}

#[test]
fn foreign_key_violations_wait_once_and_are_then_set_aside() {
    let orphan = |offset| BadRecord { reason: Reason::ForeignKey, ..bad_record(0, offset) };
    let both = || WriterEvent::Bad { records: vec![orphan(4), bad_record(0, 1), orphan(2)] };
    let (mut writer, _) = start_batch_with_policy(OnBadRecord::DeadLetter, 1, 5);
    assert_eq!(
        writer.accept_record(&topic_partition(0), 8),
        RecordAcceptance::From(5),
        "this record is accepted but is not in the batch"
    );

    writer.step(both());
    let effects = writer.step(both());
    assert_eq!(
        (transactions_started(&effects), records_set_aside(&effects)),
        (vec![vec![(0, 0, 2)]], vec![(0, 1)])
    );

    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(
        removed_partitions(&effects),
        [(0, GiveUpReason::MissingParentRow { bad: orphan(2), read: 9 })]
    );

    // The wait has ended, and the referenced rows are still missing.
    let new_claim = ClaimNumber(9);
    let fence = fence(2);
    writer.step(WriterEvent::HandedOver {
        place: topic_partition(0),
        claim: new_claim,
        fence,
        start: 2,
        is_isolated: true,
        foreign_key_waited_until: 9,
        dead_letter_until: 0,
    });
    (2..5).for_each(|offset| {
        assert_eq!(writer.accept_record(&topic_partition(0), offset), RecordAcceptance::From(offset))
    });
    writer.step(WriterEvent::BatchClosed { parts: vec![part(0, 2, 5)] });
    writer.step(both());
    let effects = writer.step(both());
    assert_eq!(
        (transactions_started(&effects), records_set_aside(&effects)),
        (vec![vec![(0, 2, 5)]], vec![(0, 2), (0, 4)])
    );
    assert_eq!(stored_offsets(&writer.step(WriterEvent::Committed)), [(0, 5)]);
}

#[test]
fn foreign_key_violation_waits_once_and_then_stops_the_partition() {
    let orphan = BadRecord { reason: Reason::ForeignKey, ..bad_record(0, 2) };
    let event = || WriterEvent::Bad { records: vec![orphan.clone()] };
    let (mut writer, _) = start_batch(1, 5);
    writer.step(event());
    writer.step(event());
    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(
        removed_partitions(&effects),
        [(0, GiveUpReason::MissingParentRow { bad: orphan.clone(), read: 3 })]
    );

    let new_claim = ClaimNumber(9);
    let fence = fence(2);
    writer.step(WriterEvent::HandedOver {
        place: topic_partition(0),
        claim: new_claim,
        fence,
        start: 2,
        is_isolated: true,
        foreign_key_waited_until: 3,
        dead_letter_until: 0,
    });
    (2..5).for_each(|offset| {
        assert_eq!(writer.accept_record(&topic_partition(0), offset), RecordAcceptance::From(offset))
    });
    writer.step(WriterEvent::BatchClosed { parts: vec![part(0, 2, 5)] });
    writer.step(event());
    let effects = writer.step(event());
    assert_eq!(
        removed_partitions(&effects),
        [(0, GiveUpReason::Stopped { bad: orphan.clone(), leader_epoch: Some(0) })]
    );
}

#[test]
fn error_is_not_blamed_on_others_after_a_partition_is_released() {
    for policy in [OnBadRecord::Stop, OnBadRecord::DeadLetter, OnBadRecord::Skip] {
        // The table definitions have already been read again, and both partitions are in the running
        // transaction.
        let (mut writer, _) = start_batch_with_policy(policy, 2, 1);
        writer.step(WriterEvent::Bad { records: vec![bad_record(0, 0)] });
        writer.step(WriterEvent::Released { place: topic_partition(0), claim: claim(0), finish: false });
        let effects = writer.step(WriterEvent::UnidentifiedBadRecord { description: check_violation() });
        assert_eq!(
            (transactions_started(&effects), records_set_aside(&effects)),
            (vec![vec![(1, 0, 1)]], vec![]),
            "run again, by itself"
        );
        assert_eq!(removed_partitions(&effects), []);
        assert_eq!(stored_offsets(&writer.step(WriterEvent::Committed)), [(1, 1)]);
    }
}

/// Cases in which a wrong mapping would make every record of a topic a dead letter.
mod floods {
    use super::*;
    use crate::model::settings::BadRecordsMax;

    /// Writes `batches` batches of `size` records, of which `is_bad` selects the bad ones. Returns the
    /// offsets that were marked as bad, and where the partition stopped.
    fn write_batches(
        policy: OnBadRecord,
        limit: BadRecordsMax,
        batches: i64,
        size: i64,
        is_bad: impl Fn(i64) -> Option<Reason>,
    ) -> (Vec<i64>, Option<(i64, u64)>) {
        let mut writer = writer_with_policy(policy, 1, 0).with_bad_records_max(Some(limit));
        let mut set_aside = Vec::new();
        for nth in 0..batches {
            let from = nth * size;
            let to = from + size;
            (from..to).for_each(|offset| {
                assert_eq!(writer.accept_record(&topic_partition(0), offset), RecordAcceptance::From(offset))
            });
            let mut effects = writer.step(WriterEvent::BatchClosed { parts: vec![part(0, from, to)] });
            let records: Vec<BadRecord> = (from..to)
                .filter_map(|offset| Some(BadRecord { reason: is_bad(offset)?, ..bad_record(0, offset) }))
                .collect();
            if !records.is_empty() {
                writer.step(WriterEvent::Bad { records: records.clone() });
                effects = writer.step(WriterEvent::Bad { records });
            }
            set_aside.extend(records_set_aside(&effects).iter().map(|(_, offset)| *offset));
            let after_commit = if transactions_started(&effects).is_empty() {
                Vec::new()
            } else {
                writer.step(WriterEvent::Committed)
            };
            let reported = [effects, after_commit].concat();
            if let Some((_, GiveUpReason::TooManyBadRecords { bad, records })) =
                removed_partitions(&reported).into_iter().next()
            {
                let end = stored_offsets(&reported).last().map_or(from, |(_, offset)| *offset);
                assert_eq!(end, bad.offset, "exactly the records before the bad record must be stored");
                return (set_aside, Some((bad.offset, records)));
            }
            assert_eq!((removed_partitions(&reported), stored_offsets(&reported)), (vec![], vec![(0, to)]));
        }
        (set_aside, None)
    }

    const IN_A_ROW: BadRecordsMax = BadRecordsMax { number: 10, share: 100 };

    #[test]
    fn many_bad_records_in_a_row_for_one_reason_stop_their_partition() {
        let all = |_| Some(Reason::UnknownField);
        for policy in [OnBadRecord::DeadLetter, OnBadRecord::Skip] {
            assert_eq!(
                write_batches(policy, IN_A_ROW, 5, 100, all),
                (vec![], Some((0, 100))),
                "no record is set aside if the first batch exceeds the limit"
            );
            assert_eq!(
                write_batches(policy, IN_A_ROW, 5, 4, all),
                ((0..8).collect(), Some((8, 12))),
                "the batches before the limit was reached stay committed"
            );
        }
        let from_7 = |offset| (offset >= 7).then_some(Reason::UnknownField);
        assert_eq!(write_batches(OnBadRecord::Skip, IN_A_ROW, 5, 20, from_7), (vec![], Some((7, 13))));
    }

    #[test]
    fn partition_continues_while_bad_records_stay_below_the_limit() {
        let nine_of_ten = |offset| (offset % 10 != 3).then_some(Reason::UnknownField);
        let (set_aside, stopped) = write_batches(OnBadRecord::Skip, IN_A_ROW, 50, 7, nine_of_ten);
        assert_eq!((set_aside.len(), stopped), (315, None));
        let two_reasons =
            |offset| Some(if offset / 9 % 2 == 0 { Reason::UnknownField } else { Reason::WrongType });
        assert_eq!(
            write_batches(OnBadRecord::Skip, IN_A_ROW, 50, 7, two_reasons).1,
            None,
            "only records with the same reason count together"
        );
        let share = BadRecordsMax { number: 20, share: 80 };
        assert!(
            write_batches(OnBadRecord::Skip, share, 50, 7, nine_of_ten).1.is_some(),
            "90% bad records must exceed a limit of 80%"
        );
        let half = |offset| (offset % 2 == 0).then_some(Reason::UnknownField);
        assert_eq!(write_batches(OnBadRecord::Skip, share, 50, 7, half).1, None);
    }
}
