//! Tests the metric values and health checks of a sink with made-up state.

use std::collections::HashMap;
use std::sync::Arc;

use super::*;
use crate::model::batch::{Part, SliceBuilder};
use crate::runtime::supervisor::stalls::ABSENT;
use crate::runtime::writer::BufferedCounts;

fn ends(log_start: i64, last_stable: i64, high_watermark: i64) -> PartitionBounds {
    PartitionBounds { log_start, high_watermark, last_stable, leader_epoch: None }
}

fn shown(stored: Option<i64>, before: Option<i64>, ends: PartitionBounds) -> PartitionView {
    PartitionView { state: "running", stored, ends: Some((before, ends)) }
}

fn live(partitions: &[(i32, PartitionView)]) -> LiveSink {
    let live = LiveSink::new("s".into(), "g".into());
    for (partition, shown) in partitions {
        live.partitions().insert(TopicPartition::new("t", *partition), *shown);
    }
    live
}

#[test]
fn lags_are_differences_and_never_negative() {
    let running = shown(Some(9), Some(8), ends(2, 10, 12));
    let series = live(&[(0, running)]).partition_series().remove(0);
    // The lag uses the offset that was stored before the ends were read, so it is never too small.
    assert_eq!((series.lag_records, series.lag_readable_records), (Some(4), Some(2)));
    assert_eq!((series.stored_offset, series.log_start_offset), (Some(9), Some(2)));
    let ahead = shown(Some(20), Some(20), ends(0, 10, 12));
    let series = live(&[(0, ahead)]).partition_series().remove(0);
    assert_eq!((series.lag_records, series.lag_readable_records), (Some(0), Some(0)));
}

#[test]
fn a_partition_without_a_claim_shows_its_ends_and_no_lag() {
    let refused = PartitionView { state: "refused", stored: None, ends: Some((None, ends(1, 4, 5))) };
    let series = live(&[(0, refused)]).partition_series().remove(0);
    assert_eq!((series.high_watermark, series.lag_records, series.lag_seconds), (Some(5), None, None));
}

#[test]
fn partition_has_an_age_whenever_its_lag_is_known() {
    let at = |stored| shown(Some(stored), Some(stored), ends(0, 5, 9));
    assert_eq!(lag_seconds(&at(5), None, 10_000), Some(0.0));
    assert_eq!(lag_seconds(&at(3), Some(4_000), 10_000), Some(6.0));
    // Our clock is behind the producer's.
    assert_eq!(lag_seconds(&at(3), Some(11_000), 10_000), Some(0.0));
    // The lag has only just been seen.
    assert_eq!(lag_seconds(&at(3), None, 10_000), Some(0.0));
    // A record has arrived since the ends were read.
    assert_eq!(lag_seconds(&at(7), Some(4_000), 10_000), Some(6.0));
    let unknown = PartitionView { state: "claiming", stored: None, ends: None };
    assert_eq!(lag_seconds(&unknown, None, 10_000), None);
}

#[test]
fn a_first_record_counts_only_at_the_stored_offset() {
    let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 3);
    slice.push(3, Some(1_000), None, None, None, []);
    let mut holdings = BufferedCounts::default();
    holdings.begin(&[Part::whole(Arc::new(slice.build()))]);
    holdings.show_at_once();
    let live = live(&[(0, shown(Some(3), Some(3), ends(0, 4, 4)))]);
    live.set_buffered(vec![holdings.shared(), Arc::new(Mutex::new(HashMap::new()))]);
    let series = live.partition_series().remove(0);
    assert_eq!(series.buffered_records, 1);
    assert!(series.lag_seconds.is_some_and(|seconds| seconds > 1e9));
    // The record is stored, but the writer has not reported that yet.
    live.partitions().insert(TopicPartition::new("t", 0), shown(Some(4), Some(3), ends(0, 4, 4)));
    assert_eq!(live.partition_series().remove(0).lag_seconds, Some(0.0));
}

#[test]
fn a_loop_that_hangs_is_unhealthy_and_one_that_does_not_run_is_not() {
    let live = live(&[]);
    let (now, long) = (Instant::now(), HANGS_AFTER + Duration::from_secs(1));
    assert_eq!(live.healthy_at(now + long), Ok(()), "nothing runs yet: the start is waited for");
    live.beat(Duration::from_secs(1));
    assert_eq!(live.healthy_at(now), Ok(()));
    assert_eq!(live.healthy_at(now + HANGS_AFTER), Ok(()));
    let supervisor = live.healthy_at(Instant::now() + long).unwrap_err();
    assert_eq!(supervisor, "group g: an internal loop has been unresponsive for 31 s");
    live.beat(long);
    let below = live.healthy_at(Instant::now()).unwrap_err();
    assert_eq!(below, "group g: an internal loop has been unresponsive for 31 s");
    live.clear_heartbeat();
    assert_eq!(live.healthy_at(now + long), Ok(()));
    live.beat(long);
    live.end(&SinkOutcome::Stopped);
    assert_eq!(live.healthy_at(now + long), Ok(()));
}

