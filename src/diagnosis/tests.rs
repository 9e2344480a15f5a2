use oncesink::internal::kafka::GroupMember;

use super::*;

const ENDS: PartitionBounds =
    PartitionBounds { log_start: 5, high_watermark: 20, last_stable: 20, leader_epoch: None };

fn place() -> TopicPartition {
    TopicPartition::new("t", 0)
}

fn row(offset: i64, state: &str, reason: &str) -> StatusRow {
    StatusRow {
        group: "g".into(),
        place: place(),
        offset,
        owner: None,
        epoch: 1,
        topic_id: Some("one".into()),
        sink: None,
        state: Some(state.into()),
        state_reason: Some(reason.to_owned()).filter(|reason| !reason.is_empty()),
        state_since: None,
        record_timestamp: None,
        updated_at: 0,
        new_dead_letters: 0,
    }
}

/// A group with one member that has these partitions of the topic.
fn group(partitions: &[i32]) -> GroupMembers {
    let (mut group, mut member) = (GroupMembers::default(), GroupMember::default());
    member.partitions = partitions.iter().map(|partition| TopicPartition::new("t", *partition)).collect();
    group.members.push(member);
    group
}

fn diagnosed(row: &StatusRow, topic_id: &str, group: Option<&GroupMembers>) -> PartitionDiagnosis {
    let topic = TopicState::Exists { id: Some(topic_id.into()), partitions: 1 };
    let (sink, row, topic, ends) = (Some("s"), Some(row), Some(&topic), Some(&ENDS));
    diagnose(&PartitionFacts { sink, row, topic, ends, group, ..PartitionFacts::new(&place()) })
}

/// Returns the suggested command without the program and the options that every command has.
fn command(diagnosis: &PartitionDiagnosis) -> &str {
    let command = diagnosis.advice.as_ref().map_or(" ", |advice| &advice.command);
    let (_, arguments) = command.split_once(' ').unwrap();
    arguments.split(" --config").next().unwrap().trim_end_matches(" --reason \"...\"")
}

#[test]
fn a_partition_is_running_only_if_a_member_of_a_stable_group_has_it() {
    let (empty, mine, other, mut rebalancing) =
        (GroupMembers::default(), group(&[0]), group(&[1]), group(&[]));
    rebalancing.is_rebalancing = true;
    for (stored, group, expected) in [
        ("running", Some(&mine), PartitionState::Running),
        ("running", Some(&empty), PartitionState::NoProcess),
        ("running", Some(&other), PartitionState::NoProcess),
        ("running", Some(&rebalancing), PartitionState::Rebalancing),
        ("running", None, PartitionState::Unknown),
        ("blocked", Some(&mine), PartitionState::Blocked),
        ("blocked", Some(&empty), PartitionState::NoProcess),
        ("waiting", Some(&mine), PartitionState::Claiming),
        ("ended", Some(&mine), PartitionState::NoProcess),
        ("paused", Some(&empty), PartitionState::Paused),
    ] {
        let diagnosis = diagnosed(&row(7, stored, ""), "one", group);
        assert_eq!((diagnosis.state, diagnosis.lag), (expected, Some(13)), "{stored} in {group:?}");
        assert_eq!(serde_json::json!(expected), expected.word());
    }
    let (row, stalled_for) = (row(7, "running", ""), Some(Duration::from_secs(3)));
    let stalled = diagnose(&PartitionFacts {
        row: Some(&row),
        group: Some(&mine),
        stalled_for,
        ..PartitionFacts::new(&place())
    });
    assert_eq!((stalled.state, stalled.state.is_flowing()), (PartitionState::Stalled, false));
}

#[test]
fn the_lag_before_the_first_run_is_measured_from_the_start_position() {
    let (place, empty) = (place(), GroupMembers::default());
    let facts = PartitionFacts {
        start: Some(5),
        ends: Some(&ENDS),
        group: Some(&empty),
        ..PartitionFacts::new(&place)
    };
    let diagnosis = diagnose(&facts);
    assert_eq!(
        (diagnosis.state, diagnosis.lag, command(&diagnosis)),
        (PartitionState::NoProcess, Some(15), "run")
    );
    assert_eq!(diagnose(&PartitionFacts { start: None, ..facts }).lag, None);
}

