//! Tests the state machine with fixed cases.

mod random;

use uuid::Uuid;

use super::*;
use crate::model::error::{BadRecord, Reason};

fn topic_partition(partition: i32) -> TopicPartition {
    TopicPartition::new("t", partition)
}

fn fence(epoch: i64) -> Fence {
    Fence { epoch, token: Uuid::from_u128(epoch as u128) }
}

const START: StartPosition = StartPosition { offset: 5, leader_epoch: None };

/// Returns a state machine to which this many partitions were assigned, and their pending claims.
fn machine_with_assigned(partitions: i32) -> (PartitionMachine, Vec<ClaimNumber>) {
    let mut machine = PartitionMachine::new(2);
    let places = (0..partitions).map(topic_partition).collect();
    let effects = machine.step(PartitionEvent::Assigned { places, assignment_epoch: AssignmentEpoch(1) });
    let claims = effects
        .iter()
        .map(|effect| match effect {
            PartitionEffect::Claim { claim, attempts: 0, .. } => *claim,
            other => panic!("{other:?}"),
        })
        .collect();
    (machine, claims)
}

/// Returns a state machine in which this many partitions are running.
fn machine_with_running(partitions: i32) -> (PartitionMachine, Vec<ClaimNumber>) {
    let (mut machine, claims) = machine_with_assigned(partitions);

    for (partition, claim) in claims.iter().enumerate() {
        let place = topic_partition(partition as i32);
        let claim = *claim;
        machine.step(PartitionEvent::Claimed { place: place.clone(), claim, fence: fence(1), start: START });
        machine.step(PartitionEvent::HandedOver { place: place.clone(), claim });
        machine.step(PartitionEvent::Positioned { place, claim });
    }
    assert!(machine.iter().all(|(_, partition)| partition.metric_label() == "running"));
    (machine, claims)
}

#[test]
fn fetching_starts_at_the_claimed_offset_after_the_hand_over() {
    let (mut machine, claims) = machine_with_assigned(1);
    let claim = claims[0];
    let effects = machine.step(PartitionEvent::Claimed {
        place: topic_partition(0),
        claim,
        fence: fence(7),
        start: START,
    });
    assert!(matches!(effects.as_slice(), [PartitionEffect::HandOver { start: START, .. }]), "{effects:?}");

    let effects = machine.step(PartitionEvent::HandedOver { place: topic_partition(0), claim });
    assert!(
        matches!(
            effects.as_slice(),
            [PartitionEffect::Assign { start: START, assignment_epoch: AssignmentEpoch(1), .. }]
        ),
        "{effects:?}"
    );
    assert_eq!(
        machine.step(PartitionEvent::HandedOver { place: topic_partition(0), claim }),
        [],
        "the partition must be assigned only once"
    );
}

#[test]
fn every_assignment_starts_at_the_offset_of_its_own_claim() {
    let (mut machine, claims) = machine_with_running(1);
    machine.step(PartitionEvent::Stored {
        place: topic_partition(0),
        claim: claims[0],
        offset: 9,
        fence: fence(1),
    });
    machine.step(PartitionEvent::Revoked(vec![topic_partition(0)]));
    machine.step(PartitionEvent::Released { place: topic_partition(0), claim: claims[0] });
    let effects = machine.step(PartitionEvent::Assigned {
        places: vec![topic_partition(0)],
        assignment_epoch: AssignmentEpoch(2),
    });
    let [PartitionEffect::Claim { claim, .. }] = effects.as_slice() else { panic!("{effects:?}") };
    let claim = *claim;

    // In the meantime, other processes have stored the records up to offset 20.
    let start = StartPosition { offset: 20, leader_epoch: Some(3) };
    let effects =
        machine.step(PartitionEvent::Claimed { place: topic_partition(0), claim, fence: fence(4), start });
    assert!(
        matches!(effects.last(), Some(PartitionEffect::HandOver { start: actual, fence: actual_fence, .. }) if (*actual, *actual_fence) == (start, fence(4))),
        "{effects:?}"
    );

    let effects = machine.step(PartitionEvent::HandedOver { place: topic_partition(0), claim });
    let [PartitionEffect::Assign { start: actual, .. }] = effects.as_slice() else { panic!("{effects:?}") };
    assert_eq!(*actual, start);
}

