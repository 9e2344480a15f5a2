//! `monitor`: serves the lag of every consumer group in the offsets tables, whether or not its sink is
//! running.
//!
//! Invariant: it writes nothing and joins no consumer group. An outage of either side never ends it.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use oncesink::config::{Config, Environment, SupportedKindsAndProperties};
use oncesink::internal::config::{ConfigFiles, ResolvedConfig};
use oncesink::internal::offline::toml_string;
use oncesink::store::operator_rules::OffsetMeaning;

use super::CommandContext;
use super::shared::target_option::TargetOption;
use crate::arguments::LastOffsetMeaning;
use crate::exit::{CliError, Exit};
use crate::http::{HttpServer, group_metrics, page};
use crate::output::ResultPrinter;
use crate::overview::{MonitorScope, SnapshotCollector};
use crate::registry::ConnectorRegistry;
use crate::{partition_selector, signals};

/// It differs from the default of `run`, so that both can run on one host.
const DEFAULT_LISTEN: ([u8; 4], u16) = ([127, 0, 0, 1], 9720);
const BROKERS_VARIABLE: &str = "ONCESINK_KAFKA__BROKERS";

#[derive(Debug, clap::Args)]
pub(crate) struct MonitorArgs {
    /// The database with the offsets table, such as postgres://monitor@localhost/shop. With this flag, no
    /// configuration file is read. Write ${env:NAME} or ${file:PATH} in place of a password
    #[arg(long, value_name = "URL")]
    target: Option<String>,

    /// The Kafka bootstrap servers. The default is localhost:9092. Set other Kafka options in the
    /// environment, for example ONCESINK_KAFKA__SECURITY__PROTOCOL
    #[arg(long, value_name = "HOST:PORT", requires = "target")]
    brokers: Option<String>,

    /// The offsets table, as TABLE or SCHEMA.TABLE. The default is kafka_offsets
    #[arg(long, value_name = "TABLE", requires = "target")]
    offsets: Option<String>,

    /// The IP address and port to listen on. The default is http.listen if that is set, and otherwise
    /// 127.0.0.1:9720
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    listen: Option<SocketAddr>,

    /// Watch only this consumer group. If the offsets table has no consumer_group column, this option
    /// specifies the group that the offsets belong to
    #[arg(long, value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    group: Option<String>,

    /// What the column last_offset means, if another consumer maintains the table
    #[arg(long, value_name = "MEANING", value_enum, default_value = "next")]
    last_offset: LastOffsetMeaning,

    /// How often to read the database and the brokers
    #[arg(long, value_name = "SECONDS", default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=300))]
    interval: u64,
}

fn address(text: &str) -> Result<SocketAddr, String> {
    let text =
        text.strip_prefix("localhost:").map_or_else(|| text.to_owned(), |port| format!("127.0.0.1:{port}"));
    text.parse().map_err(|_| "expected an IP address and a port, such as 0.0.0.0:9720".to_owned())
}

/// Reads the configuration file, or makes one from the flags. Returns it with the address to listen on.
pub(crate) fn configure(
    monitor: &MonitorArgs,
    path: &Path,
    environment: Environment,
    known: &SupportedKindsAndProperties<'_>,
    registry: &ConnectorRegistry,
) -> Result<(Config, SocketAddr), CliError> {
    let (files, environment) = match &monitor.target {
        Some(url) => {
            let text = configuration(monitor, &TargetOption::from_url(url, registry)?.given);
            (ConfigFiles::of_text(&text, "the command line"), without_overrides(monitor))
        }
        None => {
            let missing =
                |error| CliError::configuration(format!("{error}. To monitor without a file, use --target"));
            (ConfigFiles::read(path).map_err(missing)?, environment)
        }
    };

    let config = Config::parse_files(&files, &environment, known, false)?;
    let is_default =
        ResolvedConfig::parse_files(&files, &environment, known)?.is_default(&["http", "listen"]);
    let listen =
        monitor.listen.unwrap_or(if is_default { DEFAULT_LISTEN.into() } else { config.http.listen });
    Ok((config, listen))
}

/// The one sink of this configuration only says how to reach the database.
fn configuration(monitor: &MonitorArgs, target: &str) -> String {
    let brokers = toml_string(monitor.brokers.as_deref().unwrap_or("localhost:9092"));
    let offsets = monitor.offsets.iter().map(|table| format!(", offsets = {}", toml_string(table)));
    let target = format!("{}{} }}", target.trim_end_matches(" }"), offsets.collect::<String>());
    format!("kafka.brokers = {brokers}\n[sinks.monitor]\ntopics = [\"^.*\"]\ntarget = {target}\n")
}

/// Returns the environment without the variables that would override a flag, or that belong to other sinks.
fn without_overrides(monitor: &MonitorArgs) -> Environment {
    let is_overridden = |name: &str| {
        (name.starts_with("ONCESINK_SINKS__") && !name.starts_with("ONCESINK_SINKS__MONITOR__"))
            || name.starts_with("ONCESINK_RELAYS__")
            || (name == BROKERS_VARIABLE && monitor.brokers.is_some())
    };
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    variables.filter(|(name, _)| !is_overridden(name)).collect()
}

pub(crate) fn run(
    monitor: &MonitorArgs,
    (config, listen): (Config, SocketAddr),
    registry: ConnectorRegistry,
    output: ResultPrinter,
) -> Result<Exit, CliError> {
    let has_sinks = monitor.target.is_none();
    if has_sinks {
        oncesink::internal::command_hints::name_implied_sinks(
            partition_selector::implied_sinks(&config),
            config.sinks.len() == 1,
        );
    }

    // Options that can never work are reported now, and not as an outage.
    super::shared::cluster::monitor(&config.kafka)?;
    let meaning = match monitor.last_offset {
        LastOffsetMeaning::Next => OffsetMeaning::Next,
        LastOffsetMeaning::Processed => OffsetMeaning::Processed,
    };
    let scope = MonitorScope::Tables { group: monitor.group.clone(), meaning, has_sinks };

    let runtime = tokio::runtime::Runtime::new()
        .map_err(|error| CliError::preflight(format!("cannot start threads: {error}")))?;
    let served = runtime.block_on(async {
        let stopped = signals::listen()?;
        let bound = HttpServer::bind_option("--listen", listen).await?;
        let context = CommandContext { config, registry, output };
        let board = SnapshotCollector::spawn(context, scope, Duration::from_secs(monitor.interval));
        let routes = page::routes(board.clone()).merge(group_metrics::routes(board));
        tokio::select! {
            () = bound.serve_routes(routes, std::future::pending()) => {}
            () = signals::stopped(stopped) => {}
        }
        Ok(Exit::Done)
    });

    // Nothing is written, so a request that is still waiting for a broker can be abandoned.
    runtime.shutdown_timeout(Duration::from_secs(1));
    served
}
