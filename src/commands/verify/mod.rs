//! `verify`: compares the tables of sinks with their topics.
//!
//! Invariant: the exit code is 1 only for a difference. Without `--allow-unverified`, it is 0 only if
//! everything was compared and is equal.

mod takeover;
mod text;

use std::io::IsTerminal;
use std::path::PathBuf;

use clap::Args;
use futures_util::future::LocalBoxFuture;
use oncesink::config::SinkSection;
use oncesink::internal::verify::{
    MismatchCounts, OffsetRange, RepairOptions, SinkReport, VerifiableDatabase, Verification, VerifyOutcome,
    VerifyRequest,
};
use oncesink::{Failure, OperableStore};
use serde::Serialize;

use super::{CommandContext, operator_name, sink_error};
use crate::arguments::explanation;
use crate::exit::{CliError, Exit};
use crate::progress::ProgressReporter;
use crate::{logging, partition_selector};

const REPAIRING: &str = "Repairing the tables";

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

    /// Compare the rows of the consumer group that the option start names, such as a Kafka Connect connector.
    /// That consumer can keep running
    #[arg(long, conflicts_with = "repair")]
    before_takeover: bool,

    /// Show how the rows that contradict a record would be changed, and change them after a confirmation
    #[arg(long, help_heading = REPAIRING)]
    repair: bool,

    /// Repair without asking for a confirmation
    #[arg(long, requires = "repair", help_heading = REPAIRING)]
    yes: bool,

    /// The reason for the repair, which is recorded in its events
    #[arg(long, value_name = "TEXT", value_parser = explanation, requires = "repair", help_heading = REPAIRING)]
    reason: Option<String>,

    /// Repair only this table. The option can be repeated
    #[arg(long, value_name = "TABLE", requires = "repair", help_heading = REPAIRING)]
    table: Vec<String>,

    /// Repair only the rows whose last record is in this range, such as orders/0@100-199. The option can be
    /// repeated
    #[arg(long, value_name = "RANGE", requires = "repair", help_heading = REPAIRING)]
    offsets: Vec<OffsetRange>,

    /// Save the repair as SQL in this new file, and do not run it
    #[arg(long, value_name = "FILE", requires = "repair", help_heading = REPAIRING, conflicts_with = "yes")]
    sql: Option<PathBuf>,

    /// Save the SQL that reverses the repair in this directory. The default is the first writable one of the
    /// working directory, TMPDIR and /dev/shm
    #[arg(long, value_name = "DIR", requires = "repair", help_heading = REPAIRING)]
    reverse_dir: Option<PathBuf>,

    /// Also repair tables that have triggers
    #[arg(long, requires = "repair", help_heading = REPAIRING)]
    allow_triggers: bool,
}

impl VerifyArgs {
    fn repair_options(&self) -> Option<RepairOptions> {
        let mut options = RepairOptions::default();
        options.tables.clone_from(&self.table);
        options.offsets.clone_from(&self.offsets);
        options.reverse_directory.clone_from(&self.reverse_dir);
        options.allows_triggers = self.allow_triggers;
        self.repair.then_some(options)
    }

    /// Finds the mistakes that need no comparison.
    fn check(&self, sinks: usize) -> Result<(), String> {
        if sinks == 0 {
            return Err("no selected sink takes over a consumer group, which --before-takeover needs. Set \
                        start = \"group:NAME\" in the sink. The group of a Kafka Connect connector is connect-NAME"
                .to_owned());
        }
        if sinks > 1 && (self.sql.is_some() || !self.table.is_empty() || !self.offsets.is_empty()) {
            return Err(
                "--table, --offsets and --sql apply to one sink. Give its name as the first argument"
                    .to_owned(),
            );
        }

        if self.sql.as_ref().is_some_and(|path| path.as_os_str() == "-") {
            return Err(
                "--sql cannot write to standard output. Give the name of a new file. If this container \
                        cannot keep the file, run the repair from another host"
                    .to_owned(),
            );
        }
        if let Some(path) = self.sql.as_ref().filter(|path| path.exists()) {
            return Err(format!("--sql: {} already exists. Give the name of a new file", path.display()));
        }
        if let Some(path) = self.reverse_dir.as_ref().filter(|path| !path.is_dir()) {
            return Err(format!("--reverse-dir: there is no directory {}. Create it first", path.display()));
        }
        Ok(())
    }
}

#[derive(Serialize)]
struct VerifySummary<'s> {
    result: VerifyOutcome,
    #[serde(flatten)]
    counts: MismatchCounts,
    sinks: &'s [SinkReport],
}

