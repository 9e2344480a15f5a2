//! The kinds of faults, a file each.
//!
//! To add one, write `fault/NAME.rs` and a line for it in [`KINDS`] and in the list of modules; nothing else needs to know it. The file holds
//!
//! - `pub(crate) const KIND: Kind = Kind::new("name", seconds, |dice| Box::new(..))`: its name in `schedule:` and `faults:`; how many seconds it takes on a busy
//!   machine from its blow until records flow again; how one is made. Where it does not fit every run, that follows: `.at_least_minutes(10)` (all kinds but the
//!   common ones: a short run has no room for them), `.going(&[Direction::Outbox])`, `.on(&[Target::Postgres])`, `.by(&[Protocol::Cooperative])`.
//! - a struct that keeps what one fault has to remember between its steps, and the steps themselves, [`Fault`]: the blow, how it is *seen* to have happened (in the
//!   database, in Kafka, in what an instance says or how it ended; never only by having called something), and how it is taken back.
//!
//! A fault takes every random choice, such as the instance and the moment, from its [`SeededRandom`]. The
//! same seed therefore repeats the same choices.
//! Every wait goes by [`Arena::until`], which has a deadline and says what was waited for. A step that fails, or panics, makes the run a failure ("a planned fault was not
//! carried out"); `heal` is called all the same. After it the arena waits until every record of before is written, so a fault need not do that.
//!
//! Faults overlap in long runs: a kind that is `.lasting()` may be in force, seen and not yet taken back, when one strikes that is `.brief()`; then the lasting one is taken
//! back, and only then the brief one is seen. Both befall the instance that [`Arena::pick`] gives. So a lasting one waits for nothing of an instance when it is taken back, and
//! a brief one asks neither the database nor an instance for anything when it strikes, but through [`Arena::pick`], [`Arena::holding`] and [`Moment::choose`](crate::moment::Moment::choose).
//!
//! A fault that keeps records from flowing for a while (a database that is down) holds [`Watch::excuse`](crate::watch::Watch::excuse) meanwhile, or its partitions count as
//! idle. One that is done to instances is done to the controls as well ([`Arena::rivals`]): they have to fail under it.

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

use crate::arena::Arena;
use crate::run::{Direction, Protocol, Run, Target};

/// All kinds.
#[rustfmt::skip]
pub(crate) const KINDS: &[&Kind] = &[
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

/// One fault, from its blow to its end.
#[async_trait(?Send)]
pub(crate) trait Fault {
    /// The blow.
    async fn strike(&mut self, arena: &mut Arena) -> Result<(), StepError>;

    /// Waits until it is seen to have happened.
    async fn seen(&mut self, arena: &mut Arena) -> Result<(), StepError>;

    /// Takes it back, also when a step before has failed half-way.
    async fn heal(&mut self, arena: &mut Arena) -> Result<(), StepError>;
}

/// A kind of fault, and the runs that it fits.
pub(crate) struct Kind {
    name: &'static str,
    room: Duration,
    minutes: u32,
    directions: &'static [Direction],
    targets: &'static [Target],
    protocols: &'static [Protocol],
    lasts: bool,
    is_brief: bool,
    make: fn(SeededRandom) -> Box<dyn Fault>,
}

impl Kind {
    /// A kind that fits every run.
    pub(crate) const fn new(
        name: &'static str,
        seconds: u64,
        make: fn(SeededRandom) -> Box<dyn Fault>,
    ) -> Self {
        Self {
            name,
            room: Duration::from_secs(seconds),
            minutes: 0,
            directions: Direction::ALL,
            targets: &[Target::Postgres, Target::Mysql, Target::Sqlite, Target::Kafka],
            protocols: &[Protocol::Cooperative, Protocol::Consumer],
            lasts: false,
            is_brief: false,
            make,
        }
    }

    /// Only in runs of at least so many minutes.
    pub(crate) const fn at_least_minutes(mut self, minutes: u32) -> Self {
        self.minutes = minutes;
        self
    }

    /// Only in these directions.
    pub(crate) const fn going(mut self, directions: &'static [Direction]) -> Self {
        self.directions = directions;
        self
    }

    /// Only on these targets.
    pub(crate) const fn on(mut self, targets: &'static [Target]) -> Self {
        self.targets = targets;
        self
    }

    /// Only by these protocols.
    pub(crate) const fn by(mut self, protocols: &'static [Protocol]) -> Self {
        self.protocols = protocols;
        self
    }

    /// Others may strike while it is in force.
    pub(crate) const fn lasting(mut self) -> Self {
        self.lasts = true;
        self
    }

    /// May strike while another is in force.
    pub(crate) const fn brief(mut self) -> Self {
        self.is_brief = true;
        self
    }

    pub(crate) fn name(&self) -> &'static str {
        self.name
    }

    pub(crate) fn room(&self) -> Duration {
        self.room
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

    /// Whether it belongs into a run of this length.
    pub(crate) fn fits(&self, run: Run) -> bool {
        run.minutes >= self.minutes && self.is_possible(run)
    }

    /// Whether it can strike there at all.
    pub(crate) fn is_possible(&self, run: Run) -> bool {
        self.directions.contains(&run.direction)
            && self.targets.contains(&run.target)
            && self.protocols.contains(&run.protocol)
    }

    pub(crate) fn make(&self, dice: SeededRandom) -> Box<dyn Fault> {
        (self.make)(dice)
    }
}
