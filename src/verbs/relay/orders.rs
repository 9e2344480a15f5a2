//! `skip` and `reset`. The events of a ledger record that is passed over are published again.

use oncesink::command_hints::command;
use oncesink::config::SinkSection;
use serde_json::json;

use crate::arguments::Skip;
use crate::exit::{Exit, Failed};
use crate::verbs::{Context, answer, at};

pub(crate) async fn skip(context: &Context, sink: &SinkSection, skip: &Skip) -> Result<Exit, Failed> {
    let (name, position) = (&sink.name, skip.expect);
    answer(sink, context.relay(sink)?.skip(position, &skip.reason).await)?;
    let line = format!(
        "{name}: at its next try the relay moves the event at position {position} to oncesink_dead_events, unless it can be published by then"
    );
    context.output.print(&json!({ "relay": name, "skipped": position }), &line)?;
    Ok(Exit::Done)
}

/// Of a ledger only a stranger's record is left out.
pub(crate) async fn refuse_skip(context: &Context, sink: &SinkSection) -> Result<(), Failed> {
    if sink.relay().is_none() {
        return Ok(());
    }
    let rows = answer(sink, context.store(sink)?.status(&sink.group).await)?;
    if rows.iter().any(|row| row.state.as_deref() == Some("stopped")) {
        return Ok(());
    }
    let name = &sink.name;
    let event = command(format_args!("skip {name} --expect POSITION --reason \"...\""));
    Err(Failed::refused(format!(
        "{name}: its ledger has not stopped at a bad record; nothing was changed. To leave out an event: {event}"
    )))
}

/// For a reset that passes over records of the ledger: harmless where the outbox is empty.
pub(crate) async fn refuse_reset(context: &Context, sink: &SinkSection) -> Result<(), Failed> {
    let found = context.relay(sink)?.inspect(1).await.map_err(|failure| at(sink, failure))?;
    let Some((first, _)) = found.backlog.positions else { return Ok(()) };
    Err(Failed::refused(format!(
        "{}: without those records of the ledger nobody knows whether the first rows of {} (from position {first} on, one transaction as a rule) are published; \
         nothing was changed. Look for their event ids at the end of their topics, delete the rows that are there, and add --write-again",
        sink.name, found.table
    )))
}
