//! Tests errors that do not show whether the server, the batch size or a record is at fault.

use super::*;
use crate::model::suspicion::SuspectedCause;

const POLICIES: [OnBadRecord; 3] = [OnBadRecord::Stop, OnBadRecord::DeadLetter, OnBadRecord::Skip];

/// The result of writing a batch to a simulated server.
#[derive(Default)]
struct SimulationResult {
    committed: Vec<usize>,
    failed: usize,
    examinations: usize,
    written: Vec<(i32, i64)>,
    dead_letters: Vec<(i32, i64)>,
    removed: Vec<(i32, GiveUpReason)>,
}

fn suspect_error(suspicion: SuspectedCause) -> WriterEvent {
    let description = data_error(Reason::ServerData);
    WriterEvent::Suspect(SuspectError { suspicion, code: "XX000".into(), description, record: None })
}

fn record_positions(parts: &[Part]) -> Vec<(i32, i64)> {
    parts.iter().flat_map(Part::records).map(|record| (record.partition(), record.offset())).collect()
}

/// Runs a batch to its end against a server that returns `failure` whenever `fails` is true for the
/// records of a transaction.
fn write_batch(
    writer: &mut WriterState,
    parts: Vec<Part>,
    failure: &WriterEvent,
    fails: impl Fn(&[(i32, i64)]) -> bool,
) -> SimulationResult {
    let mut result = SimulationResult::default();
    let mut effects = writer.step(WriterEvent::BatchClosed { parts });
    loop {
        result.removed.extend(removed_partitions(&effects));
        let next = effects.into_iter().find_map(|effect| match effect {
            WriterEffect::BackOff { .. } => Some(WriterEvent::BackedOff),
            WriterEffect::Run { parts, .. } if fails(&record_positions(&parts)) => {
                result.failed += 1;
                Some(failure.clone())
            }
            WriterEffect::Run { parts, .. } => {
                result.committed.push(parts.iter().map(Part::read).sum());
                result.written.extend(record_positions(&parts));
                let bad = parts.iter().flat_map(Part::bad_records);
                result.dead_letters.extend(bad.map(|(record, _)| (record.partition(), record.offset())));
                Some(WriterEvent::Committed)
            }
            WriterEffect::Examine { parts, queued, .. } => {
                result.examinations += 1;
                let all = [record_positions(&parts), record_positions(&queued)].concat();
                let evidence = match all.len() {
                    1 => Some(OtherRecordsEvidence::NoComparison),
                    _ => all
                        .iter()
                        .any(|record| !fails(&[*record]))
                        .then_some(OtherRecordsEvidence::OthersPass),
                };
                let failing = record_positions(&parts).into_iter().filter(|record| fails(&[*record]));
                let findings = failing.filter_map(|(partition, offset)| {
                    Some(ExaminationFinding {
                        place: topic_partition(partition),
                        offset,
                        code: "XX000".into(),
                        evidence: evidence?,
                    })
                });
                Some(WriterEvent::Examined { findings: findings.collect() })
            }
            _ => None,
        });
        let Some(next) = next else { return result };
        effects = writer.step(next);
    }
}

/// Writes `count` records in each of `partitions`, of which those in `failing` fail their transaction.
fn write_with_failing_records(
    policy: OnBadRecord,
    suspicion: SuspectedCause,
    (partitions, count): (i32, i64),
    failing: &[(i32, i64)],
) -> SimulationResult {
    let mut writer = writer_with_policy(policy, partitions, count);
    let parts = (0..partitions).map(|partition| part(partition, 0, count)).collect();
    let result = write_batch(&mut writer, parts, &suspect_error(suspicion), |run| {
        run.iter().any(|record| failing.contains(record))
    });
    assert!(writer.is_idle());
    assert_eq!(writer.size_ceiling(), None, "a failing record must not reduce the batch size");

    result
}

