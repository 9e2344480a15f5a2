use std::collections::BTreeSet;

use oncesink::internal::kafka::{GroupMember, GroupMembers, PartitionBounds, TopicState};

use super::*;
use crate::overview::databases::bare_row;
use crate::overview::snapshot::ConnectionKind;

fn place(partition: i32) -> TopicPartition {
    TopicPartition::new("t", partition)
}

fn connection(side: ConnectionKind, error: Option<&str>) -> ConnectionStatus {
    ConnectionStatus {
        side,
        target: side.name().to_owned(),
        up: error.is_none(),
        error: error.map(str::to_owned),
    }
}

/// One process has all partitions of the topic `t`. Each is stored at offset 10, and ends at `end`.
fn observation(name: &str, partitions: i32, end: i64, at_ms: i64) -> RawObservation {
    let places = || (0..partitions).map(place);
    let row =
        |place| StatusRow { owner: Some(name.to_owned()), ..bare_row(name.to_owned(), place, 10, "running") };
    let stored = StoredGroupState {
        group: name.to_owned(),
        name: Some(name.to_owned()),
        rows: Some(places().map(row).collect()),
        ..StoredGroupState::default()
    };
    let (mut member, mut members) = (GroupMember::default(), GroupMembers::default());
    member.partitions.extend(places());
    members.members.push(member);
    let ends = PartitionBounds { log_start: 0, high_watermark: end, last_stable: end, leader_epoch: None };
    let cluster = ClusterView {
        id: String::new(),
        subscriptions: HashMap::from([(name.to_owned(), BTreeSet::from(["t".into()]))]),
        topics: HashMap::from([("t".into(), TopicState::Exists { id: None, partitions })]),
        ends: places().map(|place| (place, Ok(ends))).collect(),
        members: HashMap::from([(name.to_owned(), Ok(members))]),
        next_records: places().map(|place| ((place, 10), NextRecord::At(0))).collect(),
        starts: HashMap::new(),
    };
    RawObservation {
        at_ms,
        connections: vec![
            connection(ConnectionKind::Kafka, None),
            connection(ConnectionKind::Database, None),
        ],
        groups: vec![stored],
        cluster: Some(cluster),
        ..RawObservation::default()
    }
}

fn assessor() -> SnapshotBuilder {
    SnapshotBuilder::new("monitor", Duration::from_secs(5), Duration::from_secs(600))
}

fn rows(seen: &mut RawObservation) -> &mut Vec<StatusRow> {
    seen.groups[0].rows.as_mut().unwrap()
}

/// Returns a snapshot with a stopped partition, in which every text that a user controls is `text`.
pub(crate) fn troubled(text: &str) -> StatusSnapshot {
    let mut seen = observation(text, 20, 15, 4000);
    let row = &mut rows(&mut seen)[2];
    (row.state, row.state_reason) = (Some("stopped".to_owned()), Some(text.to_owned()));
    let [group, topic, reason, place, kind, who] = [text; 6].map(str::to_owned);
    seen.dead_letters.push(DeadLetterCount { group: group.clone(), topic, reason: reason.clone(), count: 3 });
    seen.events.push(OperatorEvent {
        at_ms: 0,
        group,
        place,
        is_combined: false,
        kind,
        old_offset: Some(1),
        new_offset: Some(2),
        who,
        reason,
    });
    assessor().assess(seen)
}

/// Returns what `status` sees of the sink `s`, which has one row in a store without pauses.
pub(crate) fn snapshot_of_row(
    row: StatusRow,
    topic: Option<TopicState>,
    ends: Option<PartitionBounds>,
) -> StatusSnapshot {
    let mut cluster = ClusterView::default();
    cluster.topics.extend(topic.map(|topic| (row.place.topic.clone(), topic)));
    cluster.ends.extend(ends.map(|ends| (row.place.clone(), Ok(ends))));
    let stored = StoredGroupState {
        name: Some("s".to_owned()),
        rows: Some(vec![row]),
        lacks_controls: true,
        ..StoredGroupState::default()
    };
    let seen = RawObservation { groups: vec![stored], cluster: Some(cluster), ..RawObservation::default() };
    SnapshotBuilder::for_command().assess(seen)
}

#[test]
fn an_idle_sink_has_no_problem() {
    let snapshot = assessor().assess(observation("s", 2, 10, 0));
    assert_eq!((snapshot.level, snapshot.summary.as_str()), (Severity::Ok, "Everything is flowing"));
    let flow = &snapshot.flow;
    assert_eq!((flow.lag_records, flow.lag_seconds, flow.trend), (Some(0), Some(0.0), LagTrend::CaughtUp));
    assert!(snapshot.problems.is_empty());
}

