//! Ten causes of stalls, their expected messages, and the tests that run them on each database.

use std::rc::Rc;

use tokio::sync::Semaphore;
use tokio::task::{JoinSet, LocalSet};

use super::databases::StallDatabase;
use super::fixture::StallScenario;
use crate::harness::{Mysql, Sqlite};

/// A reason why a sink stops making progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StallCause {
    /// The sink lacks the ACL for the consumer group.
    Group,
    /// The sink lacks the ACL for the topic.
    Topic,
    /// Another member of the group uses a different assignor.
    Assignor,
    /// The table does not exist at startup.
    TableAtStart,
    /// The table disappears while the sink runs.
    Table,
    /// Another session locks the offset row of a partition, or the whole database file.
    Row,
    /// The database's disk is full.
    Disk,
    /// The account's password has changed.
    Password,
    /// A record cannot be converted to a row.
    Record,
    /// Retention has deleted the records at the stored offset.
    Expired,
}

const ALL: [StallCause; 10] = [
    StallCause::Group,
    StallCause::Topic,
    StallCause::Assignor,
    StallCause::TableAtStart,
    StallCause::Table,
    StallCause::Row,
    StallCause::Disk,
    StallCause::Password,
    StallCause::Record,
    StallCause::Expired,
];

/// How a stall must be reported.
#[derive(Clone, Copy, Debug)]
pub(super) struct ExpectedReport {
    /// The text that the log, `/readyz` and `status` must all contain.
    pub(super) expected: &'static str,
    /// The value of the metric's `cause` label.
    pub(super) label: &'static str,
    /// Whether the whole sink is stalled, and therefore not ready.
    pub(super) affects_whole_sink: bool,
    /// The beginning of the logged command that fixes the stall.
    pub(super) command: Option<&'static str>,
    /// The maximum number of log lines that report the stall.
    pub(super) lines: usize,
}

impl ExpectedReport {
    /// Expects a stall of the whole sink.
    pub(super) const fn for_sink(expected: &'static str, label: &'static str) -> Self {
        Self { expected, label, affects_whole_sink: true, command: None, lines: 1 }
    }

    /// Expects a stall of one partition, while the others continue.
    pub(super) const fn for_partition(expected: &'static str, label: &'static str) -> Self {
        Self { affects_whole_sink: false, ..Self::for_sink(expected, label) }
    }

    const fn fixed_by(self, command: &'static str) -> Self {
        Self { command: Some(command), ..self }
    }

    /// Allows two log lines, for example one for each partition.
    pub(super) const fn twice(self) -> Self {
        Self { lines: 2, ..self }
    }
}

impl StallCause {
    pub(super) fn expected_report<S: StallDatabase>(self) -> ExpectedReport {
        match self {
            Self::Group => {
                ExpectedReport::for_sink("Grant READ on the group", "group").fixed_by("kafka-acls.sh")
            }
            Self::Topic => {
                ExpectedReport::for_sink("Grant READ on the topic", "topic").fixed_by("kafka-acls.sh")
            }
            Self::Assignor => ExpectedReport::for_sink("another program is a member", "group"),
            Self::TableAtStart => ExpectedReport::for_sink("Create it, or name another", "table"),
            Self::Table => ExpectedReport::for_sink("Create it, or name another", "table").twice(),
            Self::Row => S::OFFSET_LOCKED,
            Self::Disk => S::DISK_FULL,
            Self::Password => ExpectedReport::for_sink("Check the user and the password", "database"),
            Self::Record => {
                ExpectedReport::for_partition("field \"seq\"", "stopped").fixed_by("oncesink skip")
            }
            Self::Expired => {
                ExpectedReport::for_partition("has expired", "stopped").fixed_by("oncesink reset")
            }
        }
    }
}

/// Runs the scenarios for these causes, five at a time. Each failing scenario prints its own panic message.
async fn run_scenarios<S: StallDatabase>(causes: impl IntoIterator<Item = StallCause>) {
    let semaphore = Rc::new(Semaphore::new(5));
    let local = LocalSet::new();
    let mut running = JoinSet::new();
    for cause in causes {
        let semaphore = Rc::clone(&semaphore);
        let run = async move {
            let _permit = semaphore.acquire().await.expect("a permit");
            StallScenario::<S>::of(cause).await.run().await;
        };
        running.spawn_local_on(run, &local);
    }

    let failures = local.run_until(async {
        let mut failed = 0;
        while let Some(result) = running.join_next().await {
            failed += i32::from(result.is_err());
        }
        failed
    });
    assert_eq!(failures.await, 0, "some scenarios failed; see their messages above");
}

#[tokio::test(flavor = "multi_thread")]
async fn every_stall_is_reported_in_four_places_on_postgres() {
    run_scenarios::<oncesink_test_support::postgres::Schema>(ALL).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn every_stall_is_reported_in_four_places_on_mysql() {
    run_scenarios::<Mysql>(ALL).await;
}

/// SQLite has no accounts, so the password scenario does not apply.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn every_stall_is_reported_in_four_places_on_sqlite() {
    run_scenarios::<Sqlite>(ALL.into_iter().filter(|cause| *cause != StallCause::Password)).await;
}
