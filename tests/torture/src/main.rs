//! Runs the command between three brokers and a database, and injects faults by a schedule that a seed
//! determines. Conventional programs, the controls, suffer the same faults.
//!
//! The program exits with 0 only if every planned fault happened, each committed record was written once and
//! in order, no partition stalled, and the controls wrote duplicates.

mod arena;
mod database;
mod fault;
mod ledger;
mod moment;
mod outbox;
mod positions;
mod producers;
mod report;
mod rivals;
mod run;
mod schedule;
mod settings;
mod verdict;
mod watch;

use std::any::Any;
use std::panic::AssertUnwindSafe;
use std::process::ExitCode;
use std::time::{SystemTime, UNIX_EPOCH};

use clap::{Parser, Subcommand};
use futures_util::FutureExt;
use oncesink_test_support::SeededRandom;
use oncesink_test_support::control;
use oncesink_test_support::events::usual;

use crate::arena::Arena;
use crate::fault::{Fault, KINDS, StepError};
use crate::outbox::Outbox;
use crate::producers::Producers;
use crate::report::Report;
use crate::run::{Direction, Mode, Protocol, Run, Target};
use crate::schedule::{Blow, Planned, Schedule};

#[derive(Parser)]
#[command(after_help = kinds())]
struct Arguments {
    /// The kind of pipeline.
    #[arg(long, value_enum, default_value_t)]
    direction: Direction,
    /// The database that holds the rows or the outbox.
    #[arg(long, value_enum, default_value_t, default_value_if("direction", "kafka", "kafka"))]
    target: Target,
    /// How rows are written.
    #[arg(long, value_enum, default_value_t)]
    mode: Mode,
    /// The rebalance protocol of the consumer group.
    #[arg(long, value_enum, default_value_t)]
    protocol: Protocol,
    /// How long faults are injected. The minimum is 2, and all kinds of fault occur from 10 on.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(2..))]
    minutes: u32,
    /// Determines the schedule. By default, each run has a new seed.
    #[arg(long)]
    seed: Option<u64>,
    /// Injects each of these comma-separated faults once, in order. `A+B` injects B during A.
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Sets the option `connections` of the sink, which has four writers in each process.
    #[arg(long)]
    connections: Option<u32>,
    #[command(subcommand)]
    role: Option<Role>,
}

#[derive(Subcommand)]
enum Role {
    /// One of the control programs, as a process of its own.
    #[command(hide = true)]
    Control(control::Arguments),
    /// A control that writes to Kafka.
    #[command(hide = true)]
    Usual(usual::Arguments),
}

/// Runs the program with the arguments of this process.
pub fn main() -> ExitCode {
    let arguments = Arguments::parse();
    match &arguments.role {
        Some(Role::Control(control)) => return control::run(control),
        Some(Role::Usual(usual)) => return usual.run(),
        None => {}
    }
    let Arguments { direction, target, mode, protocol, minutes, connections, seed, ref only, .. } = arguments;
    let now = || SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
    let seed = seed.unwrap_or_else(now);
    let run = Run { direction, target, mode, protocol, minutes, connections };
    let schedule = match run.checked().and_then(|run| chosen(only, run)) {
        Ok(chosen) if chosen.is_empty() => Schedule::new(seed, run, KINDS),
        Ok(chosen) => Schedule::one_after_the_other(SeededRandom::new(seed), &chosen),
        Err(why) => {
            eprintln!("{why}");
            return ExitCode::from(2);
        }
    };
    println!("schedule: {schedule}");
    eprintln!("seed {seed}: the same again with --seed {seed}");
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
    runtime.block_on(torture(schedule, Report::new(seed, run, only.is_empty())))
}

/// Lists the names of all faults.
fn kinds() -> String {
    let names: Vec<&str> = KINDS.iter().map(|kind| kind.name()).collect();
    format!("Kinds of faults: {}", names.join(", "))
}

