//! Decides for each run of a batch whether it gets statements of its own or goes into a block.
//!
//! A statement costs a round trip. A block needs a fixed number of round trips, but the server compiles it
//! anew in each transaction, and executes a statement for each row. This module finds the choice for which
//! the sum of the server's work and the waiting is lowest.
//!
//! All costs are in microseconds. They are estimates from Postgres 15, and leave out the work that both ways
//! have in common. The benchmarks `copy_backlog`, `copy_steady` and `pattern_*` show their effect.

use std::collections::BTreeMap;

use oncesink_sql::internal::sink::Operation;

use crate::block::STEPS_MAX;
use crate::changes::Run;
use crate::statement::{StatementReuse, WriteStatement};
use crate::store::{KEPT_STATEMENTS_MAX, Link};

/// The cost of a way that must not be chosen. A sum of many such costs does not overflow.
pub(crate) const IMPOSSIBLE: u64 = 1 << 40;

/// Executing a prepared statement.
const EXECUTION: Work = Work { fixed: 80, for_column: 5 };
/// Parsing and planning a statement.
const PLANNING: Work = Work { fixed: 150, for_column: 12 };
/// Compiling and planning the statement of a block for one table and operation.
const COMPILATION: Work = Work { fixed: 500, for_column: 50 };
/// What a row costs more in a block than in a statement for many rows.
const SINGLE_ROW: Work = Work { fixed: 18, for_column: 1 };
/// Starting a block, apart from its round trips.
const BLOCK: u64 = 400;

/// Up to this length, a round trip counts half. A short wait hardly slows the sink, whereas the server's work
/// takes time from its other users.
const SHORT_WAIT: u64 = 2000;

/// A table usually needs this many prepared statements, for its upserts and its deletes.
const STATEMENTS_FOR_TABLE: usize = 2;

/// Work of the server that grows with the number of columns.
struct Work {
    fixed: u64,
    for_column: u64,
}

impl Work {
    fn of(&self, run: &Run<'_>) -> u64 {
        self.fixed + self.for_column * run.columns.len() as u64
    }
}

/// The costs that depend on the way to the server.
pub(crate) struct Prices {
    round_trip: u64,
    /// The round trips of a statement that could stay prepared.
    trips_if_reusable: u64,
    /// The cost of one more block.
    pub(crate) block: u64,
}

impl Prices {
    /// `tables` is the number of tables that the sink has open.
    pub(crate) fn new(link: &Link, tables: usize) -> Self {
        // Preparing a statement takes a round trip, and so does closing the one whose place it takes.
        let trips_if_reusable = match link.is_pooled() {
            true => 2,
            false if tables * STATEMENTS_FOR_TABLE > KEPT_STATEMENTS_MAX => 3,
            false => 1,
        };

        let measured = link.round_trip();
        let round_trip = measured - measured.min(SHORT_WAIT) / 2;

        // A block has a reusable statement for its values, and then runs in one round trip.
        let block = BLOCK + round_trip * (if link.is_pooled() { 3 } else { 2 });
        Self { round_trip, trips_if_reusable, block }
    }

    /// Returns the cost of these statements for a run.
    pub(crate) fn of_statements(&self, run: &Run<'_>, statements: &[WriteStatement]) -> u64 {
        let cost = |statement: &WriteStatement| match statement.bound().map(|bound| bound.prepared) {
            Some(StatementReuse::Named) => self.of_statement(run, self.trips_if_reusable),
            Some(StatementReuse::Once) => self.of_statement(run, 2),
            // A COPY waits for the server when it begins and when it ends, but has no plan.
            None => 2 * self.round_trip + EXECUTION.of(run),
        };
        statements.iter().map(cost).sum()
    }

    fn of_statement(&self, run: &Run<'_>, trips: u64) -> u64 {
        trips * self.round_trip + EXECUTION.of(run) + if trips > 1 { PLANNING.of(run) } else { 0 }
    }

    /// Returns the costs of each run, if one reusable statement can write it.
    pub(crate) fn of_runs(&self, runs: &[Run<'_>]) -> Vec<RunCost> {
        let kind_of = |run: &Run<'_>| (run.step.table_changes.target, run.step.operation);
        let mut counts = BTreeMap::<Kind, u64>::new();
        runs.iter().for_each(|run| *counts.entry(kind_of(run)).or_default() += 1);

        let cost = |run: &Run<'_>| {
            let (kind, compilation, rows) = (kind_of(run), COMPILATION.of(run), run.rows.len() as u64);
            let share_of_block = rows * self.block / STEPS_MAX as u64;
            RunCost {
                kind,
                compilation,
                in_block: compilation / counts[&kind] + rows * SINGLE_ROW.of(run) + share_of_block,
                alone: self.of_statement(run, self.trips_if_reusable),
            }
        };
        runs.iter().map(cost).collect()
    }
}

