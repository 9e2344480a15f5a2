//! Keeps the tables that a topic was written to as members of its patterns.

use oncesink::config::SinkSection;
use oncesink::internal::members::{JoiningTable, has_pattern};
use oncesink::internal::store::StoredSinkName;
use oncesink::internal::tables::{TargetTable, target_tables};
use oncesink::store::TopicIdentity;

use crate::commands::{CommandContext, operator_name, sink_error};
use crate::exit::CliError;

/// Records the members. Call this before a `reset` changes the target that the topic's offsets belong to.
/// `stored` has the tables and patterns that they list.
pub(super) async fn keep(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &TopicIdentity,
    stored: &[String],
) -> Result<(), CliError> {
    let (store, failed) = (context.store(sink)?, |failure| sink_error(sink, failure));
    // The key of a Redis sink has placeholders too.
    let Ok(tables) = store.tables() else { return Ok(()) };

    let (patterns, mut names): (Vec<String>, Vec<String>) =
        stored.iter().cloned().partition(|table| has_pattern(table));

    // If one pattern replaces another, its tables have been renamed.
    let target = StoredSinkName::without_name(&topic.target, &sink.name);
    let configured = Vec::from_iter(target_tables(target).filter(|table| has_pattern(table)));
    let removed = Vec::from_iter(patterns.iter().filter(|old| !configured.contains(&old.as_str())));
    let added = Vec::from_iter(configured.iter().filter(|new| !patterns.iter().any(|old| old == *new)));
    if let ([old], [new]) = (&removed[..], &added[..]) {
        let in_use = tables.in_use().await.map_err(failed)?;
        let members = in_use.iter().filter(|(of, _)| *of == *topic.name);
        names.extend(members.filter_map(|(_, table)| renamed(table, old, new)));
    }
    if names.is_empty() {
        return Ok(());
    }

    let connector = context.registry.connector(sink)?;
    let members = connector.tables_of_patterns(sink, &topic.name, names, &operator_name()).await;
    let members = members.map_err(|error| CliError::configuration(format!("{}: {error}", sink.name)))?;

    let joining = members.into_iter().map(|name| JoiningTable {
        topic: topic.name.to_string(),
        table: TargetTable::new(name, None, false),
        counts_rows: false,
    });
    tables.join(&Vec::from_iter(joining)).await.map_err(failed)
}

/// Returns the name that a table of the pattern `old` has in the pattern `new`, provided that the patterns
/// differ only before their first placeholder or after their last.
fn renamed(table: &str, old: &str, new: &str) -> Option<String> {
    let ([old_prefix, placeholders, old_suffix], [prefix, new_placeholders, suffix]) =
        (parts(old)?, parts(new)?);
    let values = table.strip_prefix(old_prefix)?.strip_suffix(old_suffix)?;

    (placeholders == new_placeholders).then(|| format!("{prefix}{values}{suffix}"))
}

/// Splits a pattern before its first placeholder and after its last.
fn parts(pattern: &str) -> Option<[&str; 3]> {
    let (prefix, rest) = pattern.split_once("${")?;
    let (placeholders, suffix) = rest.rsplit_once('}')?;
    Some([prefix, placeholders, suffix])
}