#[test]
fn each_kind_of_halt_gets_the_command_that_ends_it() {
    let back = "reset s t/0 --to 6 --expect 7 --write-again";
    for (offset, state, reason, topic_id, shown, expected) in [
        (7, "stopped", "no JSON", "one", "stopped", "resume s t/0"),
        (7, "paused", "bad_records_max is reached: ...", "one", "stopped", "resume s t/0"),
        (7, "paused", "a migration", "one", "paused", "resume s t/0"),
        (7, "stuck", "fenced", "one", "stopped", "resume s t/0"),
        (7, "stuck", "needs a reset back to 6: truncated", "one", "stopped", back),
        (2, "stuck", "needs a reset: expired", "one", "stopped", "reset s t/0 --to earliest"),
        (2, "stuck", "expired, stored by an earlier version", "one", "stopped", "reset s t/0 --to earliest"),
        (30, "ended", "", "one", "stopped", "reset s t/0 --to OFFSET --expect 30"),
        (7, "stuck", "needs a reset: recreated", "two", "stopped", "reset s t --to earliest"),
        (7, "ended", "", "two", "refused", "reset s t --to earliest"),
        (7, "blocked", "refused: sink differs", "one", "refused", "reset s t --to stored"),
        (7, "blocked", "waiting at offset 7: no partition", "one", "blocked", "skip s t/0 --expect 7"),
        (7, "blocked", "no table", "one", "blocked", ""),
    ] {
        let diagnosis = diagnosed(&row(offset, state, reason), topic_id, Some(&group(&[0])));
        assert_eq!((diagnosis.state.word(), command(&diagnosis)), (shown, expected), "{state}: {reason}");
        assert_eq!(diagnosis.alternatives.len(), usize::from(state == "stopped"), "{state}: {reason}");
        assert_eq!(diagnosis.lag.is_none(), topic_id == "two");
    }
}

#[test]
fn a_missing_table_is_to_be_created_and_its_reason_has_no_offset() {
    let row = row(7, "blocked", "waiting at offset 7: missing_table: table t does not exist");
    let diagnosis = diagnosed(&row, "one", Some(&group(&[0])));

    assert_eq!(command(&diagnosis), "check --ddl s");
    assert_eq!(diagnosis.reason.as_deref(), Some("table t does not exist"));
    assert!(diagnosis.alternatives[0].command.contains("skip s t/0 --expect 7"));
}

#[test]
fn a_partition_that_was_paused_with_its_topic_is_resumed_with_it() {
    let (place, mut pauses) = (place(), Pauses::default());
    pauses.set(&PauseScope::Topic("t".into()), Some("migration".to_owned()));
    let wide_pauses = TopicOrSinkPause::all(&pauses, "s", false);
    let facts = PartitionFacts {
        sink: Some("s"),
        pauses: Some(&pauses),
        wide_pauses: &wide_pauses,
        ..PartitionFacts::new(&place)
    };
    let (together, alone) = (row(7, "paused", "migration"), row(7, "paused", "another reason"));
    for (row, expected) in
        [(None, "resume s t"), (Some(&together), "resume s t"), (Some(&alone), "resume s t/0")]
    {
        let diagnosis = diagnose(&PartitionFacts { row, ..facts });
        assert_eq!((diagnosis.state, command(&diagnosis)), (PartitionState::Paused, expected));
    }
}

#[test]
fn a_topic_that_left_the_configuration_is_wanted_only_while_a_member_has_it() {
    let (place, row, topics) = (place(), row(7, "running", ""), Topics::parse(["u"]).unwrap());
    for (group, is_wanted) in [(group(&[]), false), (group(&[0]), true)] {
        let facts = PartitionFacts {
            row: Some(&row),
            group: Some(&group),
            configured: Some(&topics),
            ..PartitionFacts::new(&place)
        };
        assert_eq!(diagnose(&facts).is_wanted, is_wanted);
    }
}

#[test]
fn the_lag_is_unknown_if_a_running_process_has_no_stored_offset() {
    let topic = TopicState::Exists { id: None, partitions: 1 };
    for (members, lag) in [(GroupMembers::default(), Some(0)), (group(&[0]), None)] {
        let (start, topic, ends, group) = (Some(20), Some(&topic), Some(&ENDS), Some(&members));
        let diagnosis = diagnose(&PartitionFacts {
            sink: Some("s"),
            start,
            topic,
            ends,
            group,
            ..PartitionFacts::new(&place())
        });
        assert_eq!(diagnosis.lag, lag);
    }
}
