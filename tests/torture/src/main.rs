//! Runs the command between three brokers and a database, and injects faults by a schedule that a seed
//! determines. Conventional programs, the controls, suffer the same faults.
//!
//! The program exits with 0 only if every planned fault happened, each committed record was written once and
//! in order, no partition stalled, and the controls wrote duplicates.

mod controls;
mod database;
mod fault;
mod ledger;
mod moment;
mod outbox;
mod positions;
mod producers;
mod report;
mod run;
mod schedule;
mod settings;
mod testbed;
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

use crate::fault::{Fault, KINDS, StepError};
use crate::outbox::Outbox;
use crate::producers::Producers;
use crate::report::Report;
use crate::run::{Direction, Mode, Protocol, Run, Target};
use crate::schedule::{Injection, Planned, Schedule};
use crate::testbed::Testbed;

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
        Ok(chosen) => Schedule::sequential(SeededRandom::new(seed), &chosen),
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
fn chosen(names: &[String], run: Run) -> Result<Vec<Injection>, String> {
    let kind = |name: &str| {
        let found = KINDS.iter().copied().find(|kind| kind.name() == name);
        let found = found.ok_or_else(|| format!("{name} is not a kind of fault. {}", kinds()))?;
        let Run { direction, target, protocol, .. } = run;
        let fits = found.is_possible(run).then_some(found);
        fits.ok_or_else(|| {
            format!(
                "{name} cannot be injected with direction {direction}, target {target} and protocol {protocol}"
            )
        })
    };
    let injection = |names: &String| {
        let Some((lasting, brief)) = names.split_once('+') else {
            return Ok(Injection { kind: kind(names)?, overlap: None });
        };
        let (lasting, brief) = (kind(lasting)?, kind(brief)?);
        if !lasting.lasts() || !brief.is_brief() {
            return Err(format!("{} cannot be injected during {}", brief.name(), lasting.name()));
        }
        Ok(Injection { kind: lasting, overlap: Some(brief) })
    };
    names.iter().map(injection).collect()
}

async fn torture(schedule: Schedule, mut report: Report) -> ExitCode {
    let mut testbed = match catch_panic(async { Ok(Testbed::open(report.run).await) }).await {
        Ok(testbed) => testbed,
        Err(error) => {
            report.failed(format!("the servers or the instances did not start: {error}"));
            return report.end();
        }
    };

    let producers =
        testbed.outbox.is_none().then(|| Producers::start(testbed.kafka.bootstrap(), testbed.ledgers()));
    let extra = if report.has_all_common_faults { schedule.extra_freezes() } else { Vec::new() };
    for (index, planned) in schedule.0.iter().chain(&extra).enumerate() {
        if index >= schedule.0.len() {
            let Some(control) = testbed.controls.without_duplicate_rows().await else { break };
            testbed.log(&format!("the control {control} has no duplicates yet, so the freeze is repeated"));
        }
        tokio::time::sleep(planned.at.saturating_sub(testbed.elapsed())).await;
        testbed.outbox.iter().for_each(Outbox::burst);
        let injection = planned.injection;
        match run_fault(planned, &mut testbed).await {
            Ok(()) => injection.kinds().for_each(|kind| report.carried_out(kind.name())),
            Err(error) => report.failed(format!("the planned {injection} was not carried out: {error}")),
        }
        if let Err(error) = catch_panic(testbed.wait_until_all_written()).await {
            report.failed(format!("after {injection}: {error}"));
            break;
        }
    }

    if let Some(producers) = producers
        && let Err(error) = producers.end().await
    {
        report.failed(error);
    }
    report.check(testbed).await;
    report.end()
}

/// Runs all steps of a fault, and of the one that overlaps it. Both are healed even if a step fails.
async fn run_fault(planned: &Planned, testbed: &mut Testbed) -> Result<(), StepError> {
    let (Injection { kind, overlap }, mut random) = (planned.injection, planned.random.clone());
    let mut fault = kind.make(random.clone());
    let Some(brief) = overlap else {
        let result = inject_and_wait(&mut *fault, testbed).await;
        return result.and(catch_panic(fault.heal(testbed)).await);
    };

    let place = testbed.pick(&mut random).await?;
    testbed.overlap_target = Some(testbed.snapshot(place).await);
    let mut brief = brief.make(random);
    let mut result = inject_and_wait(&mut *fault, testbed).await;
    if result.is_ok() {
        result = catch_panic(brief.inject(testbed)).await;
    }
    result = result.and(catch_panic(fault.heal(testbed)).await);
    if result.is_ok() {
        result = catch_panic(brief.wait_for_effect(testbed)).await;
    }
    result = result.and(catch_panic(brief.heal(testbed)).await);

    testbed.overlap_target = None;
    result
}

/// Injects a fault, and waits until it has had its effect.
async fn inject_and_wait(fault: &mut dyn Fault, testbed: &mut Testbed) -> Result<(), StepError> {
    catch_panic(fault.inject(testbed)).await?;
    catch_panic(fault.wait_for_effect(testbed)).await
}

/// Turns a panic in a test helper into a missed step, so that the run still ends with a report.
async fn catch_panic<T>(step: impl Future<Output = Result<T, StepError>>) -> Result<T, StepError> {
    let message = |panic: Box<dyn Any + Send>| {
        let text = panic.downcast_ref::<String>().cloned();
        text.or_else(|| panic.downcast_ref::<&str>().map(ToString::to_string)).unwrap_or_default()
    };
    match AssertUnwindSafe(step).catch_unwind().await {
        Ok(result) => result,
        Err(panic) => Err(StepError(message(panic))),
    }
}