/// A target and an operation. A block has one statement for all runs that have them in common.
type Kind = (usize, Operation);

/// What each way of writing a run costs.
pub(crate) struct RunCost {
    kind: Kind,
    compilation: u64,
    /// The cost in a block. It includes the run's share of `compilation`.
    pub(crate) in_block: u64,
    /// The cost with statements of its own.
    pub(crate) alone: u64,
}

/// Returns for each run whether it should get its own statements. `block` is the cost of one more block.
pub(crate) fn cheapest(runs: &[RunCost], block: u64) -> Vec<bool> {
    // These are the lowest costs of the runs so far, if the last one is alone and if it is in a block.
    let (mut if_alone, mut if_in_block) = (0, IMPOSSIBLE);
    // For each run and each of those cases, this says whether the run before it is alone.
    let mut follows_statement = Vec::with_capacity(runs.len());

    for (run, recompilation) in runs.iter().zip(recompilations(runs)) {
        let with_new_block = if_alone + block + recompilation;
        follows_statement.push((if_alone <= if_in_block, with_new_block <= if_in_block));
        (if_alone, if_in_block) =
            (if_alone.min(if_in_block) + run.alone, with_new_block.min(if_in_block) + run.in_block);
    }

    let mut are_alone = vec![false; runs.len()];
    let mut is_alone = if_alone <= if_in_block;
    for (nth, (case_alone, case_in_block)) in follows_statement.into_iter().enumerate().rev() {
        are_alone[nth] = is_alone;
        is_alone = if is_alone { case_alone } else { case_in_block };
    }
    are_alone
}

/// Returns for each run what a block that begins with it must compile, although an earlier block has done so.
fn recompilations(runs: &[RunCost]) -> Vec<u64> {
    let mut spans = BTreeMap::new();
    for (nth, run) in runs.iter().enumerate().filter(|(_, run)| run.in_block < run.alone) {
        spans.entry(run.kind).or_insert((nth, nth, run.compilation)).1 = nth;
    }

    // A kind counts from the run after its first one up to its last one.
    let mut changes = vec![(0, 0); runs.len() + 1];
    for (first, last, compilation) in spans.into_values() {
        changes[first + 1].0 += compilation;
        changes[last + 1].1 += compilation;
    }

    let mut sum = 0;
    let running_sum = changes.into_iter().map(|(added, removed)| {
        sum = sum + added - removed;
        sum
    });
    running_sum.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each run is a target with its costs in a block and alone. The result has `s` for a statement.
    fn choose(runs: &[(usize, u64, u64)], block: u64) -> String {
        let cost = |&(target, in_block, alone)| RunCost {
            kind: (target, Operation::Insert),
            compilation: 1000,
            in_block,
            alone,
        };
        let choices = cheapest(&Vec::from_iter(runs.iter().map(cost)), block);
        choices.into_iter().map(|is_alone| if is_alone { 's' } else { 'b' }).collect()
    }

    #[test]
    fn a_block_must_save_more_than_it_costs() {
        assert_eq!(choose(&[(0, 10, 100), (1, 10, 100)], 200), "ss");
        assert_eq!(choose(&[(0, 10, 100), (1, 10, 100), (2, 10, 100)], 200), "bbb");
        assert_eq!(choose(&[], 200), "");
    }

    #[test]
    fn a_run_splits_a_block_only_if_that_pays_for_the_second_block() {
        let around = |long| [(0, 10, IMPOSSIBLE), (1, long, 100), (2, 10, IMPOSSIBLE)];

        assert_eq!(choose(&around(250), 200), "bbb");
        assert_eq!(choose(&around(350), 200), "bsb");
    }

    #[test]
    fn a_second_block_for_the_same_table_compiles_its_statement_again() {
        let around = |long| [(0, 10, IMPOSSIBLE), (1, long, 100), (0, 10, IMPOSSIBLE)];

        assert_eq!(choose(&around(1250), 200), "bbb");
        assert_eq!(choose(&around(1350), 200), "bsb");
    }

    #[test]
    fn an_impossible_way_is_never_chosen() {
        assert_eq!(choose(&[(0, 1, IMPOSSIBLE), (1, IMPOSSIBLE, 9000), (0, 1, IMPOSSIBLE)], 9000), "bsb");
    }
}
