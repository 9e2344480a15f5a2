//! Tests how the writer's state machine responds to each event.

mod bad;
mod locks;
mod random;
mod rejections;
mod support;
mod suspect;

use self::support::*;
use super::*;
use crate::model::error::Reason;

#[test]
fn records_are_accepted_only_in_order_for_held_partitions() {
    let mut writer = writer_with_records(1, 3);
    assert_eq!(writer.accept_record(&topic_partition(0), 2), RecordAcceptance::AlreadyRead);
    assert_eq!(writer.accept_record(&topic_partition(0), 9), RecordAcceptance::From(3));
    assert_eq!(writer.accept_record(&topic_partition(7), 0), RecordAcceptance::Unwanted);
    assert_eq!(writer.advance_to_end(&topic_partition(0), 10), RecordAcceptance::AlreadyRead);
    assert_eq!(writer.advance_to_end(&topic_partition(0), 12), RecordAcceptance::From(10));

    writer.step(WriterEvent::Broken {
        place: topic_partition(0),
        reason: ReadInterruption::Error(String::new()),
    });
    assert_eq!(writer.accept_record(&topic_partition(0), 12), RecordAcceptance::Unwanted);
}

#[test]
fn end_of_partition_never_skips_unaccepted_records() {
    // Records from offset 3 on follow a queue error. They are not accepted, and are read again when the
    // partition returns.
    let mut broken = writer_with_records(1, 3);
    broken.step(WriterEvent::Broken {
        place: topic_partition(0),
        reason: ReadInterruption::Error(String::new()),
    });
    assert_eq!(broken.accept_record(&topic_partition(0), 3), RecordAcceptance::Unwanted);
    assert_eq!(broken.advance_to_end(&topic_partition(0), 10), RecordAcceptance::Unwanted);

    // The end of the partition extends the slice that holds the accepted records.
    let mut queued = writer_with_records(1, 3);
    assert_eq!(queued.advance_to_end(&topic_partition(0), 10), RecordAcceptance::From(3));
    assert_eq!(queued.accept_record(&topic_partition(0), 5), RecordAcceptance::AlreadyRead);
}

#[test]
fn records_before_a_read_error_are_stored_first() {
    let (mut writer, _) = start_batch(2, 2);
    assert_eq!(
        writer.accept_record(&topic_partition(0), 2),
        RecordAcceptance::From(2),
        "this record is accepted but is not in a batch yet"
    );

    let broken = |reason| WriterEvent::Broken { place: topic_partition(0), reason };
    assert_eq!(writer.step(broken(ReadInterruption::Error(String::new()))), []);
    assert_eq!(removed_partitions(&writer.step(WriterEvent::Committed)), []);

    writer.step(WriterEvent::BatchClosed { parts: vec![part(0, 2, 3)] });
    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(
        (stored_offsets(&effects), removed_partitions(&effects)),
        (vec![(0, 3)], vec![(0, GiveUpReason::Broken(ReadInterruption::Error(String::new())))])
    );

    let (mut writer, _) = start_batch(1, 2);
    let effects = writer.step(broken(ReadInterruption::Truncated { intact: Some(4) }));
    assert_eq!(
        removed_partitions(&effects),
        [(0, GiveUpReason::Broken(ReadInterruption::Truncated { intact: Some(4) }))],
        "records from a truncated log must be dropped"
    );
    assert_eq!(
        removed_partitions(&writer.step(WriterEvent::Committed)),
        [],
        "the removal must be reported only once"
    );
}

#[test]
fn part_that_leaves_a_gap_is_never_written() {
    let (mut writer, _) = start_batch(2, 10);
    writer.step(WriterEvent::Committed);
    for partition in 0..2 {
        assert_eq!(writer.accept_record(&topic_partition(partition), 29), RecordAcceptance::From(10));
    }

    // Records 10 to 19 of partition 0 were accepted but are missing from the batch.
    let effects = writer.step(WriterEvent::BatchClosed { parts: vec![part(0, 20, 30), part(1, 10, 30)] });
    assert_eq!(
        removed_partitions(&effects),
        [(0, GiveUpReason::Broken(ReadInterruption::Missing { from: 10, to: 20 }))]
    );

    let run = effects.iter().find_map(|effect| match effect {
        WriterEffect::Run { parts, .. } => Some(parts.clone()),
        _ => None,
    });
    assert_eq!(run, Some(vec![part(1, 10, 30)]), "the other partition must still be written");
    assert_eq!(writer.accept_record(&topic_partition(0), 30), RecordAcceptance::Unwanted);

    writer.step(WriterEvent::Committed);
    let effects = writer.step(WriterEvent::BatchClosed { parts: vec![part(0, 30, 40)] });
    assert_eq!(effects, [], "nothing after the gap may be written");
}

