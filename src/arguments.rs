//! The command line. The documentation comments here are the text of `--help` and of
//! `docs/reference/commands.md`.
//!
//! This module only parses. The commands are implemented in [`crate::verbs`].

use std::path::PathBuf;

use clap::builder::PossibleValuesParser;
use clap::{Args, Parser, Subcommand, ValueEnum};
use oncesink::letters::{DISCARDED, NEW, REPLAYED};

const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("BUILT_FROM"), ")");

/// Formats the examples at the end of a command's help. Every command needs at least one.
fn examples(lines: &[&str]) -> String {
    lines.iter().fold("Examples:".to_owned(), |text, line| format!("{text}\n  oncesink {line}"))
}

/// Stream Kafka topics into Postgres, MySQL, MariaDB or SQLite exactly once.
#[derive(Debug, Parser)]
#[command(name = "oncesink", version = VERSION, max_term_width = 110)]
#[command(after_help = examples(&["init orders --target postgres://app@localhost/shop --create", "run"]))]
pub(crate) struct Arguments {
    /// The configuration file
    #[arg(long, global = true, value_name = "FILE", default_value = oncesink::command_hints::DEFAULT_CONFIG)]
    #[arg(display_order = 100)]
    pub(crate) config: PathBuf,

    /// Print the result as JSON. With `run`, write the log as JSON even on a terminal
    #[arg(long, global = true, display_order = 100)]
    pub(crate) json: bool,