#[test]
fn single_error_retries_the_transaction_on_a_new_connection() {
    let (mut writer, _) = start_batch(1, 8);

    let effects = writer.step(suspect_error(SuspectedCause::Unexplained));
    assert_eq!(effects, [WriterEffect::Reconnect, WriterEffect::BackOff { attempts: 1 }]);
    assert_eq!(transactions_started(&writer.step(WriterEvent::BackedOff)), [[(0, 0, 8)]]);
    assert_eq!(stored_offsets(&writer.step(WriterEvent::Committed)), [(0, 8)]);
    assert_eq!(writer.size_ceiling(), None);
}

#[test]
fn record_that_fails_alone_becomes_a_dead_letter() {
    let singles = (0..21).map(|offset| vec![(0, offset)]);

    for failing in singles.chain([vec![(0, 0), (0, 1), (0, 2), (0, 3), (0, 4), (0, 11), (0, 20)]]) {
        let result = write_with_failing_records(
            OnBadRecord::DeadLetter,
            SuspectedCause::Unexplained,
            (1, 21),
            &failing,
        );
        let others: Vec<_> = (0..21).map(|offset| (0, offset)).filter(|at| !failing.contains(at)).collect();
        assert_eq!((result.dead_letters, result.written, result.removed), (failing, others, vec![]));
    }
}

#[test]
fn skip_and_stop_both_stop_before_a_record_that_fails_alone() {
    for policy in [OnBadRecord::Skip, OnBadRecord::Stop] {
        let result = write_with_failing_records(policy, SuspectedCause::Unexplained, (2, 20), &[(0, 7)]);
        assert!(
            matches!(&result.removed[..], [(0, GiveUpReason::Stopped { bad, .. })] if bad.offset == 7),
            "{policy:?}"
        );
        assert_eq!((result.written.len(), result.dead_letters.len()), (27, 0));
    }
}

#[test]
fn no_record_is_blamed_when_every_record_fails() {
    let all: Vec<_> = (0..2).flat_map(|partition| (0..50).map(move |offset| (partition, offset))).collect();

    for policy in POLICIES {
        let result = write_with_failing_records(policy, SuspectedCause::Unexplained, (2, 50), &all);
        assert_eq!(result.removed, [(0, GiveUpReason::TableFailed), (1, GiveUpReason::TableFailed)]);
        assert!(result.committed.is_empty() && result.failed < 20, "{} failed", result.failed);
    }
}

#[test]
fn failing_record_waits_if_there_is_none_to_compare() {
    for policy in POLICIES {
        let result = write_with_failing_records(policy, SuspectedCause::Unexplained, (1, 1), &[(0, 0)]);
        assert!(
            matches!(&result.removed[..], [(0, GiveUpReason::Waiting { bad, .. })] if bad.offset == 0),
            "{policy:?}"
        );
        assert!(result.committed.is_empty());
    }
}

#[test]
fn missing_table_partition_causes_a_wait_under_every_policy() {
    for policy in POLICIES {
        let result =
            write_with_failing_records(policy, SuspectedCause::MissingObject, (2, 20), &[(0, 7), (0, 9)]);
        assert!(
            matches!(&result.removed[..], [(0, GiveUpReason::Waiting { bad, .. })] if bad.offset == 7),
            "{policy:?}"
        );
        assert_eq!((result.written.len(), result.dead_letters.len(), result.examinations), (27, 0, 0));
    }
}

#[test]
fn a_finding_for_another_error_blames_no_record() {
    let (mut writer, _) = start_batch_with_policy(OnBadRecord::DeadLetter, 1, 1);
    writer.step(suspect_error(SuspectedCause::Unexplained));
    writer.step(WriterEvent::BackedOff);
    assert!(matches!(
        &writer.step(suspect_error(SuspectedCause::Unexplained))[..],
        [WriterEffect::Examine { .. }]
    ));

    let finding = ExaminationFinding {
        place: topic_partition(0),
        offset: 0,
        code: "53400".into(),
        evidence: OtherRecordsEvidence::OthersPass,
    };
    assert_eq!(
        transactions_started(&writer.step(WriterEvent::Examined { findings: vec![finding] })),
        [[(0, 0, 1)]]
    );
    assert_eq!(
        removed_partitions(&writer.step(suspect_error(SuspectedCause::Unexplained))),
        [(0, GiveUpReason::TableFailed)]
    );
}