#[test]
fn one_transaction_stores_the_offsets_of_all_partitions() {
    let (mut writer, effects) = start_batch(3, 2);
    assert_eq!(transactions_started(&effects), [[(0, 0, 2), (1, 0, 2), (2, 0, 2)]]);

    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(stored_offsets(&effects), [(0, 2), (1, 2), (2, 2)]);
    assert!(writer.is_idle());
}

#[test]
fn fenced_partition_is_removed_and_the_rest_is_retried() {
    let (mut writer, _) = start_batch(3, 2);

    let effects = writer.step(WriterEvent::NotMine { matched: vec![true, false, true] });
    assert_eq!(removed_partitions(&effects), [(1, GiveUpReason::NotMine)]);
    assert_eq!(transactions_started(&effects), [[(0, 0, 2), (2, 0, 2)]]);
    assert_eq!(writer.accept_record(&topic_partition(1), 2), RecordAcceptance::Unwanted);
}

#[test]
fn locked_partition_is_removed_and_a_freed_lock_is_retried() {
    let (mut writer, _) = start_batch(3, 2);

    let effects = writer.step(WriterEvent::Contended { locked: vec![topic_partition(2)] });
    assert_eq!(removed_partitions(&effects), [(2, GiveUpReason::Contended)]);
    assert_eq!(transactions_started(&effects), [[(0, 0, 2), (1, 0, 2)]]);

    let effects = writer.step(WriterEvent::Contended { locked: vec![] });
    assert_eq!(effects, [WriterEffect::BackOff { attempts: 1 }]);
}

#[test]
fn transient_failure_retries_the_same_parts_after_a_backoff() {
    let (mut writer, first) = start_batch(2, 2);

    for attempts in 1..4 {
        let effects = writer.step(WriterEvent::RolledBack { class: Class::Transient });
        assert_eq!(effects, [WriterEffect::BackOff { attempts }]);
        let again = writer.step(WriterEvent::BackedOff);
        assert_eq!(again, first);
    }
}

