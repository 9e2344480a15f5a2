//! `check`: performs the startup checks of `run`, and prints one line with a result for each.
//!
//! Each sink is checked in three steps: its topics, its database, and whether `run` would start. A problem in
//! one component does not hide the problems of the others. A sink that passes gets a *guarantee* in the
//! report, which states how its records are delivered.

mod capacity;
mod causes;
mod connections;
mod ddl;
mod fields;
mod kafka;
mod mapping;
mod records;
mod relay;
mod report;
mod sql_only;
mod target;
mod transactions;

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink::config::SinkSection;
use oncesink::internal::config::warnings_about_copies;
use oncesink::internal::manual::RECOVERING_OFFSETS;
use oncesink::internal::offline::read_each_table_once;
use oncesink::store::operator_rules::{CommandError, StatusRow};
use oncesink::{Failure, StartupCheckReport, command_hints};

use self::fields::PromotedFields;
use self::kafka::{KafkaCheck, check_kafka, check_registry};
use self::report::{CheckFinding, CheckReport};
use self::target::DatabaseCheck;
use super::shared::{cluster, group_conflict};
use super::{CommandContext, operator_name};
use crate::exit::{CliError, Exit};
use crate::terminal::Terminal;

/// The result of the checks that `run` performs before it reads a record.
type StartupResult = Result<StartupCheckReport, Failure>;

#[derive(Debug, clap::Args)]
pub(crate) struct CheckArgs {
    /// Print only the SQL for the tables of this sink, which can be omitted if there is only one
    ///
    /// No other check runs, and the exit code is 0 even if SQL is needed. No statement deletes rows.
    #[arg(long, value_name = "SINK")]
    ddl: Option<Option<String>>,

    /// Print the SQL that moves this field from the column for unknown fields into its own column
    ///
    /// Separate nested names with dots. The option can be repeated. It reads the whole table, in order to
    /// choose a type that fits all stored values.
    #[arg(long, value_name = "FIELD")]
    promote: Vec<String>,
}

pub(crate) async fn run(context: &CommandContext, args: &CheckArgs) -> Result<Exit, CliError> {
    if let Some(sink) = &args.ddl {
        return sql_only::run(context, sink.as_deref(), &args.promote).await;
    }

    let report = check_all(context, &args.promote).await?;
    context.output.print(&report, &report.text(Terminal::stdout()))?;
    Ok(if report.ok() { Exit::Done } else { Exit::Preflight })
}

/// `promoted` has the fields that `--promote` names, which the user wants to give columns of their own.
async fn check_all(context: &CommandContext, promoted: &[String]) -> Result<CheckReport, CliError> {
    let mut report = CheckReport {
        checks: check_registry(context).await,
        promoted: PromotedFields::new(promoted),
        ..CheckReport::default()
    };

    for sink in &context.config.sinks {
        if let Some(relay) = sink.relay() {
            let relay_report = relay::check(context, sink, relay, &mut report.servers).await?;
            report.checks.extend(relay_report.checks);
            report.guarantees.extend(relay_report.guarantees);
        } else {
            read_each_table_once(check_sink(context, sink, &mut report)).await?;
        }
    }

    // The remaining findings depend on all sinks together.
    for warning in warnings_about_copies(&context.config.sinks) {
        report.checks.push(CheckFinding::warning("target", "all sinks", warning));
    }
    report.checks.extend(report.servers.findings());
    report.checks.extend(report.promoted.findings());
    Ok(report)
}

/// Checks a sink that is not a relay. Its guarantee is reported only if all of its checks have passed.
async fn check_sink(
    context: &CommandContext,
    sink: &SinkSection,
    report: &mut CheckReport,
) -> Result<(), CliError> {
    let first_check = report.checks.len();
    let KafkaCheck { finding, mut topics, topic_ids } = check_kafka(context, sink).await;
    let is_kafka_ok = finding.ok;
    report.checks.push(finding);

    // With a pattern, the startup checks decide which topics `run` would read, so they have to come first.
    let has_pattern = sink.topics.iter().any(|topic| topic.starts_with('^'));
    let mut startup_if_checked = None;
    let mut left_out = Vec::new();
    if is_kafka_ok && has_pattern {
        let startup = check_startup(context, sink).await?;
        left_out = report_left_out_topics(&startup, report);
        topics.retain(|topic| !left_out.contains(topic));
        startup_if_checked = Some(startup);
    }

    let database = DatabaseCheck { context, sink, topics: &topics, left_out: &left_out, topic_ids };
    let guarantee = database.run(report).await?;
    // A start would only repeat any other problem. It does not depend on the records.
    if !report.problems_since(first_check).all(CheckFinding::is_about_records) {
        return Ok(());
    }
    report.checks.extend(partitions_without_offsets(context, sink, &topics).await);

    let startup = match startup_if_checked {
        Some(startup) => startup,
        None => check_startup(context, sink).await?,
    };
    match startup {
        Ok(startup) => report_startup(context, sink, startup, report).await,
        Err(failure)
            if report.problems_since(first_check).any(|known| known.is_part_of(&failure.message)) => {}
        Err(failure) => report.checks.push(CheckFinding::problem("start", &sink.name, &failure)),
    }

    if report.is_ok_since(first_check) {
        report.guarantees.extend(guarantee);
    }
    Ok(())
}