#[test]
fn partitions_are_spread_over_the_writers() {
    let (machine, _) = machine_with_running(6);
    let mut loads = [0; 2];
    for (_, partition) in machine.iter() {
        let PartitionState::Running { writer } = partition.lifecycle else { panic!() };
        loads[writer] += 1;
    }
    assert_eq!(loads, [3, 3]);
}

#[test]
fn events_of_an_older_claim_are_ignored() {
    let (mut machine, claims) = machine_with_running(1);
    machine.step(PartitionEvent::Gone {
        place: topic_partition(0),
        claim: claims[0],
        reason: GiveUpReason::NotMine,
    });
    machine.step(PartitionEvent::Released { place: topic_partition(0), claim: claims[0] });
    let effects = machine.step(PartitionEvent::Unassigned(vec![topic_partition(0)]));
    let [PartitionEffect::Claim { claim, attempts: 1, .. }] = effects.as_slice() else {
        panic!("{effects:?}")
    };
    assert_ne!(*claim, claims[0]);

    for old in [
        PartitionEvent::Claimed {
            place: topic_partition(0),
            claim: claims[0],
            fence: fence(1),
            start: START,
        },
        PartitionEvent::HandedOver { place: topic_partition(0), claim: claims[0] },
        PartitionEvent::Positioned { place: topic_partition(0), claim: claims[0] },
        PartitionEvent::Gone {
            place: topic_partition(0),
            claim: claims[0],
            reason: GiveUpReason::TableFailed,
        },
        PartitionEvent::Stored { place: topic_partition(0), claim: claims[0], offset: 99, fence: fence(1) },
        PartitionEvent::Released { place: topic_partition(0), claim: claims[0] },
    ] {
        assert_eq!(machine.step(old.clone()), [], "{old:?}");
    }
    assert_eq!(machine.get(&topic_partition(0)).unwrap().stored, Some(5));
}

#[test]
fn fenced_partition_is_claimed_again() {
    let (mut machine, mut claims) = machine_with_running(1);

    for attempts in 1..20 {
        machine.step(PartitionEvent::Tick(Duration::from_secs(6 * u64::from(attempts))));
        let effects = machine.step(PartitionEvent::Gone {
            place: topic_partition(0),
            claim: claims[0],
            reason: GiveUpReason::NotMine,
        });
        assert!(
            matches!(effects.as_slice(), [PartitionEffect::Release { finish: false, .. }]),
            "{effects:?}"
        );
        let effects = machine.step(PartitionEvent::Released { place: topic_partition(0), claim: claims[0] });
        assert!(matches!(effects.as_slice(), [PartitionEffect::Unassign { .. }]), "{effects:?}");
        let effects = machine.step(PartitionEvent::Unassigned(vec![topic_partition(0)]));
        let [PartitionEffect::Claim { claim, attempts: actual, .. }] = effects.as_slice() else {
            panic!("{effects:?}")
        };
        assert_eq!(*actual, attempts);
        claims[0] = *claim;
        machine.step(PartitionEvent::Claimed {
            place: topic_partition(0),
            claim: *claim,
            fence: fence(1),
            start: START,
        });
    }
}

#[test]
fn revocation_is_answered_after_exactly_its_partitions_are_released() {
    let (mut machine, claims) = machine_with_running(3);

    let effects = machine.step(PartitionEvent::Revoked(vec![topic_partition(1)]));
    assert!(
        matches!(
            effects.as_slice(),
            [PartitionEffect::Release { finish: false, .. }, PartitionEffect::AwaitRevoke]
        ),
        "{effects:?}"
    );

    let effects = machine.step(PartitionEvent::Released { place: topic_partition(1), claim: claims[1] });
    assert_eq!(effects, [PartitionEffect::AnswerRevoke { places: vec![topic_partition(1)] }]);
    assert_eq!(machine.iter().count(), 2);
    assert!(
        machine.iter().all(|(_, partition)| partition.metric_label() == "running"),
        "the others are untouched"
    );
}

