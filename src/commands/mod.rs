//! The implementations of the subcommands. Each prints one result and returns one exit code.
//!
//! Each command has one file or one folder, and imports no other command. What several need is in `shared`.
//!
//! Invariant: a command that is refused or fails has changed nothing, and its exit code is not 0. If it
//! completed a part of its work, it reports which part.

pub(crate) mod check;
pub(crate) mod completions;
pub(crate) mod config;
pub(crate) mod dead_letters;
pub(crate) mod dedupe;
pub(crate) mod events;
pub(crate) mod import;
pub(crate) mod init;
pub(crate) mod migrate;
pub(crate) mod monitor;
pub(crate) mod pause;
pub(crate) mod preview;
pub(crate) mod reset;
pub(crate) mod resume;
pub(crate) mod run;
pub(crate) mod shared;
pub(crate) mod skip;
pub(crate) mod status;
pub(crate) mod test;
pub(crate) mod verify;

use std::sync::Arc;

use oncesink::TopicPartition;
use oncesink::config::{Config, SinkSection};
use oncesink::internal::command_hints::migrate_advice;
use oncesink::store::operator_rules::{CommandError, OffsetMove};
use serde::Serialize;

use crate::exit::CliError;
use crate::output::ResultPrinter;
use crate::partition_selector::PartitionSelector;
use crate::registry::{AnyRelay, AnyStore, ConnectorRegistry};

/// The configuration, the connectors and the output format that every command works with.
pub(crate) struct CommandContext {
    pub(crate) config: Config,
    pub(crate) registry: ConnectorRegistry,
    pub(crate) output: ResultPrinter,
}

impl CommandContext {
    /// Creates the relay for a `[relays]` section, which is represented by the sink of its ledger topic.
    pub(crate) fn relay(&self, sink: &SinkSection) -> Result<Box<dyn AnyRelay>, CliError> {
        let make = self.registry.relay(sink)?.make;
        make(&self.config.kafka, sink, &operator_name()).map_err(|failure| sink_error(sink, failure))
    }

    /// Creates the store of a sink, unless the command holds the sink's inspector, which has one.
    pub(crate) fn store(&self, sink: &SinkSection) -> Result<Arc<dyn AnyStore>, CliError> {
        if let Some(store) = self.registry.shared_store(sink) {
            return Ok(store);
        }

        self.registry
            .connector(sink)?
            .store(sink, &sink.group, &operator_name())
            .map_err(|failure| sink_error(sink, failure))
    }
}

/// Puts the name of a sink in front of a line that begins with a topic, unless the two names are the same.
pub(crate) fn with_sink(sink: &str, topic: &str, line: &str) -> String {
    if sink == topic { line.to_owned() } else { format!("{sink}: {line}") }
}

/// Returns `sink NAME` or `relay NAME`. A bare name could be mistaken for the topic of the same name.
fn label(sink: &SinkSection) -> String {
    format!("{} {}", if sink.relay().is_some() { "relay" } else { "sink" }, sink.name)
}

/// Converts a database failure into a command error that begins with the sink and its target.
pub(crate) fn sink_error(sink: &SinkSection, failure: oncesink::Failure) -> CliError {
    // Commands query only oncesink's internal tables, so `migrate` is the fix for a missing table.
    let remedy = if failure.is_missing_table() { format!(". {}", migrate_advice()) } else { String::new() };
    CliError::preflight(format!("{}: {}: {failure}{remedy}", sink.name, sink.target.shown()))
}

/// Parses `[SINK] TOPIC[/PARTITION]`. Invalid arguments are reported as a usage error.
pub(crate) fn place(words: &[String]) -> Result<PartitionSelector, CliError> {
    PartitionSelector::parse(words).map_err(CliError::configuration)
}

/// Returns the selected partition, for commands that need exactly one.
pub(crate) fn partition(place: &PartitionSelector) -> Result<TopicPartition, CliError> {
    match place.partition {
        Some(partition) => Ok(TopicPartition::new(place.topic.as_str(), partition)),
        None => {
            Err(CliError::configuration(format!("{place}: specify one partition, for example {place}/0")))
        }
    }
}

/// Converts the error of a store operation into a command error that names the sink.
pub(crate) fn store_result<T>(sink: &SinkSection, answer: Result<T, CommandError>) -> Result<T, CliError> {
    answer.map_err(|error| match error {
        CommandError::Refused(reason) | CommandError::Unsupported(reason) => {
            CliError::refused(format!("{}: {reason}", label(sink)))
        }
        CommandError::Failed(failure) => sink_error(sink, failure),
    })
}

