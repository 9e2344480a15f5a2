//! The `oncesink` command as a library: the verbs, the log, the listener, and a registry of sink kinds that a third party extends by one line.
//!
//! ```no_run
//! # fn main() -> std::process::ExitCode {
//! oncesink_cli::Command::bundled().main()
//! # }
//! ```
//!
//! With a sink of one's own: `Command::bundled().with::<_, Ledger>().main()`.
//!
//! Must not: hold anything that an embedding program needs; that is in `oncesink`.

mod exit;
pub use exit::Exit;
mod arguments;
mod demo;
mod diagnosis;
#[cfg(test)]
mod documented;
mod dry;
mod json_file;
mod logging;
mod operated;
mod operated_kafka;
mod options;
mod output;
pub use operated::Operated;
mod http;
mod overview;
mod place;
mod progress;
mod registry;
mod relays;
mod signals;
mod start_positions;
mod systemd;
mod terminal;
mod verbs;

use std::process::ExitCode;

use clap::Parser;
use oncesink::Sink;
use oncesink::config::{Config, Environment, Known, Librdkafka, Resolved};
use oncesink::plan::Keys;

use crate::arguments::{Arguments, Verb};
use crate::exit::Failed;
use crate::output::Output;
use crate::registry::Registry;
use crate::verbs::Context;

/// The command with the sink kinds that it knows.
#[derive(Default)]
pub struct Command {
    registry: Registry,
    environment: Option<Environment>,
}

impl Command {
    /// With the connectors that come with oncesink.
    pub fn bundled() -> Self {
        let mut registry = Registry::default();
        registry.add_relay::<oncesink::postgres::Postgres>();
        registry.add_relay::<oncesink::mysql::Mysql>();
        let mut command = Self { registry, environment: None }
            .with::<oncesink::postgres::Postgres, oncesink_postgres::TableSink<Keys>>()
            .with::<oncesink::mysql::Mysql, oncesink_mysql::TableSink<Keys>>()
            .with::<oncesink::sqlite::Sqlite, oncesink_sqlite::TableSink<Keys>>()
            .with::<oncesink::kafka::Kafka, oncesink::kafka::TopicSink>();
        let registry = &mut command.registry;
        registry.add_row_deleter::<oncesink::postgres::Postgres, oncesink_postgres::TableSink<Keys>>();
        registry.add_row_deleter::<oncesink::mysql::Mysql, oncesink_mysql::TableSink<Keys>>();
        registry.add_row_deleter::<oncesink::sqlite::Sqlite, oncesink_sqlite::TableSink<Keys>>();
        command
    }

    /// Adds a sink kind; one of the same name takes the place of an earlier one.
    #[must_use]
    pub fn with<S, K>(mut self) -> Self
    where
        S: Operated,
        K: Sink<S>,
    {
        self.registry.add::<S, K>();
        self
    }

    /// Has the configuration read these variables, whatever becomes of those of the process.
    #[must_use]
    pub fn with_environment(self, environment: Environment) -> Self {
        Self { environment: Some(environment), ..self }
    }

    /// Reads the command line, does what it says, and ends with the exit code that [`Exit`] lists.
    pub fn main(self) -> ExitCode {
        let _last = logging::LastLines;
        // A wrong command line, help and version end here, with 2 and 0.
        let arguments = Arguments::parse();
        let output = Output { json: arguments.json };
        match self.execute(arguments) {
            Ok(exit) => exit,
            Err(failed) => output.fail(&failed),
        }
        .into()
    }

