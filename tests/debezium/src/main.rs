//! `debezium [--changes N] [--only STREAM] [--sample FOLDER] [--source-only]`: tables of Postgres and MySQL are changed, a real Debezium captures them, and
//! the command copies each stream into both databases while it is killed again and again.
//!
//! Exits 0 only if every copy equals its source, and the topics held every kind of event that the run is about.

mod census;
mod changes;
mod column;
mod compare;
mod copy;
mod handover;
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

/// The changes come in so many parts, and each part brings every sink a kill.
const ROUNDS: u32 = 10;
/// With fewer changes some kind of event would not occur.
const FEWEST: u32 = 1_000;

#[derive(Parser)]
struct Arguments {
    /// Changed rows of each source, behind its snapshot; a tenth of them for the streams without schemas.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(i64::from(FEWEST)..))]
    changes: u32,
    /// These streams alone.
    #[arg(long, value_delimiter = ',', value_parser = STREAMS.map(|stream| stream.name))]
    only: Vec<String>,
    /// Write some records of each topic and kind of event into this folder.
    #[arg(long)]
    sample: Option<PathBuf>,
    /// Copy nothing: for a look at what Debezium sends.
    #[arg(long)]
    source_only: bool,
    /// Only follow the guide to copying a database.
    #[arg(long, exclusive = true)]
    copy: bool,
    /// Instead: move from Debezium's JDBC sink to the command and back, and count the rows.
    #[arg(long = "move", exclusive = true)]
    moves: bool,
    /// Run only the second part of --move, which compares imported configurations with their connectors.
    /// Names restrict it to those cases.
    #[arg(long, exclusive = true, num_args = 0.., value_delimiter = ',', value_name = "CASE")]
    #[arg(value_parser = PossibleValuesParser::new(differential::CASES.iter().map(|case| case.name).chain([differential::VALUES])))]
    import: Option<Vec<String>>,
}

#[tokio::main]
async fn main() -> ExitCode {
    let faults = run(&Arguments::parse()).await.unwrap_or_else(|fault| vec![fault]);
    for fault in &faults {
        eprintln!("failed: {fault}");
    }
    if faults.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// What is wrong in the end, or why the end was not reached.
async fn run(arguments: &Arguments) -> Result<Vec<String>, String> {
    if arguments.copy {
        return copy::run().await;
    }
    let (kafka, servers) =
        tokio::join!(KafkaCluster::start(KafkaOptions::one().heap_mb(256)), Servers::start(!arguments.moves));
    if arguments.moves {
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
        let changes = if stream.schemas { arguments.changes } else { FEWEST.max(arguments.changes / 10) };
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
    try_join_all(pipelines.iter().map(|(source, ..)| source.snapshot_taken(&connect))).await?;

    for number in 1..=ROUNDS {
        let rounds = pipelines
            .iter_mut()
            .map(|(source, changes, sinks)| round(number, source, changes, sinks, &connect));
        all(rounds).await?;
        eprintln!("round {number} of {ROUNDS}");
    }
    connect.stop().await;

    let mut faults = Vec::new();
    for (source, _, sinks) in &pipelines {
        faults.extend(census::take(source, arguments.sample.as_deref()).await);
        faults.extend(all(sinks.iter().map(|sink| finish(source, sink))).await.err());
    }
    if arguments.only.is_empty() && !arguments.source_only {
        faults.extend(copy::run().await.unwrap_or_else(|fault| vec![fault]));
    }
    Ok(faults)
}

async fn round(
    number: u32,
    source: &Source<'_>,
    changes: &mut Changes,
    sinks: &[Sink],
    connect: &Connect,
) -> Result<(), String> {
    if number == ROUNDS / 2 {
        // Under sinks that run, and have written the table as it was. The copies go first, as they must.
        let running: Vec<_> = sinks.iter().map(Sink::start).collect();
        let catch_up =
            || all(sinks.iter().zip(&running).map(|(sink, process)| sink.catch_up(source, process)));
        catch_up().await?;
        for sink in sinks {
            sink.place.execute(&tables::extension(sink.place.kind)).await;
        }
        changes.alter(source).await;
        changes.make(source, false).await;
        source.captured(connect).await?;
        catch_up().await?;
        running.iter().for_each(|process| process.kill9());
        return Ok(());
    }
    changes.make(source, number.is_multiple_of(3)).await;
    source.captured(connect).await?;
    all(sinks.iter().map(|sink| sink.kill_at_a_commit(number))).await
}

async fn finish(source: &Source<'_>, sink: &Sink) -> Result<(), String> {
    sink.catch_up(source, &sink.start()).await?;
    let rows = compare::tables(source, &sink.place).await.map_err(|why| format!("{}: {why}", sink.name))?;
    println!(
        "{}: {rows} rows are equal after {} changes and {ROUNDS} kills",
        sink.name,
        source.round * ROUNDS
    );
    Ok(())
}

/// Side by side and each to its end, so that one run tells the reasons of all.
async fn all(steps: impl Iterator<Item = impl Future<Output = Result<(), String>>>) -> Result<(), String> {
    let faults: Vec<String> = join_all(steps).await.into_iter().filter_map(Result::err).collect();
    if faults.is_empty() { Ok(()) } else { Err(faults.join("\n")) }
}
