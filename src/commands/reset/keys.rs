//! Accepts the current keys of a topic that starts over.
//!
//! Invariant: a recorded key is replaced only if its table is empty. The rows of a filled table were written
//! under the old key, so a record could overwrite that of another one.

use std::collections::BTreeSet;

use oncesink::config::SinkSection;
use oncesink::internal::store::events::TableKeys;

use super::place::PlannedReset;
use super::prompt::warn;
use crate::commands::{CommandContext, operator_name, sink_error};
use crate::exit::CliError;
use crate::registry::AnyStore;

/// Records the keys after a reset to `earliest`, if that covers the whole topic. A later change is then
/// noticed as usual.
pub(super) async fn accept(
    context: &CommandContext,
    sink: &SinkSection,
    store: &dyn AnyStore,
    planned: &PlannedReset,
) -> Result<(), CliError> {
    let topic = &planned.place.topic;
    let is_whole_topic = planned.partitions.len() == planned.partition_count as usize;
    let Some(tables) = store.tables().ok().filter(|_| is_whole_topic && !planned.keys.is_empty()) else {
        return Ok(());
    };

    let recorded = tables.recorded_keys().await.map_err(|failure| sink_error(sink, failure))?;
    let changed = Vec::from_iter(planned.keys.iter().filter(|keys| !recorded.contains(topic, keys)));
    let replaces_record = changed.iter().any(|keys| recorded.earlier(topic, &keys.table).is_some());
    let filled = if replaces_record { filled_tables(context, sink, topic).await? } else { BTreeSet::new() };

    let mut accepted = Vec::new();
    for keys in changed {
        match recorded.earlier(topic, &keys.table).filter(|_| filled.contains(&keys.table)) {
            Some(earlier) => warn_about_new_key(topic, earlier, keys),
            None => accepted.push((topic.clone(), keys.clone())),
        }
    }

    if accepted.is_empty() {
        return Ok(());
    }
    tables.record_keys(accepted).await.map_err(|failure| sink_error(sink, failure))
}

async fn filled_tables(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Result<BTreeSet<String>, CliError> {
    let filled = context.registry.connector(sink)?.filled_keyed_tables(sink, topic, &operator_name()).await;
    filled.map_err(|error| CliError::preflight(format!("{}: {}: {error}", sink.name, sink.target.shown())))
}

/// Warns if a filled table has another primary key than its rows were written under.
fn warn_about_new_key(topic: &str, earlier: &TableKeys, now: &TableKeys) {
    let old = earlier.replaced.as_ref().or(earlier.inferred.as_ref());
    let Some((old, new)) = old.zip(now.inferred.as_ref()) else { return };

    if BTreeSet::from_iter(old) != BTreeSet::from_iter(new) {
        warn(&format!(
            "{topic}: table {} has rows, so this reset does not accept that its key has changed from ({}) to \
             ({}). Set the option key to the columns that the records carry",
            now.table,
            old.join(", "),
            new.join(", ")
        ));
    }
}
