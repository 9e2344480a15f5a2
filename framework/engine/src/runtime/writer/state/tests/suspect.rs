//! The rule for errors that do not say whether the server, the batch size or a record is at fault.

use super::*;
use crate::model::suspicion::SuspectedCause;

const POLICIES: [OnBadRecord; 3] = [OnBadRecord::Stop, OnBadRecord::DeadLetter, OnBadRecord::Skip];

/// What became of a batch.
#[derive(Default)]
struct SimulationResult {
    committed: Vec<usize>,
    failed: usize,
    examinations: usize,
    written: Vec<(i32, i64)>,
    dead_letters: Vec<(i32, i64)>,
    gone: Vec<(i32, GiveUpReason)>,
}

fn error(suspicion: SuspectedCause) -> WriterEvent {
    let description = describing(Reason::ServerData);
    WriterEvent::Suspect(SuspectError { suspicion, code: "XX000".into(), description, record: None })
}

fn records(parts: &[Part]) -> Vec<(i32, i64)> {
    parts.iter().flat_map(Part::records).map(|record| (record.partition(), record.offset())).collect()
}

/// Runs a batch to its end against a server that answers with `failure` whenever `fails` holds for the
/// records of a transaction.
fn serve(
    writer: &mut WriterState,
    parts: Vec<Part>,
    failure: &WriterEvent,
    fails: impl Fn(&[(i32, i64)]) -> bool,
) -> SimulationResult {
    let mut served = SimulationResult::default();
    let mut effects = writer.step(WriterEvent::Gathered { parts });
    loop {
        served.gone.extend(gone(&effects));
        let next = effects.into_iter().find_map(|effect| match effect {
            WriterEffect::BackOff { .. } => Some(WriterEvent::BackedOff),
            WriterEffect::Run { parts, .. } if fails(&records(&parts)) => {
                served.failed += 1;
                Some(failure.clone())
            }
            WriterEffect::Run { parts, .. } => {
                served.committed.push(parts.iter().map(Part::read).sum());
                served.written.extend(records(&parts));
                let bad = parts.iter().flat_map(Part::bad_records);
                served.dead_letters.extend(bad.map(|(record, _)| (record.partition(), record.offset())));
                Some(WriterEvent::Committed)
            }
            WriterEffect::Examine { parts, queued, .. } => {
                served.examinations += 1;
                let all = [records(&parts), records(&queued)].concat();
                let evidence = match all.len() {
                    1 => Some(OtherRecordsEvidence::NoComparison),
                    _ => all
                        .iter()
                        .any(|record| !fails(&[*record]))
                        .then_some(OtherRecordsEvidence::OthersPass),
                };
                let failing = records(&parts).into_iter().filter(|record| fails(&[*record]));
                let findings = failing.filter_map(|(partition, offset)| {
                    Some(ExaminationFinding {
                        place: place(partition),
                        offset,
                        code: "XX000".into(),
                        evidence: evidence?,
                    })
                });
                Some(WriterEvent::Examined { findings: findings.collect() })
            }
            _ => None,
        });
        let Some(next) = next else { return served };
        effects = writer.step(next);
    }
}

/// Serves `count` records in each of `partitions`, of which those in `failing` fail their transaction.
fn with_failing(
    policy: OnBadRecord,
    suspicion: SuspectedCause,
    (partitions, count): (i32, i64),
    failing: &[(i32, i64)],
) -> SimulationResult {
    let mut writer = writer_with(policy, partitions, count);
    let parts = (0..partitions).map(|partition| part(partition, 0, count)).collect();
    let served =
        serve(&mut writer, parts, &error(suspicion), |run| run.iter().any(|record| failing.contains(record)));
    assert!(writer.is_idle());
    assert_eq!(writer.size_limit(), None, "a record was the cause, and not the size");
    served
}

#[test]
fn an_error_that_comes_once_only_repeats_the_transaction_on_a_new_connection() {
    let (mut writer, _) = gathered(1, 8);
    let effects = writer.step(error(SuspectedCause::Unexplained));
    assert_eq!(effects, [WriterEffect::Reopen, WriterEffect::BackOff { attempts: 1 }]);
    assert_eq!(runs(&writer.step(WriterEvent::BackedOff)), [[(0, 0, 8)]]);
    assert_eq!(stored(&writer.step(WriterEvent::Committed)), [(0, 8)]);
    assert_eq!(writer.size_limit(), None);
}

#[test]
fn records_that_fail_alone_become_dead_letters_wherever_they_are_in_the_batch() {
    let singles = (0..21).map(|offset| vec![(0, offset)]);
    for failing in singles.chain([vec![(0, 0), (0, 1), (0, 2), (0, 3), (0, 4), (0, 11), (0, 20)]]) {
        let served = with_failing(OnBadRecord::DeadLetter, SuspectedCause::Unexplained, (1, 21), &failing);
        let others: Vec<_> = (0..21).map(|offset| (0, offset)).filter(|at| !failing.contains(at)).collect();
        assert_eq!((served.dead_letters, served.written, served.gone), (failing, others, vec![]));
    }
}

#[test]
fn skip_and_stop_both_stop_before_a_record_that_fails_alone() {
    for policy in [OnBadRecord::Skip, OnBadRecord::Stop] {
        let served = with_failing(policy, SuspectedCause::Unexplained, (2, 20), &[(0, 7)]);
        assert!(
            matches!(&served.gone[..], [(0, GiveUpReason::Stopped { bad, .. })] if bad.offset == 7),
            "{policy:?}"
        );
        assert_eq!((served.written.len(), served.dead_letters.len()), (27, 0));
    }
}