    fn execute(self, arguments: Arguments) -> Result<Exit, Failed> {
        let Arguments { config: path, json, verb } = arguments;
        if let Verb::Completions { shell } = verb {
            return verbs::completions::run(shell, Output { json });
        }
        if let Verb::Config { schema: true, .. } = verb {
            return verbs::config::schema(Output { json });
        }
        if let Verb::Demo(demo) = &verb {
            return demo::run(demo, Output { json });
        }
        // Of the other verbs it is the result that is JSON; a sink that runs has no other output than its log.
        logging::start(json && matches!(verb, Verb::Run { .. } | Verb::Monitor(_)))?;
        let kinds = self.registry.kinds();
        let known = Known { kafka: &Librdkafka, kinds: &kinds };
        if let Some(program) = std::env::args_os().next() {
            oncesink::command_hints::name_program(program.as_ref());
        }
        oncesink::command_hints::name_config(&path);
        let environment = self.environment.unwrap_or_else(Environment::process);
        match &verb {
            Verb::Import(import) => {
                return verbs::import::run(import, &path, &self.registry, Output { json });
            }
            Verb::Monitor(monitor) => {
                let configured = verbs::monitor::configure(monitor, &path, environment, &known)?;
                return verbs::monitor::run(monitor, configured, self.registry, Output { json });
            }
            Verb::Status(status) if status.url.is_some() => {
                return verbs::status::run_remote(status, Output { json });
            }
            Verb::Init(init) => return verbs::init::run(init, &path, &known, Output { json }),
            Verb::Test(test) => return verbs::test::run(test, &path, &environment, &known, Output { json }),
            _ => {}
        }
        // Read once: it may be a pipe.
        let text = Config::text(&path).map_err(Failed::from).map_err(|mut failed| {
            if matches!(verb, Verb::Status(_)) {
                failed.message += ". Without a configuration file, use \"oncesink status --url\" or \
                                   \"oncesink monitor\"";
            }
            failed
        })?;
        let name = path.display().to_string();
        let config = Config::parse(&text, &name, &environment, &known)?;
        self.registry.check(&config)?;
        oncesink::command_hints::name_implied_sinks(place::implied_sinks(&config));
        if let Verb::Config { .. } = verb {
            let mut resolved = Resolved::parse(&text, &name, &environment, &known)?;
            for sink in &config.sinks {
                if let Some(remark) = self.registry.of(sink)?.left_open(sink, &environment) {
                    let [top, database] = sink.keys_in_file();
                    resolved.remark(&[top, &sink.name, database, "url"], &remark);
                }
            }
            return verbs::config::run(&resolved, Output { json });
        }
        // A run to the end beside a sink that runs.
        let any_port = matches!(verb, Verb::Run { until_end: true })
            && Resolved::parse(&text, &name, &environment, &known)?.is_default(&["http", "listen"]);
        let context = Context { config, registry: self.registry, output: Output { json } };
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .enable_all()
            .build()
            .map_err(|error| Failed::preflight(format!("cannot start threads: {error}")))?;
        runtime.block_on(verb_of(context, verb, any_port))
    }
}

async fn verb_of(context: Context, verb: Verb, any_port: bool) -> Result<Exit, Failed> {
    match verb {
        // Answered before a configuration was looked for.
        Verb::Completions { shell } => verbs::completions::run(shell, context.output),
        Verb::Demo(demo) => demo::run(&demo, context.output),
        Verb::Run { until_end } => verbs::run::run(context, until_end, any_port).await,
        Verb::Check => verbs::check::run(&context).await,
        // Shown before anything is made that could contact somebody.
        Verb::Config { .. } => Ok(Exit::Done),
        Verb::Migrate(migrate) => verbs::migrate::run(&context, &migrate).await,
        Verb::Preview(preview) => verbs::preview::run(&context, &preview).await,
        // These read the configuration in their own ways.
        Verb::Import(_) | Verb::Init(_) | Verb::Monitor(_) | Verb::Test(_) => Ok(Exit::Done),
        Verb::Status(status) => verbs::status::run(&context, &status).await,
        Verb::Events(events) => verbs::events::run(&context, &events).await,
        Verb::Pause(pause) => verbs::pause::run(&context, &pause).await,
        Verb::Verify(verify) => verbs::verify::run(&context, &verify).await,
        Verb::DeadLetters(verb) => verbs::dead_letters::run(&context, &verb).await,
        Verb::Dedupe(command) => verbs::dedupe::run(&context, &command).await,
        Verb::Skip(skip) => verbs::skip::run(&context, &skip).await,
        Verb::Resume(resume) => verbs::resume::run(&context, &resume).await,
        Verb::Reset(reset) => verbs::reset::run(&context, &reset).await,
    }
}
