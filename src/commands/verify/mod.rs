//! `verify`: compares the tables of sinks with their topics.
//!
//! Invariant: the exit code is 0 only if everything was compared and is equal, and 1 only for a difference.

mod text;

use clap::Args;
use futures_util::future::LocalBoxFuture;
use oncesink::config::SinkSection;
use oncesink::verify::{
    MismatchCounts, SinkReport, VerifiableDatabase, VerifyOutcome, VerifyRequest, verify,
};
use oncesink::{Failure, OperableStore};
use serde::Serialize;

use super::{CommandContext, operator_name, sink_error};
use crate::exit::{CliError, Exit};
use crate::partition_selector;
use crate::progress::ProgressReporter;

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
    context.output.print(&summary, &reports.iter().map(text::render).collect::<Vec<_>>().join("\n"))?;
    Ok(match summary.result {
        VerifyOutcome::Equal => Exit::Done,
        VerifyOutcome::Different => Exit::Refused,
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
        progress: &|read, total| {
            progress.set_total(total);
            progress.set_position(read);
        },
    };
    let report = verify::<D>(&store, &request).await;
    progress.finish();
    report
}
