//! Prepares what a subcommand needs, such as the log and the configuration, and runs it.

use std::path::Path;
use std::pin::Pin;

use oncesink::config::{Config, Environment, LibrdkafkaValidator, SinkKind, SupportedKindsAndProperties};
use oncesink::handler::ConsumerError;
use oncesink::internal::command_hints;
use oncesink::internal::config::{ConfigFiles, ResolvedConfig};

use crate::arguments::{CliArguments, CliCommand};
use crate::commands::{self, CommandContext};
use crate::exit::{CliError, Exit};
use crate::output::ResultPrinter;
use crate::registry::ConnectorRegistry;
use crate::{Command, demo, logging, open_files, partition_selector, signals};

pub(crate) fn run(program: Command, arguments: &CliArguments) -> Result<Exit, CliError> {
    signals::emulate_default_actions()?;

    let path = &arguments.config;
    let output = ResultPrinter { json: arguments.json };
    let start = || Invocation::start(program, arguments);

    match &arguments.command {
        // These commands need neither the log nor a configuration.
        CliCommand::Completions { shell } => commands::completions::run(*shell, output),
        CliCommand::Config { schema: true, .. } => commands::config::schema(output),
        CliCommand::Demo(args) => demo::run(args, output),

        // These commands need no configuration file, or read it in their own way.
        CliCommand::Import(args) => commands::import::run(args, path, &start()?.registry, output),
        CliCommand::Init(args) => {
            let invocation = start()?;
            commands::init::run(args, path, &supported(&invocation.kinds), &invocation.registry, output)
        }
        CliCommand::Monitor(args) => {
            let Invocation { environment, kinds, registry, .. } = start()?;
            let configured =
                commands::monitor::configure(args, path, environment, &supported(&kinds), &registry)?;
            commands::monitor::run(args, configured, registry, output)
        }
        CliCommand::Test(args) => {
            let Invocation { environment, kinds, registry, .. } = start()?;
            commands::test::run(args, path, &environment, &supported(&kinds), &registry, output)
        }
        CliCommand::Status(args) if args.url.is_some() => {
            start()?;
            commands::status::run_remote(args, output)
        }

        CliCommand::Config { schema: false, .. } => start()?.print_config(),
        CliCommand::Run { until_end } => start()?.run_sinks(*until_end),
        CliCommand::Check(args) => start()?.run(async |cx| commands::check::run(cx, args).await),
        CliCommand::Migrate(args) => start()?.run(async |cx| commands::migrate::run(cx, args).await),
        CliCommand::Preview(args) => start()?.run(async |cx| commands::preview::run(cx, args).await),
        CliCommand::Status(args) => start()?.run(async |cx| commands::status::run(cx, args).await),
        CliCommand::Events(args) => start()?.run(async |cx| commands::events::run(cx, args).await),
        CliCommand::Pause(args) => start()?.run(async |cx| commands::pause::run(cx, args).await),
        CliCommand::Verify(args) => start()?.run(async |cx| commands::verify::run(cx, args).await),
        CliCommand::DeadLetters(args) => start()?.run(async |cx| commands::dead_letters::run(cx, args).await),
        CliCommand::Dedupe(args) => start()?.run(async |cx| commands::dedupe::run(cx, args).await),
        CliCommand::Skip(args) => start()?.run(async |cx| commands::skip::run(cx, args).await),
        CliCommand::Resume(args) => start()?.run(async |cx| commands::resume::run(cx, args).await),
        CliCommand::Reset(args) => start()?.run(async |cx| commands::reset::run(cx, args).await),
    }
}

/// A subcommand whose log has been started, and whose configuration has not been read.
struct Invocation<'a> {
    arguments: &'a CliArguments,
    registry: ConnectorRegistry,
    kinds: Vec<SinkKind>,
    environment: Environment,
    /// The configuration that replaces the file.
    config_text: Option<Result<String, ConsumerError>>,
}

