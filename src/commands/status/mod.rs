//! `status`: shows the stored offset, the lag and the state of every partition, and the commands that help.

mod remote;
mod report;
mod text;

use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};

use self::remote::StatusEndpoint;
use self::report::StatusReport;
use super::CommandContext;
use crate::exit::{CliError, Exit};
use crate::output::{ResultPrinter, now_ms, timestamp};
use crate::overview::once::PolledStores;
use crate::terminal::{Terminal, escaped};

/// The time between two reports of `--watch`.
const WATCH_INTERVAL: Duration = Duration::from_secs(2);
/// How long `--check` waits for a rebalance. It covers the default session timeout of a killed process.
const REBALANCE_MAX: Duration = Duration::from_secs(15);
/// Moves the cursor to the top left corner and clears the screen.
const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";

#[derive(Debug, clap::Args)]
pub(crate) struct StatusArgs {
    /// Repeat every two seconds until interrupted. With --json, print one line each time
    #[arg(long)]
    pub(crate) watch: bool,

    /// Exit with code 1 unless every partition is running
    #[arg(long, conflicts_with = "watch")]
    pub(crate) check: bool,

    /// Get the status from the `oncesink run` or `oncesink monitor` process that listens at this URL, such as
    /// http://localhost:9719. With this flag, no configuration file is read
    #[arg(long, value_name = "URL")]
    pub(crate) url: Option<String>,
}

pub(crate) async fn run(context: &CommandContext, status: &StatusArgs) -> Result<Exit, CliError> {
    let stores = PolledStores::default();
    show(async || StatusReport::collect(context, &stores).await, status, context.output).await
}

/// Runs `status --url`, which needs no configuration.
pub(crate) fn run_remote(status: &StatusArgs, output: ResultPrinter) -> Result<Exit, CliError> {
    let endpoint = StatusEndpoint::parse(status.url.as_deref().unwrap_or_default())?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| CliError::preflight(format!("cannot start threads: {error}")))?;
    runtime.block_on(show(async || endpoint.report().await, status, output))
}

async fn show(
    collect: impl AsyncFn() -> Result<StatusReport, CliError>,
    status: &StatusArgs,
    output: ResultPrinter,
) -> Result<Exit, CliError> {
    if status.watch {
        return watch(collect, output).await;
    }
    let report = if status.check { after_rebalance(collect).await } else { collect().await };
    let report = report.map_err(|failed| match failed.exit {
        Exit::Preflight if status.check => CliError::refused(failed.message),
        _ => failed,
    })?;
    let mut text = text::render(&report, Terminal::stdout());
    let exit = match report.problem().filter(|_| status.check) {
        Some(problem) => {
            text += &format!("\ncheck failed: {}", escaped(&problem));
            Exit::Refused
        }
        None => report.exit,
    };
    output.print(&report.elements(), &text)?;
    Ok(exit)
}

/// Collects reports until one shows no rebalance, or until that has taken too long.
async fn after_rebalance(
    collect: impl AsyncFn() -> Result<StatusReport, CliError>,
) -> Result<StatusReport, CliError> {
    let deadline = Instant::now() + REBALANCE_MAX;
    loop {
        let report = collect().await?;
        if !report.may_be_rebalancing() || Instant::now() >= deadline {
            return Ok(report);
        }
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}

/// Prints a report again and again. An outage is shown in place of the report, and does not end the command.
async fn watch(
    collect: impl AsyncFn() -> Result<StatusReport, CliError>,
    output: ResultPrinter,
) -> Result<Exit, CliError> {
    loop {
        let text = match (collect().await, output.json) {
            (Err(failed), _) if failed.exit != Exit::Preflight => return Err(failed),
            (Ok(report), true) => serde_json::json!(report.elements()).to_string(),
            (Err(failed), true) => failed.to_json().to_string(),
            (Ok(report), false) => frame(&text::render(&report, Terminal::stdout())),
            (Err(failed), false) => frame(&Terminal::stdout().wrap(&format!("error: {failed}"))),
        };
        match writeln!(std::io::stdout(), "{text}") {
            Ok(()) => tokio::time::sleep(WATCH_INTERVAL).await,
            // A closed pipe means that its reader wants no more output.
            Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => return Ok(Exit::Done),
            Err(error) => {
                return Err(CliError::preflight(format!("cannot write to standard output: {error}")));
            }
        }
    }
}

/// Puts the time above a report. On a terminal, the report replaces the previous one.
fn frame(text: &str) -> String {
    let redraws =
        std::io::stdout().is_terminal() && std::env::var_os("TERM").is_none_or(|term| term != "dumb");
    format!("{}{}\n{text}\n", if redraws { CLEAR_SCREEN } else { "" }, timestamp(now_ms()))
}
