//! `debezium [--changes N] [--only STREAM] [--sample FOLDER] [--source-only]` changes tables in Postgres and
//! MySQL, and captures the changes with a real Debezium. The command copies each stream into both databases,
//! and is killed repeatedly.
//!
//! The program exits with 0 only if every copy equals its source, and the topics contained every required
//! kind of event.

mod census;
mod changes;
mod column;
mod compare;
mod copy;
mod handover;
mod histories;
mod place;
mod sink;
mod source;
mod special;
mod tables;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use clap::builder::PossibleValuesParser;
use futures_util::future::{join_all, try_join_all};
use oncesink_test_support::kafka::{Connect, KafkaCluster, KafkaOptions};

use crate::changes::Changes;
use crate::handover::differential;
use crate::place::{Kind, Servers};
use crate::sink::Sink;
use crate::source::{STREAMS, Source};

/// The changes are made in this many rounds. Every sink is killed once in each round.
const ROUNDS: u32 = 10;
/// With fewer changes, some kinds of event would not occur.
const MIN_CHANGES: u32 = 1_000;

#[derive(Parser)]
struct Arguments {
    /// The number of changes in each source after its snapshot. Streams without schemas get a tenth of them.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(i64::from(MIN_CHANGES)..))]
    changes: u32,
    /// Run only these streams.
    #[arg(long, value_delimiter = ',', value_parser = STREAMS.map(|stream| stream.name))]
    only: Vec<String>,
    /// Write sample records of each topic and kind of event into this folder.
    #[arg(long)]
    sample: Option<PathBuf>,
    /// Start no sinks. Use this to inspect what Debezium sends.
    #[arg(long)]
    source_only: bool,
    /// Only follow the guide to copying a database.
    #[arg(long, exclusive = true)]
    copy: bool,
    /// Only migrate from Debezium's JDBC sink to the command and back, and count the rows.
    #[arg(long = "move", exclusive = true)]
    moves: bool,
    /// Run only the second part of --move, which compares imported configurations with their connectors.
    /// Names restrict it to those cases.
    #[arg(long, exclusive = true, num_args = 0.., value_delimiter = ',', value_name = "CASE")]
    #[arg(value_parser = PossibleValuesParser::new(differential::CASES.iter().map(|case| case.name).chain([differential::VALUES])))]
    import: Option<Vec<String>>,
    /// Only run this many seeded histories, and compare their copies with queries on the source.
    #[arg(long, value_name = "SEEDS", conflicts_with_all = ["changes", "only", "sample", "source_only"])]
    histories: Option<u64>,
    /// The seed of the first history.
    #[arg(long, default_value_t = 0, requires = "histories")]
    first_seed: u64,
    /// Copy the histories only with these variants of the mapping.
    #[arg(long, requires = "histories", value_delimiter = ',')]
    #[arg(value_parser = PossibleValuesParser::new(histories::variant_names()))]
    variants: Vec<String>,
    /// Keep the captured histories in this file. If it exists, it is read, and Debezium does not run.
    #[arg(long, requires = "histories", value_name = "FILE")]
    events: Option<PathBuf>,
}

