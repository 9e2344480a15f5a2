//! Tests of the policies that continue after a bad record.

use super::*;

/// The result of writing a batch to a simulated server: the number of transactions, and the fate of each
/// record.
#[derive(Default)]
struct SimulationResult {
    transactions: usize,
    refused: usize,
    written: Vec<(i32, i64)>,
    aside: Vec<(i32, i64, Reason)>,
    gone: Vec<(i32, GiveUpReason)>,
}

/// Writes the batch to its end. The server rejects each transaction that contains one of `bad`, without
/// naming the record.
fn serve(writer: &mut WriterState, mut effects: Vec<WriterEffect>, bad: &[(i32, i64)]) -> SimulationResult {
    let mut served = SimulationResult::default();
    loop {
        served.gone.extend(gone(&effects));
        let run = effects.into_iter().find_map(|effect| match effect {
            WriterEffect::Run { parts, .. } => Some(parts),
            _ => None,
        });
        let Some(parts) = run else { return served };
        served.transactions += 1;
        let held = |record: &crate::model::record::Record<'_>| (record.partition(), record.offset());
        if parts.iter().flat_map(Part::records).any(|record| bad.contains(&held(&record))) {
            served.refused += 1;
            effects = writer.step(WriterEvent::UnidentifiedBadRecord { description: description() });
            continue;
        }
        served.written.extend(parts.iter().flat_map(Part::records).map(|record| held(&record)));
        for (record, bad) in parts.iter().flat_map(Part::bad_records) {
            served.aside.push((record.partition(), record.offset(), bad.reason));
        }
        effects = writer.step(WriterEvent::Committed);
    }
}

fn aside(effects: &[WriterEffect]) -> Vec<(i32, i64)> {
    let parts = effects.iter().filter_map(|effect| match effect {
        WriterEffect::Run { parts, .. } => Some(parts),
        _ => None,
    });
    let bad = parts.flatten().flat_map(Part::bad_records);
    bad.map(|(record, _)| (record.partition(), record.offset())).collect()
}

#[test]
fn known_bad_records_are_set_aside_and_everything_else_runs_in_one_transaction() {
    for policy in [OnBadRecord::DeadLetter, OnBadRecord::Skip] {
        let (mut writer, _) = gathered_with(policy, 2, 5);
        let records = vec![bad(1, 4), bad(1, 0), bad(0, 2)];
        let effects = writer.step(WriterEvent::Bad { records: records.clone() });
        assert_eq!(effects.first(), Some(&WriterEffect::Reread), "the catalog is read once more");
        assert_eq!(aside(&effects), []);
        let effects = writer.step(WriterEvent::Bad { records });
        assert_eq!(runs(&effects), [[(0, 0, 5), (1, 0, 5)]]);
        assert_eq!(aside(&effects), [(0, 2), (1, 0), (1, 4)]);
        let effects = writer.step(WriterEvent::Committed);
        assert_eq!((stored(&effects), gone(&effects)), (vec![(0, 5), (1, 5)], vec![]));
        assert!(writer.is_idle());
        assert_eq!(writer.take(&place(1), 5), RecordAcceptance::From(5), "it flows on");
    }
}

#[test]
fn a_bad_record_that_cannot_be_kept_stops_its_partition_before_it_whatever_the_policy() {
    let (mut writer, _) = gathered_with(OnBadRecord::DeadLetter, 2, 5);
    let records = vec![bad(1, 1), bad(1, 4), bad(1, 3)];
    writer.step(WriterEvent::Bad { records: records.clone() });
    writer.step(WriterEvent::Bad { records });
    let unkept = || WriterEvent::DeadLetterTooLarge { records: vec![bad(1, 4), bad(1, 3)] };
    let effects = writer.step(unkept());
    assert_eq!(runs(&effects), [[(0, 0, 5), (1, 0, 5)]], "once more, on a new connection");
    let effects = writer.step(unkept());
    assert_eq!((runs(&effects), gone(&effects)), (vec![vec![(0, 0, 5), (1, 0, 3)]], vec![]));
    assert_eq!(aside(&effects), [(1, 1)], "what can be kept is");
    let effects = writer.step(WriterEvent::Committed);
    assert_eq!((stored(&effects), gone(&effects)), (vec![(0, 5), (1, 3)], vec![(1, stopped(1, 3))]));
    assert_eq!(writer.take(&place(1), 5), RecordAcceptance::Unwanted);
    assert_eq!(writer.take(&place(0), 5), RecordAcceptance::From(5), "others flow on");
}

