//! The `dedupe` command, which decides what happens to the stored event ids when the `dedupe` option changes.

use oncesink::internal::id_paths::StoredIdsAction;
use serde_json::json;

use super::shared::cluster;
use super::{CommandContext, store_result};
use crate::arguments::DedupeCommand;
use crate::exit::{CliError, Exit};
use crate::partition_selector;

pub(crate) async fn run(context: &CommandContext, command: &DedupeCommand) -> Result<Exit, CliError> {
    let (stored, change) = match command {
        DedupeCommand::KeepIds(change) => (StoredIdsAction::Keep, change),
        DedupeCommand::ForgetIds(change) => (StoredIdsAction::Forget, change),
    };
    let sink = partition_selector::sink(change.sink.as_deref(), &context.config)?;
    let name = &sink.name;
    let Some(dedupe) = &sink.dedupe else {
        return Err(CliError::refused(format!("{name} has no dedupe option; nothing was changed")));
    };
    let (store, monitor) = (context.store(sink)?, cluster::monitor(&context.config.kafka)?);
    let deleted =
        store_result(sink, store.change_dedupe(&monitor, &sink.group, dedupe, stored, &change.reason).await)?;
    let done = match stored {
        StoredIdsAction::Keep => "kept the stored event ids".to_owned(),
        StoredIdsAction::Forget => format!("deleted {deleted} event ids"),
    };
    let line = format!("{name}: {done}; the sink now writes {dedupe}");
    context.output.print(&json!({ "sink": name, "deleted_ids": deleted }), &line)?;
    Ok(Exit::Done)
}
