//! The program behind `scripts/sequences`. It runs random sequences of changes in the world and of operator
//! commands, with the real command and two real Kafka clusters.
//!
//! A seed chooses a [`scenario`], and then the steps of a [`sequence`]. The [`world`] has the topics, the
//! producers and the mirrors. The [`operator`] runs the command and follows its advice. Two properties must
//! hold:
//!
//! - Safety: each record takes effect once, and no row goes back to an older value, unless the operator has
//!   consented. The [`reference`](mod@reference) checks this, and lists every exception.
//! - Progress: every refusal leads to a running sink by the commands that it prints, or it names what must
//!   change outside oncesink. The operator checks this.
//!
//! This program shares no code with the product.

mod journal;
mod operator;
mod record;
mod reference;
mod scenario;
mod sequence;
mod tables;
mod world;

use std::ops::Range;
use std::panic::AssertUnwindSafe;
use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use futures_util::{FutureExt, StreamExt, stream};

use crate::journal::{Failure, Journal, Tally};
use crate::scenario::Scenario;
use crate::sequence::Sequence;
use crate::tables::DatabaseKind;
use crate::world::Clusters;

#[derive(Parser)]
#[command(bin_name = "scripts/sequences")]
struct Arguments {
    /// The seeds to run, such as 7 or 0..300.
    #[arg(default_value = "0..300", value_parser = parse_seeds)]
    seeds: Vec<Range<u64>>,
    /// The databases, separated by commas. Every seed runs on each of them.
    #[arg(long, value_delimiter = ',', default_value = "sqlite")]
    target: Vec<DatabaseKind>,
    /// The number of sequences that run at the same time.
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u16).range(1..))]
    parallel: u16,
    /// Prints the steps of every sequence, with the output of each command.
    #[arg(long)]
    verbose: bool,
}

fn parse_seeds(text: &str) -> Result<Range<u64>, String> {
    let number = |text: &str| text.parse::<u32>().map(u64::from).map_err(|error| error.to_string());
    let seeds = match text.split_once("..") {
        Some((first, end)) => number(first)?..number(end)?,
        None => number(text)?..number(text)? + 1,
    };
    if seeds.is_empty() { Err("the range has no seed".to_owned()) } else { Ok(seeds) }
}

#[tokio::main]
async fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let began = Instant::now();
    let clusters = Clusters::start().await;

    let seeds = arguments.seeds.iter().cloned().flatten();
    let runs = seeds.flat_map(|seed| arguments.target.iter().map(move |target| (seed, *target)));
    let mut results = stream::iter(runs)
        .map(|(seed, target)| run(&clusters, seed, target, arguments.verbose))
        .buffer_unordered(arguments.parallel.into());

    let mut tally = Tally::default();
    let mut passed = 0;
    let mut failed = Vec::new();
    while let Some((name, journal, result)) = results.next().await {
        tally.add(journal.tally());
        match result {
            Ok(()) => {
                passed += 1;
                if arguments.verbose {
                    println!("\npassed: scripts/sequences {name}\n{journal}");
                }
            }
            Err(failure) => {
                println!(
                    "\nFAILED: scripts/sequences {name}\n{journal}{}",
                    journal.shorten(&failure.to_string())
                );
                failed.push(name);
            }
        }
    }

    println!("\n{tally}");
    for name in &failed {
        println!("failed: scripts/sequences {name}");
    }
    println!("sequences: {passed} passed, {} failed, in {} s", failed.len(), began.elapsed().as_secs());
    if failed.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Runs one sequence. Returns the arguments that repeat it, its steps and its result.
async fn run(
    clusters: &Clusters,
    seed: u64,
    target: DatabaseKind,
    is_verbose: bool,
) -> (String, Journal, Result<(), Failure>) {
    let scenario = Scenario::of(seed);
    let mut journal = Journal::new(&scenario, is_verbose);

    let sequence = async { Sequence::new(clusters, &scenario, target, &mut journal).await.run().await };
    let result = AssertUnwindSafe(sequence).catch_unwind().await.unwrap_or(Err(Failure::Panic));
    (format!("{seed} --target {target}"), journal, result)
}