#[test]
fn a_record_that_the_server_refuses_by_itself_is_set_aside_and_what_is_behind_it_goes_on() {
    let (mut writer, effects) = gathered_with(OnBadRecord::DeadLetter, 2, 8);
    let served = serve(&mut writer, effects, &[(1, 5)]);
    assert_eq!(served.aside, [(1, 5, Reason::Check)]);
    let expected: Vec<(i32, i64)> =
        (0..2).flat_map(|p| (0..8).map(move |o| (p, o))).filter(|at| *at != (1, 5)).collect();
    assert_eq!(served.written, expected, "in order, each once");
    assert_eq!(served.gone, []);
    assert!(writer.is_idle());
    assert!(served.transactions <= 12, "{}", served.transactions);
}

#[test]
fn bad_records_that_only_the_server_finds_cost_about_their_number_times_the_batchs_logarithm() {
    let (mut writer, effects) = gathered_with(OnBadRecord::DeadLetter, 1, 10_000);
    let bad: Vec<(i32, i64)> = (0..100).map(|nth| (0, nth * 97 + nth % 7)).collect();
    let served = serve(&mut writer, effects, &bad);
    assert_eq!(served.aside.iter().map(|(p, o, _)| (*p, *o)).collect::<Vec<_>>(), bad);
    assert_eq!(served.written.len(), 9_900);
    // 100 * log2(10,000) is 1,329.
    assert!(served.transactions < 1_700, "{} transactions, {} refused", served.transactions, served.refused);
    assert!(served.refused < 900, "{}", served.refused);
}

#[test]
fn no_failure_of_another_class_sets_a_record_aside() {
    let failed = |class| WriterEvent::RolledBack { class };
    let outages = [
        failed(Class::Transient),
        failed(Class::WrongServer),
        failed(Class::Timeout),
        WriterEvent::Withdrawn,
        WriterEvent::InDoubt,
    ];
    for outage in outages {
        let (mut writer, _) = gathered_with(OnBadRecord::DeadLetter, 1, 8);
        // The search goes on until one record stands alone, and then the server is gone.
        let mut told = Vec::new();
        for _ in 0..4 {
            told = writer.step(WriterEvent::UnidentifiedBadRecord { description: description() });
        }
        assert_eq!(runs(&told), [[(0, 0, 1)]]);
        let mut effects = writer.step(outage.clone());
        if effects.iter().any(|effect| matches!(effect, WriterEffect::Settle { .. })) {
            effects = writer.step(WriterEvent::Settled { verdicts: vec![mine(0)] });
        }
        if effects.iter().any(|effect| matches!(effect, WriterEffect::BackOff { .. })) {
            effects = writer.step(WriterEvent::BackedOff);
        }
        assert_eq!((runs(&effects), aside(&effects)), (vec![vec![(0, 0, 1)]], vec![]), "{outage:?}");
        let served = serve(&mut writer, effects, &[(0, 6)]);
        assert_eq!(served.aside, [(0, 6, Reason::Check)], "{outage:?}");
    }
}

#[test]
fn a_sick_object_or_a_stale_catalog_takes_the_partition_out_and_sets_nothing_aside() {
    for class in [Class::SickObject, Class::StaleCatalog] {
        let (mut writer, _) = gathered_with(OnBadRecord::DeadLetter, 1, 8);
        for _ in 0..4 {
            writer.step(WriterEvent::UnidentifiedBadRecord { description: description() });
        }
        let effects = writer.step(WriterEvent::RolledBack { class });
        assert_eq!((gone(&effects), runs(&effects)), (vec![(0, GiveUpReason::TableFailed)], vec![]));
        assert!(writer.is_idle());
    }
}

#[test]
fn a_part_without_anything_to_be_written_that_is_refused_is_sick() {
    let (mut writer, _) = gathered_with(OnBadRecord::DeadLetter, 1, 2);
    let records = vec![bad(0, 0), bad(0, 1)];
    writer.step(WriterEvent::Bad { records: records.clone() });
    let effects = writer.step(WriterEvent::Bad { records });
    assert_eq!(aside(&effects), [(0, 0), (0, 1)]);
    // Our own table rejects the write. The writer searches, but no record is to blame.
    writer.step(WriterEvent::UnidentifiedBadRecord { description: description() });
    let effects = writer.step(WriterEvent::UnidentifiedBadRecord { description: description() });
    assert_eq!((gone(&effects), runs(&effects)), (vec![(0, GiveUpReason::TableFailed)], vec![]));
}

