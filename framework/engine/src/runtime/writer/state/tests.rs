//! Tests of the state machine's response to each event.

mod locks;
mod random;
mod rejections;
mod suspect;

use std::sync::Arc;

use uuid::Uuid;

use super::*;
use crate::model::batch::SliceBuilder;
use crate::model::error::{BadRecord, Reason};

fn place(partition: i32) -> TopicPartition {
    TopicPartition::new("t", partition)
}

fn fence(epoch: i64) -> Fence {
    Fence { epoch, token: Uuid::from_u128(epoch as u128) }
}

/// Builds a part with a record at every offset in `from..to`.
fn part(partition: i32, from: i64, to: i64) -> Part {
    let mut builder = SliceBuilder::new(place(partition), from);
    for offset in from..to {
        builder.push(offset, Some(offset), Some(0), None, Some(b"v"), []);
    }
    Part::whole(Arc::new(builder.build()))
}

/// Builds a writer that holds the partitions from offset 0 and has accepted `records` records of each.
fn writer(partitions: i32, records: i64) -> WriterState {
    writer_with(OnBadRecord::Stop, partitions, records)
}

fn writer_with(policy: OnBadRecord, partitions: i32, records: i64) -> WriterState {
    let mut writer = WriterState::new(policy);
    for partition in 0..partitions {
        let claim = ClaimNumber(partition as u64 + 1);
        writer.step(WriterEvent::HandedOver {
            place: place(partition),
            claim,
            fence: fence(1),
            start: 0,
            alone: false,
            waited: 0,
            dead_letter_until: 0,
        });
        for offset in 0..records {
            assert_eq!(writer.take(&place(partition), offset), RecordAcceptance::From(offset));
        }
    }
    writer
}

fn gathered(partitions: i32, records: i64) -> (WriterState, Vec<WriterEffect>) {
    gathered_with(OnBadRecord::Stop, partitions, records)
}

fn gathered_with(policy: OnBadRecord, partitions: i32, records: i64) -> (WriterState, Vec<WriterEffect>) {
    let mut writer = writer_with(policy, partitions, records);
    let parts = (0..partitions).map(|partition| part(partition, 0, records)).collect();
    let effects = writer.step(WriterEvent::Gathered { parts });
    (writer, effects)
}

fn claim(partition: i32) -> ClaimNumber {
    ClaimNumber(partition as u64 + 1)
}

fn bad(partition: i32, offset: i64) -> BadRecord {
    BadRecord {
        place: place(partition),
        offset,
        reason: Reason::Rejected,
        message: "no".into(),
        sql_state: None,
        table: None,
        column: None,
    }
}

/// The records in these tests have leader epoch 0.
fn stopped(partition: i32, offset: i64) -> GiveUpReason {
    GiveUpReason::Stopped { bad: bad(partition, offset), leader_epoch: Some(0) }
}

fn description() -> DataErrorDescription {
    describing(Reason::Check)
}

fn describing(reason: Reason) -> DataErrorDescription {
    let (message, sql_state) = ("check".into(), Some("23514".into()));
    DataErrorDescription { reason, message, sql_state, table: Some("t".into()), column: None }
}

/// Returns the intervals of every transaction that the effects start, in order.
fn runs(effects: &[WriterEffect]) -> Vec<Vec<(i32, i64, i64)>> {
    let interval = |part: &Part| (part.topic_partition().partition, part.interval().from, part.interval().to);
    effects
        .iter()
        .filter_map(|effect| match effect {
            WriterEffect::Run { parts, .. } => Some(parts.iter().map(interval).collect()),
            _ => None,
        })
        .collect()
}

fn gone(effects: &[WriterEffect]) -> Vec<(i32, GiveUpReason)> {
    effects
        .iter()
        .filter_map(|effect| match effect {
            WriterEffect::Report(WriterReport::Gone { place, why, .. }) => {
                Some((place.partition, why.clone()))
            }
            _ => None,
        })
        .collect()
}

