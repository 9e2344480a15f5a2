//! The `oncesink` command as a library. It contains the subcommands, logging, the HTTP server, and a registry
//! of connectors to which a program can add its own.
//!
//! ```no_run
//! # fn main() -> std::process::ExitCode {
//! oncesink_cli::Command::bundled().main()
//! # }
//! ```
//!
//! To add your own sink, call `Command::bundled().with::<_, Ledger>().main()`.
//!
//! A program that only embeds sinks does not need this crate. Everything that it needs is in `oncesink`.

mod exit;
pub use exit::Exit;
mod arguments;
mod ca_bundle;
mod demo;
mod diagnosis;
mod dispatch;
#[cfg(test)]
mod documented;
mod json_file;
mod logging;
mod open_files;
mod options;
mod output;
#[doc(inline)]
pub use oncesink::OperableStore;
mod commands;
mod http;
mod overview;
mod partition_selector;
mod progress;
mod registry;
mod signals;
mod start_positions;
mod systemd;
mod terminal;

use std::process::ExitCode;

use clap::Parser;
use oncesink::Sink;
use oncesink::config::Environment;
use oncesink::entries::EntryStore;
use oncesink::handler::{Consumer, ConsumerError, HandlerDatabase};
use oncesink::internal::HandlerSink;

use crate::arguments::CliArguments;
use crate::output::ResultPrinter;
use crate::registry::{ConnectorRegistry, RegistryEntry};

/// The `oncesink` command-line program, together with the connectors that it supports.
#[derive(Default)]
pub struct Command {
    registry: ConnectorRegistry,
    environment: Option<Environment>,
    /// The configuration that replaces the file.
    config_text: Option<Result<String, ConsumerError>>,
}

impl Command {
    /// Returns the program with the connectors that come with oncesink.
    pub fn bundled() -> Self {
        let mut registry = ConnectorRegistry::default();
        for entry in [
            RegistryEntry::sql::<oncesink_postgres::internal::Postgres>(|| oncesink_postgres::internal::DRY)
                .with_relay::<oncesink::postgres::Postgres>(),
            RegistryEntry::sql::<oncesink_mysql::internal::Mysql>(|| oncesink_mysql::internal::DRY)
                .with_relay::<oncesink::mysql::Mysql>(),
            RegistryEntry::sql::<oncesink_sqlite::internal::Sqlite>(|| oncesink_sqlite::internal::DRY),
            RegistryEntry::new::<EntryStore<oncesink_redis::Redis>, oncesink_redis::RedisSink>()
                .with_validator(|sink, topics| {
                    let names = Vec::from_iter(topics.names().iter().map(ToString::to_string));
                    let opened = oncesink_redis::RedisSink::new(&sink.sink_config()?, &names);
                    opened.map(drop).map_err(|failure| exit::CliError::configuration(failure.message))
                })
                .without_columns(),
            RegistryEntry::new::<oncesink::kafka::Kafka, oncesink::kafka::TopicSink>().with_validator(
                |sink, topics| {
                    oncesink::kafka::TopicSink::validate(sink.sink_config()?, &sink.name, topics)
                        .map_err(|failure| exit::CliError::configuration(failure.message))
                },
            ),
        ] {
            registry.add(entry);
        }
        Self { registry, ..Self::default() }
    }

    /// Returns the program for operating a consumer. It reads no configuration file, and `run` and
    /// `dead-letters replay` call the consumer's handlers.
    pub fn for_consumer<D: HandlerDatabase, S: Send + Sync + 'static>(consumer: &Consumer<D, S>) -> Self {
        let mut command = Self::bundled();
        let entry = RegistryEntry::configured::<D, HandlerSink<D>>(consumer.handlers(), consumer.stores());
        command.registry.add(entry.without_columns());
        Self { config_text: Some(consumer.config_text()), ..command }
    }

    /// Adds the sink `K`, which writes to the store `S`. It replaces an earlier sink with the same
    /// [`Sink::KIND`].
    #[must_use]
    pub fn with<S, K>(mut self) -> Self
    where
        S: OperableStore,
        K: Sink<S>,
    {
        let mut entry = RegistryEntry::new::<S, K>();
        if let Some(bundled) = Self::bundled().registry.remove(K::KIND) {
            entry.inherit(bundled);
        }
        self.registry.add(entry);
        self
    }

    /// Makes the configuration use these environment variables instead of the current ones of the process.
    #[must_use]
    pub fn with_environment(self, environment: Environment) -> Self {
        Self { environment: Some(environment), ..self }
    }

    /// Saves about 0.2 CPU seconds for each TLS connection to a database. Call it before the program starts a
    /// thread, or it has no effect.
    ///
    /// If OpenSSL's certificate directory has the same certificates as the system's CA bundle, this sets
    /// `SSL_CERT_FILE` to `/dev/null` and `SSL_CERT_DIR` to that directory. The configuration still sees the
    /// original values. Leave this call out if another TLS library in your program reads only `SSL_CERT_FILE`.
    #[must_use]
    pub fn skip_redundant_ca_bundle(mut self) -> Self {
        self.environment.get_or_insert_with(Environment::process);
        ca_bundle::skip_if_redundant();
        self
    }

    /// Parses the command line, runs the subcommand, and returns one of the exit codes in [`Exit`].
    pub fn main(self) -> ExitCode {
        // Any other first use would register an exit handler, which crashes Kafka clients that are still closing.
        openssl::init();
        let _flush_guard = logging::LogFlushGuard;
        // clap exits here with code 2 for an invalid command line, and with code 0 for --help and --version.
        let arguments = CliArguments::parse();
        let output = ResultPrinter { json: arguments.json };
        match dispatch::run(self, &arguments) {
            Ok(exit) => exit,
            Err(failed) => output.fail(&failed),
        }
        .into()
    }
}