#[test]
fn a_record_is_blamed_only_when_no_bad_one_runs_with_it() {
    let (mut writer, _) = gathered_with(OnBadRecord::DeadLetter, 1, 3);
    let records = vec![bad(0, 0), bad(0, 2)];
    writer.step(WriterEvent::Bad { records: records.clone() });
    writer.step(WriterEvent::Bad { records });
    let search = || WriterEvent::UnidentifiedBadRecord { description: description() };
    assert_eq!(runs(&writer.step(search())), [[(0, 0, 1)]], "the bad one before it goes first");
    assert_eq!(runs(&writer.step(WriterEvent::Committed)), [[(0, 1, 3)]]);
    assert_eq!(runs(&writer.step(search())), [[(0, 1, 2)]], "alone");
    let effects = writer.step(search());
    assert_eq!((runs(&effects), aside(&effects)), (vec![vec![(0, 1, 2)]], vec![(0, 1)]));
    assert_eq!(runs(&writer.step(WriterEvent::Committed)), [[(0, 2, 3)]]);
    assert_eq!(stored(&writer.step(WriterEvent::Committed)), [(0, 3)]);
}

#[test]
fn a_verdict_on_records_that_do_not_run_here_does_not_loop() {
    let (mut writer, _) = gathered_with(OnBadRecord::DeadLetter, 1, 2);
    let records = vec![bad(0, 1)];
    writer.step(WriterEvent::Bad { records: records.clone() });
    writer.step(WriterEvent::Bad { records: records.clone() });
    let effects = writer.step(WriterEvent::Bad { records });
    assert_eq!(
        (gone(&effects), runs(&effects)),
        (vec![(0, GiveUpReason::TableFailed)], vec![]),
        "it is set aside already"
    );
}

#[test]
fn an_orphan_waits_once_with_everything_that_was_read_and_is_set_aside_afterwards() {
    let orphan = |offset| BadRecord { reason: Reason::ForeignKey, ..bad(0, offset) };
    let both = || WriterEvent::Bad { records: vec![orphan(4), bad(0, 1), orphan(2)] };
    let (mut writer, _) = gathered_with(OnBadRecord::DeadLetter, 1, 5);
    assert_eq!(writer.take(&place(0), 8), RecordAcceptance::From(5), "read, and not in the batch");
    writer.step(both());
    let effects = writer.step(both());
    assert_eq!((runs(&effects), aside(&effects)), (vec![vec![(0, 0, 2)]], vec![(0, 1)]));
    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(gone(&effects), [(0, GiveUpReason::MissingParentRow { bad: orphan(2), read: 9 })]);

    // The wait has ended, and the referenced rows are still missing.
    let again = ClaimNumber(9);
    let fence = fence(2);
    writer.step(WriterEvent::HandedOver {
        place: place(0),
        claim: again,
        fence,
        start: 2,
        alone: true,
        waited: 9,
        dead_letter_until: 0,
    });
    (2..5).for_each(|offset| assert_eq!(writer.take(&place(0), offset), RecordAcceptance::From(offset)));
    writer.step(WriterEvent::Gathered { parts: vec![part(0, 2, 5)] });
    writer.step(both());
    let effects = writer.step(both());
    assert_eq!((runs(&effects), aside(&effects)), (vec![vec![(0, 2, 5)]], vec![(0, 2), (0, 4)]));
    assert_eq!(stored(&writer.step(WriterEvent::Committed)), [(0, 5)]);
}

#[test]
fn under_policy_stop_an_orphan_waits_by_itself_and_stops_its_partition_afterwards() {
    let orphan = BadRecord { reason: Reason::ForeignKey, ..bad(0, 2) };
    let event = || WriterEvent::Bad { records: vec![orphan.clone()] };
    let (mut writer, _) = gathered(1, 5);
    writer.step(event());
    writer.step(event());
    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(gone(&effects), [(0, GiveUpReason::MissingParentRow { bad: orphan.clone(), read: 3 })]);
    let (again, fence) = (ClaimNumber(9), fence(2));
    writer.step(WriterEvent::HandedOver {
        place: place(0),
        claim: again,
        fence,
        start: 2,
        alone: true,
        waited: 3,
        dead_letter_until: 0,
    });
    (2..5).for_each(|offset| assert_eq!(writer.take(&place(0), offset), RecordAcceptance::From(offset)));
    writer.step(WriterEvent::Gathered { parts: vec![part(0, 2, 5)] });
    writer.step(event());
    let effects = writer.step(event());
    assert_eq!(gone(&effects), [(0, GiveUpReason::Stopped { bad: orphan.clone(), leader_epoch: Some(0) })]);
}

