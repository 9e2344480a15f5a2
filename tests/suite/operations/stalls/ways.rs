//! Ten causes of stalls, their expected messages, and the tests that run them on each database.

use std::rc::Rc;

use tokio::sync::Semaphore;
use tokio::task::{JoinSet, LocalSet};

use super::fixture::StallScenario;
use super::site::Site;
use crate::harness::{Mysql, Sqlite};

/// A way of not moving.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    /// No right to the group.
    Group,
    /// No right to the topic.
    Topic,
    /// Another program is in the group, with another assignor.
    Assignor,
    /// The table is not there at the start.
    TableAtStart,
    /// The table goes while the sink runs.
    Table,
    /// Somebody holds the offset row of a partition, or the file that it is in.
    Row,
    /// The database has no room.
    Disk,
    /// The password is another one by now.
    Password,
    /// A record cannot become a row.
    Record,
    /// The log has lost the records behind the stored offset.
    Expired,
}

const ALL: [Way; 10] = [
    Way::Group,
    Way::Topic,
    Way::Assignor,
    Way::TableAtStart,
    Way::Table,
    Way::Row,
    Way::Disk,
    Way::Password,
    Way::Record,
    Way::Expired,
];

/// What must be said, everywhere in the same words.
#[derive(Clone, Copy, Debug)]
pub(super) struct Told {
    pub(super) says: &'static str,
    /// The label of the metric.
    pub(super) cause: &'static str,
    /// The sink as a whole does not work: not ready.
    pub(super) whole: bool,
    /// The command in the log that mends it, by its begin.
    pub(super) command: Option<&'static str>,
    /// Lines of the log at most.
    pub(super) lines: usize,
}

impl Told {
    /// Of the sink as a whole.
    pub(super) const fn whole(says: &'static str, cause: &'static str) -> Self {
        Self { says, cause, whole: true, command: None, lines: 1 }
    }

    /// Of one partition, while others flow.
    pub(super) const fn one(says: &'static str, cause: &'static str) -> Self {
        Self { whole: false, ..Self::whole(says, cause) }
    }

    const fn mended_by(self, command: &'static str) -> Self {
        Self { command: Some(command), ..self }
    }

    /// As where each partition tells of it.
    pub(super) const fn twice(self) -> Self {
        Self { lines: 2, ..self }
    }
}

impl Way {
    pub(super) fn told<S: Site>(self) -> Told {
        match self {
            Self::Group => Told::whole("Grant READ on the group", "group").mended_by("kafka-acls.sh"),
            Self::Topic => Told::whole("Grant READ on the topic", "topic").mended_by("kafka-acls.sh"),
            Self::Assignor => Told::whole("another program is a member", "group"),
            Self::TableAtStart => Told::whole("Create it, or name another", "table"),
            Self::Table => Told::whole("Create it, or name another", "table").twice(),
            Self::Row => S::HELD,
            Self::Disk => S::FULL,
            Self::Password => Told::whole("Check the user and the password", "database"),
            Self::Record => Told::one("field \"seq\"", "stopped").mended_by("oncesink skip"),
            Self::Expired => Told::one("has expired", "stopped").mended_by("oncesink reset"),
        }
    }
}

/// Runs these ways, some at a time; each that fails says what it missed.
async fn all<S: Site>(ways: impl IntoIterator<Item = Way>) {
    let (few, local) = (Rc::new(Semaphore::new(5)), LocalSet::new());
    let mut running = JoinSet::new();
    for way in ways {
        let few = Rc::clone(&few);
        let run = async move {
            let _turn = few.acquire().await.expect("a turn");
            StallScenario::<S>::of(way).await.run().await;
        };
        running.spawn_local_on(run, &local);
    }
    let ended = local.run_until(async {
        let mut failed = 0;
        while let Some(ended) = running.join_next().await {
            failed += i32::from(ended.is_err());
        }
        failed
    });
    assert_eq!(ended.await, 0, "each says above what it missed");
}

#[tokio::test(flavor = "multi_thread")]
async fn ten_ways_of_not_moving_are_told_in_four_places_on_postgres() {
    all::<oncesink_test_support::postgres::Schema>(ALL).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ten_ways_of_not_moving_are_told_in_four_places_on_mysql() {
    all::<Mysql>(ALL).await;
}

/// Nine of them: a file has no accounts, and so no password that could be wrong.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ten_ways_of_not_moving_are_told_in_four_places_on_sqlite() {
    all::<Sqlite>(ALL.into_iter().filter(|way| *way != Way::Password)).await;
}