#[test]
fn no_record_is_blamed_when_every_record_fails() {
    let all: Vec<_> = (0..2).flat_map(|partition| (0..50).map(move |offset| (partition, offset))).collect();
    for policy in POLICIES {
        let served = with_failing(policy, SuspectedCause::Unexplained, (2, 50), &all);
        assert_eq!(served.gone, [(0, GiveUpReason::TableFailed), (1, GiveUpReason::TableFailed)]);
        assert!(served.committed.is_empty() && served.failed < 20, "{} failed", served.failed);
    }
}

#[test]
fn a_failing_record_without_any_other_is_waited_for() {
    for policy in POLICIES {
        let served = with_failing(policy, SuspectedCause::Unexplained, (1, 1), &[(0, 0)]);
        assert!(
            matches!(&served.gone[..], [(0, GiveUpReason::Waiting { bad })] if bad.offset == 0),
            "{policy:?}"
        );
        assert!(served.committed.is_empty());
    }
}

#[test]
fn a_row_without_a_partition_is_waited_for_under_every_policy() {
    for policy in POLICIES {
        let served = with_failing(policy, SuspectedCause::MissingObject, (2, 20), &[(0, 7), (0, 9)]);
        assert!(
            matches!(&served.gone[..], [(0, GiveUpReason::Waiting { bad })] if bad.offset == 7),
            "{policy:?}"
        );
        assert_eq!((served.written.len(), served.dead_letters.len(), served.examinations), (27, 0, 0));
    }
}

#[test]
fn a_finding_for_another_error_blames_no_record() {
    let (mut writer, _) = gathered_with(OnBadRecord::DeadLetter, 1, 1);
    writer.step(error(SuspectedCause::Unexplained));
    writer.step(WriterEvent::BackedOff);
    assert!(matches!(&writer.step(error(SuspectedCause::Unexplained))[..], [WriterEffect::Examine { .. }]));
    let finding = ExaminationFinding {
        place: place(0),
        offset: 0,
        code: "53400".into(),
        evidence: OtherRecordsEvidence::OthersPass,
    };
    assert_eq!(runs(&writer.step(WriterEvent::Examined { findings: vec![finding] })), [[(0, 0, 1)]]);
    assert_eq!(gone(&writer.step(error(SuspectedCause::Unexplained))), [(0, GiveUpReason::TableFailed)]);
}

#[test]
fn a_retried_partition_is_not_searched_again() {
    let mut writer = WriterState::new(OnBadRecord::Skip);
    let (place, claim, fence) = (place(0), claim(0), fence(1));
    writer.step(WriterEvent::HandedOver {
        place,
        claim,
        fence,
        start: 0,
        alone: true,
        waited: 0,
        dead_letter_until: 0,
    });
    let served = serve(&mut writer, vec![part(0, 0, 1_000)], &error(SuspectedCause::MissingObject), |_| true);
    assert_eq!((served.failed, served.gone.len()), (3, 1));
}

#[test]
fn a_smaller_size_is_kept_and_grows_back_slowly() {
    for failure in [error(SuspectedCause::Unexplained), WriterEvent::RolledBack { class: Class::Timeout }] {
        let mut writer = writer_with(OnBadRecord::Skip, 2, 0);
        let mut batches = (0..).map(|n: i64| (0..2).map(|p| part(p, n * 200, (n + 1) * 200)).collect());
        let mut next = |writer: &mut WriterState, most: usize| {
            let served = serve(writer, batches.next().unwrap(), &failure, |run| run.len() > most);
            assert_eq!((served.written.len(), served.gone.len()), (400, 0));
            assert!(served.written.is_sorted());
            served
        };
        assert_eq!(next(&mut writer, 90).committed[0], 50);
        let second = next(&mut writer, 90);
        assert_eq!(second.failed, 0, "the next batch begins at the smaller size");
        assert!(second.committed.iter().all(|size| *size < 90), "{:?}", second.committed);

        let (mut failed, mut committed) = (0, 0);
        for _ in 0..50 {
            let served = next(&mut writer, 90);
            (failed, committed) = (failed + served.failed, committed + served.committed.len());
        }
        assert!(failed > 0 && failed * 8 < committed, "{failed} failed, {committed} committed");

        for _ in 0..100 {
            next(&mut writer, usize::MAX);
        }
        assert_eq!((writer.size_limit(), next(&mut writer, usize::MAX).committed), (None, vec![400]));
    }
}

#[test]
fn a_record_that_the_sink_names_needs_no_search() {
    for (suspicion, failures) in [(SuspectedCause::SinkUnavailable, 1), (SuspectedCause::SinkFailed, 2)] {
        for offset in [0, 7, 19] {
            let failure = WriterEvent::Suspect(SuspectError {
                suspicion,
                code: "named".into(),
                description: describing(Reason::ServerData),
                record: Some((place(1), offset)),
            });
            let mut writer = writer_with(OnBadRecord::DeadLetter, 3, 20);
            let parts = (0..3).map(|partition| part(partition, 0, 20)).collect();
            let served = serve(&mut writer, parts, &failure, |run| run.contains(&(1, offset)));
            assert_eq!(served.failed, failures);
            assert_eq!(served.written.len() as i64, 40 + offset);
            match (suspicion, &served.gone[..]) {
                (SuspectedCause::SinkUnavailable, [(1, GiveUpReason::Waiting { bad })])
                | (SuspectedCause::SinkFailed, [(1, GiveUpReason::Stopped { bad, .. })]) => {
                    assert_eq!(bad.offset, offset);
                }
                other => panic!("{other:?}"),
            }
        }
    }
}
