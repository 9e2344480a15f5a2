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

use std::path::Path;
use std::process::ExitCode;

use clap::Parser;
use oncesink::Sink;
use oncesink::config::{Config, Environment, LibrdkafkaValidator, SupportedKindsAndProperties};
use oncesink::entries::EntryStore;
use oncesink::handler::{Consumer, ConsumerError, HandlerDatabase};
use oncesink::internal::HandlerSink;
use oncesink::internal::config::{ConfigFiles, ResolvedConfig};

use crate::arguments::{CliArguments, CliCommand};
use crate::commands::CommandContext;
use crate::exit::CliError;
use crate::output::ResultPrinter;
use crate::registry::{ConnectorRegistry, RegistryEntry};

// This name was released, and must keep working.
#[doc(hidden)]
pub use self::OperableStore as Operated;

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
                .without_columns(),
            RegistryEntry::new::<oncesink::kafka::Kafka, oncesink::kafka::TopicSink>(),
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
        match self.execute(arguments) {
            Ok(exit) => exit,
            Err(failed) => output.fail(&failed),
        }
        .into()
    }

    fn execute(self, arguments: CliArguments) -> Result<Exit, CliError> {
        signals::emulate_default_actions()?;

        let CliArguments { config: path, json, command } = arguments;
        if let CliCommand::Completions { shell } = command {
            return commands::completions::run(shell, ResultPrinter { json });
        }
        if let CliCommand::Config { schema: true, .. } = command {
            return commands::config::schema(ResultPrinter { json });
        }
        if let CliCommand::Demo(demo) = &command {
            return demo::run(demo, ResultPrinter { json });
        }

        // `run` and `monitor` have no output but their log, so --json applies to the log. For the other
        // commands, it applies only to the result.
        logging::start(json && matches!(command, CliCommand::Run { .. } | CliCommand::Monitor(_)))?;
        open_files::raise_limit();
        let kinds = self.registry.kinds();
        let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &kinds };
        if let Some(program) = std::env::args_os().next() {
            oncesink::internal::command_hints::name_program(program.as_ref());
        }
        oncesink::internal::command_hints::name_config(&path);
        let environment = self.environment.unwrap_or_else(Environment::process);

        // These commands need no configuration file, or read it in their own way.
        match &command {
            CliCommand::Import(import) => {
                return commands::import::run(import, &path, &self.registry, ResultPrinter { json });
            }
            CliCommand::Monitor(monitor) => {
                let configured =
                    commands::monitor::configure(monitor, &path, environment, &known, &self.registry)?;
                return commands::monitor::run(monitor, configured, self.registry, ResultPrinter { json });
            }
            CliCommand::Init(init) => {
                return commands::init::run(init, &path, &known, &self.registry, ResultPrinter { json });
            }
            CliCommand::Test(test) => {
                return commands::test::run(
                    test,
                    &path,
                    &environment,
                    &known,
                    &self.registry,
                    ResultPrinter { json },
                );
            }
            CliCommand::Status(status) if status.url.is_some() => {
                return commands::status::run_remote(status, ResultPrinter { json });
            }
            _ => {}
        }

        // The configuration file is read only once, because it may be a pipe.
        let files = read_config(self.config_text, &path, &command)?;
        let config = Config::parse_files(&files, &environment, &known, !command.needs_connector())?;
        self.registry.check(&config)?;
        oncesink::internal::command_hints::name_implied_sinks(
            partition_selector::implied_sinks(&config),
            config.sinks.len() == 1,
        );
        if let CliCommand::Config { .. } = command {
            return print_config(
                &self.registry,
                &config,
                &files,
                &environment,
                &known,
                ResultPrinter { json },
            );
        }

        // `run --until-end` may run next to a regular sink that already listens on the default port.
        let any_port = matches!(command, CliCommand::Run { until_end: true })
            && ResolvedConfig::parse_files(&files, &environment, &known)?.is_default(&["http", "listen"]);
        let context = CommandContext { config, registry: self.registry, output: ResultPrinter { json } };
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .enable_all()
            .build()
            .map_err(|error| CliError::preflight(format!("cannot start threads: {error}")))?;
        runtime.block_on(dispatch(context, command, any_port))
    }
}

/// Reads the configuration, unless the program has one in its code.
fn read_config(
    in_code: Option<Result<String, ConsumerError>>,
    path: &Path,
    command: &CliCommand,
) -> Result<ConfigFiles, CliError> {
    if let Some(text) = in_code {
        if path != Path::new(oncesink::internal::command_hints::DEFAULT_CONFIG) {
            return Err(CliError::configuration("this program is configured in its code; remove --config"));
        }
        let text = text.map_err(|error| CliError::configuration(error.to_string()))?;
        return Ok(ConfigFiles::of_text(&text, "consumer"));
    }

    ConfigFiles::read(path).map_err(CliError::from).map_err(|mut failed| {
        if matches!(command, CliCommand::Status(_)) {
            failed.message += ". Without a configuration file, use \"oncesink status --url\" or \
                               \"oncesink monitor\"";
        }
        failed
    })
}

/// Prints the resolved configuration, with the remarks of each connector about its URL.
fn print_config(
    registry: &ConnectorRegistry,
    config: &Config,
    files: &ConfigFiles,
    environment: &Environment,
    known: &SupportedKindsAndProperties<'_>,
    output: ResultPrinter,
) -> Result<Exit, CliError> {
    let mut resolved = ResolvedConfig::parse_files(files, environment, known)?;
    for sink in &config.sinks {
        if let Some(remark) = registry.connector(sink)?.left_open(sink, environment) {
            let [top, database] = sink.keys_in_file();
            resolved.remark(&[top, &sink.name, database, "url"], &remark);
        }
    }
    commands::config::run(&resolved, output)
}

async fn dispatch(context: CommandContext, command: CliCommand, any_port: bool) -> Result<Exit, CliError> {
    match command {
        // `execute` handles these two commands before it reads the configuration.
        CliCommand::Completions { shell } => commands::completions::run(shell, context.output),
        CliCommand::Demo(demo) => demo::run(&demo, context.output),
        CliCommand::Run { until_end } => commands::run::run(context, until_end, any_port).await,
        CliCommand::Check { promote } => commands::check::run(&context, &promote).await,
        // `execute` prints the configuration before it creates any client.
        CliCommand::Config { .. } => Ok(Exit::Done),
        CliCommand::Migrate(migrate) => commands::migrate::run(&context, &migrate).await,
        CliCommand::Preview(preview) => commands::preview::run(&context, &preview).await,
        // `execute` handles these commands, because each reads the configuration in its own way.
        CliCommand::Import(_) | CliCommand::Init(_) | CliCommand::Monitor(_) | CliCommand::Test(_) => {
            Ok(Exit::Done)
        }
        CliCommand::Status(status) => commands::status::run(&context, &status).await,
        CliCommand::Events(events) => commands::events::run(&context, &events).await,
        CliCommand::Pause(pause) => commands::pause::run(&context, &pause).await,
        CliCommand::Verify(verify) => commands::verify::run(&context, &verify).await,
        CliCommand::DeadLetters(command) => commands::dead_letters::run(&context, &command).await,
        CliCommand::Dedupe(command) => commands::dedupe::run(&context, &command).await,
        CliCommand::Skip(skip) => commands::skip::run(&context, &skip).await,
        CliCommand::Resume(resume) => commands::resume::run(&context, &resume).await,
        CliCommand::Reset(reset) => commands::reset::run(&context, &reset).await,
    }
}