#[test]
fn a_stopped_partition_comes_first_with_its_command() {
    let snapshot = troubled("s");
    assert_eq!((snapshot.level, snapshot.summary.as_str()), (Severity::Critical, "1 partition is stopped"));
    assert_eq!(snapshot.sinks[0].partitions[0].partition, 2);
    assert_eq!(snapshot.problems[0].title, "t/2 is stopped");
    assert!(snapshot.problems[0].fixes[0].command.ends_with("resume s t/2"), "{:?}", snapshot.problems);
    assert_eq!((snapshot.flow.lag_records, snapshot.flow.lag_seconds), (Some(100), Some(4.0)));
    assert_eq!(snapshot.flow.trend, LagTrend::NotMoving);
}

/// Returns the partitions in their order, each with whether it is behind. The sink has written 120 records in
/// two seconds, and all records are an hour old.
fn ranking(lags: &[i64]) -> Vec<(i32, bool)> {
    const HOUR_MS: i64 = 3_600_000;
    let (mut assessor, count) = (assessor(), lags.len() as i32);
    let mut earlier = observation("s", count, 10, HOUR_MS);
    rows(&mut earlier)[0].offset -= 120;
    assessor.assess(earlier);

    let mut seen = observation("s", count, 10, HOUR_MS + 2000);
    for (partition, lag) in (0..).zip(lags) {
        let ends = seen.cluster.as_mut().unwrap().ends.get_mut(&place(partition)).unwrap().as_mut().unwrap();
        (ends.high_watermark, ends.last_stable) = (10 + lag, 11 + lag);
    }

    let partitions = assessor.assess(seen).sinks.remove(0).partitions;
    let without_lag = partitions.iter().filter(|partition| partition.lag_records == Some(0));
    assert!(without_lag.map(|partition| partition.lag_seconds).eq([Some(0.0)]));
    partitions.iter().map(|partition| (partition.partition, partition.is_behind)).collect()
}

#[test]
fn old_records_in_flight_are_not_behind_and_do_not_change_the_order() {
    assert_eq!(ranking(&[1, 0, 3, 2]), [(0, false), (1, false), (2, false), (3, false)]);
    assert_eq!(ranking(&[0, 400, 3, 2000]), [(3, true), (1, true), (0, false), (2, false)]);
}

#[test]
fn a_thousand_partitions_without_a_process_are_one_problem() {
    let mut seen = observation("s", 1000, 15, 0);
    seen.cluster.as_mut().unwrap().members.insert("s".to_owned(), Ok(GroupMembers::default()));
    let snapshot = assessor().assess(seen);
    assert_eq!(snapshot.summary, "1,000 partitions have no process");
    assert_eq!((snapshot.problems.len(), snapshot.problems[0].fixes.len()), (1, 1));
    assert_eq!((snapshot.sinks[0].members, &snapshot.sinks[0].partitions[0].owner), (Some(0), &None));
}

#[test]
fn a_side_that_does_not_answer_makes_the_lag_unknown() {
    let mut assessor = assessor();
    assert_eq!(assessor.assess(observation("s", 2, 15, 0)).flow.lag_records, Some(10));

    let mut seen = observation("s", 2, 15, 5000);
    (seen.cluster, seen.connections[0]) = (None, connection(ConnectionKind::Kafka, Some("refused")));
    let snapshot = assessor.assess(seen);
    assert_eq!((snapshot.summary.as_str(), snapshot.problems.len()), ("Kafka is unavailable", 1));
    assert_eq!((snapshot.flow.lag_records, snapshot.flow.lag_seconds), (None, None));
    assert_eq!(snapshot.sinks[0].partitions[0].state, PartitionState::Unknown);

    let mut seen = observation("s", 2, 15, 10_000);
    (seen.groups[0].rows, seen.connections[1]) =
        (None, connection(ConnectionKind::Database, Some("refused")));
    seen.cluster.as_mut().unwrap().subscriptions.clear();
    let snapshot = assessor.assess(seen);
    assert_eq!((snapshot.summary.as_str(), snapshot.flow.lag_records), ("The database is unavailable", None));
    let lags: Vec<Option<i64>> = snapshot.flow.history.iter().map(|point| point.lag_records).collect();
    assert_eq!(lags, [Some(10), None, None]);
}

#[test]
fn a_partition_without_a_leader_is_a_problem_and_makes_the_total_partial() {
    let mut seen = observation("s", 2, 15, 0);
    seen.cluster.as_mut().unwrap().ends.insert(place(1), Err("no leader".to_owned()));
    let snapshot = assessor().assess(seen);
    assert_eq!((snapshot.flow.lag_records, snapshot.flow.lag_is_partial), (Some(5), true));
    assert_eq!(
        (snapshot.level, snapshot.problems[0].title.as_str()),
        (Severity::Warning, "The lag of t/1 is unknown")
    );
}