#[tokio::main]
async fn main() -> ExitCode {
    let failures = run(&Arguments::parse()).await.unwrap_or_else(|failure| vec![failure]);
    for failure in &failures {
        eprintln!("failed: {failure}");
    }
    if failures.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Returns the failures of the final checks, or the error that ended the run early.
async fn run(arguments: &Arguments) -> Result<Vec<String>, String> {
    if arguments.copy {
        return copy::run().await;
    }
    if let Some(count) = arguments.histories {
        let seeds = arguments.first_seed..arguments.first_seed + count;
        return histories::run(seeds, &arguments.variants, arguments.events.as_deref()).await;
    }

    let (kafka, servers) =
        tokio::join!(KafkaCluster::start(KafkaOptions::one().heap_mb(256)), Servers::start(!arguments.moves));
    if arguments.moves {
        handover::verification::run(&kafka, &servers).await;
        handover::run(&kafka, &servers).await;
        return Ok(differential::run(&kafka, &servers, &[]).await);
    }
    if let Some(cases) = &arguments.import {
        return Ok(differential::run(&kafka, &servers, cases).await);
    }

    let mut pipelines = Vec::new();
    for stream in STREAMS {
        if !arguments.only.is_empty() && !arguments.only.iter().any(|name| name == stream.name) {
            continue;
        }
        let changes =
            if stream.schemas { arguments.changes } else { MIN_CHANGES.max(arguments.changes / 10) };
        let source = Source::new(stream, changes.div_ceil(ROUNDS), &kafka, &servers).await;
        let changes = Changes::begin(&source).await;
        let mut sinks = Vec::new();
        if !arguments.source_only {
            for kind in [Kind::Postgres, Kind::Mysql] {
                sinks.push(Sink::new(&source, servers.place(kind, "copy").await).await?);
            }
        }
        pipelines.push((source, changes, sinks));
    }

    let connectors: Vec<String> = pipelines.iter().map(|(source, ..)| source.connector()).collect();
    let connect = Connect::start(&kafka, &connectors);
    try_join_all(pipelines.iter().map(|(source, ..)| source.wait_for_snapshot(&connect))).await?;

    for number in 1..=ROUNDS {
        let rounds = pipelines
            .iter_mut()
            .map(|(source, changes, sinks)| round(number, source, changes, sinks, &connect));
        run_all(rounds).await?;
        eprintln!("round {number} of {ROUNDS}");
    }
    connect.stop().await;

    let mut failures = Vec::new();
    for (source, _, sinks) in &pipelines {
        failures.extend(census::count_events(source, arguments.sample.as_deref()).await);
        failures.extend(run_all(sinks.iter().map(|sink| finish(source, sink))).await.err());
    }
    if arguments.only.is_empty() && !arguments.source_only {
        failures.extend(copy::run().await.unwrap_or_else(|failure| vec![failure]));
    }
    Ok(failures)
}

async fn round(
    number: u32,
    source: &Source<'_>,
    changes: &mut Changes,
    sinks: &[Sink],
    connect: &Connect,
) -> Result<(), String> {
    if number == ROUNDS / 2 {
        // Change the schema while the sinks are running, after they have written to the old table. The copies
        // must be altered before the source.
        let running: Vec<_> = sinks.iter().map(Sink::start).collect();
        let catch_up =
            || run_all(sinks.iter().zip(&running).map(|(sink, process)| sink.catch_up(source, process)));
        catch_up().await?;

        for sink in sinks {
            sink.place.execute(&tables::shared_schema_change(sink.place.kind)).await;
        }
        changes.alter(source).await;
        changes.make(source, false).await;

        source.wait_until_captured(connect).await?;
        catch_up().await?;
        running.iter().for_each(|process| process.kill9());
        return Ok(());
    }

    changes.make(source, number.is_multiple_of(3)).await;
    source.wait_until_captured(connect).await?;
    run_all(sinks.iter().map(|sink| sink.kill_during_commit(number))).await
}

async fn finish(source: &Source<'_>, sink: &Sink) -> Result<(), String> {
    sink.catch_up(source, &sink.start()).await?;
    let rows =
        compare::tables(source, &sink.place).await.map_err(|error| format!("{}: {error}", sink.name))?;
    println!(
        "{}: {rows} rows are equal after {} changes and {ROUNDS} kills",
        sink.name,
        source.round * ROUNDS
    );
    Ok(())
}

/// Runs the steps concurrently and waits for all of them, so that one run reports every failure.
async fn run_all(
    steps: impl Iterator<Item = impl Future<Output = Result<(), String>>>,
) -> Result<(), String> {
    let failures: Vec<String> = join_all(steps).await.into_iter().filter_map(Result::err).collect();
    if failures.is_empty() { Ok(()) } else { Err(failures.join("\n")) }
}