    #[command(subcommand)]
    pub(crate) verb: Verb,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Generate a configuration file and table definitions from sample records
    ///
    /// Reads the oldest and newest records of each topic. Writes the configuration file and, next to it, a
    /// .sql file with a CREATE TABLE statement for each topic. Existing files are never overwritten.
    #[command(after_help = examples(&[
        "init orders --target postgres://app@localhost/shop --create",
        "init '^shop' --brokers kafka:9092 --registry http://registry:8081",
    ]))]
    Init(crate::verbs::init::Init),

    /// Run the configured sinks and relays
    ///
    /// Runs until the process receives SIGTERM or SIGINT. SIGHUP reloads certificates, tokens and secrets.
    #[command(after_help = examples(&["run", "run --until-end --config backfill.toml"]))]
    Run {
        /// Exit after writing the records that are in the topics now
        #[arg(long)]
        until_end: bool,
    },

    /// Print the effective configuration
    ///
    /// The output is TOML. It includes defaults and environment overrides, shows where each value comes from,
    /// and hides secrets.
    #[command(after_help = examples(&["config", "config --schema"]))]
    Config {
        /// Print the effective configuration. This is the default
        #[arg(long)]
        resolved: bool,

        /// Print the JSON Schema of the configuration file instead. No configuration file is needed
        #[arg(long, conflicts_with = "resolved")]
        schema: bool,
    },

    /// Check the connections, permissions, tables and mappings
    ///
    /// Performs the same checks as the start of `run`, but changes nothing. Each result is marked ok, WARN or
    /// FIX. The exit code is 3 if any result is FIX.
    #[command(after_help = examples(&["check"]))]
    Check,

    /// Run a crash test that compares oncesink with an ordinary consumer
    ///
    /// Both programs copy a topic from an embedded Kafka broker to a SQLite file while they are killed
    /// repeatedly. The demo then counts missing and duplicate rows. It needs no servers and no configuration,
    /// and writes its files to the current directory.
    #[command(after_help = examples(&["demo", "demo --records orders.jsonl"]))]
    Demo(Demo),

    /// Convert a Kafka Connect JDBC sink configuration
    ///
    /// Writes the configuration file and reports how each setting was converted. If a setting is not
    /// supported, nothing is written. This command does not connect to any server.
    #[command(after_help = examples(&[
        "import connector.json --brokers kafka:9092",
        "import sink.properties --worker connect-distributed.properties",
    ]))]
    Import(Import),

    /// Create or upgrade oncesink's internal tables and topics
    ///
    /// Creates the offsets table and any other internal table or topic that the configuration needs. It is
    /// safe to run this command more than once.
    #[command(after_help = examples(&["migrate", "migrate --print"]))]
    Migrate(Migrate),

    /// Show sample records and the rows that they would produce
    ///
    /// Shows the records that the sink will read next, or the newest records if none are waiting. It writes
    /// nothing and does not join the consumer group.
    #[command(after_help = examples(&["preview --limit 20", "preview orders/3@18271", "preview --ddl"]))]
    Preview(Preview),

    /// Test a table mapping against expected rows, without Kafka or a database
    ///
    /// The exit code is 1 if a record does not produce the expected rows.
    #[command(after_help = examples(&[
        "test --records records.jsonl --print > rows.jsonl",
        "test --records records.jsonl --rows rows.jsonl",
    ]))]
    Test(crate::verbs::test::Test),

    /// Show the offset, lag and state of each partition
    ///
    /// Works whether or not a sink is running. For a partition that needs an operator, it prints the command
    /// that helps.
    #[command(after_help = examples(&[
        "status",
        "status --watch",
        "status --check",
        "status --json",
        "status --url http://localhost:9719",
    ]))]
    Status(crate::verbs::status::Status),

    /// List who paused, resumed, skipped or reset what, and why
    #[command(after_help = examples(&["events", "events orders/3 --kind skipped --kind reset"]))]
    Events(crate::verbs::events::Events),

    /// Pause partitions, topics, or a whole sink or relay
    ///
    /// Waits for the transactions in progress. After the command has succeeded, no process can commit another
    /// row until you run resume, even after a restart.
    #[command(after_help = examples(&[
        "pause orders --reason \"migrating the table\"",
        "pause --reason \"database upgrade\"",
    ]))]
    Pause(crate::verbs::pause::Pause),

    /// Serve the lag of every consumer group as metrics and as a status page
    ///
    /// Compares the offsets in the database with the brokers, so it works whether or not a sink is running. It
    /// also reads the plain offsets table of another consumer. It writes nothing and joins no consumer group.
    #[command(after_help = examples(&[
        "monitor",
        "monitor --brokers kafka:9092 --target postgres://monitor@db/shop --listen 0.0.0.0:9720",
    ]))]
    Monitor(crate::verbs::monitor::Monitor),

    /// Skip the bad record that stopped a partition, or an event that stopped a relay
    #[command(after_help = examples(&["skip orders/3 --expect 18271 --reason \"test record\""]))]
    Skip(Skip),

    /// Resume stopped or paused partitions at their stored offsets
    #[command(after_help = examples(&[
        "resume",
        "resume orders/3 --reason \"added the missing column\"",
        "resume orders --dead-letter --until 2026-11-01T00:00:00Z",
    ]))]
    Resume(crate::verbs::resume::Resume),

    /// Change the stored offsets of a topic or a partition
    ///
    /// Use this command to read records again, to skip a range of records, or to continue after a topic was
    /// recreated or a table was renamed. A reset that would write duplicate rows is refused by default.
    #[command(after_help = examples(&[
        "reset orders --to 2026-11-01T00:00:00Z --reason \"skip test data\"",
        "reset orders/3 --to 20000 --expect 18271 --reason \"bad batch\"",
        "reset orders --to 2026-11-01T00:00:00Z --delete-rows --dry-run",
        "reset orders --to stored --reason \"renamed the table\"",
    ]))]
    Reset(Reset),

    /// Compare the tables with the records in their topics
    ///
    /// Replays the records up to the stored offsets into temporary tables, and reports the rows that are
    /// missing, extra or different. It changes nothing, and the sink can keep running. The exit code is 0 if
    /// the tables are equal, 1 if they are different, and 4 if something could not be compared.
    #[command(after_help = examples(&["verify", "verify orders --values --examples 100"]))]
    Verify(crate::verbs::verify::Verify),

    /// List, inspect, replay or discard dead letters
    ///
    /// A dead letter is a bad record that was saved in the table oncesink_dead_letters.
    ///
    /// A relay saves the events that it cannot publish in the table oncesink_dead_events. The subcommands
    /// `list`, `show` and `replay` also work on these events. To select events, give the name of the relay,
    /// followed by positions or topics.
    #[command(subcommand, after_help = examples(&["dead-letters list", "dead-letters replay orders"]))]
    DeadLetters(DeadLetters),

    /// Confirm a change of the dedupe option, and keep or delete the stored event IDs
    ///
    /// The `dedupe` option names the header or field that contains the event ID. A sink does not start if its
    /// stored event IDs were read from a different header or field. Stop all processes of the sink before you
    /// run this command.
    #[command(subcommand, after_help = examples(&["dedupe keep-ids payments --reason \"moved to a header\""]))]
    Dedupe(Dedupe),

    /// Print a shell completion script
    #[command(after_help = examples(&["completions bash > oncesink.bash"]))]
    Completions {
        /// The shell to generate the script for
        shell: clap_complete::Shell,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum DeadLetters {
    /// List dead letters, and count them by topic, reason code and column
    #[command(after_help = examples(&["dead-letters list orders --code unknown_field"]))]
    List {
        #[command(flatten)]
        which: Which,

        /// The same as --code
        #[arg(long, value_name = "CODE", value_parser = codes(), hide_possible_values = true)]
        #[arg(conflicts_with = "code")]
        reason: Option<String>,

        /// Select only dead letters with this status
        #[arg(long, default_value = NEW, value_parser = [NEW, REPLAYED, DISCARDED])]
        status: String,

        /// The maximum number of dead letters to list. The counts always include all of them
        #[arg(long, value_name = "LETTERS", default_value_t = 20)]
        limit: u32,
    },

    /// Show the key, value and headers of one dead letter
    #[command(after_help = examples(&["dead-letters show orders/3@18271"]))]
    Show {
        /// The dead letter, as TOPIC/PARTITION@OFFSET. If there are several sinks, put the sink's name first
        #[arg(required = true, num_args = 1..=2, value_name = "LETTER")]
        letter: Vec<String>,
    },

    /// Retry pending dead letters with the current configuration
    ///
    /// Each dead letter is written at most once. The sink can keep running during a replay.
    #[command(after_help = examples(&["dead-letters replay orders --column coupon"]))]
    Replay {
        #[command(flatten)]
        which: Which,

        /// The same as --code
        #[arg(long, value_name = "CODE", value_parser = codes(), hide_possible_values = true)]
        #[arg(conflicts_with = "code")]
        reason: Option<String>,

        /// Replay a dead letter even if a newer record with the same key was or may have been written. The
        /// dead letter then overwrites the newer data. For a relay, replay an event even if an earlier event
        /// of the same aggregate remains in oncesink_dead_events
        #[arg(long)]
        force: bool,

        /// Replay a dead letter even if a reset makes the sink read its offset again. This can write duplicate
        /// rows
        #[arg(long)]
        write_again: bool,
    },

    /// Mark pending dead letters as discarded
    ///
    /// Discarded dead letters stay in their table, but are not counted or replayed.
    #[command(after_help = examples(&["dead-letters discard --code invalid_json --reason \"test data\""]))]
    Discard(Discard),
}

#[derive(Debug, Subcommand)]
pub(crate) enum Dedupe {
    /// Keep the stored event IDs, because the same IDs have only moved to another header or field
    #[command(after_help = examples(&["dedupe keep-ids payments --reason \"moved to a header\""]))]
    KeepIds(DedupeChange),

    /// Delete the stored event IDs of a sink
    ///
    /// Afterwards, the next duplicate of each earlier event is written.
    #[command(after_help = examples(&["dedupe forget-ids payments --reason \"new producer\""]))]
    ForgetIds(DedupeChange),
}

#[derive(Debug, Args)]
pub(crate) struct DedupeChange {
    /// The name of the sink. You can omit it if there is only one
    #[arg(value_name = "SINK")]
    pub(crate) sink: Option<String>,

    /// An explanation, which is recorded in the table oncesink_events
    #[arg(long, value_name = "TEXT", value_parser = filled)]
    pub(crate) reason: String,
}

#[derive(Debug, Args)]
pub(crate) struct Discard {
    #[command(flatten)]
    pub(crate) which: Which,

    /// An explanation, which is recorded in the table oncesink_events
    ///
    /// If you give the explanation with --why instead, --reason takes a reason code and has the same effect
    /// as --code.
    #[arg(long, value_name = "TEXT", value_parser = filled, required_unless_present = "why")]
    pub(crate) reason: Option<String>,

    /// Another way to give the explanation
    #[arg(long, value_name = "TEXT", value_parser = filled)]
    pub(crate) why: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Which {
    /// The dead letters to select, as TOPIC, TOPIC/PARTITION or TOPIC/PARTITION@OFFSET. The default is all
    /// topics of the sink. If there are several sinks, put the sink's name first
    #[arg(value_name = "PLACE")]
    pub(crate) places: Vec<String>,

    /// Select only dead letters with this reason code, such as invalid_json
    #[arg(long, value_name = "CODE", value_parser = codes(), hide_possible_values = true)]
    pub(crate) code: Option<String>,

    /// Select only dead letters that were rejected because of this column
    #[arg(long, value_name = "NAME")]
    pub(crate) column: Option<String>,
}

fn codes() -> PossibleValuesParser {
    PossibleValuesParser::new(oncesink::BadRecord::codes())
}

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct Demo {
    #[command(subcommand)]
    pub(crate) verb: Option<DemoVerb>,

    /// Use the JSON objects in this file, one per line, instead of generated orders
    #[arg(long, value_name = "FILE")]
    pub(crate) records: Option<PathBuf>,

    /// The number of records in the topic. If the file has fewer records, they are repeated
    #[arg(long, value_name = "N", default_value_t = 60_000, value_parser = clap::value_parser!(i64).range(600..=200_000))]
    pub(crate) orders: i64,

    /// How many times each program is killed, from 5 to 50
    #[arg(long, value_name = "N", default_value_t = 9, value_parser = clap::value_parser!(u32).range(5..=50))]
    pub(crate) kills: u32,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DemoVerb {
    /// Run a read-only SQL query on demo.db, the database that the demo wrote
    #[command(after_help = examples(&["demo query \"SELECT * FROM kafka_offsets\""]))]
    Query {
        /// One SQL statement
        sql: String,
    },
    /// Run another command, which is killed when the demo exits
    #[command(hide = true)]
    Child(Bound),
    /// Run the ordinary consumer, which writes rows and then commits offsets to Kafka
    #[command(hide = true)]
    Naive(Naive),
}

#[derive(Debug, Args)]
pub(crate) struct Bound {
    /// The process id of the demo
    #[arg(long)]
    pub(crate) parent: i32,

    #[arg(last = true, required = true)]
    pub(crate) command: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Naive {
    #[arg(long)]
    pub(crate) brokers: String,

    /// The number of records in each transaction
    #[arg(long)]
    pub(crate) batch: usize,

    /// Store each record unchanged instead of parsing it as an order
    #[arg(long)]
    pub(crate) whole: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Import {
    /// The connector's configuration, as a properties file, as JSON from the Kafka Connect REST API, or as a
    /// Strimzi KafkaConnector
    #[arg(value_name = "FILE")]
    pub(crate) connector: PathBuf,

    /// The Connect worker's properties file or Strimzi KafkaConnect, which supplies the brokers, converters
    /// and consumer credentials
    #[arg(long, value_name = "FILE")]
    pub(crate) worker: Option<PathBuf>,

    /// The Kafka bootstrap servers. This overrides the value in the files
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) brokers: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Migrate {
    /// Print the SQL instead of running it, for example to pass it to a database administrator
    #[arg(long)]
    pub(crate) print: bool,

    /// Convert an existing kafka_offsets table that has only topic, partition and offset columns. The value
    /// says what its offsets mean
    #[arg(long, value_enum, requires = "group")]
    pub(crate) adopt: Option<Adopt>,

    /// The consumer group that the adopted offsets belong to
    #[arg(long, requires = "adopt", value_name = "GROUP")]
    pub(crate) group: Option<String>,
}

/// What an offset of the old recipe means.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Adopt {
    /// The next offset to read
    Next,
    /// The last offset processed
    Processed,
}

#[derive(Debug, Args)]
pub(crate) struct Preview {
    /// The sink to preview. The default is all sinks
    #[arg(value_name = "SINK")]
    pub(crate) sink: Option<String>,

    /// The record to show, as TOPIC/PARTITION@OFFSET. The name of the sink can be omitted
    #[arg(value_name = "RECORD", conflicts_with = "ddl")]
    pub(crate) record: Option<String>,

    /// The number of records to show for each topic. The default is 5, or 1 if you name a record
    #[arg(long, value_name = "RECORDS", value_parser = clap::value_parser!(u16).range(1..=10_000))]
    pub(crate) limit: Option<u16>,

    /// Print a CREATE TABLE statement for each table instead, inferred from the oldest and newest records.
    /// This needs no database
    #[arg(long, conflicts_with = "limit")]
    pub(crate) ddl: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Where {
    /// The stopped partition, as TOPIC/PARTITION, or the name of a relay. If there are several sinks, put the
    /// sink's name first
    #[arg(required = true, num_args = 1..=2, value_name = "PLACE")]
    pub(crate) place: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Skip {
    #[command(flatten)]
    pub(crate) at: Where,

    /// The offset of the record to skip, or the position of the relay's event. If the partition or the relay
    /// is stopped somewhere else, nothing is changed
    #[arg(long, value_name = "OFFSET", allow_negative_numbers = true)]
    pub(crate) expect: i64,

    /// Check the command and show what it would skip, but change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,

    /// An explanation, which is recorded in the table oncesink_events
    #[arg(long, value_name = "TEXT", value_parser = filled, required_unless_present = "dry_run")]
    pub(crate) reason: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Reset {
    /// The partitions to reset, as TOPIC/PARTITION or TOPIC. If there are several sinks, put the sink's name
    /// first
    #[arg(required = true, value_name = "PLACE")]
    pub(crate) places: Vec<String>,

    /// The new position: `earliest`, `latest`, an offset, or a time such as 2026-11-01T00:00:00Z. After
    /// renaming a sink or its table, use the value `stored` to keep the current offsets. The default is the
    /// sink's `start` option
    #[arg(long, value_name = "POSITION", value_parser = target)]
    pub(crate) to: Option<Target>,

    /// Reset only if this is the current stored offset. This requires a single partition
    #[arg(long, value_name = "OFFSET")]
    pub(crate) expect: Option<i64>,

    /// Allow records that are already in the table to be written again. In insert mode, this creates
    /// duplicates unless you delete their rows first
    #[arg(long)]
    pub(crate) write_again: bool,

    /// Delete the rows of the records that will be read again, in the same transaction. The tables must be in
    /// insert mode and store each record's partition and offset
    #[arg(long, requires = "to")]
    pub(crate) delete_rows: bool,

    /// Show what would happen, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,

    /// An explanation, which is recorded in the table oncesink_events
    #[arg(long, value_name = "TEXT", value_parser = filled, required_unless_present = "dry_run")]
    pub(crate) reason: Option<String>,
}

/// Where a reset goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    /// Where each partition stands.
    Stored,
    Offset(i64),
    Policy(oncesink::position::StartPolicy),
}

fn target(text: &str) -> Result<Target, String> {
    if text == "stored" {
        return Ok(Target::Stored);
    }
    if let Ok(offset) = text.parse::<i64>()
        && offset >= 0
    {
        return Ok(Target::Offset(offset));
    }
    oncesink::config::parse_policy(text).map(Target::Policy).ok_or_else(|| {
        "expected earliest, latest, stored, an offset, or a time such as 2026-11-01T00:00:00Z".to_owned()
    })
}

pub(crate) fn filled(text: &str) -> Result<String, String> {
    match text.trim() {
        "" => Err("must not be empty".to_owned()),
        text => Ok(text.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;
    use oncesink::position::StartPolicy;

    use super::*;

    fn parse(line: &str) -> Result<Arguments, clap::Error> {
        Arguments::try_parse_from(line.split(' '))
    }

    #[test]
    fn the_definition_is_sound() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn good_lines() {
        for line in [
            "oncesink run",
            "oncesink --config a.toml run --until-end",
            "oncesink run --until-end --json --config a.toml",
            "oncesink check --json",
            "oncesink config",
            "oncesink config --resolved",
            "oncesink config --schema",
            "oncesink config --resolved --json",
            "oncesink demo",
            "oncesink demo --orders 3000 --kills 5",
            "oncesink demo query x",
            "oncesink demo child --parent 1 -- --config a.toml run",
            "oncesink migrate --print",
            "oncesink migrate --adopt next --group g",
            "oncesink preview",
            "oncesink preview shop --limit 20 --json",
            "oncesink status",
            "oncesink skip orders/3 --expect 18271 --reason x",
            "oncesink skip shop orders/3 --expect 18271 --reason x",
            "oncesink resume orders/3",
            "oncesink resume shop orders --reason x",
            "oncesink reset orders/3 --to 5 --expect 6 --reason x",
            "oncesink reset shop orders --reason x",
            "oncesink reset shop orders refunds/1 --to earliest --write-again --reason x",
            "oncesink reset shop orders --to stored --reason x",
            "oncesink resume",
            "oncesink resume shop",
            "oncesink resume shop orders/1 orders/2 refunds",
        ] {
            assert!(parse(line).is_ok(), "{line}: {:?}", parse(line).err());
        }
    }

    #[test]
    fn bad_lines_exit_2() {
        for line in [
            "oncesink",
            "oncesink rnu",
            "oncesink dead-letters discard",
            "oncesink dead-letters list --code no_such_code",
            "oncesink demo --kills 4",
            "oncesink demo query",
            "oncesink preview --limit 0",
            "oncesink preview a t/0@1 c",
            "oncesink skip orders/3 --reason x",
            "oncesink skip orders/3 --expect 1",
            "oncesink skip --expect 1 --reason x",
            "oncesink skip a b c --expect 1 --reason x",
            "oncesink reset orders/3 --to 5",
            "oncesink reset orders/3 --to soon --reason x",
            "oncesink reset orders/3 --to=-5 --reason x",
            "oncesink migrate --adopt next",
            "oncesink migrate --adopt perhaps --group g",
        ] {
            assert_eq!(parse(line).expect_err(line).exit_code(), 2, "{line}");
        }
        let empty = ["oncesink", "reset", "orders/3", "--reason", " "];
        assert!(Arguments::try_parse_from(empty).is_err());
    }

    #[test]
    fn targets() {
        assert_eq!(target("0"), Ok(Target::Offset(0)));
        assert_eq!(target("stored"), Ok(Target::Stored));
        assert_eq!(target("latest"), Ok(Target::Policy(StartPolicy::Latest)));
        assert_eq!(target("1970-01-01T00:00:01Z"), Ok(Target::Policy(StartPolicy::Timestamp(1000))));
    }
}