fn stored(effects: &[WriterEffect]) -> Vec<(i32, i64)> {
    effects
        .iter()
        .filter_map(|effect| match effect {
            WriterEffect::Report(WriterReport::Stored { place, offset, .. }) => {
                Some((place.partition, *offset))
            }
            _ => None,
        })
        .collect()
}

fn acknowledged(effects: &[WriterEffect], partition: i32) -> bool {
    let expected = WriterEffect::AcknowledgeRelease { place: place(partition), claim: claim(partition) };
    effects.contains(&expected)
}

#[test]
fn records_are_taken_only_at_or_above_the_next_offset_of_a_partition_that_is_here() {
    let mut writer = writer(1, 3);
    assert_eq!(writer.take(&place(0), 2), RecordAcceptance::Below);
    assert_eq!(writer.take(&place(0), 9), RecordAcceptance::From(3));
    assert_eq!(writer.take(&place(7), 0), RecordAcceptance::Unwanted);
    assert_eq!(writer.pass(&place(0), 10), RecordAcceptance::Below);
    assert_eq!(writer.pass(&place(0), 12), RecordAcceptance::From(10));
    writer.step(WriterEvent::Broken { place: place(0), why: ReadInterruption::Error });
    assert_eq!(writer.take(&place(0), 12), RecordAcceptance::Unwanted);
}

#[test]
fn an_end_of_partition_never_passes_over_records_that_were_not_taken() {
    // Records from offset 3 on follow a queue error. They are not accepted, and are read again when the
    // partition returns.
    let mut broken = writer(1, 3);
    broken.step(WriterEvent::Broken { place: place(0), why: ReadInterruption::Error });
    assert_eq!(broken.take(&place(0), 3), RecordAcceptance::Unwanted);
    assert_eq!(broken.pass(&place(0), 10), RecordAcceptance::Unwanted);
    // The end of the partition extends the slice that holds the accepted records.
    let mut queued = writer(1, 3);
    assert_eq!(queued.pass(&place(0), 10), RecordAcceptance::From(3));
    assert_eq!(queued.take(&place(0), 5), RecordAcceptance::Below);
}

#[test]
fn records_before_a_damaged_batch_are_stored_before_its_partition_leaves() {
    let (mut writer, _) = gathered(2, 2);
    assert_eq!(writer.take(&place(0), 2), RecordAcceptance::From(2), "taken, and not yet gathered");
    let broken = |why| WriterEvent::Broken { place: place(0), why };
    assert_eq!(writer.step(broken(ReadInterruption::Error)), []);
    assert_eq!(gone(&writer.step(WriterEvent::Committed)), []);
    writer.step(WriterEvent::Gathered { parts: vec![part(0, 2, 3)] });
    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(
        (stored(&effects), gone(&effects)),
        (vec![(0, 3)], vec![(0, GiveUpReason::Broken(ReadInterruption::Error))])
    );

    let (mut writer, _) = gathered(1, 2);
    let effects = writer.step(broken(ReadInterruption::Truncated { intact: Some(4) }));
    assert_eq!(
        gone(&effects),
        [(0, GiveUpReason::Broken(ReadInterruption::Truncated { intact: Some(4) }))],
        "what was read of another log is dropped"
    );
    assert_eq!(gone(&writer.step(WriterEvent::Committed)), [], "once");
}

