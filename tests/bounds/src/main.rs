//! `bounds [--rows N] [NAME...]`: what the released command keeps within, each bound measured between a real Kafka and a real Postgres.
//!
//! Invariant: every bound is a number that was measured in this run, beside its limit, and every record of the run is in the table, or among the dead letters, once:
//! a bound that is kept by losing records is none. Speeds are ratios of runs that took turns.

mod arena;
mod backlog;
mod bad;
mod guest;
mod memory;
mod message;
mod metadata;
mod partitions;
mod requests;
mod restart;
mod scale;
mod slow_table;
mod start;

use std::fmt;
use std::process::ExitCode;

use clap::{Parser, ValueEnum};

use crate::arena::Arena;

#[derive(Parser)]
struct Arguments {
    /// Records of the backlog.
    #[arg(long, default_value_t = 10_000_000)]
    rows: u64,
    /// What is measured; everything by default.
    names: Vec<Name>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Name {
    /// Memory under a backlog.
    Backlog,
    /// Memory with 12 sinks, and with a compressed topic.
    Memory,
    /// The recovery from Metadata responses without brokers.
    Metadata,
    /// Memory and commits with 1,000 partitions.
    Partitions,
    /// The largest record, and one that is larger.
    Message,
    /// Speed with bad records.
    Bad,
    /// The longest transaction on a table that takes 8 ms for each row.
    SlowTable,
    /// Time and memory as partitions, topics, writers, records and tables grow.
    Scale,
    /// The connections of 40 sinks, while they are busy and while they are idle.
    Connections,
    /// The entries that commits add to the server's statement statistics.
    Statements,
    /// The staleness of a sink's other tables while one is locked.
    Locked,
    /// Fetches and transactions under a steady flow.
    Requests,
    /// The first row behind a start, and behind a kill.
    Start,
    /// The first row after a restart with a backlog in 50 Debezium topics.
    Restart,
}

/// One measured number and what it must not pass.
struct Bound {
    what: String,
    measured: f64,
    limit: Limit,
    unit: &'static str,
}

#[derive(Clone, Copy)]
enum Limit {
    AtMost(f64),
    AtLeast(f64),
}

impl Bound {
    fn at_most(limit: f64, unit: &'static str, measured: f64, what: impl Into<String>) -> Self {
        Self { what: what.into(), measured, limit: Limit::AtMost(limit), unit }
    }

    fn at_least(limit: f64, unit: &'static str, measured: f64, what: impl Into<String>) -> Self {
        Self { what: what.into(), measured, limit: Limit::AtLeast(limit), unit }
    }

    fn holds(&self) -> bool {
        match self.limit {
            Limit::AtMost(limit) => self.measured <= limit,
            Limit::AtLeast(limit) => self.measured >= limit,
        }
    }
}

impl fmt::Display for Bound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { what, measured, unit, .. } = self;
        let verdict = if self.holds() { "holds " } else { "MISSED" };
        let (sign, limit) = match self.limit {
            Limit::AtMost(limit) => ("<=", limit),
            Limit::AtLeast(limit) => (">=", limit),
        };
        let decimals = if limit < 20.0 { 2 } else { 0 };
        write!(f, "{verdict} {what}: {measured:.decimals$} {unit} ({sign} {limit})")
    }
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
    runtime.block_on(run(&arguments))
}

async fn run(arguments: &Arguments) -> ExitCode {
    let wants = |name| arguments.names.is_empty() || arguments.names.contains(&name);
    let mut all_hold = true;
    for name in Name::value_variants().iter().copied().filter(|name| wants(*name)) {
        // Servers of its own, so that nothing that one leaves behind weighs on the next.
        let arena = Arena::open().await;
        let bounds = match name {
            Name::Backlog => backlog::measure(&arena, arguments.rows).await,
            Name::Memory => memory::measure(&arena, arguments.rows).await,
            Name::Metadata => metadata::measure(&arena).await,
            Name::Partitions => partitions::measure(&arena).await,
            Name::Message => message::measure(&arena).await,
            Name::Bad => bad::measure(&arena).await,
            Name::SlowTable => slow_table::measure(&arena).await,
            Name::Connections => guest::connections(&arena).await,
            Name::Statements => guest::statements(&arena).await,
            Name::Locked => guest::locked(&arena).await,
            Name::Scale => scale::measure(&arena).await,
            Name::Requests => requests::measure(&arena).await,
            Name::Restart => restart::measure(&arena).await,
            Name::Start => start::measure(&arena).await,
        };
        for bound in bounds {
            all_hold &= bound.holds();
            println!("{bound}");
        }
    }
    if all_hold { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