/// Looks up the faults of `--only`, and checks that they apply to this run.
fn chosen(names: &[String], run: Run) -> Result<Vec<Blow>, String> {
    let kind = |name: &str| {
        let found = KINDS.iter().copied().find(|kind| kind.name() == name);
        let found = found.ok_or_else(|| format!("{name} is no kind of fault. {}", kinds()))?;
        let Run { direction, target, protocol, .. } = run;
        let fits = found.is_possible(run).then_some(found);
        fits.ok_or_else(|| {
            format!(
                "{name} cannot strike with direction {direction}, target {target} and protocol {protocol}"
            )
        })
    };
    let blow = |names: &String| {
        let Some((lasting, brief)) = names.split_once('+') else {
            return Ok(Blow { kind: kind(names)?, meanwhile: None });
        };
        let (lasting, brief) = (kind(lasting)?, kind(brief)?);
        if !lasting.lasts() || !brief.is_brief() {
            return Err(format!("{} cannot strike while {} is in force", brief.name(), lasting.name()));
        }
        Ok(Blow { kind: lasting, meanwhile: Some(brief) })
    };
    names.iter().map(blow).collect()
}

async fn torture(schedule: Schedule, mut report: Report) -> ExitCode {
    let mut arena = match caught(async { Ok(Arena::open(report.run).await) }).await {
        Ok(arena) => arena,
        Err(missed) => {
            report.failed(format!("the servers or the instances did not start: {missed}"));
            return report.end();
        }
    };
    let producers =
        arena.outbox.is_none().then(|| Producers::start(arena.kafka.bootstrap(), arena.ledgers()));
    let extra = if report.is_whole { schedule.extra_freezes() } else { Vec::new() };
    for (index, planned) in schedule.0.iter().chain(&extra).enumerate() {
        if index >= schedule.0.len() {
            let Some(control) = arena.rivals.without_duplicate_rows().await else { break };
            arena.say(&format!("the control {control} has no duplicates yet, so the freeze is repeated"));
        }
        tokio::time::sleep(planned.at.saturating_sub(arena.elapsed())).await;
        arena.outbox.iter().for_each(Outbox::burst);
        let blow = planned.blow;
        match carry_out(planned, &mut arena).await {
            Ok(()) => blow.kinds().for_each(|kind| report.carried_out(kind.name())),
            Err(missed) => report.failed(format!("the planned {blow} was not carried out: {missed}")),
        }
        if let Err(missed) = caught(arena.all_written()).await {
            report.failed(format!("after {blow}: {missed}"));
            break;
        }
    }
    if let Some(producers) = producers
        && let Err(error) = producers.end().await
    {
        report.failed(error);
    }
    report.judge(arena).await;
    report.end()
}

/// Runs all steps of a fault, and of the one that overlaps it. Both are healed even if a step fails.
async fn carry_out(planned: &Planned, arena: &mut Arena) -> Result<(), StepError> {
    let (Blow { kind, meanwhile }, mut dice) = (planned.blow, planned.dice.clone());
    let mut fault = kind.make(dice.clone());
    let Some(brief) = meanwhile else {
        let done = begin(&mut *fault, arena).await;
        return done.and(caught(fault.heal(arena)).await);
    };
    let place = arena.pick(&mut dice).await?;
    arena.marked = Some(arena.holding(place).await);
    let mut brief = brief.make(dice);
    let mut done = begin(&mut *fault, arena).await;
    if done.is_ok() {
        done = caught(brief.strike(arena)).await;
    }
    done = done.and(caught(fault.heal(arena)).await);
    if done.is_ok() {
        done = caught(brief.seen(arena)).await;
    }
    done = done.and(caught(brief.heal(arena)).await);
    arena.marked = None;
    done
}

/// Injects a fault, and waits until it has had its effect.
async fn begin(fault: &mut dyn Fault, arena: &mut Arena) -> Result<(), StepError> {
    caught(fault.strike(arena)).await?;
    caught(fault.seen(arena)).await
}

/// Turns a panic in a test helper into a missed step, so that the run still ends with a report.
async fn caught<T>(step: impl Future<Output = Result<T, StepError>>) -> Result<T, StepError> {
    let words = |panic: Box<dyn Any + Send>| {
        let text = panic.downcast_ref::<String>().cloned();
        text.or_else(|| panic.downcast_ref::<&str>().map(ToString::to_string)).unwrap_or_default()
    };
    match AssertUnwindSafe(step).catch_unwind().await {
        Ok(done) => done,
        Err(panic) => Err(StepError(words(panic))),
    }
}