#[test]
fn overdue_revocation_is_answered_without_waiting_for_writers() {
    let (mut machine, claims) = machine_with_running(2);
    machine.step(PartitionEvent::Revoked(vec![topic_partition(0), topic_partition(1)]));
    machine.step(PartitionEvent::Released { place: topic_partition(0), claim: claims[0] });
    let effects = machine.step(PartitionEvent::RevokeOverdue);
    assert_eq!(
        effects,
        [PartitionEffect::AnswerRevoke { places: vec![topic_partition(0), topic_partition(1)] }]
    );
    assert_eq!(machine.step(PartitionEvent::Released { place: topic_partition(1), claim: claims[1] }), []);
    assert_eq!(machine.iter().count(), 0);
}

#[test]
fn revocation_cancels_a_pending_claim_and_is_answered_immediately() {
    let (mut machine, claims) = machine_with_assigned(2);

    let effects = machine.step(PartitionEvent::Revoked(vec![topic_partition(0)]));
    assert_eq!(
        effects,
        [PartitionEffect::AwaitRevoke, PartitionEffect::AnswerRevoke { places: vec![topic_partition(0)] }]
    );

    let late = PartitionEvent::Claimed {
        place: topic_partition(0),
        claim: claims[0],
        fence: fence(1),
        start: START,
    };
    assert_eq!(machine.step(late), []);
    assert!(
        !machine.is_current(&topic_partition(0), claims[0])
            && machine.is_current(&topic_partition(1), claims[1])
    );
}

#[test]
fn lost_partitions_are_released_without_answering_the_group() {
    let (mut machine, _) = machine_with_running(2);

    let effects = machine.step(PartitionEvent::Lost(vec![topic_partition(0)]));
    assert!(matches!(effects.as_slice(), [PartitionEffect::Release { finish: false, .. }]), "{effects:?}");
    assert_eq!(machine.iter().count(), 1);

    let effects = machine.step(PartitionEvent::ClientLost);
    assert!(matches!(effects.as_slice(), [PartitionEffect::Release { finish: false, .. }]), "{effects:?}");
}

#[test]
fn bad_record_stops_its_partition_until_the_row_is_changed() {
    let (mut machine, claims) = machine_with_running(1);
    let bad = BadRecord::new(topic_partition(0), 5, Reason::Rejected, "no");
    let reason = GiveUpReason::Stopped { bad, leader_epoch: Some(3) };
    machine.step(PartitionEvent::Gone { place: topic_partition(0), claim: claims[0], reason });
    machine.step(PartitionEvent::Released { place: topic_partition(0), claim: claims[0] });
    let effects = machine.step(PartitionEvent::Unassigned(vec![topic_partition(0)]));
    assert!(
        matches!(
            effects.as_slice(),
            [PartitionEffect::Halted {
                halt: PartitionHalt { bad_record: true, leader_epoch: Some(3), .. },
                ..
            }]
        ),
        "{effects:?}"
    );
    assert_eq!(machine.get(&topic_partition(0)).unwrap().metric_label(), "stopped");

    let effects = machine.step(PartitionEvent::RowChangedExternally(topic_partition(0)));
    assert!(matches!(effects.as_slice(), [PartitionEffect::Claim { attempts: 0, .. }]), "{effects:?}");
}

#[test]
fn stray_record_is_read_again_and_never_skipped() {
    let release_and_claim_again = |machine: &mut PartitionMachine, claim: ClaimNumber| {
        machine.step(PartitionEvent::Released { place: topic_partition(0), claim });
        let effects = machine.step(PartitionEvent::Unassigned(vec![topic_partition(0)]));
        let [PartitionEffect::Claim { claim, .. }] = effects.as_slice() else { panic!("{effects:?}") };
        *claim
    };
    let (mut machine, claims) = machine_with_running(1);
    let below = PartitionEvent::Stray { place: topic_partition(0), offset: START.offset - 1 };
    assert_eq!(machine.step(below), [], "a record left over from an earlier claim must be ignored");

    let stray = PartitionEvent::Stray { place: topic_partition(0), offset: START.offset };
    let effects = machine.step(stray.clone());
    assert!(matches!(effects.as_slice(), [PartitionEffect::Release { finish: false, .. }]), "{effects:?}");

    let claim = release_and_claim_again(&mut machine, claims[0]);
    let claimed = |claim, offset| {
        let start = StartPosition { offset, leader_epoch: None };
        PartitionEvent::Claimed { place: topic_partition(0), claim, fence: fence(2), start }
    };
    let effects = machine.step(claimed(claim, START.offset));
    assert!(
        matches!(effects.as_slice(), [PartitionEffect::HandOver { .. }]),
        "the record must be read again: {effects:?}"
    );

    machine.step(stray);
    let claim = release_and_claim_again(&mut machine, claim);
    let effects = machine.step(claimed(claim, START.offset + 3));
    assert!(
        matches!(effects.as_slice(), [PartitionEffect::Halted { .. }]),
        "the partition must stop if the stored offset is past the stray record: {effects:?}"
    );
}

