//! Tests each rule of the `Store` trait on real databases, with the failure that would break it.
//!
//! The module of each database includes the tests in `shared/`, and defines their `StoreFixture` and `Db`.

// The shared tests are compiled once for each database.
#![allow(clippy::duplicate_mod)]

mod mysql;
mod postgres;
mod sqlite;

use std::sync::Arc;
use std::time::Duration;

use oncesink::SliceEnd;
use oncesink::TopicPartition;
use oncesink::position::{Interval, StartPolicy};
use oncesink::store::{Claim, Claimed, Fence, Starts, Step, TopicIdentity, Wanted};

/// The deadline of each wait. It only guards against a hang.
const DEADLINE: Duration = Duration::from_secs(120);
/// The idle timeout of the fixtures' sessions. It exceeds [`DEADLINE`], so the server neither closes the session
/// of a slow test nor releases a lock that the store must release.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);

/// Asserts that a migration reports only that it has created this offsets table.
fn assert_created(done: &[String], table: &str) {
    assert!(matches!(done, [line] if line.starts_with(&format!("created {table}. "))), "{done:?}");
}

/// Returns the identity of a topic, with the topic ID `id of {name}`.
fn topic(name: &str) -> TopicIdentity {
    TopicIdentity { name: name.into(), id: format!("id of {name}").into(), target: "s: public.rows".into() }
}

/// Returns the initial offsets of `count` partitions. The start policy gives `offset` for each of them, and
/// each log begins at 0.
fn starts(name: &str, count: i32, offset: i64) -> Starts {
    let offsets = vec![offset; usize::try_from(count).unwrap()];
    Starts {
        topic: topic(name),
        policy: StartPolicy::Latest,
        first: offsets,
        beginning: vec![0; count as usize],
    }
}

/// Returns a request to claim one partition.
fn wanted(name: &str, partition: i32) -> Wanted {
    Wanted { place: TopicPartition::new(name, partition), topic: topic(name) }
}

/// Returns the details of a successful claim, and panics for any other result.
#[track_caller]
fn expect_claimed(claim: &Claim) -> Claimed {
    match claim {
        Claim::Claimed(claimed) => claimed.clone(),
        other => panic!("the partition was not claimed: {other:?}"),
    }
}

/// Returns a step that advances a partition of topic `t` from offset `from` to offset `to`.
fn step(partition: i32, fence: Fence, from: i64, to: i64) -> Step {
    Step {
        place: TopicPartition::new("t", partition),
        fence,
        interval: Interval { from, to },
        end: SliceEnd { leader_epoch: Some(7), timestamp: Some(1_700_000_000_123) },
    }
}

fn topic_names(topics: &[&str]) -> Vec<Arc<str>> {
    topics.iter().map(|topic| Arc::from(*topic)).collect()
}
