//! `run`: runs the sinks until a signal arrives or, with `--until-end`, until they reach the ends of their
//! topics.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use oncesink::internal::config::warnings_about_copies;
use oncesink::metrics::{LiveMetricsSource, PartitionMetrics, SinkMetrics};
use oncesink::{LiveSink, SinkOutcome};

use super::{CommandContext, operator_name};
use crate::exit::{CliError, Exit};
use crate::http::{self, HttpServer};
use crate::overview::{MonitorScope, SnapshotCollector};
use crate::progress::ProgressReporter;
use crate::{open_files, signals, systemd};

/// How often the status page is refreshed while it has a viewer.
const PAGE_INTERVAL: Duration = Duration::from_secs(2);

/// Runs all sinks and relays. If `any_port` is set and the configured HTTP port is in use, a free port is
/// used instead.
pub(crate) async fn run(context: CommandContext, until_end: bool, any_port: bool) -> Result<Exit, CliError> {
    let stopped = signals::listen()?;
    let recorded = http::recorder()?;
    let listen = context.config.http.listen;
    let bound = match HttpServer::bind(listen).await {
        Err(_) if any_port => HttpServer::bind(SocketAddr::new(listen.ip(), 0)).await?,
        bound => bound?,
    };
    open_files::warn_if_too_low(&context.config.sinks);
    for warning in warnings_about_copies(&context.config.sinks) {
        tracing::warn!("{warning}");
    }

    let mut tasks = Vec::new();
    for sink in &context.config.sinks {
        if sink.relay().is_some() {
            tasks.push(context.relay(sink)?.task(until_end));
            continue;
        }
        let kind = context.registry.connector(sink)?;
        let task = kind.task(&context.config.kafka, sink, &operator_name(), until_end);
        tasks.push(task.map_err(|failure| super::sink_error(sink, failure))?);
    }
    let tasks = Vec::from_iter(tasks.into_iter().map(|task| task.restarts(!until_end)));
    let names = Vec::from_iter(tasks.iter().map(|task| task.name().to_owned()));

    let live = Arc::new(ProcessHealthAndMetrics(tasks.iter().map(oncesink::SinkTask::live).collect()));
    tokio::spawn(systemd::notify(live.clone(), stopped.clone()));
    let sinks = live.0.clone();
    let groups = context.config.sinks.iter().map(|sink| sink.group.clone());
    let scope = MonitorScope::Process(groups.zip(live.0.clone()).collect());
    let page = http::page::routes(SnapshotCollector::spawn(context, scope, PAGE_INTERVAL));
    let routes = page.merge(http::started::routes(sinks.clone()));
    let serving = tokio::spawn(bound.serve(live, recorded, routes, std::future::pending()));
    let running = oncesink::run(tasks, signals::stopped(stopped));
    let ended = match until_end {
        true => {
            ProgressReporter::start("processing", "records", None).follow(running, || progress(&sinks)).await
        }
        false => running.await,
    };
    serving.abort();

    let is_interrupted = until_end && report_interruptions(&ended, &names, &sinks);
    match exit_code(&ended) {
        Exit::Done if is_interrupted => Ok(Exit::Fatal),
        exit => Ok(exit),
    }
}

/// Logs each sink that was stopped before its end, and returns whether there is one. `names` has the name of
/// each of `sinks`.
fn report_interruptions(
    ended: &[(Arc<str>, SinkOutcome)],
    names: &[String],
    sinks: &[Arc<LiveSink>],
) -> bool {
    let mut is_interrupted = false;
    for (name, sink) in names.iter().zip(sinks) {
        let is_stopped =
            ended.iter().any(|(of, outcome)| **of == **name && matches!(outcome, SinkOutcome::Stopped));
        if is_stopped && !sink.is_stopped_at_end() {
            tracing::error!(
                "{name}: interrupted before the end was reached; the next run continues from here"
            );
            is_interrupted = true;
        }
    }
    is_interrupted
}

/// Returns the records that all sinks have processed, and the total that is expected when they end.
fn progress(sinks: &[Arc<LiveSink>]) -> (u64, Option<u64>) {
    let processed = sinks.iter().map(|sink| sink.processed()).sum();
    let remaining = sinks.iter().filter_map(|sink| sink.remaining()).reduce(u64::saturating_add);
    (processed, remaining.map(|remaining| processed + remaining))
}

/// Returns the exit code for the worst outcome among the sinks, even if the others succeeded, so that a
/// process supervisor notices the failure. Each sink has already logged why it ended.
fn exit_code(ended: &[(Arc<str>, SinkOutcome)]) -> Exit {
    let codes: Vec<Exit> = ended
        .iter()
        .map(|(_, ended)| match ended {
            SinkOutcome::Stopped | SinkOutcome::Reached => Exit::Done,
            SinkOutcome::DrainPassed => Exit::DrainPassed,
            SinkOutcome::Refused(_) => Exit::Preflight,
            SinkOutcome::Short(_) | SinkOutcome::Fatal(_) => Exit::Fatal,
        })
        .collect();
    let worst = [Exit::DrainPassed, Exit::Fatal, Exit::Preflight];
    worst.into_iter().find(|exit| codes.contains(exit)).unwrap_or(Exit::Done)
}

/// The combined health and metrics of all sinks in this process.
struct ProcessHealthAndMetrics(Vec<Arc<LiveSink>>);

impl LiveMetricsSource for ProcessHealthAndMetrics {
    fn partition_series(&self) -> Vec<PartitionMetrics> {
        self.0.iter().flat_map(|sink| sink.partition_series()).collect()
    }

    fn healthy(&self) -> Result<(), String> {
        self.0.iter().try_for_each(|sink| sink.healthy())
    }

    fn ready(&self) -> Result<(), String> {
        let waiting: Vec<String> = self.0.iter().filter_map(|sink| sink.ready().err()).collect();
        if waiting.is_empty() { Ok(()) } else { Err(waiting.join("\n")) }
    }

    fn standing(&self) -> Vec<String> {
        self.0.iter().flat_map(|sink| sink.standing()).collect()
    }

    fn sink_series(&self) -> Vec<SinkMetrics> {
        self.0.iter().flat_map(|sink| sink.sink_series()).collect()
    }
}

#[cfg(test)]
mod tests {
    use oncesink::Failure;

    use super::*;

    #[test]
    fn failed_sink_determines_the_exit_code_even_if_another_succeeded() {
        let refused = || SinkOutcome::Refused(Failure::fatal("no table"));
        let fatal = || SinkOutcome::Fatal(Failure::fatal("fenced"));
        let short = || SinkOutcome::Short(Vec::new());
        for (ended, expected) in [
            (vec![SinkOutcome::Stopped, SinkOutcome::Reached], Exit::Done),
            (vec![refused(), SinkOutcome::Stopped], Exit::Preflight),
            (vec![SinkOutcome::Stopped, fatal(), fatal()], Exit::Fatal),
            (vec![refused()], Exit::Preflight),
            (vec![fatal(), fatal()], Exit::Fatal),
            (vec![fatal(), refused()], Exit::Fatal),
            (vec![refused(), fatal()], Exit::Fatal),
            (vec![SinkOutcome::Reached, short()], Exit::Fatal),
            (vec![SinkOutcome::Stopped, SinkOutcome::DrainPassed, fatal()], Exit::DrainPassed),
        ] {
            let words = format!("{ended:?}");
            let ended: Vec<(Arc<str>, SinkOutcome)> =
                ended.into_iter().map(|ended| ("s".into(), ended)).collect();
            assert_eq!(exit_code(&ended), expected, "{words}");
        }
    }
}
