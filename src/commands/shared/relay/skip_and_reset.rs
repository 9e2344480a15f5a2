//! `skip` and `reset` for a relay. If a record of the ledger topic is skipped, its events are published
//! again.

use oncesink::command_hints::command;
use oncesink::config::SinkSection;
use oncesink::internal::store::StoredState;
use serde_json::json;

use crate::arguments::SkipArgs;
use crate::commands::{CommandContext, sink_error, store_result};
use crate::exit::{CliError, Exit};

pub(crate) async fn skip(
    context: &CommandContext,
    sink: &SinkSection,
    skip: &SkipArgs,
) -> Result<Exit, CliError> {
    let (name, position) = (&sink.name, skip.expect);
    if skip.dry_run {
        store_result(sink, context.relay(sink)?.check_skip(position).await)?;
        let line = format!(
            "{name}: would move the event at position {position} to oncesink_dead_events; nothing was changed"
        );
        context.output.print(&json!({ "relay": name, "skipped": position, "dry_run": true }), &line)?;
        return Ok(Exit::Done);
    }

    store_result(
        sink,
        context.relay(sink)?.skip(position, skip.reason.as_deref().unwrap_or_default()).await,
    )?;

    let line = format!(
        "{name}: on its next attempt, the relay moves the event at position {position} to \
         oncesink_dead_events, unless it can be published by then"
    );
    context.output.print(&json!({ "relay": name, "skipped": position }), &line)?;
    Ok(Exit::Done)
}

/// Refuses to skip a record of a ledger topic unless the relay is stopped at it, which happens only for a
/// record that another program wrote.
pub(crate) async fn refuse_skip(context: &CommandContext, sink: &SinkSection) -> Result<(), CliError> {
    if sink.relay().is_none() {
        return Ok(());
    }
    let rows = store_result(sink, context.store(sink)?.status(&sink.group).await)?;
    if rows.iter().any(|row| row.stored_state() == Some(StoredState::Stopped)) {
        return Ok(());
    }
    let name = &sink.name;
    let event = command(format_args!("skip {name} --expect POSITION --reason \"...\""));
    Err(CliError::refused(format!(
        "{name}: the ledger topic is not stopped at a bad record; nothing was changed. To skip an \
         outbox event, run: {event}"
    )))
}

/// Refuses a reset that would skip records of the ledger topic, unless the outbox is empty.
pub(crate) async fn refuse_reset(context: &CommandContext, sink: &SinkSection) -> Result<(), CliError> {
    let found = context.relay(sink)?.inspect(1).await.map_err(|failure| sink_error(sink, failure))?;
    let Some((first, _)) = found.backlog.positions else { return Ok(()) };
    Err(CliError::refused(format!(
        "{}: this reset would skip ledger records, so the relay could not determine whether the first \
         rows of {} were already published (starting at position {first}, usually one transaction); \
         nothing was changed. Look for their event ids at the end of their topics, delete the rows \
         that were published, and repeat the command with --write-again",
        sink.name, found.table
    )))
}
