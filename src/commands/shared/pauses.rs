//! Describes pauses, for the commands that begin, end, list or keep them.

use std::collections::BTreeSet;

use oncesink::config::{Config, SinkSection};
use oncesink::internal::store::StoredState;
use oncesink::internal::store::halts::HaltKind;
use oncesink::internal::store::pauses::PauseScope;
use oncesink::store::operator_rules::{CommandError, OffsetMove, StatusRow};
use oncesink::{TopicPartition, command_hints};

use crate::commands::{CommandContext, label, store_result, with_sink};
use crate::diagnosis::pauses;
use crate::exit::CliError;
use crate::partition_selector::PartitionSelector;
use crate::terminal::escaped;

/// Returns the scopes that the places of a command line stand for. No place means the whole sink.
pub(crate) fn scopes(places: &[PartitionSelector]) -> Vec<PauseScope> {
    let scope = |place: &PartitionSelector| match place.partition {
        Some(partition) => PauseScope::Partition(TopicPartition::new(place.topic.as_str(), partition)),
        None => PauseScope::Topic(place.topic.as_str().into()),
    };
    let scopes = Vec::from_iter(BTreeSet::from_iter(places.iter().map(scope)));
    if scopes.is_empty() { vec![PauseScope::Sink] } else { scopes }
}

/// Returns the refusal of a store that does not have the controls.
pub(crate) fn unsupported(sink: &SinkSection, command: &str) -> CliError {
    CliError::refused(format!("{}: its store does not support {command}; nothing was done", label(sink)))
}

pub(crate) fn has_stray_commit(row: &StatusRow) -> bool {
    HaltKind::of(row.state.as_deref(), row.state_reason.as_deref()) == Some(HaltKind::StrayCommit)
}

pub(crate) fn stays_stopped(row: &StatusRow) -> String {
    format!(
        "{} stays stopped, because custom code may have committed rows. It runs as soon as you reset it to an \
         offset. See: {}",
        row.place,
        command_hints::command("status")
    )
}

/// Returns the command that resumes these scopes.
pub(crate) fn resume_command(config: &Config, sink: &SinkSection, scopes: &[PauseScope]) -> String {
    pauses::resume_command(&sink.name, config.sinks.len() == 1, scopes)
}

/// Returns a line for each topic with partitions that are still paused after a reset has moved them.
pub(crate) async fn still_paused(
    context: &CommandContext,
    sink: &SinkSection,
    moved: &[OffsetMove],
) -> Result<Vec<String>, CliError> {
    let mut rows = match context.store(sink)?.status(&sink.group).await {
        Err(CommandError::Unsupported(_)) => return Ok(Vec::new()),
        rows => store_result(sink, rows)?,
    };
    let places = BTreeSet::from_iter(moved.iter().map(|moved| &moved.place));
    rows.retain(|row| places.contains(&row.place) && row.stored_state() == Some(StoredState::Paused));
    let needing_reset = Vec::from_iter(rows.extract_if(.., |row| has_stray_commit(row)));

    let line = |scope: PauseScope, state: Option<&str>, reason: Option<&str>| {
        let word = if HaltKind::of(state, reason) == Some(HaltKind::Paused) { "paused" } else { "stopped" };
        let reason = reason.map(|reason| format!(" ({})", escaped(reason))).unwrap_or_default();
        let command = resume_command(&context.config, sink, std::slice::from_ref(&scope));
        let line = format!("{scope} is still {word}{reason}. To continue, run: {command}");
        with_sink(&sink.name, &scope.stored().topic, &line)
    };
    let is_whole_topic = rows.len() > 1 && rows.len() == moved.len();
    let lines = rows.iter().take(if is_whole_topic { 1 } else { rows.len() }).map(|row| {
        let place = row.place.clone();
        let scope =
            if is_whole_topic { PauseScope::Topic(place.topic) } else { PauseScope::Partition(place) };
        line(scope, row.state.as_deref(), row.state_reason.as_deref())
    });
    Ok(lines.chain(needing_reset.iter().map(stays_stopped)).collect())
}