#[test]
fn ready_is_joined_with_everything_claimed() {
    let at = |state| PartitionView { state, stored: None, ends: None };
    let ready = |states: &[&'static str]| {
        let partitions: Vec<(i32, PartitionView)> =
            states.iter().zip(0..).map(|(state, partition)| (partition, at(*state))).collect();
        let live = live(&partitions);
        assert!(live.ready().is_err(), "not joined");
        live.set_joined(true);
        assert_eq!(live.healthy(), Ok(()), "readiness is not health");
        live.ready()
    };
    assert_eq!(ready(&[]), Ok(()), "no assigned partition is fine");
    assert_eq!(ready(&["running", "stopped", "refused", "blocked"]), Ok(()));
    assert_eq!(ready(&["running", "claiming"]), Err("group g: t/1 is not claimed yet".to_owned()));

    let ended = live(&[(0, at("claiming"))]);
    ended.end(&SinkOutcome::Stopped);
    assert_eq!((ended.ready(), ended.partition_series()), (Ok(()), Vec::new()));
}

#[test]
fn a_sink_is_not_ready_where_nothing_of_it_moves_and_says_why() {
    let running = |partition| (partition, PartitionView { state: "running", stored: None, ends: None });
    let live = live(&[running(0), running(1)]);
    live.set_joined(true);
    live.set_topics(1);
    let (now, place) = (Instant::now(), |partition| TopicPartition::new("t", partition));
    let soon = now + Duration::from_secs(10);
    let up = || live.sink_series().remove(0);
    live.stall_table().raise_stall((&place(0)).into(), StallCause::Table, "", "no table t", now);
    assert_eq!((live.ready_at(now), live.stall_lines_at(now)), (Ok(()), Vec::new()), "it may pass");
    assert_eq!(live.ready_at(soon), Ok(()), "the other one flows");
    assert_eq!(live.stall_lines_at(soon), ["t/0: no table t"]);
    live.stall_table().raise_stall((&place(1)).into(), StallCause::Stopped, "", "stopped: field n", now);
    let reasons = live.ready_at(soon).unwrap_err();
    assert_eq!(reasons, "t/0: no table t\nt/1: stopped: field n");
    live.stall_table().clear_stall(&(&place(0)).into(), StallCause::Table, soon);
    assert_eq!(live.ready_at(soon), Ok(()));
    live.stall_table().raise_stall(StallScope::Sink, StallCause::Group, "", "group g: full", now);
    assert!(live.ready_at(soon).unwrap_err().starts_with("s: group g: full\n"));
    assert!(up().up, "not yet for long");

    live.end(&SinkOutcome::Fatal(crate::model::error::Failure::fatal("no such assignor")));
    assert_eq!(live.ready_at(soon), Err("s: ended: no such assignor".to_owned()));
    live.end(&SinkOutcome::Stopped);
    assert_eq!((live.ready_at(soon), live.sink_series()), (Ok(()), Vec::new()));
}

#[test]
fn an_idle_partition_does_not_speak_for_a_database_that_fails_another() {
    let running = |partition| (partition, PartitionView { state: "running", stored: None, ends: None });
    let live = live(&[running(0), running(1)]);
    live.set_joined(true);
    let [before, then, later, now] =
        [0, 1, 2, 10].map(|seconds| Instant::now() + Duration::from_secs(seconds));
    live.has_stored(before);
    live.stall_table().raise_stall(
        (&TopicPartition::new("t", 0)).into(),
        StallCause::Database,
        "",
        "locked",
        then,
    );
    assert_eq!(live.ready_at(later), Ok(()), "it may pass");
    assert_eq!(live.ready_at(now), Err("t/0: locked".to_owned()));
    live.has_stored(later);
    assert_eq!(live.ready_at(now), Ok(()), "the other writer commits");
}

#[test]
fn a_sink_all_of_whose_topics_are_missing_does_not_work() {
    let live = live(&[]);
    live.set_joined(true);
    live.set_topics(2);
    let (now, soon) = (Instant::now(), Instant::now() + Duration::from_secs(10));
    for (topic, expected) in [("a", true), ("b", false)] {
        live.stall_table().raise_stall(
            StallScope::Topic(topic.into()),
            StallCause::Topic,
            ABSENT,
            "does not exist",
            now,
        );
        assert_eq!(live.ready_at(soon).is_ok(), expected, "{topic}");
    }
}