#[test]
fn halt_takes_precedence_over_an_earlier_decision_to_claim() {
    let (mut machine, claims) = machine_with_running(1);
    machine.step(PartitionEvent::RowChangedExternally(topic_partition(0)));
    machine.step(PartitionEvent::Halt {
        place: topic_partition(0),
        halt: PartitionHalt::stopped("created again"),
    });
    machine.step(PartitionEvent::Released { place: topic_partition(0), claim: claims[0] });
    machine.step(PartitionEvent::RowChangedExternally(topic_partition(0)));
    let effects = machine.step(PartitionEvent::Unassigned(vec![topic_partition(0)]));
    assert!(matches!(effects.as_slice(), [PartitionEffect::Halted { .. }]), "{effects:?}");
}

#[test]
fn late_claim_result_does_not_hide_an_external_change() {
    let (mut machine, claims) = machine_with_assigned(1);
    machine.record_claim_finding(
        &topic_partition(0),
        claims[0],
        ClaimFinding::Ours { fence: fence(1), offset: 10 },
    );
    let halt = PartitionHalt::stopped("the topic was created again");
    machine.step(PartitionEvent::Halt { place: topic_partition(0), halt });

    // An operator resets the partition, and the running claim finds the row as the reset left it.
    assert!(!machine.is_current(&topic_partition(0), claims[0]));

    machine.record_claim_finding(
        &topic_partition(0),
        claims[0],
        ClaimFinding::Ours { fence: fence(3), offset: 0 },
    );
    let effects = machine.step(PartitionEvent::Claimed {
        place: topic_partition(0),
        claim: claims[0],
        fence: fence(3),
        start: START,
    });
    assert_eq!(effects, []);

    // The next read of the row finds an unexpected fence, so the change is noticed.
    assert_eq!(machine.get(&topic_partition(0)).and_then(|partition| partition.seen_fence), Some(fence(1)));

    let effects = machine.step(PartitionEvent::RowChangedExternally(topic_partition(0)));
    assert!(matches!(effects.as_slice(), [PartitionEffect::Claim { .. }]), "{effects:?}");
}

#[test]
fn shutdown_ends_when_all_partitions_are_released() {
    let (mut machine, claims) = machine_with_running(2);

    let effects = machine.step(PartitionEvent::Shutdown);
    assert!(
        effects.iter().all(|effect| matches!(effect, PartitionEffect::Release { finish: true, .. })),
        "{effects:?}"
    );
    assert_eq!(
        machine.step(PartitionEvent::Assigned {
            places: vec![topic_partition(2)],
            assignment_epoch: AssignmentEpoch(2)
        }),
        []
    );

    machine.step(PartitionEvent::Released { place: topic_partition(0), claim: claims[0] });
    let overdue = machine.step(PartitionEvent::DrainOverdue);
    assert!(matches!(overdue.as_slice(), [PartitionEffect::Release { finish: false, .. }]), "{overdue:?}");

    let effects = machine.step(PartitionEvent::Released { place: topic_partition(1), claim: claims[1] });
    assert_eq!(effects, [PartitionEffect::Drained]);
    assert_eq!(
        PartitionMachine::new(1).step(PartitionEvent::Shutdown),
        [PartitionEffect::Drained],
        "a shutdown without partitions must end immediately"
    );
}