pub(crate) async fn run(context: &CommandContext, arguments: &VerifyArgs) -> Result<Exit, CliError> {
    let mut sinks = selected_sinks(context, arguments.sink.as_deref())?;
    if arguments.before_takeover {
        sinks.retain(|sink| sink.start_group.is_some());
    }
    arguments.check(sinks.len()).map_err(CliError::configuration)?;
    let mut reports = Vec::new();
    for sink in sinks {
        reports.push(verify_sink(context, sink, arguments).await?);
    }
    let mut summary =
        VerifySummary { result: VerifyOutcome::Equal, counts: MismatchCounts::default(), sinks: &reports };
    for report in &reports {
        summary.result = summary.result.max(report.result);
        summary.counts += report.counts;
    }
    let render = |report: &SinkReport| match &report.predecessor {
        Some(group) => text::render(report, takeover::advice(report, group, context.config.kafka.brokers())),
        None => text::render(report, text::next_step(report, arguments.repair)),
    };
    let mut lines = Vec::from_iter(reports.iter().map(render));
    lines.extend((arguments.before_takeover && reports.len() > 1).then(|| takeover::summary(&reports)));
    context.output.print(&summary, &lines.join("\n"))?;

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
    match context.registry.sink_entry(sink).and_then(|entry| entry.verifier) {
        Some(verifier) => verifier(context, sink, arguments).await,
        None => Ok(SinkReport::unsupported(&sink.name, &sink.target.kind)),
    }
}

/// [`verify_tables`] for one kind of database.
pub(crate) type Verifier = for<'a> fn(
    &'a CommandContext,
    &'a SinkSection,
    &'a VerifyArgs,
) -> LocalBoxFuture<'a, Result<SinkReport, CliError>>;

pub(crate) async fn verify_tables<D>(
    context: &CommandContext,
    sink: &SinkSection,
    arguments: &VerifyArgs,
) -> Result<SinkReport, CliError>
where
    D: VerifiableDatabase<Store: OperableStore>,
{
    let failed = |failure: Failure| sink_error(sink, failure.of_sink(&sink.name));
    let options = arguments.repair_options();
    let store = <D::Store as OperableStore>::of(sink, &sink.group, &operator_name()).map_err(failed)?;
    let store = if arguments.before_takeover { D::for_reading(store) } else { store };

    let progress = ProgressReporter::start("verifying", "records", None);
    let request = VerifyRequest {
        kafka: &context.config.kafka,
        sink,
        examples: arguments.examples,
        shows_values: arguments.values,
        repair: options.as_ref(),
        predecessor: sink.start_group.as_deref().filter(|_| arguments.before_takeover),
        progress: &|read, total| {
            progress.set_total(total);
            progress.set_position(read);
        },
    };

    let compared = async {
        let mut verification = Verification::<D>::new(&store, &request).await.map_err(failed)?;
        verification.check_selection().map_err(CliError::configuration)?;
        verification.compare().await.map(|report| (verification, report)).map_err(failed)
    };
    let compared = compared.await;
    progress.finish();
    let (mut verification, mut report) = compared?;

    if !may_repair(context, sink, &mut report).await? {
        return Ok(report);
    }
    if let Some(path) = &arguments.sql {
        return verification.save_repair(path, report).await.map_err(failed);
    }

    let has_waited = !arguments.yes;
    if !confirm(&report, arguments.yes, context.output.json).await
        || (has_waited && !may_repair(context, sink, &mut report).await?)
    {
        return Ok(report);
    }
    verification
        .repair(arguments.reason.as_deref().unwrap_or("verify --repair"), has_waited)
        .await
        .map_err(failed)
}

/// Returns whether there is something to repair. If the startup checks of `run` fail, the report says so instead.
async fn may_repair(
    context: &CommandContext,
    sink: &SinkSection,
    report: &mut SinkReport,
) -> Result<bool, CliError> {
    if report.is_repairable() {
        let connector = context.registry.connector(sink)?;
        let startup = connector.check_startup(&context.config.kafka, sink, &operator_name()).await;

        // A repair would undo what another program has written beyond the stored offsets.
        if let Some(reason) =
            startup.map_or_else(|failure| Some(failure.to_string()), |passed| passed.overtaken)
        {
            report.refuse_repair(&reason);
        }
    }
    Ok(report.is_repairable())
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
    super::answers_yes("Type yes to change these rows:").await
}
