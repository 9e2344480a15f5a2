//! The command line. The documentation comments here are the text of `--help` and of
//! `docs/reference/commands.md`.
//!
//! This module only parses. The commands are implemented in [`crate::commands`].

mod dead_letters;
mod dedupe;
mod demo;
mod offsets;
mod setup;

use std::path::PathBuf;

use clap::{Parser, Subcommand};

pub(crate) use self::dead_letters::{DeadLetterFilterArgs, DeadLettersCommand, DeleteArgs, DiscardArgs};
pub(crate) use self::dedupe::DedupeCommand;
pub(crate) use self::demo::{ChildProcessArgs, DemoArgs, DemoCommand, NaiveConsumerArgs};
pub(crate) use self::offsets::{ResetArgs, ResetPosition, SkipArgs};
pub(crate) use self::setup::{ImportArgs, LastOffsetMeaning, MigrateArgs, PreviewArgs};

const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("BUILT_FROM"), ")");

/// Formats the examples at the end of a command's help. Every command needs at least one.
fn examples(lines: &[&str]) -> String {
    lines.iter().fold("Examples:".to_owned(), |text, line| format!("{text}\n  oncesink {line}"))
}

/// Stream Kafka topics into Postgres, MySQL, MariaDB, SQLite or Redis exactly once.
#[derive(Debug, Parser)]
#[command(name = "oncesink", version = VERSION, max_term_width = 110)]
#[command(after_help = examples(&["init orders --target postgres://app@localhost/shop --create", "run"]))]
pub(crate) struct CliArguments {
    /// The configuration file, or a directory of such files
    #[arg(long, global = true, value_name = "FILE", default_value = oncesink::internal::command_hints::DEFAULT_CONFIG)]
    #[arg(display_order = 100)]
    pub(crate) config: PathBuf,

    /// Print the result as JSON. With `run`, write the log as JSON even on a terminal
    #[arg(long, global = true, display_order = 100)]
    pub(crate) json: bool,

    #[command(subcommand)]
    pub(crate) command: CliCommand,
}