/// A revocation during a shutdown removes its partitions, so no writer is left to report that it has released
/// them.
#[test]
fn shutdown_ends_when_its_last_partitions_are_revoked() {
    let (mut machine, claims) = machine_with_running(1);
    machine.step(PartitionEvent::Shutdown);
    let effects = machine.step(PartitionEvent::Revoked(vec![topic_partition(0)]));
    assert!(
        matches!(
            effects.as_slice(),
            [PartitionEffect::Release { finish: false, .. }, PartitionEffect::AwaitRevoke]
        ),
        "the transaction must be withdrawn: {effects:?}"
    );

    let effects = machine.step(PartitionEvent::RevokeOverdue);
    assert!(
        matches!(effects.as_slice(), [PartitionEffect::AnswerRevoke { .. }, PartitionEffect::Drained]),
        "{effects:?}"
    );
    assert_eq!(machine.step(PartitionEvent::Released { place: topic_partition(0), claim: claims[0] }), []);
}

/// Lets partition 0 fail at each of these times in seconds, and claims it again at the same offset. Returns the
/// first halt with its time.
fn first_halt(
    machine: &mut PartitionMachine,
    error: &ReadInterruption,
    times: impl IntoIterator<Item = u64>,
) -> Option<(u64, PartitionHalt)> {
    let place = topic_partition(0);
    for time in times {
        assert_eq!(machine.step(PartitionEvent::Tick(Duration::from_secs(time))), []);
        let partition = machine.get(&place).expect("the partition is assigned");
        let (claim, offset) = (partition.claim, partition.stored.expect("an offset"));
        let reason = GiveUpReason::Broken(error.clone());
        machine.step(PartitionEvent::Gone { place: place.clone(), claim, reason });
        machine.step(PartitionEvent::Released { place: place.clone(), claim });

        let claim = match machine.step(PartitionEvent::Unassigned(vec![place.clone()])).as_slice() {
            [PartitionEffect::Claim { claim, .. }] => *claim,
            [PartitionEffect::Halted { halt, .. }] => return Some((time, halt.clone())),
            effects => panic!("{effects:?}"),
        };
        let start = StartPosition { offset, leader_epoch: Some(0) };
        machine.step(PartitionEvent::Claimed { place: place.clone(), claim, fence: fence(1), start });
    }
    None
}

#[test]
fn read_errors_stop_a_partition_after_ten_minutes_without_progress() {
    let error = ReadInterruption::Error("failed CRC32C check".to_owned());
    let (mut machine, _) = machine_with_running(2);
    assert_eq!(first_halt(&mut machine, &error, (0..600).step_by(5)), None);

    let claim = machine.get(&topic_partition(0)).expect("the partition is assigned").claim;
    machine.step(PartitionEvent::Stored { place: topic_partition(0), claim, offset: 9, fence: fence(1) });

    let (time, halt) = first_halt(&mut machine, &error, (600..2000).step_by(5)).expect("a halt");
    assert_eq!(time, 1200, "progress must restart the timer");
    assert!(halt.reason.contains("at offset 9 for 10 minutes (failed CRC32C check)"), "{halt:?}");
    assert_eq!(machine.get(&topic_partition(1)).map(AssignedPartition::metric_label), Some("running"));
}

#[test]
fn read_errors_are_forgotten_after_a_minute_without_one() {
    let error = ReadInterruption::Error("Topic authorization failed".to_owned());
    let halted_at =
        |times: Vec<u64>| first_halt(&mut machine_with_running(1).0, &error, times).map(|(time, _)| time);

    assert_eq!(halted_at(vec![0, 3, 600, 4000]), None);
    assert_eq!(halted_at((0..4000).step_by(60).collect()), None);
    assert_eq!(halted_at((0..4000).step_by(59).collect()), Some(649));
}

#[test]
fn an_unknown_epoch_counts_as_a_truncation_only_after_ten_minutes() {
    let halt =
        first_halt(&mut machine_with_running(1).0, &ReadInterruption::UnknownEpoch, (0..2000).step_by(5));
    assert_eq!(halt, Some((600, PartitionHalt::truncated(None))));
}

