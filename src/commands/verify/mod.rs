//! `verify`: compares the tables of sinks with their topics.
//!
//! Invariant: the exit code is 1 only for a difference. Without `--allow-unverified`, it is 0 only if
//! everything was compared and is equal.

mod text;

use std::io::IsTerminal;

use clap::Args;
use futures_util::future::LocalBoxFuture;
use oncesink::config::SinkSection;
use oncesink::verify::{
    MismatchCounts, SinkReport, VerifiableDatabase, Verification, VerifyOutcome, VerifyRequest,
};
use oncesink::{Failure, OperableStore};
use serde::Serialize;

use super::{CommandContext, operator_name, sink_error};
use crate::exit::{CliError, Exit};
use crate::progress::ProgressReporter;
use crate::{logging, partition_selector};

#[derive(Debug, Args)]
pub(crate) struct VerifyArgs {
    /// The sink to verify. The default is every sink
    sink: Option<String>,

    /// The number of examples to show for each table and each kind of difference
    #[arg(long, value_name = "COUNT", default_value_t = 10)]
    examples: usize,

    /// Show the values of the rows in the examples, and not only their keys
    #[arg(long)]
    values: bool,

    /// Exit with 0 if everything that can be checked matches, even if some rows are unverified
    #[arg(long)]
    allow_unverified: bool,

    /// Show how the proven differences would be corrected, and correct them after a confirmation
    #[arg(long)]
    repair: bool,

    /// Repair without asking for a confirmation
    #[arg(long, requires = "repair")]
    yes: bool,

    /// The reason for the repair, which is recorded in its events
    #[arg(long, value_name = "TEXT", requires = "repair")]
    reason: Option<String>,
}

#[derive(Serialize)]
struct VerifySummary<'s> {
    result: VerifyOutcome,
    #[serde(flatten)]
    counts: MismatchCounts,
    sinks: &'s [SinkReport],
}

pub(crate) async fn run(context: &CommandContext, arguments: &VerifyArgs) -> Result<Exit, CliError> {
    let mut reports = Vec::new();
    for sink in selected_sinks(context, arguments.sink.as_deref())? {
        reports.push(verify_sink(context, sink, arguments).await?);
    }
    let mut summary =
        VerifySummary { result: VerifyOutcome::Equal, counts: MismatchCounts::default(), sinks: &reports };
    for report in &reports {
        summary.result = summary.result.max(report.result);
        summary.counts += report.counts;
    }
    let render = |report| text::render(report, text::next_step(report, arguments.repair));
    context.output.print(&summary, &Vec::from_iter(reports.iter().map(render)).join("\n"))?;
    let is_accepted = arguments.allow_unverified && !reports.iter().any(SinkReport::needs_attention);
    Ok(match summary.result {
        VerifyOutcome::Equal => Exit::Done,
        VerifyOutcome::Different => Exit::Refused,
        VerifyOutcome::Incomplete if is_accepted => Exit::Done,
        VerifyOutcome::Incomplete => Exit::Fatal,
    })
}

/// Returns the named sink, or all sinks. A wrong name is a usage error, because exit code 1 means different.
fn selected_sinks<'c>(
    context: &'c CommandContext,
    name: Option<&str>,
) -> Result<Vec<&'c SinkSection>, CliError> {
    let mut sinks = match name {
        None => context.config.sinks.iter().collect(),
        name => {
            vec![
                partition_selector::sink(name, &context.config)
                    .map_err(|failed| CliError::configuration(failed.message))?,
            ]
        }
    };
    sinks.retain(|sink| sink.relay().is_none());
    if sinks.is_empty() {
        return Err(CliError::configuration(
            "verify compares the tables of a sink, and cannot be used for a relay",
        ));
    }
    Ok(sinks)
}

async fn verify_sink(
    context: &CommandContext,
    sink: &SinkSection,
    arguments: &VerifyArgs,
) -> Result<SinkReport, CliError> {
    let report = match context.registry.sink_entry(sink).and_then(|entry| entry.verifier) {
        Some(verifier) => verifier(context, sink, arguments).await,
        None => Ok(SinkReport::unsupported(&sink.name, &sink.target.kind)),
    };
    report.map_err(|failure| sink_error(sink, failure.of_sink(&sink.name)))
}

/// [`verify_tables`] for one kind of database.
pub(crate) type Verifier = for<'a> fn(
    &'a CommandContext,
    &'a SinkSection,
    &'a VerifyArgs,
) -> LocalBoxFuture<'a, Result<SinkReport, Failure>>;

pub(crate) async fn verify_tables<D>(
    context: &CommandContext,
    sink: &SinkSection,
    arguments: &VerifyArgs,
) -> Result<SinkReport, Failure>
where
    D: VerifiableDatabase<Store: OperableStore>,
{
    let store = <D::Store as OperableStore>::of(sink, &sink.group, &operator_name())?;
    let progress = ProgressReporter::start("verifying", "records", None);
    let request = VerifyRequest {
        kafka: &context.config.kafka,
        sink,
        examples: arguments.examples,
        shows_values: arguments.values,
        plans_repair: arguments.repair,
        progress: &|read, total| {
            progress.set_total(total);
            progress.set_position(read);
        },
    };
    let compared = async {
        let mut verification = Verification::<D>::new(&store, &request).await?;
        verification.compare().await.map(|report| (verification, report))
    };
    let compared = compared.await;
    progress.finish();
    let (mut verification, report) = compared?;
    if !report.is_repairable() || !confirm(&report, arguments.yes, context.output.json).await {
        return Ok(report);
    }
    verification.repair(arguments.reason.as_deref().unwrap_or("verify --repair"), !arguments.yes).await
}

/// Shows the planned repair on standard error, and returns whether to carry it out.
async fn confirm(report: &SinkReport, is_confirmed: bool, prints_json: bool) -> bool {
    if !is_confirmed && (prints_json || !std::io::stdin().is_terminal()) {
        return false;
    }
    logging::print_line(&text::render(report, None));
    if is_confirmed {
        return true;
    }
    logging::print_line("Type yes to change these rows:");
    let answer = tokio::task::spawn_blocking(|| std::io::stdin().lines().next()?.ok()).await;
    answer.ok().flatten().is_some_and(|answer| answer.trim() == "yes")
}