#[test]
fn c111_nothing_is_run_that_does_not_follow_what_was_gathered_before() {
    let (mut writer, _) = gathered(2, 10);
    writer.step(WriterEvent::Committed);
    for partition in 0..2 {
        assert_eq!(writer.take(&place(partition), 29), RecordAcceptance::From(10));
    }
    // Records 10 to 19 of partition 0 were accepted but are missing from the batch.
    let effects = writer.step(WriterEvent::Gathered { parts: vec![part(0, 20, 30), part(1, 10, 30)] });
    assert_eq!(gone(&effects), [(0, GiveUpReason::Broken(ReadInterruption::Missing { from: 10, to: 20 }))]);
    let run = effects.iter().find_map(|effect| match effect {
        WriterEffect::Run { parts, .. } => Some(parts.clone()),
        _ => None,
    });
    assert_eq!(run, Some(vec![part(1, 10, 30)]), "the other one flows on");
    assert_eq!(writer.take(&place(0), 30), RecordAcceptance::Unwanted);
    writer.step(WriterEvent::Committed);
    let effects = writer.step(WriterEvent::Gathered { parts: vec![part(0, 30, 40)] });
    assert_eq!(effects, [], "nothing behind the gap is written");
}

#[test]
fn one_run_carries_all_partitions_and_a_commit_stores_each() {
    let (mut writer, effects) = gathered(3, 2);
    assert_eq!(runs(&effects), [[(0, 0, 2), (1, 0, 2), (2, 0, 2)]]);
    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(stored(&effects), [(0, 2), (1, 2), (2, 2)]);
    assert!(writer.is_idle());
}

#[test]
fn a_partition_that_is_not_mine_leaves_and_the_rest_runs_again_as_a_new_transaction() {
    let (mut writer, _) = gathered(3, 2);
    let effects = writer.step(WriterEvent::NotMine { matched: vec![true, false, true] });
    assert_eq!(gone(&effects), [(1, GiveUpReason::NotMine)]);
    assert_eq!(runs(&effects), [[(0, 0, 2), (2, 0, 2)]]);
    assert_eq!(writer.take(&place(1), 2), RecordAcceptance::Unwanted);
}

#[test]
fn a_contended_partition_leaves_and_a_lock_that_is_free_by_now_is_tried_again() {
    let (mut writer, _) = gathered(3, 2);
    let effects = writer.step(WriterEvent::Contended { locked: vec![place(2)] });
    assert_eq!(gone(&effects), [(2, GiveUpReason::Contended)]);
    assert_eq!(runs(&effects), [[(0, 0, 2), (1, 0, 2)]]);
    let effects = writer.step(WriterEvent::Contended { locked: vec![] });
    assert_eq!(effects, [WriterEffect::BackOff { attempts: 1 }]);
}

#[test]
fn transient_failures_wait_and_run_the_identical_parts() {
    let (mut writer, first) = gathered(2, 2);
    for attempts in 1..4 {
        let effects = writer.step(WriterEvent::RolledBack { class: Class::Transient });
        assert_eq!(effects, [WriterEffect::BackOff { attempts }]);
        let again = writer.step(WriterEvent::BackedOff);
        assert_eq!(again, first);
    }
}