/// Returns the effects of claiming a row at `stored`, after the writer reported that the log was truncated at
/// offset 60.
fn truncated_at_60(stored: i64) -> Vec<PartitionEffect> {
    let (mut machine, claims) = machine_with_running(1);
    let reason = GiveUpReason::Broken(ReadInterruption::Truncated { intact: Some(60) });
    machine.step(PartitionEvent::Gone { place: topic_partition(0), claim: claims[0], reason });
    machine.step(PartitionEvent::Released { place: topic_partition(0), claim: claims[0] });
    let effects = machine.step(PartitionEvent::Unassigned(vec![topic_partition(0)]));
    let [PartitionEffect::Claim { claim, .. }] = effects.as_slice() else { panic!("{effects:?}") };
    let start = StartPosition { offset: stored, leader_epoch: Some(0) };
    machine.step(PartitionEvent::Claimed { place: topic_partition(0), claim: *claim, fence: fence(2), start })
}

#[test]
fn truncated_log_stops_a_partition_only_if_lost_records_are_stored() {
    let effects = truncated_at_60(60);
    assert!(
        matches!(effects.as_slice(), [PartitionEffect::HandOver { .. }]),
        "the lost records were never stored, so the partition must continue: {effects:?}"
    );

    let effects = truncated_at_60(100);
    let [PartitionEffect::Halted { halt, .. }] = effects.as_slice() else { panic!("{effects:?}") };
    assert_eq!(halt.gone, Some(Interval { from: 60, to: 100 }));
    assert!(halt.reason.contains("offsets 60 to 99"), "{halt:?}");
}

#[test]
fn partition_stops_if_fenced_more_than_ten_times_a_minute() {
    let fenced = |machine: &mut PartitionMachine, seconds: u64| {
        machine.step(PartitionEvent::Tick(Duration::from_secs(seconds)));
        let claim = machine.get(&topic_partition(0)).expect("the partition is assigned").claim;
        machine.step(PartitionEvent::Gone {
            place: topic_partition(0),
            claim,
            reason: GiveUpReason::NotMine,
        });
        machine.step(PartitionEvent::Released { place: topic_partition(0), claim });
        let effects = machine.step(PartitionEvent::Unassigned(vec![topic_partition(0)]));
        let claim = machine.get(&topic_partition(0)).expect("the partition is assigned").claim;
        machine.step(PartitionEvent::Claimed {
            place: topic_partition(0),
            claim,
            fence: fence(2),
            start: START,
        });
        machine.record_other_owner(&topic_partition(0), Some("elsewhere/7"));
        effects
    };
    let (mut machine, _) = machine_with_running(1);

    // Once in six seconds is ten times a minute, which is within the limit.
    for count in 0..30 {
        assert!(matches!(fenced(&mut machine, count * 6).as_slice(), [PartitionEffect::Claim { .. }]));
    }
    for count in 0..10 {
        assert!(matches!(fenced(&mut machine, 1000 + count).as_slice(), [PartitionEffect::Claim { .. }]));
    }
    let effects = fenced(&mut machine, 1011);
    let [PartitionEffect::Halted { halt, .. }] = effects.as_slice() else { panic!("{effects:?}") };
    assert!(halt.reason.contains("by elsewhere/7"), "{halt:?}");
}

#[test]
fn claim_remembers_the_fence_but_owns_only_its_own_row() {
    let (mut machine, claims) = machine_with_assigned(3);
    machine.record_claim_finding(&topic_partition(0), claims[0], ClaimFinding::OtherIdentity(Some(fence(8))));
    machine.record_claim_finding(
        &topic_partition(1),
        claims[1],
        ClaimFinding::Ours { fence: fence(3), offset: 100 },
    );
    machine.record_claim_finding(
        &topic_partition(2),
        ClaimNumber(99),
        ClaimFinding::Ours { fence: fence(3), offset: 100 },
    );
    let known = |partition| {
        machine.get(&topic_partition(partition)).map(|known| (known.fence, known.seen_fence, known.stored))
    };
    assert_eq!(known(0), Some((None, Some(fence(8)), None)));
    assert_eq!(known(1), Some((Some(fence(3)), Some(fence(3)), Some(100))));
    assert_eq!(known(2), Some((None, None, None)), "the result of another claim must be ignored");
}