/// Adds the steps that were completed before an error to its message, because they are not rolled back.
pub(crate) fn with_completed_steps(done: &[String], failed: CliError) -> CliError {
    if done.is_empty() {
        return failed;
    }
    CliError {
        message: format!("{}. Completed before the error: {}", failed.message, done.join("; ")),
        ..failed
    }
}

/// The old and the new offset of a partition, for JSON output.
#[derive(Debug, Serialize)]
pub(crate) struct OffsetMoveJson {
    topic: String,
    partition: i32,
    old_offset: Option<i64>,
    new_offset: Option<i64>,
}

impl From<&OffsetMove> for OffsetMoveJson {
    fn from(moved: &OffsetMove) -> Self {
        Self {
            topic: moved.place.topic.to_string(),
            partition: moved.place.partition,
            old_offset: moved.old,
            new_offset: moved.new,
        }
    }
}

/// Describes the old and the new offset of a partition, for text output.
pub(crate) fn moved_line(moved: &OffsetMove) -> String {
    let place = &moved.place;
    match (moved.old, moved.new) {
        (Some(old), Some(new)) if old == new => format!("{place}: stays at offset {new}"),
        (Some(old), Some(new)) => format!("{place}: from offset {old} to {new}"),
        (None, Some(new)) => format!("{place}: begins at offset {new}"),
        (Some(old), None) => format!("{place}: was at offset {old} and no longer exists in the topic"),
        (None, None) => format!("{place}: nothing to do"),
    }
}

/// Asks a question on standard error, and returns whether the user types yes.
async fn answers_yes(question: &str) -> bool {
    crate::logging::print_line(question);
    let answer = tokio::task::spawn_blocking(|| std::io::stdin().lines().next()?.ok()).await;
    answer.ok().flatten().is_some_and(|answer| answer.trim() == "yes")
}

/// Returns `user@host`, which identifies the operator in the events that commands record.
pub(crate) fn operator_name() -> String {
    let user = ["USER", "LOGNAME"].into_iter().find_map(|name| std::env::var(name).ok());
    // Containers and services often run without these variables.
    let user = user.or_else(|| Some(nix::unistd::User::from_uid(nix::unistd::geteuid()).ok()??.name));
    let host = oncesink::internal::host_name().unwrap_or_else(|| "unknown".to_owned());
    format!("{}@{host}", user.as_deref().unwrap_or("unknown"))
}

#[cfg(test)]
mod custom_store_tests;
#[cfg(test)]
mod sqlite_tests;

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::Exit;
    use crate::arguments::{CliArguments, CliCommand};

    /// Runs a command line without the log and the other settings of the process that `dispatch` changes.
    pub(super) async fn run_line(
        config: Config,
        registry: ConnectorRegistry,
        line: &str,
    ) -> Result<Exit, CliError> {
        let context = CommandContext { config, registry, output: ResultPrinter { json: false } };
        let arguments = CliArguments::try_parse_from(format!("oncesink {line}").split(' ')).unwrap();

        match &arguments.command {
            CliCommand::Check(args) => check::run(&context, args).await,
            CliCommand::Events(args) => events::run(&context, args).await,
            CliCommand::Migrate(args) => migrate::run(&context, args).await,
            CliCommand::Pause(args) => pause::run(&context, args).await,
            CliCommand::Reset(args) => reset::run(&context, args).await,
            CliCommand::Resume(args) => resume::run(&context, args).await,
            CliCommand::Skip(args) => skip::run(&context, args).await,
            CliCommand::Status(args) => status::run(&context, args).await,
            other => panic!("the unit tests cannot run {other:?}"),
        }
    }

    #[test]
    fn no_command_imports_another() {
        oncesink_test_support::layers::assert_siblings_share_only(
            env!("CARGO_MANIFEST_DIR"),
            "commands",
            "shared",
        );
    }

    #[test]
    fn offset_moves_are_described() {
        let moved = |old, new| moved_line(&OffsetMove { place: TopicPartition::new("t", 1), old, new });
        assert_eq!(moved(Some(1), Some(2)), "t/1: from offset 1 to 2");
        assert_eq!(moved(Some(2), Some(2)), "t/1: stays at offset 2");
        assert_eq!(moved(None, Some(2)), "t/1: begins at offset 2");
        assert_eq!(moved(Some(2), None), "t/1: was at offset 2 and no longer exists in the topic");
    }

    #[test]
    fn a_partition_must_be_named_where_one_is_needed() {
        let words = |text: &str| place(&[text.to_owned()]).unwrap();
        assert_eq!(partition(&words("orders/3")).unwrap(), TopicPartition::new("orders", 3));
        assert_eq!(partition(&words("orders")).unwrap_err().exit, Exit::Configuration);
        assert_eq!(place(&["a/b/c".to_owned()]).unwrap_err().exit, Exit::Configuration);
    }
}
