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
mod count;
mod file;
mod load;
mod naive;
mod orders;
mod plan;
mod progress;
mod query;
mod side;
mod tables;

use std::path::Path;

use serde_json::json;

use self::count::{Count, Outcome};
use self::file::{DATABASE, Files, NAIVE_DATABASE};
use self::load::{Ledger, Load};
use self::orders::PARTITIONS;
use self::plan::Plan;
use self::progress::Board;
use self::side::Side;
use crate::arguments::{Demo, DemoVerb};
use crate::exit::{Exit, Failed};
use crate::output::Output;

/// The most records in one transaction of either consumer. The Java consumer polls the same number at a time.
/// With few orders the batches are smaller, so that there are enough transactions to interrupt.
const BATCH_MAX: i64 = 500;
const BATCHES_MIN: i64 = 100;

/// Runs the demo or one of its subcommands.
pub(crate) fn run(demo: &Demo, output: Output) -> Result<Exit, Failed> {
    match &demo.verb {
        None => show(demo, output),
        Some(DemoVerb::Query { sql }) => query::run(Path::new(DATABASE), sql, output),
        Some(DemoVerb::Naive(naive)) => naive::run(naive),
        Some(DemoVerb::Child(bound)) => child::become_command(bound),
    }
}

fn show(demo: &Demo, output: Output) -> Result<Exit, Failed> {
    let load = match &demo.records {
        Some(path) => Load::of_file(path, demo.orders)?,
        None => Load::orders(demo.orders),
    };
    let (ledger, name) = (load.ledger, load.ledger.name);
    let plan = Plan::new(load.values.len() as i64, demo.kills);
    let batch = (plan.orders / BATCHES_MIN).clamp(1, BATCH_MAX);
    let files = Files::prepare(&load)?;
    let cluster = orders::produce(&load)?;
    files.configure(&file::configuration(cluster.brokers(), batch, ledger, &load.section))?;
    if !output.json {
        let words = format!(
            "Source: embedded Kafka broker, topic {name}, {PARTITIONS} partitions, {} {name}\n\
             Target: SQLite file {DATABASE}, with no unique key that could hide a duplicate",
            progress::grouped(plan.orders)
        );
        output.print(&(), &[&load.notes[..], &[words]].concat().join("\n"))?;
    }
    migrate(&files)?;
    let once = Side::once(&files, ledger);
    let naive = Side::naive(&files, ledger, cluster.brokers(), batch);
    let board = Board::default();
    let (once, naive) = std::thread::scope(|scope| {
        let first = scope.spawn(|| once.run(&plan, &board.once));
        let second = scope.spawn(|| naive.run(&plan, &board.naive));
        board.draw(&plan, !output.json, || first.is_finished() && second.is_finished());
        (joined(first.join()), joined(second.join()))
    });
    let outcome = Outcome { orders: plan.orders, once: once?, naive: naive?, ..counted(&plan, ledger)? };
    // scripts/demo builds an executable that is not on the PATH, and sets DEMO_COMMAND to the command to
    // suggest.
    let command = std::env::var("DEMO_COMMAND").unwrap_or_else(|_| "oncesink demo".to_owned());
    let look = if demo.records.is_some() { "records LIMIT 5" } else { "kafka_offsets" };
    let lines = outcome.table() + &format!("Inspect the result: {command} query \"SELECT * FROM {look}\"\n");
    output.print(&json!(outcome), &lines)?;
    outcome.verdict(&plan).map_err(Failed::refused)?;
    Ok(Exit::Done)
}

fn joined<T>(side: std::thread::Result<Result<T, Failed>>) -> Result<T, Failed> {
    side.unwrap_or_else(|_| Err(Failed::refused("a thread of the demo panicked")))
}

/// Creates the offsets table by running `oncesink migrate`, as a user would.
fn migrate(files: &Files) -> Result<(), Failed> {
    let mut command = child::command()?;
    command.args(["--config", file::CONFIGURATION, "migrate"]).stdout(files.log()?).stderr(files.log()?);
    let status = command.status().map_err(|error| Failed::preflight(format!("oncesink migrate: {error}")))?;
    if status.success() {
        return Ok(());
    }
    Err(Failed::preflight(format!("oncesink migrate failed with {status}; see {} for details", file::LOG)))
}

fn counted(plan: &Plan, ledger: Ledger) -> Result<Outcome, Failed> {
    let count = |name: &str| -> Result<Count, Failed> {
        Ok(Count::of(&tables::ids(Path::new(name), ledger)?, plan.orders))
    };
    Ok(Outcome { once_rows: count(DATABASE)?, naive_rows: count(NAIVE_DATABASE)?, ..Outcome::default() })
}
