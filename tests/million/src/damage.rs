//! The schedule of faults, which is the same for every contender.

use std::fmt;
use std::time::{Duration, Instant};

use oncesink_test_support::driver::faults;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use crate::contender::{Contender, Kind};
use crate::instances::Instances;
use crate::throttle::{self, Progress};

/// The number of kills among the three static members, which get their partitions back at once.
const KILLS: usize = 21;
/// A fourth instance joins before these kills. It is killed the second time, and otherwise stopped.
const JOINS: [usize; 3] = [3, 10, 17];
const FREEZES: usize = 2;
/// The deadline for the rows that remain after the last fault.
const FINISH: Duration = Duration::from_secs(180);

/// The numbers of faults that happened.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Damage {
    kills: usize,
    /// Kills during a transaction that the database showed as open.
    in_transaction: usize,
    /// Freezes with a takeover, a thaw and a return to work.
    freezes: usize,
    /// Joins and departures that led to a new assignment.
    rebalances: usize,
    /// How often the command logged that the database or the consumer group had fenced it.
    fenced: usize,
    /// COMMITs whose response was lost.
    in_doubt: usize,
}

impl Damage {
    async fn kill(&mut self, instances: &mut Instances<'_>, index: usize, in_transaction: bool) {
        instances.kill(index, in_transaction).await;
        self.killed(in_transaction);
    }

    /// Counts a kill.
    pub(crate) fn killed(&mut self, in_transaction: bool) {
        self.kills += 1;
        self.in_transaction += usize::from(in_transaction);
    }

    /// Like [`Self::shortcomings`], for a run whose only faults are kills.
    pub(crate) fn shortcomings_of_kills(&self) -> Vec<String> {
        short(&[("kills", self.kills, 20), ("kills in a transaction", self.in_transaction, 10)])
    }

    /// Returns the faults that were too rare for the run to prove anything.
    pub(crate) fn shortcomings(&self) -> Vec<String> {
        short(&[
            ("kills", self.kills, 20),
            ("kills in a transaction", self.in_transaction, 10),
            ("freezes with takeover and thaw", self.freezes, 2),
            ("rebalances", self.rebalances, 5),
            ("commits in doubt", self.in_doubt, 1),
        ])
    }
}

/// Describes each count that is below its minimum.
pub(crate) fn short(minimum: &[(&str, usize, usize)]) -> Vec<String> {
    let short = minimum.iter().filter(|(_, seen, least)| seen < least);
    short.map(|(what, seen, least)| format!("only {seen} of {least} {what}")).collect()
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "kills {}, in_transaction {}, freezes {}, rebalances {}, fenced {}, in_doubt {}",
            self.kills, self.in_transaction, self.freezes, self.rebalances, self.fenced, self.in_doubt
        )
    }
}

/// Causes all faults, waits for the remaining rows, and stops the instances. It also returns the number of
/// duplicates that the kills alone caused.
pub(crate) async fn inflict(contender: &Contender) -> (Damage, i64) {
    let progress = Progress::default();
    let mut instances = Instances::start(contender);
    let mut damage = Damage::default();
    let begin = Instant::now();
    let duplicates_after_kills = tokio::select! {
        duplicates = schedule(&mut instances, &mut damage, &progress) => duplicates,
        () = throttle::pace(contender, &progress) => 0,
    };

    let damaged = begin.elapsed();
    throttle::disable(contender).await;
    finish(contender).await;
    instances.stop_all().await;

    if contender.kind == Kind::Oncesink {
        damage.fenced = instances.count_lines("another process claimed it")
            + instances.count_lines("in a consumer group rebalance");
        damage.in_doubt = instances.count_lines("in doubt: ");
    }
    let damaged = damaged.as_secs_f64();
    let whole = begin.elapsed().as_secs_f64();
    eprintln!("{}: {damaged:.0} s of damage, {whole:.0} s in all", contender.kind);
    (damage, duplicates_after_kills)
}

async fn schedule(instances: &mut Instances<'_>, damage: &mut Damage, progress: &Progress) -> i64 {
    let steps = KILLS + 1 + FREEZES;
    instances.wait_until_all_are_owned().await;

    for kill in 0..KILLS {
        if JOINS.contains(&kill) {
            join_and_leave(instances, damage, kill == JOINS[1]).await;
        }
        damage.kill(instances, kill % 3, kill % 4 > 0).await;
        progress.set(kill + 1, steps);
    }

    let duplicates = instances.contender.duplicates().await;
    lose_a_commit(instances, damage).await;
    progress.set(KILLS + 1, steps);

    for freeze in 0..FREEZES {
        instances.freeze(freeze).await;
        damage.freezes += 1;
        progress.set(KILLS + 2 + freeze, steps);
    }
    duplicates
}

/// Adds a fourth instance, and removes it once it has partitions.
async fn join_and_leave(instances: &mut Instances<'_>, damage: &mut Damage, by_kill: bool) {
    let newcomer = instances.group.start("");
    instances.wait_for_assignment(newcomer).await;
    damage.rebalances += 1;
    if by_kill {
        damage.kill(instances, newcomer, true).await;
        instances.wait_until_all_are_owned().await;
    } else {
        instances.leave(newcomer).await;
    }
    damage.rebalances += 1;
}

/// Adds an instance that loses the response to a successful COMMIT.
async fn lose_a_commit(instances: &mut Instances<'_>, damage: &mut Damage) {
    let proxy = Proxy::start(&instances.contender.url);
    let newcomer = instances.group.start_behind("", Some(proxy));
    instances.wait_for_assignment(newcomer).await;
    damage.rebalances += 1;
    let proxy = instances.group.running[newcomer].proxy.as_ref().expect("the proxy of the new instance");
    instances.require(faults::inject(proxy, Point::CommitOf("orders".into()), Action::CutAfter).await).await;
    damage.in_doubt += 1;
    instances.leave(newcomer).await;
    damage.rebalances += 1;
}

async fn finish(contender: &Contender) {
    let ends: Vec<i64> = (0..crate::orders::PARTITIONS).map(|p| contender.orders.end(p)).collect();
    let begin = Instant::now();
    while contender.written().await != ends && begin.elapsed() < FINISH {
        tokio::time::sleep(Duration::from_millis(300)).await;
    }

    // A bad order may follow the last row.
    let all: Vec<i64> = (0..crate::orders::PARTITIONS).map(|p| contender.orders.of(p)).collect();
    let stored = "SELECT last_offset FROM kafka_offsets ORDER BY partition_id";
    let is_ours = contender.kind == Kind::Oncesink;
    while is_ours && contender.integers(stored).await != all && begin.elapsed() < FINISH {
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
}