#[test]
fn a_retried_partition_is_not_searched_again() {
    let mut writer = WriterState::new(OnBadRecord::Skip);
    let place = topic_partition(0);
    let claim = claim(0);
    let fence = fence(1);
    writer.step(WriterEvent::HandedOver {
        place,
        claim,
        fence,
        start: 0,
        is_isolated: true,
        foreign_key_waited_until: 0,
        dead_letter_until: 0,
    });
    let result = write_batch(
        &mut writer,
        vec![part(0, 0, 1_000)],
        &suspect_error(SuspectedCause::MissingObject),
        |_| true,
    );
    assert_eq!((result.failed, result.removed.len()), (3, 1));
}

#[test]
fn reduced_batch_size_is_kept_and_grows_back_slowly() {
    for failure in
        [suspect_error(SuspectedCause::Unexplained), WriterEvent::RolledBack { class: Class::Timeout }]
    {
        let mut writer = writer_with_policy(OnBadRecord::Skip, 2, 0);
        let mut batches = (0..).map(|n: i64| (0..2).map(|p| part(p, n * 200, (n + 1) * 200)).collect());
        let mut next = |writer: &mut WriterState, max_records: usize| {
            let result =
                write_batch(writer, batches.next().unwrap(), &failure, |run| run.len() > max_records);
            assert_eq!((result.written.len(), result.removed.len()), (400, 0));
            assert!(result.written.is_sorted());
            result
        };
        assert_eq!(next(&mut writer, 90).committed[0], 50);
        let second = next(&mut writer, 90);
        assert_eq!(second.failed, 0, "the next batch begins at the smaller size");
        assert!(second.committed.iter().all(|size| *size < 90), "{:?}", second.committed);

        let mut failed = 0;
        let mut committed = 0;
        for _ in 0..50 {
            let result = next(&mut writer, 90);
            failed += result.failed;
            committed += result.committed.len();
        }
        assert!(failed > 0 && failed * 8 < committed, "{failed} failed, {committed} committed");

        for _ in 0..100 {
            next(&mut writer, usize::MAX);
        }
        assert_eq!((writer.size_ceiling(), next(&mut writer, usize::MAX).committed), (None, vec![400]));
    }
}

#[test]
fn a_record_that_the_sink_names_needs_no_search() {
    for (suspicion, failures) in [(SuspectedCause::SinkUnavailable, 1), (SuspectedCause::SinkFailed, 2)] {
        for offset in [0, 7, 19] {
            let failure = WriterEvent::Suspect(SuspectError {
                suspicion,
                code: "named".into(),
                description: data_error(Reason::ServerData),
                record: Some((topic_partition(1), offset)),
            });
            let mut writer = writer_with_policy(OnBadRecord::DeadLetter, 3, 20);
            let parts = (0..3).map(|partition| part(partition, 0, 20)).collect();
            let result = write_batch(&mut writer, parts, &failure, |run| run.contains(&(1, offset)));
            assert_eq!(result.failed, failures);
            assert_eq!(result.written.len() as i64, 40 + offset);
            match (suspicion, &result.removed[..]) {
                (SuspectedCause::SinkUnavailable, [(1, GiveUpReason::Waiting { bad, .. })])
                | (SuspectedCause::SinkFailed, [(1, GiveUpReason::Stopped { bad, .. })]) => {
                    assert_eq!(bad.offset, offset);
                }
                other => panic!("{other:?}"),
            }
        }
    }
}