#[test]
fn commit_in_doubt_is_resolved_before_any_other_write() {
    let table = [
        // Each case gives the results for partitions 0 and 1, then the expected stored offsets, removed
        // partitions and retries.
        (still_owned_at(2), still_owned_at(2), vec![(0, 2), (1, 2)], vec![], vec![]),
        (still_owned_at(0), still_owned_at(0), vec![], vec![], vec![vec![(0, 0, 2), (1, 0, 2)]]),
        (Settled::Fenced, still_owned_at(2), vec![(1, 2)], vec![(0, GiveUpReason::NotMine)], vec![]),
        (Settled::Fenced, still_owned_at(0), vec![], vec![(0, GiveUpReason::NotMine)], vec![vec![(1, 0, 2)]]),
        (
            Settled::Fenced,
            Settled::Fenced,
            vec![],
            vec![(0, GiveUpReason::NotMine), (1, GiveUpReason::NotMine)],
            vec![],
        ),
        // The partitions disagree, so neither is trusted.
        (
            still_owned_at(2),
            still_owned_at(0),
            vec![],
            vec![
                (0, GiveUpReason::UnexpectedOffset { found: 2 }),
                (1, GiveUpReason::UnexpectedOffset { found: 0 }),
            ],
            vec![],
        ),
        (
            still_owned_at(7),
            still_owned_at(7),
            vec![],
            vec![
                (0, GiveUpReason::UnexpectedOffset { found: 7 }),
                (1, GiveUpReason::UnexpectedOffset { found: 7 }),
            ],
            vec![],
        ),
        (
            still_owned_at(-1),
            still_owned_at(-1),
            vec![],
            vec![(0, GiveUpReason::Rewound { found: -1 }), (1, GiveUpReason::Rewound { found: -1 })],
            vec![],
        ),
        // A failover lost an earlier transaction of one partition. The other is still at its start offset.
        (
            still_owned_at(-1),
            still_owned_at(0),
            vec![],
            vec![(0, GiveUpReason::Rewound { found: -1 })],
            vec![vec![(1, 0, 2)]],
        ),
    ];
    let verdicts = [
        SettleOutcome::Applied,
        SettleOutcome::NotApplied,
        SettleOutcome::Applied,
        SettleOutcome::NotApplied,
        SettleOutcome::Fenced,
        SettleOutcome::Rewound,
        SettleOutcome::Rewound,
        SettleOutcome::Rewound,
        SettleOutcome::Rewound,
    ];
    assert_eq!(table.len(), verdicts.len());

    for ((first, second, expected_stored, expected_removed, expected_transactions), verdict) in
        table.into_iter().zip(verdicts)
    {
        let (mut writer, _) = start_batch(2, 2);
        let effects = writer.step(WriterEvent::InDoubt);
        assert!(
            matches!(effects.as_slice(), [WriterEffect::Settle { steps }] if steps.len() == 2),
            "{effects:?}"
        );
        let effects = writer.step(WriterEvent::Settled { verdicts: vec![first, second] });
        assert_eq!(stored_offsets(&effects), expected_stored, "{first:?} {second:?}");
        assert_eq!(removed_partitions(&effects), expected_removed, "{first:?} {second:?}");
        assert_eq!(transactions_started(&effects), expected_transactions, "{first:?} {second:?}");
        assert!(effects.contains(&WriterEffect::Verdict(verdict)), "{first:?} {second:?}: {effects:?}");
    }
}

#[test]
fn resolution_is_reported_even_after_the_partition_is_released() {
    for (found, verdict) in [
        (still_owned_at(2), SettleOutcome::Applied),
        (still_owned_at(0), SettleOutcome::NotApplied),
        (still_owned_at(-1), SettleOutcome::Rewound),
        (Settled::Fenced, SettleOutcome::Fenced),
    ] {
        let (mut writer, _) = start_batch(1, 2);
        writer.step(WriterEvent::InDoubt);
        writer.step(WriterEvent::Released { place: topic_partition(0), claim: claim(0), finish: false });
        assert_eq!(
            writer.step(WriterEvent::Settled { verdicts: vec![found] }),
            [WriterEffect::Verdict(verdict)]
        );
        assert!(writer.is_idle());
    }
}

#[test]
fn failed_resolution_is_retried_and_its_new_fence_is_used() {
    let (mut writer, _) = start_batch(1, 2);
    writer.step(WriterEvent::InDoubt);
    assert_eq!(writer.step(WriterEvent::SettleFailed), [WriterEffect::BackOff { attempts: 1 }]);
    assert!(matches!(writer.step(WriterEvent::BackedOff).as_slice(), [WriterEffect::Settle { .. }]));

    let effects = writer.step(WriterEvent::Settled { verdicts: vec![still_owned_at(0)] });
    let refenced = WriterReport::Refenced { place: topic_partition(0), claim: claim(0), fence: fence(2) };
    assert!(effects.contains(&WriterEffect::Report(refenced)), "{effects:?}");
    let [.., WriterEffect::Run { steps, .. }] = effects.as_slice() else { panic!("{effects:?}") };
    assert_eq!(steps[0].fence, fence(2));

    writer.step(WriterEvent::Committed);
    writer.accept_record(&topic_partition(0), 2);
    let effects = writer.step(WriterEvent::BatchClosed { parts: vec![part(0, 2, 3)] });
    let [WriterEffect::Run { steps, .. }] = effects.as_slice() else { panic!("{effects:?}") };
    assert_eq!(steps[0].fence, fence(2));
}

