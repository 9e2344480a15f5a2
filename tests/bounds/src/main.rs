//! `bounds [--rows N] [NAME...]` measures the release build with real Kafka and database servers, and
//! compares the results with their limits.
//!
//! Every result is measured in the current run and printed next to its limit. A result counts only if each
//! record is stored exactly once, as a row or as a dead letter. Speeds are ratios between alternating runs.

mod backlog;
mod bad;
mod guest;
mod memory;
mod message;
mod metadata;
mod partitions;
mod requests;
mod reset;
mod restart;
mod scale;
mod slow_table;
mod start;
mod testbed;

use std::fmt;
use std::process::ExitCode;

use clap::{Parser, ValueEnum};

use crate::testbed::Testbed;

#[derive(Parser)]
struct Arguments {
    /// The number of records in the backlog.
    #[arg(long, default_value_t = 10_000_000)]
    rows: u64,
    /// The measurements to run. The default is all of them.
    names: Vec<Name>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Name {
    /// Memory with a large backlog.
    Backlog,
    /// Memory with 12 sinks, and with a compressed topic.
    Memory,
    /// The recovery from Metadata responses without brokers.
    Metadata,
    /// Memory and commits with 1,000 partitions.
    Partitions,
    /// Memory with a large record, and the rejection of an oversized one.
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
    /// Fetch requests and transactions at a steady rate of records.
    Requests,
    /// The time to the first rows after a start, and after a kill.
    Start,
    /// The first row after a restart with a backlog in 50 Debezium topics.
    Restart,
    /// The deletion of a long range of rows, within the server's idle timeout.
    Reset,
}

/// A measured value and its limit.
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
    let is_selected = |name| arguments.names.is_empty() || arguments.names.contains(&name);
    let mut all_hold = true;
    for name in Name::value_variants().iter().copied().filter(|name| is_selected(*name)) {
        // Each measurement gets new servers, so that it is not affected by the previous one.
        let testbed = Testbed::start().await;
        let bounds = match name {
            Name::Backlog => backlog::measure(&testbed, arguments.rows).await,
            Name::Memory => memory::measure(&testbed, arguments.rows).await,
            Name::Metadata => metadata::measure(&testbed).await,
            Name::Partitions => partitions::measure(&testbed).await,
            Name::Message => message::measure(&testbed).await,
            Name::Bad => bad::measure(&testbed).await,
            Name::SlowTable => slow_table::measure(&testbed).await,
            Name::Connections => guest::connections(&testbed).await,
            Name::Statements => guest::statements(&testbed).await,
            Name::Locked => guest::locked(&testbed).await,
            Name::Scale => scale::measure(&testbed).await,
            Name::Requests => requests::measure(&testbed).await,
            Name::Restart => restart::measure(&testbed).await,
            Name::Reset => reset::measure(&testbed).await,
            Name::Start => start::measure(&testbed).await,
        };
        for bound in bounds {
            all_hold &= bound.holds();
            println!("{bound}");
        }
    }
    if all_hold { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
