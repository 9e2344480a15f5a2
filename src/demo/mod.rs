//! `demo`: demonstrates the exactly-once guarantee in half a minute, without Kafka or a database server.
//!
//! A mock cluster in this process holds the orders. Two child processes copy them into one SQLite file each,
//! whose table has no key that could hide a duplicate. One child is an ordinary `oncesink run`. The other is
//! a naive consumer that writes rows and then commits offsets to Kafka. Both are killed repeatedly, and then
//! the rows are counted.
//!
//! The demo must not help the sink in any way. It starts the sink through the command line, with a
//! configuration file that a user could have written.

mod child;
mod consumer;
mod count;
mod file;
mod naive;
mod orders;
mod progress;
mod query;
mod schedule;
mod tables;
#[cfg(any(test, not(target_os = "linux")))]
mod watchdog;
mod workload;

use std::path::Path;

use serde_json::json;

use self::consumer::DemoConsumerRunner;
use self::count::{DemoResult, RowTally};
use self::file::{DATABASE, DemoFiles, NAIVE_DATABASE};
use self::orders::PARTITIONS;
use self::progress::ProgressDisplay;
use self::schedule::KillSchedule;
use self::workload::{DemoTable, DemoWorkload};
use crate::arguments::{DemoArgs, DemoCommand};
use crate::exit::{CliError, Exit};
use crate::output::{ResultPrinter, grouped};

/// The most records in one transaction of either consumer. The Java consumer polls the same number at a time.
/// With few orders the batches are smaller, so that there are enough transactions to interrupt.
const BATCH_MAX: i64 = 500;
const BATCHES_MIN: i64 = 100;

/// Runs the demo or one of its subcommands.
pub(crate) fn run(demo: &DemoArgs, output: ResultPrinter) -> Result<Exit, CliError> {
    match &demo.command {
        None => run_comparison(demo, output),
        Some(DemoCommand::Query { sql }) => query::run(Path::new(DATABASE), sql, output),
        Some(DemoCommand::Naive(naive)) => naive::run(naive),
        Some(DemoCommand::Child(bound)) => child::exec_as_child(bound),
    }
}

fn run_comparison(demo: &DemoArgs, output: ResultPrinter) -> Result<Exit, CliError> {
    let load = match &demo.records {
        Some(path) => DemoWorkload::from_file(path, demo.orders)?,
        None => DemoWorkload::orders(demo.orders),
    };
    let (demo_table, name) = (load.demo_table, load.demo_table.name);
    let schedule = KillSchedule::new(load.values.len() as i64, demo.kills);
    let batch = (schedule.orders / BATCHES_MIN).clamp(1, BATCH_MAX);

    let files = DemoFiles::prepare(&load)?;
    let cluster = orders::produce(&load)?;
    files.configure(&file::configuration(cluster.brokers(), batch, demo_table, &load.section))?;

    if !output.json {
        let words = format!(
            "Source: embedded Kafka broker, topic {name}, {PARTITIONS} partitions, {} {name}\n\
             Target: SQLite file {DATABASE}, with no unique key that could hide a duplicate",
            grouped(schedule.orders)
        );
        output.print(&(), &[&load.notes[..], &[words]].concat().join("\n"))?;
    }

    migrate(&files)?;
    let once = DemoConsumerRunner::once(&files, demo_table);
    let naive = DemoConsumerRunner::naive(&files, demo_table, cluster.brokers(), batch);
    let board = ProgressDisplay::default();
    let (once, naive) = std::thread::scope(|scope| {
        let first = scope.spawn(|| once.run(&schedule, &board.once));
        let second = scope.spawn(|| naive.run(&schedule, &board.naive));
        board.draw(&schedule, !output.json, || first.is_finished() && second.is_finished());
        (joined(first.join()), joined(second.join()))
    });

    let outcome = DemoResult {
        orders: schedule.orders,
        once: once?,
        naive: naive?,
        ..count_rows(&schedule, demo_table)?
    };

    // scripts/demo builds an executable that is not on the PATH, and sets DEMO_COMMAND to the command to
    // suggest.
    let command = std::env::var("DEMO_COMMAND").unwrap_or_else(|_| "oncesink demo".to_owned());
    let look = if demo.records.is_some() { "records LIMIT 5" } else { "kafka_offsets" };
    let lines = outcome.table() + &format!("Inspect the result: {command} query \"SELECT * FROM {look}\"\n");
    output.print(&json!(outcome), &lines)?;
    outcome.validate(&schedule).map_err(CliError::refused)?;
    Ok(Exit::Done)
}

fn joined<T>(side: std::thread::Result<Result<T, CliError>>) -> Result<T, CliError> {
    side.unwrap_or_else(|_| Err(CliError::refused("a thread of the demo panicked")))
}

/// Creates the offsets table by running `oncesink migrate`, as a user would.
fn migrate(files: &DemoFiles) -> Result<(), CliError> {
    let mut command = child::command()?;
    command.args(["--config", file::CONFIGURATION, "migrate"]).stdout(files.log()?).stderr(files.log()?);
    let status =
        command.status().map_err(|error| CliError::preflight(format!("oncesink migrate: {error}")))?;
    if status.success() {
        return Ok(());
    }
    Err(CliError::preflight(format!("oncesink migrate failed with {status}; see {} for details", file::LOG)))
}

fn count_rows(schedule: &KillSchedule, demo_table: DemoTable) -> Result<DemoResult, CliError> {
    let count = |name: &str| -> Result<RowTally, CliError> {
        Ok(RowTally::from_ids(&tables::ids(Path::new(name), demo_table)?, schedule.orders))
    };
    Ok(DemoResult {
        once_rows: count(DATABASE)?,
        naive_rows: count(NAIVE_DATABASE)?,
        ..DemoResult::default()
    })
}