#[test]
fn batch_is_split_after_three_commits_that_were_not_applied() {
    let (mut writer, _) = start_batch(2, 2);

    for _ in 0..2 {
        writer.step(WriterEvent::InDoubt);
        let effects =
            writer.step(WriterEvent::Settled { verdicts: vec![still_owned_at(0), still_owned_at(0)] });
        assert_eq!(transactions_started(&effects), [[(0, 0, 2), (1, 0, 2)]]);
    }
    writer.step(WriterEvent::InDoubt);
    let effects = writer.step(WriterEvent::Settled { verdicts: vec![still_owned_at(0), still_owned_at(0)] });
    assert_eq!(transactions_started(&effects), [[(0, 0, 2)]]);
}

#[test]
fn repeated_timeouts_halve_the_batch_down_to_one_record() {
    let (mut writer, _) = start_batch(1, 4);
    let mut time_out = || {
        let effects = writer.step(WriterEvent::RolledBack { class: Class::Timeout });
        assert!(matches!(effects.as_slice(), [WriterEffect::BackOff { .. }]), "{effects:?}");
        transactions_started(&writer.step(WriterEvent::BackedOff))
    };
    assert_eq!(time_out(), [[(0, 0, 4)]], "a single timeout must not split the batch");
    assert_eq!(time_out(), [[(0, 0, 2)]]);
    assert_eq!(time_out(), [[(0, 0, 1)]]);
    assert_eq!(time_out(), [[(0, 0, 1)]], "a single record cannot be split");
    assert_eq!(transactions_started(&writer.step(WriterEvent::Committed)), [[(0, 1, 2)]]);
    assert_eq!(transactions_started(&writer.step(WriterEvent::Committed)), [[(0, 2, 4)]]);
    assert_eq!(stored_offsets(&writer.step(WriterEvent::Committed)), [(0, 4)]);
    assert!(writer.is_idle());
}

#[test]
fn bad_record_stops_only_its_own_partition() {
    let (mut writer, _) = start_batch(2, 5);

    // The catalog is read once more before a record is called bad.
    let effects = writer.step(WriterEvent::Bad { records: vec![bad_record(1, 3)] });
    assert_eq!(effects.first(), Some(&WriterEffect::ReopenSink));

    let effects = writer.step(WriterEvent::Bad { records: vec![bad_record(1, 4), bad_record(1, 3)] });
    assert_eq!(transactions_started(&effects), [[(0, 0, 5), (1, 0, 3)]]);

    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(stored_offsets(&effects), [(0, 5), (1, 3)]);
    assert_eq!(removed_partitions(&effects), [(1, stopped_at(1, 3))]);
    assert_eq!(writer.accept_record(&topic_partition(1), 5), RecordAcceptance::Unwanted);
}

#[test]
fn unidentified_bad_record_is_found_by_committing_prefixes() {
    let (mut writer, first) = start_batch(1, 8);
    writer.step(WriterEvent::UnidentifiedBadRecord { description: check_violation() });
    let mut latest_transactions = transactions_started(&first);
    let mut committed = 0;
    let mut transactions = 0;

    // The server rejects every transaction that contains offset 5.
    loop {
        let (_, from, to) = latest_transactions.last().unwrap()[0];
        assert_eq!(from, committed, "each transaction must begin at the committed offset");
        let event = if (from..to).contains(&5) {
            WriterEvent::UnidentifiedBadRecord { description: check_violation() }
        } else {
            WriterEvent::Committed
        };
        if matches!(event, WriterEvent::Committed) {
            committed = to;
        }
        let effects = writer.step(event);
        transactions += 1;
        if let [(0, GiveUpReason::Stopped { bad: found, .. })] = removed_partitions(&effects).as_slice() {
            assert_eq!((found.offset, found.reason), (5, Reason::Check));
            break;
        }
        latest_transactions = transactions_started(&effects);
    }
    assert_eq!(committed, 5);
    assert!(transactions <= 8, "{transactions}");
    assert!(writer.is_idle());
}

