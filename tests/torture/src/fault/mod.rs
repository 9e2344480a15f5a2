//! The kinds of fault.
//!
//! To add one, write `fault/NAME.rs`, and add it to [`KINDS`] and to the list of modules. The file has two
//! parts:
//!
//! - A constant `Kind::new("name", seconds, |random| Box::new(..))`. The name appears in the lines
//!   `schedule:` and `faults:`. The seconds are the time from the injection until records flow again on a
//!   busy machine. The methods of [`Kind`] restrict the fault to certain runs. All but the common kinds use
//!   `.at_least_minutes(10)`, because a short run has no time for them.
//! - A struct that implements [`Fault`], and keeps the state between its steps. It must observe the effect in
//!   the database, in Kafka, or in an instance's log or exit code. A successful call is not evidence.
//!
//! A fault takes every random choice, such as the instance and the moment, from its [`SeededRandom`]. The
//! same seed therefore repeats the same choices.
//!
//! Wait with [`Testbed::wait_until`], which has a deadline and reports what it waited for. If a step fails or
//! panics, the run fails, but `heal` is still called. The run then waits until all earlier records are
//! written, so a fault need not do that.
//!
//! In long runs, a `.brief()` fault may be injected after a `.lasting()` one has taken effect. The lasting
//! fault is healed before the effect of the brief one is awaited. Both affect the instance that
//! [`Testbed::pick`] returns. A lasting fault must therefore not wait for an instance in `heal`. In `inject`,
//! a brief fault may query the database and the instances only through [`Testbed::pick`],
//! [`Testbed::snapshot`] and [`Moment::choose`](crate::moment::Moment::choose).
//!
//! A fault that stops all writes must hold an [`OutageGuard`](crate::watch::OutageGuard), or the partitions
//! count as stalled. A fault that affects instances must also affect [`Testbed::controls`], which have to
//! write duplicates under it.

mod backlog;
mod broker;
mod brokers;
mod clock;
mod commit_cut;
mod commits_lost;
mod damaged;
mod deadlock;
mod disk_full;
mod end_txn;
mod failover;
mod grown;
mod join;
mod kafka_network;
mod left_open;
mod locked;
mod network;
mod outage;
mod read_only;
mod recreated;
mod refused;
mod retention;
mod rolling;
mod sessions_ended;
mod sigkill;
mod sigstop;
mod twin;

use std::time::Duration;

use async_trait::async_trait;
use oncesink_test_support::SeededRandom;
pub(crate) use oncesink_test_support::driver::StepError;

use crate::run::{Direction, Protocol, Run, Target};
use crate::testbed::Testbed;

/// All kinds of fault.
#[rustfmt::skip]
pub(crate) const KINDS: &[&Kind] = &[
    &backlog::AFTER_RESET,
    &backlog::FIRST_LOAD,
    &broker::COORDINATOR,
    &broker::FROZEN,
    &broker::KILLED,
    &broker::MOVED,
    &brokers::KIND,
    &clock::KIND,
    &commit_cut::KIND,
    &commits_lost::KIND,
    &damaged::KIND,
    &deadlock::KIND,
    &disk_full::KIND,
    &end_txn::CUT,
    &end_txn::DELAYED,
    &failover::KIND,
    &grown::KIND,
    &join::KIND,
    &kafka_network::BLACK_HOLE,
    &kafka_network::CUT,
    &kafka_network::HALF_OPEN,
    &kafka_network::SLOW,
    &left_open::COMMIT_LATE,
    &left_open::OLD_SNAPSHOT,
    &locked::FILE,
    &locked::ROW,
    &locked::TABLE,
    &network::BLACK_HOLE,
    &network::SLOW,
    &outage::KILLED,
    &outage::RESTARTED,
    &read_only::KIND,
    &recreated::RUNNING,
    &recreated::STOPPED,
    &refused::SERIALIZATION,
    &refused::TIMEOUT,
    &retention::KIND,
    &rolling::KIND,
    &sessions_ended::KIND,
    &sigkill::KIND,
    &sigstop::KIND,
    &sigstop::RELAY,
    &twin::KIND,
];

/// The steps of one fault.
#[async_trait(?Send)]
pub(crate) trait Fault {
    /// Injects the fault.
    async fn inject(&mut self, testbed: &mut Testbed) -> Result<(), StepError>;

    /// Waits until the effect of the fault is observed.
    async fn wait_for_effect(&mut self, testbed: &mut Testbed) -> Result<(), StepError>;

    /// Removes the fault. This is also called if an earlier step has failed halfway.
    async fn heal(&mut self, testbed: &mut Testbed) -> Result<(), StepError>;
}

/// A kind of fault, and the runs to which it applies.
pub(crate) struct Kind {
    name: &'static str,
    duration: Duration,
    minutes: u32,
    directions: &'static [Direction],
    targets: &'static [Target],
    protocols: &'static [Protocol],
    lasts: bool,
    is_brief: bool,
    make: fn(SeededRandom) -> Box<dyn Fault>,
}

impl Kind {
    /// Creates a kind that applies to every run.
    pub(crate) const fn new(
        name: &'static str,
        seconds: u64,
        make: fn(SeededRandom) -> Box<dyn Fault>,
    ) -> Self {
        Self {
            name,
            duration: Duration::from_secs(seconds),
            minutes: 0,
            directions: Direction::ALL,
            targets: &[Target::Postgres, Target::Mysql, Target::Sqlite, Target::Kafka],
            protocols: &[Protocol::Cooperative, Protocol::Consumer],
            lasts: false,
            is_brief: false,
            make,
        }
    }

    /// Restricts the fault to runs of at least this many minutes.
    pub(crate) const fn at_least_minutes(mut self, minutes: u32) -> Self {
        self.minutes = minutes;
        self
    }

    /// Restricts the fault to these directions.
    pub(crate) const fn in_directions(mut self, directions: &'static [Direction]) -> Self {
        self.directions = directions;
        self
    }

    /// Restricts the fault to these targets.
    pub(crate) const fn on_targets(mut self, targets: &'static [Target]) -> Self {
        self.targets = targets;
        self
    }

    /// Restricts the fault to these group protocols.
    pub(crate) const fn with_protocols(mut self, protocols: &'static [Protocol]) -> Self {
        self.protocols = protocols;
        self
    }

    /// Allows a brief fault to be injected while this one is active.
    pub(crate) const fn lasting(mut self) -> Self {
        self.lasts = true;
        self
    }

    /// Allows this fault to be injected while a lasting one is active.
    pub(crate) const fn brief(mut self) -> Self {
        self.is_brief = true;
        self
    }

    pub(crate) fn name(&self) -> &'static str {
        self.name
    }

    pub(crate) fn duration(&self) -> Duration {
        self.duration
    }

    pub(crate) fn minutes(&self) -> u32 {
        self.minutes
    }

    pub(crate) fn lasts(&self) -> bool {
        self.lasts
    }

    pub(crate) fn is_brief(&self) -> bool {
        self.is_brief
    }

    /// Returns whether the fault is possible in this run, and the run is long enough for it.
    pub(crate) fn fits(&self, run: Run) -> bool {
        run.minutes >= self.minutes && self.is_possible(run)
    }

    /// Returns whether the run's direction, target and protocol allow the fault.
    pub(crate) fn is_possible(&self, run: Run) -> bool {
        self.directions.contains(&run.direction)
            && self.targets.contains(&run.target)
            && self.protocols.contains(&run.protocol)
    }

    pub(crate) fn make(&self, random: SeededRandom) -> Box<dyn Fault> {
        (self.make)(random)
    }
}