impl<'a> Invocation<'a> {
    fn start(program: Command, arguments: &'a CliArguments) -> Result<Self, CliError> {
        // `run` and `monitor` have no output but their log, so --json applies to the log. For the other
        // commands, it applies only to the result.
        let has_only_a_log = matches!(arguments.command, CliCommand::Run { .. } | CliCommand::Monitor(_));
        logging::start(arguments.json && has_only_a_log)?;
        open_files::raise_limit();

        if let Some(name) = std::env::args_os().next() {
            command_hints::name_program(name.as_ref());
        }
        command_hints::name_config(&arguments.config);

        Ok(Self {
            arguments,
            kinds: program.registry.kinds(),
            registry: program.registry,
            environment: program.environment.unwrap_or_else(Environment::process),
            config_text: program.config_text,
        })
    }

    /// Reads the configuration, and runs a command that works with it.
    fn run(
        self,
        command: impl AsyncFnOnce(&CommandContext) -> Result<Exit, CliError>,
    ) -> Result<Exit, CliError> {
        let config = self.parse_config(&self.read_config()?)?;
        let context = self.into_context(config);
        block_on(Box::pin(async move { command(&context).await }))
    }

    fn run_sinks(self, until_end: bool) -> Result<Exit, CliError> {
        let files = self.read_config()?;
        let config = self.parse_config(&files)?;

        // `run --until-end` may run next to a regular sink that already listens on the default port.
        let any_port = until_end && self.resolve_config(&files)?.is_default(&["http", "listen"]);
        block_on(Box::pin(commands::run::run(self.into_context(config), until_end, any_port)))
    }

    /// Prints the resolved configuration, with the remarks of each connector about its URL.
    fn print_config(self) -> Result<Exit, CliError> {
        let files = self.read_config()?;
        let config = self.parse_config(&files)?;

        let mut resolved = self.resolve_config(&files)?;
        for sink in &config.sinks {
            if let Some(remark) = self.registry.connector(sink)?.left_open(sink, &self.environment) {
                let [top, database] = sink.keys_in_file();
                resolved.remark(&[top, &sink.name, database, "url"], &remark);
            }
        }
        commands::config::run(&resolved, ResultPrinter { json: self.arguments.json })
    }

    /// Reads the configuration, unless the program has one in its code. Call it only once, because the file
    /// may be a pipe.
    fn read_config(&self) -> Result<ConfigFiles, CliError> {
        let path = &self.arguments.config;
        if let Some(text) = &self.config_text {
            if path != Path::new(command_hints::DEFAULT_CONFIG) {
                return Err(CliError::configuration(
                    "this program is configured in its code; remove --config",
                ));
            }
            let text = text.as_ref().map_err(|error| CliError::configuration(error.to_string()))?;
            return Ok(ConfigFiles::of_text(text, "consumer"));
        }

        ConfigFiles::read(path).map_err(CliError::from).map_err(|mut failed| {
            if matches!(self.arguments.command, CliCommand::Status(_)) {
                failed.message += ". Without a configuration file, use \"oncesink status --url\" or \
                                   \"oncesink monitor\"";
            }
            failed
        })
    }

    fn parse_config(&self, files: &ConfigFiles) -> Result<Config, CliError> {
        let needs_connector = self.arguments.command.needs_connector();
        let config =
            Config::parse_files(files, &self.environment, &supported(&self.kinds), !needs_connector)?;
        self.registry.check(&config)?;

        command_hints::name_implied_sinks(
            partition_selector::implied_sinks(&config),
            config.sinks.len() == 1,
        );
        Ok(config)
    }

    fn resolve_config(&self, files: &ConfigFiles) -> Result<ResolvedConfig, CliError> {
        Ok(ResolvedConfig::parse_files(files, &self.environment, &supported(&self.kinds))?)
    }

    fn into_context(self, config: Config) -> CommandContext {
        CommandContext {
            config,
            registry: self.registry,
            output: ResultPrinter { json: self.arguments.json },
        }
    }
}

fn supported(kinds: &[SinkKind]) -> SupportedKindsAndProperties<'_> {
    SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds }
}

/// Runs a command on a new runtime. Its type is erased, because an optimized build would otherwise copy its
/// code into each codegen unit in which tokio polls or drops it.
fn block_on(command: Pin<Box<dyn Future<Output = Result<Exit, CliError>> + '_>>) -> Result<Exit, CliError> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = runtime.map_err(|error| CliError::preflight(format!("cannot start threads: {error}")))?;
    runtime.block_on(command)
}