#[test]
fn batch_is_split_until_the_failing_partition_is_isolated() {
    let (mut writer, _) = start_batch(4, 1);

    let effects = writer.step(WriterEvent::RolledBack { class: Class::SickObject });
    assert_eq!(transactions_started(&effects), [[(0, 0, 1), (1, 0, 1)]]);

    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(transactions_started(&effects), [[(2, 0, 1), (3, 0, 1)]]);

    let effects = writer.step(WriterEvent::RolledBack { class: Class::SickObject });
    assert_eq!(transactions_started(&effects), [[(2, 0, 1)]]);

    let effects = writer.step(WriterEvent::RolledBack { class: Class::SickObject });
    assert_eq!(removed_partitions(&effects), [(2, GiveUpReason::TableFailed)]);
    assert_eq!(transactions_started(&effects), [[(3, 0, 1)]]);

    writer.step(WriterEvent::Committed);
    assert!(writer.is_idle());
}

#[test]
fn release_is_acknowledged_only_after_the_transaction_ends() {
    let (mut writer, _) = start_batch(2, 2);
    let release = |finish| WriterEvent::Released { place: topic_partition(0), claim: claim(0), finish };
    let effects = writer.clone().step(release(true));
    assert!(
        !effects.contains(&WriterEffect::Withdraw) && !release_is_acknowledged(&effects, 0),
        "{effects:?}"
    );

    let effects = writer.step(release(false));
    assert!(
        effects.contains(&WriterEffect::Withdraw) && !release_is_acknowledged(&effects, 0),
        "{effects:?}"
    );

    let mut committed = writer.clone();
    let effects = writer.step(WriterEvent::Withdrawn);
    assert!(release_is_acknowledged(&effects, 0), "{effects:?}");
    assert_eq!(
        transactions_started(&effects),
        [[(1, 0, 2)]],
        "the transaction must be retried without the released partition"
    );

    // COMMIT had already been sent, so it counts for both partitions.
    let effects = committed.step(WriterEvent::Committed);
    assert!(
        release_is_acknowledged(&effects, 0) && stored_offsets(&effects) == [(0, 2), (1, 2)],
        "{effects:?}"
    );
    assert!(committed.is_idle());
}

#[test]
fn a_release_outside_a_transaction_is_acknowledged_at_once() {
    let release = WriterEvent::Released { place: topic_partition(0), claim: claim(0), finish: false };
    let (mut waiting, _) = start_batch(1, 2);
    waiting.step(WriterEvent::RolledBack { class: Class::Transient });
    assert!(release_is_acknowledged(&waiting.step(release.clone()), 0));
    assert_eq!(waiting.step(WriterEvent::BackedOff), []);
    assert!(waiting.is_idle());

    // The commit is in doubt, and the next owner's claim finds out its outcome.
    let (mut in_doubt, _) = start_batch(2, 2);
    in_doubt.step(WriterEvent::InDoubt);
    assert!(release_is_acknowledged(&in_doubt.step(release.clone()), 0));

    let effects =
        in_doubt.step(WriterEvent::Settled { verdicts: vec![still_owned_at(0), still_owned_at(2)] });
    assert_eq!(stored_offsets(&effects), [(1, 2)], "the result for the released partition must be ignored");

    let mut idle = writer_with_records(1, 1);
    let effects = idle.step(release);
    assert!(
        release_is_acknowledged(&effects, 0)
            && effects.contains(&WriterEffect::Discard { place: topic_partition(0) })
    );
}

#[test]
fn outcome_of_an_earlier_claim_does_not_affect_a_new_claim() {
    let (mut writer, _) = start_batch(1, 2);
    writer.step(WriterEvent::Released { place: topic_partition(0), claim: claim(0), finish: false });
    let again = ClaimNumber(9);
    writer.step(WriterEvent::HandedOver {
        place: topic_partition(0),
        claim: again,
        fence: fence(5),
        start: 0,
        is_isolated: false,
        foreign_key_waited_until: 0,
        dead_letter_until: 0,
    });
    let effects = writer.step(WriterEvent::NotMine { matched: vec![false] });
    assert_eq!(removed_partitions(&effects), [], "the outcome belongs to the released claim");
    assert_eq!(writer.accept_record(&topic_partition(0), 0), RecordAcceptance::From(0));

    let effects = writer.step(WriterEvent::BatchClosed { parts: vec![part(0, 0, 1)] });
    let [WriterEffect::Run { steps, .. }] = effects.as_slice() else { panic!("{effects:?}") };
    assert_eq!(steps[0].fence, fence(5));
}