#[test]
fn a_new_partition_counts_from_its_first_record() {
    let mut seen = observation("s", 2, 15, 0);
    rows(&mut seen).pop();
    assert_eq!(assessor().assess(seen).flow.lag_records, Some(5 + 15));
}

#[test]
fn waiting_records_without_a_commit_are_a_stall_but_markers_are_not() {
    for (next, expected) in
        [(NextRecord::At(0), PartitionState::Stalled), (NextRecord::Nothing, PartitionState::Running)]
    {
        let mut assessor = assessor();
        let states = [0, 59_000, 61_000].map(|at_ms| {
            let mut seen = observation("s", 1, 15, at_ms);
            seen.cluster.as_mut().unwrap().next_records.insert((place(0), 10), next);
            assessor.assess(seen).sinks[0].state
        });
        assert_eq!(states, [PartitionState::Running, PartitionState::Running, expected]);
    }
}

#[test]
fn what_only_the_process_knows_is_shown_once() {
    let mut seen = observation("s", 2, 10, 0);
    rows(&mut seen)[0].state = Some("stopped".to_owned());
    let stalls = vec![(Some(place(0)), "bad record".to_owned()), (None, "topic u: no table".to_owned())];
    seen.stalls.insert("s".to_owned(), stalls);
    let snapshot = assessor().assess(seen);
    let reasons: Vec<Option<&str>> =
        snapshot.problems.iter().map(|problem| problem.reason.as_deref()).collect();
    assert_eq!(reasons, [None, Some("topic u: no table")]);
}

#[test]
fn partitions_that_stopped_for_one_reason_share_commands_that_leave_a_pause_alone() {
    for (last_state, places) in [("running", "t"), ("paused", "t/0 t/1 t/2")] {
        let mut seen = observation("s", 4, 15, 0);
        rows(&mut seen).iter_mut().for_each(|row| row.state = Some("stopped".to_owned()));
        rows(&mut seen)[3].state = Some(last_state.to_owned());
        let snapshot = assessor().assess(seen);
        let fixes = snapshot.problems[0].fixes.iter().map(|fix| fix.command.split_once(' ').unwrap().1);
        let expected = [format!("resume s {places}"), format!("resume s {places} --dead-letter")];
        assert_eq!(Vec::from_iter(fixes), expected);

        let skips = &snapshot.problems[0].partition_fixes;
        assert_eq!(skips.len(), 3);
        for (partition, skip) in skips.iter().enumerate() {
            assert!(skip.command.contains(&format!(" skip s t/{partition} --expect 10")), "{skip}");
        }
    }
}

#[test]
fn a_pause_does_not_hide_a_stop_at_the_stored_offset() {
    let mut seen = observation("s", 3, 15, 0);
    let reasons =
        ["", "; it had already stopped at offset 10: bad", "; it had already stopped at offset 9: bad"];
    for (row, stop) in rows(&mut seen).iter_mut().zip(reasons) {
        (row.state, row.state_reason) = (Some("paused".to_owned()), Some(format!("repairs{stop}")));
    }

    let snapshot = assessor().assess(seen);
    let titles = Vec::from_iter(snapshot.problems.iter().map(|problem| problem.title.as_str()));
    assert_eq!(titles, ["t/1 is paused, and also stopped", "2 partitions are paused"]);
    assert_eq!((snapshot.level, snapshot.summary.as_str()), (Severity::Critical, titles[0]));
}

#[test]
fn the_partition_that_is_furthest_behind_comes_first_and_is_named() {
    let mut assessor = assessor();
    let [.., snapshot] = [0, 10_000, 20_000].map(|at_ms| {
        let mut seen = observation("s", 200, 10, at_ms);
        for (partition, end) in [(5, 20), (137, 4378), (40, 2000)] {
            let ends =
                PartitionBounds { log_start: 0, high_watermark: end, last_stable: end, leader_epoch: None };
            seen.cluster.as_mut().unwrap().ends.insert(place(partition), Ok(ends));
        }
        assessor.assess(seen)
    });

    let order = snapshot.sinks[0].partitions.iter().map(|partition| partition.partition);
    assert_eq!(Vec::from_iter(order.take(4)), [137, 40, 0, 1]);
    assert_eq!(snapshot.problems[0].partitions, ["t/137", "t/40"]);
}

#[test]
fn a_sink_that_is_blocked_in_this_process_is_not_up_to_date() {
    let mut seen = observation("s", 1, 15, 0);
    seen.stalls.insert("s".to_owned(), vec![(Some(place(0)), "the table is locked".to_owned())]);
    assert_eq!(assessor().assess(seen).flow.trend, LagTrend::Unknown);
}