#[test]
fn in_doubt_is_settled_before_anything_runs_and_the_parts_still_mine_decide() {
    let table = [
        // Each case gives the results for partitions 0 and 1, then the expected commits, departures and
        // retries.
        (mine(2), mine(2), vec![(0, 2), (1, 2)], vec![], vec![]),
        (mine(0), mine(0), vec![], vec![], vec![vec![(0, 0, 2), (1, 0, 2)]]),
        (Settled::Fenced, mine(2), vec![(1, 2)], vec![(0, GiveUpReason::NotMine)], vec![]),
        (Settled::Fenced, mine(0), vec![], vec![(0, GiveUpReason::NotMine)], vec![vec![(1, 0, 2)]]),
        (
            Settled::Fenced,
            Settled::Fenced,
            vec![],
            vec![(0, GiveUpReason::NotMine), (1, GiveUpReason::NotMine)],
            vec![],
        ),
        // The partitions disagree, so neither is trusted.
        (
            mine(2),
            mine(0),
            vec![],
            vec![
                (0, GiveUpReason::UnexpectedOffset { found: 2 }),
                (1, GiveUpReason::UnexpectedOffset { found: 0 }),
            ],
            vec![],
        ),
        (
            mine(7),
            mine(7),
            vec![],
            vec![
                (0, GiveUpReason::UnexpectedOffset { found: 7 }),
                (1, GiveUpReason::UnexpectedOffset { found: 7 }),
            ],
            vec![],
        ),
        (
            mine(-1),
            mine(-1),
            vec![],
            vec![(0, GiveUpReason::Rewound { found: -1 }), (1, GiveUpReason::Rewound { found: -1 })],
            vec![],
        ),
        // A failover lost an earlier transaction of one partition. The other is still at its start offset.
        (mine(-1), mine(0), vec![], vec![(0, GiveUpReason::Rewound { found: -1 })], vec![vec![(1, 0, 2)]]),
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
    for ((first, second, expect_stored, expect_gone, expect_runs), verdict) in table.into_iter().zip(verdicts)
    {
        let (mut writer, _) = gathered(2, 2);
        let effects = writer.step(WriterEvent::InDoubt);
        assert!(
            matches!(effects.as_slice(), [WriterEffect::Settle { steps }] if steps.len() == 2),
            "{effects:?}"
        );
        let effects = writer.step(WriterEvent::Settled { verdicts: vec![first, second] });
        assert_eq!(stored(&effects), expect_stored, "{first:?} {second:?}");
        assert_eq!(gone(&effects), expect_gone, "{first:?} {second:?}");
        assert_eq!(runs(&effects), expect_runs, "{first:?} {second:?}");
        assert!(effects.contains(&WriterEffect::Verdict(verdict)), "{first:?} {second:?}: {effects:?}");
    }
}

#[test]
fn a_settle_is_told_although_its_partition_was_released_meanwhile() {
    for (found, verdict) in [
        (mine(2), SettleOutcome::Applied),
        (mine(0), SettleOutcome::NotApplied),
        (mine(-1), SettleOutcome::Rewound),
        (Settled::Fenced, SettleOutcome::Fenced),
    ] {
        let (mut writer, _) = gathered(1, 2);
        writer.step(WriterEvent::InDoubt);
        writer.step(WriterEvent::Released { place: place(0), claim: claim(0), finish: false });
        assert_eq!(
            writer.step(WriterEvent::Settled { verdicts: vec![found] }),
            [WriterEffect::Verdict(verdict)]
        );
        assert!(writer.is_idle());
    }
}

fn mine(offset: i64) -> Settled {
    Settled::Mine { offset, fence: fence(2) }
}

#[test]
fn a_settle_that_fails_is_tried_again_and_its_fence_is_carried_from_then_on() {
    let (mut writer, _) = gathered(1, 2);
    writer.step(WriterEvent::InDoubt);
    assert_eq!(writer.step(WriterEvent::SettleFailed), [WriterEffect::BackOff { attempts: 1 }]);
    assert!(matches!(writer.step(WriterEvent::BackedOff).as_slice(), [WriterEffect::Settle { .. }]));
    let effects = writer.step(WriterEvent::Settled { verdicts: vec![mine(0)] });
    let refenced = WriterReport::Refenced { place: place(0), claim: claim(0), fence: fence(2) };
    assert!(effects.contains(&WriterEffect::Report(refenced)), "{effects:?}");
    let [.., WriterEffect::Run { steps, .. }] = effects.as_slice() else { panic!("{effects:?}") };
    assert_eq!(steps[0].fence, fence(2));
    writer.step(WriterEvent::Committed);
    writer.take(&place(0), 2);
    let effects = writer.step(WriterEvent::Gathered { parts: vec![part(0, 2, 3)] });
    let [WriterEffect::Run { steps, .. }] = effects.as_slice() else { panic!("{effects:?}") };
    assert_eq!(steps[0].fence, fence(2));
}

#[test]
fn not_applied_three_times_running_is_tried_apart() {
    let (mut writer, _) = gathered(2, 2);
    for _ in 0..2 {
        writer.step(WriterEvent::InDoubt);
        let effects = writer.step(WriterEvent::Settled { verdicts: vec![mine(0), mine(0)] });
        assert_eq!(runs(&effects), [[(0, 0, 2), (1, 0, 2)]]);
    }
    writer.step(WriterEvent::InDoubt);
    let effects = writer.step(WriterEvent::Settled { verdicts: vec![mine(0), mine(0)] });
    assert_eq!(runs(&effects), [[(0, 0, 2)]]);
}

#[test]
fn what_runs_out_of_time_again_is_tried_in_halves_in_order_down_to_a_record() {
    let (mut writer, _) = gathered(1, 4);
    let mut overdue = || {
        let effects = writer.step(WriterEvent::RolledBack { class: Class::Timeout });
        assert!(matches!(effects.as_slice(), [WriterEffect::BackOff { .. }]), "{effects:?}");
        runs(&writer.step(WriterEvent::BackedOff))
    };
    assert_eq!(overdue(), [[(0, 0, 4)]], "once is chance");
    assert_eq!(overdue(), [[(0, 0, 2)]]);
    assert_eq!(overdue(), [[(0, 0, 1)]]);
    assert_eq!(overdue(), [[(0, 0, 1)]], "nothing is left to be split");
    assert_eq!(runs(&writer.step(WriterEvent::Committed)), [[(0, 1, 2)]]);
    assert_eq!(runs(&writer.step(WriterEvent::Committed)), [[(0, 2, 4)]]);
    assert_eq!(stored(&writer.step(WriterEvent::Committed)), [(0, 4)]);
    assert!(writer.is_idle());
}

#[test]
fn a_known_bad_record_stops_its_partition_right_before_it_and_others_go_on() {
    let (mut writer, _) = gathered(2, 5);
    // The catalog is read once more before a record is called bad.
    let effects = writer.step(WriterEvent::Bad { records: vec![bad(1, 3)] });
    assert_eq!(effects.first(), Some(&WriterEffect::Reread));
    let effects = writer.step(WriterEvent::Bad { records: vec![bad(1, 4), bad(1, 3)] });
    assert_eq!(runs(&effects), [[(0, 0, 5), (1, 0, 3)]]);
    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(stored(&effects), [(0, 5), (1, 3)]);
    assert_eq!(gone(&effects), [(1, stopped(1, 3))]);
    assert_eq!(writer.take(&place(1), 5), RecordAcceptance::Unwanted);
}

#[test]
fn a_bad_record_without_coordinates_is_found_by_prefix_on_top_of_everything_before_it() {
    let (mut writer, first) = gathered(1, 8);
    writer.step(WriterEvent::UnidentifiedBadRecord { description: description() });
    let mut told = runs(&first);
    let mut committed = 0;
    let mut transactions = 0;
    // The server refuses every run that holds offset 5.
    loop {
        let (_, from, to) = told.last().unwrap()[0];
        assert_eq!(from, committed, "nothing runs beyond an undecided record");
        let event = if (from..to).contains(&5) {
            WriterEvent::UnidentifiedBadRecord { description: description() }
        } else {
            WriterEvent::Committed
        };
        if matches!(event, WriterEvent::Committed) {
            committed = to;
        }
        let effects = writer.step(event);
        transactions += 1;
        if let [(0, GiveUpReason::Stopped { bad: found, .. })] = gone(&effects).as_slice() {
            assert_eq!((found.offset, found.reason), (5, Reason::Check));
            break;
        }
        told = runs(&effects);
    }
    assert_eq!(committed, 5);
    assert!(transactions <= 8, "{transactions}");
    assert!(writer.is_idle());
}

#[test]
fn sick_partitions_run_apart_until_the_sick_one_stands_alone() {
    let (mut writer, _) = gathered(4, 1);
    let effects = writer.step(WriterEvent::RolledBack { class: Class::SickObject });
    assert_eq!(runs(&effects), [[(0, 0, 1), (1, 0, 1)]]);
    let effects = writer.step(WriterEvent::Committed);
    assert_eq!(runs(&effects), [[(2, 0, 1), (3, 0, 1)]]);
    let effects = writer.step(WriterEvent::RolledBack { class: Class::SickObject });
    assert_eq!(runs(&effects), [[(2, 0, 1)]]);
    let effects = writer.step(WriterEvent::RolledBack { class: Class::SickObject });
    assert_eq!(gone(&effects), [(2, GiveUpReason::TableFailed)]);
    assert_eq!(runs(&effects), [[(3, 0, 1)]]);
    writer.step(WriterEvent::Committed);
    assert!(writer.is_idle());
}

#[test]
fn a_release_waits_for_the_transaction_and_withdraws_it_unless_it_is_to_be_finished() {
    let (mut writer, _) = gathered(2, 2);
    let release = |finish| WriterEvent::Released { place: place(0), claim: claim(0), finish };
    let effects = writer.clone().step(release(true));
    assert!(!effects.contains(&WriterEffect::Withdraw) && !acknowledged(&effects, 0), "{effects:?}");
    let effects = writer.step(release(false));
    assert!(effects.contains(&WriterEffect::Withdraw) && !acknowledged(&effects, 0), "{effects:?}");
    let mut committed = writer.clone();
    let effects = writer.step(WriterEvent::Withdrawn);
    assert!(acknowledged(&effects, 0), "{effects:?}");
    assert_eq!(runs(&effects), [[(1, 0, 2)]], "the shared transaction runs again without it");
    // COMMIT had already been sent, so it counts for both partitions.
    let effects = committed.step(WriterEvent::Committed);
    assert!(acknowledged(&effects, 0) && stored(&effects) == [(0, 2), (1, 2)], "{effects:?}");
    assert!(committed.is_idle());
}

#[test]
fn a_release_outside_a_transaction_is_acknowledged_at_once() {
    let release = WriterEvent::Released { place: place(0), claim: claim(0), finish: false };
    let (mut waiting, _) = gathered(1, 2);
    waiting.step(WriterEvent::RolledBack { class: Class::Transient });
    assert!(acknowledged(&waiting.step(release.clone()), 0));
    assert_eq!(waiting.step(WriterEvent::BackedOff), []);
    assert!(waiting.is_idle());

    // The commit is in doubt, and the next owner's claim finds out its outcome.
    let (mut doubtful, _) = gathered(2, 2);
    doubtful.step(WriterEvent::InDoubt);
    assert!(acknowledged(&doubtful.step(release.clone()), 0));
    let effects = doubtful.step(WriterEvent::Settled { verdicts: vec![mine(0), mine(2)] });
    assert_eq!(stored(&effects), [(1, 2)], "its verdict does not count");

    let mut idle = writer(1, 1);
    let effects = idle.step(release);
    assert!(acknowledged(&effects, 0) && effects.contains(&WriterEffect::Discard { place: place(0) }));
}

#[test]
fn an_outcome_of_an_earlier_claim_does_not_touch_the_partition_that_came_back() {
    let (mut writer, _) = gathered(1, 2);
    writer.step(WriterEvent::Released { place: place(0), claim: claim(0), finish: false });
    let again = ClaimNumber(9);
    writer.step(WriterEvent::HandedOver {
        place: place(0),
        claim: again,
        fence: fence(5),
        start: 0,
        alone: false,
        waited: 0,
        dead_letter_until: 0,
    });
    let effects = writer.step(WriterEvent::NotMine { matched: vec![false] });
    assert_eq!(gone(&effects), [], "it was released");
    assert_eq!(writer.take(&place(0), 0), RecordAcceptance::From(0));
    let effects = writer.step(WriterEvent::Gathered { parts: vec![part(0, 0, 1)] });
    let [WriterEffect::Run { steps, .. }] = effects.as_slice() else { panic!("{effects:?}") };
    assert_eq!(steps[0].fence, fence(5));
}

mod bad;