#[test]
fn a_refusal_that_a_partition_which_left_may_have_caused_blames_no_other() {
    for policy in [OnBadRecord::Stop, OnBadRecord::DeadLetter, OnBadRecord::Skip] {
        // The table definitions have already been read again, and both partitions are in the running
        // transaction.
        let (mut writer, _) = gathered_with(policy, 2, 1);
        writer.step(WriterEvent::Bad { records: vec![bad(0, 0)] });
        writer.step(WriterEvent::Released { place: place(0), claim: claim(0), finish: false });
        let effects = writer.step(WriterEvent::UnidentifiedBadRecord { description: description() });
        assert_eq!(
            (runs(&effects), aside(&effects)),
            (vec![vec![(1, 0, 1)]], vec![]),
            "run again, by itself"
        );
        assert_eq!(gone(&effects), []);
        assert_eq!(stored(&writer.step(WriterEvent::Committed)), [(1, 1)]);
    }
}

/// Cases in which a wrong mapping would make every record of a topic a dead letter.
mod reports {
    use super::*;
    use crate::model::settings::BadRecordsMax;

    /// Writes `batches` batches of `each` records, of which `is_bad` selects the bad ones. Returns the
    /// offsets that were marked as bad, and where the partition stopped.
    fn flood(
        policy: OnBadRecord,
        limit: BadRecordsMax,
        batches: i64,
        each: i64,
        is_bad: impl Fn(i64) -> Option<Reason>,
    ) -> (Vec<i64>, Option<(i64, u64)>) {
        let mut writer = writer_with(policy, 1, 0).stopping_at(Some(limit));
        let mut set_aside = Vec::new();
        for nth in 0..batches {
            let (from, to) = (nth * each, (nth + 1) * each);
            (from..to).for_each(|offset| {
                assert_eq!(writer.take(&place(0), offset), RecordAcceptance::From(offset))
            });
            let mut effects = writer.step(WriterEvent::Gathered { parts: vec![part(0, from, to)] });
            let records: Vec<BadRecord> = (from..to)
                .filter_map(|offset| Some(BadRecord { reason: is_bad(offset)?, ..bad(0, offset) }))
                .collect();
            if !records.is_empty() {
                writer.step(WriterEvent::Bad { records: records.clone() });
                effects = writer.step(WriterEvent::Bad { records });
            }
            set_aside.extend(aside(&effects).iter().map(|(_, offset)| *offset));
            let landed =
                if runs(&effects).is_empty() { Vec::new() } else { writer.step(WriterEvent::Committed) };
            let told = [effects, landed].concat();
            if let Some((_, GiveUpReason::TooManyBadRecords { bad, records })) =
                gone(&told).into_iter().next()
            {
                let end = stored(&told).last().map_or(from, |(_, offset)| *offset);
                assert_eq!(end, bad.offset, "everything before it is stored, and nothing else");
                return (set_aside, Some((bad.offset, records)));
            }
            assert_eq!((gone(&told), stored(&told)), (vec![], vec![(0, to)]));
        }
        (set_aside, None)
    }

    const IN_A_ROW: BadRecordsMax = BadRecordsMax { number: 10, share: 100 };

    #[test]
    fn many_bad_records_in_a_row_for_one_reason_stop_their_partition() {
        let all = |_| Some(Reason::UnknownField);
        for policy in [OnBadRecord::DeadLetter, OnBadRecord::Skip] {
            assert_eq!(
                flood(policy, IN_A_ROW, 5, 100, all),
                (vec![], Some((0, 100))),
                "in one batch: none is set aside"
            );
            assert_eq!(
                flood(policy, IN_A_ROW, 5, 4, all),
                ((0..8).collect(), Some((8, 12))),
                "what was stored is stored"
            );
        }
        let from_7 = |offset| (offset >= 7).then_some(Reason::UnknownField);
        assert_eq!(flood(OnBadRecord::Skip, IN_A_ROW, 5, 20, from_7), (vec![], Some((7, 13))));
    }

    #[test]
    fn a_partition_on_which_good_records_arrive_as_well_goes_on() {
        let nine_of_ten = |offset| (offset % 10 != 3).then_some(Reason::UnknownField);
        let (set_aside, stopped) = flood(OnBadRecord::Skip, IN_A_ROW, 50, 7, nine_of_ten);
        assert_eq!((set_aside.len(), stopped), (315, None));
        let two_reasons =
            |offset| Some(if offset / 9 % 2 == 0 { Reason::UnknownField } else { Reason::WrongType });
        assert_eq!(flood(OnBadRecord::Skip, IN_A_ROW, 50, 7, two_reasons).1, None, "for one reason");
        let share = BadRecordsMax { number: 20, share: 80 };
        assert!(
            flood(OnBadRecord::Skip, share, 50, 7, nine_of_ten).1.is_some(),
            "a share may be less than all"
        );
        let half = |offset| (offset % 2 == 0).then_some(Reason::UnknownField);
        assert_eq!(flood(OnBadRecord::Skip, share, 50, 7, half).1, None);
    }
}
