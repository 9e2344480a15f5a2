//! `verify`: compares the tables of sinks with their topics.
//!
//! Invariant: the exit code is 0 only if everything was compared and is equal, and 1 only for a difference.

mod text;

use std::any::TypeId;

use clap::Args;
use oncesink::config::SinkSection;
use oncesink::plan::ConfiguredTableMappings;
use oncesink::verify::{
    MismatchCounts, SinkReport, VerifiableDatabase, VerifyOutcome, VerifyRequest, verify,
};
use oncesink::{Failure, TableSink};
use serde::Serialize;

use super::{CommandContext, operator_name, sink_error};
use crate::exit::{CliError, Exit};
use crate::operated::OperableStore;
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
    let sink_type = context.registry.connector(sink)?.sink_type();
    let report = if is_table_sink::<oncesink_postgres::Postgres>(sink_type) {
        verify_tables::<oncesink_postgres::Postgres>(context, sink, arguments).await
    } else if is_table_sink::<oncesink_mysql::Mysql>(sink_type) {
        verify_tables::<oncesink_mysql::Mysql>(context, sink, arguments).await
    } else if is_table_sink::<oncesink_sqlite::Sqlite>(sink_type) {
        verify_tables::<oncesink_sqlite::Sqlite>(context, sink, arguments).await
    } else {
        Ok(SinkReport::unsupported(&sink.name, &sink.target.kind))
    };
    report.map_err(|failure| sink_error(sink, failure.of_sink(&sink.name)))
}

/// The name of the kind is not enough, because a program can replace a bundled connector with its own.
fn is_table_sink<D: VerifiableDatabase>(sink_type: TypeId) -> bool {
    sink_type == TypeId::of::<TableSink<D, ConfiguredTableMappings>>()
}

async fn verify_tables<D>(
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