// The help lists the commands in this order: setting up, looking, and intervening.
#[derive(Debug, Subcommand)]
pub(crate) enum CliCommand {
    /// Generate a configuration file and table definitions from sample records
    ///
    /// Reads the oldest and newest records of each topic. Writes the configuration file and, next to it, a
    /// .sql file with a CREATE TABLE statement for each topic. Existing files are never overwritten.
    #[command(after_help = examples(&[
        "init orders --target postgres://app@localhost/shop --create",
        "init '^shop' --brokers kafka:9092 --registry http://registry:8081",
    ]))]
    Init(crate::commands::init::InitArgs),

    /// Convert a Kafka Connect JDBC sink configuration
    ///
    /// Writes the configuration file and reports how each setting was converted. If a setting is not
    /// supported, nothing is written without --draft. This command does not connect to any server.
    #[command(after_help = examples(&[
        "import connector.json --brokers kafka:9092",
        "import sink.properties --worker connect-distributed.properties",
        "import connector.json --worker worker.env --draft",
    ]))]
    Import(ImportArgs),

    /// Run a crash test that compares oncesink with an ordinary consumer
    ///
    /// Both programs copy a topic from an embedded Kafka broker to a SQLite file while they are killed
    /// repeatedly. The demo then counts missing and duplicate rows. It needs no servers and no configuration,
    /// and writes its files to the current directory.
    #[command(after_help = examples(&["demo", "demo --records orders.jsonl"]))]
    Demo(DemoArgs),

    /// Print the effective configuration
    ///
    /// The output is TOML. It includes defaults and environment overrides, shows where each value comes from,
    /// and hides secrets.
    #[command(after_help = examples(&["config", "config --schema"]))]
    Config {
        /// Print the effective configuration. This is the default
        #[arg(long, hide = true)]
        resolved: bool,

        /// Print the JSON Schema of the configuration file instead. No configuration file is needed
        #[arg(long, conflicts_with = "resolved")]
        schema: bool,
    },

    /// Show sample records and the rows that they would produce
    ///
    /// Shows the records that the sink will read next, or the newest records if none are waiting. It writes
    /// nothing and does not join the consumer group.
    #[command(after_help = examples(&["preview --limit 20", "preview orders/3@18271", "preview --ddl"]))]
    Preview(PreviewArgs),

    /// Validate the configuration or test a table mapping, without Kafka or a database
    ///
    /// Without records, it validates all sinks and relays, and needs no secret and no SQL file. The exit code is 2
    /// if the configuration has a mistake, and 1 if a record does not produce the expected rows.
    #[command(after_help = examples(&[
        "test",
        "test --records records.jsonl --print > rows.jsonl",
        "test --records records.jsonl --rows rows.jsonl",
    ]))]
    Test(crate::commands::test::TestArgs),

    /// Create or upgrade oncesink's internal tables and topics
    ///
    /// Creates the offsets table and any other internal table or topic that the configuration needs. It is
    /// safe to run this command more than once.
    #[command(after_help = examples(&["migrate", "migrate --print"]))]
    Migrate(MigrateArgs),

    /// Check the connections, permissions, tables and mappings
    ///
    /// Performs the same checks as the start of `run`, but changes nothing. Each result is marked ok, WARN or
    /// FIX. If any result is FIX, there is a problem that you must correct, and the exit code is 3. It maps
    /// about 10,000 records of each topic, and lists each cause of a bad record once. If the waiting records
    /// need a table, a column or a wider type, the SQL for that follows the results.
    #[command(after_help = examples(&["check", "check --ddl orders > orders.sql", "check --promote customer.email"]))]
    Check(crate::commands::check::CheckArgs),

    /// Run the configured sinks and relays
    ///
    /// Runs until the process receives SIGTERM or SIGINT. SIGHUP reloads certificates, tokens and secrets.
    #[command(after_help = examples(&["run", "run --until-end --config backfill.toml"]))]
    Run {
        /// Exit after writing the records that are in the topics now
        #[arg(long)]
        until_end: bool,
    },

    /// Show the offset, lag and state of each partition
    ///
    /// Works whether or not a sink is running. If a partition cannot continue until you intervene, the output
    /// includes the command to run.
    #[command(after_help = examples(&[
        "status",
        "status --watch",
        "status --check",
        "status --json",
        "status --url http://localhost:9719",
    ]))]
    Status(crate::commands::status::StatusArgs),

    /// Serve the lag of every consumer group as metrics and as a status page
    ///
    /// Compares the offsets in the database with the brokers, so it works whether or not a sink is running.
    /// It can also monitor a consumer other than oncesink. That consumer must store its offsets in a table
    /// with the columns `topic`, partition_id and last_offset. The monitor writes nothing and joins no
    /// consumer group.
    #[command(after_help = examples(&[
        "monitor",
        "monitor --brokers kafka:9092 --target postgres://monitor@db/shop --listen 0.0.0.0:9720",
    ]))]
    Monitor(crate::commands::monitor::MonitorArgs),

    /// List pauses, resumes, skips and resets, each with its user and reason
    #[command(after_help = examples(&["events", "events orders/3 --kind skipped --kind reset"]))]
    Events(crate::commands::events::EventsArgs),

    /// Compare the tables with the records in their topics
    ///
    /// Replays the records up to the stored offsets into temporary tables, and reports the rows that are
    /// missing, extra or different. It changes nothing without --repair, and the sink can keep running. The
    /// exit code is 0 if the tables are equal, 1 if they are different, and 4 if something could not be
    /// compared.
    #[command(after_help = examples(&["verify", "verify orders --values --examples 100", "verify --allow-unverified", "verify orders --repair", "verify --before-takeover"]))]
    Verify(crate::commands::verify::VerifyArgs),

    /// Pause partitions, topics, or a whole sink or relay
    ///
    /// Waits for the transactions in progress. After the command has succeeded, no process can commit another
    /// row for the paused partitions. The pause lasts until you run `resume`, even if the processes restart.
    #[command(after_help = examples(&[
        "pause orders --reason \"migrating the table\"",
        "pause --reason \"database upgrade\"",
    ]))]
    Pause(crate::commands::pause::PauseArgs),

    /// Resume stopped or paused partitions at their stored offsets
    #[command(after_help = examples(&[
        "resume",
        "resume orders/3 --reason \"added the missing column\"",
        "resume orders --dead-letter --until 2026-11-01T00:00:00Z",
    ]))]
    Resume(crate::commands::resume::ResumeArgs),

    /// Skip the bad record that stopped a partition, or an event that stopped a relay
    #[command(after_help = examples(&["skip orders/3 --expect 18271 --reason \"test record\""]))]
    Skip(SkipArgs),

    /// List, inspect, replay, discard or delete dead letters
    ///
    /// A dead letter is a record that could not be written, and was saved in the table oncesink_dead_letters
    /// instead.
    ///
    /// A relay saves the events that it cannot publish in the table oncesink_dead_events. The subcommands
    /// `list`, `show` and `replay` also work on these events. To select events, give the name of the relay,
    /// followed by topic names or by event positions. The position of an event is its value in the position
    /// column of the outbox table.
    #[command(subcommand, after_help = examples(&["dead-letters list", "dead-letters replay orders"]))]
    DeadLetters(DeadLettersCommand),

    /// Change the stored offsets of a topic or a partition
    ///
    /// Use this command to read records again, to skip a range of records, or to continue after a topic was
    /// recreated or mirrored to another cluster, or a table was renamed. A reset that would write duplicate
    /// rows is refused by default.
    #[command(after_help = examples(&[
        "reset orders --to 2026-11-01T00:00:00Z --reason \"skip test data\"",
        "reset orders/3 --to 20000 --expect 18271 --reason \"bad batch\"",
        "reset orders --to 2026-11-01T00:00:00Z --delete-rows --dry-run",
        "reset orders --to stored --reason \"renamed the table\"",
        "reset orders --to copy --from old.toml --reason \"new cluster\"",
    ]))]
    Reset(ResetArgs),

    /// Confirm a change of the dedupe option, and keep or delete the stored event IDs
    ///
    /// The `dedupe` option names the header or field that contains the event ID. If you change the option
    /// while event IDs are stored, the sink refuses to start until you run this command. Stop all processes
    /// of the sink before you run this command.
    #[command(subcommand, after_help = examples(&["dedupe keep-ids payments --reason \"moved to a header\""]))]
    Dedupe(DedupeCommand),

    /// Print a shell completion script
    #[command(after_help = examples(&["completions bash > oncesink.bash"]))]
    Completions {
        /// The shell to generate the script for
        shell: clap_complete::Shell,
    },
}

impl CliCommand {
    /// Returns whether the command needs the code of a sink. The others use only its stored state.
    pub(crate) fn needs_connector(&self) -> bool {
        match self {
            Self::DeadLetters(command) => matches!(command, DeadLettersCommand::Replay { .. }),
            Self::Status(_)
            | Self::Events(_)
            | Self::Pause(_)
            | Self::Resume(_)
            | Self::Skip(_)
            | Self::Reset(_)
            | Self::Dedupe(_) => false,
            Self::Migrate(migrate) => migrate.print,
            _ => true,
        }
    }
}

/// Parses an argument that must not be blank, and trims it.
pub(crate) fn filled(text: &str) -> Result<String, String> {
    match text.trim() {
        "" => Err("must not be empty".to_owned()),
        text => Ok(text.to_owned()),
    }
}

/// Parses an operator's explanation. The placeholder of a suggested command explains nothing, and shows that
/// the command was pasted unread.
pub(crate) fn explanation(text: &str) -> Result<String, String> {
    match text.trim().trim_matches('"') {
        "..." | "…" => Err("this is a placeholder; replace it with your own explanation".to_owned()),
        _ => filled(text),
    }
}

#[cfg(test)]
mod tests;