/// Runs the startup checks of `run`, which refuse, for example, to fill a table that already has rows. A
/// refusal is the inner error. The outer one means that the registry could not provide the sink's connector.
async fn check_startup(context: &CommandContext, sink: &SinkSection) -> Result<StartupResult, CliError> {
    let connector = context.registry.connector(sink)?;
    Ok(connector.check_startup(&context.config.kafka, sink, &operator_name()).await)
}

/// Warns about each topic that matches a pattern but that the sink cannot write, and returns those topics.
fn report_left_out_topics(startup: &StartupResult, report: &mut CheckReport) -> Vec<Arc<str>> {
    let Ok(startup) = startup else { return Vec::new() };

    for (topic, reason) in &startup.left_out {
        let message = reason.clone().context("matches a pattern and is not read until this is fixed");
        report.checks.push(CheckFinding::warning("target", format!("topic {topic}"), message));
    }
    startup.left_out.keys().cloned().collect()
}

/// Reports what the startup checks have learned about a sink that can start.
async fn report_startup(
    context: &CommandContext,
    sink: &SinkSection,
    startup: StartupCheckReport,
    report: &mut CheckReport,
) {
    if let Some(conflict) = group_conflict::find(context, &startup.monitor, sink).await {
        report.checks.push(CheckFinding::new("group", &sink.name, Err(conflict)));
    }

    if let Some(overtaken) = startup.overtaken.filter(|_| startup.stops.is_empty()) {
        let message = format!("{overtaken}. The sink will write those records, which duplicates no row");
        report.checks.push(CheckFinding::warning("start", &sink.name, message));
    }
    for stop in startup.stops {
        report.checks.push(CheckFinding::new("start", &sink.name, Err(stop)));
    }

    // This says where a sink begins if it takes over from another consumer group.
    if let Some(message) = startup.start {
        report.checks.push(CheckFinding::new("start", &sink.name, Ok(message)));
    }

    for (topic, message) in startup.expired_history.into_iter().chain(startup.possibly_moved) {
        report.checks.push(CheckFinding::warning("topic", &*topic, message));
    }

    // The mirror is the copy of the stored offsets in a Kafka consumer group. A sink can run without it.
    match startup.mirror {
        Some(Ok(message)) => report.checks.push(CheckFinding::new("mirror", &sink.group, Ok(message))),
        Some(Err(problem)) => report.checks.push(CheckFinding::warning("mirror", &sink.group, problem)),
        None => {}
    }
}

/// Warns about the partitions that have no stored offset although their topic is recorded. A sink does not
/// read them until an operator gives them a position, but it reads the others.
async fn partitions_without_offsets(
    context: &CommandContext,
    sink: &SinkSection,
    topics: &[Arc<str>],
) -> Vec<CheckFinding> {
    // The counts are read first, so that a first claim in between does not look like missing offsets. The
    // check of the database reports why a store cannot be used.
    let Ok(store) = context.store(sink) else { return Vec::new() };
    let Ok(counts) = store.recorded(topics).await else { return Vec::new() };
    let Ok(rows) = store.status(&sink.group).await else { return Vec::new() };
    let stored = BTreeSet::from_iter(rows.into_iter().map(|row| row.place));

    let mut findings = Vec::new();
    for (topic, count) in topics.iter().zip(counts) {
        let mut waiting = cluster::partitions(topic, count.unwrap_or(0));
        waiting.retain(|place| !stored.contains(place));
        let Some(first) = waiting.first() else { continue };

        let numbers = context.output.list(waiting.iter().map(|place| place.partition.to_string()), ", ");
        let reset =
            command_hints::command(format!("reset {} {first} --to OFFSET --reason \"...\"", sink.name));
        let message = format!(
            "the partitions with these numbers have no stored offset, and are not read until they have one: \
             {numbers}. See {RECOVERING_OFFSETS}. To set the first, run: {reset}"
        );
        findings.push(CheckFinding::warning("topic", &**topic, message));
    }
    findings
}

/// Returns the stored offsets of a sink, or an empty list if its store cannot be created.
pub(super) async fn stored_offsets(
    context: &CommandContext,
    sink: &SinkSection,
) -> Result<Vec<StatusRow>, CommandError> {
    match context.store(sink) {
        Ok(store) => store.status(&sink.group).await,
        // The database check reports this error.
        Err(_) => Ok(Vec::new()),
    }
}
